#include "storage/state/access/access_control.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "base/little_endian.h"
#include "client/common/fnv.h"
#include "client/proto/access_basis.h"
#include "client/proto/limits.h"
#include "storage/state/access/grant_index.h"
#include "storage/state/access/role_references.h"
#include "storage/state/ranges/command_parts.h"

namespace quorate::storage {
namespace {

constexpr std::size_t kMaxRecentChanges = 100;
constexpr std::size_t kMaxDescriptionBytes = 1'000;  // of one change's description
constexpr std::string_view kPolicyRow = "access/at";
constexpr std::string_view kRoleRowPrefix = "access/role/";
constexpr std::string_view kUserRowPrefix = "access/user/";

template <typename Predicate>
bool AnyRole(const AccessPolicy& access, std::string_view user, const Predicate& holds) {
  const auto found = access.users.find(user);
  if (found == access.users.end()) return false;
  const auto& names = found->second.roles();
  return std::any_of(names.begin(), names.end(), [&](const std::string& name) {
    const auto role = access.roles.find(name);
    return role != access.roles.end() && holds(role->second);
  });
}

bool ContainsPart(const UserKeys& keys, const Part& part) {
  return part.last ? keys.Contains(part.key, *part.last) : keys.Contains(part.key);
}

std::string AccessRowName(std::string_view prefix, std::string_view name) {
  return std::string(prefix).append(name);
}

template <typename Message>
bool Load(std::string_view name, std::string_view value,
          std::map<std::string, Message, std::less<>>& into) {
  Message message;
  const bool parsed = message.ParseFromArray(value.data(), static_cast<int>(value.size()));
  return parsed && into.emplace(std::string(name), std::move(message)).second;
}

template <typename Changed, typename Removed, typename Message>
void Replace(const Changed& changed, const Removed& removed,
             std::map<std::string, Message, std::less<>>& all) {
  for (const Message& one : changed) all.insert_or_assign(one.name(), one);
  for (const std::string& name : removed) all.erase(name);
}

template <typename Map>
std::size_t BytesOf(const Map& records) {
  std::size_t bytes = 0;
  for (const auto& [name, record] : records) bytes += record.ByteSizeLong();
  return bytes;
}

template <typename Changed, typename Removed>
void WriteRows(const Changed& changed, const Removed& removed, std::string_view prefix,
               KeySpace& rows) {
  for (const auto& one : changed)
    rows.PutRow(AccessRowName(prefix, one.name()), one.SerializeAsString());
  for (const std::string& name : removed) rows.DeleteRow(AccessRowName(prefix, name));
}

std::string Describe(const wire::ChangeAccess& change) {
  std::string text;
  const auto add = [&text](const std::string& what) {
    text.append(text.empty() ? "" : "; ").append(what);
  };
  for (const wire::User& user : change.users()) add("sets user " + user.name());
  for (const wire::Role& role : change.roles()) add("sets role " + role.name());
  for (const std::string& name : change.removed_users()) add("removes user " + name);
  for (const std::string& name : change.removed_roles()) add("removes role " + name);
  if (change.has_enforced())
    add(change.enforced() ? "enables access control" : "disables access control");
  if (text.size() > kMaxDescriptionBytes) text.erase(kMaxDescriptionBytes).append("...");
  return text;
}

// Cluster members always have access, but not every administrator has a member's certificate.
bool HasAdmin(const AccessPolicy& access) {
  return std::any_of(access.users.begin(), access.users.end(),
                     [&](const auto& user) { return access.IsAdmin(user.first); });
}

// A user that is updated without a new password hash keeps the current one.
wire::ChangeAccess WithPasswordHashes(wire::ChangeAccess change, const AccessPolicy& before) {
  for (wire::User& user : *change.mutable_users()) {
    const auto existing = before.users.find(user.name());
    if (!user.has_secret()) {
      user.clear_salt();
      user.clear_hash();
    } else if (user.hash().empty() && existing != before.users.end()) {
      user.set_salt(existing->second.salt());
      user.set_hash(existing->second.hash());
    }
  }
  return change;
}

bool ConditionHolds(const wire::ChangeAccess& change, const AccessPolicy& now, bool accepts_basis) {
  if (!change.has_after() || change.after() == now.index) return true;
  return accepts_basis && change.has_basis() &&
         change.basis() == Fnv1a64(wire::EncodeBasis(change, now.enforced, now.users, now.roles));
}

}  // namespace

const GrantIndex& LazyGrantIndex::Get(const AccessPolicy& policy) const {
  std::call_once(built_, [&] { index_ = std::make_shared<const GrantIndex>(policy); });
  return *index_;
}

bool AccessPolicy::IsAdmin(std::string_view user) const {
  return user == kPeerUser ||
         AnyRole(*this, user, [](const wire::Role& role) { return role.administers(); });
}

bool AccessPolicy::MayBackUp(std::string_view user) const {
  return IsAdmin(user) ||
         AnyRole(*this, user, [](const wire::Role& role) { return role.backup(); });
}

bool AccessPolicy::Allows(std::string_view user, Permission permission, std::string_view first,
                          std::string_view last) const {
  return UserKeys(grants(), user, permission).Contains(first, last);
}

bool AccessPolicy::Allows(std::string_view user, Permission permission,
                          std::string_view key) const {
  return UserKeys(grants(), user, permission).Contains(key);
}

bool AccessPolicy::AllowsRangeTransaction(std::string_view user,
                                          const wire::RangeTransaction& transaction) const {
  const UserKeys reading(grants(), user, Permission::kRead);
  const UserKeys writing(grants(), user, Permission::kWrite);
  const auto is_denied = [&](const Part& part) {
    const bool reads = !part.writes() || part.returns_values || part.verb == Part::kIncrement;
    return (part.writes() && !ContainsPart(writing, part)) ||
           (reads && !ContainsPart(reading, part));
  };
  return HasUser(user) && !AnyPart(transaction, is_denied);
}

template <typename Message>
bool AccessPolicy::AllowsOperation(std::string_view user, const Message& message) const {
  const auto may_write = [&](std::string_view key, bool reads) {
    return Allows(user, Permission::kWrite, key) &&
           (!reads || Allows(user, Permission::kRead, key));
  };
  if (message.has_put()) return may_write(message.put().key(), message.put().return_previous());
  if (message.has_delete_()) {
    return may_write(message.delete_().key(), message.delete_().return_previous());
  }
  if (message.has_increment()) return may_write(message.increment().key(), /*reads=*/true);
  if (message.has_append()) return may_write(message.append().key(), /*reads=*/false);
  if (message.has_touch()) return may_write(message.touch().key(), /*reads=*/false);
  if constexpr (std::is_same_v<Message, wire::Command>) {
    if (message.has_compare_and_set())
      return may_write(message.compare_and_set().key(), /*reads=*/true);
  } else if (message.operation_case() == wire::Operation::kGet) {
    return Allows(user, Permission::kRead, message.get());
  }
  return false;
}

bool AccessPolicy::Allows(const wire::Command& command) const {
  if (!enforced) return true;
  const std::string& user = command.user();
  switch (command.operation_case()) {
    case wire::Command::kEndSessions:
    case wire::Command::kExpire:
    case wire::Command::kExpireLeases:
    case wire::Command::kMaintainHistory:
    case wire::Command::kUpdateNotices:
      return true;  // only the leader proposes these
    case wire::Command::kChangeHistory:
    case wire::Command::kChangeAccess:
    case wire::Command::kChangeGlobal:
    case wire::Command::kRevokeSessions:
    case wire::Command::kVerify:
      return IsAdmin(user);
    case wire::Command::kUpdateBackups:
      return command.update_backups().has_max_age_us() ? IsAdmin(user) : MayBackUp(user);
    case wire::Command::kOpenSession:
    case wire::Command::kKeepSession:
    case wire::Command::kCloseSession:
    case wire::Command::kKeepLease:
    case wire::Command::kRevokeLease:
      return HasUser(user);
    case wire::Command::kGrantLease:
    case wire::Command::kCompactHistory:
      return grants().HasGrant(user, Permission::kWrite);
    case wire::Command::kRangeTransaction:
      return AllowsRangeTransaction(user, command.range_transaction());
    case wire::Command::kDeleteRange:
      return Allows(user, Permission::kWrite, command.delete_range().first(),
                    command.delete_range().last());
    case wire::Command::kTransaction:
      break;
    case wire::Command::kPut:
    case wire::Command::kDelete:
    case wire::Command::kCompareAndSet:
    case wire::Command::kIncrement:
    case wire::Command::kAppend:
    case wire::Command::kTouch:
    case wire::Command::OPERATION_NOT_SET:
      return AllowsOperation(user, command);
  }
  if (command.has_opening() && !HasUser(user)) return false;
  const wire::Transaction& transaction = command.transaction();
  const auto all = [&](const auto& operations) {
    return std::all_of(operations.begin(), operations.end(),
                       [&](const wire::Operation& one) { return AllowsOperation(user, one); });
  };
  const auto& compare = transaction.compare();
  return std::all_of(compare.begin(), compare.end(),
                     [&](const wire::Compare& one) {
                       return Allows(user, Permission::kRead, one.key());
                     }) &&
         all(transaction.then()) && all(transaction.otherwise());
}

bool AccessPolicy::AllowsGuard(const wire::Command& command) const {
  const std::string& key = command.session().guard_key();
  return key.empty() || Allows(command.user(), Permission::kRead, key);
}

bool AccessStore::LoadRow(std::string_view name, std::string_view value) {
  const MutexLock lock(mutex_);
  if (current_ == nullptr) current_ = std::make_shared<AccessPolicy>();
  has_policy_.store(true, std::memory_order_release);
  if (name.starts_with(kRoleRowPrefix))
    return Load(name.substr(kRoleRowPrefix.size()), value, current_->roles);
  if (name.starts_with(kUserRowPrefix))
    return Load(name.substr(kUserRowPrefix.size()), value, current_->users);
  if (name != kPolicyRow || value.size() != sizeof(current_->index) + 1) return false;
  current_->index = LoadInt<std::uint64_t>(value);
  current_->enforced = value.back() != 0;
  return true;
}

std::shared_ptr<const AccessPolicy> AccessStore::Get() const {
  if (!has_policy_.load(std::memory_order_acquire)) return nullptr;
  const MutexLock lock(mutex_);
  return current_;
}

// Every node must decide alike, so the limit kMaxAccessBytes can never change.
void AccessStore::Execute(const wire::Command& command, AccessRules rules, KeySpace& rows,
                          Applied& applied) {
  const wire::ChangeAccess& requested = command.change_access();
  const std::shared_ptr<const AccessPolicy> before = Get();
  auto next = before ? std::make_shared<AccessPolicy>(*before) : std::make_shared<AccessPolicy>();
  const auto reject = [&](Outcome outcome, std::uint64_t have) {
    applied.outcome = outcome;
    applied.have = have;
  };
  if (!ConditionHolds(requested, *next, rules.accepts_basis)) {
    return reject(Outcome::kCompareFailed, next->index);
  }
  wire::ChangeAccess change = WithPasswordHashes(requested, *next);
  if (rules.roles_must_exist) {
    if (const auto missing = FindMissingRole(change, next->users, next->roles)) {
      wire::WriteResult result;
      result.set_value(*missing);
      applied.result = result.SerializeAsString();
      return reject(Outcome::kMissingRole, 0);
    }
    DropOutdatedRoleNames(next->users, next->roles, change);
  }
  next->index = applied.index;
  if (change.has_enforced()) next->enforced = change.enforced();
  Replace(change.users(), change.removed_users(), next->users);
  Replace(change.roles(), change.removed_roles(), next->roles);
  const std::size_t bytes = BytesOf(next->users) + BytesOf(next->roles);
  if (bytes > wire::kMaxAccessBytes) return reject(Outcome::kTooManyUsers, bytes);
  if (next->enforced && !HasAdmin(*next)) return reject(Outcome::kNoAdministrator, 0);
  WriteRows(change.users(), change.removed_users(), kUserRowPrefix, rows);
  WriteRows(change.roles(), change.removed_roles(), kRoleRowPrefix, rows);
  next->changes.push_back({next->index, command.user(), Describe(requested)});
  if (next->changes.size() > kMaxRecentChanges) next->changes.pop_front();
  std::string at;
  AppendInt(at, next->index);
  at.push_back(next->enforced ? '\1' : '\0');
  rows.PutRow(kPolicyRow, at);
  const MutexLock lock(mutex_);
  current_ = std::move(next);
  has_policy_.store(true, std::memory_order_release);
}

}  // namespace quorate::storage
