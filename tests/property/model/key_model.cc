#include "tests/property/model/key_model.h"

#include <algorithm>
#include <charconv>
#include <compare>
#include <optional>
#include <utility>

#include "client/proto/limits.h"
#include "tests/property/model/result_limit_model.h"

namespace quorate::property {
namespace {

using storage::Outcome;

struct Effect {
  Outcome outcome = Outcome::kDone;
  bool found = false;
  std::uint64_t have = 0;
  std::string value{};
  raft::Index value_index = 0;
};

// An absent key has index 0 and an empty value.
struct Present {
  bool found = false;
  storage::RecordHead head{};
  std::string value{};

  Effect AsEffect(bool with_value) const {
    if (!with_value) return {.found = found};
    return {.found = found, .value = value, .value_index = head.mod_index};
  }
  std::optional<std::int64_t> Number() const {
    std::int64_t number = 0;
    const char* const end = value.data() + value.size();
    const auto [stop, error] = std::from_chars(value.data(), end, number);
    return !found || (error == std::errc() && stop == end) ? std::optional(number) : std::nullopt;
  }
};

class Executor {
 public:
  Executor(const WriteContext& context, Keys& keys) : context_(context), keys_(keys) {}

  template <typename Message>
  Effect Single(const Message& message) {
    if (message.has_put()) return Put(message.put());
    if (message.has_delete_()) return Delete(message.delete_());
    if (message.has_increment()) return Increment(message.increment());
    if (message.has_append()) return Append(message.append());
    if (message.has_touch()) return Touch(message.touch());
    return {.outcome = Outcome::kRejected};
  }

  Effect CompareAndSet(const wire::CompareAndSet& set) {
    if (set.expect_case() == wire::CompareAndSet::EXPECT_NOT_SET || !HasValidLifetime(set)) {
      return {.outcome = Outcome::kRejected};
    }
    const Present old = Find(set.key());
    const bool holds = set.has_mod_index() ? old.head.mod_index == set.mod_index()
                                           : old.found && old.value == set.expected_value();
    if (!holds) return {Outcome::kCompareFailed, old.found, old.head.mod_index};
    if (Effect refusal = CheckAttach(set); refusal.outcome != Outcome::kDone) return refusal;
    storage::RecordHead head = NewHead(set);
    if (set.keep_ttl() && context_.has_range_updates) head.deadline_us = old.head.deadline_us;
    if (set.keep_ttl() && !set.attach() && head.lease == 0) head.owner = KeptHead(old).owner;
    Store(set.key(), head, set.value());
    return {.found = old.found};
  }

  Effect DeleteRange(const wire::DeleteRange& range, wire::WriteResult& result) {
    if (range.max_keys() == 0 || range.max_keys() > wire::kMaxDeleteRangeKeys) {
      return {.outcome = Outcome::kRejected};
    }
    constexpr std::size_t kStepBytes = 8 << 20;
    std::size_t bytes = 0;
    auto next = keys_.lower_bound(range.first());
    while (next != keys_.end() && (range.last().empty() || next->first < range.last())) {
      if (result.deleted() == range.max_keys() ||
          (context_.has_bounded_work && bytes >= kStepBytes)) {
        result.set_resume(next->first);
        break;
      }
      bytes += next->first.size() + next->second.value->size();
      next = keys_.erase(next);
      result.set_deleted(result.deleted() + 1);
    }
    return {};
  }

  Effect Transaction(const wire::Transaction& transaction, wire::WriteResult& result) {
    const auto malformed = [](const wire::Compare& compare) {
      return compare.target_case() == wire::Compare::TARGET_NOT_SET ||
             !wire::Compare::Relation_IsValid(compare.relation());
    };
    if (std::any_of(transaction.compare().begin(), transaction.compare().end(), malformed)) {
      return {.outcome = Outcome::kRejected};
    }
    bool holds = true;
    for (const wire::Compare& compare : transaction.compare()) {
      const Present old = Find(compare.key());
      if (compare.has_number() && !old.Number()) {
        return {.outcome = Outcome::kNotANumber, .have = old.head.mod_index};
      }
      holds = Holds(compare, old) && holds;
    }
    result.set_succeeded(holds);
    std::uint64_t bytes = 0;
    for (const wire::Operation& part : holds ? transaction.then() : transaction.otherwise()) {
      Effect effect = part.has_get() ? Find(part.get()).AsEffect(true) : Single(part);
      if (effect.outcome != Outcome::kDone && effect.outcome != Outcome::kNotFound) return effect;
      bytes += effect.value.size();
      if (bytes > storage::kMaxTransactionResultBytes && context_.max_result_bytes == 0) break;
      wire::OperationResult& one = *result.add_results();
      one.set_found(effect.found);
      one.set_value(effect.value);
      one.set_mod_index(effect.value_index);
    }
    if (bytes > storage::kMaxTransactionResultBytes) {
      return {.outcome = Outcome::kResultTooLarge, .have = bytes};
    }
    return {};
  }

 private:
  static bool Holds(const wire::Compare& compare, const Present& old) {
    const wire::Compare::Relation relation = compare.relation();
    if (compare.has_number()) return Satisfies(*old.Number() <=> compare.number(), relation);
    if (compare.has_mod_index()) {
      return Satisfies(old.head.mod_index <=> compare.mod_index(), relation);
    }
    if (!old.found) return relation == wire::Compare::NOT_EQUAL;
    return Satisfies(old.value.compare(compare.value()) <=> 0, relation);
  }

  Effect Put(const wire::Put& put) {
    if (!HasValidLifetime(put)) return {.outcome = Outcome::kRejected};
    if (Effect refusal = CheckAttach(put); refusal.outcome != Outcome::kDone) return refusal;
    const Present old = Find(put.key());
    Store(put.key(), NewHead(put), put.value());
    const bool reads = put.return_previous() || put.ttl_us() != 0 || LeaseOf(put) != 0;
    return reads ? old.AsEffect(put.return_previous()) : Effect();
  }

  Effect Delete(const wire::Delete& remove) {
    const Present old = Find(remove.key());
    if (keys_.erase(remove.key()) == 0) return {.outcome = Outcome::kNotFound};
    return old.AsEffect(remove.return_previous());
  }

  Effect Touch(const wire::Touch& touch) {
    const auto record = keys_.find(touch.key());
    if (record == keys_.end()) return {.outcome = Outcome::kNotFound};
    record->second.head.deadline_us = Deadline(touch.ttl_us());
    return {.found = true};
  }

  Effect Increment(const wire::Increment& increment) {
    const Present old = Find(increment.key());
    const std::optional<std::int64_t> number = old.Number();
    if (!number) return {.outcome = Outcome::kNotANumber, .have = old.head.mod_index};
    std::int64_t sum = 0;
    if (__builtin_add_overflow(*number, increment.by(), &sum)) {
      return {.outcome = Outcome::kOutOfRange, .have = old.head.mod_index};
    }
    Store(increment.key(), KeptHead(old), std::to_string(sum));
    return {.found = old.found, .value = std::to_string(sum)};
  }

  Effect Append(const wire::Append& append) {
    const Present old = Find(append.key());
    std::string value = old.value + append.value();
    if (value.size() > wire::kMaxValueBytes) {
      return {.outcome = Outcome::kValueTooLarge, .have = value.size()};
    }
    Store(append.key(), KeptHead(old), std::move(value));
    return {.found = old.found};
  }

  Present Find(const std::string& key) const {
    const auto record = keys_.find(key);
    if (record == keys_.end()) return {};
    return {true, record->second.head, *record->second.value};
  }
  void Store(const std::string& key, const storage::RecordHead& head, std::string value) {
    keys_[key] = {context_.history.Counted(key, head),
                  std::make_shared<const std::string>(std::move(value))};
  }
  std::uint64_t Deadline(std::uint64_t ttl_us) const {
    if (ttl_us == 0 || !context_.has_ttls) return 0;
    return context_.clock_us + std::min(ttl_us, wire::kMaxKeyTtlUs);
  }
  template <typename Message>
  std::uint64_t LeaseOf(const Message& message) const {
    return context_.has_leases ? message.lease() : 0;
  }
  template <typename Message>
  bool HasValidLifetime(const Message& message) const {
    if (message.attach() && context_.session == 0) return false;
    return LeaseOf(message) == 0 || (!message.attach() && message.ttl_us() == 0);
  }
  template <typename Message>
  Effect CheckAttach(const Message& message) const {
    const Outcome outcome = context_.CheckAttach(LeaseOf(message), message.key());
    return {.outcome = outcome, .have = outcome == Outcome::kLeaseNotFound ? message.lease() : 0};
  }
  template <typename Message>
  storage::RecordHead NewHead(const Message& message) const {
    return {.mod_index = context_.index,
            .owner = message.attach() ? context_.session : 0,
            .deadline_us = Deadline(message.ttl_us()),
            .lease = LeaseOf(message)};
  }
  storage::RecordHead KeptHead(const Present& old) const {
    return {.mod_index = context_.index,
            .owner = context_.has_version_23 ? old.head.owner : 0,
            .deadline_us = old.head.deadline_us,
            .lease = old.head.lease};
  }

  const WriteContext context_;
  Keys& keys_;
};

}  // namespace

bool Satisfies(std::strong_ordering order, wire::Compare::Relation relation) {
  if (relation == wire::Compare::EQUAL) return std::is_eq(order);
  if (relation == wire::Compare::NOT_EQUAL) return std::is_neq(order);
  if (relation == wire::Compare::LESS_OR_EQUAL) return std::is_lteq(order);
  if (relation == wire::Compare::GREATER_OR_EQUAL) return std::is_gteq(order);
  return relation == wire::Compare::LESS ? std::is_lt(order) : std::is_gt(order);
}

void ExecuteOnKeys(const wire::Command& command, const WriteContext& context, Keys& keys,
                   storage::Applied& answer) {
  Keys changed = keys;
  Executor executor(context, changed);
  wire::WriteResult result;
  Effect effect =
      command.has_transaction()       ? executor.Transaction(command.transaction(), result)
      : command.has_delete_range()    ? executor.DeleteRange(command.delete_range(), result)
      : command.has_compare_and_set() ? executor.CompareAndSet(command.compare_and_set())
                                      : executor.Single(command);
  result.set_value(effect.value);
  result.set_value_mod_index(effect.value_index);
  const std::uint64_t returned = ReturnedBytes(command, result);
  if ((effect.outcome == Outcome::kDone || effect.outcome == Outcome::kResultTooLarge) &&
      ExceedsResultLimit(returned, context.max_result_bytes)) {
    effect = {.outcome = Outcome::kResultLimit, .have = returned};
  }
  answer.outcome = effect.outcome;
  answer.found = effect.found;
  answer.have = effect.have;
  if (effect.outcome != Outcome::kDone) return;
  const wire::Put& put = command.put();
  const bool leased = context.has_leases && put.lease() != 0;
  if (command.has_put() && !put.return_previous() && !put.attach() && put.ttl_us() == 0 &&
      !leased) {
    // A blind put reads only a key that has history.
    answer.found = !context.has_range_updates || !context.history.Covers(put.key()) ||
                   keys.contains(put.key());
  }
  answer.result = result.SerializeAsString();
  keys = std::move(changed);
}

}  // namespace quorate::property
