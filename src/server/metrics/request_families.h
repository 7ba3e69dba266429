// Metrics of client requests: latency, rejections, stages, trace spans and reads.
#pragma once

#include "client/proto/wire.pb.h"
#include "src/server/metrics/family_builder.h"
#include "src/server/metrics/metrics.h"

namespace quorate::server::families {

void AddRequests(Families& all, const Metrics& metrics);
void AddRejections(Families& all, const Metrics& metrics, const wire::NodeStatus& status);
void AddStages(Families& all, const Metrics& metrics);
void AddSpans(Families& all, const Metrics& metrics);
void AddReads(Families& all, const Metrics& metrics);

}  // namespace quorate::server::families
