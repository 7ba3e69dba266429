// /version and the health checks. They need no user, and reveal no data.
#pragma once

#include <string_view>

#include "quorate/client.h"
#include "src/etcd_api/node_monitor.h"
#include "src/etcd_api/rpc/method_table.h"
#include "src/etcd_api/rpc/node.h"
#include "src/http_api/message.h"

namespace quorate::etcd_api {

class Probes {
 public:
  // `own` connects as the node.
  Probes(const Node& node, Client& own, NodeMonitor& monitor);

  // True for /version, /health, /livez and /readyz.
  static bool Owns(std::string_view path);
  void Serve(const HttpRequest& request, HttpReplyCallback respond);
  // Adds gRPC's standard health check. This object must outlive `table`.
  void AddMethods(MethodTable& table);

 private:
  // A `serializable` check needs no leader, once the node has caught up after its start.
  void Check(bool serializable, NodeMonitor::Done done);
  void CheckCaughtUp(NodeMonitor::Done done);
  void ServeHealth(std::string_view target, HttpReplyCallback respond);

  const Node& node_;
  NodeMonitor& monitor_;
  SharedRead<HistoryPage> strong_read_;    // at this node
  SharedRead<HistoryPage> catch_up_read_;  // likewise, of the state that the port has reported
};

}  // namespace quorate::etcd_api
