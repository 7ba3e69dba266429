#include "tools/app_test/verdict_report.h"

#include <algorithm>
#include <array>
#include <format>
#include <map>
#include <set>
#include <span>
#include <sstream>

#include "client/common/quantity.h"
#include "client/common/shell_word.h"
#include "client/common/utf8.h"
#include "client/testing/faults/notation.h"
#include "client/testing/faults/replay.h"
#include "client/testing/faults/report.h"
#include "src/format/escape.h"

namespace quorate::tools::app_test {
namespace {

using testing::internal::Counted;
using testing::internal::RunReport;
using testing::internal::TextOf;

// Programs split the replay command with parsers that run no printf, so that form is used only for
// the bytes that JSON cannot carry.
std::string ReplayWord(const std::string& word) {
  return FindInvalidUtf8(word) == std::string::npos ? LiteralShellWord(word) : ShellWord(word);
}

std::string ReplayCommand(const Failure& failure, const std::vector<std::string>& arguments) {
  std::string command = "quorate test --replay " + ReplayWord(FormatReplay(failure.faults));
  for (const std::string& argument : arguments) command += " " + ReplayWord(argument);
  return command;
}

// The program's text must not control the terminal.
std::string FormatOutput(const ProgramEnd& end) {
  std::string text = "\nThe program " + end.Describe();
  text += end.output.empty() ? ".\n" : ". The end of its output:\n";
  std::istringstream lines(end.output);
  for (std::string line; std::getline(lines, line);) text += "  " + Escape(line) + "\n";
  return text;
}

std::string FormatFiles(const Failure& failure) {
  std::string text;
  if (!failure.trace_file.empty()) text += "Whole trace:  " + Escape(failure.trace_file) + "\n";
  if (!failure.output_file.empty()) text += "Whole output: " + Escape(failure.output_file) + "\n";
  return text.empty() ? "" : "\n" + text;
}

std::string FormatList(const std::string& title, std::span<const std::string> items) {
  constexpr std::size_t kMaxShown = 12;  // half of a small terminal
  if (items.empty()) return "";
  std::string text = title + ":\n";
  for (const std::string& item : items.first(std::min(items.size(), kMaxShown))) {
    text += "  " + item + "\n";
  }
  if (items.size() <= kMaxShown) return text;
  return text + "  and " + std::to_string(items.size() - kMaxShown) + " more, which --json lists\n";
}

std::string FormatConfirmation(const Failure& failure) {
  const Confirmation& runs = failure.confirmation;
  if (runs.with_faults == 0)
    return failure.reproduced ? "" : "Not confirmed: the search ended first.\n";
  std::string text = failure.WasRepeated() ? "Repeated" : "Not confirmed";
  if (failure.reproduced) text = "Confirmed";
  text += ": the program failed in " + std::to_string(runs.failed_again) + " of " +
          std::to_string(runs.with_faults) + " replays, and in 0 of " +
          std::to_string(runs.without_faults) + " runs without faults.\n";
  if (runs.failed_again == runs.with_faults) return text;
  return text + (failure.reproduced
                     ? "The failure depends on timing too, so a replay may pass.\n"
                     : "The program is flaky, and the faults may not be the cause.\n");
}

std::string FormatFailure(const Failure& failure, bool is_flaky,
                          const std::vector<std::string>& arguments) {
  const std::string run = "\n\n" + FormatRun(failure.trial.run) + FormatOutput(failure.trial.end) +
                          FormatFiles(failure);
  if (failure.faults.empty()) {
    return (is_flaky ? "FAILS WITHOUT FAULTS in some runs: the program is FLAKY"
                     : "FAILS WITHOUT FAULTS") +
           run;
  }
  std::string text = (failure.WasRepeated() ? "FAILED with " : "UNCONFIRMED failure with ") +
                     Counted(failure.faults.size(), "fault");
  if (failure.seed != 0) {
    text += " (seed " + std::to_string(failure.seed) + " had " +
            std::to_string(failure.faults_before_shrinking) + ", and shrinking took " +
            Counted(static_cast<std::uint64_t>(failure.shrinking_runs), "run") + ")";
  } else if (!failure.causes.empty()) {
    text += " (" + failure.causes.front() + ")";
  }
  if (failure.is_unhandled_error) {
    text +=
        "\nThis looks like an unhandled connection error. Handle it, or exit with 75 to give up.";
  }
  text +=
      run + "\nReplay: " + ReplayCommand(failure, arguments) + "\n" + FormatConfirmation(failure);
  if (failure.causes.empty()) return text;
  return text + FormatList("The program fails alike with", std::span(failure.causes).subspan(1));
}

// Such as "3 slow, 1 late".
std::string FormatKinds(const FaultCounts& counts) {
  std::string text;
  for (const FaultKind kind : counts.NonZero()) {
    text.append(text.empty() ? "" : ", ").append(std::to_string(counts[kind]));
    text.append(" ").append(TextOf(kind).name);
  }
  return text;
}

std::string NameOfSite(const Fault& fault) {
  if (!fault.site) return "";
  return fault.site->operation + (fault.site->key.empty() ? "" : " ") + Escape(fault.site->key);
}

// Returns one line for each site.
std::vector<std::string> ListBySite(const std::vector<UntriedFault>& faults) {
  std::vector<std::string> lines;
  std::map<std::string, std::size_t> line_of_site;
  for (const auto& [fault, after, is_library] : faults) {
    const auto [site, is_new] = line_of_site.emplace(
        NameOfSite(fault) + (after ? ", after " + Describe(*after) : ""), lines.size());
    if (is_new) lines.push_back(site->first);
    lines[site->second].append(is_new ? ": " : ", ").append(TextOf(fault.kind).name);
  }
  return lines;
}

std::map<std::string, FaultCounts> GiveUpsBySite(const SearchResult& result) {
  std::map<std::string, FaultCounts> sites;
  for (const Fault& fault : result.gave_up_at) ++sites[NameOfSite(fault)][FamilyOf(fault.kind)];
  return sites;
}

std::string FormatGiveUps(const SearchResult& result) {
  std::vector<std::string> lines;
  for (const auto& [site, runs] : GiveUpsBySite(result))
    lines.push_back(site + ": " + FormatKinds(runs));
  std::string text = FormatList("Runs that gave up, and checked nothing", lines);
  if (result.stopped == 0) return text;
  return text + "If the program should handle every error, use --ci=false.\n";
}

std::string FormatFreshReads(const SearchResult& result) {
  if (result.fresh_reads.empty()) return "";
  std::vector<std::string> sites;
  sites.reserve(result.fresh_reads.size());
  for (const std::string& site : result.fresh_reads) sites.push_back(Escape(site));
  return FormatList("Untested with stale, because the member that answered had seen every write",
                    sites) +
         "Only a read on another connection than the write can be stale.\n";
}

std::string FormatEarlyEnd(const SearchResult& result) {
  if (result.was_interrupted) return "The search was interrupted.\n";
  if (result.has_unknown_sites)
    return "A run made too many calls to record their sites. Test a smaller part at a time.\n";
  if (!result.ran_out_of_time) return "";
  if (!result.needed_budget) return "The search ran out of time. Raise --budget to finish it.\n";
  const std::string text = result.coverage
                               ? "The search ran out of time before each site had its mild shapes. "
                               : "The search ran out of time before its last seed. ";
  if (*result.needed_budget <= std::chrono::hours(1))
    return text + "--budget " + FormatDuration(*result.needed_budget) + " should suffice.\n";
  return text + "That may take " + FormatDuration(*result.needed_budget) +
         ": use --budget 1h, with a part of the tests or of the --faults at a time.\n";
}

std::string SuggestJobs(const SearchResult& result) {
  if (!result.ran_out_of_time || result.jobs > 1) return "";
  return "If runs share no files and need no fixed address, --jobs 4 makes four at a time.\n";
}

std::uint64_t CountHandovers(const SearchResult& result) {
  std::uint64_t handovers = 0;
  for (const auto& [key, holding] : result.holdings) handovers += holding.handovers;
  return handovers;
}

std::string FormatHoldings(const SearchResult& result) {
  if (result.holdings.empty()) return "";
  const auto changed = std::ranges::count_if(
      result.holdings, [](const auto& one) { return one.second.handovers > 0; });
  std::vector<std::string> unpaused;
  unpaused.reserve(result.unpaused_holders.size());
  for (const std::string& key : result.unpaused_holders) unpaused.push_back(Escape(key));
  return std::format("Locks, elections and leases: {} of {} changed hands, {} in all runs.\n",
                     changed, result.holdings.size(), Counted(CountHandovers(result), "time")) +
         FormatList("Not tried, because no pause reached the holder", unpaused);
}

std::string FormatOmitted(const Coverage& coverage) {
  std::map<std::string, std::string> names_by_flag;
  for (const auto& [kind, flag] : coverage.omitted) {
    std::string& names = names_by_flag[flag];
    names.append(names.empty() ? "" : ", ").append(TextOf(kind).name);
  }
  std::string text;
  for (const auto& [flag, names] : names_by_flag)
    text.append("Only with ").append(flag).append(": ").append(names).append(".\n");
  return text;
}

FaultCounts ByFamily(const FaultCounts& shapes) {
  FaultCounts families;
  for (const FaultKind kind : shapes.NonZero()) families[FamilyOf(kind)] += shapes[kind];
  return families;
}

Json CountsToJson(const FaultCounts& counts) {
  Json json = Json::object();
  for (const FaultKind kind : counts.NonZero()) json[std::string(TextOf(kind).name)] = counts[kind];
  return json;
}

std::size_t CountUntried(const SearchResult& result) {
  const std::size_t of_sites =
      result.coverage ? result.coverage->total() - result.coverage->tried : 0;
  return of_sites + result.long_leases.size() + result.unpaused_holders.size() +
         result.fresh_reads.size() + result.missed_faults;
}

std::string FormatCoverage(const SearchResult& result) {
  std::string text;
  if (result.coverage && result.coverage->total() > 0) {
    const Coverage& coverage = *result.coverage;
    text =
        "Coverage: " + std::to_string(coverage.tried - coverage.gave_up) + " of " +
        Counted(coverage.tried + CountUntried(result), "fault shape") + " at " +
        Counted(coverage.sites, "call site") +
        (coverage.gave_up == 0
             ? ""
             : ", and " + std::to_string(coverage.gave_up) + " more that gave up") +
        ".\n" +
        FormatList("Not tried, because the search ended first", ListBySite(coverage.not_started)) +
        FormatList("Not tried, because the call did not recur", ListBySite(coverage.not_reached)) +
        FormatOmitted(coverage);
  }
  std::vector<std::string> leases;
  leases.reserve(result.long_leases.size());
  for (const auto& [key, time] : result.long_leases) {
    leases.push_back(Escape(key) + " (" + FormatDuration(time) + ")");
  }
  text += FormatList("Untested leases, which are too long to wait for", leases);
  if (!leases.empty()) {
    text += "Shorten them, or use --faults pause with a --budget of " +
            std::to_string(kPausesPerBudget) +
            " times their length.\n--faults revoked ends them early instead.\n";
  }
  return text + FormatHoldings(result) + FormatFreshReads(result) + FormatGiveUps(result) +
         FormatEarlyEnd(result) + SuggestJobs(result);
}

std::string DescribeGiveUps(const SearchResult& result) {
  if (result.stopped == 0) return " gave up";
  return " gave up (" + std::to_string(result.stopped) + " by failing at the injected error)";
}

std::string FormatCounts(const SearchResult& result) {
  const std::string faults = FormatKinds(ByFamily(result.injected));
  std::string text = Counted(result.passed, "run") + " passed with faults";
  if (result.gave_up > 0) text += ", " + std::to_string(result.gave_up) + DescribeGiveUps(result);
  if (result.without_faults > 0)
    text += ", " + std::to_string(result.without_faults) + " had no fault";
  return text + ".\n" + (faults.empty() ? "" : "Faults: " + faults + ".\n");
}

bool IsUnfinished(const SearchResult& result) {
  return result.ran_out_of_time || result.was_interrupted || result.has_unknown_sites;
}

std::string ExplainInconclusive(const SearchResult& result) {
  if (!result.failures.empty()) {
    return Counted(result.failures.size(), "failure") + " that no replay has repeated, and " +
           FormatCounts(result) +
           (result.jobs > 1 ? "The runs may have disturbed each other. Try --jobs 1.\n" : "");
  }
  if (result.gave_up > 0 || IsUnfinished(result)) return FormatCounts(result);
  if (result.saw_calls) return "none of the chosen faults applied to the program's calls.\n";
  return "no call arrived. The program must use the address in QUORATE_ENDPOINTS, QUORATE_HTTP or "
         "ETCDCTL_ENDPOINTS, without TLS. If its address is fixed, pass that as --client-addr, "
         "--http-addr or --etcd-addr.\n";
}

Json CallToJson(const CallRecord& call, const RunReport& report) {
  Json json{
      {"number", call.number},          {"seconds", std::chrono::duration<double>(call.at).count()},
      {"client", call.text.client},     {"call", Describe(call.text)},
      {"result", DescribeResult(call)}, {"fault", nullptr}};
  if (!call.fault) return json;
  const testing::internal::FaultText& text = TextOf(call.fault->kind);
  const testing::internal::FaultExplanation& explanation = report.explanations.at(&call);
  json["fault"] = {{"kind", TextOf(FamilyOf(call.fault->kind)).name},
                   {"shape", text.name},
                   {"effect", explanation.effect},
                   {"why_allowed", text.why_allowed},
                   {"fix", explanation.hint}};
  return json;
}

Json FailureToJson(const Failure& failure, const std::vector<std::string>& arguments) {
  const ProgramEnd& end = failure.trial.end;
  Json json;
  json["seed"] = failure.seed == 0 ? Json() : Json(failure.seed);
  json["exit_code"] = end.kind == ProgramEnd::Kind::kExited ? Json(end.code) : Json();
  json["signal"] = end.kind == ProgramEnd::Kind::kSignalled ? Json(end.code) : Json();
  json["hung"] = end.kind == ProgramEnd::Kind::kHung;
  AddBytes(json, "output", end.output);
  json["calls"] = Json::array();
  const RunReport report = ReportOf(failure.trial.run);
  for (const CallRecord* call : report.calls) json["calls"].push_back(CallToJson(*call, report));
  json["omitted_calls"] = report.omitted_calls;
  json["reproduced"] = failure.reproduced;
  json["unconfirmed"] = !failure.faults.empty() && !failure.WasRepeated();
  json["replay"] = failure.faults.empty() ? Json() : Json(ReplayCommand(failure, arguments));
  json["unhandled_error"] = failure.is_unhandled_error;
  json["sites"] = failure.causes;
  json["looks_given_up"] = failure.looks_given_up;
  json["trace_file"] = failure.trace_file.empty() ? Json() : Json(Escape(failure.trace_file));
  json["output_file"] = failure.output_file.empty() ? Json() : Json(Escape(failure.output_file));
  return json;
}

Json CoverageToJson(const SearchResult& result) {
  if (!result.coverage) return nullptr;
  const Coverage& coverage = *result.coverage;
  Json left = Json::array();
  const auto add = [&left](FaultKind kind, const std::string& site, const char* reason) {
    left.push_back({{"fault", TextOf(FamilyOf(kind)).name}, {"site", site}, {"reason", reason}});
    if (FamilyOf(kind) != kind) left.back()["shape"] = TextOf(kind).name;
  };
  const auto add_each = [&](const std::vector<UntriedFault>& faults, const char* reason) {
    for (const auto& [fault, after, is_library] : faults) {
      add(fault.kind, NameOfSite(fault), reason);
      if (after) left.back()["after"] = Describe(*after);
    }
  };
  add_each(coverage.not_started, result.ran_out_of_time ? "budget" : "stopped");
  add_each(coverage.not_reached, "not_reached");
  for (const std::string& site : result.fresh_reads)
    add(FaultKind::kStale, Escape(site), "one_member");
  for (const auto& [key, time] : result.long_leases)
    add(FaultKind::kPause, Escape(key), "long_lease");
  for (const std::string& key : result.unpaused_holders)
    add(FaultKind::kPause, Escape(key), "no_pause");
  return {{"sites", coverage.sites},
          {"tried", coverage.tried},
          {"total", coverage.tried + left.size()},
          {"left", left}};
}

// What the first line adds to the verdict. Untried faults could not undo a failure.
std::string FormatCaveats(const SearchResult& result) {
  std::string text;
  const std::size_t untried = CountUntried(result);
  const bool has_failed = !result.failures.empty() && result.verdict != Verdict::kInconclusive;
  if (has_failed) {
    if (result.gave_up > 0) text = " " + Counted(result.gave_up, "other run") + " gave up.";
  } else if (untried > 0) {
    text =
        " " + Counted(untried, "fault shape") + (untried == 1 ? " was" : " were") + " not tried.";
  }
  if (!has_failed && !result.holdings.empty() && CountHandovers(result) == 0)
    text += " No lock, election or lease changed hands.";
  return IsUnfinished(result) ? text + " The search is unfinished." : text;
}

std::string FormatResult(const SearchResult& result, const std::vector<std::string>& arguments) {
  const std::string coverage = FormatCoverage(result);
  if (result.verdict == Verdict::kPassed) return "PASSED: " + FormatCounts(result) + coverage;
  if (result.failures.empty()) return "INCONCLUSIVE: " + ExplainInconclusive(result) + coverage;
  std::string text;
  if (result.verdict == Verdict::kInconclusive)
    text = "INCONCLUSIVE: " + ExplainInconclusive(result);
  for (const Failure& failure : result.failures) {
    text.append(text.empty() ? "" : "\n")
        .append(FormatFailure(failure, result.is_flaky, arguments));
  }
  if (result.verdict == Verdict::kFailsWithoutFaults || coverage.empty()) return text;
  return text + "\n" + Counted(result.failures.size(), "distinct failure") + ".\n" + coverage;
}

}  // namespace

std::string FormatVerdict(const SearchResult& result, const std::vector<std::string>& arguments) {
  std::string text = FormatResult(result, arguments);
  const std::string caveats = FormatCaveats(result);
  if (caveats.empty()) return text;
  const std::size_t line_end = text.find('\n');
  return text.insert(line_end, text[line_end - 1] == '.' ? caveats : "." + caveats);
}

Json VerdictToJson(const SearchResult& result, const std::vector<std::string>& arguments) {
  constexpr std::array kNames = {"passed", "failed", "fails_without_faults", "inconclusive"};
  Json json{{"verdict", kNames.at(static_cast<std::size_t>(result.verdict))},
            {"runs",
             {{"passed", result.passed},
              {"gave_up", result.gave_up},
              {"stopped", result.stopped},
              {"without_faults", result.without_faults}}},
            {"faults", CountsToJson(ByFamily(result.injected))},
            {"shapes", CountsToJson(result.injected)},
            {"failure", nullptr},
            {"failures", Json::array()},
            {"flaky", result.is_flaky},
            {"coverage", CoverageToJson(result)},
            {"omitted_faults", Json::array()},
            {"untested_leases", Json::array()},
            {"untested_reads", Json::array()},
            {"handovers", CountHandovers(result)},
            {"holdings", Json::array()},
            {"gave_up", Json::array()},
            {"missed_faults", result.missed_faults},
            {"unfinished", IsUnfinished(result)},
            {"needed_budget",
             result.needed_budget ? Json(FormatDuration(*result.needed_budget)) : Json()}};
  for (const std::string& site : result.fresh_reads) json["untested_reads"].push_back(Escape(site));
  for (const auto& [site, runs] : GiveUpsBySite(result))
    json["gave_up"].push_back({{"site", site}, {"faults", CountsToJson(runs)}});
  const Coverage coverage = result.coverage.value_or(Coverage());
  for (const auto& [kind, flag] : coverage.omitted)
    json["omitted_faults"].push_back({{"name", TextOf(kind).name}, {"flag", flag}});
  for (const auto& [key, time] : result.long_leases) {
    json["untested_leases"].push_back({{"key", Escape(key)}, {"seconds", time.count()}});
  }
  for (const auto& [key, holding] : result.holdings) {
    json["holdings"].push_back(
        {{"key", Escape(key)}, {"handovers", holding.handovers}, {"paused", holding.was_paused}});
  }
  for (const Failure& failure : result.failures)
    json["failures"].push_back(FailureToJson(failure, arguments));
  if (!result.failures.empty()) json["failure"] = json["failures"].front();
  return json;
}

}  // namespace quorate::tools::app_test
