// Converts freshness requirements, certificates and read errors between the wire protocol and the
// read path (src/node/read/freshness.h). Functions with a Replica are for the event loop's thread.
#pragma once

#include <cstdint>
#include <optional>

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

// What a certificate says about the node that issues it.
struct Certifier {
  raft::NodeId id = 0;
  raft::Term term = 0;
  std::uint64_t incarnation = 0;
  std::optional<raft::Term> as_of_term{};  // of the entry that an as-of read names, if known
};
Certifier CertifierOf(const Replica& replica, const ReadNeed& need);

// Certifies that a granted read saw the state at exactly `at`, and records the proof of its
// freshness. A read as of an index is certified for that index instead.
void FillCertificate(const Certifier& node, const Read& read, const Proof& proof, raft::Position at,
                     wire::Certificate& out);
// Returns the TTL in microseconds of a key that expires at `deadline_us`. An overdue key that still
// exists gets the minimum TTL.
std::uint64_t RemainingTtlAt(std::uint64_t deadline_us, std::uint64_t cluster_clock_us);
// Explains to a person how the read was decided.
void FillExplanation(const Replica& replica, const Read& read, wire::Explanation& out);
// Returns the error for a rejected read.
wire::Error ReadError(const Read& read);

}  // namespace quorate::server
