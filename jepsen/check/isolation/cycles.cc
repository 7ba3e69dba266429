#include "jepsen/check/isolation/cycles.h"

#include <algorithm>
#include <deque>
#include <limits>
#include <utility>

namespace quorate::check {
namespace {

constexpr std::uint32_t kNone = std::numeric_limits<std::uint32_t>::max();
constexpr std::size_t kMaxStartEdges = 300;

// For edges sorted by `from`: the position of each node's first edge, followed by the edge count.
std::vector<std::uint32_t> EdgeOffsets(const std::vector<Edge>& edges, std::uint32_t nodes) {
  std::vector<std::uint32_t> offsets(nodes + 1);
  for (const Edge& edge : edges) ++offsets[edge.from + 1];
  for (std::uint32_t i = 0; i < nodes; ++i) offsets[i + 1] += offsets[i];
  return offsets;
}

// Tarjan's algorithm without recursion. Maps each node to the id of its component.
class StronglyConnectedComponents {
 public:
  StronglyConnectedComponents(const std::vector<Edge>& edges,
                              const std::vector<std::uint32_t>& offsets)
      : edges_(edges),
        offsets_(offsets),
        next_(offsets),
        visit_order_(offsets.size() - 1, kNone),
        low_(offsets.size() - 1),
        component_(offsets.size() - 1, kNone) {
    for (std::uint32_t node = 0; node < component_.size(); ++node) {
      if (visit_order_[node] == kNone) Visit(node);
    }
  }

  std::uint32_t operator[](std::uint32_t node) const { return component_[node]; }

 private:
  void Enter(std::uint32_t node) {
    visit_order_[node] = low_[node] = count_++;
    path_.push_back(node);
    stack_.push_back(node);
  }

  void Visit(std::uint32_t root) {
    Enter(root);
    while (!path_.empty()) {
      const std::uint32_t node = path_.back();
      if (next_[node] < offsets_[node + 1]) {
        const std::uint32_t to = edges_[next_[node]++].to;
        if (visit_order_[to] == kNone) {
          Enter(to);
        } else if (component_[to] == kNone) {
          low_[node] = std::min(low_[node], visit_order_[to]);
        }
        continue;
      }
      path_.pop_back();
      if (!path_.empty()) low_[path_.back()] = std::min(low_[path_.back()], low_[node]);
      if (low_[node] == visit_order_[node]) Close(node);
    }
  }

  void Close(std::uint32_t root) {
    for (std::uint32_t node = kNone; node != root;) {
      node = stack_.back();
      stack_.pop_back();
      component_[node] = root;
    }
  }

  const std::vector<Edge>& edges_;
  const std::vector<std::uint32_t>& offsets_;
  std::vector<std::uint32_t> next_;  // the next edge to visit, by node
  std::vector<std::uint32_t> visit_order_;
  std::vector<std::uint32_t> low_;
  std::vector<std::uint32_t> component_;
  std::vector<std::uint32_t> path_;
  std::vector<std::uint32_t> stack_;
  std::uint32_t count_ = 0;
};

// The edges of the given kinds that lie on any cycle, sorted by `from`.
class CyclicSubgraph {
 public:
  CyclicSubgraph(const DependencyGraph& graph, unsigned kinds) : operations_(graph.operations) {
    std::vector<Edge> all;
    for (const Edge& edge : graph.edges) {
      if ((kinds & BitOf(edge.kind)) != 0) all.push_back(edge);
    }
    std::stable_sort(all.begin(), all.end(),
                     [](const Edge& a, const Edge& b) { return a.from < b.from; });
    const std::vector<std::uint32_t> offsets = EdgeOffsets(all, graph.nodes);
    const StronglyConnectedComponents components(all, offsets);
    for (const Edge& edge : all) {
      if (components[edge.from] == components[edge.to]) edges_.push_back(edge);
    }
    offsets_ = EdgeOffsets(edges_, graph.nodes);
  }

  const std::vector<Edge>& edges() const { return edges_; }

  // The number of operations on the path. Time points do not count.
  std::size_t Length(const std::vector<Edge>& path) const {
    return static_cast<std::size_t>(std::count_if(
        path.begin(), path.end(), [this](const Edge& edge) { return edge.from < operations_; }));
  }

  // A 0-1 breadth-first search. Returns an empty path if there is none.
  std::vector<Edge> ShortestPath(std::uint32_t from, std::uint32_t to, unsigned kinds) const {
    std::vector<std::uint32_t> parent_edge(offsets_.size() - 1, kNone);
    std::vector<std::uint32_t> distance(offsets_.size() - 1, kNone);
    std::deque<std::uint32_t> queue = {from};  // nearest first
    distance[from] = 0;
    while (!queue.empty() && queue.front() != to) {
      const std::uint32_t node = queue.front();
      queue.pop_front();
      const std::uint32_t cost = node < operations_ ? 1 : 0;
      for (std::uint32_t i = offsets_[node]; i < offsets_[node + 1]; ++i) {
        const std::uint32_t next = edges_[i].to;
        if ((kinds & BitOf(edges_[i].kind)) == 0 || distance[next] <= distance[node] + cost)
          continue;
        distance[next] = distance[node] + cost;
        parent_edge[next] = i;
        cost == 0 ? queue.push_front(next) : queue.push_back(next);
      }
    }
    std::vector<Edge> path;
    if (parent_edge[to] == kNone) return path;
    do {
      path.push_back(edges_[parent_edge[path.empty() ? to : path.back().from]]);
    } while (path.back().from != from);
    std::reverse(path.begin(), path.end());
    return path;
  }

 private:
  std::uint32_t operations_;
  std::vector<Edge> edges_;
  std::vector<std::uint32_t> offsets_;  // see EdgeOffsets()
};

// If there are too many, prefers the edges that lead furthest back in the history. One old read
// puts all the edges since then on cycles, but only its own is on a short one.
std::vector<Edge> StartEdges(const CyclicSubgraph& subgraph, const CycleSpec& spec) {
  std::vector<Edge> starts;
  for (const Edge& edge : subgraph.edges()) {
    const bool may_begin = spec.one_anti_dependency ? edge.kind == Dependency::kReadWrite
                                                    : edge.kind != Dependency::kRealTime;
    if (may_begin) starts.push_back(edge);
  }
  if (starts.size() <= kMaxStartEdges) return starts;
  std::ranges::stable_sort(starts, {},
                           [](const Edge& edge) { return std::int64_t{edge.to} - edge.from; });
  starts.resize(kMaxStartEdges);
  return starts;
}

}  // namespace

std::vector<Edge> FindCycle(const DependencyGraph& graph, const CycleSpec& spec) {
  const unsigned anti_dependency = BitOf(Dependency::kReadWrite);
  const CyclicSubgraph subgraph(graph,
                                spec.kinds | (spec.one_anti_dependency ? anti_dependency : 0));
  std::vector<Edge> best;
  for (const Edge& edge : StartEdges(subgraph, spec)) {
    std::vector<Edge> path = subgraph.ShortestPath(edge.to, edge.from, spec.kinds);
    if (!path.empty() && (best.empty() || subgraph.Length(path) + 1 < subgraph.Length(best))) {
      path.insert(path.begin(), edge);
      best = std::move(path);
    }
    if (subgraph.Length(best) == 2) break;
  }
  return best;
}

}  // namespace quorate::check
