// Rewrites the words of a command line into the form that CLI11 understands.
#pragma once

#include <string>
#include <vector>

#include "src/flags/syntax.h"

namespace quorate {

// Users type "help put" as often as "put --help".
std::vector<std::string> WithHelpAsFlag(std::vector<std::string> words);

// Escapes the words that are values (see EscapeArgument()), and turns etcdctl's word order
// "del app/ --prefix" into "del --prefix app/".
std::vector<std::string> PrepareArguments(const CLI::App& app, std::vector<std::string> words);

// Whether a command takes an arbitrary value, which may look like a flag.
bool StoresValue(const CLI::App& command);

}  // namespace quorate
