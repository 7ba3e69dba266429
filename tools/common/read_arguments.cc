#include "tools/common/read_arguments.h"

#include "client/types/level.h"
#include "src/flags/program.h"

namespace quorate::tools {
namespace {

// CLI11 wants an empty string for what is right, else what is wrong with it.
template <typename T>
std::string Complaint(const Result<T>& parsed) {
  return parsed ? std::string() : parsed.error().detail;
}

}  // namespace

Level ReadArguments::level() const {
  Level level = ParseLevel(read).value_or(kStrong);  // checked when it was read
  if (on_unmet == "wait") level.on_unmet = OnUnmet::kWait;
  if (on_unmet == "refuse") level.on_unmet = OnUnmet::kRefuse;
  if (on_unmet == "serve") level.on_unmet = OnUnmet::kServeAnyway;
  return level;
}

ReadOptions ReadArguments::options(const Settings& settings) const {
  return {.level = level(), .node = settings.node, .explain = explain};
}

// The SLA replaces the default level, which --print-config also writes. As a flag, it overrides the
// level of a variable or the file too. It never overrides a token or a past state.
Result<ReadOptions> ReadArguments::OptionsWithSla(const Settings& settings) const {
  ReadOptions result = options(settings);
  if (sla.empty()) return result;
  result.sla = ParseSla(sla).value_or(Sla{});
  const Program& program = *settings.program;
  const bool overrides = program.OnCommandLine("get.sla");
  Level& asked = result.level;
  if (!program.OnCommandLine("get.read") && (overrides || read == ToString(kStrong))) {
    asked = {.token = asked.token, .on_unmet = asked.on_unmet, .as_of = asked.as_of};
  }
  if (overrides && !program.OnCommandLine("get.on-unmet")) asked.on_unmet = OnUnmet::kWait;
  return internal::CombineSla(result.sla, asked).transform([&](const Sla&) { return result; });
}

void AddLevelOptions(Syntax command, ReadArguments& arguments, ReadLevels levels) {
  const std::string last_levels =
      levels == ReadLevels::kAll ? "eventual, strong-local for global prefixes, or as-of:TOKEN or as-of:INDEX for keys that have history"
                                 : "or eventual";
  command
      .Option("--read", arguments.read,
              "Set the read level: strong, bounded:200ms, bounded:200ms,lag=10, session:TOKEN, "
              "session:REVISION, " +
                  last_levels + ". Combine bounded and session as bounded:200ms,session:TOKEN")
      .Check([](const std::string& text) { return Complaint(ParseLevel(text)); }, "LEVEL")
      .Environment("QUORATE_READ")
      .ShowDefault();
  command
      .Option(
          "--on-unmet", arguments.on_unmet,
          "Choose the action when a node cannot meet the level yet: wait (for missing entries or "
          "the leader), refuse (fail at once) or serve (return the data with its known staleness)")
      .OneOf({"wait", "refuse", "serve"})
      .Environment("QUORATE_ON_UNMET")
      .HiddenWhileEmpty();  // so that --print-config leaves it out while it is empty
}

void AddReadOptions(Syntax command, ReadArguments& arguments) {
  AddLevelOptions(command, arguments, ReadLevels::kAll);
  command
      .Option("--sla", arguments.sla,
              "List read levels in order of preference, with latency budgets: 'strong@20ms > "
              "bounded:200ms@10ms > eventual'. With --read session:TOKEN, each step also includes the token")
      .Check([](const std::string& text) { return Complaint(ParseSla(text)); }, "SLA")
      .HiddenWhileEmpty();  // as above
  command
      .Flag("--explain", arguments.explain,
            "Explain how each node handled the read, on stderr (or as a field with --json)")
      .NotInConfig();
}

}  // namespace quorate::tools
