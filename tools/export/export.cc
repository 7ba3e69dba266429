// quorate export: writes all keys, or those with a prefix, as of one log index.
#include <algorithm>
#include <chrono>
#include <functional>
#include <iostream>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/json_text.h"
#include "client/types/errors.h"
#include "tools/common/certificate_warning.h"
#include "tools/common/command.h"
#include "tools/common/output.h"
#include "tools/common/page_reader.h"
#include "tools/common/read_arguments.h"
#include "tools/export/lease_times.h"
#include "tools/export/record_writer.h"
#include "tools/export/salvage_reader.h"

namespace quorate::tools {
namespace {

struct ExportArguments {
  std::string prefix;
  std::string format = "lines";
  bool omit_attached = true;
  bool omit_attached_given = false;
  bool drop_ttls = false;
  bool skip_damaged = false;
  ReadArguments read;
};

struct ExportSummary {
  std::uint64_t written = 0;
  std::uint64_t ttls_dropped = 0;
  std::uint64_t attached = 0;  // omitted, unless --omit-attached=false is given
  std::uint64_t leased = 0;    // likewise
  std::uint64_t leases_as_ttls = 0;
  std::uint64_t skipped = 0;
  struct Skipped {
    std::uint64_t count = 0;
    std::string first_key{};
  };
  std::map<std::string, Skipped> skipped_by_reason{};
};

const ExportFormat& FindExportFormat(const std::string& name) {
  return *std::ranges::find(ExportFormats(), name, &ExportFormat::name);
}

// Whether leased keys are exported with the remaining time of their leases.
bool ExportsLeases(const ExportArguments& arguments) {
  return FindExportFormat(arguments.format).keeps_ttl && !arguments.drop_ttls &&
         !arguments.omit_attached_given;
}

void CountSkippedKey(const std::string& key, const std::string& reason, ExportSummary& summary) {
  ++summary.skipped;
  ExportSummary::Skipped& skipped = summary.skipped_by_reason[reason];
  if (skipped.count++ == 0) skipped.first_key = key;
}

// Returns false if the item is skipped.
bool WriteItem(const Item& item, RecordWriter& writer, ExportSummary& summary) {
  const Validation<> added = writer.Add(item);
  if (added) {
    ++summary.written;
  } else {
    CountSkippedKey(item.key, added.error(), summary);
  }
  return added.has_value();
}

// A key that also has a TTL is deleted when the first of the two ends.
void ExportLeasedItem(Item& item, const LeaseTimes& leases, RecordWriter& writer,
                      ExportSummary& summary) {
  const auto lease = leases.find(item.lease);
  if (lease == leases.end()) {
    CountSkippedKey(item.key, "the remaining time of the lease cannot be read", summary);
  } else if (!lease->second) {
    ++summary.leased;
  } else {
    const std::chrono::milliseconds own = item.ttl.value_or(kLongestTtl);
    item.ttl = std::min(own, *lease->second);
    if (WriteItem(item, writer, summary)) ++summary.leases_as_ttls;
  }
}

void ExportItem(Item& item, const ExportArguments& arguments, bool keeps_ttl, RecordWriter& writer,
                ExportSummary& summary) {
  std::uint64_t& attached = item.lease != 0 ? summary.leased : summary.attached;
  const bool is_attached = item.attached || item.lease != 0;
  const bool drops_ttl = item.ttl && arguments.drop_ttls;
  if (drops_ttl) item.ttl.reset();
  item.lease = 0;
  if (is_attached && arguments.omit_attached) {
    ++attached;
  } else if (item.ttl && !keeps_ttl) {
    CountSkippedKey(item.key,
                    "this format has no TTLs. Use --format lines or jsonl, or make such keys "
                    "permanent with --drop-ttls",
                    summary);
  } else if (WriteItem(item, writer, summary)) {
    if (is_attached) ++attached;
    if (drops_ttl) ++summary.ttls_dropped;
  }
}

std::string KeysWere(std::uint64_t count) {
  return Grouped(count) + (count == 1 ? " key was " : " keys were ");
}

// Returns one sentence for each kind of loss.
std::vector<std::string> DescribeExportLosses(const ExportSummary& summary,
                                              const ExportArguments& arguments) {
  std::vector<std::string> losses;
  if (summary.ttls_dropped > 0) {
    losses.push_back(KeysWere(summary.ttls_dropped) + "exported without a TTL and will not expire");
  }
  const char* const fate = arguments.omit_attached ? "omitted" : "will be permanent when imported";
  if (summary.attached > 0) {
    losses.push_back(KeysWere(summary.attached) + "attached to a session, as locks are, and " +
                     fate);
  }
  if (summary.leased > 0) {
    losses.push_back(KeysWere(summary.leased) + "attached to a lease" +
                     (ExportsLeases(arguments) ? " that has ended" : "") + ", and " + fate);
  }
  if (summary.leases_as_ttls > 0) {
    losses.push_back(KeysWere(summary.leases_as_ttls) +
                     "attached to a lease, and exported with its remaining time as a TTL");
  }
  for (const auto& [reason, skipped] : summary.skipped_by_reason) {
    losses.push_back(KeysWere(skipped.count) + "skipped: " + reason + " (" +
                     Escape(skipped.first_key) + (skipped.count > 1 ? ", ...)" : ")"));
  }
  return losses;
}

// The summary goes to stderr even with --json, because stdout has the exported data.
void PrintExportSummary(const Settings& settings, const ExportArguments& arguments,
                        const ExportSummary& summary, Json json = {}) {
  const std::vector<std::string> losses = DescribeExportLosses(summary, arguments);
  if (!settings.json) {
    for (const std::string& loss : losses) PrintError(loss);
    return;
  }
  json["format"] = arguments.format;
  json["written"] = summary.written;
  json["skipped"] = summary.skipped;
  json["ttls_dropped"] = summary.ttls_dropped;
  json["attached"] = summary.attached;
  json["leased"] = summary.leased;
  json["leases_as_ttls"] = summary.leases_as_ttls;
  json["not_carried_over"] = losses;
  std::cerr << JsonText(json) << '\n';
}

using LeaseReader = std::function<Result<LeaseTimes>(const ScanPage&)>;

Result<void> ExportPage(ScanPage& page, const ExportArguments& arguments,
                        const LeaseReader& read_leases, RecordWriter& writer,
                        ExportSummary& summary) {
  const bool keeps_ttl = FindExportFormat(arguments.format).keeps_ttl;
  const bool exports_leases = ExportsLeases(arguments);
  const Result<LeaseTimes> leases = exports_leases ? read_leases(page) : Result<LeaseTimes>();
  if (!leases) return std::unexpected(leases.error());
  for (Item& item : page.items) {
    if (exports_leases && item.lease != 0) {
      ExportLeasedItem(item, *leases, writer, summary);
    } else {
      ExportItem(item, arguments, keeps_ttl, writer, summary);
    }
  }
  return {};
}

// Writes the pages of a PageReader or SalvageReader, and returns the last one. It stops early if
// stdout fails.
template <typename Reader>
Result<ScanPage> ExportPages(Reader& reader, const LeaseReader& read_leases,
                             const ExportArguments& arguments, ExportSummary& summary) {
  Result<ScanPage> page = reader.Next();
  if (!page) return page;
  const auto writer = FindExportFormat(arguments.format).make(std::cout);
  while (page) {
    const Result<void> exported = ExportPage(*page, arguments, read_leases, *writer, summary);
    if (!exported) page = std::unexpected(exported.error());
    if (!page || !std::cout || !reader.more()) break;
    page = reader.Next();
  }
  if (page) writer->Finish();
  std::cout.flush();
  if (!page) PrintError("the export stopped early, so the output is incomplete");
  return page;
}

ExitCode ExportAll(const Settings& settings, const ExportArguments& arguments) {
  PageReader reader(settings, Range::Prefix(arguments.prefix),
                    {.level = arguments.read.level(), .node = settings.node});
  // Leases have no past states. In an earlier state than that of the keys, one could be missing.
  const auto read_leases = [&](const ScanPage& keys) -> Result<LeaseTimes> {
    const ReadOptions options{.level = AtLeast(keys.token), .node = settings.node};
    LeaseTimes times;
    const Result<void> read = ReadLeaseTimes(reader.client(), keys, options, times);
    if (!read) return std::unexpected(read.error());
    return times;
  };
  ExportSummary summary;
  Result<ScanPage> page = ExportPages(reader, read_leases, arguments, summary);
  if (!page && internal::IsCausedByCorruption(page.error())) {
    page.error().detail += ". If no member is intact, --skip-damaged exports the readable keys";
  }
  if (!page) return Report(settings, Json(), page.error());
  if (!std::cout) return kExitOther;
  PrintReadReply(settings, *page);
  PrintExportSummary(settings, arguments, summary);
  return summary.skipped == 0 ? kExitOk : kExitOther;
}

ExitCode ExportReadable(const Settings& settings, const ExportArguments& arguments) {
  if (arguments.read.level().as_of) {
    PrintError("--skip-damaged exports a node's latest state: omit --read as-of");
    return kExitUsage;
  }
  SalvageReader reader(settings, Range::Prefix(arguments.prefix));
  ExportSummary summary;
  const auto read_leases = [&](const ScanPage& keys) -> Result<LeaseTimes> {
    return reader.ReadLeases(keys);
  };
  const Result<ScanPage> page = ExportPages(reader, read_leases, arguments, summary);
  if (!page) return Report(settings, Json(), page.error());
  if (!std::cout) return kExitOther;
  PrintExportSummary(settings, arguments, summary, reader.ToJson());
  if (!settings.json) std::ranges::for_each(reader.Describe(), PrintError);
  if (summary.skipped > 0) return kExitOther;
  return reader.complete() ? kExitOk : kExitIncomplete;
}

ExitCode Export(const Settings& settings, const ExportArguments& arguments) {
  if (settings.json) SuppressCertificateWarning();
  BufferBulkOutput();
  return arguments.skip_damaged ? ExportReadable(settings, arguments)
                                : ExportAll(settings, arguments);
}

std::vector<std::string> ExportFormatNames() {
  std::vector<std::string> names;
  for (const ExportFormat& one : ExportFormats()) names.emplace_back(one.name);
  return names;
}

std::string DescribeExportFormats() {
  std::string text;
  for (const ExportFormat& one : ExportFormats()) {
    text +=
        (text.empty() ? "" : "\n") + std::string(one.name) + ": " + std::string(one.description);
  }
  return text;
}

}  // namespace

Command AddExport(Syntax app) {
  auto arguments = std::make_shared<ExportArguments>();
  Syntax command = app.Subcommand(
      "export", "Export keys and values as text, JSON or CSV, or for etcd or Consul");
  command
      .Option("prefix,--prefix", arguments->prefix,
              "Export only keys with this prefix (default: all keys)")
      .NotInConfig();
  command.Option("--format", arguments->format, DescribeExportFormats())
      .OneOf(ExportFormatNames())
      .ShowDefault();
  const Argument omit_attached =
      command
          .Flag("--omit-attached", arguments->omit_attached,
                "Omit all keys of leases and sessions, such as locks. By default, lines and jsonl "
                "keep a leased key with its remaining time. --omit-attached=false exports both "
                "kinds as permanent keys")
          .NotInConfig();
  command
      .Flag("--drop-ttls", arguments->drop_ttls,
            "Export keys that have a TTL as permanent keys, and omit leased keys. Otherwise csv, "
            "consul and etcd skip keys that have a TTL")
      .NotInConfig();
  command
      .Flag("--skip-damaged", arguments->skip_damaged,
            "Export every readable key of the most advanced member, and report what is missing. "
            "Needs no leader, and ignores --read")
      .NotInConfig();
  AddLevelOptions(command, arguments->read, ReadLevels::kAll);
  command.Footer(
      "The output is marked, so that the import of a truncated export fails. `quorate scan` prints "
      "plain lines.\n"
      "Dropped TTLs, attached keys and skipped keys are counted on stderr, with --json as "
      "one object.\n"
      "Exit: 0 success, 1 some keys cannot be represented in this format,\n"
      "9 --skip-damaged lost keys or omitted log entries.\n"
      "Examples:\n"
      "  quorate export user/ --format csv >users.csv\n"
      "  quorate export accounts/ --read as-of:1093 --format jsonl\n"
      "  quorate export --skip-damaged --format jsonl >rescued.jsonl\n"
      "  quorate export --format consul | consul kv import -\n"
      "  quorate export --format etcd | sh");
  return {.syntax = command,
          .run = [arguments, omit_attached](const Settings& settings, Interrupt&) {
            arguments->omit_attached_given = omit_attached.given();
            return Export(settings, *arguments);
          }};
}

}  // namespace quorate::tools
