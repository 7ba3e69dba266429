#include "storage/state/commands/lease_rights.h"

#include <algorithm>
#include <iterator>

namespace quorate::storage {

LeaseUse LeaseRights::UseOf(std::string_view owner) {
  if ((!user_.empty() && owner == user_) || !restricted()) return LeaseUse::kAlways;
  if (Writable().empty()) return LeaseUse::kNever;
  if (!OwnerCounts(owner)) return LeaseUse::kIfKeysWritable;
  const auto known = use_by_owner_.find(owner);
  if (known != use_by_owner_.end()) return known->second;
  return use_by_owner_.emplace(owner, CompareWith(owner)).first->second;
}

bool LeaseRights::MayHoldKey(std::string_view owner, std::string_view key) const {
  return owner == user_ || !OwnerCounts(owner) || access_->Allows(owner, Permission::kWrite, key);
}

const std::vector<std::string_view>& LeaseRights::Writable() {
  if (!writable_) writable_ = access_->GrantedPrefixes(user_, Permission::kWrite);
  return *writable_;
}

bool LeaseRights::OwnerCounts(std::string_view owner) const {
  return features_.Has(raft::feature::kBoundedWork) && enforced() && access_->HasUser(owner);
}

// The lease's keys matter only if the user may write some, but not all, of what the owner may.
LeaseUse LeaseRights::CompareWith(std::string_view owner) {
  const std::vector<std::string_view> owners = access_->GrantedPrefixes(owner, Permission::kWrite);
  const std::vector<std::string_view>& users = Writable();
  const auto user_writes = [&](std::string_view one) {
    return FindPrefixOf(one, users).has_value();
  };
  const auto owner_writes = [&](std::string_view one) {
    return FindPrefixOf(one, owners).has_value();
  };
  if (std::ranges::none_of(owners, user_writes) && std::ranges::none_of(users, owner_writes)) {
    return LeaseUse::kNever;
  }
  return std::ranges::all_of(owners, user_writes) ? LeaseUse::kAlways
                                                  : LeaseUse::kIfHasKeysAllWritable;
}

std::optional<std::string_view> FindPrefixOf(std::string_view key,
                                             const std::vector<std::string_view>& prefixes) {
  const auto above = std::upper_bound(prefixes.begin(), prefixes.end(), key);
  if (above == prefixes.begin() || !key.starts_with(*std::prev(above))) return std::nullopt;
  return *std::prev(above);
}

}  // namespace quorate::storage
