// src/flags reads a program's options. The order of precedence is flags, environment variables, the
// configuration file, and defaults. Reading order:
//   program.h        merges those sources
//   syntax.h         declares subcommands, arguments and flags
//   arguments.h      rewrites the words of a command line before they are parsed
//   empty_values.h   the meaning of "--flag="
//   usage_errors.h   explains why a command line was rejected
//   aliases.h        alternative spellings of flags and variables
//   configuration.h  the configuration file format
//   completion.h     the shell completion script
//   environment.h    the known variables
//   text_file.h      the encodings of files that users supply
//   kept_input.h     copies of inputs that can be read only once
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "src/flags/configuration.h"
#include "src/flags/syntax.h"
#include "src/flags/usage_errors.h"

namespace quorate {

struct ProgramInfo {
  std::string name;
  std::string description;  // The first line of help.
  std::string version;
  std::string config_variable;  // The environment variable for --config.
  Advisor advise{};             // May be null.
};

// Declare options through syntax(), then call Parse() to fill their variables. --help, --version,
// --config and --print-config are predefined. Not thread-safe.
class Program {
 public:
  explicit Program(const ProgramInfo& info);
  ~Program();
  Program(const Program&) = delete;
  Program& operator=(const Program&) = delete;

  Syntax syntax() const { return Syntax(app_.get()); }

  enum class NextStep {
    kRun,
    kExit,  // The output of --help or --version has been printed to stdout.
  };
  // Call it only once. An error names the flag, the variable, or FILE:LINE. Even after an error,
  // the variables hold all values that could be read.
  Parsed<NextStep> Parse(int argc, const char* const* argv);

  // The remaining methods are valid after Parse().

  // One sentence for each input that was ignored but may be a mistake.
  const std::vector<std::string>& warnings() const { return warnings_; }
  // Returns where an option's value came from: "--id", "QUORATE_ID" or "node.toml:7: id".
  std::string Source(const std::string& option) const;
  bool OnCommandLine(const std::string& option) const;
  // Returns the effective values as text, by configuration key.
  std::map<std::string, std::string> Values() const;

  bool print_config() const { return print_config_; }
  // Formats Values() as a configuration file. `explained` adds each option's help as a comment.
  std::string FormatConfiguration(bool explained) const;

 private:
  // An option that a configuration file may set.
  struct ConfigOption {
    std::string name;   // The key. An option of a subcommand has a prefix: "get.read".
    std::string alias;  // A second key, or empty.
    CLI::Option* option;
  };

  void CollectOptions(CLI::App& app, const std::string& section);
  void ApplyEnvironment();
  void ApplyFile(const std::string& path);
  void ApplySettings(const std::string& path, std::vector<Setting> settings);
  bool HasRival(const ConfigOption& entry) const;
  void ApplyValue(const ConfigOption& entry, const std::string& text, const std::string& source);
  const ConfigOption* Find(const std::string& name) const;
  std::string DescribeUnknownSetting(const std::string& name) const;
  void RecordError(const std::string& source, const std::string& message);

  const ProgramInfo info_;
  std::unique_ptr<CLI::App> app_;
  std::string config_;
  bool print_config_ = false;
  std::vector<ConfigOption> options_;
  std::map<std::string, std::string> sources_;  // By key, for values that are not from a flag.
  std::string error_;                           // Only the first error is kept.
  std::vector<std::string> warnings_;
};

}  // namespace quorate
