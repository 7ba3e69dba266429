// A model of the commands on keys, written from the wire contract and without the product's code.
#pragma once

#include <compare>
#include <cstdint>

#include "client/proto/wire.pb.h"
#include "storage/state/state_machine.h"
#include "tests/property/model/history_model.h"
#include "tests/property/model/lease_model.h"

namespace quorate::property {

struct WriteContext {
  raft::Index index = 0;
  std::uint64_t session = 0;
  std::uint64_t clock_us = 0;
  bool has_ttls = false;  // these flags depend on the feature version
  bool has_leases = false;
  bool has_bounded_work = false;
  bool has_range_updates = false;
  bool has_digests = false;
  bool has_version_23 = false;
  bool has_large_deletes = false;
  const HistoryModel& history;
  const LeaseModel& leases;
  LeaseUser user;  // with the keys before the command
  std::uint64_t max_result_bytes = 0;

  storage::Outcome CheckAttach(std::uint64_t lease, const std::string& key) const {
    return lease == 0 ? storage::Outcome::kDone : leases.CheckAttach(lease, key, user);
  }
};

bool Satisfies(std::strong_ordering order, wire::Compare::Relation relation);

// Executes a command on `keys`, and sets `outcome`, `found`, `have` and `result` in `answer`.
void ExecuteOnKeys(const wire::Command& command, const WriteContext& context, Keys& keys,
                   storage::Applied& answer);

}  // namespace quorate::property
