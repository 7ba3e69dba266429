// The keys of the job queue. All of them have history.
#pragma once

namespace quorate::job_queue {

inline constexpr const char* kData = "queue/data/";             // audited and mirrored
inline constexpr const char* kPending = "queue/data/pending/";  // + job
inline constexpr const char* kClaims = "queue/data/claim/";     // + job, with a worker's lease
inline constexpr const char* kDone = "queue/data/done/";        // + job: counts its completions
inline constexpr const char* kAdded = "queue/data/count/added";
inline constexpr const char* kCompleted = "queue/data/count/completed";

inline constexpr const char* kWorkers = "queue/worker/";  // + lease
inline constexpr const char* kRenewed = "queue/renewed/";
inline constexpr const char* kElection = "queue/lock/scheduler";
inline constexpr const char* kAuditLock = "queue/lock/audit";
inline constexpr const char* kPasswordLock = "queue/lock/password";

}  // namespace quorate::job_queue
