#include "storage/state/values/value_reference.h"

#include <algorithm>
#include <cstdint>
#include <limits>

#include "base/varint.h"
#include "raft/injected_bugs.h"
#include "storage/state/history/history_rows.h"
#include "storage/state/ordered_number.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {

std::optional<ValueName> ValueName::Parse(std::string_view encoded) {
  const std::optional<std::uint64_t> index = ConsumeOrdered(encoded);
  if (!index) return std::nullopt;
  return ValueName{*index, encoded};
}

std::string ValueName::Encode() const {
  std::string encoded;
  encoded.reserve(sizeof(mod_index) + key.size());
  AppendOrdered(encoded, mod_index);
  encoded += key;
  return encoded;
}

std::optional<ValueReference> ValueReference::Parse(std::string_view stored) {
  if (!stored.starts_with(kMarker)) return std::nullopt;
  stored.remove_prefix(kMarker.size());
  const std::optional<std::uint64_t> bytes = TakeVarint(stored);
  std::string_view rest = stored;
  const std::optional<RecordHead> head = TakeRecordHead(rest);
  if (!bytes || !head || !rest.empty()) return std::nullopt;
  return ValueReference{head->mod_index, stored, *bytes};
}

std::string ValueReference::Encode() const {
  std::string encoded(kMarker);
  AppendVarint(encoded, value_bytes);
  encoded += prefix;
  return encoded;
}

bool RefersTo(std::string_view stored, raft::Index mod_index) {
  const std::optional<ValueReference> reference = ValueReference::Parse(stored);
  return reference && reference->mod_index == mod_index;
}

bool HoldsRecord(Family family, std::string_view name) {
  return family == Family::kRecords || name.starts_with(kPastRows);
}

std::optional<std::string> KeyOfHolder(Family family, std::string_view name) {
  if (family == Family::kRecords) return std::string(name);
  std::string key;
  if (!ParsePastRow(name, key)) return std::nullopt;
  return key;
}

raft::Index FirstPastHolder(raft::Index mod_index, raft::Index removed_below) {
  QUORATE_INJECTED_BUG(kEarlySweep) return std::numeric_limits<raft::Index>::max();
  return std::max(mod_index + 1, removed_below);
}

}  // namespace quorate::storage
