// Role-based access control: users, roles and permissions. docs/operations/access-control.md
// describes what each permission covers.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

// Permissions on all keys with a prefix.
struct Grant {
  std::string prefix{};  // empty: all keys
  bool read = false;
  bool write = false;
  bool watch = false;
};

// Permissions on one key, or on the keys in [first, last).
struct RangeGrant {
  std::string first{};
  std::optional<std::string> last{};  // nullopt: only the key `first`; empty: no upper bound
  bool read = false;
  bool write = false;
  bool watch = false;
};

// The name of a user or role has 1 to 64 bytes of UTF-8 without control characters. "*" and "?" are
// reserved.
struct Role {
  std::string name;
  bool administers = false;  // full access to keys, membership, backups and users
  std::vector<Grant> grants{};
  std::vector<RangeGrant> ranges{};
  // A request of this role's users may span several of their grants. `ranges` implies it.
  bool joins_grants = false;
  bool implicit = false;  // stands in for etcd's built-in role, so etcd's calls do not show it
  bool backup = false;    // may take backups, which contain all keys and password hashes
};

// Quotas of a user, which each node enforces separately. Zero means no limit.
struct UserLimits {
  std::uint32_t requests_per_second = 0;
  std::uint64_t bytes_per_second = 0;  // of requests
  std::uint32_t connections = 0;
  std::uint32_t watches = 0;
};

// A user authenticates with a client certificate for `name`, or with a password (`secret`).
struct User {
  std::string name;
  std::vector<std::string> roles{};  // a change fails with kInvalid if it assigns a missing role
  UserLimits limits{};
  bool has_secret = false;  // in a change, true keeps the current password
  // A new password, only in a change. Nodes store only its salted hash.
  std::string secret{};
  // A new password as a bcrypt hash ("$2a$10$..."), only in a change. `secret` takes precedence.
  std::string bcrypt_hash{};
};

// The reply of Client::ReadAccess().
struct Access {
  std::string asked_by;      // this client's user; "*": a cluster member; empty: anonymous
  bool administers = false;  // if false, only this user and its roles are listed
  bool enforced = false;     // if false, every client has full access
  std::uint64_t index = 0;   // log index of the last change; 0: none
  std::vector<User> users;
  std::vector<Role> roles;
  // For cluster members only: by user name, the keys that sign the tokens of the etcd port.
  std::map<std::string, std::string> token_keys{};
  bool accepts_basis = false;  // true in every reply
};

// All parts of a change are applied atomically.
struct AccessChange {
  std::vector<User> users{};  // to create or replace
  std::vector<Role> roles{};  // to create or replace
  std::vector<std::string> removed_users{};
  std::vector<std::string> removed_roles{};  // their users lose them
  std::optional<bool> enforced{};
  // If set, the change fails with kCompareFailed unless Access::index still has this value.
  std::optional<std::uint64_t> after{};
  // The unmodified reply from which the change was computed. The change fails with kCompareFailed
  // if a user or role that it affects differs from that reply. It acts like `after` if it sets
  // `enforced`. `after` takes precedence.
  std::optional<Access> based_on{};
};

}  // namespace quorate
