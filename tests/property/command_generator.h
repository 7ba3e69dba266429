// Random log entries of every kind, with boundary values in every field. It looks at the model so
// that most commands refer to keys, sessions, leases and users that exist.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <random>
#include <string>

#include "raft/configuration.h"
#include "tests/property/model/state_model.h"

namespace quorate::property {

class CommandGenerator {
 public:
  // `model` must outlive the generator.
  CommandGenerator(std::uint64_t seed, const StateModel& model) : random_(seed), model_(model) {}

  raft::Entry Next(raft::Index index);
  // Allows timestamps of 2^63 and 2^64-1. The cluster clock never goes back, so call this only near
  // the end of a run.
  void AllowExtremeStamps() { extreme_stamps_ = true; }

 private:
  std::uint64_t Below(std::uint64_t limit) { return random_() % limit; }
  bool OneIn(std::uint64_t count) { return Below(count) == 0; }
  template <typename T>
  T OneOf(std::initializer_list<T> choices) {
    return choices.begin()[Below(choices.size())];
  }
  // Returns `usual` most of the time, and otherwise 0, 1, 2^63 or 2^64-1.
  std::uint64_t Number(std::uint64_t usual);
  std::string Key();
  // Often a key that is attached to a session.
  std::string KeyToUpdate();
  std::string Value();
  std::string User();
  std::uint64_t Ttl();
  std::uint64_t SessionId();
  std::uint64_t ModIndex(const std::string& key);
  std::uint64_t LeaseId();
  // Mostly between the floor and the last entry.
  raft::Index PastIndex();

  wire::Command BurstCommand(raft::Index index);
  wire::Command Command();
  void FillOperation(wire::Command& command);
  void FillWriteOfAttachedKey(wire::Command& command);
  void FillSessionOperation(wire::Command& command);
  template <typename Message>
  void FillSingle(Message& message);
  void Fill(wire::CompareAndSet& set);
  void Fill(wire::Transaction& transaction);
  void Fill(wire::Compare& compare);
  void Fill(wire::DeleteRange& range);
  void Fill(wire::ChangeAccess& change);
  void Fill(wire::Role& role);
  void Fill(wire::UpdateBackups& update);
  void Fill(wire::Expire& expire);
  void Fill(wire::ChangeGlobal& change);
  void Fill(wire::UpdateNotices& update);
  void AddNotice(wire::Command& command);
  void AddAllowance(wire::Command& command);
  void AddIdempotencyKey(wire::Command& command);
  void AddSession(wire::Command& command);
  void AddOpening(wire::Command& command);
  std::string OpeningToken();
  std::string GuardKey(std::uint64_t session);

  // history_generator.cc
  void FillHistoryOperation(wire::Command& command);
  void Fill(wire::ChangeHistory& change);
  void Fill(wire::GrantLease& grant);
  void Fill(wire::RangeTransaction& transaction);
  void FillBlindPuts(wire::RangeTransaction& transaction);
  void FillWritesOfOneKey(wire::RangeTransaction& transaction);
  void FillUsesOfLongestValue(wire::RangeTransaction& transaction);
  void FillUseOfTtls(wire::RangeTransaction& transaction);
  void FillBranches(wire::RangeTransaction& transaction, int depth);
  void Fill(wire::KeyRange& range);
  void Fill(wire::RangeCompare& compare);
  bool UsesRangeUpdates();
  void Fill(wire::RangePut& put);
  void Fill(wire::RangeRead& read);

  std::mt19937_64 random_;
  const StateModel& model_;
  raft::Term term_ = 1;
  raft::Index index_ = 0;  // of the entry that is being generated
  bool extreme_stamps_ = false;
};

raft::Configuration ConfigurationWith(std::uint32_t feature_version);

}  // namespace quorate::property
