#include "storage/state/commands/leases/lease_rows.h"

#include "base/bytes.h"
#include "base/varint.h"
#include "storage/state/ordered_number.h"
#include "storage/state/stored_record.h"

namespace quorate::storage::lease_rows {
namespace {

constexpr std::string_view kLeaseDueRows = "lease/due/";
constexpr std::string_view kLeaseHeadRows = "lease/head/";
constexpr std::string_view kLeaseKeyRows = "lease/key/";
constexpr std::string_view kLeaseOwnerRows = "lease/owner/";

std::string Numbered(std::string_view prefix, std::uint64_t number, std::string_view suffix = {}) {
  std::string name;
  name.reserve(prefix.size() + sizeof(number) + suffix.size());
  AppendOrdered(name.append(prefix), number);
  name.append(suffix);
  return name;
}

}  // namespace

std::string Due(std::uint64_t deadline_us, std::uint64_t id) {
  return Numbered(Numbered(kLeaseDueRows, deadline_us), id);
}

std::string Head(std::uint64_t id) {
  return Numbered(kLeaseHeadRows, id);
}

std::string Key(std::uint64_t id, std::string_view key) {
  return Numbered(kLeaseKeyRows, id, key);
}

std::string Owner(std::string_view user) {
  return std::string(kLeaseOwnerRows).append(user);
}

std::string Encode(const Lease& lease) {
  std::string stored;
  AppendVarints(stored, lease.ttl_us, lease.deadline_us, lease.ended ? 1U : 0U, lease.owner.size());
  return stored.append(lease.owner).append(lease.next_key);
}

Result<Lease> Decode(std::uint64_t id, std::string_view stored) {
  Lease lease{.id = id};
  std::uint64_t ended = 0;
  std::uint64_t owner_bytes = 0;
  for (std::uint64_t* const field : {&lease.ttl_us, &lease.deadline_us, &ended, &owner_bytes}) {
    const std::optional<std::uint64_t> number = TakeVarint(stored);
    if (!number) return FailForm();
    *field = *number;
  }
  if (owner_bytes > stored.size()) return FailForm();
  lease.ended = ended != 0;
  lease.owner = stored.substr(0, owner_bytes);
  lease.next_key = stored.substr(owner_bytes);
  return lease;
}

Result<std::optional<Lease>> Find(const ReadableState& state, std::uint64_t id) {
  const Result<std::optional<std::string>> row = state.GetRow(Head(id));
  if (!row) return Forward(row);
  const std::optional<std::string>& stored = *row;
  if (!stored) return std::nullopt;
  return Decode(id, *stored);
}

Result<std::unique_ptr<Cursor>> DueFrom(const ReadableState& state, std::uint64_t deadline_us) {
  return state.NewCursor(Family::kRows, Due(deadline_us, 0), PrefixEnd(kLeaseDueRows));
}

DueLease DueAt(const Cursor& cursor) {
  std::string_view name = cursor.key().substr(kLeaseDueRows.size());
  const std::uint64_t deadline_us = ConsumeOrdered(name).value_or(0);
  return {deadline_us, ConsumeOrdered(name).value_or(0)};
}

Result<std::unique_ptr<Cursor>> HeadsFrom(const ReadableState& state, std::uint64_t id) {
  return state.NewCursor(Family::kRows, Head(id), PrefixEnd(kLeaseHeadRows));
}

Result<Lease> HeadAt(const Cursor& cursor) {
  std::string_view name = cursor.key().substr(kLeaseHeadRows.size());
  return Decode(ConsumeOrdered(name).value_or(0), cursor.stored());
}

Result<std::unique_ptr<Cursor>> KeysFrom(const ReadableState& state, std::uint64_t id,
                                         std::string_view key) {
  return KeysThrough(state, id, key, id);
}

Result<std::unique_ptr<Cursor>> KeysThrough(const ReadableState& state, std::uint64_t id,
                                            std::string_view key, std::uint64_t last_id) {
  return state.NewCursor(Family::kRows, Key(id, key), PrefixEnd(Key(last_id, {})));
}

std::string_view KeyAt(const Cursor& cursor) {
  return cursor.key().substr(kLeaseKeyRows.size() + sizeof(std::uint64_t));
}

}  // namespace quorate::storage::lease_rows
