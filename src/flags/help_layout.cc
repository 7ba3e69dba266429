#include "src/flags/help_layout.h"

#include <CLI/CLI.hpp>
#include <memory>
#include <set>
#include <string>

namespace quorate {
namespace {

constexpr std::size_t kDescriptionColumn = 30;

// Indents all lines but the first.
std::string HangingIndent(const std::string& text, std::size_t width) {
  std::string indented;
  for (const char c : text) {
    indented += c;
    if (c == '\n') indented.append(width, ' ');
  }
  return indented;
}

std::string HelpRow(const std::string& signature, const std::string& description) {
  std::string row = "  " + signature;
  const bool fits = row.size() < kDescriptionColumn;
  if (fits) row.resize(kDescriptionColumn, ' ');
  const bool wraps = !fits && !description.empty();
  return row + HangingIndent(wraps ? "\n" + description : description, kDescriptionColumn) + "\n";
}

// The names are sorted, because the set is ordered by address.
std::string RelatedOptions(const std::string& label, const std::set<CLI::Option*>& options) {
  std::set<std::string> names;
  for (const CLI::Option* option : options) names.insert(option->get_name());
  std::string text = names.empty() ? "" : label;
  for (const std::string& name : names) text += " " + name;
  return text;
}

bool IsRepeatable(const CLI::Option& option) {
  return option.get_expected_max() >= CLI::detail::expected_max_vector_size;
}

std::string OptionSignature(const CLI::Option& option, bool positional) {
  std::string text = option.get_name(positional, !positional);
  if (option.get_type_size() != 0) {
    if (!option.get_type_name().empty()) text += " " + option.get_type_name();
    if (!option.get_default_str().empty()) text += "=" + option.get_default_str();
    if (IsRepeatable(option)) text += " ...";
    if (option.get_required()) text += " REQUIRED";
  }
  if (!option.get_envname().empty()) text += " (Env:" + option.get_envname() + ")";
  return text + RelatedOptions(" Needs:", option.get_needs()) +
         RelatedOptions(" Excludes:", option.get_excludes());
}

// An empty group hides an option. An option group has a copy of its command's help flag. An
// argument that is also a flag appears in both sections.
std::string OptionRows(const CLI::App& app, bool positional) {
  std::string rows;
  for (const CLI::Option* option : OwnOptions(app)) {
    const bool copy = app.get_name().empty() && option == app.get_help_ptr();
    const bool listed = positional ? option->get_positional() : option->nonpositional();
    if (copy || option->get_group().empty() || !listed) continue;
    rows += HelpRow(OptionSignature(*option, positional), option->get_description());
  }
  return rows;
}

std::string HelpSection(const std::string& title, const std::string& rows) {
  return rows.empty() ? "" : "\n" + title + ":\n" + rows;
}

std::string OptionGroupHelp(const CLI::App& group) {
  std::string text = "[Option Group: " + group.get_group() + "]";
  if (!group.get_description().empty()) text += "\n" + group.get_description();
  if (group.get_require_option_min() == 1) {
    text += "\n[Exactly 1 of the following options is required]";
  }
  text += HelpSection("Options", OptionRows(group, /*positional=*/false));
  if (text.ends_with('\n')) text.pop_back();
  return HangingIndent(text, 2) + "\n";
}

std::string UsageLine(const CLI::App& app, const std::string& name, bool has_commands) {
  std::string line = "Usage: " + name + " [OPTIONS]";
  for (const CLI::Option* option : OwnOptions(app)) {
    if (!option->get_positional()) continue;
    const std::string word = option->get_name(true) + (IsRepeatable(*option) ? "..." : "");
    line += option->get_required() ? " " + word : " [" + word + "]";
  }
  if (has_commands) line += app.get_require_subcommand_min() > 0 ? " SUBCOMMAND" : " [SUBCOMMAND]";
  return line + "\n";
}

std::string HelpText(const CLI::App* app, const std::string& name, CLI::AppFormatMode /*mode*/) {
  std::string groups;
  std::string commands;
  for (const CLI::App* part : app->get_subcommands({})) {
    if (part->get_group().empty()) continue;
    if (part->get_name().empty()) {
      groups += OptionGroupHelp(*part);
    } else {
      commands += HelpRow(part->get_name(), part->get_description());
    }
  }
  const std::string footer = app->get_footer();
  return app->get_description() + "\n" + UsageLine(*app, name, !commands.empty()) +
         HelpSection("Positionals", OptionRows(*app, /*positional=*/true)) +
         HelpSection("Options", OptionRows(*app, /*positional=*/false)) + groups +
         HelpSection("Subcommands", commands) + "\n" + (footer.empty() ? "" : footer + "\n");
}

}  // namespace

void UseHelpLayout(CLI::App& app) {
  app.formatter_fn(HelpText);
}

std::vector<const CLI::Option*> OwnOptions(const CLI::App& app) {
  std::vector<const CLI::Option*> options = app.get_options();
  if (app.get_parent() == nullptr) return options;
  for (const CLI::Option* inherited : app.get_parent()->get_options()) {
    std::erase(options, inherited);
  }
  return options;
}

}  // namespace quorate
