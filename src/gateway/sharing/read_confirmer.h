// Confirms the strong reads that find their lane full, and those that a port serves itself.
//
// A reply may have any size, so a lane runs only a few reads at once. If each kept its place while
// it waits for a quorum, a burst would take many round trips. Such reads therefore share one strong
// read at this node, and then take turns at its state, which is at least as new.
#pragma once

#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "quorate/client.h"

namespace quorate::gateway {

// Used only on the port's thread.
class ReadConfirmer : public std::enable_shared_from_this<ReadConfirmer> {
 public:
  using Clock = std::chrono::steady_clock;
  // Null if this node could not confirm in time. Another node may still serve the read.
  using Proof = std::shared_ptr<const ReadReply>;
  using Done = std::function<void(const Proof&)>;

  // `member` connects as this node, whose client port is `endpoint`.
  ReadConfirmer(boost::asio::io_context& loop, std::shared_ptr<Client> member, std::string endpoint)
      : loop_(loop), member_(std::move(member)), endpoint_(std::move(endpoint)) {}

  // Calls `done` with a strong read that starts after this call. It gets null at once if a failure
  // is likely, or would leave the read no time before `expires`.
  void Confirm(Clock::time_point expires, Done done);
  boost::asio::io_context& loop() const { return loop_; }

 private:
  void FindNode();
  void Read();

  boost::asio::io_context& loop_;
  const std::shared_ptr<Client> member_;
  const std::string endpoint_;
  std::uint64_t node_ = 0;
  Clock::time_point paused_until_{};
  std::vector<Done> next_;  // their read has not started
};

// For a read that included the position of `confirmed`. It has that freshness, and its own
// position.
ReadReply Certify(const ReadReply& confirmed, const ReadReply& read);

}  // namespace quorate::gateway
