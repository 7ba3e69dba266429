// quorate-job-queue: the application of the workload `job-queue`. It reads its settings as one line
// of JSON from stdin, and prints journal entries. When stdin ends, it drains the queue and exits.
#include <csignal>
#include <exception>
#include <functional>
#include <iostream>
#include <limits>
#include <string>
#include <thread>
#include <vector>

#include "jepsen/workload/job_queue/roles.h"

namespace quorate::job_queue {
namespace {

constexpr int kExitFailed = 70;
constexpr int kWorkerCount = 3;

// The threads end in reverse order, so the auditor finishes after the schedulers and before the
// workers.
void RunRoles(Context& context) {
  const auto shared = std::ref(context);
  const std::jthread probe(RunLockProbe, shared);
  std::vector<std::jthread> workers;
  workers.reserve(kWorkerCount);
  for (int i = 0; i < kWorkerCount; ++i) workers.emplace_back(RunWorker, shared, i);
  const std::jthread renewer(RunRenewer, shared);
  const std::jthread password_change(RunPasswordChange, shared);
  const std::jthread auditor(RunAuditor, shared);
  const std::jthread first_scheduler(RunScheduler, shared, "a");
  const std::jthread second_scheduler(RunScheduler, shared, "b");
  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
  context.Stop();
}

}  // namespace
}  // namespace quorate::job_queue

int main() {
  std::signal(SIGPIPE, SIG_IGN);
  try {
    std::string line;
    std::getline(std::cin, line);
    quorate::job_queue::Context context(nlohmann::json::parse(line));
    quorate::job_queue::RunRoles(context);
    return 0;
  } catch (const std::exception& error) {
    std::cerr << "quorate-job-queue: " << error.what() << '\n';
    return quorate::job_queue::kExitFailed;
  }
}
