// quorate watch: prints changes to keys as they happen.
#include <chrono>
#include <csignal>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include "base/json_text.h"
#include "client/common/parse.h"
#include "client/common/quantity.h"
#include "src/format/arguments.h"
#include "src/format/changes.h"
#include "tools/common/command.h"
#include "tools/common/output.h"
#include "tools/kv/change_command.h"

namespace quorate::tools {
namespace {

constexpr std::chrono::milliseconds kWatchRetryDelay{200};
// Bounds the time until the end of a trouble is reported.
constexpr std::chrono::milliseconds kCliQuietTime{1500};

struct WatchArguments {
  std::string prefix;
  std::string from_key;
  std::string to;
  std::string from;  // a WatchPosition, or empty to start now
  std::string command;
  std::string max_age = std::to_string(kDefaultWatchMaxAge.count()) + "ms";
  std::uint64_t limit = 0;
  bool previous = false;
};

// All changes up to `token` have been handled, and the first `handled` ones of the next entry.
// The text form is TOKEN, or TOKEN+HANDLED inside an entry.
struct WatchPosition {
  Token token;
  std::uint64_t handled = 0;
};

std::string FormatPosition(const WatchPosition& position) {
  return ToString(position.token) +
         (position.handled == 0 ? "" : "+" + std::to_string(position.handled));
}

Parsed<WatchPosition> ParsePosition(std::string_view text) {
  const std::size_t plus = text.find('+');
  const Parsed<Token> token = ParseWatchFrom(text.substr(0, plus));
  if (!token) return std::unexpected(token.error());
  if (plus == std::string_view::npos) return WatchPosition{.token = *token};
  const auto handled = ParseInteger<std::uint64_t>(std::string(text.substr(plus + 1)));
  if (!handled) return std::unexpected("a number of changes must follow the '+' of a position");
  return WatchPosition{.token = *token, .handled = *handled};
}

void Print(const Settings& settings, const KeyChange& change) {
  if (settings.json) return PrintJsonReply(settings, ToJson(change), "watch");
  std::cout << change.revision << '\t' << (change.deleted ? "del" : "put") << '\t'
            << Escape(change.key);
  if (!change.deleted) std::cout << '\t' << Escape(change.value);
  if (change.previous && change.previous_record) std::cout << '\t' << Escape(*change.previous);
  std::cout << '\n';
}

class Watcher {
 public:
  Watcher(const Settings& settings, Interrupt& interrupt, const WatchArguments& arguments)
      : settings_(settings),
        interrupt_(interrupt),
        arguments_(arguments),
        client_(settings.client_options()) {
    if (!arguments.from.empty()) position_ = *ParsePosition(arguments.from);
    options_.previous = arguments.previous;
    options_.quiet = kCliQuietTime;
    options_.node = settings.node;
    options_.cancellation = Cancellation::Make();
    if (const auto max_age = ParseDuration(arguments.max_age)) {
      options_.max_age = std::chrono::ceil<std::chrono::milliseconds>(*max_age);
    }
    interrupt.SetHandler([stop = options_.cancellation] { stop.Cancel(); });
  }

  ExitCode Run() {
    const ExitCode code = Follow();
    if (position_) {
      PrintError((resumable_ ? "to resume, use --from " : "the last position was ") +
                 FormatPosition(*position_));
    }
    return code;
  }

 private:
  ExitCode Follow() {
    const Range range = MakeKeyRange(arguments_.prefix, arguments_.from_key, arguments_.to);
    while (!interrupt_.raised()) {
      if (position_) options_.from = position_->token;
      const Result<ChangePage> page = client_.NextChanges(range, options_);
      if (interrupt_.raised()) break;
      if (!page) {
        if (!ShouldRetry(page.error())) return Fail(page.error());
        if (trouble_.empty()) SetTrouble(page.error().detail);
        std::this_thread::sleep_for(kWatchRetryDelay);
        continue;
      }
      if (!position_ && settings_.verbose) {
        PrintError("watching from index " + std::to_string(page->next.index));
      }
      SetTrouble(page->trouble);
      if (const std::optional<ExitCode> code = HandlePage(*page)) return *code;
    }
    return kExitInterrupted;
  }

  // Returns the exit code if the watch ends in this page.
  std::optional<ExitCode> HandlePage(const ChangePage& page) {
    WatchPosition reached = position_.value_or(WatchPosition{.token = StartOf(page)});
    std::optional<ExitCode> code;
    for (std::size_t i = CountHandled(page); i < page.changes.size() && !code; ++i) {
      code = HandleChange(page.changes[i]);
      if (code) break;
      Advance(reached, page, i);
      if (++seen_ == arguments_.limit) code = kExitOk;
    }
    if (!code && page.next.index > reached.token.index) reached.handled = 0;
    if (!code) reached.token = page.next;
    // Changes that may not have reached stdout do not count as handled.
    if (!std::cout.flush()) return kExitOther;
    position_ = reached;
    return code;
  }

  static Token StartOf(const ChangePage& page) {
    return page.changes.empty() ? page.next : TokenBefore(page, 0);
  }

  // Returns the position before the entry of the page's change number `i`.
  static Token TokenBefore(const ChangePage& page, std::size_t i) {
    return {.cluster_id = page.next.cluster_id,
            .incarnation = page.next.incarnation,
            .index = page.changes[i].revision - 1};
  }

  // Returns how many of the page's changes an earlier run has handled.
  std::size_t CountHandled(const ChangePage& page) const {
    std::size_t count = 0;
    while (position_ && count < position_->handled && count < page.changes.size() &&
           page.changes[count].revision == position_->token.index + 1) {
      ++count;
    }
    return count;
  }

  // Moves `position` past the page's change number `i`.
  static void Advance(WatchPosition& position, const ChangePage& page, std::size_t i) {
    if (const std::optional<Token> token = ResumeTokenAfter(page, i + 1)) {
      position = {.token = *token};
      return;
    }
    const Token before = TokenBefore(page, i);
    position.handled = position.token.index == before.index ? position.handled + 1 : 1;
    position.token = before;
  }

  // Returns an exit code if the change was not handled.
  std::optional<ExitCode> HandleChange(const KeyChange& change) const {
    if (interrupt_.raised()) return kExitInterrupted;
    if (arguments_.command.empty()) {
      Print(settings_, change);
      return std::nullopt;
    }
    const std::string line = JsonText(ToJson(change));
    const std::optional<int> status = RunChangeCommand(arguments_.command, line + '\n', interrupt_);
    if (!status) {
      PrintError("cannot start a process for --exec: check the limits on processes and memory");
      return kExitOther;
    }
    if (*status == 0) return std::nullopt;
    if (interrupt_.raised()) return kExitInterrupted;
    PrintError("the command exited with status " + std::to_string(*status) + " for index " +
               std::to_string(change.revision) + ", key " + Escape(change.key));
    return kExitOther;
  }

  // A temporary outage is retried, because the watch resumes without missing a change.
  bool ShouldRetry(const Error& error) const {
    if (error.error_class == ErrorClass::kFinal || error.code == ErrorCode::kCompacted ||
        error.password_rejected()) {
      return false;
    }
    return error.code != ErrorCode::kCannotConnect || position_;
  }

  ExitCode Fail(const Error& error) {
    resumable_ = error.code != ErrorCode::kCompacted && error.code != ErrorCode::kDiverged &&
                 error.code != ErrorCode::kFutureToken;
    return Report(settings_, Json(), error);
  }

  void SetTrouble(const std::string& trouble) {
    if (trouble == trouble_) return;
    trouble_ = trouble;
    PrintError(trouble.empty() ? "the watch is up to date again" : "waiting: " + trouble);
  }

  const Settings& settings_;
  Interrupt& interrupt_;
  const WatchArguments& arguments_;
  Client client_;
  WatchOptions options_;
  std::optional<WatchPosition> position_;
  bool resumable_ = true;  // false if the cluster no longer has the history after `position_`
  std::uint64_t seen_ = 0;
  std::string trouble_;  // as last reported
};

}  // namespace

Command AddWatch(Syntax app) {
  auto arguments = std::make_shared<WatchArguments>();
  Syntax watch = app.Subcommand("watch", "Stream changes to keys");
  watch.Option("prefix,--prefix", arguments->prefix, "Key prefix (default: all keys)")
      .NotInConfig();
  watch.Option("--from-key", arguments->from_key, "Start the key range at this key (inclusive)")
      .NotInConfig();
  watch.Option("--to", arguments->to, "End the key range at this key (exclusive)").NotInConfig();
  watch
      .Option("--from", arguments->from,
              "Start after this index or token, or at the position that an earlier watch printed "
              "(default: now)")
      .Transform(
          [](const std::string& text) { return ParsePosition(text).transform(FormatPosition); },
          "INDEX|TOKEN")
      .NotInConfig();
  watch
      .Option(
          "--exec", arguments->command,
          "Run this shell command for each change, one at a time, instead of printing the change")
      .NotInConfig();
  watch.Option("--limit", arguments->limit, "Exit after this many changes")
      .Positive()
      .NotInConfig();
  watch
      .Option("--max-age", arguments->max_age,
              "Move to another node when the data is older than this, and warn if no node is fresh")
      .Duration(std::chrono::milliseconds(100), std::chrono::hours(1))
      .ShowDefault()
      .NotInConfig();
  watch.Flag("--previous", arguments->previous,
             "Include the previous value: always for keys that have history, and for other keys "
             "with --json or --exec if the write read it");
  watch.Footer(
      "Each change is one line of tab-separated fields: index, put or del, key and value, escaped "
      "as in\n"
      "`quorate scan`. Changes arrive exactly once and in log order, even after a failover.\n"
      "--exec passes each change to the command on stdin, as one line of JSON. SIGINT, SIGTERM,\n"
      "SIGHUP and SIGQUIT reach the command and its descendants, which are killed a second later.\n"
      "If the command fails, the watch exits with 1, and its position precedes that change.\n"
      "When the watch ends, it prints its position on stderr. --from continues exactly there for "
      "the\n"
      "same keys, also inside a transaction.\n"
      "By default a node retains the last 64 MiB of changes (quorated --watch-bytes). A watch that "
      "needs\n"
      "older changes fails with COMPACTED. In that case, read the keys again and start a new "
      "watch.\n"
      "A watch under the prefix of `quorate history` reaches back to the history's floor, also\n"
      "after restarts. There, --previous adds the previous value, if any, as the last field.\n"
      "Examples:\n"
      "  quorate watch config/\n"
      "  quorate watch config/ --from \"$(quorate get config/app --json | jq -r .token)\"\n"
      "  quorate watch config/ --max-age 1s\n"
      "  quorate watch --from-key user/a --to user/n\n"
      "  quorate watch config/app --exec 'cat >> changes.jsonl'\n"
      "  quorate watch user/ --json | jq -r .key");
  return {.syntax = watch, .run = [arguments](const Settings& settings, Interrupt& interrupt) {
            // A closed stdout must end the watch with its position. A handler is used because the
            // --exec command would inherit SIG_IGN.
            std::signal(SIGPIPE, [](int) {});
            if (!arguments->command.empty()) interrupt.HandleTerminalSignals();
            return Watcher(settings, interrupt, *arguments).Run();
          }};
}

}  // namespace quorate::tools
