// quorated --dev: a throwaway single-node cluster.
#pragma once

#include <functional>
#include <string>

#include "src/server/config/flags.h"

namespace quorate::server {

// Fills in the flags that a single node on the loopback interface needs, except the data directory.
// Rejects the settings of a permanent node from every source, so that --dev neither touches that
// node's data nor takes its place. `source` is as in BuildOptions().
Parsed<Flags> WithDevDefaults(Flags flags,
                              const std::function<std::string(const std::string&)>& source);

// Returns the lines that tell the user how to try the node.
std::string DevModeBanner(const ServerOptions& options);

// True for --dev without TLS, if every port is on loopback.
bool MayHaveUsersWithoutTls(const ServerOptions& options);

}  // namespace quorate::server
