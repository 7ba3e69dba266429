// Determines whether other machines can use this node without authenticating.
#pragma once

#include <cstdint>

namespace quorate::storage {
struct AccessPolicy;
}

namespace quorate::server {

struct TlsOptions;

// From the safest to the most open.
enum class Exposure : std::uint8_t {
  // The ports are unreachable from other machines, or require a certificate.
  kClosed,
  // Clients need no certificate, so only users and roles restrict access.
  kOpenWithoutUsers,
  // Plaintext connections are accepted, and they have the permissions of a member.
  kOpen,
};

// `to_peers` and `to_clients` say whether other machines can reach the peer and client ports.
Exposure ExposureOf(const TlsOptions& tls, bool to_peers, bool to_clients);
// True if anyone who reaches the ports may read and write all data. `access` is null if there are
// no users.
bool IsOpenToAll(Exposure exposure, const storage::AccessPolicy* access);

}  // namespace quorate::server
