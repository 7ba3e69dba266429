#include "tools/app_test/verdict_report.h"

#include <array>
#include <sstream>

#include "client/common/address.h"
#include "client/testing/faults/report.h"
#include "src/format/escape.h"

namespace quorate::tools::app_test {
namespace {

using testing::internal::CallRecord;
using testing::internal::Fault;
using testing::internal::FaultKind;
using testing::internal::TextOf;

std::string Counted(std::uint64_t number, const std::string& noun) {
  return std::to_string(number) + " " + noun + (number == 1 ? "" : "s");
}

std::string QuoteForShell(const std::string& word) {
  constexpr std::string_view kPlain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=:,./@%";
  if (!word.empty() && word.find_first_not_of(kPlain) == std::string::npos) return word;
  std::string quoted = "'";
  for (const char c : word) quoted += c == '\'' ? "'\\''" : std::string(1, c);
  return quoted + "'";
}

std::string ReplayCommand(const SearchResult& result, const std::vector<std::string>& arguments) {
  std::string faults;
  for (const Fault& fault : result.failure.run.Faults()) {
    faults.append(faults.empty() ? "" : ",").append(TextOf(fault.kind).name);
    faults += ":" + std::to_string(fault.call) + "." + std::to_string(fault.variant);
  }
  std::string command = "quorate test --replay " + faults;
  for (const std::string& argument : arguments) command += " " + QuoteForShell(argument);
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

std::string FormatFailure(const SearchResult& result, const std::vector<std::string>& arguments) {
  std::string text = "FAILED with " + Counted(result.failure.run.Faults().size(), "fault");
  if (result.seed != 0) {
    text += " (seed " + std::to_string(result.seed) + " had " +
            std::to_string(result.faults_before_shrinking) + ", and shrinking took " +
            Counted(static_cast<std::uint64_t>(result.shrinking_runs), "run") + ")";
  }
  text += "\n\n" + FormatRun(result.failure.run) + FormatOutput(result.failure.end);
  text += "\nReplay: " + ReplayCommand(result, arguments) + "\n";
  if (!result.reproduced) text += "The failure depends on timing too, so a replay may pass.\n";
  return text;
}

std::string FormatCounts(const SearchResult& result) {
  std::string faults;
  for (const FaultKind kind : result.injected.NonZero()) {
    faults.append(faults.empty() ? "Faults: " : ", ").append(std::to_string(result.injected[kind]));
    faults.append(" ").append(TextOf(kind).name);
  }
  std::string text = Counted(result.passed, "run") + " passed with faults";
  if (result.gave_up > 0) text += ", " + std::to_string(result.gave_up) + " gave up";
  if (result.without_faults > 0)
    text += ", " + std::to_string(result.without_faults) + " had no fault";
  return text + ".\n" + faults + (faults.empty() ? "" : ".\n");
}

Json CallToJson(const CallRecord& call) {
  Json json{{"seconds", std::chrono::duration<double>(call.at).count()},
            {"client", call.text.client},
            {"call", Describe(call.text)},
            {"result", call.result},
            {"fault", nullptr}};
  if (!call.fault) return json;
  const testing::internal::FaultText& text = TextOf(call.fault->kind);
  json["fault"] = {{"kind", text.name}, {"why_allowed", text.why_allowed}, {"fix", text.usual_fix}};
  return json;
}

}  // namespace

Parsed<FaultKind> ParseFaultKind(std::string_view name) {
  std::string names;
  for (std::size_t number = 0; number < testing::internal::kFaultKinds; ++number) {
    const auto kind = static_cast<FaultKind>(number);
    if (TextOf(kind).name == name) return kind;
    names.append(names.empty() ? "" : ", ").append(TextOf(kind).name);
  }
  return tl::make_unexpected(Quoted(name) + " is not one of " + names);
}

Parsed<std::vector<Fault>> ParseFaults(std::string_view text) {
  std::vector<Fault> faults;
  for (const std::string_view one : SplitList(text)) {
    const std::size_t colon = one.find(':');
    const std::size_t dot = one.rfind('.');
    const Parsed<FaultKind> kind = ParseFaultKind(one.substr(0, colon));
    const auto call = ParseNumber<std::uint32_t>(one.substr(colon + 1, dot - colon - 1));
    const auto variant = ParseNumber<std::uint32_t>(one.substr(dot + 1));
    if (!kind || !call || !variant) {
      return tl::make_unexpected(Quoted(one) +
                                 " is not a fault: copy the command from a failed test");
    }
    faults.push_back({*kind, *call, *variant});
  }
  return faults;
}

std::string FormatVerdict(const SearchResult& result, const std::vector<std::string>& arguments) {
  if (result.verdict == Verdict::kPassed) return "PASSED: " + FormatCounts(result);
  if (result.verdict == Verdict::kFailed) return FormatFailure(result, arguments);
  if (result.verdict == Verdict::kFailsWithoutFaults) {
    return "FAILS WITHOUT FAULTS\n\n" + FormatRun(result.failure.run) +
           FormatOutput(result.failure.end);
  }
  if (result.gave_up > 0) return "INCONCLUSIVE: " + FormatCounts(result);
  return "INCONCLUSIVE: no fault applied to any call. The program must use the address in "
         "QUORATE_ENDPOINTS, QUORATE_HTTP or ETCDCTL_ENDPOINTS, without TLS.\n";
}

Json VerdictToJson(const SearchResult& result, const std::vector<std::string>& arguments) {
  constexpr std::array kNames = {"passed", "failed", "fails_without_faults", "inconclusive"};
  Json json{{"verdict", kNames.at(static_cast<std::size_t>(result.verdict))},
            {"runs",
             {{"passed", result.passed},
              {"gave_up", result.gave_up},
              {"without_faults", result.without_faults}}},
            {"faults", Json::object()},
            {"failure", nullptr}};
  for (const FaultKind kind : result.injected.NonZero()) {
    json["faults"][std::string(TextOf(kind).name)] = result.injected[kind];
  }
  if (result.verdict == Verdict::kPassed || result.verdict == Verdict::kInconclusive) return json;
  const ProgramEnd& end = result.failure.end;
  Json& failure = json["failure"];
  failure["seed"] = result.seed == 0 ? Json() : Json(result.seed);
  failure["exit_code"] = end.kind == ProgramEnd::Kind::kExited ? Json(end.code) : Json();
  failure["signal"] = end.kind == ProgramEnd::Kind::kSignalled ? Json(end.code) : Json();
  failure["hung"] = end.kind == ProgramEnd::Kind::kHung;
  AddBytes(failure, "output", end.output);
  failure["calls"] = Json::array();
  for (const CallRecord* call : SelectCalls(result.failure.run)) {
    if (call != nullptr) failure["calls"].push_back(CallToJson(*call));
  }
  failure["reproduced"] = result.reproduced;
  failure["replay"] =
      result.verdict == Verdict::kFailed ? Json(ReplayCommand(result, arguments)) : Json();
  return json;
}

}  // namespace quorate::tools::app_test
