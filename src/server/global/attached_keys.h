// Remembers which keys may be attached to the sessions and leases that this leader has created.
// Ending one of them, as the release of a lock does, then conflicts only with users of those keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace quorate::wire {
class Command;
}

namespace quorate::server {

// For one term of a leader. Forgetting an owner is safe, because an unknown one may own any key.
class AttachedKeys {
 public:
  // These limits keep the memory at about 5 MB, and cover the few keys of a lock or a registration.
  // A full table is emptied, which also removes the expired owners.
  static constexpr std::size_t kMaxOwners = 2'048;
  static constexpr std::size_t kMaxBytesPerOwner = 2'048;

  struct Owner {
    std::set<std::string> keys;
    std::size_t bytes = 0;
    std::string opening_token;
    // The ticket of a grant that may still fail, because the lease exists and has other keys.
    std::optional<std::uint64_t> pending_grant;
  };

  bool empty() const { return owners_.empty(); }
  // Call it for every write as it arrives. That is optional while empty() is true.
  void OnWrite(std::uint64_t ticket, const wire::Command& command);
  // The command has opened a session or granted a lease, and its client has no reply yet.
  void OnCreated(std::uint64_t ticket, const wire::Command& command, std::uint64_t id);
  // These return null if the owner is unknown.
  const Owner* OfSession(std::uint64_t id) const { return Find({Kind::kSession, id}); }
  const Owner* OfLease(std::uint64_t id) const { return Find({Kind::kLease, id}); }

 private:
  enum class Kind : std::uint8_t { kSession, kLease };
  using Name = std::pair<Kind, std::uint64_t>;

  const Owner* Find(const Name& name) const;
  Owner& Insert(const Name& name);
  void AddKey(const Name& name, const std::string& key);
  void AddKeysOf(const wire::Command& command, std::uint64_t session);

  std::map<Name, Owner> owners_;
};

}  // namespace quorate::server
