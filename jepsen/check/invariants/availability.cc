// Strong reads are served whenever a majority has been left alone for long enough, however many
// faults there are; and nothing fails while all is well.
#include <algorithm>
#include <limits>
#include <set>
#include <string>

#include "jepsen/check/invariants/calm.h"
#include "jepsen/check/invariants/error_tally.h"
#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/invariants/index.h"
#include "jepsen/check/history/sentence.h"
#include "jepsen/check/invariants/white_box.h"

namespace quorate::check {
namespace {

constexpr std::string_view kAvailability = "availability";
constexpr std::string_view kInTime = "in time";

void CheckErrorsInCalm(const History& history, const WhiteBoxOptions& options, Findings& findings,
                       Report& report) {
  const Time limit = options.availability_limit_us;
  const Calm calm(history, limit);
  ErrorTally tally(history);
  for (Position i = 0; i < history.operations.size(); ++i) {
    const Operation& op = history.operations[i];
    if (!WaitsForService(op)) continue;
    const Time ended = op.returned == kNever ? op.invoked : op.returned;
    if (!calm.Covers(op.invoked, ended)) continue;
    // What never got an answer may have been hit by a fault that came right after.
    if (op.returned == kNever && !calm.Covers(op.invoked, op.invoked + limit)) continue;
    tally.Add(i);
  }
  const std::string found = std::to_string(tally.errors()) + " of " +
                            std::to_string(tally.operations()) +
                            " operations failed while no fault was active";
  findings.Row(kAvailability).detail = found;
  report.operations_without_fault = tally.operations();
  if (!tally.Exceeds(options.healthy_error_rate)) return;
  findings.Violated(kAvailability, {tally.example()}, [&] {
    return found + ", e.g. " + tally.DescribeExample();
  }, kErrorsWithoutFault);
}

// From a read that was tried until the next that was served, by whomever.
struct Outage {
  Time from = 0;
  Time until = kNever;
};

class StrongReads {
 public:
  StrongReads(const Index& index, Time limit, Findings& findings)
      : index_(index), history_(index.history()), limit_(limit), findings_(findings) {
    for (const Position at : index.by_invocation()) {
      const Operation& op = index.operation(at);
      if (!op.is_read() || op.level != Level::kStrong || op.on_unmet == OnUnmet::kServe) continue;
      if (op.is_local_read()) continue;  // it shows no majority
      tried_.push_back(at);
      if (op.ok()) served_.push_back(op.returned);
    }
    std::sort(served_.begin(), served_.end());
  }

  void Check(Report& report) {
    report.availability_limit_us = limit_;
    FindOutages();
    for (const Fault& fault : history_.faults) {
      if (!fault.nodes.empty()) report.availability.push_back(Judge(fault));
    }
    std::stable_sort(report.availability.begin(), report.availability.end(),
                     [](const Availability& a, const Availability& b) { return a.at < b.at; });
    CheckerResult& row = findings_.Row(kAvailability);
    row.checked += report.availability.size();
    if (!report.availability.empty()) row.detail += "; " + InShort(report.availability);
  }

 private:
  const Operation& Op(Position position) const { return index_.operation(position); }

  // Each one once, whatever faults began or ended meanwhile.
  void FindOutages() {
    Time over = std::numeric_limits<Time>::min();
    for (const Position at : tried_) {
      const Time from = Op(at).invoked;
      if (from < over) continue;
      const auto next = std::lower_bound(served_.begin(), served_.end(), from);
      const Time until = next == served_.end() ? kNever : *next;
      if (until <= from + limit_ || !HadToBeServed(at)) continue;
      outages_.push_back({from, until});
      over = until;
      findings_.Violated(kAvailability, {at}, [&] { return Sentence(at, until); });
    }
  }

  // Whether from then on a majority was left alone for as long as it may take, while clients went
  // on asking.
  bool HadToBeServed(Position at) const {
    const Time from = Op(at).invoked;
    const std::vector<const Fault*> faults = FaultsIn(from, from + limit_);
    std::set<std::uint32_t> touched;
    for (const Fault* fault : faults) touched.insert(fault->nodes.begin(), fault->nodes.end());
    if (touched.size() * 2 >= history_.nodes || touched.contains(Op(at).node)) return false;
    if (HitTogether(faults)) return false;
    if (Op(tried_.back()).invoked < from + limit_) return false;  // the history ends before
    return std::any_of(TriedFrom(from + limit_ / 2), TriedFrom(from + limit_),
                       [&](Position later) { return !touched.contains(Op(later).node); });
  }

  std::vector<const Fault*> FaultsIn(Time from, Time to) const {
    std::vector<const Fault*> faults;
    for (const Fault& fault : history_.faults) {
      if (fault.at <= to && fault.until > from) faults.push_back(&fault);
    }
    return faults;
  }

  // Whether two of them touched one node at a time. It may have been the bridge between the others.
  static bool HitTogether(const std::vector<const Fault*>& faults) {
    const auto together = [](const Fault* a, const Fault* b) {
      return a != b && a->at < b->until && b->at < a->until &&
             std::find_first_of(a->nodes.begin(), a->nodes.end(), b->nodes.begin(),
                                b->nodes.end()) != a->nodes.end();
    };
    return std::any_of(faults.begin(), faults.end(), [&](const Fault* a) {
      return std::any_of(faults.begin(), faults.end(),
                         [&](const Fault* b) { return together(a, b); });
    });
  }

  std::vector<Position>::const_iterator TriedFrom(Time time) const {
    return std::lower_bound(tried_.begin(), tried_.end(), time,
                            [&](Position at, Time from) { return Op(at).invoked < from; });
  }

  std::string Sentence(Position at, Time until) const {
    const Time from = Op(at).invoked;
    return LastChange(from) + "no strong read was served for " +
           (until == kNever ? "the rest of the test" : Duration(until - from)) + ", starting with " +
           Called(history_, Op(at)) + " although a majority was healthy. The limit is " +
           Duration(limit_);
  }

  // The fault that began or ended last before that moment.
  std::string LastChange(Time moment) const {
    Time last = std::numeric_limits<Time>::min();
    std::string text;
    const auto consider = [&](Time at, const std::string& what) {
      if (at > moment || at < last) return;
      last = at;
      text = "after " + what + " at " + Duration(at) + ' ';
    };
    for (const Fault& fault : history_.faults) {
      if (fault.nodes.empty()) continue;
      consider(fault.at, fault.name);
      consider(fault.until, "the end of " + fault.name);
    }
    return text;
  }

  Availability Judge(const Fault& fault) const {
    const Time from = std::max(fault.at, fault.since);
    const Time served = ServedAfter(from);
    Availability result{fault.name, fault.id, fault.at, served == kNever ? -1 : served - from, {}};
    const bool missed = std::any_of(outages_.begin(), outages_.end(), [&](const Outage& outage) {
      return outage.from < served && outage.until > from;
    });
    if (served != kNever && served <= from + limit_) {
      result.judgement = kInTime;
    } else if (missed) {
      result.judgement = kTooLate;
    } else if (served != kNever && served >= fault.until && served - limit_ <= fault.until) {
      result.judgement.append(kInTime).append(" after its end");
    } else {
      result.judgement =
          "not judged: no healthy majority, or too few strong reads were tried";
    }
    return result;
  }

  std::string InShort(const std::vector<Availability>& faults) const {
    if (tried_.empty()) return "no strong reads were tried after faults";
    std::size_t in_time = 0;
    Time longest = 0;
    for (const Availability& fault : faults) {
      if (fault.judgement != kInTime) continue;
      ++in_time;
      longest = std::max(longest, fault.served_after_us);
    }
    return "strong reads resumed within " + Duration(limit_) + " of the start of " +
           std::to_string(in_time) + " of " + std::to_string(faults.size()) + " faults" +
           (in_time > 0 ? " (the slowest of these took " + Duration(longest) + ")" : "");
  }

  // When the first strong read returned that was asked from then on.
  Time ServedAfter(Time from) const {
    Time served = kNever;
    for (auto at = TriedFrom(from); at != tried_.end() && Op(*at).invoked < served; ++at) {
      if (Op(*at).ok()) served = std::min(served, Op(*at).returned);
    }
    return served;
  }

  const Index& index_;
  const History& history_;
  const Time limit_;
  Findings& findings_;
  std::vector<Position> tried_;  // strong reads, by invocation
  std::vector<Time> served_;     // when some returned, ascending
  std::vector<Outage> outages_;
};

}  // namespace

void CheckAvailability(const Index& index, const WhiteBoxOptions& options, Findings& findings,
                       Report& report) {
  const Timed timed(findings, kAvailability);
  CheckErrorsInCalm(index.history(), options, findings, report);
  StrongReads(index, options.availability_limit_us, findings).Check(report);
}

}  // namespace quorate::check
