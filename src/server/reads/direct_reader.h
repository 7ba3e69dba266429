// Reads the state on a gateway's thread. It shares the lookups, the rules for freshness and
// permissions, and the certificates with the ReadExecutor. It has no errors and no waits of its
// own: it declines such a read, which then arrives as a native request.
#pragma once

#include <memory>

#include "src/gateway/reads/node_reader.h"
#include "src/server/reads/direct_reads.h"

namespace quorate::server {

std::unique_ptr<gateway::NodeReader> NewDirectReader(std::shared_ptr<DirectReads::Channel> channel);

}  // namespace quorate::server
