#include "src/flags/arguments.h"

#include <CLI/CLI.hpp>
#include <utility>

namespace quorate {
namespace {

const CLI::App* FindSubcommand(const CLI::App& app, const std::string& name) {
  for (const CLI::App* command : app.get_subcommands({})) {
    if (command->get_name() == name) return command;
  }
  return nullptr;
}

// Returns the flag that a word such as "--to" or "--to=b" names, or null.
const CLI::Option* FindFlag(const CLI::App& app, const CLI::App& command, const std::string& word) {
  if (!word.starts_with('-')) return nullptr;
  const std::string name = word.substr(0, word.find('='));
  const CLI::Option* const own = command.get_option_no_throw(name);
  return own != nullptr ? own : app.get_option_no_throw(name);
}

bool TakesNextWord(const CLI::Option* flag, const std::string& word) {
  return flag != nullptr && flag->get_items_expected_max() > 0 &&
         word.find('=') == std::string::npos;
}

// Keeps the value in "--flag=VALUE" intact if it happens to start like an escaped argument.
void EscapeAttachedValue(std::string& word) {
  const std::size_t equals = word.find('=');
  if (!word.starts_with("--") || equals == std::string::npos) return;
  const std::string value = word.substr(equals + 1);
  if (UnescapeArgument(value) != value) word = word.substr(0, equals + 1) + EscapeArgument(value);
}

// `words` are escaped, and `first` is the position after the name of the command. A command line
// with both a positional argument and a value for --prefix is invalid, so no valid one is changed.
void MoveArgumentAfterPrefix(const CLI::App& app, const CLI::App& command, std::size_t first,
                             std::vector<std::string>& words) {
  const auto has = [&](const char* name) { return command.get_option_no_throw(name) != nullptr; };
  if (!has("--prefix") || (!has("key") && !has("prefix"))) return;
  std::size_t prefix = 0;
  std::vector<std::size_t> positionals;
  for (std::size_t i = first; i < words.size(); ++i) {
    if (words[i] == "--prefix" && (i + 1 == words.size() || words[i + 1].starts_with('-'))) {
      prefix = i;
    } else if (const CLI::Option* const flag = FindFlag(app, command, words[i])) {
      if (TakesNextWord(flag, words[i])) ++i;
    } else if (!words[i].starts_with('-')) {
      positionals.push_back(i);
    }
  }
  if (prefix == 0 || positionals.empty()) return;
  const auto at = [&](std::size_t i) { return words.begin() + static_cast<std::ptrdiff_t>(i); };
  std::string value = std::move(words[positionals[0]]);
  words.erase(at(positionals[0]));
  words.insert(at(positionals[0] < prefix ? prefix : prefix + 1), std::move(value));
  if (words.back() == "--") words.pop_back();
}

// In `elect NAME -- COMMAND`, the command must not fill the place of the omitted proposal.
void FillOmittedProposal(const CLI::App& app, const CLI::App& command, std::size_t first,
                         std::vector<std::string>& words) {
  if (command.get_option_no_throw("proposal") == nullptr) return;
  std::size_t positionals = 0;
  std::size_t i = first;
  for (; i < words.size() && words[i] != "--"; ++i) {
    const std::string& word = words[i];
    if (const CLI::Option* const flag = FindFlag(app, command, word)) {
      if (TakesNextWord(flag, word)) ++i;
    } else if (FindFlag(app, command, word.substr(0, 2)) == nullptr) {  // as in -vv
      ++positionals;
    }
  }
  if (positionals != 1 || i + 1 >= words.size()) return;
  if (words[i + 1].starts_with(EscapeArgument("-"))) return;  // No command starts with a dash.
  words.insert(words.begin() + static_cast<std::ptrdiff_t>(i + 1), EscapeArgument(""));
}

}  // namespace

bool StoresValue(const CLI::App& command) {
  return command.get_option_no_throw("value") != nullptr;
}

std::vector<std::string> WithHelpAsFlag(std::vector<std::string> words) {
  if (!words.empty() && words[0] == "help") {
    words.erase(words.begin());
    words.emplace_back("--help");
  }
  if (words.size() == 1 && words[0] == "version") words[0] = "--version";
  return words;
}

std::vector<std::string> PrepareArguments(const CLI::App& app, std::vector<std::string> words) {
  const CLI::App* command = nullptr;
  std::size_t after_command = 0;
  bool after_double_dash = false;
  // For a command that stores a value, "-Xmx512m" is that value and not a flag.
  const auto is_dashed_value = [&](const std::string& word) {
    return command != nullptr && StoresValue(*command) && word.size() > 1 && word[0] == '-' &&
           word[1] != '-' && app.get_option_no_throw(word) == nullptr;
  };
  // In "--user backup", the second word is not a command.
  const auto follows_global_option = [&](std::size_t i) {
    return i > 0 && TakesNextWord(FindFlag(app, app, words[i - 1]), words[i - 1]);
  };
  for (std::size_t i = 0; i < words.size(); ++i) {
    std::string& word = words[i];
    const bool list = word.starts_with('[') && word.ends_with(']');
    const bool looks_escaped = UnescapeArgument(word) != word;
    if (after_double_dash || list || looks_escaped || is_dashed_value(word)) {
      word = EscapeArgument(std::move(word));
    } else if (word == "--") {
      after_double_dash = true;
    } else if (command == nullptr && !follows_global_option(i)) {
      command = FindSubcommand(app, word);
      after_command = i + 1;
    }
    EscapeAttachedValue(word);
  }
  if (command != nullptr) MoveArgumentAfterPrefix(app, *command, after_command, words);
  if (command != nullptr) FillOmittedProposal(app, *command, after_command, words);
  return words;
}

}  // namespace quorate
