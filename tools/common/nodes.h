// Every node that can be found, and what each says of itself.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "quorate/client.h"
#include "src/diagnosis/node_report.h"
#include "tools/common/settings.h"

namespace quorate::tools {

using diagnosis::NodeReport;

// The endpoints, then the nodes that these have named; each node once, ascending by id. Takes as
// long as the slowest to answer, at most two of the client's timeouts.
std::vector<NodeReport> AskEverybody(Client& client, const std::vector<std::string>& endpoints,
                                     const CallOptions& options = {});

// Like AskEverybody(), but a node that does not belong to a cluster yet is reported as kNoLeader.
// The client would hold a request for such a node until its timeout, however long that is.
std::vector<NodeReport> AskBootstrapped(Client& client, const Settings& settings,
                                        const CallOptions& options = {});
// The same, but waits up to --deadline while only such nodes answer, or while --node is one.
std::vector<NodeReport> AskAfterBootstrap(Client& client, const Settings& settings);

}  // namespace quorate::tools
