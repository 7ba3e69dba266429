// quorate-check FILE..: is each history what was promised?
#include <malloc.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <exception>
#include <fstream>
#include <iostream>
#include <new>

#include "jepsen/check/check.h"
#include "jepsen/check/corpus.h"
#include "jepsen/check/formats/convert.h"
#include "jepsen/check/history/sentence.h"

namespace quorate::check {
namespace {

// As in sysexits.h from 64 on.
enum ExitCode : int {
  kExitValid = 0,
  kExitInvalid = 1,
  kExitUnknown = 2,
  kExitUsage = 64,
  kExitMalformed = 65,
  kExitNoInput = 66,
  kExitBug = 70,
  kExitNoMemory = 71,
  kExitCannotWrite = 73,
};

struct Arguments {
  std::vector<std::string> files;
  std::string corpus;
  std::string model;
  std::string initial;
  std::string results;
  std::string retold;
  bool json = false;
  double time_limit_s = 60;
  std::uint64_t memory_limit_mib = 2048;
  double availability_s = 0;
  CheckOptions check;
};

int ToExitCode(Verdict verdict) {
  if (verdict == Verdict::kUnknown) return kExitUnknown;
  return verdict == Verdict::kValid ? kExitValid : kExitInvalid;
}

int ToExitCode(const ReadError& error) {
  return error.kind == ReadError::Kind::kCannotOpen ? kExitNoInput : kExitMalformed;
}

// What cannot be read outweighs what is wrong, and that what is not known.
int Worse(int a, int b) {
  if (a >= kExitUsage || b >= kExitUsage) return std::max(a, b);
  if (a == kExitInvalid || b == kExitInvalid) return kExitInvalid;
  return std::max(a, b);
}

int CheckFiles(const Arguments& arguments) {
  int exit_code = kExitValid;
  std::string results;
  for (const std::string& file : arguments.files) {
    bool written = true;
    const auto result = CheckFile(file, arguments.check, [&](const History& history) {
      if (arguments.retold.empty() || history.format == Format::kQuorate) return;
      std::ofstream lines(arguments.retold, std::ios::trunc);
      ConvertHistory(history, lines);
      written = static_cast<bool>(lines.flush());
    });
    if (!written) {
      std::cerr << "quorate-check: cannot write " << arguments.retold << '\n';
      return kExitCannotWrite;
    }
    if (const auto* error = std::get_if<ReadError>(&result)) {
      std::cerr << "quorate-check: " << error->Show() << '\n';
      exit_code = Worse(exit_code, ToExitCode(*error));
      continue;
    }
    const Report& report = std::get<Report>(result);
    results += ToJson(report) + '\n';
    if (!arguments.json) std::cout << Summary(report) << std::flush;
    exit_code = Worse(exit_code, ToExitCode(report.verdict()));
  }
  if (arguments.json) std::cout << results << std::flush;
  if (!arguments.results.empty()) {
    std::ofstream file(arguments.results, std::ios::trunc);
    file << results;
    if (!file.flush()) {
      std::cerr << "quorate-check: cannot write " << arguments.results << '\n';
      return kExitCannotWrite;
    }
  }
  return exit_code;
}

std::string Show(const CorpusOutcome& outcome) {
  if (outcome.skipped) return "skipped (no verdict to compare with)";
  if (!outcome.error.empty()) return outcome.error;
  return std::string(Name(outcome.verdict)) + outcome.caveats;
}

int CheckCorpus(const Arguments& arguments) {
  std::string error;
  const std::vector<CorpusEntry> entries = ReadCorpus(arguments.corpus, error);
  if (!error.empty()) {
    std::cerr << "quorate-check: " << error << '\n';
    return kExitNoInput;
  }
  const auto begun = std::chrono::steady_clock::now();
  std::size_t agreed = 0;
  std::size_t skipped = 0;
  int exit_code = kExitValid;
  for (const CorpusEntry& entry : entries) {
    const CorpusOutcome outcome = CheckEntry(arguments.corpus, entry, arguments.check);
    const bool agrees = outcome.agrees();
    skipped += outcome.skipped ? 1 : 0;
    agreed += agrees && !outcome.skipped ? 1 : 0;
    if (!agrees) {
      const bool unknown = outcome.error.empty() && outcome.verdict == Verdict::kUnknown;
      exit_code = Worse(exit_code, unknown ? kExitUnknown : kExitInvalid);
    }
    std::printf("%-5s %8.2f ms  %s: %s\n", agrees ? "" : "WRONG", outcome.took_ms,
                entry.file.c_str(), Show(outcome).c_str());
  }
  std::printf("%zu histories: %zu as expected, %zu not, %zu skipped; %.0f ms\n", entries.size(),
              agreed, entries.size() - agreed - skipped, skipped, MillisecondsSince(begun));
  return exit_code;
}

void AddOptions(CLI::App& app, Arguments& arguments) {
  app.add_option("FILE", arguments.files, "Check these histories (JSON lines, EDN or Jepsen logs)");
  app.add_option("--corpus", arguments.corpus,
                 "Check all histories in a directory against its verdicts.txt");
  app.add_option("--model", arguments.model, "Set the data model: " + ModelNames());
  app.add_option("--init", arguments.initial,
                 "Set the initial value: nil, a number or text (EDN registers: 0)");
  app.add_flag("--nil-is-absent", arguments.check.read.nil_is_absent,
               "Check reads of nil as reads of an absent object, instead of skipping them");
  app.add_flag("--json", arguments.json, "Print results.json, one line per file");
  app.add_option("--results", arguments.results, "Also write results.json to this file");
  app.add_option("--retell", arguments.retold,
                 "Convert an event history to JSON lines in this file, for the report");
  app.add_option("--time-limit", arguments.time_limit_s, "Limit the black-box search, in seconds")
      ->check(CLI::Range(0.001, 1e6))
      ->capture_default_str();
  app.add_option("--memory-limit", arguments.memory_limit_mib, "Limit the search's memory, in MiB")
      ->check(CLI::Range(1, 1 << 20))
      ->capture_default_str();
  app.add_option("--max-operations", arguments.check.read.max_operations, "Reject larger histories")
      ->capture_default_str();
  app.add_flag("--black-box", arguments.check.always_black_box,
               "Run the black-box search even if the history has log indices");
  app.add_option("--availability-limit", arguments.availability_s,
                 "Require strong reads this many seconds after a fault (default: from the history, or 5)")
      ->check(CLI::Range(0.001, 1e6));
  app.add_option("--healthy-errors", arguments.check.healthy_error_rate,
                 "Allow this fraction of operations to fail while no fault is active")
      ->check(CLI::Range(0.0, 1.0))
      ->capture_default_str();
}

// CLI11 would take the word after "--results=" as the value, and a history would be overwritten.
void RejectMissingValues(const CLI::App& app, const std::vector<std::string>& words) {
  for (const std::string& word : words) {
    if (word == "--") return;
    if (!word.starts_with("--") || !word.ends_with('=')) continue;
    const CLI::Option* const flag = app.get_option_no_throw(word.substr(0, word.size() - 1));
    if (flag != nullptr && flag->get_items_expected_max() > 0) {
      throw CLI::ValidationError(flag->get_name(), "the value is empty");
    }
  }
}

int Run(int argc, char** argv) {
  CLI::App app(
      "Check recorded histories against the consistency guarantee of each operation.\n"
      "Exit codes: 0 valid, 1 invalid, 2 unknown, 64 usage, 65 malformed, 66 cannot open, 71 out of "
      "memory, 73 cannot write.");
  Arguments arguments;
  AddOptions(app, arguments);
  try {
    RejectMissingValues(app, {argv + 1, argv + argc});
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? kExitValid : kExitUsage;
  }
  if (arguments.files.empty() == arguments.corpus.empty()) {
    std::cerr << "quorate-check: pass either history files or --corpus DIR (see --help)\n";
    return kExitUsage;
  }
  CheckOptions& options = arguments.check;
  options.read.model = ModelNamed(arguments.model);
  if (!arguments.model.empty() && options.read.model == Model::kUnknown) {
    std::cerr << "quorate-check: unknown model " << arguments.model << ": use one of "
              << ModelNames() << '\n';
    return kExitUsage;
  }
  if (app.count("--init") > 0) options.read.initial = arguments.initial;
  options.time_limit =
      std::chrono::milliseconds(static_cast<std::int64_t>(arguments.time_limit_s * 1000));
  options.memory_limit = arguments.memory_limit_mib << 20;
  options.availability_limit_us = static_cast<Time>(arguments.availability_s * 1e6);
  return arguments.corpus.empty() ? CheckFiles(arguments) : CheckCorpus(arguments);
}

}  // namespace
}  // namespace quorate::check

int main(int argc, char** argv) {
  // Memory that was freed is used again rather than given back: page faults were a quarter of the
  // time.
  mallopt(M_MMAP_MAX, 0);
  mallopt(M_TRIM_THRESHOLD, -1);
  try {
    return quorate::check::Run(argc, argv);
  } catch (const std::bad_alloc&) {
    std::fputs("quorate-check: out of memory: the history is too large for this machine\n", stderr);
    return quorate::check::kExitNoMemory;
  } catch (const std::exception& error) {
    std::fprintf(stderr, "quorate-check: internal error: %s\n", error.what());
    return quorate::check::kExitBug;
  }
}
