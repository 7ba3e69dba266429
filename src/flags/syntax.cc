#include "src/flags/syntax.h"

#include <CLI/CLI.hpp>
#include <cmath>
#include <optional>
#include <type_traits>
#include <utility>

#include "src/flags/aliases.h"
#include "src/flags/environment.h"

namespace quorate {
namespace {

constexpr std::string_view kEscapePrefix = "\x01shielded\x01";

template <typename T>
struct ValueOf {
  using Type = T;
};
template <typename T>
struct ValueOf<std::optional<T>> {
  using Type = T;
};

// Unescapes the text and validates numbers. Left to itself, CLI11 reads 010 as octal and clamps a
// number that does not fit. Returns an error message, or an empty string as CLI11 expects.
template <typename T>
std::string Normalize(std::string& text) {
  text = UnescapeArgument(std::move(text));
  if constexpr (std::is_integral_v<T>) {
    const Parsed<T> number = ParseInteger<T>(text);
    if (!number) return number.error();
    text = std::to_string(*number);
  } else if constexpr (std::is_floating_point_v<T>) {
    const auto number = ParseNumber<T>(Trimmed(text));
    if (!number || !std::isfinite(*number)) return Quoted(text) + " is not a number";
    text = Trimmed(text);
  }
  return {};
}

// The file "-" means stdin or stdout. After "--" it is an ordinary file name.
std::string TreatDashAsFileName(std::string& text) {
  if (text == EscapeArgument("-")) text = "./-";
  return {};
}

// Returns the names in CLI11's notation, with the main name first.
std::string WithAlias(const std::string& flag) {
  const std::string_view alias = AliasOf(flag);
  return alias.empty() ? flag : flag + "," + std::string(alias);
}

}  // namespace

std::string EscapeArgument(std::string word) {
  return word.insert(0, kEscapePrefix);
}

std::string UnescapeArgument(std::string word) {
  if (word.starts_with(kEscapePrefix)) word.erase(0, kEscapePrefix.size());
  return word;
}

bool Argument::given() const {
  return option_->count() > 0;
}

Argument Argument::Required() const {
  return Argument(option_->required());
}

Argument Argument::NotInConfig() const {
  return Argument(option_->configurable(false));
}

Argument Argument::Environment(const std::string& variable) const {
  const std::string alias(AliasOf(variable));
  if (alias.empty()) return Argument(option_->envname(variable));
  option_->description(option_->get_description() + ". " + alias + " is an alias of " + variable);
  // CLI11 supports one variable per option, so it gets the one that is set.
  const bool only_alias = ReadVariable(variable).empty() && !ReadVariable(alias).empty();
  return Argument(option_->envname(only_alias ? alias : variable));
}

Argument Argument::Excludes(Argument other) const {
  return Argument(option_->excludes(other.option_));
}

Argument Argument::Excludes(const std::string& flag) const {
  return Argument(option_->excludes(flag));
}

Argument Argument::SeparatedBy(char delimiter) const {
  return Argument(option_->delimiter(delimiter)->allow_extra_args(false));
}

Argument Argument::ShowDefault() const {
  return Argument(option_->capture_default_str());
}

Argument Argument::ShowDefault(const std::string& text) const {
  return Argument(option_->default_str(text));
}

Argument Argument::HiddenWhileEmpty() const {
  return Argument(option_->run_callback_for_default(false));
}

Argument Argument::Check(std::function<std::string(const std::string&)> describe_error,
                         const std::string& type) const {
  return Argument(option_->check(std::move(describe_error), type));
}

Argument Argument::Transform(std::function<Parsed<std::string>(const std::string&)> transform,
                             const std::string& type) const {
  const auto parse = [transform = std::move(transform)](std::string& text) -> std::string {
    Parsed<std::string> value = transform(UnescapeArgument(std::move(text)));
    if (!value) return value.error();
    text = *std::move(value);
    return {};
  };
  return Argument(option_->transform(CLI::Validator(parse, ""))->type_name(type));
}

Argument Argument::Duration(std::chrono::microseconds min, std::chrono::microseconds max) const {
  const auto parse = [min, max](const std::string& text) {
    return ParseDuration(text, min, max).transform(FormatDuration);
  };
  return Transform(parse, "DURATION:" + FormatDuration(min) + ".." + FormatDuration(max));
}

Argument Argument::Size(std::uint64_t min, std::uint64_t max) const {
  const auto parse = [min, max](const std::string& text) {
    return ParseSize(text, min, max).transform(FormatSize);
  };
  return Transform(parse, "SIZE:" + FormatSize(min) + ".." + FormatSize(max));
}

Argument Argument::OneOf(const std::vector<std::string>& words) const {
  std::string all;
  for (const std::string& word : words) all += (all.empty() ? "" : ", ") + word;
  const auto parse = [words, all](const std::string& text) -> Parsed<std::string> {
    std::string word = CLI::detail::to_lower(std::string(Trimmed(text)));
    if (std::find(words.begin(), words.end(), word) != words.end()) return word;
    return std::unexpected(Quoted(text) + " is not one of " + all);
  };
  return Transform(parse, "{" + all + "}");
}

Argument Argument::Between(int min, int max) const {
  const std::string range = std::to_string(min) + " to " + std::to_string(max);
  const auto describe_error = [min, max, range](const std::string& text) {
    const auto number = ParseNumber<std::int64_t>(text);
    const bool fits = number && *number >= min && *number <= max;
    return fits ? std::string() : Quoted(text) + " is out of range: " + range;
  };
  return Check(describe_error, range);
}

Argument Argument::Between(double min, double max) const {
  const std::string range = CLI::detail::to_string(min) + " to " + CLI::detail::to_string(max);
  const auto describe_error = [min, max, range](const std::string& text) {
    const auto number = ParseNumber<double>(text);
    const bool fits = number && *number >= min && *number <= max;
    return fits ? std::string() : Quoted(text) + " is out of range: " + range;
  };
  return Check(describe_error, range);
}

Argument Argument::DashMeansStdio(bool& is_stdio) const {
  const auto detect = [&is_stdio](std::string& text) {
    is_stdio = text == "-";
    return std::string();
  };
  return Argument(option_->transform(CLI::Validator(detect, "")));
}

Argument Argument::Positive() const {
  const auto describe_error = [](const std::string& text) {
    return text == "0" ? std::string("must be 1 or more") : std::string();
  };
  return Check(describe_error, "1 or more");
}

Syntax Syntax::Subcommand(const std::string& name, const std::string& description) const {
  return Syntax(app_->add_subcommand(name, description));
}

Syntax Syntax::Group(const std::string& name, const std::string& description) const {
  return Syntax(app_->add_option_group(name, description));
}

Syntax Syntax::RequireOne() const {
  return Syntax(app_->require_option(1));
}

void Syntax::RequireUnless(const std::string& name, const bool& flag) const {
  const CLI::Option* const option = app_->get_option(name);
  app_->callback([option, &flag] {
    if (option->count() == 0 && !flag) throw CLI::RequiredError(option->get_name());
  });
}

template <typename T>
Argument Syntax::Option(const std::string& name, T& variable,
                        const std::string& description) const {
  // Recent versions of CLI11 read "" as an absent optional, unless they convert to a string first.
  using Converted =
      std::conditional_t<std::is_same_v<T, std::optional<std::string>>, std::string, T>;
  CLI::Option* option = app_->add_option<T, Converted>(WithAlias(name), variable, description);
  option->transform(CLI::Validator(Normalize<typename ValueOf<T>::Type>, std::string()));
  if (name == "file") option->transform(CLI::Validator(TreatDashAsFileName, std::string()));
  return Argument(option);
}

template Argument Syntax::Option(const std::string&, std::string&, const std::string&) const;
template Argument Syntax::Option(const std::string&, std::vector<std::string>&,
                                 const std::string&) const;
template Argument Syntax::Option(const std::string&, std::optional<std::string>&,
                                 const std::string&) const;
template Argument Syntax::Option(const std::string&, std::optional<std::uint64_t>&,
                                 const std::string&) const;
template Argument Syntax::Option(const std::string&, int&, const std::string&) const;
template Argument Syntax::Option(const std::string&, std::uint32_t&, const std::string&) const;
template Argument Syntax::Option(const std::string&, std::uint64_t&, const std::string&) const;
template Argument Syntax::Option(const std::string&, std::int64_t&, const std::string&) const;
template Argument Syntax::Option(const std::string&, double&, const std::string&) const;

Argument Syntax::Flag(const std::string& name, bool& variable,
                      const std::string& description) const {
  return Argument(
      app_->add_flag(WithAlias(name), variable, description)->run_callback_for_default());
}

void Syntax::Footer(const std::string& text) const {
  app_->footer(text);
}

std::string Syntax::Help() const {
  return app_->help();
}

Syntax Syntax::WithCommands() const {
  return Syntax(app_->require_subcommand(0, 1)->fallthrough());
}

bool Syntax::chosen() const {
  return app_->parsed();
}

}  // namespace quorate
