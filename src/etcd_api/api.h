// src/etcd_api serves the etcd v3 API by translating its calls into calls of the client library.
// It keeps no state of its own. Reading order:
//
//   api.h            this file: the entry point
//   proto/           etcd's messages
//   rpc/             calls, errors, the key space and the table of methods
//   dispatcher.h     admits a call and starts its method (counted_call.h)
//   queued_call.h    reserves a request's memory, and waits for its turn (call_plan.h)
//   node_monitor.h   the history prefix, and whether this node can serve calls
//   auth/            the caller's user, tokens, and the calls about users and roles
//   kv/, watch/, lease/, cluster/, concurrency/, snapshot/   the services
//   probes.h, unimplemented.h   health checks, and the answers to all other methods
//   scrapes.h        /metrics
//   json/            the JSON API
#pragma once

#include <cstddef>
#include <memory>

#include "client/common/validation.h"
#include "src/etcd_api/rpc/call.h"
#include "src/etcd_api/rpc/call_counters.h"
#include "src/etcd_api/rpc/node.h"
#include "src/gateway/access/access_rules.h"
#include "src/gateway/message/message.h"

namespace quorate {
namespace etcd_api {
class Dispatcher;
class Scrapes;
}  // namespace etcd_api

// Each thread of the port has one. Used only on the thread that runs Node::loop, except for
// construction and destruction. Destroy it after the loop has stopped, and before the loop is
// destroyed.
class EtcdApi {
 public:
  // `node` and `counters` must outlive the loop's handlers. `max_clients` limits the users for
  // which connections to the cluster stay open.
  EtcdApi(const etcd_api::Node& node, gateway::AccessRules access_rules, std::size_t max_clients,
          etcd_api::CallCounters& counters);
  ~EtcdApi();

  // Serves a gRPC call whose headers have arrived. It may finish the call, or set its listener, now
  // or later. The transport keeps request messages until a listener is set.
  void Start(const std::shared_ptr<etcd_api::Call>& call);

  // Applies the AccessRules to an HTTP/1.1 request. The error is the 403 reply. Handle() also does
  // this, but a server can call it earlier to avoid reading the body.
  Validation<HttpReply> ValidateCaller(const HttpRequest& request) const;
  // True if the reply may stay open indefinitely, as that of a watch or a lock does.
  static bool IsLongRunning(const HttpRequest& request);
  // True if the request, gRPC or not, may use the memory reserve.
  static bool IsUrgent(const HttpRequest& request);
  // Serves every HTTP/1.1 request of the port: the JSON API, probes, /metrics and unknown paths.
  void Handle(const HttpRequest& request, HttpReplyCallback respond);

  // Call it when the port begins to stop. Each watch stream then reports its position, and ends.
  void DrainWatches();
  // True for the request of such a stream, gRPC or not. The port must let it end by itself.
  static bool IsWatch(const HttpRequest& request);

 private:
  void ServeJson(const HttpRequest& request, HttpReplyCallback respond);

  const etcd_api::Node& node_;
  const gateway::AccessRules access_rules_;
  const std::unique_ptr<etcd_api::Dispatcher> dispatcher_;
  const std::unique_ptr<etcd_api::Scrapes> scrapes_;
};

}  // namespace quorate
