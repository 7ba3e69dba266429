#include "src/server/metrics/metrics_page.h"

#include <prometheus/text_serializer.h>

#include <iterator>
#include <utility>
#include <vector>

#include "src/server/metrics/etcd_families.h"
#include "src/server/metrics/gateway_families.h"
#include "src/server/metrics/memory_families.h"
#include "src/server/metrics/network_families.h"
#include "src/server/metrics/process_families.h"
#include "src/server/metrics/raft_families.h"
#include "src/server/metrics/request_families.h"
#include "src/server/metrics/state_families.h"
#include "src/server/metrics/storage_families.h"

namespace quorate::server {
namespace {

std::string SerializeFamilies(families::Families all) {
  const std::vector<prometheus::MetricFamily> page(std::make_move_iterator(all.begin()),
                                                   std::make_move_iterator(all.end()));
  return prometheus::TextSerializer().Serialize(page);
}

}  // namespace

std::string FormatMetrics(const Metrics& metrics, const wire::NodeStatus& status,
                          const PeerQueues& peer_queues, const PeerProber& links) {
  families::Families all;
  families::AddRequests(all, metrics);
  families::AddRejections(all, metrics, status);
  families::AddStages(all, metrics);
  families::AddSpans(all, metrics);
  families::AddReads(all, metrics);
  families::AddStorage(all, metrics);
  families::AddEngine(all, metrics.engine);
  families::AddKeys(all, metrics);
  families::AddDisk(all, status);
  families::AddSnapshots(all, status);
  families::AddRaft(all, metrics, status);
  families::AddMembership(all, metrics, status, links);
  families::AddPlacement(all, metrics, status);
  families::AddSessions(all, metrics, status);
  families::AddHistory(all, metrics, status);
  families::AddBackups(all, status.backup());
  families::AddVerification(all, metrics);
  families::AddNetwork(all, metrics, status, peer_queues);
  families::AddHttp(all, metrics.http);
  families::AddEtcd(all, metrics.etcd);
  families::AddLinks(all, links);
  families::AddProcess(all, metrics);
  families::AddThreads(all, metrics.threads);
  families::AddMemory(all, metrics);
  return SerializeFamilies(std::move(all));
}

std::string FormatStallMetrics(const ThreadDelays& threads) {
  families::Families all;
  families::AddThreads(all, threads);
  return SerializeFamilies(std::move(all));
}

std::string FormatEtcdMetrics(const Metrics& metrics, const wire::NodeStatus& status,
                              const PeerProber& links) {
  families::Families all;
  families::AddEtcdServer(all, metrics, status);
  families::AddEtcdPeers(all, status, links);
  families::AddEtcdTraffic(all, metrics.etcd.calls);
  families::AddGrpcCalls(all, metrics.etcd.calls);
  families::AddProcess(all, metrics);
  return SerializeFamilies(std::move(all));
}

}  // namespace quorate::server
