// Keeps the measurements in the node table current, and closes connections that are not needed.
#pragma once

#include "client/call/call.h"
#include "client/net/connection_pool.h"
#include "client/net/node_selector.h"
#include "client/net/node_table.h"

namespace quorate::internal {

// A connected node is measured with a ping. Any other is measured with a probe, which is a
// handshake without a password, and only if the result could change a choice. Requests drive this
// work, so an idle client causes no traffic. Used only on the client's loop.
class NodeSurveyor {
 public:
  // All arguments must outlive the surveyor.
  NodeSurveyor(const NodeTable& nodes, ConnectionPool& pool, NodeSelector& selector)
      : nodes_(nodes), pool_(pool), selector_(selector) {}

  // `call` has just been sent.
  void OnSent(const Call& call, TimePoint now) {
    if (now >= next_cleanup_) CloseIdleConnections(now);
    if (now >= next_survey_ && (call.is_read() || call.is_watch()) && !call.pinned()) Survey(now);
  }
  // Probes the nodes that are due, if that could change a choice. A slow read cannot wait for the
  // next survey, because only another node's measurement tells a lag from a distance.
  void Probe(TimePoint now);

 private:
  void CloseIdleConnections(TimePoint now);
  void Survey(TimePoint now);
  bool MayProbe(const Node& node, TimePoint now) const;

  const NodeTable& nodes_;
  ConnectionPool& pool_;
  NodeSelector& selector_;
  TimePoint next_cleanup_{};
  TimePoint next_survey_{};
};

}  // namespace quorate::internal
