#include <thread>

#include "jepsen/workload/job_queue/keys.h"
#include "jepsen/workload/job_queue/roles.h"
#include "quorate/client.h"

namespace quorate::job_queue {
namespace {

bool RecordHolder(Context& context, Client& client, const char* lock) {
  const auto invoked = context.Now();
  const auto holder = client.Leader(lock);
  if (!holder) return false;
  context.Record("holder",
                 {{"lock", lock}, {"holder", holder->value}, {"invoked", invoked.count()}});
  return true;
}

}  // namespace

void RunLockProbe(const std::stop_token& stop, Context& context) {
  Client client(context.WithCertificate());
  const auto probe = [&] {
    return RecordHolder(context, client, kElection) && RecordHolder(context, client, kAuditLock);
  };
  for (; !stop.stop_requested(); std::this_thread::sleep_for(kStepPause)) probe();
  context.Retry(probe);
}

}  // namespace quorate::job_queue
