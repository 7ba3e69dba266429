// Random bursts of commands that reach the limits on work, which are scaled down for that purpose.
#pragma once

#include <cstdint>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "client/proto/wire.pb.h"
#include "tests/property/work_bound.h"

namespace quorate::property {

inline constexpr CostLimits kScaledLimits{
    .work = {.visited_keys = 24, .visited_bytes = 16 << 10, .step_keys = 8, .step_bytes = 2 << 10},
    .key_bytes = 16,
    .value_bytes = 2 << 10,
    .session_responses = 6};

// The prefixes that each user may read and write. "root" is an administrator.
const std::map<std::string, std::vector<std::string>>& BurstUsers();

class BurstGenerator {
 public:
  explicit BurstGenerator(std::uint64_t seed) : random_(seed) {}

  // `index` is the index that the first command will get. The first burst enables access control.
  std::vector<wire::Command> Next(std::uint64_t index);

 private:
  std::uint64_t Below(std::uint64_t limit) { return random_() % limit; }
  bool OneIn(std::uint64_t count) { return Below(count) == 0; }
  std::string AnyUser();
  std::string PrefixOf(const std::string& user);
  std::string Key(std::uint64_t number) const;
  std::string Value();
  // Appends a command of the burst's user. The reference is valid until the next call.
  wire::Command& Add();
  wire::Put& AddPut(std::uint64_t key);
  void AddGrant(std::uint64_t id);
  void AddRangeDelete();
  void AddLeaderCommands();
  std::uint64_t NextIndex() const { return index_ + commands_.size(); }

  void EnableAccessControl();
  void RemoveSharedRole();
  void TakeGeneratedIds();
  void ContendForLeases();
  void ChurnLease();
  void FillSessions();
  void FillSession(std::uint64_t id);
  void FillExpiringKeys();
  void ReadManyVersions();
  void MixOperations();
  void FillRangeTransaction(wire::RangeTransaction& transaction);
  void FillRange(wire::KeyRange& range);

  std::mt19937_64 random_;
  std::uint64_t clock_us_ = 1;
  bool started_ = false;
  // Of the current burst.
  std::uint64_t index_ = 0;
  std::vector<wire::Command> commands_;
  std::string user_;
  std::string prefix_;
  bool large_values_ = false;
};

}  // namespace quorate::property
