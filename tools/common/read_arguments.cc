#include "tools/common/read_arguments.h"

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
  ReadOptions options{.level = level(), .node = settings.node, .explain = explain};
  if (!sla.empty()) options.sla = ParseSla(sla).value_or(Sla{});
  return options;
}

void AddLevelOptions(Syntax command, ReadArguments& arguments, ReadLevels levels) {
  const std::string last_levels =
      levels == ReadLevels::kAll ? "eventual, strong-local for global prefixes, or as-of:TOKEN or as-of:INDEX for keys that have history"
                                 : "or eventual";
  command
      .Option("--read", arguments.read,
              "Set the read level: strong, bounded:200ms, bounded:200ms,lag=10, session:TOKEN, " +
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
              "bounded:200ms@10ms > eventual'. Overrides --on-unmet, and any --read except as-of")
      .Check([](const std::string& text) { return Complaint(ParseSla(text)); }, "SLA")
      .HiddenWhileEmpty();  // as above
  command
      .Flag("--explain", arguments.explain,
            "Explain how each node handled the read, on stderr (or as a field with --json)")
      .NotInConfig();
}

}  // namespace quorate::tools
