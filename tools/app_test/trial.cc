#include "tools/app_test/trial.h"

#include <filesystem>
#include <future>
#include <memory>
#include <optional>
#include <stdexcept>

#include "client/testing/network.h"
#include "quorate/testing.h"
#include "src/flags/environment.h"
#include "tools/app_test/etcd/etcd_endpoints.h"

namespace quorate::tools::app_test {
namespace {

// Otherwise the fixture looks in QUORATED_BINARY and PATH.
std::string ServerBesideThisProgram() {
  const std::string path = OwnDirectory() + "/quorated";
  std::error_code ignored;
  return ReadVariable("QUORATED_BINARY").empty() && std::filesystem::exists(path, ignored) ? path
                                                                                           : "";
}

}  // namespace

Trial RunTrial(const TrialOptions& options, const FaultPlan& plan) {
  std::optional<Programs> programs;  // It outlives the relays, which call Crash().
  EtcdEndpoints etcd(options.etcd_port);
  const auto cluster = testing::internal::StartCluster(
      {.quorated = ServerBesideThisProgram(),
       .flags = {"--etcd-addr", etcd.target(), "--advertise-etcd-addr", etcd.first()},
       .fault_seed = 0},
      {.native = options.client_port, .http = options.http_port});
  testing::internal::Injector& injector = testing::internal::NetworkOf(*cluster).injector();
  const auto close = [&injector](EtcdEndpoints* endpoints) {
    injector.Stop();
    endpoints->Close();
  };
  const std::unique_ptr<EtcdEndpoints, decltype(close)> closes_before_the_cluster(&etcd, close);
  etcd.Open(injector);
  // etcdctl rejects --endpoints while its variable is set.
  programs.emplace(
      std::map<std::string, std::string>{
          {"QUORATE_ENDPOINTS", cluster->endpoint(1)},
          {"QUORATE_HTTP", cluster->http_address(1)},
          {"QUORATE_HTTP_ENDPOINTS", testing::internal::NetworkOf(*cluster).ImitateHttpNodes()},
          {"ETCDCTL_ENDPOINTS", options.etcd_port == 0 ? etcd.CommaSeparated() : ""}},
      options.isolation);
  const auto must_stop = [&](std::chrono::nanoseconds elapsed) {
    return options.cancelled() || elapsed - injector.HeldTime() >= options.timeout;
  };
  if (!options.setup.empty()) {
    const ProgramEnd end = programs->Run({"/bin/sh", "-c", options.setup}, must_stop);
    if (!end.ExitedWith(0) && !options.cancelled())
      throw std::runtime_error("--setup " + end.Describe() + ":\n" + end.output);
  }
  const std::function<void()> crash = [&programs] {
    if (programs) programs->Crash();
  };
  const testing::internal::Injector::FindWorker find_worker = [&programs](std::uint16_t port) {
    return programs->FindWorker(port);
  };
  injector.Start(plan, options.is_restartable ? crash : nullptr,
                 options.may_crash_workers ? find_worker : nullptr);
  Trial trial;
  trial.end = programs->Run(options.command, [&](std::chrono::nanoseconds elapsed) {
    trial.own_time = elapsed - injector.HeldTime();
    if (must_stop(elapsed)) return true;
    trial.is_cut_short = plan.patience && trial.own_time >= *plan.patience;
    return trial.is_cut_short;
  });
  trial.run = injector.Record();
  if (!trial.end.ExitedWith(0) && !options.output_directory.empty())
    trial.end.output_file = programs->KeepOutput(options.output_directory);
  return trial;
}

std::vector<Trial> RunTrials(TrialOptions options, const std::vector<FaultPlan>& plans) {
  options.isolation = Isolation::kBesideOthers;
  const Reaper reaper;  // It outlives the threads.
  std::vector<std::future<Trial>> threads;
  threads.reserve(plans.size());
  for (const FaultPlan& plan : plans)
    threads.push_back(std::async(std::launch::async, RunTrial, options, plan));
  std::vector<Trial> trials;
  trials.reserve(plans.size());
  for (std::future<Trial>& thread : threads) trials.push_back(thread.get());
  return trials;
}

}  // namespace quorate::tools::app_test
