#include "tests/property/model/lease_model.h"

#include <algorithm>
#include <vector>

#include "client/proto/limits.h"

namespace quorate::property {

using storage::Outcome;

namespace {

bool WritesKey(const AccessModel& access, const std::string& user, const std::string& key) {
  wire::KeyRange range;
  range.set_first(key);
  return access.May(user, /*write=*/true, range);
}

// One key for each set of keys that the grants can tell apart.
std::vector<std::string> RepresentativeKeys(const AccessModel& access) {
  std::vector<std::string> keys(1);
  for (const auto& [name, role] : access.roles) {
    for (const wire::Grant& grant : role.grants()) {
      keys.insert(keys.end(), {grant.prefix(), PrefixRange(grant.prefix()).last()});
    }
    for (const wire::RangeGrant& grant : role.ranges()) {
      keys.insert(keys.end(),
                  {grant.first(), grant.has_last() ? grant.last() : grant.first() + '\0'});
    }
  }
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

}  // namespace

bool LeaseModel::Owns(std::uint64_t id, const LeaseUser& user) const {
  return leases_.contains(id) && !user.name.empty() && leases_.at(id).owner == user.name;
}

const std::string* LeaseModel::OwnerOf(std::uint64_t id, const AccessModel& access) const {
  const std::string& owner = leases_.at(id).owner;
  const bool exists = owner == "*" || access.users.contains(owner);
  return owners_count_ && access.enforced && exists ? &owner : nullptr;
}

bool LeaseModel::WritesAllKeys(std::uint64_t id, const LeaseUser& user) const {
  return std::ranges::all_of(user.keys, [&](const auto& key) {
    return key.second.head.lease != id || WritesKey(user.access, user.name, key.first);
  });
}

Outcome LeaseModel::CheckUse(std::uint64_t id, const LeaseUser& user) const {
  if (!leases_.contains(id)) return Outcome::kLeaseNotFound;
  if (Owns(id, user) || user.access.IsAdministrator(user.name)) return Outcome::kDone;
  if (!user.access.MayWriteSomething(user.name)) return Outcome::kDenied;
  if (const std::string* const owner = OwnerOf(id, user.access)) {
    bool shares = false;
    bool covers = true;
    for (const std::string& key : RepresentativeKeys(user.access)) {
      if (!WritesKey(user.access, *owner, key)) continue;
      const bool writes = WritesKey(user.access, user.name, key);
      shares = shares || writes;
      covers = covers && writes;
    }
    if (shares && covers) return Outcome::kDone;
    const auto is_attached = [id](const auto& key) { return key.second.head.lease == id; };
    if (!shares || std::ranges::none_of(user.keys, is_attached)) return Outcome::kDenied;
  }
  return WritesAllKeys(id, user) ? Outcome::kDone : Outcome::kDenied;
}

// The owner can let the lease expire, and must not delete a key in that way that it may not write.
Outcome LeaseModel::CheckAttach(std::uint64_t id, const std::string& key,
                                const LeaseUser& user) const {
  if (const Outcome use = CheckUse(id, user); use != Outcome::kDone) return use;
  const std::string* const owner = OwnerOf(id, user.access);
  return owner == nullptr || WritesKey(user.access, *owner, key) ? Outcome::kDone
                                                                 : Outcome::kDenied;
}

Outcome LeaseModel::CheckRevoke(std::uint64_t id, const LeaseUser& user) const {
  if (const Outcome use = CheckUse(id, user); use != Outcome::kDone) return use;
  return WritesAllKeys(id, user) ? Outcome::kDone : Outcome::kDenied;
}

// A taken id is followed by the next one, or from feature version 12 on by SplitMix64's numbers.
std::uint64_t LeaseModel::GenerateId(raft::Index index, std::uint64_t clock_us) const {
  constexpr std::uint64_t kFirst = std::uint64_t{1} << 62;
  std::uint64_t id = kFirst + index;
  for (std::uint64_t draw = 1; leases_.contains(id); ++draw) {
    std::uint64_t z = (index << 32) + clock_us + draw * 0x9e3779b97f4a7c15;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
    z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
    id = owners_count_ ? kFirst + (z ^ (z >> 31)) / 4 : id + 1;
  }
  return id;
}

void LeaseModel::Execute(const wire::Command& command, const AccessModel& access,
                         std::uint64_t clock_us, Keys& keys, storage::Applied& answer) {
  if (command.has_grant_lease()) return Grant(command, clock_us, answer);
  if (command.has_expire_leases()) {
    const auto& named = command.expire_leases().id();
    for (const auto& [id, lease] : std::map(leases_)) {
      if (!named.empty() && std::count(named.begin(), named.end(), id) == 0) continue;
      if (lease.deadline_us <= clock_us) End(id, keys);
    }
    return;
  }
  const LeaseUser user{command.user(), access, keys};
  const bool keeps = command.has_keep_lease();
  const std::uint64_t id = keeps ? command.keep_lease().id() : command.revoke_lease().id();
  answer.outcome = keeps ? CheckUse(id, user) : CheckRevoke(id, user);
  if (answer.outcome == Outcome::kLeaseNotFound) answer.have = id;
  if (answer.outcome != Outcome::kDone) return;
  wire::WriteResult result;
  if (keeps) {
    ModelLease& lease = leases_.at(id);
    lease.deadline_us = clock_us + lease.ttl_us;
    result.set_ttl_us(lease.ttl_us);
  } else {
    result.set_deleted(End(id, keys));
  }
  answer.result = result.SerializeAsString();
}

void LeaseModel::Grant(const wire::Command& command, std::uint64_t clock_us,
                       storage::Applied& answer) {
  const std::uint64_t ttl_us = command.grant_lease().ttl_us();
  std::uint64_t id = command.grant_lease().id();
  if (ttl_us < wire::kMinLeaseTtlUs || ttl_us > wire::kMaxLeaseTtlUs) {
    answer.outcome = Outcome::kRejected;
    return;
  }
  if (leases_.contains(id)) {
    answer.outcome = Outcome::kLeaseExists;
    answer.have = id;
    return;
  }
  if (id == 0) id = GenerateId(answer.index, clock_us);
  leases_[id] = {ttl_us, clock_us + ttl_us, command.user()};
  wire::WriteResult result;
  result.set_lease(id);
  result.set_ttl_us(ttl_us);
  answer.result = result.SerializeAsString();
}

std::uint64_t LeaseModel::End(std::uint64_t id, Keys& keys) {
  leases_.erase(id);
  return std::erase_if(keys, [id](const auto& key) { return key.second.head.lease == id; });
}

}  // namespace quorate::property
