// Leases, written from the wire contract and without the product's code.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "client/proto/wire.pb.h"
#include "storage/state/state_machine.h"
#include "tests/property/model/access_model.h"
#include "tests/property/model_record.h"

namespace quorate::property {

struct ModelLease {
  std::uint64_t ttl_us = 0;
  std::uint64_t deadline_us = 0;
  std::string owner;
};

// A user, and the state that decides what the user may do with a lease.
struct LeaseUser {
  const std::string& name;
  const AccessModel& access;
  const Keys& keys;
};

class LeaseModel {
 public:
  const std::map<std::uint64_t, ModelLease>& all() const { return leases_; }
  // Returns kDone if the user may see the lease, keep it alive and attach keys to it.
  storage::Outcome CheckUse(std::uint64_t id, const LeaseUser& user) const;
  storage::Outcome CheckAttach(std::uint64_t id, const std::string& key,
                               const LeaseUser& user) const;
  void set_feature_version(std::uint32_t version) { owners_count_ = version >= 12; }
  // Executes a grant, a keep-alive, a revocation or an expiry, and completes `answer`.
  void Execute(const wire::Command& command, const AccessModel& access, std::uint64_t clock_us,
               Keys& keys, storage::Applied& answer);

 private:
  bool Owns(std::uint64_t id, const LeaseUser& user) const;
  // Returns null if the lease has no owner whose permissions count.
  const std::string* OwnerOf(std::uint64_t id, const AccessModel& access) const;
  bool WritesAllKeys(std::uint64_t id, const LeaseUser& user) const;
  std::uint64_t GenerateId(raft::Index index, std::uint64_t clock_us) const;
  storage::Outcome CheckRevoke(std::uint64_t id, const LeaseUser& user) const;
  void Grant(const wire::Command& command, std::uint64_t clock_us, storage::Applied& answer);
  // Returns the number of deleted keys.
  std::uint64_t End(std::uint64_t id, Keys& keys);

  std::map<std::uint64_t, ModelLease> leases_;
  bool owners_count_ = false;
};

}  // namespace quorate::property
