// Reads files with passwords, certificates and keys, each up to its limit. They may be pipes.
#pragma once

#include <string>

#include "client/common/validation.h"
#include "src/flags/syntax.h"

namespace quorate::tools {

// Declares an option that names a file. Parsing reads its first line into `secret`.
Argument AddSecretFileOption(Syntax command, const std::string& name, std::string& path,
                             std::string& secret, const std::string& description);

// Returns a path from which the PEM file can be read repeatedly. A pipe is copied for that.
std::string KeepPemFile(const std::string& path);
// Rejects a file or a pipe that exceeds the limit. The error names `path`.
Validation<> ValidatePemInput(const std::string& path);

}  // namespace quorate::tools
