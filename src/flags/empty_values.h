// Handles "--flag=", which a script produces from an unset variable. Left to itself, CLI11 reads it
// as "--flag": a switch is turned on, and any other flag takes the next word as its value.
#pragma once

#include <string>
#include <vector>

namespace CLI {
class App;
}  // namespace CLI

namespace quorate {

struct ResolvedWords {
  std::vector<std::string> words;  // "--flag=" has become "--flag" and "", except for a switch.
  std::string error;               // Set if an empty value is not allowed.
};
ResolvedWords ResolveEmptyValues(const CLI::App& app, const std::vector<std::string>& words);

// Parses resolved words. An invalid value is reported before a missing argument.
void ParseWords(CLI::App& app, std::vector<std::string> words);

// Replaces CLI::App::parse() in programs that do not use Program. Throws CLI::ParseError.
void ParseArguments(CLI::App& app, int argc, const char* const* argv);

}  // namespace quorate
