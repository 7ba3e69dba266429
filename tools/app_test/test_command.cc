// quorate test: runs a program under the faults that the manual allows.
#include <iostream>
#include <memory>
#include <stdexcept>

#include "client/common/address.h"
#include "tools/app_test/verdict_report.h"
#include "tools/common/command.h"
#include "tools/common/output.h"
#include "tools/common/status_line.h"

namespace quorate::tools {
namespace app_test {
namespace {

using testing::internal::FaultKind;

constexpr const char* kDefaultTimeout = "1m";
// By verdict. Exit code 2 remains a usage error.
constexpr std::array kVerdictCodes = {0, 1, 3, 4};

struct TestArguments {
  std::vector<std::string> command;
  std::string seeds = "20";
  std::string faults;
  std::string replay;
  std::string setup;
  std::string timeout = kDefaultTimeout;

  std::vector<std::string> ForReplay() const {
    std::vector<std::string> words;
    if (!setup.empty()) words = {"--setup", setup};
    if (timeout != kDefaultTimeout) words.insert(words.end(), {"--timeout", timeout});
    words.emplace_back("--");
    words.insert(words.end(), command.begin(), command.end());
    return words;
  }
};

Parsed<std::pair<std::uint64_t, std::uint64_t>> ParseSeeds(std::string_view text) {
  const std::size_t dots = text.find("..");
  const bool is_range = dots != std::string_view::npos;
  const auto first = is_range ? ParseNumber<std::uint32_t>(text.substr(0, dots)) : 1;
  const auto last = ParseNumber<std::uint32_t>(is_range ? text.substr(dots + 2) : text);
  if (first && last && *first >= 1 && *first <= *last) return std::pair(*first, *last);
  return tl::make_unexpected(Quoted(text) +
                             " is neither a number of seeds nor a range such as 21..200");
}

// An empty text means all kinds.
Parsed<std::vector<FaultKind>> ParseKinds(std::string_view text) {
  testing::internal::FaultCounts named;
  named.numbers.fill(text.empty() ? 1 : 0);
  if (text.empty()) return named.NonZero();
  for (const std::string_view name : SplitList(text)) {
    const Parsed<FaultKind> kind = ParseFaultKind(name);
    if (!kind) return tl::make_unexpected(kind.error());
    named[*kind] = 1;
  }
  return named.NonZero();
}

template <typename Parse>
auto ErrorOf(Parse parse) {
  return [parse](const std::string& text) {
    const auto parsed = parse(text);
    return parsed ? std::string() : parsed.error();
  };
}

SearchResult RunSearch(const Settings& settings, Interrupt& interrupt,
                       const TestArguments& arguments) {
  const TrialOptions options{.command = arguments.command,
                             .setup = arguments.setup,
                             .timeout = *ParseDuration(arguments.timeout),
                             .cancelled = [&interrupt] { return interrupt.raised(); }};
  const auto run = [&](const testing::internal::FaultPlan& plan) {
    Trial trial = RunTrial(options, plan);
    if (interrupt.raised()) throw std::runtime_error("interrupted");
    return trial;
  };
  StatusLine line(settings.verbose);
  Search search(run, [&line](const std::string& progress) { line.Show(progress); });
  if (!arguments.replay.empty()) return search.Replay(*ParseFaults(arguments.replay));
  const auto [first, last] = *ParseSeeds(arguments.seeds);
  return search.TrySeeds(first, last, *ParseKinds(arguments.faults));
}

ExitCode TestProgram(const Settings& settings, Interrupt& interrupt,
                     const TestArguments& arguments) {
  interrupt.SetHandler([] {});  // The run in progress ends its processes first.
  try {
    const SearchResult result = RunSearch(settings, interrupt, arguments);
    if (settings.json) {
      PrintJson(VerdictToJson(result, arguments.ForReplay()));
    } else {
      std::cout << FormatVerdict(result, arguments.ForReplay());
    }
    return static_cast<ExitCode>(kVerdictCodes.at(static_cast<std::size_t>(result.verdict)));
  } catch (const std::runtime_error& error) {
    if (interrupt.raised()) return kExitInterrupted;
    if (settings.json)
      PrintJson({{"verdict", nullptr}, {"error", {{"message", Escape(error.what())}}}});
    PrintError(error.what());
    return kExitUsage;
  }
}

}  // namespace
}  // namespace app_test

Command AddTest(Syntax app) {
  using app_test::ErrorOf;
  auto arguments = std::make_shared<app_test::TestArguments>();
  Syntax test = app.Subcommand("test", "Find consistency bugs in your own program");
  test.Option("command", arguments->command, "Program to test and its arguments, after --")
      .Required()
      .NotInConfig();
  test.Option("--seeds", arguments->seeds, "Run this many seeds, or a range such as 21..200")
      .Check(ErrorOf(app_test::ParseSeeds), "SEEDS")
      .ShowDefault();
  test.Option("--faults", arguments->faults,
              "Inject only these of stale, lost-reply, lost-request, late, pause, delayed-watch "
              "and broken-watch")
      .Check(ErrorOf(app_test::ParseKinds), "LIST")
      .HiddenWhileEmpty();
  test.Option("--replay", arguments->replay, "Run once with exactly the faults of a failed test")
      .Check(ErrorOf(app_test::ParseFaults), "FAULTS")
      .NotInConfig();
  test.Option("--setup", arguments->setup, "Run this shell command before each run, without faults")
      .NotInConfig();
  test.Option("--timeout", arguments->timeout, "Count a run that takes longer as hung, and end it")
      .Duration(std::chrono::milliseconds(100), kLongest)
      .ShowDefault();
  test.Footer(
      "Each run gets a new throwaway node, which needs quorated. Its addresses are in\n"
      "QUORATE_ENDPOINTS, QUORATE_HTTP and ETCDCTL_ENDPOINTS. The program must check its own "
      "results,\n"
      "and exit with 0 if they are right, or with 75 if it gave up after a permitted error.\n"
      "Exit codes: 0 passed, 1 failed, 2 the test cannot run, 3 fails even without faults,\n"
      "4 inconclusive, because no run passed with a fault.\n"
      "Examples:\n"
      "  quorate test -- ./shop_test\n"
      "  quorate test --seeds 200 --setup 'quorate import stock.csv' -- python3 test_shop.py\n"
      "  quorate test --faults stale,pause --json -- ./deploy.sh");
  return {.syntax = test, .run = [arguments](const Settings& settings, Interrupt& interrupt) {
            return app_test::TestProgram(settings, interrupt, *arguments);
          }};
}

}  // namespace quorate::tools
