// The grants of one policy, sorted for binary search.
//
// Each role is sorted once, when it is first needed, and all of its users share the result. A check
// searches each of the user's roles. What that cannot answer quickly is kept in bounded caches:
// the union of roles whose grants interlock, and the comparison of two users.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string_view>
#include <utility>
#include <vector>

#include "base/key_set.h"
#include "client/common/mutex.h"
#include "storage/state/access/access_control.h"

namespace quorate::storage {

// How many of another user's keys a user has. If the other has no keys, that is kNone.
enum class Coverage : std::uint8_t { kNone, kSome, kAll };

// Thread-safe.
class GrantIndex {
 public:
  static constexpr std::size_t kMaxUnionBytes = 8 << 20;
  static constexpr std::size_t kMaxComparisons = 16 << 10;

  // The policy must outlive the index, and must not change.
  explicit GrantIndex(const AccessPolicy& policy);

  // True for an administrator, and if any of the user's grants has the permission.
  bool HasGrant(std::string_view user, Permission permission) const;
  Coverage CompareWritable(std::string_view user, std::string_view other) const;

 private:
  friend class UserKeys;

  struct RoleKeys {
    std::once_flag prepared;
    KeySet keys{{}, false};
    bool has_grant = false;
  };
  struct Role {
    const wire::Role* stored = nullptr;
    mutable std::array<RoleKeys, 3> by_permission;

    const RoleKeys& With(Permission permission) const;
  };
  // Users with the same roles share one.
  using RoleSet = std::vector<const Role*>;
  using Group = std::pair<const RoleSet, bool>;  // the flag says whether touching grants join

  const Group* AddGroup(RoleSet roles);
  const Group* AddUser(const wire::User& user);
  const Group& GroupOf(std::string_view user) const;
  std::shared_ptr<const KeySet> UnionOf(const Group& group, Permission permission) const;

  const wire::Role stored_admin_role_;
  const Role admin_role_{&stored_admin_role_, {}};
  std::map<std::string_view, Role> roles_;
  std::map<RoleSet, bool> groups_;
  std::map<std::string_view, const Group*> users_;
  const Group* strangers_ = nullptr;  // for names that are not in users_

  mutable Mutex mutex_;
  mutable std::map<std::pair<const Group*, Permission>, std::shared_ptr<const KeySet>> unions_
      QUORATE_GUARDED_BY(mutex_);
  mutable std::size_t union_bytes_ QUORATE_GUARDED_BY(mutex_) = 0;
  mutable std::map<std::pair<const Group*, const Group*>, Coverage> comparisons_
      QUORATE_GUARDED_BY(mutex_);
};

// The keys for which one user has one permission. It is cheap to create, and must not outlive the
// policy. For one thread.
class UserKeys {
 public:
  UserKeys(const GrantIndex& index, std::string_view user, Permission permission)
      : index_(&index), group_(&index.GroupOf(user)), permission_(permission) {}

  bool empty() const;
  bool Contains(std::string_view key) const { return FindInRoles(key) != nullptr; }
  bool Contains(std::string_view first, std::string_view last) const;
  // Returns null if the key is not granted, and otherwise a span that ends where the granted span
  // around the key ends. It may start after the key.
  const KeySet::Span* Find(std::string_view key) const;
  // Returns the lowest granted span of any role that ends after the key, or null.
  const KeySet::Span* FindFrom(std::string_view key) const;
  // These two may take linear time.
  const KeySet& Union() const;
  Coverage CoverageOf(const UserKeys& other) const;

 private:
  bool joins() const { return group_->second; }
  // Returns the span that reaches furthest among those that contain the key, or null.
  const KeySet::Span* FindInRoles(std::string_view key) const;
  // Returns a few sets that together hold the keys.
  std::vector<const KeySet*> Parts() const;

  const GrantIndex* index_;
  const GrantIndex::Group* group_;
  Permission permission_;
  mutable std::shared_ptr<const KeySet> union_;
};

}  // namespace quorate::storage
