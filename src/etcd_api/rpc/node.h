// What the services know about the node that they run in.
#pragma once

#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/key_set.h"
#include "client/common/etcd_limits.h"
#include "client/common/parse.h"
#include "client/types/member_options.h"
#include "quorate/level.h"
#include "quorate/options.h"
#include "src/etcd_api/rpc/reported_state.h"
#include "src/etcd_api/rpc/version.h"
#include "src/gateway/message/call_inbox.h"
#include "src/gateway/message/login_log.h"
#include "src/gateway/message/shared_objects.h"
#include "src/gateway/reads/node_reader.h"
#include "src/memory/pool.h"

namespace quorate::tls {
class Credentials;
}

namespace quorate::etcd_api {

class Store;

// Each thread of the port has one. It outlives the services and their pending handlers.
struct Node {
  boost::asio::io_context& loop;
  std::uint64_t id = 0;
  std::uint64_t cluster_id = 0;
  // The node's current Raft term, which never decreases.
  std::function<std::uint64_t()> term;
  // Connects to the cluster as this node. Its only endpoint is this node's client port.
  MemberOptions client_options;
  Level serializable = kEventual;  // the level of `serializable` reads
  // For memory that belongs to no connection. A call has its own account: Call::memory().
  memory::Pools pools{};
  // Why this node has stalled, or why its writes do not reach the leader, or an empty string.
  std::function<std::string()> forwarding_failure = [] { return std::string(); };
  // Whether a corrupt database keeps this node from applying entries.
  std::function<bool()> apply_stopped = [] { return false; };
  std::chrono::seconds token_ttl{0};  // of the tokens that Authenticate issues; 0: unlimited
  // The node's current member certificate and the cluster's CAs. Null without them.
  std::function<std::shared_ptr<const tls::Credentials>()> credentials{};
  std::string version{kEtcdVersion};                   // the etcd release that the port reports
  int max_txn_operations = kDefaultEtcdTxnOperations;  // in one list of a Txn
  Store* store = nullptr;                              // for snapshots and hashes
  // The history's floor in this node's own state.
  std::function<std::uint64_t()> floor = [] { return UINT64_MAX; };
  // The last floor that Compact or a restore has set, or 0 if this node remembers none.
  std::function<std::uint64_t()> requested_floor = [] { return std::uint64_t{0}; };
  // This node has seen no change up to this revision, as after a Raft snapshot.
  std::function<std::uint64_t()> summary_start = [] { return UINT64_MAX; };
  // Set when the node begins to stop: the floor that its clients may find when they reconnect.
  std::uint64_t expected_floor = UINT64_MAX;
  // Starts defragmenting this node's database, and returns at once.
  std::function<void()> defragment = [] {};
  // Renders /metrics, and later passes the text or an error to its argument on the thread of
  // `loop`.
  std::function<void(std::function<void(Parsed<std::string>)>)> read_metrics{};
  // The native keys under global prefixes, or null. It may lag, so it only predicts which reads are
  // local. The node checks each read itself.
  std::shared_ptr<const KeySet> global_keys{};
  gateway::CallInbox* call_inbox = nullptr;
  gateway::NodeReaders* readers = nullptr;
  gateway::LoginLog log_failed_login{};
  // The same for all threads of the port.
  std::shared_ptr<gateway::SharedObjects> shared = std::make_shared<gateway::SharedObjects>();
  mutable ReportedState reported{*shared};
};

}  // namespace quorate::etcd_api
