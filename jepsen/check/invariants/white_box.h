// The checkers that take the applied index in each answer for the order of things: linear in the
// number of operations, or n log n. For histories in our own format.
//
// All of them look through one Index over the history. Each adds its result to the report.
//
// Reading order of this folder:
//   white_box.h   the list of checkers, each of which is one source file
//   index.h       the operations in log order
//   findings.h    the violations that a checker collects
//   calm.h        the periods without faults
#pragma once

#include <cstddef>

#include "jepsen/check/history/history.h"
#include "jepsen/check/report/report.h"

namespace quorate::check {

class Index;
class Findings;

// The CheckOptions that these checkers use.
struct WhiteBoxOptions {
  // The majority side must serve strong reads within this time after a fault begins.
  Time availability_limit_us = 0;
  // The fraction of operations that may fail while no fault is active.
  double healthy_error_rate = 0;
  // Violations listed per checker. All of them are counted.
  std::size_t max_listed = 0;
};

// Whether there is a checker by index for what the model's reads return.
bool HasValuesByIndex(Model model);

// Runs all that apply.
void CheckWhiteBox(const History& history, const WhiteBoxOptions& options, Report& report);

// freshness.cc: strong, bounded, session and eventual, as far as indices tell; and staleness.
void CheckFreshness(const Index& index, Findings& findings, Report& report);
// local_reads.cc: strong-local reads. It adds a row only if there are any.
void CheckLocalReads(const Index& index, Findings& findings);
// values_*.cc: each answer is the state at its index; what happened twice, or should not have.
// Also places writes in the index that only reads prove.
void CheckRegisters(Index& index, Findings& findings);
void CheckSums(Index& index, Findings& findings);  // append, counter; places writes too
void CheckSets(const Index& index, Findings& findings);
void CheckBank(const Index& index, Findings& findings);
void CheckRanges(const Index& index, Findings& findings);
void CheckLock(const Index& index, Findings& findings);
void CheckExpiry(const Index& index, Findings& findings);
void CheckWatch(const Index& index, Findings& findings);
// The next four add rows only if the history has the operations that they check.
// fencing.cc
void CheckFencing(const Index& index, Findings& findings);
// queues.cc: fairness and handover.
void CheckQueues(const Index& index, const WhiteBoxOptions& options, Findings& findings);
// observers.cc
void CheckObservers(const Index& index, Findings& findings);
// liveness.cc
void CheckLiveness(const Index& index, const WhiteBoxOptions& options, Findings& findings);
// exactly_once.cc
void CheckExactlyOnce(const Index& index, Findings& findings);
// rollbacks.cc
void CheckRollbacks(const Index& index, Findings& findings);
// certificates.cc
void CheckCertificates(const Index& index, Findings& findings);
// refusals.cc
void CheckRefusals(const Index& index, const WhiteBoxOptions& options, Findings& findings);
void CheckSessionRejections(const Index& index, Findings& findings);
// availability.cc
void CheckAvailability(const Index& index, const WhiteBoxOptions& options, Findings& findings,
                       Report& report);
// The next three add rows only if they find something to judge.
// sick_follower.cc
void CheckSickFollower(const Index& index, const WhiteBoxOptions& options, Findings& findings);
// slow_reads.cc
void CheckSlowReads(const Index& index, const WhiteBoxOptions& options, Findings& findings);
// failover.cc
void CheckFailover(const Index& index, const WhiteBoxOptions& options, Findings& findings);

}  // namespace quorate::check
