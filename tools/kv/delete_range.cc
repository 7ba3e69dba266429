#include "tools/kv/delete_range.h"

#include <iostream>
#include <utility>

#include "client/common/idempotency_key.h"
#include "src/format/arguments.h"
#include "tools/common/output.h"
#include "tools/common/progress.h"

namespace quorate::tools {
namespace {

// In a form that the shell reads back, whatever the bytes ($'...' knows the escapes).
std::string ShellWord(const std::string& key) {
  std::string text = "$'";
  for (const char c : Escape(key)) {
    if (c == '\'') text += '\\';
    text += c;
  }
  return text + "'";
}

std::string GoOnWith(const Range& left) {
  if (left.first.empty() && !left.last.empty()) return "quorate del --to " + ShellWord(left.last);
  return "quorate del --from " + ShellWord(left.first) +
         (left.last.empty() ? " --yes" : " --to " + ShellWord(left.last));
}

ExitCode BrokenOff(const Settings& settings, std::uint64_t deleted, const Range& left,
                   const Error* error) {
  const std::string advice =
      Grouped(deleted) + " keys deleted so far. To resume, run: " + GoOnWith(left);
  if (!settings.json) PrintError(advice);
  Json json;
  json["deleted"] = deleted;
  AddBytes(json, "resume", left.first);
  if (error != nullptr) return Report(settings, std::move(json), *error);
  json["interrupted"] = true;
  json["error"] = nullptr;
  if (settings.json) PrintJson(json);
  return kExitInterrupted;
}

ExitCode Finish(const Settings& settings, std::uint64_t deleted, const WriteReply& last) {
  if (settings.json) {
    Json json;
    json["deleted"] = deleted;
    json["resume"] = nullptr;
    AddWriteReply(json, last);
    PrintJsonReply(settings, std::move(json));
  } else {
    std::cout << deleted << '\n' << std::flush;
  }
  PrintWriteReply(settings, last);
  return deleted > 0 ? kExitOk : kExitNotFound;
}

}  // namespace

void AddRangeOptions(Syntax command, Argument key, DeleteRangeArguments& arguments) {
  Syntax range = command.Group("range", "Delete a range of keys instead of one key");
  range.Option("--prefix", arguments.prefix, "Delete the keys with this prefix")
      .Excludes(key)
      .NotInConfig();
  range.Option("--from", arguments.from, "Start the range at this key (inclusive)")
      .Excludes(key)
      .NotInConfig();
  range.Option("--to", arguments.to, "End the range at this key (exclusive)")
      .Excludes(key)
      .NotInConfig();
  range.Option("--step", arguments.step, "Delete this many keys per atomic batch")
      .Between(1, 1000)
      .ShowDefault();
  range
      .Flag("--yes", arguments.yes,
            "Confirm a range with no upper bound, or with an empty --prefix, --from or --to")
      .NotInConfig();
}

ExitCode DeleteRange(const Settings& settings, Interrupt& interrupt, const std::string& key,
                     const DeleteRangeArguments& arguments, const std::string& idempotency_key) {
  const RangeBounds bounds{arguments.prefix, arguments.from, arguments.to};
  Range left = bounds.range();
  if (!key.empty()) {
    PrintError("specify either a key or a range, not both");
    return kExitUsage;
  }
  if (const auto risk = DescribeDeleteRisk(bounds, "--"); risk && !arguments.yes) {
    PrintError(*risk + ". Add --yes to confirm");
    return kExitUsage;
  }
  interrupt.SetHandler([] {});  // the step under way is waited for
  Client client(settings.client_options());
  Progress progress("deleting", 0, settings.verbose, " keys");
  std::uint64_t deleted = 0;
  for (std::uint64_t number = 0;; ++number) {
    const auto step = client.DeleteRange(
        left, arguments.step,
        {.node = settings.node, .idempotency_key = IdempotencyKeyOfStep(idempotency_key, number)});
    if (!step) {
      progress.Clear();
      return BrokenOff(settings, deleted, left, &step.error());
    }
    deleted += step->deleted;
    if (step->resume.empty()) {
      progress.Clear();
      if (deleted == 0) WarnOfWildcard(settings, arguments.prefix.value_or(""));
      return Finish(settings, deleted, step->write);
    }
    left.first = step->resume;
    progress.Update(deleted, 0);
    if (interrupt.raised()) {
      progress.Clear();
      return BrokenOff(settings, deleted, left, nullptr);
    }
  }
}

}  // namespace quorate::tools
