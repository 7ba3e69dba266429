// Role-based access control: users, roles and permissions. All changes go through the Raft log, so
// each takes effect at the same index on every node.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/key_set.h"
#include "client/common/mutex.h"
#include "client/proto/wire.pb.h"
#include "storage/state/key_space.h"

namespace quorate::storage {

enum class Permission : std::uint8_t { kRead, kWrite, kWatch };

class GrantIndex;
struct AccessPolicy;

// Builds a policy's index at its first use. A copy starts without one. Thread-safe.
class LazyGrantIndex {
 public:
  LazyGrantIndex() = default;
  LazyGrantIndex(const LazyGrantIndex& /*other*/) {}
  LazyGrantIndex& operator=(const LazyGrantIndex&) = delete;

  const GrantIndex& Get(const AccessPolicy& policy) const;

 private:
  mutable std::once_flag built_;
  mutable std::shared_ptr<const GrantIndex> index_;
};

// The users and roles at one log index. A published policy is immutable, so any thread may read it.
struct AccessPolicy {
  // The user name of cluster members, which have every permission.
  static constexpr std::string_view kPeerUser = "*";

  bool enforced = false;  // if false, every request is allowed
  raft::Index index = 0;  // the log index of the last change
  std::map<std::string, wire::User, std::less<>> users;
  std::map<std::string, wire::Role, std::less<>> roles;

  struct Change {
    raft::Index index = 0;
    std::string user;         // who made the change; empty if there were no users yet
    std::string description;  // "sets user shop; removes role clerk"
  };
  // The most recent changes that this process applied, for the server's log. They are not stored.
  std::deque<Change> changes{};
  // The policy must not change after the first check of a permission.
  LazyGrantIndex grant_index{};

  const GrantIndex& grants() const { return grant_index.Get(*this); }
  bool HasUser(std::string_view user) const { return user == kPeerUser || users.contains(user); }
  bool IsAdmin(std::string_view user) const;
  bool MayBackUp(std::string_view user) const;
  // True if a single grant covers all keys in [first, last), or if several do and one of the user's
  // roles joins grants. An empty `last` means no upper bound.
  bool Allows(std::string_view user, Permission permission, std::string_view first,
              std::string_view last) const;
  bool Allows(std::string_view user, Permission permission, std::string_view key) const;
  // True if Command.user may execute the command and see its result. Comparing or returning a value
  // needs read permission. Rules that depend on the state are checked only when the command is
  // executed: those for an existing lease (lease_access.h), and the prefix of a history compaction.
  bool Allows(const wire::Command& command) const;
  // True if the command has no guard key, or Command.user may read it. This is not part of
  // Allows(), because guard keys count only from feature version 9.
  bool AllowsGuard(const wire::Command& command) const;

 private:
  // `message` is a single-key command or one operation of a transaction.
  template <typename Message>
  bool AllowsOperation(std::string_view user, const Message& message) const;
  bool AllowsRangeTransaction(std::string_view user,
                              const wire::RangeTransaction& transaction) const;
};

// The rules of a ChangeAccess that depend on the feature version.
struct AccessRules {
  bool accepts_basis = true;     // feature::kMixedWrites
  bool roles_must_exist = true;  // feature::kExistingRoles
};

// Holds the current policy and stores it in these rows of the key space:
//
//   access/at          u64, the index of the last change; u8, whether it is enforced
//   access/role/NAME   wire::Role
//   access/user/NAME   wire::User
//
// Only the applier thread changes it.
class AccessStore {
 public:
  static constexpr std::string_view kRowPrefix = "access/";
  static constexpr std::string_view kRowsEnd = "access0";

  // Loads a stored row. All rows must be loaded before the first Get(). Returns false if the row is
  // malformed.
  bool LoadRow(std::string_view name, std::string_view value);
  // Executes a ChangeAccess command and records the outcome in `applied`.
  void Execute(const wire::Command& command, AccessRules rules, KeySpace& rows, Applied& applied);

  // Returns null if access control was never configured, in which case every request is allowed. A
  // caller that has already read the state at some index gets the policy of that index or a later
  // one. Thread-safe.
  std::shared_ptr<const AccessPolicy> Get() const;

 private:
  std::atomic<bool> has_policy_{false};  // lets Get() skip the lock while current_ is null
  mutable Mutex mutex_;
  std::shared_ptr<AccessPolicy> current_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace quorate::storage
