// quorate-inspect: what is on a node's disk, read without a server and without changing anything.
#include <CLI/CLI.hpp>
#include <exception>
#include <iostream>
#include <memory>
#include <optional>
#include <string>

#include "base/file_system.h"
#include "base/json_text.h"
#include "base/standard_files.h"
#include "src/flags/empty_values.h"
#include "src/flags/help_layout.h"
#include "storage/files/posix_file_system.h"
#include "tools/inspect/directory_report.h"
#include "tools/inspect/log_report.h"
#include "tools/inspect/report.h"
#include "tools/inspect/restore_report.h"
#include "tools/inspect/snapshot_report.h"

namespace quorate::inspect {
namespace {

using storage::ErrorCode;
using storage::FileSystem;
using storage::Status;

constexpr int kExitOk = 0;
constexpr int kExitDamaged = 1;  // or not readable
constexpr int kExitUsage = 2;

struct Settings {
  std::string path;
  bool json = false;
  bool verify = false;
  bool test_restore = false;
  std::string entries;
  bool list_entries = false;
  std::uint64_t limit = 100;
};

std::unexpected<storage::Error> NotThere(const std::string& path, const std::string& what) {
  return storage::Fail(ErrorCode::kNotFound, path + " is not " + what);
}

Status InspectLog(FileSystem& files, const Settings& settings, Report& report) {
  std::optional<EntryRange> entries;
  if (settings.list_entries) {
    entries = ParseEntryRange(settings.entries);
    if (!entries) {
      return storage::Fail(
          ErrorCode::kInvalid,
          "--entries takes FIRST..LAST, such as 5..10, not '" + settings.entries + "'");
    }
    entries->limit = settings.limit;
  }
  if (!IsDataDirectory(files, settings.path)) {
    report.body()["directory"] = settings.path;
    return ReportLog(files, settings.path, entries, report);
  }
  ReportDirectory(files, settings.path, report);
  return ReportLog(files, settings.path + "/log", entries, report);
}

Status InspectSnapshot(FileSystem& files, const Settings& settings, Report& report) {
  if (IsDataDirectory(files, settings.path)) {
    ReportDirectory(files, settings.path, report);
    ReportSnapshots(files, settings.path, settings.verify, report);
    return {};
  }
  if (!IsDatabase(files, settings.path)) {
    return NotThere(settings.path, "a data directory, a database or a snapshot");
  }
  ReportDatabase(files, settings.path, settings.verify, report);
  return {};
}

Status InspectBackup(FileSystem& files, const Settings& settings, Report& report) {
  if (settings.test_restore) return ReportRestore(files, settings.path, report);
  return ReportBackup(files, settings.path, settings.verify, report);
}

Status InspectIdentity(FileSystem& files, const Settings& settings, Report& report) {
  if (!IsDataDirectory(files, settings.path)) return NotThere(settings.path, "a data directory");
  ReportDirectory(files, settings.path, report);
  return {};
}

using Inspection = Status (*)(FileSystem&, const Settings&, Report&);

void AddCommand(CLI::App& app, Settings& settings, Inspection& chosen, Inspection inspection,
                const char* name, const char* what, const char* argument, const char* examples) {
  CLI::App* command = app.add_subcommand(name, what);
  command->add_option(argument, settings.path, "Path to inspect")->required();
  command->footer(examples);
  command->callback([&chosen, inspection] { chosen = inspection; });
}

void AddCommands(CLI::App& app, Settings& settings, Inspection& chosen) {
  AddCommand(app, settings, chosen, InspectLog, "log",
             "Show the Raft log's segments, entries, term and vote, and locate any corruption", "DIR",
             "DIR is a data directory or its log/ subdirectory.\n"
             "Examples:\n"
             "  quorate-inspect log .quorate/node1\n"
             "  quorate-inspect log .quorate/node1 --entries 1090..1099\n"
             "  quorate-inspect --json log .quorate/node1 --entries 1000.. --limit 10");
  CLI::App* log = app.get_subcommand("log");
  log->add_option("--entries", settings.entries, "List the entries from FIRST to LAST, or all entries if no range is given")
      ->type_name("[FIRST..LAST]")
      ->expected(0, 1);
  log->add_option("--limit", settings.limit, "Maximum number of entries to list")
      ->capture_default_str();
  AddCommand(app, settings, chosen, InspectSnapshot, "snapshot",
             "Show the database, the snapshots kept for other nodes and any snapshot being downloaded",
             "DIR",
             "DIR is a data directory, a database or a snapshot.\n"
             "Examples:\n"
             "  quorate-inspect snapshot .quorate/node1\n"
             "  quorate-inspect snapshot .quorate/node1 --verify");
  AddCommand(
      app, settings, chosen, InspectBackup, "backup", "Show the origin and contents of a backup file, or test that it restores",
      "FILE",
      "FILE is a backup file, or - for stdin.\n"
      "Examples:\n"
      "  quorate-inspect backup monday.backup --verify\n"
      "  quorate-inspect backup monday.backup --test-restore\n"
      "  zcat monday.backup.gz | quorate-inspect backup - --verify");
  app.get_subcommand("backup")->add_flag(
      "--test-restore", settings.test_restore,
      "Restore it into a temporary directory in $TMPDIR or /tmp, read all data, and report its keys, users and index");
  for (const char* name : {"snapshot", "backup"}) {
    app.get_subcommand(name)->add_flag("--verify", settings.verify,
                                       "Read all data and verify every checksum");
  }
  AddCommand(app, settings, chosen, InspectIdentity, "identity",
             "Show a data directory's node, cluster and active database", "DIR",
             "DIR is a data directory.\n"
             "Examples:\n"
             "  quorate-inspect identity .quorate/node1");
}

int Finish(const Settings& settings, const Status& status, const Report& report) {
  if (!status) {
    std::cerr << "quorate-inspect: " << status.error().message << '\n';
    const bool wrong_argument = status.error().code == ErrorCode::kNotFound ||
                                status.error().code == ErrorCode::kInvalid ||
                                status.error().code == ErrorCode::kMismatch;
    return wrong_argument ? kExitUsage : kExitDamaged;
  }
  const Json json = report.ToJson();
  std::cout << (settings.json ? JsonText(json, 2) + "\n" : ToText(json)) << std::flush;
  if (!std::cout) {
    std::cerr << "quorate-inspect: writing to stdout failed\n";
    return kExitDamaged;
  }
  return report.damaged() ? kExitDamaged : kExitOk;
}

int Main(int argc, char** argv) {
  CLI::App app(
      "Inspect a node's data directory or a backup offline, without modifying it. Corrupt data is read as far as possible.");
  app.name("quorate-inspect");
  UseHelpLayout(app);
  app.require_subcommand(1);
  app.fallthrough();
  app.set_help_flag("-h,--help", "Print this help and exit");
  app.footer("Exit codes: 0 ok, 1 corrupt or unreadable, 2 usage error.\n"
             "Examples:\n"
             "  quorate-inspect identity .quorate/node1\n"
             "  quorate-inspect log .quorate/node1\n"
             "  quorate-inspect backup monday.backup --verify");
  Settings settings;
  Inspection inspection = nullptr;
  app.add_flag("--json", settings.json, "Print the report as one JSON object");
  AddCommands(app, settings, inspection);
  try {
    ParseArguments(app, argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? kExitOk : kExitUsage;
  }
  const std::unique_ptr<FileSystem> files = storage::MakePosixFileSystem();
  Report report;
  settings.list_entries = app.get_subcommand("log")->count("--entries") > 0;
  const Status status = inspection(*files, settings, report);
  return Finish(settings, status, report);
}

}  // namespace
}  // namespace quorate::inspect

int main(int argc, char** argv) {
  quorate::ReserveStandardDescriptors();
  try {
    return quorate::inspect::Main(argc, argv);
  } catch (const std::exception& error) {
    std::cerr << "quorate-inspect: internal error: " << error.what() << '\n';
    return quorate::inspect::kExitDamaged;
  }
}
