#include "jepsen/check/check.h"

#include <algorithm>
#include <array>

#include "jepsen/check/black_box.h"
#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/invariants/index.h"
#include "jepsen/check/formats/convert.h"
#include "jepsen/check/history/sentence.h"
#include "jepsen/check/invariants/white_box.h"
#include "jepsen/check/isolation/serializability.h"
#include "jepsen/check/other_readings.h"
#include "jepsen/check/unchecked.h"

namespace quorate::check {
namespace {

// Our locks end with their holders' sessions too, and keys with their time: the search knows
// nothing of either, nor of what watchers are told. It has no range reads either.
bool IsSearchable(const History& history) {
  return history.format != Format::kQuorate ||
         (!HasHolders(history.model) && history.model != Model::kExpiry &&
          history.model != Model::kWatch && history.model != Model::kRanges);
}

bool HasIndices(const History& history) {
  return history.format == Format::kQuorate &&
         std::any_of(history.operations.begin(), history.operations.end(), [](const Operation& op) {
           return op.ok() && (op.certificate.index != kAbsent || op.revision != kAbsent);
         });
}

bool LacksIndex(const Operation& op) {
  return op.ok() && op.on_unmet != OnUnmet::kServe && (op.is_read() || IsAnsweredWrite(op)) &&
         ShownIndex(op) == kAbsent;
}

// Whether all that must be linearizable has a place by its index, and a checker by index.
bool IsWhollyIndexed(const History& history) {
  if (!HasValuesByIndex(history.model)) return false;
  return std::none_of(
      history.operations.begin(), history.operations.end(), [&](const Operation& op) {
        const bool compared_somewhere = op.compared_unequal && history.model == Model::kRegister &&
                                        history.failure(op).have == kAbsent;
        // Local reads are not ordered by their indexes.
        return compared_somewhere || op.local ||
               (LacksIndex(op) && (!op.is_read() || op.level == Level::kStrong));
      });
}

WhiteBoxOptions WhiteBoxOptionsFor(const History& history, const CheckOptions& options) {
  const Time limit = options.availability_limit_us;
  return {.availability_limit_us = limit != 0 ? limit : history.recovery,
          .healthy_error_rate = options.healthy_error_rate,
          .max_listed = options.max_listed};
}

// A promise that nothing can be said about is not one that was kept.
void NoteUnchecked(const History& history, const CheckOptions& options, Report& report) {
  std::array<std::uint64_t, 4> lacking{};
  for (const Operation& op : history.operations) {
    if (op.is_read() && LacksIndex(op)) ++lacking[static_cast<std::size_t>(op.level)];
  }
  Findings findings(history, options.max_listed, report);
  if (!HasResults(history)) {
    CheckerResult& row = findings.Row("operations");
    row.verdict = Verdict::kUnknown;
    row.detail = history.operations.empty() ? "the history has no operations to check"
                                            : "no operation succeeded, so no guarantee was tested";
  }
  for (const Level level : {Level::kBounded, Level::kSession, Level::kEventual}) {
    const std::uint64_t count = lacking[static_cast<std::size_t>(level)];
    if (count == 0) continue;
    CheckerResult& row = findings.Row(Name(level));
    if (row.verdict == Verdict::kValid) row.verdict = Verdict::kUnknown;
    row.detail = std::to_string(count) + " reads have no certificate with an index: not checked";
  }
}

void AddCaveats(const std::vector<Caveat>& caveats, Report& report) {
  for (const Caveat& caveat : caveats) {
    std::string where = caveat.first;
    if (caveat.count > 1) where += " and " + std::to_string(caveat.count - 1) + " more";
    report.AddCaveat(std::string(caveat.what), where.empty() ? "" : " (" + where + ')');
  }
}

}  // namespace

bool HasResults(const History& history) {
  return std::ranges::any_of(history.operations, &Operation::ok);
}

Report Check(History& history, const CheckOptions& options) {
  const auto begun = std::chrono::steady_clock::now();
  Report report;
  report.file = history.file;
  report.model = history.model;
  report.external = history.external;
  report.operations = history.operations.size();
  const bool searchable = IsSearchable(history);
  const bool indexed = !searchable || HasIndices(history);
  if (indexed) CheckWhiteBox(history, WhiteBoxOptionsFor(history, options), report);
  if (searchable && (!indexed || options.always_black_box || !IsWhollyIndexed(history))) {
    CheckBlackBox(history, options, report);
  }
  if (history.model == Model::kRanges) {
    CheckSerializability(history, report);
  } else if (!searchable && options.always_black_box) {
    report.AddCaveat("the linearizability search was skipped", ": locks and keys can expire");
  }
  NoteUnchecked(history, options, report);
  AddCaveats(history.caveats, report);
  if (searchable) AddCaveats(FindUncheckedEvidence(history), report);
  NoteOtherReadings(history, options, report);
  if (history.external) report.AddCaveat("only safety was checked", ": the faults are unknown");
  if (history.is_from_harness && history.end == kNever) {
    report.AddCaveat("the history has no \"end\"", ": the test did not finish");
  }
  if (history.format == Format::kEvents) {
    for (Violation& violation : report.violations) violation.at = ElapsedTimeAt(history, violation.at);
  }
  report.check_ms = MillisecondsSince(begun);
  return report;
}

std::variant<Report, ReadError> CheckFile(const std::string& path, const CheckOptions& options,
                                          const std::function<void(const History&)>& seen) {
  const auto begun = std::chrono::steady_clock::now();
  ReadResult read = ReadFile(path, options.read);
  if (auto* error = std::get_if<ReadError>(&read)) return std::move(*error);
  const double read_ms = MillisecondsSince(begun);
  Report report = Check(std::get<History>(read), options);
  report.read_ms = read_ms;
  seen(std::get<History>(read));
  return report;
}

}  // namespace quorate::check
