// Metrics of the replicated state: sessions, TTLs, history, leases and replica verification.
#pragma once

#include "client/proto/wire.pb.h"
#include "src/server/metrics/family_builder.h"
#include "src/server/metrics/metrics.h"

namespace quorate::server::families {

void AddKeys(Families& all, const Metrics& metrics);
void AddSessions(Families& all, const Metrics& metrics, const wire::NodeStatus& status);
void AddHistory(Families& all, const Metrics& metrics, const wire::NodeStatus& status);
void AddBackups(Families& all, const wire::BackupStatus& backup);
void AddVerification(Families& all, const Metrics& metrics);

}  // namespace quorate::server::families
