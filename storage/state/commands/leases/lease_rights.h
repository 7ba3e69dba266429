// What a user may do with a lease, as far as its owner and the permissions decide it.
//
// Whoever grants a lease chooses its TTL and can let it expire. From feature::kBoundedWork
// on, a lease therefore holds only keys that its owner may write, and no user can cause the
// deletion of another key, even by granting an id that someone else still uses.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "storage/state/access/access_control.h"
#include "storage/state/access/grant_index.h"
#include "storage/state/commands/features.h"

namespace quorate::storage {

// When a user may keep a lease alive, attach keys to it and see it.
enum class LeaseUse : std::uint8_t {
  kAlways,
  kNever,
  kIfKeysWritable,        // the user may write all of its keys
  kIfHasKeysAllWritable,  // likewise, and it has at least one
};

// Serves one command or request.
class LeaseRights {
 public:
  // A null `access` allows everything.
  LeaseRights(const AccessPolicy* access, std::string_view user, Features features)
      : access_(access), user_(user), features_(features) {}

  // False for administrators, and while access control is off.
  bool restricted() const { return enforced() && !access_->IsAdmin(user_); }
  LeaseUse UseOf(std::string_view owner);
  bool MayHoldKey(std::string_view owner, std::string_view key) const;
  // The keys that the user may write. Requires restricted().
  const UserKeys& Writable();

 private:
  bool enforced() const { return access_ != nullptr && access_->enforced; }
  // False if the lease was granted without a user, or if its owner has been removed.
  bool OwnerCounts(std::string_view owner) const;
  LeaseUse CompareWith(std::string_view owner) const;

  const AccessPolicy* access_;
  std::string_view user_;
  Features features_;
  std::optional<UserKeys> writable_;
};

}  // namespace quorate::storage
