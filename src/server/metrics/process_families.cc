#include "src/server/metrics/process_families.h"

#include <sys/resource.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <fstream>

namespace quorate::server::families {
namespace {

double CountEntries(const char* directory) {
  std::error_code ignored;
  std::filesystem::directory_iterator entry(directory, ignored);
  double entries = 0;
  for (; entry != std::filesystem::directory_iterator(); entry.increment(ignored)) ++entries;
  return entries;
}

}  // namespace

// These names are standard in all Prometheus client libraries.
void AddProcess(Families& all, const Metrics& metrics) {
  const std::chrono::duration<double> started = metrics.started.time_since_epoch();
  Gauge(all, "process_start_time_seconds", "Start time of the process since unix epoch in seconds",
        started.count());
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / kMicrosPerSecond;
  };
  Counter(all, "process_cpu_seconds_total", "Total user and system CPU time spent in seconds",
          seconds(usage.ru_utime) + seconds(usage.ru_stime));
  std::ifstream statm("/proc/self/statm");
  double size = 0;
  double resident = 0;
  if (!(statm >> size >> resident)) return;
  const auto page = static_cast<double>(sysconf(_SC_PAGESIZE));
  Gauge(all, "process_resident_memory_bytes", "Resident memory size in bytes", resident * page);
  Gauge(all, "process_virtual_memory_bytes", "Virtual memory size in bytes", size * page);
  rlimit limit{};
  getrlimit(RLIMIT_AS, &limit);
  Gauge(all, "process_virtual_memory_max_bytes",
        "Maximum amount of virtual memory available in bytes", static_cast<double>(limit.rlim_cur));
  getrlimit(RLIMIT_NOFILE, &limit);
  Gauge(all, "process_max_fds", "Maximum number of open file descriptors",
        static_cast<double>(limit.rlim_cur));
  Gauge(all, "process_open_fds", "Number of open file descriptors",
        CountEntries("/proc/self/fd") - 1);  // without the directory's own descriptor
  Gauge(all, "process_threads", "Number of OS threads in the process",
        CountEntries("/proc/self/task"));
}

void AddThreads(Families& all, const ThreadDelays& threads) {
  MetricFamily& stalled =
      Family(all, "quorate_thread_stalled_seconds",
             "Seconds for which a thread has had work and made no progress, or 0 if less than 3",
             MetricType::Gauge);
  for (const auto& [thread, delay] : threads.all()) {
    const std::chrono::duration<double> seconds = delay;
    AddGauge(stalled, delay < ThreadDelays::kStalled ? 0 : seconds.count(), {{"thread", thread}});
  }
}

}  // namespace quorate::server::families
