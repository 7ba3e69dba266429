// The rows in which leases are stored.
//
//   row                      value
//   lease/count              varints: all leases, and those of them that have ended
//   lease/due/DEADLINE ID    empty
//   lease/head/ID            varints: TTL, deadline, ended, size of the owner; owner; next key
//   lease/key/ID KEY         empty; the key was attached to the lease and may still be
//   lease/owner/USER         varint: the leases that the user has granted
//
// Numbers in names are encoded as in ordered_number.h. A plain put of a key without history does
// not read the old record, so it leaves a stale row behind. The lease in the record is
// authoritative.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/state/readable_state.h"

namespace quorate::storage {

struct Lease {
  std::uint64_t id = 0;
  std::uint64_t ttl_us = 0;
  std::uint64_t deadline_us = 0;  // on the cluster clock
  bool ended = false;             // the lease exists only until its remaining keys are deleted
  std::string owner{};            // empty if it was granted without a user
  std::string next_key{};         // if it has ended: the rows of all lower keys are removed
};

namespace lease_rows {

inline constexpr std::string_view kCount = "lease/count";

std::string Due(std::uint64_t deadline_us, std::uint64_t id);
std::string Head(std::uint64_t id);
std::string Key(std::uint64_t id, std::string_view key);
std::string Owner(std::string_view user);

std::string Encode(const Lease& lease);
Result<Lease> Decode(std::uint64_t id, std::string_view stored);
// Also returns a lease that has ended.
Result<std::optional<Lease>> Find(const ReadableState& state, std::uint64_t id);

// These open a cursor at the given position, and decode its current row.
Result<std::unique_ptr<Cursor>> DueFrom(const ReadableState& state, std::uint64_t deadline_us);
struct DueLease {
  std::uint64_t deadline_us = 0;
  std::uint64_t id = 0;
};
DueLease DueAt(const Cursor& cursor);

Result<std::unique_ptr<Cursor>> HeadsFrom(const ReadableState& state, std::uint64_t id);
Result<Lease> HeadAt(const Cursor& cursor);

Result<std::unique_ptr<Cursor>> KeysFrom(const ReadableState& state, std::uint64_t id,
                                         std::string_view key);
// Like KeysFrom(), but continues with the leases up to `last_id`.
Result<std::unique_ptr<Cursor>> KeysThrough(const ReadableState& state, std::uint64_t id,
                                            std::string_view key, std::uint64_t last_id);
std::string_view KeyAt(const Cursor& cursor);

}  // namespace lease_rows
}  // namespace quorate::storage
