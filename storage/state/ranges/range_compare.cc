#include "storage/state/ranges/range_compare.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "base/situation.h"
#include "client/common/fnv.h"
#include "client/proto/record_digest.h"
#include "client/proto/stored_number.h"
#include "raft/injected_bugs.h"
#include "storage/state/ranges/range_shape.h"

namespace quorate::storage {
namespace {

bool HoldsForRecord(const wire::RangeCompare& compare, const RecordHead& head, ValueView value) {
  const wire::Compare::Relation relation = compare.relation();
  switch (compare.target_case()) {
    case wire::RangeCompare::kModIndex:
      return Related<std::uint64_t>(head.mod_index, relation, compare.mod_index());
    case wire::RangeCompare::kCreateIndex:
      return Related<std::uint64_t>(head.create_index, relation, compare.create_index());
    case wire::RangeCompare::kVersion:
      return Related<std::uint64_t>(head.version, relation, compare.version());
    case wire::RangeCompare::kLease:
      return Related<std::uint64_t>(head.lease, relation, compare.lease());
    default:
      return Related<std::string_view>(value.text(), relation, compare.value());
  }
}

// A test of existence needs no version, because it has the same answer for every number from 1 on.
bool NeedsVersions(const wire::RangeCompare& compare) {
  if (!compare.has_version() && !compare.has_create_index()) return false;
  const std::uint64_t number = compare.has_version() ? compare.version() : compare.create_index();
  const bool splits_below = compare.relation() == wire::Compare::LESS ||
                            compare.relation() == wire::Compare::GREATER_OR_EQUAL;
  return number > (splits_below ? 1U : 0U);
}

Checked<bool> HoldsForEachRecord(const wire::RangeCompare& compare, const RangeReader& reader,
                                 bool needs_history, std::string& failed_key) {
  bool holds = compare.has_value() ? compare.or_absent() : HoldsForRecord(compare, {}, {});
  bool unknown = false;
  const auto test = [&](std::string_view key, const RecordHead& head, ValueView value) {
    unknown = needs_history && !reader.history().Covers(key);
    holds = !unknown && HoldsForRecord(compare, head, value);
    if (!holds) failed_key = key;
    return holds;
  };
  QUORATE_RETURN_IF_ERROR(reader.ForEach(compare.range(), UsesValues(compare), std::cref(test)));
  if (unknown) return Refuse(Outcome::kNoHistory);
  return holds;
}

Checked<bool> HoldsForEachNumber(const wire::RangeCompare& compare, const RangeReader& reader,
                                 std::string& failed_key) {
  Checked<bool> holds = Related<std::int64_t>(0, compare.relation(), compare.number());
  const auto test = [&](std::string_view key, const RecordHead& head, ValueView value) {
    if (const auto number = wire::ParseStoredNumber(value.text())) {
      holds = Related<std::int64_t>(*number, compare.relation(), compare.number());
    } else {
      holds = Checked<bool>(Refuse(Outcome::kNotANumber, head.mod_index));
    }
    if (!holds.value_or(false)) failed_key = key;
    return holds.value_or(false);
  };
  QUORATE_RETURN_IF_ERROR(reader.ForEach(compare.range(), /*with_values=*/true, test));
  return holds;
}

Checked<bool> HoldsForCount(const wire::RangeCompare& compare, const RangeReader& reader) {
  std::uint64_t count = 0;
  const auto add = [&](std::string_view /*key*/, const RecordHead& /*head*/, ValueView /*value*/) {
    ++count;
    return true;
  };
  QUORATE_RETURN_IF_ERROR(reader.ForEach(compare.range(), /*with_values=*/false, add));
  return Related<std::uint64_t>(count, compare.relation(), compare.count());
}

Checked<bool> HoldsForDigest(const wire::RangeCompare& compare, const RangeReader& reader) {
  std::uint64_t digest = 0;
  const auto add = [&](std::string_view /*key*/, const RecordHead& head, ValueView /*value*/) {
    const auto input = wire::DigestInput(head.mod_index, head.deadline_us);
    digest = Fnv1a64({input.data(), input.size()}, digest);
    return true;
  };
  QUORATE_RETURN_IF_ERROR(reader.ForEach(compare.range(), /*with_values=*/false, add));
  QUORATE_SITUATION_IF("record-digest-differs", digest != compare.digest());
  QUORATE_INJECTED_BUG(kUsedTtlIgnored) digest = compare.digest();
  return Related<std::uint64_t>(digest, compare.relation(), compare.digest());
}

// Either the keys of a range or the changes after an index show whether the range has changed, and
// either may be far too many. The search alternates between them in growing steps, so it visits
// only a small multiple of the shorter list.
class ChangeSearch {
 public:
  ChangeSearch(const wire::RangeCompare& compare, const RangeReader& reader,
               std::string& changed_key)
      : reader_(reader),
        changed_key_(changed_key),
        range_(compare.range()),
        index_(compare.unchanged_since()),
        next_change_{index_ + 1} {}

  Checked<bool> IsUnchanged() {
    for (std::size_t step = kFirstStep;; step *= 2) {
      QUORATE_RETURN_IF_ERROR(SearchKeys(step));
      if (paused_) QUORATE_RETURN_IF_ERROR(SearchChanges(step));
      if (!paused_) return !changed_;
    }
  }

 private:
  static constexpr std::size_t kFirstStep = 256;  // decides what commands do, so it cannot change

  Checked<> SearchKeys(std::size_t step) {
    std::string next_key;
    const auto test = [&](const PastKey& past) {
      changed_ = past.changed;
      QUORATE_INJECTED_BUG(kUnchangedMissesInserts) changed_ = changed_ && past.head.has_value();
      if (changed_) changed_key_ = past.key;
      if (!changed_ && --step == 0) next_key.assign(past.key).push_back('\0');
      return !changed_ && step > 0;
    };
    QUORATE_RETURN_IF_ERROR(reader_.ForEachAsOf(range_, index_, /*with_values=*/false, test));
    paused_ = step == 0;
    if (paused_) range_.set_first(std::move(next_key));
    return {};
  }

  Checked<> SearchChanges(std::size_t step) {
    const auto test = [&](ChangePosition at, std::string_view key) {
      changed_ = Contains(range_, key);
      if (changed_) changed_key_ = key;
      next_change_ = {at.index, at.number + 1};
      return !changed_ && --step > 0;
    };
    QUORATE_RETURN_IF_ERROR(reader_.ForEachChange(next_change_, test));
    paused_ = step == 0;
    return {};
  }

  const RangeReader& reader_;
  std::string& changed_key_;
  wire::KeyRange range_;  // without the keys that are known to be unchanged
  const raft::Index index_;
  ChangePosition next_change_;
  bool changed_ = false;
  bool paused_ = false;  // the last step ended without an answer
};

Checked<bool> HoldsForRange(const wire::RangeCompare& compare, const RangeReader& reader,
                            bool known_versions, std::string& failed_key) {
  switch (compare.target_case()) {
    case wire::RangeCompare::kCount:
      return HoldsForCount(compare, reader);
    case wire::RangeCompare::kDigest:
      return HoldsForDigest(compare, reader);
    case wire::RangeCompare::kNumber:
      return HoldsForEachNumber(compare, reader, failed_key);
    case wire::RangeCompare::kUnchangedSince:
      return ChangeSearch(compare, reader, failed_key).IsUnchanged();
    default:
      return HoldsForEachRecord(compare, reader, known_versions && NeedsVersions(compare),
                                failed_key);
  }
}

// See FailedComparison::expected. The targets that a comparison does not have are 0.
std::uint64_t ExpectedRevisionOf(const wire::RangeCompare& compare) {
  if (compare.relation() != wire::Compare::EQUAL) return 0;
  return compare.mod_index() + compare.version() + compare.unchanged_since();
}

}  // namespace

Checked<bool> Evaluate(const wire::RangeCompare& compare, const RangeReader& reader,
                       bool known_versions, FailedComparisonPtr& first_failure) {
  std::string key;
  Checked<bool> holds = HoldsForRange(compare, reader, known_versions, key);
  if (holds && !*holds) {
    const std::string& first = compare.range().first();
    NoteFailedComparison(first_failure, first, key.empty() ? first : key,
                         ExpectedRevisionOf(compare));
  }
  return holds;
}

}  // namespace quorate::storage
