#include "tools/app_test/findings.h"

#include <algorithm>
#include <array>
#include <span>
#include <tuple>
#include <utility>

namespace quorate::tools::app_test {
namespace {

bool MayFailCall(FaultKind kind) {
  constexpr std::array kKinds = {FaultKind::kLostReply,   FaultKind::kLostRequest,
                                 FaultKind::kLate,        FaultKind::kFailedRead,
                                 FaultKind::kOutage,      FaultKind::kBrokenWatch,
                                 FaultKind::kBrokenTwice, FaultKind::kCompacted};
  // A program that fails after a cut response has usually not noticed it.
  if (kind == FaultKind::kFailedReadCut || kind == FaultKind::kBrokenWatchCut) return false;
  const bool may_time_out = kind == FaultKind::kSlowLong || kind == FaultKind::kSlowLongReply;
  return may_time_out || std::ranges::count(kKinds, FamilyOf(kind)) > 0;
}

// The run must have a fault.
std::span<const CallRecord> CallsFromLastFault(const RunRecord& run) {
  const auto last = std::find_if(run.calls.rbegin(), run.calls.rend(),
                                 [](const CallRecord& call) { return call.fault.has_value(); });
  return {std::prev(last.base()), run.calls.end()};
}

bool IsDiagnosed(const Failure& failure) {
  return failure.confirmation.with_faults > 0;
}

std::string DescribeCause(const Failure& failure) {
  const std::string doubt = failure.trial.is_cut_short ? " (suspected)" : "";
  if (failure.seed != 0) return "seed " + std::to_string(failure.seed) + doubt;
  std::string text;
  for (const Fault& fault : failure.faults) {
    text.append(text.empty() ? "" : ", then ").append(Describe(fault));
  }
  return text + doubt;
}

}  // namespace

void Findings::Add(Trial trial, std::uint64_t seed) {
  if (trial.end.kind == ProgramEnd::Kind::kHung) runner_.ExpectHangs();
  const std::vector<Fault> faults =
      seed == 0 ? trial.run.Faults() : runner_.sites().AimedFaults(trial.run);
  failures_.push_back({.trial = std::move(trial),
                       .faults = faults,
                       .seed = seed,
                       .faults_before_shrinking = faults.size()});
}

// An error looks unhandled if the program fails alike whether or not the write was executed, if it
// stops at the error, or if it prints the error and does not repeat the call.
bool Findings::IsUnhandledError(std::size_t index, const std::vector<Symptom>& symptoms) const {
  const Failure& failure = failures_[index];
  const Fault& fault = failure.faults.back();
  if (!MayFailCall(fault.kind) || failure.trial.end.kind == ProgramEnd::Kind::kHung) {
    return false;
  }
  const std::span<const CallRecord> calls = CallsFromLastFault(failure.trial.run);
  const auto fails_alike_with = [&](FaultKind kind) {
    for (std::size_t other = 0; other < failures_.size(); ++other) {
      const Fault& last = failures_[other].faults.back();
      if (FamilyOf(last.kind) == kind && last.site && last.site->Covers(calls.front().site) &&
          symptoms[other] == symptoms[index])
        return true;
    }
    return false;
  };
  if (fails_alike_with(FaultKind::kLostReply) && fails_alike_with(FaultKind::kLostRequest)) {
    return true;
  }
  if (std::ranges::all_of(calls.subspan(1), &CallRecord::is_minor)) return true;
  return std::ranges::count(calls, calls.front().site, &CallRecord::site) == 1 &&
         runner_.symptoms().MentionsConnectionError(failure.trial.end);
}

std::vector<Findings::Group> Findings::Groups() const {
  std::vector<Symptom> symptoms;
  symptoms.reserve(failures_.size());
  for (const Failure& failure : failures_)
    symptoms.push_back(runner_.symptoms().Of(failure.trial.end));
  std::vector<Group> groups;
  for (std::size_t index = 0; index < failures_.size(); ++index) {
    const bool is_unhandled = IsUnhandledError(index, symptoms);
    auto group = std::ranges::find_if(groups, [&](const Group& one) {
      return one.symptom == symptoms[index] && one.is_unhandled_error == is_unhandled;
    });
    if (group == groups.end()) group = groups.insert(group, Group{symptoms[index], is_unhandled});
    group->members.push_back(index);
  }
  for (Group& group : groups) {
    std::ranges::stable_sort(group.members, std::greater(), [this](std::size_t index) {
      const Failure& failure = failures_[index];
      return std::tuple(failure.reproduced, failure.confirmation.failed_again,
                        IsDiagnosed(failure));
    });
  }
  std::ranges::stable_sort(groups, {}, [this](const Group& group) {
    const Failure& example = failures_[group.members.front()];
    return std::tuple(!example.WasRepeated(), group.is_unhandled_error, !example.reproduced);
  });
  return groups;
}

void Findings::Diagnose(bool with_unhandled_errors) {
  // One fault may cause a failure by luck, and another one reliably. After this many attempts, a
  // failure gets all the runs of a diagnosis only if its first replay fails.
  constexpr std::size_t kFullAttempts = 3;
  for (const Group& group : Groups()) {
    if (group.is_unhandled_error && !with_unhandled_errors) continue;
    for (std::size_t attempt = 0; attempt < group.members.size(); ++attempt) {
      if (runner_.failure_without_faults()) return;
      if (!runner_.HasTime() && std::ranges::any_of(failures_, IsDiagnosed)) return;
      Failure& failure = failures_[group.members[attempt]];
      if (!IsDiagnosed(failure) && !failure.trial.is_cut_short) {
        if (attempt >= kFullAttempts) RepeatWithFaults(runner_, failure);
        if (attempt >= kFullAttempts && !failure.WasRepeated()) continue;
        Shrink(runner_, give_ups_, failure);
        Confirm(runner_, failure);
      }
      if (failure.reproduced) break;
    }
  }
}

bool Findings::HasWrongResult() const {
  return std::ranges::any_of(Groups(), [this](const Group& group) {
    return !group.is_unhandled_error && failures_[group.members.front()].reproduced;
  });
}

std::vector<Failure> Findings::Distinct() const {
  std::vector<Failure> distinct;
  for (const Group& group : Groups()) {
    Failure& example = distinct.emplace_back(failures_[group.members.front()]);
    example.is_unhandled_error = group.is_unhandled_error;
    for (const std::size_t index : group.members) {
      std::string cause = DescribeCause(failures_[index]);
      if (std::ranges::count(example.causes, cause) == 0)
        example.causes.push_back(std::move(cause));
    }
  }
  return distinct;
}

}  // namespace quorate::tools::app_test
