#include "storage/state/commands/lease_rights.h"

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

const KeySet& LeaseRights::Writable() {
  if (!writable_) writable_ = access_->GrantedKeys(user_, Permission::kWrite);
  return *writable_;
}

bool LeaseRights::OwnerCounts(std::string_view owner) const {
  return features_.Has(raft::feature::kBoundedWork) && enforced() && access_->HasUser(owner);
}

// The lease's keys matter only if the user may write some, but not all, of what the owner may.
LeaseUse LeaseRights::CompareWith(std::string_view owner) {
  const KeySet owners = access_->GrantedKeys(owner, Permission::kWrite);
  if (!Writable().Overlaps(owners)) return LeaseUse::kNever;
  return Writable().Contains(owners) ? LeaseUse::kAlways : LeaseUse::kIfHasKeysAllWritable;
}

}  // namespace quorate::storage
