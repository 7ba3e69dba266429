// /version and the health checks. They need no user, and reveal no data.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "quorate/client.h"
#include "src/etcd_api/node_monitor.h"
#include "src/etcd_api/rpc/method_table.h"
#include "src/etcd_api/rpc/node.h"
#include "src/gateway/message/message.h"

namespace quorate::etcd_api {

class Probes {
 public:
  enum class Kind : std::uint8_t { kAlive, kCorruption, kSerializable, kLinearizable, kNonLearner };

  // `own` connects as the node.
  // `denies_everyone` says whether the node's settings let no user authenticate.
  Probes(const Node& node, Client& own, NodeMonitor& monitor,
         std::function<bool()> denies_everyone);

  // True for /version, /health, and /livez and /readyz with the paths of their checks.
  static bool Owns(std::string_view path);
  void Serve(const HttpRequest& request, HttpReplyCallback respond);
  // Adds gRPC's standard health service. This object must outlive `table`.
  void AddMethods(MethodTable& table);

 private:
  // A `serializable` check needs no leader, once the node has caught up after its start.
  void Check(bool serializable, NodeMonitor::Done done);
  void CheckCaughtUp(NodeMonitor::Done done);
  void CheckLeader(NodeMonitor::Done done);
  void ServeHealth(std::string_view target, HttpReplyCallback respond);
  void ServeChecks(const HttpRequest& request, HttpReplyCallback respond);
  void RunCheck(Kind kind, NodeMonitor::Done done);

  const Node& node_;
  NodeMonitor& monitor_;
  const std::function<bool()> denies_everyone_;
  SharedRead<HistoryPage> strong_read_;    // at this node
  SharedRead<HistoryPage> catch_up_read_;  // likewise, of the state that the port has reported
};

}  // namespace quorate::etcd_api
