// Converts a node's status message to the public type. The client uses it for status replies, and
// src/format/status.cc uses it for the server's /status document.
#pragma once

#include "quorate/certificate.h"
#include "quorate/status.h"

namespace quorate::wire {
class Certificate;
class HistoryStatus;
class NodeStatus;
}  // namespace quorate::wire

namespace quorate::internal {

NodeStatus DecodeNodeStatus(const wire::NodeStatus& from);
HistoryStatus DecodeHistoryStatus(const wire::HistoryStatus& from);
Certificate DecodeCertificate(const wire::Certificate& from);

}  // namespace quorate::internal
