// Decides whether the command line signs in without TLS, which only `quorated --dev` accepts.
#pragma once

#include "quorate/options.h"

namespace quorate::tools {

// True if there is a password but no TLS, and the cluster enforces access control. It asks the
// cluster, because other nodes without TLS reject a password that they do not need.
bool NeedsPlaintextSignIn(const Options& options);

}  // namespace quorate::tools
