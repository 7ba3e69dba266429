// What one connection of the HTTP port or the etcd port uses, apart from its memory account.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <string>

#include "src/gateway/message/renewal_pattern.h"
#include "src/memory/account.h"

namespace quorate {

struct ConnectionUsage {
  // A read may return a value of any size, so a new connection starts with few reads at once.
  static constexpr std::size_t kFirstReplyBytes = 512 << 10;
  static constexpr std::size_t kMaxReplyBytes = 2 << 20;

  void RecordReply(std::size_t bytes, bool of_write) {
    std::size_t& expected = of_write ? expected_write_reply_bytes : expected_reply_bytes;
    expected = std::clamp(bytes, expected / 2, kMaxReplyBytes);
  }
  // Call it when bytes have been read. All calls in them were sent before any later reply.
  void OnInput() { replied_before_input = replied_at; }

  std::string user;  // empty unless access control identifies the caller
  std::size_t expected_reply_bytes = kFirstReplyBytes;
  std::size_t expected_write_reply_bytes = 0;        // most writes return little
  std::size_t unsent_bytes = 0;                      // of all HTTP/2 streams
  std::chrono::steady_clock::time_point read_at;     // when an HTTP/1.x client last took output
  std::chrono::steady_clock::time_point replied_at;  // when its latest timed call ended
  std::chrono::steady_clock::time_point replied_before_input;
  std::size_t keep_alives = 0;  // of etcd leases, in flight
  RenewalPattern renewals;
};

// The connection that a call came from.
struct Sender {
  const std::shared_ptr<memory::Account>& account;
  const std::shared_ptr<ConnectionUsage>& usage;
};

}  // namespace quorate
