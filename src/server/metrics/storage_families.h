// Metrics of the Raft log, the database, the disk and snapshots.
#pragma once

#include "client/proto/wire.pb.h"
#include "src/server/metrics/family_builder.h"
#include "src/server/metrics/metrics.h"

namespace quorate::server::families {

void AddStorage(Families& all, const Metrics& metrics);
void AddEngine(Families& all, const storage::EngineStats& engine);
void AddDisk(Families& all, const wire::NodeStatus& status);
void AddSnapshots(Families& all, const wire::NodeStatus& status);

}  // namespace quorate::server::families
