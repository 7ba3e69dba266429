#include "tools/app_test/diagnosis.h"

#include <algorithm>
#include <utility>

namespace quorate::tools::app_test {
namespace {

// Keeps the run if it has the same failure.
bool ShrinkTo(const std::vector<Fault>& faults, Runner& runner, const GiveUps& give_ups,
              Failure& failure) {
  ++failure.shrinking_runs;
  Trial trial =
      runner.RunWith(faults, "shrinking a failure: " + std::to_string(faults.size()) + " of " +
                                 std::to_string(failure.faults_before_shrinking) + " faults");
  if (trial.run.Faults().empty() ||
      runner.symptoms().Of(trial.end) != runner.symptoms().Of(failure.trial.end)) {
    return false;
  }
  if (runner.limits().infers_give_ups && give_ups.LooksGivenUp(trial)) return false;
  failure.faults = trial.run.Faults();
  failure.trial = std::move(trial);
  return true;
}

void RepeatWithoutFaults(Runner& runner, Failure& failure) {
  if (!runner.RunWith({}, "confirming a failure without its faults").failed()) {
    ++failure.confirmation.without_faults;
  }
}

// Removes ever smaller groups of faults, the earliest first, because a program usually stops soon
// after the fault that matters.
void RemoveFaults(Runner& runner, const GiveUps& give_ups, Failure& failure) {
  // Enough to find two faults among dozens, while the user still waits for the result.
  constexpr int kMaxRuns = 40;
  const auto deadline = runner.elapsed() + std::chrono::minutes(2);
  const auto may_continue = [&] {
    return !runner.failure_without_faults() && failure.shrinking_runs < kMaxRuns &&
           runner.elapsed() < deadline && runner.HasTime();
  };
  const std::vector<Fault>& faults = failure.faults;
  // A seed's own faults name exact keys, so the removal of one does not move the others. They miss
  // if the keys are random, and the faults that are aimed at sites then remain.
  if (failure.seed != 0 && faults.size() > 1 && may_continue()) {
    ShrinkTo(failure.trial.run.Faults(), runner, give_ups, failure);
  }
  for (std::size_t size = (faults.size() + 1) / 2; size > 0 && faults.size() > 1; size /= 2) {
    for (std::size_t at = 0; at < faults.size() && size < faults.size() && may_continue();) {
      std::vector<Fault> fewer = faults;
      const auto first = fewer.begin() + static_cast<std::ptrdiff_t>(at);
      fewer.erase(first, first + static_cast<std::ptrdiff_t>(std::min(size, faults.size() - at)));
      if (!ShrinkTo(fewer, runner, give_ups, failure)) at += size;
    }
  }
}

}  // namespace

void RepeatWithFaults(Runner& runner, Failure& failure) {
  const Trial trial = runner.RunWith(failure.faults, "confirming a failure with its faults");
  ++failure.confirmation.with_faults;
  if (trial.end.kind == failure.trial.end.kind && trial.end.code == failure.trial.end.code) {
    ++failure.confirmation.failed_again;
  }
}

// With fewer faults, the program may be merely slow, so such a hang needs the whole timeout again.
void Shrink(Runner& runner, const GiveUps& give_ups, Failure& failure) {
  Failure smaller = failure;
  RemoveFaults(runner, give_ups, smaller);
  if (smaller.trial.is_cut_short) {
    smaller.trial = runner.RunInFull(smaller.faults, "confirming a hang");
    if (smaller.trial.end.kind != ProgramEnd::Kind::kHung) return;
  }
  failure = std::move(smaller);
}

void Confirm(Runner& runner, Failure& failure) {
  // A program that fails at random survives three rounds with a chance of at most 1 in 64.
  constexpr int kRounds = 3;
  constexpr int kMinRepeats = 2;
  // These expose a program that fails in one run of five, with a chance of 93%.
  constexpr int kRunsInDoubt = 12;
  const Confirmation& runs = failure.confirmation;
  const auto may_continue = [&] {
    return !runner.failure_without_faults() && (runs.with_faults < kMinRepeats || runner.HasTime());
  };
  // The repeats of a hang are cut short, but still cost seconds.
  const int rounds = failure.trial.end.kind == ProgramEnd::Kind::kHung ? kMinRepeats : kRounds;
  for (int round = 0; round < rounds && may_continue(); ++round) {
    // The order changes, because a program may fail in every second run.
    if (round % 2 == 0) RepeatWithoutFaults(runner, failure);
    RepeatWithFaults(runner, failure);
    if (round % 2 != 0) RepeatWithoutFaults(runner, failure);
  }
  while (runs.failed_again < runs.with_faults && runs.without_faults < kRunsInDoubt &&
         may_continue()) {
    RepeatWithoutFaults(runner, failure);
  }
  failure.reproduced = !runner.failure_without_faults() && runs.failed_again >= kMinRepeats;
}

}  // namespace quorate::tools::app_test
