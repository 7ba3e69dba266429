// A pool of clients that each run one scan at a time. Scans need their own connections, because a
// node allows only a few open scans per connection, and keeps an abandoned one for 30 s.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "client/member_client.h"
#include "src/gateway/clients/user_usage.h"
#include "src/gateway/message/connection_usage.h"
#include "src/gateway/sharing/client_memory.h"

namespace quorate::gateway {

struct Scanner {
  using Clock = std::chrono::steady_clock;

  Scanner(boost::asio::io_context& loop, const MemberOptions& options, const ClientMemory& memory)
      : client(loop, options), charge(memory.ChargeClient()) {}

  // A node keeps 16 scans per connection.
  bool MayAbandonScan() const { return abandoned_scans < 15; }

  MemberClient client;
  const memory::Charge charge;
  int abandoned_scans = 0;  // scans that were left before their end
  // These two are set while a long scan waits for its reader. `evict` must release the scanner.
  const ConnectionUsage* reader = nullptr;
  std::function<void()> evict;
};

// Used only on the thread that runs `loop`.
class ScannerPool : public std::enable_shared_from_this<ScannerPool> {
 public:
  ScannerPool(boost::asio::io_context& loop, MemberOptions options, ClientMemory memory,
              std::shared_ptr<UserUsage> usage)
      : loop_(loop),
        options_(std::move(options)),
        memory_(std::move(memory)),
        usage_(std::move(usage)),
        timer_(loop) {}
  ScannerPool(ScannerPool&&) = delete;
  ~ScannerPool() { usage_->long_scans -= long_scans_.size(); }

  // The scanner returns to the pool when its last reference is dropped. Reusing it saves ephemeral
  // ports.
  std::shared_ptr<Scanner> Acquire();
  // Lets a scan continue after its first page. The number of such scans is limited, because each
  // has its own connections. At the limit, the one whose reader has stalled longest is evicted.
  bool AdmitLongScan(Scanner& scanner);
  bool HasAdmitted(Scanner& scanner) const { return long_scans_.contains(&scanner); }
  // Calls `done` later with a scanner that is admitted, or with null at the deadline.
  void AwaitLongScan(Scanner::Clock::time_point deadline,
                     std::function<void(std::shared_ptr<Scanner>)> done);

 private:
  // The timer's handler owns it, so that the waiters end with the loop.
  struct Waiter {
    boost::asio::steady_timer deadline;
    std::shared_ptr<Scanner> scanner{};
  };

  void Release(std::unique_ptr<Scanner> scanner);
  bool HasPlace() const;
  // The scan whose reader has taken nothing for the longest time, or null.
  Scanner* Slowest() const;
  bool EvictStalled();
  void ServeAt(Scanner::Clock::time_point time);
  void ServeWaiting();

  // Each has a connection, and keeps a view of the database open.
  static constexpr std::size_t kMaxLongScans = 64;
  // A user may have this many even if the scans of others have taken their part of the memory.
  static constexpr std::size_t kFewLongScans = 4;

  boost::asio::io_context& loop_;
  const MemberOptions options_;
  const ClientMemory memory_;
  const std::shared_ptr<UserUsage> usage_;  // includes `long_scans_`
  std::vector<std::unique_ptr<Scanner>> idle_;
  std::set<Scanner*> long_scans_;
  std::list<std::weak_ptr<Waiter>> waiting_;
  boost::asio::steady_timer timer_;
};

}  // namespace quorate::gateway
