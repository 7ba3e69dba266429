#include "jepsen/check/invariants/white_box.h"

#include <chrono>

#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/invariants/index.h"

namespace quorate::check {

bool HasValuesByIndex(Model model) {
  switch (model) {
    case Model::kRegister:
    case Model::kAppend:
    case Model::kCounter:
    case Model::kSet:
    case Model::kBank:
    case Model::kLock:
    case Model::kExpiry:
    case Model::kWatch:
    case Model::kElection:
    case Model::kRanges:
      return true;
    default:
      return false;
  }
}

void CheckWhiteBox(const History& history, const WhiteBoxOptions& options, Report& report) {
  Findings findings(history, options.max_listed, report);
  for (const char* name : {"strong", "bounded", "session", "eventual"}) findings.Row(name);
  const auto begun = std::chrono::steady_clock::now();
  Index index(history);
  findings.Row("index").took_ms =
      std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - begun).count();
  findings.Row("index").checked = index.writes().size();
  findings.Row("index").detail = "writes ordered by log index";
  switch (history.model) {
    case Model::kRegister:
      CheckRegisters(index, findings);
      break;
    case Model::kAppend:
    case Model::kCounter:
      CheckSums(index, findings);
      break;
    case Model::kSet:
      CheckSets(index, findings);
      break;
    case Model::kBank:
      CheckBank(index, findings);
      break;
    case Model::kRanges:
      CheckRanges(index, findings);
      break;
    case Model::kLock:
      CheckLock(index, findings);
      CheckFencing(index, findings);
      CheckQueues(index, options, findings);
      break;
    case Model::kElection:
      CheckLock(index, findings);
      CheckFencing(index, findings);
      CheckQueues(index, options, findings);
      CheckObservers(index, findings);
      if (!history.external) CheckLiveness(index, options, findings);
      break;
    case Model::kExpiry:
      CheckExpiry(index, findings);
      break;
    case Model::kWatch:
      CheckWatch(index, findings);
      if (!history.external) CheckLiveness(index, options, findings);
      break;
    default:
      break;
  }
  CheckFreshness(index, findings, report);
  CheckLocalReads(index, findings);
  CheckExactlyOnce(index, findings);
  CheckRollbacks(index, findings);
  CheckCertificates(index, findings);
  CheckRefusals(index, options, findings);
  if (!history.external) CheckAvailability(index, options, findings, report);
  if (history.external || history.other_database) return;
  CheckSickFollower(index, options, findings);
  CheckSlowReads(index, options, findings);
  CheckFailover(index, options, findings);
}

}  // namespace quorate::check
