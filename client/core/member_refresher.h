// Keeps a client's list of members current, so that it follows the cluster when members are
// replaced.
#pragma once

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <random>
#include <utility>

#include "client/call/call.h"
#include "client/call/strand.h"
#include "client/net/node_table.h"

namespace quorate::internal {

// Nodes announce membership changes on open connections. This class covers the remaining cases by
// requesting the member list: the client's last connection has closed, or its node is silent or cut
// off. It is inactive until a node has named members, and in a client whose calls all name an
// endpoint. Used only on the client's loop.
class MemberRefresher {
 public:
  // `nodes` must outlive this object. `submit` starts a call, whose reply must update `nodes`.
  MemberRefresher(const Strand& strand, const NodeTable& nodes, std::function<void(CallPtr)> submit,
                  std::uint64_t seed);

  // `guard` keeps this object alive during its callbacks. It must be set before the first call.
  void SetGuard(std::weak_ptr<void> guard) { guard_ = std::move(guard); }

  void OnCallStarted(const Call& call) {
    if (state_ == State::kUnused && call.endpoint.empty()) Enable();
  }
  // A handshake has completed, or a connection has failed.
  void OnConnectionsChanged();
  void Stop();

 private:
  enum class State : std::uint8_t {
    kUnused,        // no call has needed the member list
    kPaused,        // until a handshake succeeds
    kScheduled,     // the timer is set, and a member is connected
    kReconnecting,  // the timer is set, and no member is connected
    kAsking,
    kStopped,
  };

  void Enable();
  std::chrono::milliseconds NextDelay();
  void Schedule();
  const Node& ChooseNode();
  void Refresh();
  void OnReply(const Result<MemberList>& list);

  const Strand strand_;
  const NodeTable& nodes_;
  const std::function<void(CallPtr)> submit_;
  std::weak_ptr<void> guard_;
  boost::asio::steady_timer timer_;
  std::minstd_rand random_;
  State state_ = State::kUnused;
  int failures_ = 0;      // consecutive requests that found no node with a leader
  std::size_t position_;  // in the node table, of the node that was asked last
};

}  // namespace quorate::internal
