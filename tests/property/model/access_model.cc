#include "tests/property/model/access_model.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "client/common/fnv.h"
#include "client/proto/access_basis.h"
#include "client/proto/limits.h"
#include "storage/state/commands/features.h"
#include "tests/property/model_record.h"

namespace quorate::property {
namespace {

// A permission that a command needs.
struct Need {
  bool write = false;
  wire::KeyRange range;
};

void AddRange(const wire::KeyRange& range, bool write, bool read, std::vector<Need>& needs) {
  if (write) needs.push_back({true, range});
  if (read) needs.push_back({false, range});
}

void AddKey(const std::string& key, bool write, bool read, std::vector<Need>& needs) {
  wire::KeyRange range;
  range.set_first(key);
  AddRange(range, write, read, needs);
}

void AddRangeNeeds(const wire::RangeTransaction& transaction, std::vector<Need>& needs) {
  for (const wire::RangeCompare& compare : transaction.compare()) {
    AddRange(compare.range(), false, true, needs);
  }
  for (const auto* branch : {&transaction.then(), &transaction.otherwise()}) {
    for (const wire::RangeOperation& one : *branch) {
      if (one.has_put()) {
        const bool increments = one.put().update() == wire::RangePut::INCREMENT;
        AddKey(one.put().key(), true, one.put().return_previous() || increments, needs);
      } else if (one.has_delete_()) {
        AddRange(one.delete_().range(), true, one.delete_().return_previous(), needs);
      } else if (one.has_transaction()) {
        AddRangeNeeds(one.transaction(), needs);
      } else {
        AddRange(one.read().range(), false, true, needs);
      }
    }
  }
}

// Returns false if the message is none of these operations.
template <typename Message>
bool AddWrite(const Message& one, std::vector<Need>& needs) {
  const std::size_t before = needs.size();
  if (one.has_put()) AddKey(one.put().key(), true, one.put().return_previous(), needs);
  if (one.has_delete_()) AddKey(one.delete_().key(), true, one.delete_().return_previous(), needs);
  if (one.has_increment()) AddKey(one.increment().key(), true, true, needs);
  if (one.has_append()) AddKey(one.append().key(), true, false, needs);
  if (one.has_touch()) AddKey(one.touch().key(), true, false, needs);
  return needs.size() > before;
}

bool AddNeeds(const wire::Command& command, std::vector<Need>& needs) {
  if (command.has_delete_range()) {
    wire::KeyRange range;
    range.set_first(command.delete_range().first());
    range.set_last(command.delete_range().last());
    AddRange(range, true, false, needs);
    return true;
  }
  if (command.has_range_transaction()) {
    AddRangeNeeds(command.range_transaction(), needs);
    return true;
  }
  if (command.has_compare_and_set()) {
    AddKey(command.compare_and_set().key(), true, true, needs);
    return true;
  }
  if (!command.has_transaction()) return AddWrite(command, needs);
  const wire::Transaction& transaction = command.transaction();
  for (const wire::Compare& compare : transaction.compare()) {
    AddKey(compare.key(), false, true, needs);
  }
  for (const auto* branch : {&transaction.then(), &transaction.otherwise()}) {
    for (const wire::Operation& part : *branch) {
      if (part.has_get()) AddKey(part.get(), false, true, needs);
      if (!part.has_get() && !AddWrite(part, needs)) return false;
    }
  }
  return true;
}

std::vector<const wire::Role*> RolesOf(const AccessModel& access, const std::string& user) {
  std::vector<const wire::Role*> roles;
  if (!access.users.contains(user)) return roles;
  for (const std::string& name : access.users.at(user).roles()) {
    if (access.roles.contains(name)) roles.push_back(&access.roles.at(name));
  }
  return roles;
}

// The keys of each grant that lets the user write, or read.
std::vector<wire::KeyRange> GrantedRanges(const AccessModel& access, const std::string& user,
                                          bool write) {
  std::vector<wire::KeyRange> ranges;
  for (const wire::Role* role : RolesOf(access, user)) {
    for (const wire::Grant& grant : role->grants()) {
      if (write ? grant.write() : grant.read()) ranges.push_back(PrefixRange(grant.prefix()));
    }
    for (const wire::RangeGrant& grant : role->ranges()) {
      if (!(write ? grant.write() : grant.read())) continue;
      ranges.emplace_back().set_first(grant.first());
      ranges.back().set_last(grant.has_last() ? grant.last() : grant.first() + '\0');
    }
  }
  return ranges;
}

template <typename Records>
bool Sets(const Records& records, const std::string& name) {
  return std::ranges::any_of(records, [&](const auto& record) { return record.name() == name; });
}

// A user may repeat the name of a missing role that it already has.
bool RejectsMissingRole(const AccessModel& before, const wire::ChangeAccess& change,
                        storage::Applied& answer) {
  for (const wire::User& user : change.users()) {
    for (const std::string& role : user.roles()) {
      const bool repeats = before.users.contains(user.name()) &&
                           std::ranges::count(before.users.at(user.name()).roles(), role) > 0;
      if (repeats || before.roles.contains(role) || Sets(change.roles(), role)) continue;
      wire::WriteResult result;
      result.set_value(role);
      answer.outcome = storage::Outcome::kMissingRole;
      answer.result = result.SerializeAsString();
      return true;
    }
  }
  return false;
}

void DropRoleNames(const AccessModel& before, const wire::ChangeAccess& change,
                   AccessModel& after) {
  for (auto& [name, user] : after.users) {
    const std::vector<std::string> roles(user.roles().begin(), user.roles().end());
    user.clear_roles();
    for (const std::string& role : roles) {
      const bool removed = std::ranges::count(change.removed_roles(), role) > 0;
      const bool created = !before.roles.contains(role) && after.roles.contains(role);
      const bool stays =
          Sets(change.users(), name) ? after.roles.contains(role) : !removed && !created;
      if (stays) user.add_roles(role);
    }
  }
}

}  // namespace

bool AccessModel::IsAdministrator(const std::string& user) const {
  return user == "*" || std::ranges::any_of(RolesOf(*this, user), &wire::Role::administers);
}

bool AccessModel::May(const std::string& user, bool write, const wire::KeyRange& range) const {
  if (!enforced || IsAdministrator(user)) return true;
  const std::vector<wire::KeyRange> granted = GrantedRanges(*this, user, write);
  const auto ends_within = [&](const wire::KeyRange& grant) {
    return !grant.last().empty() && InRange(range, grant.last());
  };
  const bool joins = std::ranges::any_of(RolesOf(*this, user), [](const wire::Role* role) {
    return role->joins_grants() || role->ranges_size() > 0;
  });
  if (!joins) {
    return std::ranges::any_of(granted, [&](const wire::KeyRange& grant) {
      return InRange(grant, range.first()) && !ends_within(grant);
    });
  }
  // A gap would begin at the start of the range, or at the end of a grant.
  const auto is_granted = [&](const std::string& key) {
    return std::ranges::any_of(granted, [&](const auto& grant) { return InRange(grant, key); });
  };
  return is_granted(range.first()) && std::ranges::all_of(granted, [&](const auto& grant) {
           return !ends_within(grant) || is_granted(grant.last());
         });
}

bool AccessModel::MayWriteSomething(const std::string& user) const {
  if (!enforced || IsAdministrator(user)) return true;
  return !GrantedRanges(*this, user, /*write=*/true).empty();
}

bool AccessModel::MayReadSomething(const std::string& user) const {
  return IsAdministrator(user) || !GrantedRanges(*this, user, /*write=*/false).empty();
}

bool AccessModel::Permits(const wire::Command& command) const {
  if (!enforced || command.has_end_sessions() || command.has_expire() ||
      command.has_expire_leases() || command.has_maintain_history() ||
      command.has_update_notices()) {
    return true;
  }
  const std::string& user = command.user();
  if (command.has_change_access() || command.has_verify() || command.has_revoke_sessions() ||
      command.has_change_history() || command.has_change_global()) {
    return IsAdministrator(user);
  }
  if (command.has_update_backups()) {
    return IsAdministrator(user) ||
           (!command.update_backups().has_max_age_us() &&
            std::ranges::any_of(RolesOf(*this, user), &wire::Role::backup));
  }
  if (command.has_grant_lease() || command.has_compact_history()) return MayWriteSomething(user);
  const bool known = IsAdministrator(user) || users.contains(user);
  if (command.has_open_session() || command.has_keep_session() || command.has_close_session() ||
      command.has_keep_lease() || command.has_revoke_lease()) {
    return known;
  }
  if ((command.has_opening() || command.has_range_transaction()) && !known) return false;
  std::vector<Need> needs;
  return AddNeeds(command, needs) && std::ranges::all_of(needs, [&](const Need& need) {
           return May(user, need.write, need.range);
         });
}

std::uint64_t AccessModel::BasisOf(const wire::ChangeAccess& change) const {
  return Fnv1a64(wire::EncodeBasis(change, enforced, {users.begin(), users.end()},
                                   {roles.begin(), roles.end()}));
}

void AccessModel::Change(const wire::ChangeAccess& change, std::uint32_t feature_version,
                         storage::Applied& answer) {
  const bool accepts_basis = feature_version >= storage::feature::kMixedWrites;
  const bool roles_must_exist = feature_version >= storage::feature::kExistingRoles;
  const bool same_basis = accepts_basis && change.has_basis() && change.basis() == BasisOf(change);
  if (change.has_after() && change.after() != index && !same_basis) {
    answer.outcome = storage::Outcome::kCompareFailed;
    answer.have = index;
    return;
  }
  if (roles_must_exist && RejectsMissingRole(*this, change, answer)) return;
  AccessModel next = *this;
  next.index = answer.index;
  if (change.has_enforced()) next.enforced = change.enforced();
  for (wire::User user : change.users()) {
    const bool keeps = user.has_secret() && user.hash().empty() && users.contains(user.name());
    if (keeps || !user.has_secret()) {
      user.set_salt(keeps ? users[user.name()].salt() : "");
      user.set_hash(keeps ? users[user.name()].hash() : "");
    }
    next.users[user.name()] = user;
  }
  for (const wire::Role& role : change.roles()) next.roles[role.name()] = role;
  for (const std::string& name : change.removed_users()) next.users.erase(name);
  for (const std::string& name : change.removed_roles()) next.roles.erase(name);
  if (roles_must_exist) DropRoleNames(*this, change, next);
  std::size_t bytes = 0;
  bool administered = false;
  for (const auto& [name, role] : next.roles) bytes += role.ByteSizeLong();
  for (const auto& [name, user] : next.users) {
    bytes += user.ByteSizeLong();
    administered = administered || next.IsAdministrator(name);
  }
  if (bytes > wire::kMaxAccessBytes) {
    answer.outcome = storage::Outcome::kTooManyUsers;
    answer.have = bytes;
  } else if (next.enforced && !administered) {
    answer.outcome = storage::Outcome::kNoAdministrator;
  } else {
    *this = std::move(next);
  }
}

}  // namespace quorate::property
