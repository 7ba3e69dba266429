// Declares a command line's subcommands, positional arguments and flags. It wraps CLI11, whose
// header adds seconds of compile time to every file that includes it. Nothing here is thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/quantity.h"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace quorate {

// CLI11 reads "[a,b]" as a list of two wherever several values are allowed, reads "-Xmx512m" as
// short flags, and has no escape syntax. An escaped argument is always one value. Every option
// declared through Syntax unescapes its values.
std::string EscapeArgument(std::string word);
std::string UnescapeArgument(std::string word);

// A handle to a positional argument or flag. Copies refer to the same one.
class Argument {
 public:
  explicit Argument(CLI::Option* option) : option_(option) {}

  Argument Required() const;
  // The option is neither read from a configuration file nor shown by --print-config.
  Argument NotInConfig() const;
  // The option may also come from this environment variable, or from its alias (aliases.h).
  Argument Environment(const std::string& variable) const;
  Argument Excludes(Argument other) const;
  Argument Excludes(const std::string& flag) const;
  Argument SeparatedBy(char delimiter) const;  // One word holds several values.
  bool given() const;                          // Whether parsing has set it.

  // Help shows the variable's current value, or `text`, as the default.
  Argument ShowDefault() const;
  Argument ShowDefault(const std::string& text) const;
  Argument HiddenWhileEmpty() const;  // --print-config omits the option if it is empty.

  // `describe_error` returns an error message, or an empty string if the text is valid. Here and
  // below, `type` is the name of the value in help.
  Argument Check(std::function<std::string(const std::string&)> describe_error,
                 const std::string& type) const;
  // The variable receives the result of `transform` instead of the original text.
  Argument Transform(std::function<Parsed<std::string>(const std::string&)> transform,
                     const std::string& type) const;
  // After parsing, ParseDuration() or ParseSize() is certain to succeed on the variable.
  Argument Duration(std::chrono::microseconds min, std::chrono::microseconds max) const;
  Argument Size(std::uint64_t min, std::uint64_t max) const;
  // `words` must be in lower case. The input may be in any case.
  Argument OneOf(const std::vector<std::string>& words) const;
  Argument Between(int min, int max) const;
  Argument Between(double min, double max) const;
  Argument Positive() const;
  // Sets `is_stdio` if the value is "-", which means stdin or stdout. After "--" it is literal.
  Argument DashMeansStdio(bool& is_stdio) const;

 private:
  CLI::Option* option_;
};

// A handle to a subcommand or to the program itself. Copies refer to the same one.
class Syntax {
 public:
  explicit Syntax(CLI::App* app) : app_(app) {}

  Syntax Subcommand(const std::string& name, const std::string& description) const;
  // A group of arguments that help shows together.
  Syntax Group(const std::string& name, const std::string& description = {}) const;
  Syntax RequireOne() const;  // Exactly one argument of this group must be given.
  // The argument `name` is required, unless parsing sets `flag`. Call it at most once per command.
  void RequireUnless(const std::string& name, const bool& flag) const;

  // Parsing writes to `variable`, which must still exist then. A name that starts with a dash is a
  // flag, and any other name is positional. A flag also gets its alias from aliases.h. The template
  // is instantiated in syntax.cc for the supported types.
  template <typename T>
  Argument Option(const std::string& name, T& variable, const std::string& description) const;
  Argument Flag(const std::string& name, bool& variable, const std::string& description) const;
  // Sets the text at the end of help, such as examples and exit codes.
  void Footer(const std::string& text) const;
  std::string Help() const;
  // Allows at most one subcommand, which also accepts its parent's flags.
  Syntax WithCommands() const;
  bool chosen() const;  // Whether the command line named this subcommand.

  CLI::App* app() const { return app_; }

 private:
  CLI::App* app_;
};

}  // namespace quorate
