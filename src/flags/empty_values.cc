#include "src/flags/empty_values.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace quorate {
namespace {

// An empty value turns these switches on, and is an error for all others. Never list a switch that
// grants a permission, creates a cluster, or removes data or a protection.
constexpr auto kHarmlessSwitches = std::to_array<std::string_view>(
    {"--check",        "--count",       "--dry-run",         "--expect-absent",
     "--explain",      "--help",        "--incidents",       "--json",
     "--keys",         "--keys-only",   "--learner",         "--list",
     "--listen",       "--merge",       "--no-preload",      "--omit-attached",
     "--once",         "--preload",     "--previous",        "--print-config",
     "--range",        "--restartable", "--return-previous", "--snapshot",
     "--test-restore", "--verbose",     "--verify",          "--version"});

// Returns the flag of `command` or of one of its parents, or null.
const CLI::Option* FindInheritedFlag(const CLI::App* command, const std::string& name) {
  if (!name.starts_with('-')) return nullptr;
  for (; command != nullptr; command = command->get_parent()) {
    if (const CLI::Option* const flag = command->get_option_no_throw(name)) return flag;
  }
  return nullptr;
}

// Returns the subcommand that `word` names, or else `command` itself.
const CLI::App* CommandAfter(const CLI::App* command, const std::string& word) {
  for (const CLI::App* subcommand : command->get_subcommands({})) {
    if (!word.empty() && subcommand->get_name() == word) return subcommand;
  }
  return command;
}

void AppendEmptyFlag(const CLI::Option& flag, const std::string& name, ResolvedWords& resolved) {
  resolved.words.push_back(name);
  if (flag.get_items_expected_max() > 0) {
    resolved.words.emplace_back();
  } else if (std::ranges::find(kHarmlessSwitches, name) == kHarmlessSwitches.end()) {
    resolved.error = name + ": the value is empty: expected true or false";
  }
}

// CLI11 drops the empty items of "$a,$b", and takes the next word if none is left.
void RejectEmptyList(const CLI::Option& flag, const std::string& value, ResolvedWords& resolved) {
  if (!value.empty() && value.find_first_not_of(flag.get_delimiter()) == std::string::npos) {
    resolved.error = flag.get_name() + ": all items of the list are empty";
  }
}

// From 2.6 on, CLI11 reports a missing argument before it looks at any value, unless told
// otherwise.
void CheckValuesFirst([[maybe_unused]] CLI::App& app) {
#if CLI11_VERSION_MAJOR * 100 + CLI11_VERSION_MINOR >= 206
  for (CLI::Option* option : app.get_options()) {
    if (option->get_callback_priority() == CLI::CallbackPriority::Normal) {
      option->callback_priority(CLI::CallbackPriority::PreRequirementsCheck);
    }
  }
  for (CLI::App* command : app.get_subcommands({})) CheckValuesFirst(*command);
#endif
}

}  // namespace

ResolvedWords ResolveEmptyValues(const CLI::App& app, const std::vector<std::string>& words) {
  ResolvedWords resolved;
  const CLI::App* command = &app;
  auto next = words.begin();
  while (next != words.end() && *next != "--") {
    const std::string& word = *next++;
    const std::string name = word.substr(0, word.find('='));
    const CLI::Option* const flag = FindInheritedFlag(command, name);
    if (flag != nullptr && name.starts_with("--") && word == name + "=") {
      AppendEmptyFlag(*flag, name, resolved);
      continue;
    }
    resolved.words.push_back(word);
    if (flag == nullptr) {
      command = CommandAfter(command, word);
    } else if (word != name) {
      RejectEmptyList(*flag, word.substr(name.size() + 1), resolved);
    } else if (flag->get_items_expected_min() > 0 && next != words.end()) {
      RejectEmptyList(*flag, *next, resolved);
      resolved.words.push_back(*next++);  // The flag's value may look like a flag or a command.
    }
  }
  resolved.words.insert(resolved.words.end(), next, words.end());
  return resolved;
}

void ParseWords(CLI::App& app, std::vector<std::string> words) {
  CheckValuesFirst(app);
  std::ranges::reverse(words);  // CLI11 expects reverse order.
  app.parse(words);
}

void ParseArguments(CLI::App& app, int argc, const char* const* argv) {
  if (app.get_name().empty()) app.name(argv[0]);
  ResolvedWords resolved = ResolveEmptyValues(app, {argv + 1, argv + argc});
  if (!resolved.error.empty()) throw CLI::ValidationError(resolved.error);
  ParseWords(app, std::move(resolved.words));
}

}  // namespace quorate
