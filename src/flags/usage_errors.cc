#include "src/flags/usage_errors.h"

#include <CLI/CLI.hpp>
#include <algorithm>

#include "client/common/shell_word.h"
#include "src/flags/aliases.h"
#include "src/flags/arguments.h"
#include "src/flags/configuration.h"
#include "src/flags/help_layout.h"

namespace quorate {
namespace {

// Includes the flags of option groups and of the chosen subcommands.
void CollectLongFlags(const CLI::App& app, std::vector<std::string>& flags) {
  for (const CLI::Option* option : OwnOptions(app)) {
    for (const std::string& name : option->get_lnames()) flags.push_back("--" + name);
  }
  for (const CLI::App* part : app.get_subcommands({})) {
    if (part->get_name().empty() || part->parsed()) CollectLongFlags(*part, flags);
  }
}

std::vector<std::string> CommandNames(const CLI::App& app) {
  std::vector<std::string> names;
  for (const CLI::App* command : app.get_subcommands({})) {
    if (!command->get_name().empty()) names.push_back(command->get_name());
  }
  return names;
}

std::string WithoutValue(const std::string& word) {
  return word.substr(0, word.find('='));
}

// CLI11's errors use a flag's main name. This returns the spellings that the user typed.
std::string AsTyped(const std::string& flag, const std::vector<std::string>& words) {
  const auto typed = [&words](const std::string& name) {
    return std::ranges::find(words, name, WithoutValue) != words.end();
  };
  const std::string alias(AliasOf(flag));
  if (alias.empty() || !typed(alias)) return flag;
  return typed(flag) ? flag + " (or " + alias + ")" : alias;
}

}  // namespace

std::string DidYouMean(std::string_view closest) {
  return closest.empty() ? "" : "; did you mean " + std::string(closest) + "?";
}

std::string UsageErrors::DescribeUnexpected() const {
  const std::vector<std::string> remaining = app_.remaining(/*recurse=*/true);
  const std::string word = remaining.empty() ? "" : UnescapeArgument(remaining.front());
  if (word.starts_with('-')) return DescribeFlag(word);
  // A word before the subcommand was meant as a command too: "kv" in "kv put colour green".
  const bool in_front =
      Command() != nullptr &&
      std::ranges::find(words_, word) < std::ranges::find(words_, Command()->get_name());
  const CLI::App* last = &app_;  // The innermost command that was recognised.
  std::string path = app_.get_name();
  while (!in_front && !last->get_subcommands().empty()) {
    last = last->get_subcommands()[0];
    path += " " + last->get_name();
  }
  return CommandNames(*last).empty() ? DescribeArgument(word) : DescribeCommand(word, *last, path);
}

std::string UsageErrors::DescribeMissing(const std::string& what) const {
  if (!app_.remaining(/*recurse=*/true).empty()) return DescribeUnexpected();
  if (!TakesValue()) return what;
  if (words_.back().starts_with('-')) {
    return what +
           ". Put -- before a value that starts with a dash: " + WithDoubleDash(words_.size() - 1);
  }
  return what.starts_with("value ") ? what + ". To read it from stdin, use --stdin" : what;
}

std::string UsageErrors::DescribeMismatch(const std::string& what) const {
  // The value of an unknown flag may have been taken for a second argument.
  const std::vector<std::string> remaining = app_.remaining(/*recurse=*/true);
  if (!remaining.empty() && remaining.front() != "--") return DescribeUnexpected();
  // For example "--node: At Most 1 required but received 2". The case varies with the version.
  const bool repeated = CLI::detail::to_lower(what).find(": at most 1 ") != std::string::npos;
  if (!repeated && !what.ends_with(" missing")) return what;
  return AsTyped(what.substr(0, what.find(": ")), words_) +
         (repeated ? " is given more than once" : " needs a value");
}

std::string UsageErrors::DescribeMistakenHelp() const {
  const std::vector<std::string> remaining = app_.remaining(/*recurse=*/true);
  for (std::size_t i = 0; i < words_.size(); ++i) {
    const std::string& word = words_[i];
    if (!word.starts_with("-h") || Advice(word).empty()) continue;
    if (CommandNames(app_).empty()) return DescribeFlag(word);  // this program is the server
    const bool has_value =
        i + 1 < words_.size() && std::ranges::find(remaining, words_[i + 1]) != remaining.end();
    if (word != "-h" || has_value) return word + " does not select a server" + Advice(word);
  }
  return {};
}

const CLI::App* UsageErrors::Command() const {
  const std::vector<CLI::App*> chosen = app_.get_subcommands();
  return chosen.empty() ? nullptr : chosen[0];
}

bool UsageErrors::TakesValue() const {
  return Command() != nullptr && StoresValue(*Command());
}

// Returns "; ADVICE" for a flag or argument of the chosen command, or an empty string.
std::string UsageErrors::Advice(const std::string& word) const {
  if (!advise_) return {};
  const std::string_view advice = advise_(Command() != nullptr ? Command()->get_name() : "",
                                          CLI::detail::to_lower(WithoutValue(word)));
  return advice.empty() ? "" : "; " + std::string(advice);
}

std::string UsageErrors::DescribeFlag(const std::string& word) const {
  std::string what = "unknown flag " + word;
  if (const std::string advice = Advice(word); !advice.empty()) return what + advice;
  std::vector<std::string> flags;
  CollectLongFlags(app_, flags);
  what += DidYouMean(ClosestMatch(WithoutValue(word), flags));
  const auto at = std::ranges::find(words_, word);
  if (!TakesValue() || at == words_.end()) return what;
  return what + (what.ends_with('?') ? "" : ".") + " To use it as a value, put -- before it: " +
         WithDoubleDash(static_cast<std::size_t>(at - words_.begin()));
}

std::string UsageErrors::DescribeCommand(const std::string& word, const CLI::App& parent,
                                         const std::string& path) const {
  const std::string what = "unknown command " + Quoted(word);
  const bool top_level = &parent == &app_;
  // The first unknown word that has advice decides: "delete" in "kv delete colour".
  for (const std::string& unknown : app_.remaining(/*recurse=*/true)) {
    const std::string_view advice =
        advise_ ? advise_(top_level ? "" : Command()->get_name(), CLI::detail::to_lower(unknown))
                : "";
    if (!advice.empty()) return what + "; " + std::string(advice);
    if (word != "kv" || Command() != nullptr) break;
  }
  const std::vector<std::string> commands = CommandNames(parent);
  std::string_view closest = ClosestMatch(CLI::detail::to_lower(word), commands);
  if (closest.empty() && top_level && Command() != nullptr) closest = Command()->get_name();
  return what +
         (closest.empty() ? ": " + path + " --help lists the commands" : DidYouMean(closest));
}

std::string UsageErrors::DescribeArgument(const std::string& word) const {
  const std::string what = "unexpected argument " + Quoted(word);
  // A flag with one dash may have been taken for the key or the value: "put -cas colour green".
  for (const std::string& typed : words_) {
    if (typed == "--" || !TakesValue()) break;
    const bool one_dash = typed.starts_with('-') && !typed.starts_with("--");
    if (one_dash && !Advice(typed).empty()) return DescribeFlag(typed);
  }
  if (const std::string advice = Advice(word); !advice.empty()) return what + advice;
  return what + (TakesValue() ? ". Quote a value that contains spaces" : "");
}

// Returns the command line, quoted for a shell, with "--" inserted before words_[at].
std::string UsageErrors::WithDoubleDash(std::size_t at) const {
  std::string line = app_.get_name();
  for (std::size_t i = 0; i < words_.size(); ++i) {
    line += (i == at ? " -- " : " ") + ShellWord(words_[i]);
  }
  return line;
}

}  // namespace quorate
