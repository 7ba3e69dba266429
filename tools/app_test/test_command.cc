// quorate test: runs a program under the faults that the manual allows.
#include <algorithm>
#include <filesystem>
#include <format>
#include <iostream>
#include <memory>
#include <stdexcept>

#include "client/common/address.h"
#include "client/testing/faults/replay.h"
#include "tools/app_test/failure_files.h"
#include "tools/app_test/verdict_report.h"
#include "tools/common/command.h"
#include "tools/common/output.h"
#include "tools/common/status_line.h"

namespace quorate::tools {
namespace app_test {
namespace {

using std::chrono::milliseconds;

constexpr const char* kDefaultTimeout = "1m";
constexpr const char* kDefaultBudget = "5m";
constexpr int kMaxJobs = 64;  // Each has a node.
// By verdict. Exit code 2 remains a usage error.
constexpr std::array kVerdictCodes = {0, 1, 3, 4};

struct TestArguments {
  std::vector<std::string> command;
  std::string seeds;
  std::string faults;
  std::string shapes;
  std::string replay;
  std::string setup;
  std::string timeout = kDefaultTimeout;
  std::string budget;
  std::string client_address;
  std::string http_address;
  std::string etcd_address;
  int jobs = 1;
  bool is_restartable = false;
  bool infers_give_ups = true;

  std::vector<std::string> ForReplay() const {
    std::vector<std::string> words;
    const auto add = [&words](const std::string& flag, const std::string& value) {
      if (!value.empty()) words.insert(words.end(), {flag, value});
    };
    add("--setup", setup);
    if (timeout != kDefaultTimeout) add("--timeout", timeout);
    add("--budget", budget);                            // It decides which leases get a pause.
    if (jobs > 1) add("--jobs", std::to_string(jobs));  // It gives the run its own TMPDIR.
    add("--client-addr", client_address);
    add("--http-addr", http_address);
    add("--etcd-addr", etcd_address);
    if (is_restartable) words.emplace_back("--restartable");
    if (!infers_give_ups) words.emplace_back("--ci=false");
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
  return std::unexpected(Quoted(text) +
                         " is neither a number of seeds nor a range such as 21..200");
}

std::string NamesOfKinds(bool with_shapes) {
  std::string names;
  for (std::size_t kind = 0; kind < testing::internal::kFaultKinds; ++kind) {
    const auto shape = static_cast<FaultKind>(kind);
    if (with_shapes || FamilyOf(shape) == shape)
      names.append(names.empty() ? "" : ", ").append(TextOf(shape).name);
  }
  return names;
}

Parsed<FaultCounts> ParseKinds(std::string_view text) {
  FaultCounts named;
  for (const std::string_view name : SplitList(text)) {
    const std::optional<FaultKind> kind = testing::internal::FaultKindNamed(name);
    if (!kind)
      return std::unexpected(Quoted(name) + " is not one of " + NamesOfKinds(/*with_shapes=*/true));
    named[*kind] = 1;
  }
  return named;
}

Parsed<std::vector<Fault>> ParseFaults(std::string_view text) {
  if (auto faults = testing::internal::ParseReplay(text)) return *std::move(faults);
  return std::unexpected(Quoted(text) + " is not a fault: copy the command from a failed test");
}

// The node has no access control, so other machines must not reach it.
Parsed<std::uint16_t> ParseLoopbackPort(std::string_view text) {
  const Parsed<HostPort> address = ParseHostPort(text);
  if (!address) return std::unexpected(address.error());
  if (address->host == "127.0.0.1" || address->host == "localhost") return address->port;
  return std::unexpected(Quoted(text) + " is not on the loopback address 127.0.0.1");
}

template <typename Parse>
auto ErrorOf(Parse parse) {
  return [parse](const std::string& text) {
    const auto parsed = parse(text);
    return parsed ? std::string() : parsed.error();
  };
}

std::string ErrorOfShapes(const std::string& text) {
  return text == "mild" || text == "all" ? "" : Quoted(text) + " is neither mild nor all";
}

// Not every correct program survives a crash, or the actions of an administrator.
bool IsDefault(FaultKind family, const TestArguments& arguments) {
  using enum FaultKind;
  if (family == kCrash) return arguments.is_restartable;
  if (family == kRevoked || family == kWorkerCrash || family == kCompactedRead) return false;
  return arguments.seeds.empty() ||
         static_cast<std::size_t>(family) < testing::internal::kSeededFaultKinds;
}

std::vector<FaultKind> ChooseKinds(const TestArguments& arguments) {
  const FaultCounts named = *ParseKinds(arguments.faults);
  const bool all_shapes =
      arguments.shapes.empty() ? arguments.seeds.empty() : arguments.shapes == "all";
  std::vector<FaultKind> kinds;
  for (std::size_t number = 0; number < testing::internal::kFaultKinds; ++number) {
    const auto kind = static_cast<FaultKind>(number);
    const FaultKind family = FamilyOf(kind);
    const bool has_family =
        arguments.faults.empty() ? IsDefault(family, arguments) : named[family] != 0;
    if (named[kind] == 0 && (!has_family || (IsHard(kind) && !all_shapes))) continue;
    if (family == FaultKind::kCrash && !arguments.is_restartable) {
      throw std::runtime_error("the fault crash needs --restartable");
    }
    kinds.push_back(kind);
  }
  return kinds;
}

bool NamesFamily(const TestArguments& arguments, FaultKind family) {
  std::vector<FaultKind> named = ParseKinds(arguments.faults)->NonZero();
  const std::vector<Fault> replayed = *ParseFaults(arguments.replay);
  std::ranges::transform(replayed, std::back_inserter(named), &Fault::kind);
  return std::ranges::count(named, family, testing::internal::FamilyOf) > 0;
}

// Seeded runs get a budget and long pauses only on request.
SearchLimits ChooseLimits(const TestArguments& arguments) {
  const auto budget = std::chrono::ceil<milliseconds>(
      *ParseDuration(arguments.budget.empty() ? kDefaultBudget : arguments.budget));
  SearchLimits limits{.infers_give_ups = arguments.infers_give_ups,
                      .jobs = static_cast<std::size_t>(arguments.jobs)};
  if (arguments.seeds.empty() || !arguments.budget.empty()) limits.budget = budget;
  if (arguments.seeds.empty() || NamesFamily(arguments, FaultKind::kPause)) {
    limits.max_pause = std::max(limits.max_pause, budget / kPausesPerBudget);
  }
  return limits;
}

Isolation ChooseIsolation(const TestArguments& arguments) {
  if (arguments.jobs == 1) return Isolation::kNone;
  if (!(arguments.client_address + arguments.http_address + arguments.etcd_address).empty()) {
    throw std::runtime_error(
        "several runs cannot share a fixed address: omit --jobs, or omit --client-addr, "
        "--http-addr and --etcd-addr");
  }
  return Isolation::kOwnTmpdir;
}

SearchResult RunSearch(const Settings& settings, Interrupt& interrupt,
                       const TestArguments& arguments, const std::string& output_directory) {
  constexpr std::size_t kProgressColumns = 79;  // A line that wraps cannot be updated in place.
  const TrialOptions options{.command = arguments.command,
                             .setup = arguments.setup,
                             .timeout = *ParseDuration(arguments.timeout),
                             .is_restartable = arguments.is_restartable,
                             .may_crash_workers = NamesFamily(arguments, FaultKind::kWorkerCrash),
                             .client_port = ParseLoopbackPort(arguments.client_address).value_or(0),
                             .http_port = ParseLoopbackPort(arguments.http_address).value_or(0),
                             .etcd_port = ParseLoopbackPort(arguments.etcd_address).value_or(0),
                             .isolation = ChooseIsolation(arguments),
                             .output_directory = output_directory,
                             .cancelled = [&interrupt] { return interrupt.raised(); }};
  const auto elapsed = [started = std::chrono::steady_clock::now()] {
    return std::chrono::floor<milliseconds>(std::chrono::steady_clock::now() - started);
  };
  StatusLine line(settings.verbose);
  const auto show = [&](const std::string& purpose) {
    const std::string seconds = std::to_string(elapsed() / std::chrono::seconds(1));
    line.Show(("[" + seconds + " s] " + purpose).substr(0, kProgressColumns));
  };
  const auto run = [&](const FaultPlan& plan, const std::string& purpose) {
    show(purpose);
    Trial trial = RunTrial(options, plan);
    if (interrupt.raised()) throw Interrupted();
    return trial;
  };
  const auto run_together = [&](const std::vector<PlannedRun>& runs) {
    show(std::format("{} runs from {}", runs.size(), runs.front().purpose));
    std::vector<FaultPlan> plans;
    std::ranges::transform(runs, std::back_inserter(plans), &PlannedRun::plan);
    std::vector<Trial> trials = RunTrials(options, plans);
    if (interrupt.raised()) throw Interrupted();
    return trials;
  };
  Search search({run, elapsed, run_together}, ChooseLimits(arguments), ChooseKinds(arguments));
  if (!arguments.replay.empty()) return search.Replay(*ParseFaults(arguments.replay));
  if (arguments.seeds.empty()) return search.Sweep();
  const auto [first, last] = *ParseSeeds(arguments.seeds);
  return search.TrySeeds(first, last);
}

ExitCode TestProgram(const Settings& settings, Interrupt& interrupt,
                     const TestArguments& arguments) {
  interrupt.SetHandler([] {});  // The run in progress ends its processes first.
  try {
    const auto outputs = ScratchDirectory::Create("quorate-outputs");
    if (!outputs) throw std::runtime_error(outputs.error());
    SearchResult result = RunSearch(settings, interrupt, arguments, (*outputs)->path());
    if (!SaveFailures(result.failures, std::filesystem::path((*outputs)->path()).parent_path()))
      PrintError("cannot save the whole trace and output of each failure");
    if (settings.json) {
      PrintJson(VerdictToJson(result, arguments.ForReplay()));
    } else {
      std::cout << FormatVerdict(result, arguments.ForReplay());
    }
    if (result.was_interrupted) return kExitInterrupted;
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
  test.Option("--budget", arguments->budget,
              std::string("Stop the search after this time, and list what is left (default: ") +
                  app_test::kDefaultBudget + ", or no limit with --seeds)")
      .Duration(std::chrono::seconds(1), kLongest)
      .HiddenWhileEmpty();
  test.Option("--jobs", arguments->jobs,
              "Make this many runs at a time, each with its own TMPDIR. They must share no files")
      .Between(1, app_test::kMaxJobs)
      .ShowDefault()
      .NotInConfig();
  test.Flag("--ci", arguments->infers_give_ups,
            "Count a run that only ends with an injected error as given up, which is the default. "
            "With --ci=false, only exit code 75 gives up")
      .NotInConfig();
  test.Flag("--restartable", arguments->is_restartable,
            "Also kill the program after a write, and start it again on the same data")
      .NotInConfig();
  test.Option("--seeds", arguments->seeds,
              "Only draw random faults, from this many seeds or a range such as 21..200")
      .Check(ErrorOf(app_test::ParseSeeds), "SEEDS")
      .HiddenWhileEmpty();
  test.Option("--faults", arguments->faults,
              "Inject only these of " + app_test::NamesOfKinds(/*with_shapes=*/false) +
                  ", or single shapes such as late/last")
      .Check(ErrorOf(app_test::ParseKinds), "LIST")
      .HiddenWhileEmpty();
  test.Option("--shapes", arguments->shapes,
              "Inject only the mild shape of each fault, or all shapes (default: all, or mild with "
              "--seeds)")
      .Check(app_test::ErrorOfShapes, "mild|all")
      .HiddenWhileEmpty();
  test.Option("--replay", arguments->replay, "Run once with exactly the faults of a failed test")
      .Check(ErrorOf(app_test::ParseFaults), "FAULTS")
      .NotInConfig();
  test.Option("--setup", arguments->setup, "Run this shell command before each run, without faults")
      .NotInConfig();
  test.Option("--timeout", arguments->timeout,
              "End a run as hung after this time, not counting the delays of faults")
      .Duration(std::chrono::milliseconds(100), kLongest)
      .ShowDefault();
  const auto add_address = [&test](const char* flag, std::string& address, const char* help) {
    test.Option(flag, address, help)
        .Check(ErrorOf(app_test::ParseLoopbackPort), "HOST:PORT")
        .NotInConfig();
  };
  add_address("--client-addr", arguments->client_address,
              "Serve native clients at this fixed port of 127.0.0.1");
  add_address("--http-addr", arguments->http_address, "Serve HTTP at this fixed port of 127.0.0.1");
  add_address("--etcd-addr", arguments->etcd_address,
              "Serve etcd clients at this fixed port of 127.0.0.1, and unset ETCDCTL_ENDPOINTS");
  test.Footer(
      "By default, each call site gets each shape of each fault, one in each run, mild ones "
      "first.\n"
      "The faults revoked, worker-crash and compacted-read run only if --faults names them.\n"
      "A pause waits for leases of up to a sixth of the budget. Ctrl-C prints the results so far.\n"
      "Each run gets a new throwaway node, which needs quorated. Its addresses are in\n"
      "QUORATE_ENDPOINTS, QUORATE_HTTP, QUORATE_HTTP_ENDPOINTS and ETCDCTL_ENDPOINTS.\n"
      "The program must check its own results,\n"
      "and exit with 0 if they are right, or with 75 if it gave up after a permitted error.\n"
      "The whole trace and output of each failure are saved under $TMPDIR.\n"
      "Exit codes: 0 passed, 1 failed, 2 the test cannot run, 3 fails even without faults,\n"
      "4 inconclusive, because no run passed with a fault, no replay repeated a failure,\n"
      "or the search needs a larger --budget.\n"
      "Examples:\n"
      "  quorate test -- ./shop_test\n"
      "  quorate test --etcd-addr 127.0.0.1:2379 --budget 30m -- go test -count=1 ./...\n"
      "  quorate test --ci=false --restartable -- ./controller --once\n"
      "  quorate test --seeds 200 --setup 'quorate import stock.csv' -- python3 test_shop.py\n"
      "  quorate test --faults stale,pause --json -- ./deploy.sh");
  return {.syntax = test, .run = [arguments](const Settings& settings, Interrupt& interrupt) {
            return app_test::TestProgram(settings, interrupt, *arguments);
          }};
}

}  // namespace quorate::tools
