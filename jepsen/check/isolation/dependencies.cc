#include "jepsen/check/isolation/dependencies.h"

#include <algorithm>
#include <map>
#include <unordered_map>
#include <utility>

namespace quorate::check {
namespace {

// Limits the anti-dependency edges for one version: its readers times the later writers.
constexpr std::size_t kMaxReaderWriterPairs = 200'000;

// One transaction's write to a register.
struct Write {
  std::uint32_t transaction = 0;
  Value value = kNil;
  bool is_last = true;
};

struct Read {
  std::uint32_t transaction = 0;
  Value value = kNil;
  bool then_wrote = false;
};

struct Register {
  std::vector<Write> writes;
  std::vector<Read> reads;  // excluding reads after the transaction's own write
  bool is_list = false;
  bool is_plain = false;
};

using Key = std::pair<Value, Value>;  // the object, and the register in it

class RegisterCollector {
 public:
  explicit RegisterCollector(const History& history) : history_(history), values_(history.values) {
    for (std::uint32_t at = 0; at < history.operations.size(); ++at) Collect(at);
  }

  std::map<Key, Register> Take() { return std::move(registers_); }

 private:
  void Collect(std::uint32_t at) {
    const Operation& op = history_.operations[at];
    if (op.function != Function::kTransaction) return;
    for (const Value part : values_.items(op.value)) {
      const std::string_view kind = values_.text(values_.item(part, 0));
      const Value value = values_.item(part, 2);
      Register& reg = registers_[{op.key, values_.item(part, 1)}];
      const bool wrote = !reg.writes.empty() && reg.writes.back().transaction == at;
      if (IsReadStep(values_, part)) {
        if (op.ok() && op.has_result && !wrote) reg.reads.push_back({at, value, false});
        continue;
      }
      (kind == ":append" ? reg.is_list : reg.is_plain) = true;
      if (wrote) reg.writes.back().is_last = false;
      reg.writes.push_back({at, value, true});
      for (auto read = reg.reads.rbegin(); read != reg.reads.rend() && read->transaction == at;
           ++read) {
        read->then_wrote = true;
      }
    }
  }

  const History& history_;
  const ValueTable& values_;
  std::map<Key, Register> registers_;
};

class EdgeBuilder {
 public:
  EdgeBuilder(const History& history, DependencyGraph& graph)
      : history_(history), values_(history.values), graph_(graph) {}

  void AddEdges(Value name, const Register& reg) {
    name_ = name;
    writers_.clear();
    if (reg.is_list && reg.is_plain) return;
    for (const Write& write : reg.writes) {
      if (!writers_.emplace(write.value, &write).second) return;  // written twice
    }
    if (reg.is_list) return AddListEdges(reg);
    // otherwise the initial value is not unique
    if (!writers_.contains(history_.initial)) AddRegisterEdges(reg);
  }

 private:
  bool Failed(const Write& write) const {
    return history_.operations[write.transaction].outcome == Outcome::kFail;
  }

  void Add(std::uint32_t from, std::uint32_t to, Dependency kind,
           std::uint32_t observed_by = kNoTransaction) {
    if (from != to) graph_.edges.push_back({from, to, kind, name_, observed_by});
  }

  // Adds the wr edge from the writer of `value` to the reader, and records an aborted or
  // intermediate read. Returns the write, or null if it is unknown or failed.
  const Write* AddReadEdge(const Read& read, Value value) {
    const auto writer = writers_.find(value);
    if (writer == writers_.end()) return nullptr;
    const Write& write = *writer->second;
    if (write.transaction != read.transaction && (Failed(write) || !write.is_last) &&
        !graph_.bad_read) {
      graph_.bad_read = {Failed(write) ? "G1a" : "G1b", read.transaction, write.transaction, name_};
    }
    if (Failed(write)) return nullptr;
    Add(write.transaction, read.transaction, Dependency::kWriteRead);
    return &write;
  }

  // The readers of a version precede all writers whose writes that version does not include.
  void AddAntiDependencies(const std::vector<std::uint32_t>& readers,
                           const std::vector<std::uint32_t>& later) {
    if (readers.size() * later.size() > kMaxReaderWriterPairs) return;
    for (const std::uint32_t reader : readers) {
      for (const std::uint32_t writer : later) Add(reader, writer, Dependency::kReadWrite);
    }
  }

  std::vector<std::uint32_t> AcknowledgedWriters(const Register& reg) const {
    std::vector<std::uint32_t> writers;
    for (const Write& write : reg.writes) {
      if (history_.operations[write.transaction].ok()) writers.push_back(write.transaction);
    }
    return writers;
  }

  // A version's successor is known only if a transaction read the version and then wrote.
  void AddRegisterEdges(const Register& reg) {
    std::map<Value, std::pair<std::vector<std::uint32_t>, std::vector<std::uint32_t>>> versions;
    std::vector<std::uint32_t> initial_readers;
    for (const Read& read : reg.reads) {
      if (AddReadEdge(read, read.value) != nullptr) {
        auto& [readers, replacing] = versions[read.value];
        readers.push_back(read.transaction);
        if (read.then_wrote) replacing.push_back(read.transaction);
      } else if (read.value == history_.initial) {
        initial_readers.push_back(read.transaction);
      }
    }
    for (const auto& [value, both] : versions) AddAntiDependencies(both.first, both.second);
    AddAntiDependencies(initial_readers, AcknowledgedWriters(reg));
  }

  // The longest list that was read gives the order of the appends. Every other read must be a
  // prefix of it.
  void AddListEdges(const Register& reg) {
    std::vector<Value> order;
    std::uint32_t reader = kNoTransaction;
    for (const Read& read : reg.reads) {
      if (values_.item_count(read.value) <= order.size()) continue;
      order = values_.items(read.value);
      reader = read.transaction;
    }
    std::unordered_map<Value, std::size_t> positions;
    for (std::size_t i = 0; i < order.size(); ++i) {
      if (!writers_.contains(order[i]) || !positions.emplace(order[i], i).second) return;
    }
    std::vector<std::vector<std::uint32_t>> readers(order.size() + 1);
    for (const Read& read : reg.reads) {
      const std::vector<Value> list = values_.items(read.value);
      if (!std::equal(list.begin(), list.end(), order.begin())) return;  // left to the search
      if (!list.empty()) AddReadEdge(read, list.back());
      readers[list.size()].push_back(read.transaction);
    }
    std::vector<std::uint32_t> unseen;
    for (const Write& write : reg.writes) {
      if (!positions.contains(write.value) && history_.operations[write.transaction].ok()) {
        unseen.push_back(write.transaction);
      }
    }
    for (std::size_t i = 0; i < order.size(); ++i) {
      const std::uint32_t writer = writers_.at(order[i])->transaction;
      if (i > 0)
        Add(writers_.at(order[i - 1])->transaction, writer, Dependency::kWriteWrite, reader);
      AddAntiDependencies(readers[i], {writer});
    }
    AddAntiDependencies(readers.back(), unseen);
    if (order.empty()) return;
    for (const std::uint32_t writer : unseen) {
      Add(writers_.at(order.back())->transaction, writer, Dependency::kWriteWrite, reader);
    }
  }

  const History& history_;
  const ValueTable& values_;
  DependencyGraph& graph_;
  Value name_ = kNil;
  std::unordered_map<Value, const Write*> writers_;
};

}  // namespace

// Routes the edges through a chain of time points, one per completion, which keeps their number
// linear.
void AddRealTimeEdges(const History& history, DependencyGraph& graph) {
  std::vector<std::pair<Time, std::uint32_t>> ends;
  for (std::uint32_t at = 0; at < history.operations.size(); ++at) {
    const Operation& op = history.operations[at];
    if (op.ok()) ends.emplace_back(op.returned, at);
  }
  std::sort(ends.begin(), ends.end());
  const auto first = static_cast<std::uint32_t>(history.operations.size());
  graph.operations = first;
  graph.nodes = first + static_cast<std::uint32_t>(ends.size());
  for (std::uint32_t i = 0; i < ends.size(); ++i) {
    graph.edges.push_back({ends[i].second, first + i, Dependency::kRealTime, kNil, kNoTransaction});
    if (i > 0)
      graph.edges.push_back(
          {first + i - 1, first + i, Dependency::kRealTime, kNil, kNoTransaction});
  }
  for (std::uint32_t at = 0; at < first; ++at) {
    const Operation& op = history.operations[at];
    if (op.outcome == Outcome::kFail) continue;
    const auto after = std::lower_bound(ends.begin(), ends.end(), std::pair{op.invoked, 0U});
    if (after == ends.begin()) continue;
    const auto last = static_cast<std::uint32_t>(after - ends.begin()) - 1;
    graph.edges.push_back({first + last, at, Dependency::kRealTime, kNil, kNoTransaction});
  }
}

DependencyGraph BuildDependencyGraph(const History& history) {
  DependencyGraph graph;
  EdgeBuilder builder(history, graph);
  for (const auto& [key, reg] : RegisterCollector(history).Take())
    builder.AddEdges(key.second, reg);
  AddRealTimeEdges(history, graph);
  return graph;
}

}  // namespace quorate::check
