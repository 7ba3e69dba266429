#include "storage/state/access/grant_index.h"

#include <algorithm>
#include <string>

#include "base/bytes.h"

namespace quorate::storage {
namespace {

// Beyond these numbers, the union of a user's roles is faster than the roles themselves.
constexpr int kMaxHopsBetweenRoles = 4;
constexpr std::size_t kMaxComparedRoles = 8;

template <typename AnyGrant>
bool Grants(const AnyGrant& grant, Permission permission) {
  switch (permission) {
    case Permission::kRead:
      return grant.read();
    case Permission::kWrite:
      return grant.write();
    case Permission::kWatch:
      return grant.watch();
  }
  return false;
}

std::vector<KeySet::Span> GrantedSpans(const wire::Role& role, Permission permission) {
  if (role.administers()) return KeySet::All().spans();
  std::vector<KeySet::Span> spans;
  for (const wire::Grant& grant : role.grants()) {
    if (Grants(grant, permission)) spans.push_back({grant.prefix(), PrefixEnd(grant.prefix())});
  }
  for (const wire::RangeGrant& grant : role.ranges()) {
    if (!Grants(grant, permission)) continue;
    spans.push_back({grant.first(), grant.has_last() ? grant.last() : grant.first() + '\0'});
  }
  return spans;
}

bool JoinsGrants(const wire::Role& role) {
  return role.joins_grants() || role.ranges_size() > 0;
}

wire::Role AdministratorRole() {
  wire::Role role;
  role.set_administers(true);
  return role;
}

std::size_t CachedUnionBytes(const KeySet& keys) {
  constexpr std::size_t kEntryBytes = 128;
  std::size_t bytes = kEntryBytes + keys.spans().capacity() * sizeof(KeySet::Span);
  for (const KeySet::Span& span : keys.spans()) bytes += span.first.size() + span.last.size();
  return bytes;
}

}  // namespace

const GrantIndex::RoleKeys& GrantIndex::Role::With(Permission permission) const {
  RoleKeys& role = by_permission.at(static_cast<std::size_t>(permission));
  std::call_once(role.prepared, [&] {
    std::vector<KeySet::Span> spans = GrantedSpans(*stored, permission);
    role.has_grant = !spans.empty();
    role.keys = KeySet(std::move(spans), JoinsGrants(*stored));
  });
  return role;
}

GrantIndex::GrantIndex(const AccessPolicy& policy) : stored_admin_role_(AdministratorRole()) {
  const Group* const administrators = AddGroup({&admin_role_});
  strangers_ = policy.enforced ? AddGroup({}) : administrators;
  if (!policy.enforced) return;
  for (const auto& [name, role] : policy.roles) roles_[name].stored = &role;
  for (const auto& [name, user] : policy.users) users_[name] = AddUser(user);
  users_[AccessPolicy::kPeerUser] = administrators;
}

const GrantIndex::Group* GrantIndex::AddGroup(RoleSet roles) {
  std::ranges::sort(roles);
  const bool joins =
      std::ranges::any_of(roles, [](const Role* role) { return JoinsGrants(*role->stored); });
  roles.erase(std::unique(roles.begin(), roles.end()), roles.end());
  return &*groups_.try_emplace(std::move(roles), joins).first;
}

const GrantIndex::Group* GrantIndex::AddUser(const wire::User& user) {
  RoleSet roles;
  for (const std::string& name : user.roles()) {
    const auto role = roles_.find(name);
    if (role == roles_.end()) continue;
    if (role->second.stored->administers()) return AddGroup({&admin_role_});
    roles.push_back(&role->second);
  }
  return AddGroup(std::move(roles));
}

const GrantIndex::Group& GrantIndex::GroupOf(std::string_view user) const {
  const auto found = users_.find(user);
  return found == users_.end() ? *strangers_ : *found->second;
}

bool GrantIndex::HasGrant(std::string_view user, Permission permission) const {
  return std::ranges::any_of(GroupOf(user).first,
                             [&](const Role* role) { return role->With(permission).has_grant; });
}

std::shared_ptr<const KeySet> GrantIndex::UnionOf(const Group& group, Permission permission) const {
  const std::pair id(&group, permission);
  {
    const MutexLock lock(mutex_);
    if (const auto known = unions_.find(id); known != unions_.end()) return known->second;
  }
  std::vector<KeySet::Span> spans;
  for (const Role* role : group.first) {
    const std::vector<KeySet::Span>& more = role->With(permission).keys.spans();
    spans.insert(spans.end(), more.begin(), more.end());
  }
  auto keys = std::make_shared<const KeySet>(std::move(spans), group.second);
  const std::size_t bytes = CachedUnionBytes(*keys);
  const MutexLock lock(mutex_);
  // The newest union may exceed the limit, so that even the largest two fit together.
  if (union_bytes_ > kMaxUnionBytes) {
    unions_.clear();
    union_bytes_ = 0;
  }
  if (unions_.emplace(id, keys).second) union_bytes_ += bytes;
  return keys;
}

Coverage GrantIndex::CompareWritable(std::string_view user, std::string_view other) const {
  const std::pair id(&GroupOf(user), &GroupOf(other));
  {
    const MutexLock lock(mutex_);
    if (const auto known = comparisons_.find(id); known != comparisons_.end()) return known->second;
  }
  const Coverage coverage =
      UserKeys(*this, user, Permission::kWrite).CoverageOf({*this, other, Permission::kWrite});
  const MutexLock lock(mutex_);
  if (comparisons_.size() >= kMaxComparisons) comparisons_.clear();
  comparisons_.emplace(id, coverage);
  return coverage;
}

bool UserKeys::empty() const {
  return FindFrom({}) == nullptr;
}

const KeySet::Span* UserKeys::FindInRoles(std::string_view key) const {
  const KeySet::Span* furthest = nullptr;
  for (const GrantIndex::Role* role : group_->first) {
    const KeySet::Span* const span = role->With(permission_).keys.Find(key);
    if (span == nullptr) continue;
    if (span->last.empty()) return span;
    if (furthest == nullptr || span->last > furthest->last) furthest = span;
  }
  return furthest;
}

// Grants that do not join are all prefixes, and two of those overlap only if one holds the other.
const KeySet::Span* UserKeys::Find(std::string_view key) const {
  if (union_ != nullptr) return union_->Find(key);
  const KeySet::Span* span = FindInRoles(key);
  if (span == nullptr || !joins()) return span;
  for (int hops = 0; hops < kMaxHopsBetweenRoles; ++hops) {
    const KeySet::Span* const next = span->last.empty() ? nullptr : FindInRoles(span->last);
    if (next == nullptr) return span;
    span = next;
  }
  return Union().Find(key);
}

const KeySet::Span* UserKeys::FindFrom(std::string_view key) const {
  const KeySet::Span* lowest = nullptr;
  for (const GrantIndex::Role* role : group_->first) {
    const KeySet::Span* const span = role->With(permission_).keys.FindFrom(key);
    if (span != nullptr && (lowest == nullptr || span->first < lowest->first)) lowest = span;
  }
  return lowest;
}

bool UserKeys::Contains(std::string_view first, std::string_view last) const {
  const auto reaches = [last](const KeySet::Span* span) {
    return span != nullptr && (span->last.empty() || (!last.empty() && last <= span->last));
  };
  return (union_ == nullptr && reaches(FindInRoles(first))) || reaches(Find(first));
}

const KeySet& UserKeys::Union() const {
  if (union_ == nullptr) union_ = index_->UnionOf(*group_, permission_);
  return *union_;
}

std::vector<const KeySet*> UserKeys::Parts() const {
  if (group_->first.size() > kMaxComparedRoles) return {&Union()};
  std::vector<const KeySet*> parts;
  parts.reserve(group_->first.size());
  for (const GrantIndex::Role* role : group_->first) parts.push_back(&role->With(permission_).keys);
  return parts;
}

Coverage UserKeys::CoverageOf(const UserKeys& other) const {
  const std::vector<const KeySet*> own = Parts();
  const std::vector<const KeySet*> others = other.Parts();
  const auto overlaps = [&](const KeySet* part) {
    return std::ranges::any_of(own, [part](const KeySet* keys) { return keys->Overlaps(*part); });
  };
  if (std::ranges::none_of(others, overlaps)) return Coverage::kNone;
  // Spans that join only for the other user must lie in a single one of this user.
  const bool extends = other.joins() && !joins();
  const auto contains_span = [&](const KeySet::Span& span) {
    return Contains(span.first, extends ? other.Find(span.first)->last : span.last);
  };
  const auto contains = [&](const KeySet* part) {
    return (!extends && std::ranges::find(own, part) != own.end()) ||
           std::ranges::all_of(part->spans(), contains_span);
  };
  return std::ranges::all_of(others, contains) ? Coverage::kAll : Coverage::kSome;
}

}  // namespace quorate::storage
