#include "client/testing/faults/call_log.h"

#include <algorithm>

#include "client/common/fnv.h"

namespace quorate::testing::internal {
namespace {

// These three limit the memory of a long run.
constexpr std::size_t kMaxRecordedCalls = 100'000;
constexpr std::size_t kMaxSiteKeyBytes = 256;
constexpr std::size_t kMaxLongLeases = 100;

// Long numbers, such as UUIDs, times and lease IDs, differ between runs.
std::string WithoutLongNumbers(std::string_view key) {
  constexpr std::size_t kMaxDigits = 4;
  std::string rest;
  while (!key.empty()) {
    const std::string_view number = key.substr(0, key.find_first_not_of("0123456789abcdefABCDEF-"));
    if (number.size() <= kMaxDigits) rest += number;
    rest += key.substr(number.size(), 1);
    key.remove_prefix(std::min(number.size() + 1, key.size()));
  }
  return rest;
}

// Such as "txn/if-del-put". The steps are sorted, because their order may depend on the data.
std::string OperationOfSite(const CallText& text) {
  if (text.operation != "txn" && text.operation != "Txn") return text.operation;
  std::vector<std::string> steps = text.facts.steps;
  std::ranges::sort(steps, {},
                    [](const std::string& step) { return std::pair(step != "if", step); });
  std::string operation = text.operation;
  for (const std::string& step : steps)
    operation.append(&step == steps.data() ? "/" : "-").append(step);
  return operation;
}

}  // namespace

std::vector<Fault> RunRecord::Faults() const {
  std::vector<Fault> faults;
  for (const CallRecord& call : calls) {
    if (call.fault) faults.push_back(*call.fault);
  }
  return faults;
}

RunRecord CallLog::Record() const {
  RunRecord run{.calls = {},
                .candidates = candidates_,
                .long_leases = long_leases_,
                .longest_lease = longest_lease_,
                .length = Elapsed()};
  for (const std::shared_ptr<CallRecord>& call : calls_) run.calls.push_back(*call);
  return run;
}

std::shared_ptr<CallRecord> CallLog::AddUncounted(const CallText& text) {
  if (calls_.size() >= 2 * kMaxRecordedCalls) {
    const auto recent = calls_.end() - kMaxRecordedCalls;
    calls_.erase(
        std::remove_if(calls_.begin(), recent, [](const auto& one) { return !one->fault; }),
        recent);
  }
  CallRecord call{.number = calls_.empty() ? 1 : calls_.back()->number + 1,
                  .at = Elapsed(),
                  .text = text,
                  .is_minor = true};
  call.text.key = Printable(text.key);
  return calls_.emplace_back(std::make_shared<CallRecord>(std::move(call)));
}

std::shared_ptr<CallRecord> CallLog::Add(const CallText& text, bool is_minor) {
  const std::uint64_t name = Fnv1a64(text.operation + ' ' + WithoutLongNumbers(text.key));
  std::shared_ptr<CallRecord> call = AddUncounted(text);
  call->is_minor = is_minor;
  call->site = {OperationOfSite(text), text.key.substr(0, kMaxSiteKeyBytes)};
  call->hash = Fnv1a32(std::to_string(name) + '#' + std::to_string(++counts_[name]));
  return call;
}

bool CallLog::Offer(CallRecord& call, Candidate candidate, bool to_seeds) {
  call.candidates.push_back(candidate);
  std::optional<Fault> chosen;
  if (to_seeds) chosen = plan_.Choose(candidate.kind, call.hash, ++candidates_[candidate.kind]);
  for (std::size_t at = 0; at < counts_at_sites_.size(); ++at) {
    const Fault& fault = plan_.listed()[at];
    if (!fault.site || Candidate::Of(fault) != candidate || !fault.site->Covers(call.site))
      continue;
    if (++counts_at_sites_[at] == fault.call) chosen = fault;
  }
  if (call.fault || !chosen) return false;
  call.fault = std::move(chosen);
  call.holder = candidate.holder;
  return true;
}

void CallLog::AddShortLease(Clock::duration time_left) {
  longest_lease_ = std::max(longest_lease_, time_left);
}

void CallLog::AddLongLease(const std::string& key, Clock::duration time_left) {
  if (long_leases_.size() == kMaxLongLeases) return;
  if (std::ranges::count(long_leases_, key, &LongLease::key) > 0) return;
  long_leases_.push_back({key, std::chrono::ceil<std::chrono::seconds>(time_left)});
}

}  // namespace quorate::testing::internal
