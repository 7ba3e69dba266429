// What the services know about the node that they run in.
#pragma once

#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "quorate/level.h"
#include "quorate/options.h"
#include "src/etcd_api/rpc/reported_state.h"
#include "src/memory/pool.h"

namespace quorate::etcd_api {

// It outlives the services and their pending handlers.
struct Node {
  boost::asio::io_context& loop;
  std::uint64_t id = 0;
  std::uint64_t cluster_id = 0;
  // The node's current Raft term, which never decreases.
  std::function<std::uint64_t()> term;
  // Connects to the cluster as this node. Its only endpoint is this node's client port.
  Options client_options;
  Level serializable = kEventual;  // the level of `serializable` reads
  // For memory that belongs to no connection. A call has its own account: Call::memory().
  memory::Pools pools{};
  // Why writes do not reach the leader from this node, or an empty string.
  std::function<std::string()> forwarding_failure = [] { return std::string(); };
  std::chrono::seconds token_ttl{0};  // of the tokens that Authenticate issues; 0: unlimited
  mutable ReportedState reported{};
};

}  // namespace quorate::etcd_api
