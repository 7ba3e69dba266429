// Metrics of the HTTP and etcd ports.
#pragma once

#include "src/server/metrics/family_builder.h"
#include "src/server/metrics/metrics.h"

namespace quorate::server::families {

void AddHttp(Families& all, const PortMetrics& http);
void AddEtcd(Families& all, const EtcdMetrics& etcd);

}  // namespace quorate::server::families
