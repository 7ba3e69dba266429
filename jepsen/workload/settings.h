// What a run of a workload is asked to do.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/common/address.h"
#include "jepsen/workload/controls.h"
#include "jepsen/workload/routes.h"
#include "quorate/level.h"
#include "quorate/options.h"

namespace quorate::workload {

// One of the levels that reads are asked for. Session reads get what they include when they begin.
struct ReadLevel {
  std::string name;  // as in the history: strong | bounded | session | eventual
  Level level{};
};

struct Settings {
  std::vector<std::string> endpoints;
  std::vector<std::uint64_t> nodes;  // some reads are pinned to one of these
  int clients = 20;         // each has one operation at a time
  double rate = 1000;       // operations a second that all begin together
  std::chrono::milliseconds time{10'000};
  std::chrono::milliseconds timeout{
      1000};  // of an operation; of exactly-once writes three times it
  std::uint64_t seed = 1;
  std::vector<ReadLevel> levels;
  Tls tls{};
  SignIn sign_in{};
  Bug bug = Bug::kNone;
  std::vector<Routes> regions{};  // clients take these address maps in turn
  std::string prefix{};           // of all keys
  std::uint64_t value_bytes = 0;  // values are padded to at most this size (padding.h)
  bool vary = false;              // the seed chooses the forms and options of calls (forms/)
  bool impatient = false;         // with `vary`: some calls give up early
  // By node. Watchers also open event streams there.
  std::map<std::uint64_t, HostPort> http_ports{};
  bool http_calls = false;  // with `vary`: some reads and writes use these ports too

  // Whether the cluster has other users, so that its settings must not change.
  bool shares_cluster() const { return !prefix.empty(); }
  bool reads_locally() const {
    return std::ranges::any_of(levels, [](const ReadLevel& one) { return one.level.local; });
  }
};

}  // namespace quorate::workload
