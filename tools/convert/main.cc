// The command line of quorate-convert.
#include <CLI/CLI.hpp>
#include <charconv>
#include <exception>
#include <iostream>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "base/json_text.h"
#include "base/standard_files.h"
#include "src/flags/empty_values.h"
#include "src/flags/help_layout.h"
#include "src/format/numbers.h"
#include "storage/files/checksummed_text.h"
#include "tools/common/exit_code.h"
#include "tools/convert/convert.h"

namespace quorate::convert {
namespace {

constexpr std::string_view kMessagePrefix = "quorate-convert: ";

// etcdctl prints the ID in decimal, and etcd logs it in hexadecimal. Returns 0 if it is invalid.
std::uint64_t ParseClusterId(std::string_view text) {
  const bool decimal = text.find_first_not_of("0123456789") == std::string_view::npos;
  if (text.starts_with("0x")) text.remove_prefix(2);
  std::uint64_t id = 0;
  const char* const end = text.data() + text.size();
  return std::from_chars(text.data(), end, id, decimal ? 10 : 16).ptr == end ? id : 0;
}

void PrintAsJson(const ConvertOptions& options, const Status& status, const ConvertReport& report) {
  using Json = nlohmann::ordered_json;
  const Survey& survey = report.survey;
  Json json;
  if (status) {
    json = {{"backup", options.backup},
            {"bytes", report.backup_bytes},
            {"cluster", storage::Hex(report.cluster_id)},
            {"revision", survey.position.index},
            {"term", survey.position.term},
            {"floor", survey.floor},
            {"changes", report.state.changes},
            {"keys", report.state.keys},
            {"leases", survey.leases.size()},
            {"users", survey.access.users},
            {"roles", survey.access.roles},
            {"access_control", survey.access.enforced},
            {"abort_bump", report.abort_bump}};
  }
  json["warnings"] = survey.warnings;
  json["problems"] = survey.problems;
  json["error"] = status ? Json() : Json(status.error().message);
  std::cout << JsonText(json) << '\n';
}

void PrintAsText(const ConvertOptions& options, const Status& status, const ConvertReport& report) {
  using display::Grouped;
  const Survey& survey = report.survey;
  for (const std::string& warning : survey.warnings) {
    std::cerr << kMessagePrefix << "warning: " << warning << '\n';
  }
  for (const std::string& problem : survey.problems) {
    std::cerr << kMessagePrefix << "cannot convert: " << problem << '\n';
  }
  if (!status) {
    std::cerr << kMessagePrefix << status.error().message << '\n';
    return;
  }
  std::cout << "backup:    " << options.backup << " (" << display::Bytes(report.backup_bytes)
            << ")\n"
            << "cluster:   " << report.cluster_id << " (0x" << storage::Hex(report.cluster_id)
            << ")\n"
            << "revision:  " << survey.position.index << ", with history from " << survey.floor
            << '\n'
            << "keys:      " << Grouped(report.state.keys) << '\n'
            << "leases:    " << Grouped(survey.leases.size()) << '\n'
            << "users:     " << Grouped(survey.access.users) << '\n'
            << "roles:     " << Grouped(survey.access.roles) << '\n'
            << "Copy the backup to every node, and start each with --bootstrap --restore.\n"
            << "If you abort the move after a node has started, do not start the old etcd again:\n"
            << "its watchers would miss writes. Within " << kAbortDays
            << " days, restore its database instead with\n"
            << "  etcdutl snapshot restore ... --mark-compacted --bump-revision "
            << report.abort_bump << '\n';
}

int ExitCodeOf(const Status& status) {
  if (status) return std::cout.flush() ? tools::kExitOk : tools::kExitOther;
  const ErrorCode code = status.error().code;
  const bool usage = code == ErrorCode::kNotFound || code == ErrorCode::kExists ||
                     code == ErrorCode::kInvalid || code == ErrorCode::kMismatch;
  return usage ? tools::kExitUsage : tools::kExitOther;
}

int Main(int argc, char** argv) {
  CLI::App app(
      "Convert the data of etcd 3.4 to 3.7 into a backup for quorated --bootstrap --restore.",
      "quorate-convert");
  UseHelpLayout(app);
  ConvertOptions options;
  std::string cluster_id;
  bool json = false;
  app.set_help_flag("-h,--help", "Print this help and exit");
  app.add_option("ETCD", options.input,
                 "Data directory or database of a stopped etcd, a snapshot, or - for stdin")
      ->required();
  app.add_option("BACKUP", options.backup, "Backup file to write")->required();
  app.add_option(
         "--cluster-id", cluster_id,
         "The ID of the etcd cluster, which a snapshot does not store, in decimal or as 0xHEX")
      ->type_name("ID")
      ->check([](const std::string& text) {
        return std::string(ParseClusterId(text) != 0 ? "" : "expected a nonzero 64-bit number");
      });
  app.add_flag("--force", options.force, "Overwrite an existing backup");
  app.add_flag("--accept-corrupt-alarm", options.accept_corrupt_alarm,
               "Convert although etcd has found that its members' data differs");
  app.add_flag("--accept-missing-writes", options.accept_missing_writes,
               "Convert although the data may lack acknowledged writes, as a follower's may");
  app.add_flag("--accept-v2-loss", options.accept_v2_loss,
               "Convert although etcd has keys of its v2 API, which are left out");
  app.add_flag("--json", json, "Print the result as one JSON object");
  app.add_flag("-v,--verbose", options.verbose, "Show progress even if stderr is not a terminal");
  app.footer(
      "Keeps keys, revisions, history, leases, users, roles and the cluster ID. Anything that\n"
      "cannot be converted is listed, and nothing is written then.\n"
      "Exit codes: 0 ok, 1 damaged, incomplete, locked or unconvertible data, 2 usage error.\n"
      "Examples:\n"
      "  quorate-convert /var/lib/etcd etcd.backup\n"
      "  quorate-convert snapshot.db etcd.backup --cluster-id 14841639068965178418\n"
      "  zcat snapshot.db.gz | quorate-convert - etcd.backup");
  try {
    ParseArguments(app, argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? tools::kExitOk : tools::kExitUsage;
  }
  options.cluster_id = ParseClusterId(cluster_id);
  ConvertReport report;
  const Status status = Convert(options, report);
  (json ? PrintAsJson : PrintAsText)(options, status, report);
  return ExitCodeOf(status);
}

}  // namespace
}  // namespace quorate::convert

int main(int argc, char** argv) {
  quorate::ReserveStandardDescriptors();
  try {
    return quorate::convert::Main(argc, argv);
  } catch (const std::exception& error) {
    std::cerr << "quorate-convert: internal error: " << error.what() << '\n';
    return quorate::tools::kExitOther;
  }
}
