// Knows whether this node can serve calls, and under which history prefix. It polls the node's
// status while the port is in use, so a call normally needs no request of its own to find out.
#pragma once

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "client/common/validation.h"
#include "quorate/client.h"
#include "src/etcd_api/rpc/key_space.h"
#include "src/etcd_api/rpc/node.h"
#include "src/etcd_api/rpc/shared_read.h"
#include "src/etcd_api/rpc/status.h"

namespace quorate::etcd_api {

class NodeMonitor {
 public:
  struct Requirements {
    bool history = false;
    bool leader = false;
    bool data = false;
  };
  using Done = std::function<void(const Validation<Status>&)>;

  // `client` connects as the node. `on_poll` is called regularly, and whenever keys() has changed.
  NodeMonitor(const Node& node, Client& client, std::function<void()> on_poll);

  // True if the known state meets the requirements. False is not final: Confirm() decides.
  bool Meets(Requirements requirements);
  // Checks the requirements against a new status. Only the cluster can say that history is off.
  void Confirm(Requirements requirements, Done done);
  // Continues polling for another minute.
  void KeepPolling() { idle_polls_ = 0; }

  // Fails only if the node does not answer.
  void ConfirmAnswering(Done done);
  // Fails only if the node does not answer, or if the cluster says that history is off.
  void ConfirmAlive(Done done);

  // True if this node has had no leader for longer than an election takes.
  bool HasLostLeader() const;

  // Null while history is off. The pointer changes only if the prefix does.
  const std::shared_ptr<const KeySpace>& keys() const { return keys_; }
  bool is_learner() const { return status_ && status_->member == "learner"; }
  bool out_of_space() const {
    return status_ && (status_->disk.full || status_->disk.database_full);
  }

 private:
  void LearnStatus(const NodeStatus& status);
  void LearnHistory(std::uint64_t index, const HistoryStatus& history);
  void SchedulePoll();
  void Poll();
  Validation<Status> ValidateNode(Requirements requirements) const;
  bool IsOutOfTouch() const;

  const std::function<void()> on_poll_;
  SharedRead<NodeStatus> status_read_;
  SharedRead<HistoryPage> history_read_;  // strong
  boost::asio::steady_timer timer_;
  std::optional<NodeStatus> status_;  // set exactly while polling goes on
  int idle_polls_ = 0;
  int leaderless_polls_ = 0;  // in a row
  bool checking_history_ = false;
  std::shared_ptr<const KeySpace> keys_;
  std::uint64_t keys_index_ = 0;  // the log index at which `keys_` was current
};

}  // namespace quorate::etcd_api
