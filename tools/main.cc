// quorate: the command line.
#include <cstdio>
#include <exception>
#include <iostream>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "base/standard_files.h"
#include "src/flags/program.h"
#include "src/format/version.h"
#include "tools/checked_stdout.h"
#include "tools/common/command.h"
#include "tools/common/output.h"
#include "tools/foreign_usage.h"

namespace quorate::tools {
namespace {

constexpr const char* kNotes =
    "Run `quorate COMMAND --help` for the options and examples of a command.\n"
    "Flags override environment variables, which override the config file. The file has lines\n"
    "such as json = true and sections such as [get]. Durations look like 250ms, 1.5s or 1m30s.\n"
    "The file name - means stdin or stdout. Arguments after -- are taken literally.\n"
    "Exit codes: 0 success, 1 other error, 2 usage error, 3 not found, 4 comparison failed,\n"
    "5 rejected (such as too stale or no quorum), 6 cannot connect, 7 timed out and not applied,\n"
    "8 outcome unknown, 9 incomplete export, 130 interrupted.\n"
    "Examples:\n"
    "  quorate put colour green\n"
    "  quorate get colour --read bounded:200ms\n"
    "  quorate scan --count\n"
    "  quorate status";

// `code`, unless what was printed is lost.
int EndOutput(const CheckedStdout& out, int code) {
  std::cout.flush();
  // Some commands write to the one, some to the other. A buffer that could not be written is
  // empty afterwards: only the mark is left.
  if (std::cout && std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return code;
  PrintError("writing to stdout failed" +
             (out.error() == 0 ? "" : ": " + std::generic_category().message(out.error())));
  return kExitOther;
}

int Run(const Program& program, const Settings& settings, const std::vector<Command>& commands) {
  CheckedStdout out;
  if (program.print_config()) {
    std::cout << program.FormatConfiguration(/*explained=*/true);
    return EndOutput(out, kExitOk);
  }
  for (const Command& command : commands) {
    if (!command.syntax.chosen()) continue;
    Interrupt interrupt;
    const int code = EndOutput(out, command.run(settings, interrupt));
    PrintRequestIds(settings);
    return code;
  }
  std::cerr << program.syntax().Help();
  return kExitUsage;
}

int Main(int argc, char** argv) {
  Program program(
      {.name = "quorate",
       .description = "Read, write and administer a Quorate cluster, a replicated key-value store.",
       .version = kProgramVersion,
       .config_variable = "QUORATE_CONFIG",
       .advise = AdviseOnForeignUsage});
  const Syntax syntax = program.syntax().WithCommands();
  syntax.Footer(kNotes);
  Settings settings;
  settings.program = &program;
  AddGlobalOptions(syntax, settings);
  std::vector<Command> commands = AddWrites(syntax);
  for (const auto add :
       {AddGet, AddTransaction, AddLock, AddElect, AddScan, AddWatch, AddImport, AddExport, AddStatus,
        AddDoctor, AddVerify, AddTrace, AddLogs, AddSnapshot, AddBackup, AddConfirmBackup,
        AddExpectBackups, AddFreeze, AddBench, AddTest, AddCompletion}) {
    commands.push_back(add(syntax));
  }
  for (const auto add : {AddHistory, AddGlobalPrefixes, AddLease, AddMember, AddLeader, AddCerts, AddAccess, AddSession}) {
    for (Command& command : add(syntax)) commands.push_back(std::move(command));
  }
  const Parsed<Program::NextStep> told = program.Parse(argc, argv);
  for (const std::string& warning : program.warnings()) PrintError(warning);
  if (!told) {
    PrintError(told.error());
    return kExitUsage;
  }
  if (*told == Program::NextStep::kExit) return kExitOk;
  return Run(program, settings, commands);
}

}  // namespace
}  // namespace quorate::tools

int main(int argc, char** argv) {
  quorate::ReserveStandardDescriptors();
  try {
    return quorate::tools::Main(argc, argv);
  } catch (const std::exception& error) {
    std::cerr << "quorate: internal error: " << error.what() << '\n';
    return quorate::tools::kExitOther;
  }
}
