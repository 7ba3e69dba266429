#include "tools/kv/delete_range.h"

#include <unistd.h>

#include <csignal>
#include <iostream>
#include <utility>

#include "client/common/idempotency_key.h"
#include "client/common/shell_word.h"
#include "src/format/arguments.h"
#include "tools/common/output.h"
#include "tools/common/progress.h"
#include "tools/kv/delete_batch.h"
#include "tools/kv/delete_output.h"

namespace quorate::tools {
namespace {

std::string GoOnWith(const Settings& settings, Range left, std::uint32_t step,
                     bool return_previous) {
  if (left.first == std::string(1, '\0')) left.first.clear();  // No key precedes it.
  if (!FitsShellWord(left.first) || !FitsShellWord(left.last)) return "repeat the command";
  std::string command = "run: quorate del";
  if (!left.first.empty() || left.last.empty()) command += " " + ShellKeyOption("--from", left.first);
  command += left.last.empty() ? " --yes" : " " + ShellKeyOption("--to", left.last);
  command += " --step " + std::to_string(step);
  if (return_previous) command += " --return-previous";
  return command + settings.ConnectionWords();
}

// `error` is null after an interrupt, and after a failure of stdout. `step` is 0 for an atomic
// delete, which has nothing to resume.
ExitCode BrokenOff(const Settings& settings, const DeleteOutput& output, std::uint64_t deleted,
                   const Range& left, std::uint32_t step, bool return_previous,
                   const Error* error) {
  if (step != 0 && (!settings.json || !std::cout)) {
    PrintError(Grouped(deleted) + " keys deleted so far. To resume, " +
               GoOnWith(settings, left, step, return_previous));
  }
  if (settings.json) {
    Json json;
    json["deleted"] = deleted;
    AddBytes(json, "resume", left.first);
    if (error == nullptr) json["interrupted"] = true;
    json["error"] = error != nullptr ? ToJson(*error) : Json();
    output.PrintResult(json);
  } else if (error != nullptr) {
    PrintError(ToString(*error));
  }
  return error != nullptr ? ToExitCode(*error) : kExitInterrupted;
}

ExitCode Finish(const Settings& settings, const DeleteOutput& output, std::uint64_t deleted,
                std::uint64_t steps, bool return_previous, const WriteReply& last) {
  if (settings.json) {
    Json json;
    json["deleted"] = deleted;
    json["steps"] = steps;
    json["resume"] = nullptr;
    AddWriteReply(json, last);
    AddRequestId(settings, json);
    output.PrintResult(json);
  } else if (!return_previous) {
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
  range.Option("--step", arguments.step, "Delete the range in steps of this many keys")
      .Between(1, 1000)
      .HiddenWhileEmpty();
  range
      .Flag("--yes", arguments.yes,
            "Confirm a range with no upper bound, or with an empty --prefix, --from or --to")
      .NotInConfig();
}

ExitCode DeleteRange(const Settings& settings, Interrupt& interrupt, const std::string& key,
                     const DeleteRangeArguments& arguments, const WriteOptions& options) {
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
  const bool previous = options.return_previous;
  if (previous) std::signal(SIGPIPE, SIG_IGN);  // A closed pipe must not take a batch with it.
  Client client(settings.client_options());
  const bool shares_terminal = previous && IsTerminal(STDOUT_FILENO);
  Progress progress("deleting", 0, settings.verbose, " keys");
  DeleteOutput output(settings, previous);
  std::uint64_t deleted = 0;
  for (std::uint64_t number = 0;; ++number) {
    const WriteOptions write{
        .return_previous = previous,
        .node = options.node,
        .idempotency_key = IdempotencyKeyOfStep(options.idempotency_key, number)};
    const auto [step, items] = arguments.step == 0
                                   ? DeleteWholeRange(client, left, write)
                                   : DeleteBatch(client, left, arguments.step, write);
    if (!step) {
      progress.Clear();
      RescueItems("these keys may have been deleted, and had these values just before", items);
      return BrokenOff(settings, output, deleted, left, arguments.step, previous, &step.error());
    }
    deleted += step->deleted;
    const bool printed = output.PrintPrevious(items);
    if (step->resume.empty()) {
      progress.Clear();
      if (deleted == 0) WarnOfWildcard(settings, arguments.prefix.value_or(""));
      return Finish(settings, output, deleted, number + 1, previous, step->write);
    }
    left.first = step->resume;
    if (!shares_terminal) progress.Update(deleted, 0);
    if (interrupt.raised() || !printed) {
      progress.Clear();
      return BrokenOff(settings, output, deleted, left, arguments.step, previous, nullptr);
    }
  }
}

}  // namespace quorate::tools
