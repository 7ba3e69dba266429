#include "tools/app_test/sequel.h"

#include <algorithm>
#include <map>
#include <vector>

#include "client/testing/faults/evidence.h"
#include "client/testing/faults/notation.h"

namespace quorate::tools::app_test {
namespace {

using testing::internal::Answer;
using testing::internal::CallKind;
using testing::internal::Candidate;
using testing::internal::Evidence;
using RunTime = testing::internal::Clock::duration;

bool IsOfWatch(const CallRecord& call) {
  return call.kind == CallKind::kWatchStart || call.kind == CallKind::kWatchMessage;
}

// A call with a fault counts even without an answer, so that its retry is one too many. The calls
// that failed in an outage do not count, because a library may retry any number of times.
bool IsCounted(const CallRecord& call) {
  if (call.kind == CallKind::kWatchStart)
    return call.fault || (!call.is_dropped && (!call.is_minor || call.text.is_notable));
  if (call.is_minor || call.kind == CallKind::kWatchMessage) return false;
  return call.fault || (!call.is_lost && call.answer.status != Answer::Status::kNone);
}

std::vector<std::string> DataWordsOf(const CallRecord& call) {
  if (IsOfWatch(call)) return {};
  return testing::internal::WordsWithoutNumbers(call.kind == CallKind::kWrite ? call.text.detail
                                                                              : call.answer.text);
}

// The longest time without a call, from `from` until the end of the run.
RunTime LongestSilence(const RunRecord& run, RunTime from) {
  RunTime longest{};
  for (const CallRecord& call : run.calls) {
    if (call.is_minor || call.at < from) continue;
    longest = std::max(longest, call.at - from);
    from = call.at;
  }
  return std::max(longest, run.length - from);
}

// What the runs that pass have in common.
class UsualCalls {
 public:
  struct AtSite {
    testing::internal::Site pattern{};
    int calls = 0;
    std::map<std::string, int> data{};  // the calls, by what they wrote or received
    bool calls_vary = false;
    bool data_varies = false;
  };

  UsualCalls(std::span<const RunRecord> plain_runs, const RunRecord& base,
             const testing::internal::Sites& sites)
      : sites_(sites) {
    for (const RunRecord& run : plain_runs) LearnWords(run);
    std::erase_if(runs_by_word_, [&](const auto& word) { return word.second < plain_runs.size(); });
    for (const RunRecord& run : plain_runs) Add(run, /*must_agree=*/&run != plain_runs.data());
    Add(base, /*must_agree=*/false);
  }

  // A random key may contain a known word by chance, and then has a narrower pattern than usual.
  std::string SiteOf(const CallRecord& call) const {
    std::string name = sites_.NameOf(call.site);
    if (by_site_.contains(name)) return name;
    const auto wider = std::ranges::find_if(
        by_site_, [&call](const auto& site) { return site.second.pattern.Covers(call.site); });
    return wider == by_site_.end() ? name : wider->first;
  }
  // Returns null for a site that no run has used.
  const AtSite* Find(const CallRecord& call) const {
    const auto site = by_site_.find(SiteOf(call));
    return site == by_site_.end() ? nullptr : &site->second;
  }
  RunTime longest_silence() const { return longest_silence_; }

  // Random values are all alike, and random keys may be listed in any order.
  std::string DataOf(const CallRecord& call) const {
    std::multiset<std::string> words;
    for (const std::string& word : DataWordsOf(call)) {
      if (runs_by_word_.contains(word)) {
        words.insert(word);
      } else if (word.starts_with('\'')) {
        words.insert("*");
      }
    }
    std::string data;
    for (const std::string& word : words) data.append(word).append(" ");
    return data;
  }

 private:
  void LearnWords(const RunRecord& run) {
    std::set<std::string> words;
    for (const CallRecord& call : run.calls) {
      for (std::string& word : DataWordsOf(call)) words.insert(std::move(word));
    }
    for (const std::string& word : words) ++runs_by_word_[word];
  }

  void Add(const RunRecord& run, bool must_agree) {
    std::map<std::string, AtSite> own;
    for (const CallRecord& call : run.calls) {
      if (!IsCounted(call)) continue;
      const std::string name = sites_.NameOf(call.site);
      by_site_[name].pattern = {call.site.operation, sites_.PatternOf(call.site.key)};
      AtSite& site = own[name];
      ++site.calls;
      ++site.data[DataOf(call)];
    }
    for (auto& [name, usual] : by_site_) Merge(own[name], must_agree, usual);
    if (!run.calls.empty())
      longest_silence_ = std::max(longest_silence_, LongestSilence(run, run.calls.front().at));
  }

  static void Merge(const AtSite& own, bool must_agree, AtSite& usual) {
    const auto same_data = [](const auto& a, const auto& b) { return a.first == b.first; };
    if (must_agree && own.calls != usual.calls) usual.calls_vary = true;
    if (must_agree && !std::ranges::equal(own.data, usual.data, same_data))
      usual.data_varies = true;
    usual.calls = std::max(usual.calls, own.calls);
    for (const auto& [data, calls] : own.data) usual.data[data] = std::max(usual.data[data], calls);
  }

  const testing::internal::Sites& sites_;
  std::map<std::string, std::size_t> runs_by_word_;  // only the words of all plain runs remain
  std::map<std::string, AtSite> by_site_;
  RunTime longest_silence_{};
};

// A library resumes a watch by itself, and may only then get the error that ends the test.
const CallRecord& LastErrorOfWatch(const Evidence& evidence) {
  const CallRecord* last = &evidence.call();
  for (const CallRecord& call : evidence.After(evidence.call())) {
    if (IsOfWatch(call) && (call.is_dropped || call.answer.status == Answer::Status::kCompacted))
      last = &call;
  }
  return *last;
}

// An outage also fails the calls of parallel tests, which may stop while the first one retries.
bool HasStoppedElsewhere(const RunRecord& run, const CallRecord& failed, const UsualCalls& usual) {
  std::map<std::string, int> calls;
  for (const CallRecord& call : run.calls) {
    if (IsCounted(call)) ++calls[usual.SiteOf(call)];
  }
  return std::ranges::any_of(run.calls, [&](const CallRecord& call) {
    const UsualCalls::AtSite* const site = call.failed_in_outage ? usual.Find(call) : nullptr;
    return site != nullptr && !site->calls_vary && call.site != failed.site &&
           calls[usual.SiteOf(call)] < site->calls;
  });
}

// Polls, failed conditions and resumed watches may have any number, unless they repeat the call
// that has failed.
bool HasExtraCall(const RunRecord& run, const Evidence& evidence, const UsualCalls& usual) {
  const CallRecord& failed = evidence.call();
  const CallRecord& last_error = LastErrorOfWatch(evidence);
  const auto& watched =
      failed.kind == CallKind::kWatchStart ? failed.facts().read : failed.answer.changed;
  const std::string failed_site = usual.SiteOf(failed);
  const auto matters = [&](const CallRecord& call) {
    if (call.kind == CallKind::kWatchStart)
      return call.facts().read.Meets(watched) && (&call <= &failed || &call > &last_error);
    return (call.kind == CallKind::kWrite && call.answer.ok()) || usual.Find(call) == nullptr ||
           usual.SiteOf(call) == failed_site;
  };
  std::map<std::string, int> calls;
  if (HasStoppedElsewhere(run, failed, usual)) calls[failed_site] = -1;
  for (const CallRecord& call : run.calls) {
    if (!IsCounted(call) || !matters(call)) continue;
    const UsualCalls::AtSite* const site = usual.Find(call);
    const int count = ++calls[usual.SiteOf(call)];
    if (&call > &failed && (site == nullptr || (!site->calls_vary && count > site->calls)))
      return true;
  }
  return false;
}

// A program that lists keys and then watches them has not stopped at the failed list.
bool WatchesAfterFailedRead(const Evidence& evidence) {
  const CallRecord& failed = evidence.call();
  const CallRecord* const next = evidence.Next(failed, IsCounted);
  return failed.kind == CallKind::kRead && next != nullptr && next->kind == CallKind::kWatchStart &&
         next->facts().read.Meets(failed.facts().read) && MishapOf(failed).outage.count() == 0;
}

// A program that has not noticed the end of its watch waits for the missing change.
bool WaitsForBrokenWatch(const RunRecord& run, const Evidence& evidence, const UsualCalls& usual) {
  constexpr std::chrono::seconds kTimeToReport{1};  // for a test runner's stack traces
  if (!IsOfWatch(evidence.call()) || MishapOf(evidence.call()).outage.count() > 0) return false;
  const CallRecord& error = LastErrorOfWatch(evidence);
  return LongestSilence(run, error.released_at.value_or(error.at)) >
         usual.longest_silence() + kTimeToReport;
}

std::set<std::string> SitesWithOtherData(const RunRecord& run, const CallRecord& failed,
                                         const UsualCalls& usual) {
  std::set<std::string> sites;
  std::map<std::pair<std::string, std::string>, int> calls;
  for (const CallRecord& call : run.calls) {
    const UsualCalls::AtSite* const site = IsCounted(call) ? usual.Find(call) : nullptr;
    if (site == nullptr || site->data_varies) continue;
    const std::string data = usual.DataOf(call);
    const int count = ++calls[{usual.SiteOf(call), data}];
    const auto known = site->data.find(data);
    const bool may_repeat = call.kind != CallKind::kWrite || !call.answer.ok() || site->calls_vary;
    if (&call > &failed && (known == site->data.end() || (!may_repeat && count > known->second)))
      sites.insert(usual.SiteOf(call));
  }
  return sites;
}

// This includes the steps of locks and leases, but neither keep-alives nor the calls of an outage.
bool MayChangeKeys(const CallRecord& call) {
  return std::ranges::count(call.candidates, FaultKind::kLostReply, &Candidate::kind) > 0;
}

// The calls of `passed` that follow its counterpart of `failed`, or else all of them.
std::span<CallRecord> CallsAfterCounterpart(const RunRecord& run, const CallRecord& failed,
                                            RunRecord& passed, const UsualCalls& usual) {
  const auto is_alike = [&, site = usual.SiteOf(failed)](const CallRecord& call) {
    return call.kind == failed.kind && usual.SiteOf(call) == site;
  };
  auto earlier = std::count_if(run.calls.data(), &failed, is_alike);
  for (auto call = passed.calls.begin(); call != passed.calls.end(); ++call) {
    if (is_alike(*call) && earlier-- == 0) return {std::next(call), passed.calls.end()};
  }
  return passed.calls;
}

std::vector<Fault> AimAtOmittedWrite(const RunRecord& run, const CallRecord& failed,
                                     RunRecord passed, const UsualCalls& usual,
                                     const testing::internal::Sites& sites) {
  std::map<std::string, int> omitted;
  for (const CallRecord& call : passed.calls)
    omitted[usual.SiteOf(call)] += MayChangeKeys(call) ? 1 : 0;
  for (const CallRecord& call : run.calls)
    omitted[usual.SiteOf(call)] -= MayChangeKeys(call) ? 1 : 0;
  for (CallRecord& call : CallsAfterCounterpart(run, failed, passed, usual)) {
    const UsualCalls::AtSite* const site = usual.Find(call);
    const bool is_omitted =
        omitted[usual.SiteOf(call)] > 0 || (site != nullptr && site->calls_vary);
    if (call.fault || !MayChangeKeys(call) || !is_omitted) continue;
    call.fault = Fault{FaultKind::kLostRequest};
    passed.calls.resize(static_cast<std::size_t>(&call - passed.calls.data()) + 1);
    return sites.AimedFaults(passed);
  }
  return {};
}

// Other threads of a stopped sender may time out, even if the paused write does not.
bool HasStoppedCallFailed(const RunRecord& run) {
  return std::ranges::any_of(run.calls, [&run](const CallRecord& call) {
    const RunTime waited = call.released_at.value_or(run.length) - call.at;
    return call.is_stopped && !call.is_minor &&
           (call.is_lost || (call.timeout.count() > 0 && waited > call.timeout));
  });
}

}  // namespace

// A relay notices that a client has left only when the hold ends, which may be after the run.
SeenError ErrorSeenAt(const RunRecord& run, const CallRecord& call) {
  if (!call.fault || IsCrash(call.fault->kind)) return SeenError::kNo;
  if (call.kind == CallKind::kWatchMessage)
    return call.is_cut || (call.is_dropped && call.released_at) ? SeenError::kYes : SeenError::kNo;
  if (call.stops_sender && HasStoppedCallFailed(run)) return SeenError::kYes;
  const RunTime held_until = call.released_at.value_or(run.length) + MishapOf(call).reply_delay;
  const RunTime waited = std::min(held_until, run.length) - call.at;
  if (call.is_lost || call.is_cut || (call.timeout.count() > 0 && waited > call.timeout) ||
      call.answer.status == Answer::Status::kLeaseEnded ||
      call.answer.status == Answer::Status::kCompacted) {
    return SeenError::kYes;
  }
  const bool is_held = call.was_held || MishapOf(call).reply_delay.count() > 0;
  return is_held && held_until >= run.length ? SeenError::kPerhaps : SeenError::kNo;
}

Sequel SequelOf(const RunRecord& run, const CallRecord& failed,
                std::span<const RunRecord> plain_runs, const RunRecord& base,
                const testing::internal::Sites& sites) {
  const UsualCalls usual(plain_runs, base, sites);
  const Evidence evidence(run, failed);
  const RunRecord& passed = base.calls.empty() && !plain_runs.empty() ? plain_runs.front() : base;
  return {.goes_on = HasExtraCall(run, evidence, usual) || WatchesAfterFailedRead(evidence) ||
                     WaitsForBrokenWatch(run, evidence, usual),
          .with_other_data = SitesWithOtherData(run, failed, usual),
          .at_omitted_write = AimAtOmittedWrite(run, failed, passed, usual, sites)};
}

}  // namespace quorate::tools::app_test
