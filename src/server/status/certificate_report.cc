#include "src/server/status/certificate_report.h"

#include <nlohmann/json.hpp>

#include "base/json_text.h"
#include "src/server/net/transport_security.h"

namespace quorate::server {

std::string DescribeClientCertificates(std::span<const TransportSecurity* const> securities,
                                       raft::Time now) {
  nlohmann::json all = nlohmann::json::array();
  for (const TransportSecurity* security : securities) {
    for (const ClientCertificates::Use& use : security->client_certificates().Report(now)) {
      all.push_back({{"name", use.name},
                     {"serial", use.serial},
                     {"etcd_authority", security->options().files.external},
                     {"expires", use.expires.time_since_epoch().count()},
                     {"seconds_left", (use.expires - tls::Now()).count()},
                     {"lifetime_seconds", use.lifetime.count()},
                     {"first_ms_ago", (now - use.first_seen).count() / 1000},
                     {"last_ms_ago", (now - use.last_seen).count() / 1000},
                     {"from", use.host},
                     {"port", use.port},
                     {"connections", use.connections}});
    }
  }
  return JsonText(all);
}

}  // namespace quorate::server
