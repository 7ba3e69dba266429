// Fetches a diagnostic JSON document (see Client::ReadDiagnostics()) from every node.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/common/nodes.h"
#include "tools/common/output.h"

namespace quorate::tools {

using diagnosis::NodeDocument;

// Requests `document` from all nodes in parallel and waits for them. Returns one element for each
// element of `reports`, in the same order.
std::vector<NodeDocument> FetchNodeDocuments(Client& client, const std::vector<NodeReport>& reports,
                                             const std::string& document);

}  // namespace quorate::tools
