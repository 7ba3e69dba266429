#include "storage/state/commands/range_put.h"

#include <cstdint>
#include <optional>
#include <string>

#include "client/proto/limits.h"
#include "client/proto/stored_number.h"
#include "storage/state/ranges/range_shape.h"

namespace quorate::storage {
namespace {

Checked<> StageIncrement(std::int64_t by, StagedWrite& key, wire::RangeOperationResult& result) {
  std::int64_t sum = by;
  if (const std::optional<RecordHead>& head = key.head) {
    const std::optional<std::int64_t> number = wire::ParseStoredNumber(key.value().text());
    if (!number) return Refuse(Outcome::kNotANumber, head->mod_index);
    if (__builtin_add_overflow(*number, by, &sum)) {
      return Refuse(Outcome::kOutOfRange, head->mod_index);
    }
  }
  result.set_number(sum);
  key.SetValue(std::to_string(sum));
  return {};
}

Checked<> StageAppend(const std::string& suffix, StagedWrite& key) {
  const std::string_view current = key.head ? key.value().text() : std::string_view();
  const std::size_t bytes = current.size() + suffix.size();
  if (bytes > wire::kMaxValueBytes) return Refuse(Outcome::kValueTooLarge, bytes);
  std::string value;
  value.reserve(bytes);
  key.SetValue(std::move(value.append(current).append(suffix)));
  return {};
}

Checked<> StageValue(const wire::RangePut& put, const MutationContext& context, StagedWrite& key) {
  if (put.attach() && context.session == 0) return Refuse(Outcome::kRejected);
  if (!key.head && (put.keep_value() || put.keep_lease())) return Refuse(Outcome::kKeyNotFound);
  QUORATE_RETURN_IF_ERROR(context.leases.CheckAttach(put.lease(), put.key()));
  if (!put.keep_value()) key.new_value = put.value();
  return {};
}

// A transaction adds one version to a key, however often it writes the key.
RecordHead HeadAfter(const wire::RangePut& put, const MutationContext& context,
                     const StagedWrite& key) {
  const RecordHead current = key.head.value_or(RecordHead());
  const bool keeps_expiry = put.keep_expiry() || IsUpdate(put);
  const bool keeps_lease = keeps_expiry || put.keep_lease();
  const std::uint64_t new_owner = put.attach() ? context.session : 0;
  const RecordHead head{
      .mod_index = context.index,
      .owner = keeps_lease ? context.KeptSession(current) : new_owner,
      .deadline_us = keeps_expiry ? current.deadline_us : context.DeadlineFor(put.ttl_us()),
      .lease = keeps_lease ? current.lease : put.lease()};
  const std::optional<SharedRecord>& previous = key.previous;
  return NextVersion(head,
                     previous && context.history.Covers(put.key()) ? &previous->head : nullptr);
}

}  // namespace

Checked<> StageRangePut(const wire::RangePut& put, const MutationContext& context, StagedWrite& key,
                        wire::RangeOperationResult& result) {
  switch (put.update()) {
    case wire::RangePut::TOUCH:
      if (key.head) key.head->deadline_us = context.DeadlineFor(put.ttl_us());
      return {};
    case wire::RangePut::INCREMENT:
      QUORATE_RETURN_IF_ERROR(StageIncrement(put.by(), key, result));
      break;
    case wire::RangePut::APPEND:
      QUORATE_RETURN_IF_ERROR(StageAppend(put.value(), key));
      break;
    default:
      QUORATE_RETURN_IF_ERROR(StageValue(put, context, key));
  }
  key.head = HeadAfter(put, context, key);
  return {};
}

}  // namespace quorate::storage
