#include "src/flags/program.h"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <utility>

#include "src/flags/aliases.h"
#include "src/flags/arguments.h"
#include "src/flags/empty_values.h"
#include "src/flags/environment.h"
#include "src/flags/help_layout.h"
#include "src/flags/kept_input.h"
#include "src/flags/text_file.h"

namespace quorate {
namespace {

constexpr std::size_t kMaxFileBytes = 1 << 20;

// In each pair, the first setting disables the second, which is a setting or a variable. The file's
// value for the first is therefore ignored if the second comes from a flag or the environment.
constexpr std::pair<const char*, const char*> kRivalSettings[] = {
    {"get.sla", "get.read"},
    {"get.sla", "get.on-unmet"},
    {"bench.rate", "bench.clients"},
    {"secret-file", "QUORATE_SECRET"},
};

bool IsFlag(const CLI::Option& option) {
  return option.get_items_expected_max() == 0;
}

bool IsList(const CLI::Option& option) {
  return option.get_delimiter() != '\0';
}

// Accepts CLI11's spellings of a boolean, in upper or lower case.
Parsed<std::string> NormalizeBoolean(const std::string& text) {
  const std::string word = CLI::detail::to_lower(std::string(Trimmed(text)));
  for (const char* yes : {"true", "on", "yes", "enable", "1", "t", "y"}) {
    if (word == yes) return "true";
  }
  for (const char* no : {"false", "off", "no", "disable", "0", "f", "n"}) {
    if (word == no) return "false";
  }
  return std::unexpected(text.empty() ? "missing value: expected true or false"
                                      : Quoted(text) + " is not true or false");
}

Parsed<std::string> ReadConfigFile(const std::string& path) {
  const auto close_file = [](std::FILE* file) {
    if (file != stdin) std::fclose(file);
  };
  const std::unique_ptr<std::FILE, decltype(close_file)> file(
      path == "-" ? stdin : std::fopen(path.c_str(), "rbe"), close_file);
  std::string bytes(kMaxFileBytes + 1, '\0');
  if (file != nullptr) bytes.resize(std::fread(bytes.data(), 1, bytes.size(), file.get()));
  if (file == nullptr || std::ferror(file.get()) != 0) {
    return std::unexpected(std::string("cannot be read: ") + std::strerror(errno));
  }
  if (bytes.size() > kMaxFileBytes) return std::unexpected("is longer than 1 MiB");
  return bytes;
}

}  // namespace

Program::Program(const ProgramInfo& info)
    : info_(info), app_(std::make_unique<CLI::App>(info.description, info.name)) {
  UseHelpLayout(*app_);
  app_->set_help_flag("-h,--help", "Print this help and exit");
  app_->set_version_flag("--version", info.name + " " + info.version, "Print the version and exit");
  syntax()
      .Option("--config", config_, "Read options from a file of name = value lines (- for stdin)")
      .Environment(info.config_variable)
      .NotInConfig();
  syntax()
      .Flag("--print-config", print_config_,
            "Print the effective settings as a config file and exit")
      .NotInConfig();
}

Program::~Program() = default;

Parsed<Program::NextStep> Program::Parse(int argc, const char* const* argv) {
  const std::vector<std::string> words = WithHelpAsFlag({argv + 1, argv + argc});
  CollectOptions(*app_, "");
  // The variables are hidden from CLI11, which would not report the source of an invalid value.
  std::vector<std::pair<CLI::Option*, std::string>> variables;
  for (const ConfigOption& entry : options_) {
    variables.emplace_back(entry.option, entry.option->get_envname());
    entry.option->envname("");
  }
  const auto show_variables = [&] {
    for (const auto& [option, name] : variables) option->envname(name);
  };
  const UsageErrors usage(*app_, words, info_.advise);
  const ResolvedWords resolved = ResolveEmptyValues(*app_, PrepareArguments(*app_, words));
  try {
    ParseWords(*app_, resolved.words);
  } catch (const CLI::Success& request) {
    error_ = usage.DescribeMistakenHelp();
    if (error_.empty()) {
      show_variables();
      app_->exit(request);
      return NextStep::kExit;
    }
  } catch (const CLI::ExtrasError&) {
    error_ = usage.DescribeUnexpected();
  } catch (const CLI::RequiredError& error) {
    error_ = usage.DescribeMissing(error.what());
  } catch (const CLI::ArgumentMismatch& error) {
    error_ = usage.DescribeMismatch(error.what());
  } catch (const CLI::ParseError& error) {
    error_ = error.what();
  }
  if (!resolved.error.empty()) error_ = resolved.error;
  show_variables();
  ApplyEnvironment();
  if (!config_.empty()) ApplyFile(config_);
  if (!error_.empty()) return std::unexpected(error_);
  return NextStep::kRun;
}

void Program::CollectOptions(CLI::App& app, const std::string& section) {
  const std::vector<const CLI::Option*> own = OwnOptions(app);
  for (CLI::Option* option : app.get_options({})) {
    if (!option->get_configurable() || std::ranges::find(own, option) == own.end()) continue;
    const std::vector<std::string>& names = option->get_lnames();
    options_.push_back({.name = section + option->get_single_name(),
                        .alias = names.size() > 1 ? section + names[1] : "",
                        .option = option});
  }
  for (CLI::App* part : app.get_subcommands({})) {
    // An option group has no name and does not start a section.
    CollectOptions(*part, part->get_name().empty() ? section : section + part->get_name() + ".");
  }
}

void Program::ApplyEnvironment() {
  for (const ConfigOption& entry : options_) {
    const std::string& variable = entry.option->get_envname();
    const std::string value = ReadVariable(variable);
    if (value.empty() || entry.option->count() > 0) continue;
    const std::string alias(AliasOf(variable));
    if (const std::string other = ReadVariable(alias); !other.empty() && other != value) {
      RecordError(alias, "this is an alias of " + variable + ", which is set to another value");
    }
    ApplyValue(entry, value, variable);
  }
  warnings_ = MisspeltVariables(environ);
}

void Program::ApplyFile(const std::string& path) {
  const Parsed<std::string> bytes = ReadConfigFile(KeepInput(path));
  if (!bytes) return RecordError("--config", path + " " + bytes.error());
  const auto decoded = DecodeText(*bytes);
  if (!decoded) return RecordError("--config", path + " " + decoded.error());
  Parsed<std::vector<Setting>> settings = ParseConfiguration(decoded->text);
  if (!settings) {
    const std::string& error = settings.error();  // "7: heartbeat: ..."
    const std::size_t colon = error.find(':');
    return RecordError(path + ":" + error.substr(0, colon), error.substr(colon + 2));
  }
  ApplySettings(path, *std::move(settings));
}

void Program::ApplySettings(const std::string& path, std::vector<Setting> settings) {
  std::map<const ConfigOption*, Setting*> seen;
  for (Setting& setting : settings) {
    const std::string line = path + ":" + std::to_string(setting.line);
    if (setting.key.starts_with(info_.name + ".")) setting.key.erase(0, info_.name.size() + 1);
    const ConfigOption* entry = Find(setting.key);
    if (entry == nullptr) {
      RecordError(line, DescribeUnknownSetting(setting.key) +
                            (setting.value ? "" : " (expected NAME = VALUE)"));
      continue;
    }
    if (!setting.value && !IsFlag(*entry->option)) {
      RecordError(line, setting.key + ": missing value: expected " + setting.key + " = ...");
      continue;
    }
    if (HasRival(*entry)) continue;
    if (!setting.value) setting.value = "true";
    const auto [before, first] = seen.emplace(entry, &setting);
    if (first) continue;
    if (IsList(*entry->option)) {
      *before->second->value += "," + *setting.value;
    } else if (before->second->value != setting.value) {
      RecordError(line, setting.key + " is already set to another value on line " +
                            std::to_string(before->second->line));
    }
  }
  for (const Setting& setting : settings) {
    const auto found = seen.find(Find(setting.key));
    if (found == seen.end() || found->second != &setting) continue;
    ApplyValue(*found->first, *setting.value,
               path + ":" + std::to_string(setting.line) + ": " + setting.key);
  }
}

// Call it before any value of the file is applied.
bool Program::HasRival(const ConfigOption& entry) const {
  return std::ranges::any_of(kRivalSettings, [&](const auto& pair) {
    if (entry.name != pair.first) return false;
    const ConfigOption* const rival = Find(pair.second);
    return rival != nullptr ? rival->option->count() > 0 : !ReadVariable(pair.second).empty();
  });
}

// Does nothing if the option already has a value from a source with higher precedence.
void Program::ApplyValue(const ConfigOption& entry, const std::string& text,
                         const std::string& source) {
  CLI::Option& option = *entry.option;
  if (option.count() > 0) return;
  const Parsed<std::string> value = IsFlag(option) ? NormalizeBoolean(text) : EscapeArgument(text);
  if (!value) return RecordError(source, value.error());
  try {
    option.add_result(*value);
    option.run_callback();
    sources_[entry.name] = source;
  } catch (const CLI::ParseError& error) {
    option.clear();
    const std::string what = error.what();
    const std::string flag = option.get_name() + ": ";
    RecordError(source, what.starts_with(flag) ? what.substr(flag.size()) : what);
  }
}

const Program::ConfigOption* Program::Find(const std::string& name) const {
  const auto found = std::find_if(options_.begin(), options_.end(), [&](const ConfigOption& entry) {
    return entry.name == name || (!entry.alias.empty() && entry.alias == name);
  });
  return found == options_.end() ? nullptr : &*found;
}

std::string Program::DescribeUnknownSetting(const std::string& name) const {
  std::vector<std::string> known;
  for (const ConfigOption& entry : options_) {
    known.push_back(entry.name);
    if (!entry.alias.empty()) known.push_back(entry.alias);
  }
  const std::string unqualified = name.substr(name.rfind('.') + 1);
  std::string_view closest = ClosestMatch(name, known);
  // The key may be in the wrong section.
  for (const ConfigOption& entry : options_) {
    if (closest.empty() && entry.name.substr(entry.name.rfind('.') + 1) == unqualified) {
      closest = entry.name;
    }
  }
  return "unknown setting " + Quoted(name) +
         (closest.empty() ? ": " + info_.name + " --print-config lists the settings"
                          : DidYouMean(closest));
}

void Program::RecordError(const std::string& source, const std::string& message) {
  if (error_.empty()) error_ = source + ": " + message;
}

std::string Program::Source(const std::string& option) const {
  const auto source = sources_.find(option);
  return source == sources_.end() ? "--" + option : source->second;
}

bool Program::OnCommandLine(const std::string& option) const {
  const ConfigOption* const entry = Find(option);
  return entry != nullptr && entry->option->count() > 0 && !sources_.contains(option);
}

std::map<std::string, std::string> Program::Values() const {
  std::map<std::string, std::string> values;
  for (const ConfigOption& entry : options_) {
    const CLI::Option& option = *entry.option;
    const std::string text =
        option.empty() ? option.get_default_str() : CLI::detail::join(option.results(), ",");
    // For some options, an empty value differs from none. See Argument::HiddenWhileEmpty().
    if (text.empty() && !option.get_run_callback_for_default()) continue;
    values[entry.name] = text.empty() && IsFlag(option) ? "false" : text;
  }
  return values;
}

std::string Program::FormatConfiguration(bool explained) const {
  const std::map<std::string, std::string> values = Values();
  std::string text;
  for (const ConfigOption& entry : options_) {
    const auto value = values.find(entry.name);
    if (value == values.end()) continue;
    if (explained) {
      text += "\n# ";
      for (const char c : entry.option->get_description())
        text += c == '\n' ? "\n# " : std::string(1, c);
      text += '\n';
    }
    text += FormatSetting(entry.name, value->second);
  }
  return text;
}

}  // namespace quorate
