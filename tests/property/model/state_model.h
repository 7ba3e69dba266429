// The whole replicated state in plain maps: the oracle of the property test.
//
// It omits the rules that need thousands of keys or sessions (the work limits of one step of
// expiry or removal, and the limits on sessions and leases), because the generator stays below
// them. work_property_test.cc and unit tests cover those.
//
// This folder compares the real state machine with this model under random commands. Reading order:
//
//   state_model.h            this file: sessions, deferrals and the cluster clock
//   key_model.h              keys (model_record.h) and transactions
//   range_model.h            range transactions
//   history_model.h          past states, the floor and the retention
//   lease_model.h            leases
//   idempotency_model.h      the stored results of idempotency keys
//   global_model.h           global prefixes and notices
//   access_model.h           users, roles and permissions
//   command_generator.h      the random commands; generator_test.cc checks what they reach
//   state_property_test.cc   the comparison, with history_checks.h
//   flush_race_test.cc       a flush at each lock of the applier, by means of pauses.h
//   delete_limits_test.cc    the comparison for range deletes at their limits
//   work_property_test.cc    declared against counted work, and what users can do to others' leases
//   checked_machine.h        the checks of that test; burst_generator.h makes its commands
//   work_bound.h             the declared work, with session_tracker.h
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>

#include "raft/entry.h"
#include "tests/property/model/access_model.h"
#include "tests/property/model/global_model.h"
#include "tests/property/model/idempotency_model.h"
#include "tests/property/model/key_model.h"

namespace quorate::property {

struct ModelSession {
  std::string user;
  std::uint64_t ttl_us = 0;
  std::uint64_t deadline_us = 0;
  std::uint64_t acked_below = 0;
  std::uint64_t last_seq = 0;
  bool ended = false;  // its keys remain until an EndSessions command names it
  std::map<std::uint64_t, storage::Applied> answers{};
  std::string token{};  // of its opening write
};

// No command reads enough to exceed this allowance.
inline constexpr std::uint32_t kAmpleAllowance = 0xffff'ffff;

class StateModel {
 public:
  // The price of an operation depends on index rows, which the model lacks. `exceeds` tells it that
  // the allowance is too small. The model decides whether that defers the command, and what
  // follows. For the same reason, `carried` tells it the balance of the command's chain.
  storage::Applied Apply(const raft::Entry& entry, bool exceeds = false, std::uint64_t carried = 0);
  // A restored backup has no sessions. Its clock may restart if nothing depends on it.
  void Restore(bool restart_clock);

  const Keys& keys() const { return keys_; }
  const std::map<std::uint64_t, ModelSession>& sessions() const { return sessions_; }
  const AccessModel& access() const { return access_; }
  const HistoryModel& history() const { return history_; }
  const LeaseModel& leases() const { return leases_; }
  const storage::BackupRecord& backups() const { return backups_; }
  const IdempotencyModel& idempotency() const { return idempotency_; }
  const GlobalModel& global() const { return global_; }
  std::uint64_t clock_us() const { return clock_us_; }
  std::uint32_t feature_version() const { return feature_version_; }

 private:
  storage::Applied Answer(const raft::Entry& entry);
  WriteContext ContextOf(const wire::Command& command, raft::Index index) const;
  void ExecuteHistoryFeature(const wire::Command& command, storage::Applied& answer);
  void ExecuteOnce(const wire::Command& command, storage::Applied& answer);
  bool ExceedsForSession(const wire::Command& command);
  bool Spend(std::uint64_t price);
  bool DefersOperation(const wire::Command& command) const;
  void Expire(const wire::Expire& expire);
  std::uint64_t SessionOf(const wire::Command& command) const;
  bool MayUseSession(const wire::Command& command);
  void ExecuteInSession(const wire::Command& command, storage::Applied& answer);
  void ExecuteOpening(const wire::Command& command, storage::Applied& answer);
  void CloseByToken(const wire::CloseSession& close, storage::Applied& answer);
  std::uint64_t SessionWith(const std::string& token) const;
  bool PassesGuard(const wire::Command& command, storage::Applied& answer);
  void Execute(const wire::Command& command, storage::Applied& answer);
  void ExecuteOperation(const wire::Command& command, storage::Applied& answer);
  bool UsesIdempotencyKey(const wire::Command& command) const;
  void ManageSessions(const wire::Command& command, storage::Applied& answer);
  void ChangeAccess(const wire::ChangeAccess& change, storage::Applied& answer);
  void UpdateBackups(const wire::Command& command, storage::Applied& answer);
  void ExecuteGlobal(const wire::Command& command, storage::Applied& answer);
  std::uint64_t Revoke(const wire::RevokeSessions& revoke);
  ModelSession* FindOpen(std::uint64_t id);
  void Renew(ModelSession& session) const;
  void Erase(std::uint64_t id);

  Keys keys_;
  std::map<std::uint64_t, ModelSession> sessions_;
  std::deque<std::string> cancelled_tokens_;
  std::set<std::uint32_t> broken_chains_;
  bool exceeds_ = false;              // of the current entry
  std::uint64_t carried_ = 0;         // likewise
  std::uint64_t allowance_left_ = 0;  // likewise
  AccessModel access_;
  HistoryModel history_;
  LeaseModel leases_;
  storage::BackupRecord backups_;
  IdempotencyModel idempotency_;
  GlobalModel global_;
  std::uint64_t clock_us_ = 0;
  std::uint32_t feature_version_ = 0;
};

}  // namespace quorate::property
