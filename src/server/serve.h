// Runs a node in this process.
#pragma once

#include <cstddef>

#include "src/server/config/options.h"
#include "src/server/util/logger.h"

namespace quorate::server {

// Returns the exit code once the node has stopped. A reload and a restart use the command line
// again. `files` is the limit on open files.
int Serve(ServerOptions options, int argc, char** argv, std::size_t files, Logger& log);

}  // namespace quorate::server
