#include "src/server/auth/pending_access.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <utility>

#include "base/situation.h"
#include "client/proto/field_cursor.h"
#include "client/proto/wire.pb.h"
#include "storage/log/log.h"
#include "storage/state/access/access_control.h"

namespace quorate::server {
namespace {

constexpr std::size_t kLoadBatchBytes = 4 << 20;

// Skips over the top-level fields, which is much cheaper than parsing every command. A command that
// the cursor cannot read may still be valid, so it counts as a possible change.
bool MayChangeAccess(std::string_view command) {
  wire::FieldCursor field(command);
  while (field.Next()) {
    // Protobuf's parser ignores the bits of a tag beyond the first 32.
    const auto tag = static_cast<std::uint32_t>(field.tag());
    if (wire::FieldNumberOf(tag) == wire::Command::kChangeAccessFieldNumber) return true;
  }
  return !field.intact();
}

}  // namespace

storage::Result<PendingAccess> PendingAccess::Load(storage::Log& log,
                                                   const raft::LogContents& contents,
                                                   raft::Index applied) {
  PendingAccess pending(contents.start);
  raft::Index next = std::max(applied, contents.start.index) + 1;
  while (next <= contents.last) {
    const auto entries = log.Read(next, contents.last, kLoadBatchBytes);
    if (!entries) return storage::Forward(entries);
    for (const raft::Entry& entry : *entries) pending.Record(entry);
    next += entries->size();
  }
  QUORATE_SITUATION_IF("permissions-pending", !pending.empty());
  return pending;
}

void PendingAccess::Update(const raft::Log& log, raft::Index applied) {
  if (!tracking_) return;
  std::erase_if(changes_, [&](const auto& change) {
    return change.first <= applied || log.TermAt(change.first) != change.second.term;
  });
  // If the tail was replaced, the replacement is among the entries in memory.
  const raft::Index unchanged = log.Matches(seen_) ? seen_.index : 0;
  const raft::Index first = std::max({unchanged + 1, applied + 1, log.first_cached()});
  if (first <= log.last()) {
    const auto entries = log.Slice(first, log.last(), std::numeric_limits<std::size_t>::max());
    for (const raft::Entry& entry : entries) Record(entry);
  }
  seen_ = log.last_position();
}

void PendingAccess::Record(const raft::Entry& entry) {
  const std::string_view data = entry.data.view();
  if (entry.kind != raft::EntryKind::kCommand || !MayChangeAccess(data)) return;
  wire::Command command;
  // The state machine rejects a command that does not parse.
  if (!command.ParseFromArray(data.data(), static_cast<int>(data.size()))) return;
  if (!command.has_change_access()) return;
  const wire::ChangeAccess& requested = command.change_access();
  Change change{.term = entry.term, .affects_all_users = requested.has_enforced()};
  for (const wire::User& user : requested.users()) change.users.insert(user.name());
  for (const wire::Role& role : requested.roles()) change.roles.insert(role.name());
  change.users.insert(requested.removed_users().begin(), requested.removed_users().end());
  change.roles.insert(requested.removed_roles().begin(), requested.removed_roles().end());
  changes_.insert_or_assign(entry.index, std::move(change));
}

bool PendingAccess::Affects(std::string_view user, const storage::AccessPolicy* applied) const {
  const wire::User* record = &wire::User::default_instance();
  if (applied != nullptr) {
    const auto found = applied->users.find(user);
    if (found != applied->users.end()) record = &found->second;
  }
  return std::any_of(changes_.begin(), changes_.end(), [&](const auto& indexed) {
    const Change& change = indexed.second;
    const auto is_changed = [&](const std::string& role) { return change.roles.contains(role); };
    return change.affects_all_users || change.users.contains(user) ||
           std::any_of(record->roles().begin(), record->roles().end(), is_changed);
  });
}

}  // namespace quorate::server
