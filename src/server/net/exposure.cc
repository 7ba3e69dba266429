#include "src/server/net/exposure.h"

#include "src/server/net/transport_security.h"
#include "storage/state/access/access_control.h"

namespace quorate::server {

Exposure ExposureOf(const TlsOptions& tls, bool to_peers, bool to_clients) {
  const bool plain = !tls.enabled() || tls.allow_plaintext;
  if (plain && (to_peers || to_clients)) return Exposure::kOpen;
  return to_clients && !tls.require_client_certificate ? Exposure::kOpenWithoutUsers
                                                       : Exposure::kClosed;
}

bool IsOpenToAll(Exposure exposure, const storage::AccessPolicy* access) {
  const bool has_users = access != nullptr && access->enforced;
  return exposure == Exposure::kOpen || (exposure == Exposure::kOpenWithoutUsers && !has_users);
}

}  // namespace quorate::server
