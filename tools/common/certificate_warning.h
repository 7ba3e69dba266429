// Warns that the CLI's own certificate expires soon.
#pragma once

#include <string>

namespace quorate::tools {

// Prints at most one line on stderr in the life of the process. Thread-safe.
void WarnOfExpiringCertificate(const std::string& file);
// For a command that writes its JSON report to stderr, where programs expect nothing else.
void SuppressCertificateWarning();

}  // namespace quorate::tools
