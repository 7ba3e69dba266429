#include "tools/app_test/give_ups.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "client/testing/faults/replay.h"
#include "tools/app_test/sequel.h"

namespace quorate::tools::app_test {
namespace {

// A shell or a test runner reports the crash of its child as 128 plus the signal, and the command
// `timeout` reports a hang as 124.
bool IsExitOfFailedTest(const ProgramEnd& end) {
  constexpr int kTimedOut = 124;
  constexpr int kSignalBase = 128;
  constexpr int kSignals = 32;
  return end.kind == ProgramEnd::Kind::kExited && end.code != 0 && end.code != kTimedOut &&
         (end.code <= kSignalBase || end.code >= kSignalBase + kSignals);
}

// For each fault of a run, whether the program may have seen an error.
std::vector<bool> ErrorsOf(const RunRecord& run) {
  std::vector<bool> errors;
  for (const CallRecord& call : run.calls) {
    if (call.fault) errors.push_back(ErrorSeenAt(run, call) != SeenError::kNo);
  }
  return errors;
}

// The call that has this fault, or else the last fault. Returns null unless that is an error which
// may have ended a test.
const CallRecord* FailedCallOf(const Trial& trial, const std::optional<Fault>& fault) {
  const CallRecord* failed = nullptr;
  for (const CallRecord& call : trial.run.calls) {
    if (call.fault && (failed == nullptr || failed->fault != fault)) failed = &call;
  }
  const bool has_error = failed != nullptr && ErrorSeenAt(trial.run, *failed) != SeenError::kNo;
  return has_error && IsExitOfFailedTest(trial.end) ? failed : nullptr;
}

// `fault` with another kind, which fails its call with a timeout if it has a choice of errors.
Fault WithKind(Fault fault, FaultKind kind) {
  fault.kind = kind;
  fault.variant = kind == FaultKind::kLostRequestError ? 1 : 0;
  return fault;
}

// A program cannot tell a lost request from a lost reply, so it stops at both or at neither. The
// same holds for the write at which an outage begins. `fault` is that of `call`, with a site.
std::optional<Fault> OppositeOf(const CallRecord& call, Fault fault) {
  using enum FaultKind;
  const FaultKind kind = fault.kind;
  if (kind == kLostReply || FamilyOf(kind) == kLate) return WithKind(fault, kLostRequest);
  if (kind == kLostRequest) return WithKind(fault, kLostReply);
  if (kind == kLostReplyError) return WithKind(fault, kLostRequestError);
  if (kind == kLostRequestError) return WithKind(fault, kLostReplyError);
  if (FamilyOf(kind) != kOutage || !call.IsOwnWrite()) return std::nullopt;
  fault.variant = fault.variant == Fault::kOpposite ? 0 : Fault::kOpposite;
  return fault;
}

// Another way to fail a call that met an outage or a delay. It differs in length, which matters to
// the retries of a library, so it only settles a doubt. The retries of a minor call, such as a
// keep-alive, are not counted, so a program that continues could fail in both ways.
std::optional<Fault> SimilarTo(const CallRecord& call, const Fault& fault) {
  using enum FaultKind;
  if (call.is_minor) return std::nullopt;
  if (call.Has(kOutageBefore)) return WithKind(fault, kFailedRead);
  const bool has_only_expired =
      !call.is_lost && call.answer.status == testing::internal::Answer::Status::kLeaseEnded;
  if (call.is_dropped || call.is_cut || has_only_expired) return std::nullopt;
  return WithKind(fault, kOutageBefore);
}

}  // namespace

void GiveUps::Learn(const Trial& trial) {
  if (trial.run.Faults().empty()) return;
  passes_[FormatReplay(runner_.sites().AimedFaults(trial.run))] = trial.end.ExitedWith(0);
}

// The faults are added in their order. A fault that makes a test give up is left out again, because
// its exit code would hide the failure of a later test.
Trial GiveUps::Judge(Trial trial) {
  constexpr std::size_t kMaxStops = 4;  // A seed may end dozens of tests, and each costs two runs.
  if (!runner_.limits().infers_give_ups) return trial;
  const std::vector<bool> errors = ErrorsOf(trial.run);
  if (!trial.failed() || !IsExitOfFailedTest(trial.end) || std::ranges::count(errors, true) == 0)
    return trial;
  if (runner_.plain_runs().empty()) runner_.RunWith({}, "running without faults");  // for a replay
  const std::vector<Fault> faults = runner_.sites().AimedFaults(trial.run);
  std::vector<Fault> kept;
  RunRecord base;
  std::vector<Fault> stops;
  for (std::size_t at = 0; at < faults.size() && stops.size() < kMaxStops; ++at) {
    if (!stops.empty() && !runner_.HasTime()) break;
    kept.push_back(faults[at]);
    if (!errors[at] && at + 1 < faults.size() && !errors[at + 1]) continue;
    Trial part = kept.size() == faults.size()
                     ? trial
                     : runner_.RunWith(kept, "separating the faults of a failure");
    if (runner_.failure_without_faults()) return trial;
    if (part.end.ExitedWith(0)) {
      base = std::move(part.run);
      continue;
    }
    const bool has_failed = part.failed() && !HasStopped(part, kept.back(), base);
    if (has_failed || hang_or_crash_)
      return std::exchange(hang_or_crash_, std::nullopt).value_or(std::move(part));
    if (part.failed()) stops.push_back(kept.back());
    kept.pop_back();
  }
  if (!stops.empty()) trial.stopped_at = stops.front();
  return trial;
}

bool GiveUps::LooksGivenUp(const Trial& trial) const {
  const CallRecord* const failed = FailedCallOf(trial, std::nullopt);
  if (failed == nullptr) return false;
  const Reading reading = Read(trial.run, *failed, {});
  const auto control = passes_.find(FormatReplay(reading.control));
  return reading.has_stopped && (control == passes_.end() || !control->second);
}

GiveUps::Reading GiveUps::Read(const RunRecord& run, const CallRecord& failed,
                               const RunRecord& base) const {
  Sequel sequel = SequelOf(run, failed, runner_.plain_runs(), base, runner_.sites());
  if (sequel.goes_on) return {};
  const bool is_write = failed.kind == testing::internal::CallKind::kWrite;
  // A test that stops can change the data of later calls only by omitting a write.
  if (is_write || !sequel.at_omitted_write.empty()) {
    for (const std::string& site : dependent_sites_) sequel.with_other_data.erase(site);
  }
  if (is_write || sequel.with_other_data.empty()) sequel.at_omitted_write.clear();
  const bool is_clear =
      sequel.with_other_data.empty() && ErrorSeenAt(run, failed) == SeenError::kYes;
  std::vector<Fault> control = runner_.sites().AimedFaults(run);
  const auto earlier = std::count_if(run.calls.data(), &failed,
                                     [](const CallRecord& call) { return call.fault.has_value(); });
  Fault& changed = control[static_cast<std::size_t>(earlier)];
  std::optional<Fault> other = OppositeOf(failed, changed);
  if (!other && !is_clear) other = SimilarTo(failed, changed);
  if (!other ||
      !std::ranges::contains(failed.candidates, testing::internal::Candidate{other->kind}))
    return {.has_stopped = is_clear, .at_omitted_write = std::move(sequel.at_omitted_write)};
  changed = *std::move(other);
  return {true, std::move(control), std::move(sequel.with_other_data)};
}

bool GiveUps::HasStopped(const Trial& trial, const Fault& fault, const RunRecord& base) {
  const CallRecord* const failed = FailedCallOf(trial, fault);
  if (failed == nullptr) return false;
  Reading reading = Read(trial.run, *failed, base);
  if (!reading.has_stopped) {
    // The program's calls may have changed anyway, for example with the time of day.
    runner_.RunWith({}, "comparing a failure with a run without faults");
    reading = Read(trial.run, *failed, base);
  }
  if (!reading.at_omitted_write.empty()) {
    LearnDependentSites(std::move(reading.at_omitted_write), base);
    reading = Read(trial.run, *failed, base);
  }
  return Settle(std::move(reading));
}

bool GiveUps::Settle(Reading reading) {
  if (!reading.has_stopped || (!reading.control.empty() && PassesWith(reading.control)))
    return false;
  dependent_sites_.merge(reading.with_other_data);
  return true;
}

// The calls that still follow when a test gives up at a write are not that test's own checks. If a
// library retries the lost request, an outage may end the test.
void GiveUps::LearnDependentSites(std::vector<Fault> faults, const RunRecord& base) {
  for (const FaultKind kind : {FaultKind::kLostRequest, FaultKind::kOutageBefore}) {
    faults.back().kind = kind;
    const Trial trial = RunControl(faults);
    if (trial.end.ExitedWith(0)) continue;
    if (const CallRecord* const failed = FailedCallOf(trial, faults.back()))
      Settle(Read(trial.run, *failed, base));
    return;
  }
}

bool GiveUps::PassesWith(const std::vector<Fault>& faults) {
  const std::string replay = FormatReplay(faults);
  if (const auto known = passes_.find(replay); known != passes_.end()) return known->second;
  return passes_[replay] = RunControl(faults).end.ExitedWith(0);
}

Trial GiveUps::RunControl(const std::vector<Fault>& faults) {
  Trial trial = runner_.RunWith(faults, "checking whether a test gives up");
  if (trial.failed() && !IsExitOfFailedTest(trial.end)) hang_or_crash_ = trial;
  return trial;
}

}  // namespace quorate::tools::app_test
