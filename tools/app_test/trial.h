// tools/app_test: `quorate test`. The faults themselves are in client/testing. Reading order:
//
//   test_command.cc     the command and its flags
//   search.h            chooses the runs, and reaches the verdict
//   agenda.h            the order of sites and faults, and the coverage
//   budget.h            the budget that an unfinished search needs
//   give_ups.h          tells a test that gave up from one that failed (sequel.h reads its trace)
//   findings.h          groups the failures (symptoms.h compares their output)
//   diagnosis.h         shrinks and confirms a failure
//   runner.h            the runs and the time of one search
//   trial.h             this file: one run of the program against a new node
//   program.h           the program's processes (process_tree.h finds them)
//   verdict_report.h    the output (failure_files.h saves the rest of each failure)
//   etcd/               the relays of the etcd port, which etcd_endpoints.h starts: grpc_relay.h
//                       (with http2_peer.h) and etcd_json_relay.h. Both use etcd_calls.h
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/testing/faults/injector.h"
#include "tools/app_test/program.h"

namespace quorate::tools::app_test {

using testing::internal::CallRecord;
using testing::internal::Fault;
using testing::internal::FaultCounts;
using testing::internal::FaultKind;
using testing::internal::FaultPlan;
using testing::internal::RunRecord;

// With this exit code (EX_TEMPFAIL), a program says that it gave up after a permitted error.
inline constexpr int kGaveUp = 75;

struct TrialOptions {
  std::vector<std::string> command;
  std::string setup{};  // a shell command that runs first, without faults
  std::chrono::microseconds timeout = std::chrono::minutes(1);  // without the waits of faults
  bool is_restartable = false;
  bool may_crash_workers = false;
  // Ports of 127.0.0.1, or 0 for any.
  std::uint16_t client_port = 0;
  std::uint16_t http_port = 0;
  std::uint16_t etcd_port = 0;
  Isolation isolation = Isolation::kNone;
  std::string output_directory{};  // keeps the output of a run that fails
  std::function<bool()> cancelled = [] { return false; };
};

struct Trial {
  ProgramEnd end;
  RunRecord run;
  std::chrono::nanoseconds own_time{0};  // without the waits of faults
  bool is_cut_short = false;             // by FaultPlan::patience, so its hang is only suspected
  std::optional<Fault> stopped_at{};     // set by GiveUps

  bool gave_up() const { return stopped_at || end.ExitedWith(kGaveUp); }
  bool failed() const { return !end.ExitedWith(0) && !gave_up(); }
};

// Throws std::runtime_error if a port is in use, the node does not start, or the setup fails.
Trial RunTrial(const TrialOptions& options, const FaultPlan& plan);
// Makes the runs at the same time, and returns when all have ended. The ports must be 0.
std::vector<Trial> RunTrials(TrialOptions options, const std::vector<FaultPlan>& plans);

}  // namespace quorate::tools::app_test
