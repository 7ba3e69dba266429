// quorate-model-members: checks every interleaving of membership changes. See ../README.md.
#include <chrono>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <string>
#include <string_view>

#include "tests/model/members/scenarios.h"
#include "tests/model/members/search.h"

namespace quorate::model::members {
namespace {

struct Arguments {
  bool all = false;
  bool deep = false;
  bool quiet = false;
  unsigned seed = 1;
  std::string only;  // run only the searches whose name contains this
};

class Report {
 public:
  explicit Report(const Arguments& arguments) : arguments_(arguments) {}

  // A `long_run` search runs only with --all or --deep, or if it is selected by name.
  void Try(const std::string& name, bool holds, bool long_run,
           const std::function<Result()>& search) {
    if (name.find(arguments_.only) == std::string::npos) return;
    if (long_run && !arguments_.all && arguments_.only.empty()) return;
    const auto begin = std::chrono::steady_clock::now();
    const Result result = search();
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
    const bool expected = result.violation.empty() == holds;
    good_ = good_ && expected;
    const std::string found = result.violation.empty() ? "holds"
                                                       : std::to_string(result.trace.size()) +
                                                             " steps: " + result.violation;
    std::println(std::cout, "{} {:62} {:9} states{} {:6.1f} s  {}", expected ? "  " : "!!", name,
                 result.states, result.exhaustive ? ", all" : "     ", took.count(), found);
    if (!arguments_.quiet || !expected) {
      for (const std::string& line : result.trace) std::println(std::cout, "        {}", line);
    }
    std::cout.flush();
  }
  bool good() const { return good_; }

 private:
  const Arguments& arguments_;
  bool good_ = true;
};

void TryRules(Report& report, const Scenarios& s, std::size_t limit) {
  std::println(std::cout, "Correct rules, exhaustive search:");
  const auto explore = [&](const Scenario& scenario, bool long_run) {
    report.Try(scenario.name, true, long_run, [&] { return Explore(scenario, {}, {}, limit); });
  };
  explore(s.leader_of_two_leaves, false);
  explore(s.two_of_three_leave, false);
  explore(s.one_comes_or_goes, true);
  explore(s.one_of_four_leaves, false);
  explore(s.one_comes_one_goes, false);
  explore(s.learner_becomes_voter, false);
  explore(s.one_would_come_back, false);
  explore(s.lost_disk_is_replaced, true);
  explore(s.replaced_by_a_learner, true);
  explore(s.renewed_in_its_place, true);
  explore(s.bootstrap_loses_a_disk, false);
  explore(s.bootstrap_loses_two_disks, false);
  report.Try("restores, the clock counts", true, false,
             [] { return ExploreRestores(/*clock=*/true); });
}

void TryWalks(Report& report, const Scenarios& s, const Arguments& arguments) {
  std::println(std::cout, "Correct rules, random walks with larger bounds:");
  const int walks = arguments.deep ? 2'000'000 : 200'000;
  report.Try(s.any_three_of_five.name, true, true,
             [&] { return RandomWalk(s.any_three_of_five, {}, walks, arguments.seed); });
}

void TryInjectedBugs(Report& report, const Scenarios& s) {
  constexpr std::size_t kEnough = 20'000'000;
  std::println(std::cout, "Injected bugs (each must be found):");
  for (const InjectedBug& bug : InjectedBugs(s)) {
    Scenario scenario = bug.scenario;
    scenario.terms = bug.terms;
    report.Try(bug.name, false, false,
               [&] { return Explore(scenario, bug.rules, bug.checks, kEnough); });
  }
  report.Try("a restored log begins above the backup only", false, false,
             [] { return ExploreRestores(/*clock=*/false); });
}

void TryRelaxedRules(Report& report, const Scenarios& s, std::size_t limit) {
  std::println(std::cout, "Without the rules that joint consensus does not need:");
  const Rules relaxed{.change_before_term_start = true, .change_on_uncommitted = true};
  for (const Scenario* scenario :
       {&s.two_of_three_leave, &s.one_comes_or_goes, &s.one_of_four_leaves, &s.one_comes_one_goes,
        &s.lost_disk_is_replaced}) {
    report.Try("no waiting for commits: " + scenario->name, true, true,
               [&] { return Explore(*scenario, relaxed, {}, limit); });
  }
}

int Main(int argc, char** argv) {
  Arguments arguments;
  for (int i = 1; i < argc; ++i) {
    const std::string_view argument = argv[i];
    if (argument == "--all") {
      arguments.all = true;
    } else if (argument == "--deep") {
      arguments.all = arguments.deep = true;
    } else if (argument == "--quiet") {
      arguments.quiet = true;
    } else if (argument == "--seed" && i + 1 < argc) {
      arguments.seed = static_cast<unsigned>(std::strtoul(argv[++i], nullptr, 10));
    } else if (argument.substr(0, 1) == "-") {
      std::println(std::cerr,
                   "usage: quorate-model-members [--all | --deep] [--quiet] [--seed N] [WORDS]");
      return 2;
    } else {
      arguments.only = argument;
    }
  }
  const Scenarios scenarios(arguments.deep ? 1 : 0);
  const std::size_t limit = arguments.deep ? 60'000'000 : 4'000'000;
  Report report(arguments);
  TryRules(report, scenarios, limit);
  TryWalks(report, scenarios, arguments);
  TryInjectedBugs(report, scenarios);
  TryRelaxedRules(report, scenarios, limit);
  std::println(std::cout, "{}",
               report.good() ? "All as expected." : "NOT as expected: see the lines with !!");
  return report.good() ? 0 : 1;
}

}  // namespace
}  // namespace quorate::model::members

int main(int argc, char** argv) {
  return quorate::model::members::Main(argc, argv);
}
