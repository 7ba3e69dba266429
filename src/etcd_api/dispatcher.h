// Admits a call and starts its method. A call passes three steps: its metadata is parsed, the node
// must be able to serve it, and its user is established. Normally none of them waits. A call with
// one request then takes its turn (queued_call.h).
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/call/request_id_generator.h"
#include "src/etcd_api/auth/callers.h"
#include "src/etcd_api/counted_call.h"
#include "src/etcd_api/node_monitor.h"
#include "src/etcd_api/probes.h"
#include "src/etcd_api/rpc/call_counters.h"
#include "src/etcd_api/rpc/method_table.h"
#include "src/gateway/clients/client_pool.h"
#include "src/gateway/message/credentials.h"
#include "src/gateway/message/load.h"
#include "src/gateway/reads/local_reads.h"
#include "src/gateway/sharing/lanes.h"

namespace quorate::etcd_api {

class Dispatcher {
 public:
  // `has_users` is as in gateway::AccessRules.
  Dispatcher(const Node& node, std::size_t max_clients, CallCounters& counters,
             std::shared_ptr<const std::atomic<bool>> has_users);

  void Start(const std::shared_ptr<Call>& call);
  void Reject(const std::shared_ptr<Call>& call, const Status& status);
  void DrainWatches() const { drain_watches_(); }
  Probes& probes() { return probes_; }
  const gateway::Lanes& lanes() const { return lanes_; }

 private:
  struct Pending {
    const Method* method = nullptr;
    std::shared_ptr<CountedCall> call;
    std::shared_ptr<Exchange> exchange;
  };
  // A long-running call, which must end if its key space does.
  struct Stream {
    std::weak_ptr<CountedCall> call;
    std::shared_ptr<const KeySpace> keys;
    bool ends_without_leader = false;
  };

  std::shared_ptr<CountedCall> Count(const std::shared_ptr<Call>& call, const Method* method);
  void CheckNode(const Pending& pending);
  // True if access control is on, but the members have no certificates.
  bool DeniesEveryone() const;
  // True if the caller has no credentials, and this port is closed to it until access control is
  // on.
  bool AwaitsAccessControl(const gateway::Credentials& identity) const;
  void Identify(const Pending& pending);
  void StartMethod(const Pending& pending, const Callers::Identity& identity);
  void SweepStreams();

  const Node& node_;
  CallCounters& counters_;
  const std::shared_ptr<const std::atomic<bool>> has_users_;
  HttpLoad pool_limits_;
  const std::shared_ptr<gateway::ClientPool> clients_;
  const std::shared_ptr<gateway::UserClient> own_;
  NodeMonitor monitor_;
  Callers callers_;
  Probes probes_;
  MethodTable methods_;
  std::function<void()> drain_watches_;
  internal::RequestIdGenerator request_ids_;
  std::vector<Stream> streams_;
  const gateway::Lanes lanes_;
  gateway::LocalReads reads_;
};

}  // namespace quorate::etcd_api
