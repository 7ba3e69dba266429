#include "storage/state/commands/leases/lease_rights.h"

namespace quorate::storage {

LeaseUse LeaseRights::UseOf(std::string_view owner) {
  if ((!user_.empty() && owner == user_) || !restricted()) return LeaseUse::kAlways;
  if (Writable().empty()) return LeaseUse::kNever;
  if (!OwnerCounts(owner)) return LeaseUse::kIfKeysWritable;
  return CompareWith(owner);
}

bool LeaseRights::MayHoldKey(std::string_view owner, std::string_view key) const {
  return owner == user_ || !OwnerCounts(owner) || access_->Allows(owner, Permission::kWrite, key);
}

const UserKeys& LeaseRights::Writable() {
  if (!writable_) writable_.emplace(access_->grants(), user_, Permission::kWrite);
  return *writable_;
}

bool LeaseRights::OwnerCounts(std::string_view owner) const {
  return features_.Has(feature::kBoundedWork) && enforced() && access_->HasUser(owner);
}

// The lease's keys matter only if the user may write some, but not all, of what the owner may.
LeaseUse LeaseRights::CompareWith(std::string_view owner) const {
  const Coverage coverage = access_->grants().CompareWritable(user_, owner);
  if (coverage == Coverage::kNone) return LeaseUse::kNever;
  return coverage == Coverage::kAll ? LeaseUse::kAlways : LeaseUse::kIfHasKeysAllWritable;
}

}  // namespace quorate::storage
