#include "jepsen/check/isolation/read_sources.h"

#include <algorithm>
#include <format>
#include <functional>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "jepsen/check/history/sentence.h"

namespace quorate::check {
namespace {

// The steps of all transactions on one key.
struct KeySteps {
  // A range of `written` that belongs to one transaction.
  struct Run {
    std::uint32_t transaction = 0;
    std::uint32_t begin = 0;
    std::uint32_t size = 0;
  };
  struct Read {
    std::uint32_t transaction = 0;
    Value result = kNil;
    Run own;  // the writes of the same transaction that precede it
  };

  std::span<const Value> ValuesOf(const Run& run) const {
    return std::span(written).subspan(run.begin, run.size);
  }

  Value name = kNil;
  std::vector<Value> written;
  std::vector<Run> writes;
  std::vector<Read> reads;
  bool has_appends = false;
  bool has_overwrites = false;
};

void AddStep(const ValueTable& values, const Operation& op, std::uint32_t transaction, Value step,
             KeySteps& key) {
  const Value value = values.item(step, 2);
  const bool wrote = !key.writes.empty() && key.writes.back().transaction == transaction;
  if (IsReadStep(values, step)) {
    if (!op.ok() || !op.has_result) return;
    key.reads.push_back({transaction, value, wrote ? key.writes.back() : KeySteps::Run{}});
    return;
  }
  (values.text(values.item(step, 0)) == ":append" ? key.has_appends : key.has_overwrites) = true;
  if (!wrote)
    key.writes.push_back({transaction, static_cast<std::uint32_t>(key.written.size()), 0});
  key.written.push_back(value);
  ++key.writes.back().size;
}

std::vector<KeySteps> StepsByKey(const ValueTable& values, std::span<const Operation> operations) {
  std::vector<KeySteps> keys;
  std::unordered_map<Value, std::size_t> positions;
  for (std::uint32_t at = 0; at < operations.size(); ++at) {
    for (const Value step : values.items(operations[at].value)) {
      const auto [position, is_new] = positions.try_emplace(values.item(step, 1), keys.size());
      if (is_new) keys.emplace_back().name = position->first;
      AddStep(values, operations[at], at, step, keys[position->second]);
    }
  }
  return keys;
}

// Adds the versions and reads of one key.
class KeyResolver {
 public:
  KeyResolver(History& history, std::span<const Operation> operations, const KeySteps& key,
              ReadSources& sources)
      : history_(history),
        values_(history.values),
        operations_(operations),
        key_(key),
        sources_(sources),
        initial_(static_cast<std::uint32_t>(sources.versions.size())) {}

  void Resolve() {
    if (key_.reads.empty()) return;
    const bool starts_as_list = values_.item_count(history_.initial) > 0;
    if (key_.has_appends && (key_.has_overwrites || starts_as_list)) {
      sources_.omits_reads = true;
      return;
    }
    AddVersions();
    if (key_.has_appends) return ResolveList();
    for (const KeySteps::Read& read : key_.reads) ResolveRegisterRead(read);
  }

 private:
  struct Candidate {
    Value value = kNil;  // a register's final value, or the first element appended to a list
    std::uint32_t version = 0;
  };

  void AddVersions() {
    const auto key = static_cast<std::uint32_t>(sources_.initial_versions.size());
    sources_.initial_versions.push_back(initial_);
    sources_.versions.push_back({key, kNoTransaction, {}});
    for (const KeySteps::Run& write : key_.writes) {
      const auto version = static_cast<std::uint32_t>(sources_.versions.size());
      const std::span<const Value> written = key_.ValuesOf(write);
      sources_.versions.push_back({key, write.transaction, {}});
      sources_.transactions[write.transaction].writes.push_back(version);
      candidates_.push_back({key_.has_appends ? written.front() : written.back(), version});
    }
    std::ranges::sort(candidates_, {}, &Candidate::value);
  }

  std::span<const Candidate> CandidatesFor(Value value) const {
    return std::ranges::equal_range(candidates_, value, {}, &Candidate::value);
  }

  const KeySteps::Run& WriteOf(std::uint32_t version) const {
    return key_.writes[version - initial_ - 1];
  }

  // A key that was never written may also be read as an empty list.
  bool ShowsInitial(Value result) const {
    return result == history_.initial ||
           (values_.kind(result) == ValueTable::Kind::kList && values_.item_count(result) == 0);
  }

  void AddRead(const ReadSources::Read& read) {
    sources_.transactions[read.reader].reads.push_back(read);
    sources_.versions[read.version].reads.push_back(read);
  }

  void Reject(const KeySteps::Read& read, std::string_view reason,
              std::uint32_t other = kNoTransaction) {
    if (sources_.impossible_read) return;
    OrderConflict& conflict = sources_.impossible_read.emplace();
    conflict.transactions = {read.transaction};
    if (other != kNoTransaction && other != read.transaction)
      conflict.transactions.push_back(other);
    conflict.sentence = std::format(
        "{} read {} as {}, which {}", Name(read.transaction), PlainText(values_, key_.name),
        read.result == kNil ? "nil" : values_.Show(read.result), reason);
  }

  std::string Name(std::uint32_t transaction) const {
    return Called(history_, operations_[transaction]);
  }

  void ResolveRegisterRead(const KeySteps::Read& read) {
    if (read.own.size > 0) {
      if (read.result != key_.ValuesOf(read.own).back()) Reject(read, "contradicts its own write");
      return;
    }
    int count = ShowsInitial(read.result) ? 1 : 0;
    std::uint32_t source = initial_;
    for (const Candidate& candidate : CandidatesFor(read.result)) {
      if (WriteOf(candidate.version).transaction == read.transaction) continue;
      source = candidate.version;
      if (++count > 1) {
        sources_.omits_reads = true;
        return;
      }
    }
    if (count == 0) return Reject(read, "no other transaction committed");
    AddRead({read.transaction, source, read.transaction});
  }

  // The length of the list when the reader began. Nullopt if it lacks the reader's own appends.
  std::optional<std::size_t> LengthBefore(const KeySteps::Read& read) {
    if (read.own.size == 0 && ShowsInitial(read.result)) return 0;
    const std::vector<Value> list = values_.items(read.result);
    if (values_.List(list) != read.result) {
      Reject(read, "is not a list");
      return std::nullopt;
    }
    if (!std::ranges::ends_with(list, key_.ValuesOf(read.own))) {
      Reject(read, "does not end with its own appends");
      return std::nullopt;
    }
    return list.size() - read.own.size;
  }

  // Splits the list into the appends of whole transactions, and returns their versions in order.
  // Nullopt if there is no such split, or there may be several.
  std::optional<std::vector<std::uint32_t>> Split(const KeySteps::Read& read,
                                                  std::span<const Value> list) {
    std::vector<std::uint32_t> versions;
    std::vector<bool> is_used(key_.writes.size());
    while (!list.empty()) {
      const std::span<const Candidate> candidates = CandidatesFor(list.front());
      if (candidates.size() > 1) {
        sources_.omits_reads = true;
        return std::nullopt;
      }
      if (candidates.empty()) {
        Reject(read, std::format("has {} where no transaction can have appended it",
                                 values_.Show(list.front())));
        return std::nullopt;
      }
      const std::uint32_t version = candidates.front().version;
      const KeySteps::Run& write = WriteOf(version);
      if (is_used[version - initial_ - 1] ||
          !std::ranges::starts_with(list, key_.ValuesOf(write))) {
        RejectAppends(read, write.transaction);
        return std::nullopt;
      }
      is_used[version - initial_ - 1] = true;
      versions.push_back(version);
      list = list.subspan(write.size);
    }
    return versions;
  }

  void RejectAppends(const KeySteps::Read& read, std::uint32_t writer) {
    Reject(read, std::format("repeats or splits the appends of {}", Name(writer)), writer);
  }

  void ResolveList() {
    std::vector<std::size_t> lengths;
    for (const KeySteps::Read& read : key_.reads) {
      const std::optional<std::size_t> length = LengthBefore(read);
      if (!length) return;
      lengths.push_back(*length);
    }
    const auto longest =
        static_cast<std::size_t>(std::ranges::max_element(lengths) - lengths.begin());
    const KeySteps::Read& witness = key_.reads[longest];
    std::vector<Value> order = values_.items(witness.result);
    order.resize(lengths[longest]);
    const auto versions = Split(witness, order);
    if (!versions) return;
    // By length: the version whose write ends at that length, or contains it.
    std::vector<std::uint32_t> version_at = {initial_};
    for (const std::uint32_t version : *versions) {
      AddRead({WriteOf(version).transaction, version_at.back(), witness.transaction});
      version_at.insert(version_at.end(), WriteOf(version).size, version);
    }
    for (std::size_t i = 0; i < lengths.size(); ++i) {
      const KeySteps::Read& read = key_.reads[i];
      const std::uint32_t version = version_at[lengths[i]];
      if (!StartsWith(read.result, std::span(order).first(lengths[i]))) {
        return Reject(read,
                      std::format("contradicts the order that {} read", Name(witness.transaction)),
                      witness.transaction);
      }
      if (lengths[i] < order.size() && version_at[lengths[i] + 1] == version) {
        return RejectAppends(read, WriteOf(version).transaction);
      }
      AddRead({read.transaction, version, read.transaction});
    }
  }

  bool StartsWith(Value list, std::span<const Value> prefix) const {
    return std::ranges::starts_with(values_.items(list), prefix);
  }

  const History& history_;
  ValueTable& values_;
  std::span<const Operation> operations_;
  const KeySteps& key_;
  ReadSources& sources_;
  const std::uint32_t initial_;        // the versions of `key_.writes` follow it
  std::vector<Candidate> candidates_;  // sorted by value
};

}  // namespace

ReadSources FindReadSources(History& history, std::span<const Operation> operations) {
  ReadSources sources;
  sources.transactions.resize(operations.size());
  for (const KeySteps& key : StepsByKey(history.values, operations)) {
    KeyResolver(history, operations, key, sources).Resolve();
    if (sources.impossible_read) return sources;
  }
  for (ReadSources::Version& version : sources.versions) {
    std::ranges::sort(version.reads, std::greater{}, [&](const ReadSources::Read& read) {
      return std::pair(operations[read.reader].invoked, read.reader);
    });
  }
  return sources;
}

}  // namespace quorate::check
