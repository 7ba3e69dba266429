#include "storage/state/tombstones/reclaim_plan.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <span>
#include <utility>

namespace quorate::storage {
namespace {

// Limits of one compaction, which delays RocksDB's own.
constexpr std::uint64_t kMaxRunWeight = std::uint64_t{1} << 30;
constexpr std::uint64_t kMaxRunLiveWeight = 256 << 20;
// A segment this small is compacted with its neighbours even if it has no garbage.
constexpr std::uint64_t kNegligibleWeight = 64 << 10;

struct Usage {
  std::uint64_t live = 0;
  std::uint64_t overwritten = 0;
  std::uint64_t deleted = 0;

  void Add(const Sample& sample) {
    if (sample.state == Sample::State::kLive) live += sample.weight;
    if (sample.state == Sample::State::kOverwritten) overwritten += sample.weight;
    if (sample.state == Sample::State::kDeleted) deleted += sample.weight;
  }
  void Add(const Usage& other) {
    live += other.live;
    overwritten += other.overwritten;
    deleted += other.deleted;
  }
  std::uint64_t garbage() const { return overwritten + deleted; }
  std::uint64_t total() const { return live + garbage(); }
  // The amount of compaction that this garbage justifies.
  std::uint64_t Budget(const ReclaimPolicy& policy) const {
    return deleted * policy.per_deleted + overwritten * policy.per_overwritten;
  }
};

// The key range of one table of the last level, or a gap between two. It ends where the next
// segment begins.
struct Segment {
  std::string begin;
  Usage usage;
};

// Consecutive segments with enough garbage.
struct Run {
  KeySpan span;
  Usage usage;
  std::uint64_t extra_budget = 0;
};

struct Cost {
  Usage usage;
  std::uint64_t output_bytes = 0;
  std::uint64_t largest_sequence = 0;
  bool compacting = false;
};

std::vector<Segment> Segments(const TableInfos& tables) {
  std::vector<Segment> segments(1);
  for (const TableInfo& table : tables) {
    if (table.level != kLastLevel) continue;
    // Two tables may share a boundary key.
    if (table.first > segments.back().begin) segments.push_back({table.first, {}});
    segments.push_back({table.last + '\0', {}});
  }
  for (const TableInfo& table : tables) {
    for (const Sample& sample : table.samples) {
      const auto next = std::ranges::upper_bound(segments, sample.key, {}, &Segment::begin);
      std::prev(next)->usage.Add(sample);
    }
  }
  return segments;
}

std::vector<Run> Runs(const std::vector<Segment>& segments, const ReclaimPolicy& policy) {
  const std::uint64_t max_live = std::min(kMaxRunLiveWeight, policy.free_bytes / 4);
  std::vector<Run> runs;
  bool open = false;
  for (std::size_t i = 0; i < segments.size(); ++i) {
    const Usage& usage = segments[i].usage;
    if (usage.Budget(policy) <= usage.total()) {
      open = open && usage.total() <= kNegligibleWeight;
      continue;
    }
    open = open && runs.back().usage.total() + usage.total() <= kMaxRunWeight &&
           runs.back().usage.live + usage.live <= max_live;
    if (!std::exchange(open, true)) runs.push_back({{segments[i].begin, {}}, {}});
    runs.back().usage.Add(usage);
    runs.back().span.end =
        i + 1 < segments.size() ? std::optional(segments[i + 1].begin) : std::nullopt;
  }
  return runs;
}

Cost CostOf(std::span<const TableInfo* const> inputs) {
  Cost cost;
  for (const TableInfo* table : inputs) {
    Usage usage;
    for (const Sample& sample : table->samples) usage.Add(sample);
    const double live = usage.total() == 0
                            ? 1
                            : static_cast<double>(usage.live) / static_cast<double>(usage.total());
    cost.usage.Add(usage);
    cost.output_bytes += static_cast<std::uint64_t>(static_cast<double>(table->bytes) * live);
    cost.largest_sequence = std::max(cost.largest_sequence, table->largest_sequence);
    cost.compacting = cost.compacting || table->compacting;
  }
  return cost;
}

// `all_runs` pays for a split, because the other runs become cheaper by it too.
std::optional<ReclaimPlan> PlanRun(const TableInfos& tables, const Run& run, const Usage& all_runs,
                                   const ReclaimPolicy& policy) {
  const Cost direct = CostOf(CompactionInputs(tables, run.span, 0, kLastLevel));
  if (direct.compacting) return std::nullopt;
  const auto upper = CompactionInputs(tables, run.span, 0, kLastLevel - 1);
  const std::uint64_t split_weight = CostOf(upper).usage.total() + run.usage.total();
  std::uint64_t split_bytes =
      CostOf(CompactionInputs(tables, run.span, kLastLevel, kLastLevel)).output_bytes;
  for (const TableInfo* table : upper) split_bytes += table->bytes;

  // The output is only an estimate, and the log needs space too.
  const auto fits = [&](std::uint64_t bytes) { return bytes <= policy.free_bytes / 2; };
  const bool may_compact = direct.usage.total() <= direct.usage.Budget(policy) + run.extra_budget &&
                           fits(direct.output_bytes);
  const bool may_split = policy.may_split &&
                         split_weight <= all_runs.Budget(policy) + run.extra_budget &&
                         fits(split_bytes);
  // A split leaves tables in one more level, so it must save a good deal.
  const bool split = may_split && (!may_compact || 2 * split_weight < direct.usage.total());
  if (!split && !may_compact) return std::nullopt;
  return ReclaimPlan{.span = run.span,
                     .split = split,
                     .output_bytes = split ? split_bytes : direct.output_bytes,
                     .largest_sequence = direct.largest_sequence};
}

bool Overlaps(const TableInfo& table, const KeySpan& span) {
  return table.last >= span.begin && (!span.end || table.first < *span.end);
}

}  // namespace

std::optional<ReclaimPlan> PlanReclaim(const TableInfos& tables, const ReclaimPolicy& policy) {
  std::vector<Run> runs = Runs(Segments(tables), policy);
  Usage all_runs;
  for (const Run& run : runs) all_runs.Add(run.usage);
  if (all_runs.garbage() < policy.min_garbage) return std::nullopt;
  std::ranges::sort(runs, std::greater(), [](const Run& run) { return run.usage.garbage(); });
  for (const Run& run : runs) {
    if (auto plan = PlanRun(tables, run, all_runs, policy)) return plan;
  }
  return std::nullopt;
}

std::optional<ReclaimPlan> PlanSpan(const TableInfos& tables, const KeySpan& span,
                                    std::uint64_t budget, const ReclaimPolicy& policy) {
  const Usage usage = CostOf(CompactionInputs(tables, span, kLastLevel, kLastLevel)).usage;
  return PlanRun(tables, {span, usage, budget}, usage, policy);
}

// Follows RocksDB's CompactionPicker::SanitizeCompactionInputFilesForAllLevels: a table of level 0
// brings all older ones, and each level brings what it overlaps in the levels below.
std::vector<const TableInfo*> CompactionInputs(const TableInfos& tables, const KeySpan& span,
                                               int first_level, int last_level) {
  std::vector<const TableInfo*> inputs;
  TableInfo covered;
  for (const TableInfo& table : tables) {
    if (table.level < first_level || table.level > last_level) continue;
    const bool required = !inputs.empty() && (table.level == 0 || table.Overlaps(covered));
    if (!required && !Overlaps(table, span)) continue;
    if (inputs.empty() || table.first < covered.first) covered.first = table.first;
    if (inputs.empty() || table.last > covered.last) covered.last = table.last;
    inputs.push_back(&table);
  }
  return inputs;
}

}  // namespace quorate::storage
