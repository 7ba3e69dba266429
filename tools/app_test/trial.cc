// An installed program must not look for the server of the build.
#undef QUORATED_LOCATION

#include "tools/app_test/trial.h"

#include <filesystem>
#include <memory>
#include <stdexcept>

#include "client/testing/network.h"
#include "quorate/testing.h"
#include "src/flags/environment.h"
#include "tools/app_test/etcd_endpoints.h"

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

Trial RunTrial(const TrialOptions& options, const testing::internal::FaultPlan& plan) {
  EtcdEndpoints etcd;
  testing::Cluster cluster(
      {.quorated = ServerBesideThisProgram(),
       .flags = {"--etcd-addr", etcd.target(), "--advertise-etcd-addr", etcd.first()},
       .fault_seed = 0});
  testing::internal::Injector& injector = testing::internal::NetworkOf(cluster).injector();
  const auto close = [&injector](EtcdEndpoints* endpoints) {
    injector.Stop();
    endpoints->Close();
  };
  const std::unique_ptr<EtcdEndpoints, decltype(close)> closes_before_the_cluster(&etcd, close);
  etcd.Open(injector);
  Programs programs({{"QUORATE_ENDPOINTS", cluster.endpoint(1)},
                     {"QUORATE_HTTP", cluster.http_address(1)},
                     {"ETCDCTL_ENDPOINTS", etcd.CommaSeparated()}});
  if (!options.setup.empty()) {
    const ProgramEnd end =
        programs.Run({"/bin/sh", "-c", options.setup}, options.timeout, options.cancelled);
    if (!end.ExitedWith(0))
      throw std::runtime_error("--setup " + end.Describe() + ":\n" + end.output);
  }
  injector.Start(plan);
  ProgramEnd end = programs.Run(options.command, options.timeout, options.cancelled);
  return {std::move(end), injector.Record()};
}

}  // namespace quorate::tools::app_test
