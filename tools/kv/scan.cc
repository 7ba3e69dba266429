// scan: keys in order, page by page, all at one index.
#include <algorithm>
#include <iostream>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "client/common/shell_word.h"
#include "src/format/arguments.h"
#include "src/format/line.h"
#include "tools/common/command.h"
#include "tools/common/output.h"
#include "tools/common/page_reader.h"
#include "tools/common/read_arguments.h"

namespace quorate::tools {
namespace {

struct ScanArguments {
  std::string prefix;
  std::string from;
  std::string to;
  std::string separator;
  ReadArguments read;
  std::uint64_t limit = 0;
  std::uint32_t page = 0;
  bool count = false;
  bool keys_only = false;
  bool descending = false;
};

// Replaces `lines`, which keeps its capacity from page to page.
void FormatItems(const Settings& settings, const ScanArguments& arguments,
                 std::span<const Item> items, const Certificate& certificate,
                 const std::string& request_id, std::string& lines) {
  lines.clear();
  for (const Item& item : items) {
    if (settings.json) {
      JsonLine line(std::move(lines));
      AddScanItem(line, item, arguments.keys_only);
      line["applied_index"] = certificate.applied_index;
      if (!request_id.empty()) line["request_id"] = request_id;
      lines = std::move(line).Finish();
    } else if (arguments.keys_only || item.is_prefix) {
      AppendEscaped(lines, item.key);
      lines += '\n';
    } else {
      AppendEscapedRecord(lines, item.key, item.value);
    }
  }
}

void PrintCount(const Settings& settings, const ScanArguments& arguments, std::uint64_t count,
                const ScanPage& page) {
  if (!settings.json) {
    std::cout << count << '\n';
    return;
  }
  Json json;
  json["count"] = count;
  json["level"] = arguments.read.name();
  AddReadReply(json, page);
  PrintJsonReply(settings, std::move(json));
}

// `key` is the last of `received` keys. An ascending scan resumes at it, so it must stay unprinted.
// A descending one resumes below it. Returns an empty string if no options continue exactly there.
std::string ScanResumeHint(const ScanArguments& arguments, const std::string& key,
                           std::uint64_t received) {
  const bool descending = arguments.descending;
  const std::string& bound = std::max(key, arguments.from);  // A group may start before the range.
  if (!FitsShellWord(bound)) return "";
  std::string hint = ". Use " + ShellKeyOption(descending ? "--to" : "--from", bound);
  const std::uint64_t printed = descending ? received : received - 1;
  if (arguments.limit != 0) hint += " --limit " + std::to_string(arguments.limit - printed);
  hint += arguments.read.level().as_of ? " to resume" : " to resume at a later index";
  const std::string& earlier = descending ? arguments.to : arguments.from;
  const bool replaces = arguments.limit != 0 || !earlier.empty();
  return replaces ? hint + ", in place of the earlier values" : hint;
}

ExitCode Scan(const Settings& settings, const ScanArguments& arguments) {
  const ScanOptions options{.level = arguments.read.level(),
                            .page_items = arguments.page,
                            .count_only = arguments.count,
                            .node = settings.node,
                            .keys_only = arguments.keys_only,
                            .limit = arguments.limit,
                            .separator = arguments.separator,
                            .prefix_bytes = arguments.prefix.size(),
                            .descending = arguments.descending};
  PageReader reader(settings, MakeKeyRange(arguments.prefix, arguments.from, arguments.to), options);
  std::string lines;
  // --from is inclusive, so a page's last item is printed only once the next page has arrived.
  std::string held_key;
  std::string held_line;
  Result<ScanPage> page;
  do {
    page = reader.Next();
    if (!page) {
      const bool has_output = !held_key.empty() && !settings.json;
      const std::string hint =
          has_output ? ScanResumeHint(arguments, held_key, reader.count()) : "";
      if (hint.empty() || arguments.descending) std::cout << held_line;
      if (std::cout.flush() && has_output) {
        PrintError("the scan failed and the output is incomplete" + hint);
      }
      return Report(settings, Json(), page.error());
    }
    const std::span<const Item> items = page->items;
    if (items.empty()) continue;
    FormatItems(settings, arguments, items.first(items.size() - 1), page->certificate,
                reader.request_id(), lines);
    if (!(std::cout << held_line << lines)) return kExitOther;
    FormatItems(settings, arguments, items.last(1), page->certificate, reader.request_id(), held_line);
    held_key = items.back().key;
  } while (reader.more());
  if (!(std::cout << held_line)) return kExitOther;
  if (arguments.count) PrintCount(settings, arguments, reader.count(), *page);
  if (reader.count() == 0) WarnOfWildcard(settings, arguments.prefix);
  PrintReadReply(settings, *page);
  return kExitOk;
}

}  // namespace

Command AddScan(Syntax app) {
  auto arguments = std::make_shared<ScanArguments>();
  Syntax scan = app.Subcommand("scan", "List keys and values by prefix or range");
  scan.Option("prefix,--prefix", arguments->prefix, "Key prefix (default: all keys)").NotInConfig();
  scan.Option("--from", arguments->from, "Lower bound of the keys (inclusive)").NotInConfig();
  scan.Option("--to", arguments->to, "Upper bound of the keys (exclusive)").NotInConfig();
  scan.Option("--separator", arguments->separator,
              "List one level: group the keys that contain this text after the prefix")
      .NotInConfig();
  scan.Option("--limit", arguments->limit, "Stop after this many keys").Positive().NotInConfig();
  scan.Option("--page", arguments->page,
              "Fetch this many keys per request (0: the server's default)")
      .ShowDefault();
  scan.Flag("--descending", arguments->descending, "List the range from its highest key down")
      .NotInConfig();
  scan.Flag("--keys-only", arguments->keys_only, "Print keys without values").NotInConfig();
  scan.Flag("--count", arguments->count, "Print only the number of keys")
      .Excludes("--limit")
      .Excludes("--keys-only")
      .NotInConfig();
  AddLevelOptions(scan, arguments->read, ReadLevels::kAll);
  scan.Footer(
      "Keys are read at one index and printed in order as KEY<tab>VALUE lines. Special and "
      "invisible\n"
      "bytes are escaped as \\t \\n \\r \\\\ or \\xNN. `quorate import --format lines` reads this "
      "format.\n"
      "With --separator, a group is one line that ends with the separator and has no value. It has\n"
      "\"prefix\": true with --json, and counts as one key for --limit and --count.\n"
      "Examples:\n"
      "  quorate scan lib\n"
      "  quorate scan config/ --separator /\n"
      "  quorate scan audit/ --descending --limit 20\n"
      "  quorate scan --count --read bounded:1s\n"
      "  quorate scan --from bash --to bc --keys-only\n"
      "  quorate scan accounts/ --read \"as-of:$(quorate history token)\"\n"
      "  quorate scan user/ --json | jq -r .key");
  return {.syntax = scan, .run = [arguments](const Settings& settings, Interrupt&) {
            return Scan(settings, *arguments);
          }};
}

}  // namespace quorate::tools
