// Warns that the CLI's own certificate expires soon, or that a part of its CA file is unusable.
#pragma once

#include <string>

namespace quorate::tools {

// Only the first call in the life of the process prints on stderr. Thread-safe.
void WarnOfCertificateFiles(const std::string& authority, const std::string& certificate);
// For a command that writes its JSON report to stderr, where programs expect nothing else.
void SuppressCertificateWarning();

}  // namespace quorate::tools
