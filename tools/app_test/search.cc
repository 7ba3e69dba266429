#include "tools/app_test/search.h"

#include <algorithm>
#include <cctype>
#include <chrono>
#include <tuple>
#include <utility>

#include "client/common/parse.h"

namespace quorate::tools::app_test {
namespace {

using testing::internal::Fault;
using testing::internal::FaultCounts;
using testing::internal::FaultKind;
using testing::internal::FaultPlan;

// Two runs have the same failure if they end alike, and their last lines differ only in numbers. A
// hung program may be stopped at any line.
auto SignatureOf(const ProgramEnd& end) {
  const std::string_view output = end.kind == ProgramEnd::Kind::kHung ? "" : Trimmed(end.output);
  const std::size_t last_line = output.find_last_of('\n', output.find_last_not_of("\r\n"));
  std::string words;
  std::string word;
  for (const char c : std::string(output.substr(last_line + 1)) + ' ') {
    if (std::isalnum(static_cast<unsigned char>(c)) != 0) {
      word += c;
      continue;
    }
    if (word.find_first_of("0123456789") == std::string::npos) words += word;
    word.clear();
  }
  return std::tuple(end.kind, end.code, words);
}

}  // namespace

bool Search::Count(Trial trial) {
  const std::vector<Fault> faults = trial.run.Faults();
  for (const Fault& fault : faults) ++result_.injected[fault.kind];
  if (trial.failed()) {
    result_.verdict = faults.empty() ? Verdict::kFailsWithoutFaults : Verdict::kFailed;
    result_.faults_before_shrinking = faults.size();
    result_.failure = std::move(trial);
    return false;
  }
  ++(trial.end.ExitedWith(kGaveUp) ? result_.gave_up
     : faults.empty()              ? result_.without_faults
                                   : result_.passed);
  if (result_.passed > 0) result_.verdict = Verdict::kPassed;
  return true;
}

SearchResult Search::TrySeeds(std::uint64_t first, std::uint64_t last,
                              const std::vector<FaultKind>& kinds) {
  say_("running without faults");
  Trial plain = run_(FaultPlan());
  if (!plain.end.ExitedWith(0)) {
    result_.verdict = Verdict::kFailsWithoutFaults;
    result_.failure = std::move(plain);
    return result_;
  }
  FaultCounts candidates;
  for (const FaultKind kind : kinds) candidates[kind] = plain.run.candidates[kind];
  if (candidates.NonZero().empty()) return result_;
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    say_("seed " + std::to_string(seed) + " of " + std::to_string(last));
    if (Count(run_(FaultPlan::OfSeed(seed, candidates)))) continue;
    result_.seed = seed;
    if (result_.verdict == Verdict::kFailed) Shrink();
    break;
  }
  return result_;
}

SearchResult Search::Replay(std::vector<Fault> faults) {
  result_.reproduced = !Count(run_(FaultPlan::Exactly(std::move(faults))));
  return result_;
}

// Keeps the run if it has the same failure.
bool Search::FailsWith(const std::vector<Fault>& faults) {
  ++result_.shrinking_runs;
  say_("seed " + std::to_string(result_.seed) + " has failed. Shrinking: trying " +
       std::to_string(faults.size()) + " of " + std::to_string(result_.faults_before_shrinking) +
       " faults");
  Trial trial = run_(FaultPlan::Exactly(faults));
  if (!trial.failed() || SignatureOf(trial.end) != SignatureOf(result_.failure.end)) return false;
  result_.reproduced = true;
  if (trial.run.Faults().empty()) result_.verdict = Verdict::kFailsWithoutFaults;
  result_.failure = std::move(trial);
  return true;
}

// Removes ever smaller groups of faults, the earliest first, because a program usually stops soon
// after the fault that matters. A failure that no list reproduces may not need faults at all.
void Search::Shrink() {
  constexpr int kMaxRuns = 40;
  constexpr int kRunsWithoutFaults = 3;
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(2);
  const auto may_continue = [&] {
    return result_.verdict == Verdict::kFailed && result_.shrinking_runs < kMaxRuns &&
           std::chrono::steady_clock::now() < deadline;
  };
  std::vector<Fault> faults = result_.failure.run.Faults();
  if (FailsWith({})) return;
  for (std::size_t size = (faults.size() + 1) / 2; size > 0 && faults.size() > 1; size /= 2) {
    for (std::size_t at = 0; at < faults.size() && size < faults.size() && may_continue();) {
      std::vector<Fault> fewer = faults;
      const auto first = fewer.begin() + static_cast<std::ptrdiff_t>(at);
      fewer.erase(first, first + static_cast<std::ptrdiff_t>(std::min(size, faults.size() - at)));
      if (FailsWith(fewer)) {
        faults = result_.failure.run.Faults();
      } else {
        at += size;
      }
    }
  }
  if (result_.reproduced || !may_continue() || FailsWith(faults)) return;
  for (int run = 0; run < kRunsWithoutFaults && may_continue(); ++run) FailsWith({});
}

}  // namespace quorate::tools::app_test
