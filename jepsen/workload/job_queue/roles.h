// The roles of the job queue. Each has its own thread and client, and uses only the public API.
// They record what they see (jepsen/FORMAT.md), and jepsen/harness/job_queue/ checks it.
#pragma once

#include <stop_token>
#include <string>

#include "jepsen/workload/job_queue/context.h"

namespace quorate::job_queue {

// Campaigns, adds a few jobs while it leads, and resigns.
void RunScheduler(Context& context, const std::string& name);
// Claims jobs under a lease, and completes or abandons them. It continues after Context::Stop().
void RunWorker(const std::stop_token& stop, Context& context, int number);
// Extends the TTL of a key in the middle of a read-modify-write of that key.
void RunRenewer(Context& context);
// Changes the workers' password while one of their clients runs every background activity.
void RunPasswordChange(Context& context);
// Records snapshots and a mirror. After `stop`, it waits for an empty queue and records that too.
void RunAuditor(const std::stop_token& stop, Context& context);
// Records who holds the election and the audit lock.
void RunLockProbe(const std::stop_token& stop, Context& context);

}  // namespace quorate::job_queue
