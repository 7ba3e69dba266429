// Converts freshness requirements, certificates and read errors between the wire protocol and the
// read path (src/node/read/freshness.h). For the event loop's thread.
#pragma once

#include <cstdint>

#include "client/common/validation.h"
#include "client/proto/wire.pb.h"
#include "raft/types.h"
#include "src/node/read/read_path.h"
#include "src/server/protocol/operations.h"

namespace quorate::server {

class Replica;

// Stores the requirements in `need`. The error is INVALID, or DIVERGED for a token of another
// cluster.
Validation<wire::Error> ParseFreshness(const wire::Freshness& freshness, const Replica& replica,
                                       ReadNeed& need);
LevelKind KindOf(const wire::Freshness& freshness);

// Certifies that a granted read saw the state at exactly `at`, and records the proof of its
// freshness. A read as of an index is certified for that index instead.
void FillCertificate(const Replica& replica, const Read& read, const Proof& proof,
                     raft::Position at, wire::Certificate& out);
// Explains to a person how the read was decided.
void FillExplanation(const Replica& replica, const Read& read, wire::Explanation& out);
// Returns the error for a rejected read.
wire::Error ReadError(const Read& read);

}  // namespace quorate::server
