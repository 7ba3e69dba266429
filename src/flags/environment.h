// The environment variables of Quorate's programs, and warnings about misspelt ones.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace quorate {

// Returns a warning for each variable that looks like a misspelling of a known one. `environment`
// is a null-terminated array of NAME=VALUE strings. The variables of all programs count as known,
// because the programs share an environment. Unrelated variables with the same prefix, such as
// those that Kubernetes generates, cause no warning.
std::vector<std::string> MisspeltVariables(const char* const* environment);

bool IsKnownVariable(std::string_view name);

// Returns the value of a variable. An unset variable is the same as an empty one.
std::string ReadVariable(std::string_view name);

}  // namespace quorate
