#include "src/server/global/attached_keys.h"

#include "client/proto/wire.pb.h"
#include "storage/state/ranges/command_parts.h"

namespace quorate::server {

// A client that chooses a lease's ID can send its keys before the grant has been executed.
void AttachedKeys::OnWrite(std::uint64_t ticket, const wire::Command& command) {
  if (const std::uint64_t id = command.grant_lease().id(); id != 0 && OfLease(id) == nullptr) {
    Insert({Kind::kLease, id}).pending_grant = ticket;
  }
  if (empty()) return;
  AddKeysOf(command, command.session().id());
  if (command.has_close_session()) owners_.erase({Kind::kSession, command.close_session().id()});
  if (command.has_revoke_lease()) owners_.erase({Kind::kLease, command.revoke_lease().id()});
}

void AttachedKeys::OnCreated(std::uint64_t ticket, const wire::Command& command, std::uint64_t id) {
  if (!command.has_grant_lease()) {
    Insert({Kind::kSession, id}).opening_token = command.opening().token();
    return AddKeysOf(command, id);
  }
  if (command.grant_lease().id() == 0) return Insert({Kind::kLease, id}).pending_grant.reset();
  const auto found = owners_.find({Kind::kLease, id});
  if (found != owners_.end() && found->second.pending_grant == ticket)
    found->second.pending_grant.reset();
}

const AttachedKeys::Owner* AttachedKeys::Find(const Name& name) const {
  const auto found = owners_.find(name);
  return found == owners_.end() || found->second.pending_grant ? nullptr : &found->second;
}

AttachedKeys::Owner& AttachedKeys::Insert(const Name& name) {
  if (owners_.size() == kMaxOwners) owners_.clear();
  return owners_[name];
}

void AttachedKeys::AddKey(const Name& name, const std::string& key) {
  constexpr std::size_t kSetNodeBytes = 80;
  const auto found = owners_.find(name);
  if (found == owners_.end() || !found->second.keys.insert(key).second) return;
  found->second.bytes += kSetNodeBytes + key.size();
  if (found->second.bytes > kMaxBytesPerOwner) owners_.erase(found);
}

// Every branch counts, because the command may not have been executed yet.
void AttachedKeys::AddKeysOf(const wire::Command& command, std::uint64_t session) {
  storage::ForEachPart(command, [&](const storage::Part& part) {
    if (part.attaches) AddKey({Kind::kSession, session}, std::string(part.key));
    if (part.lease != 0) AddKey({Kind::kLease, part.lease}, std::string(part.key));
  });
}

}  // namespace quorate::server
