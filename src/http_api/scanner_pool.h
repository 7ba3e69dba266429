// A pool of clients that each run one scan at a time. Scans need their own connections, because a
// node allows only a few open scans per connection, and keeps an abandoned one for 30 s.
#pragma once

#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "quorate/client.h"
#include "src/http_api/sharing/client_memory.h"

namespace quorate::http_api {

struct Scanner {
  using Clock = std::chrono::steady_clock;

  Scanner(boost::asio::io_context& loop, const Options& options, const ClientMemory& memory)
      : client(loop, options), charge(memory.ChargeClient()) {}

  Client client;
  const memory::Charge charge;
  int abandoned_scans = 0;  // scans that were left before their end
  // These two are set while a long scan waits for its reader. `evict` must release the scanner.
  Clock::time_point waits_since;
  std::function<void()> evict;
};

// Used only on the thread that runs `loop`.
class ScannerPool : public std::enable_shared_from_this<ScannerPool> {
 public:
  ScannerPool(boost::asio::io_context& loop, Options options, ClientMemory memory)
      : loop_(loop), options_(std::move(options)), memory_(std::move(memory)) {}

  // The scanner returns to the pool when its last reference is dropped. Reusing it saves ephemeral
  // ports.
  std::shared_ptr<Scanner> Acquire();
  // Lets a scan continue after its first page. The number of such scans is limited, because each
  // has its own connections. At the limit, the one whose reader has stalled longest is evicted.
  bool AdmitLongScan(Scanner& scanner);

 private:
  void Release(std::unique_ptr<Scanner> scanner);
  bool EvictStalled();

  static constexpr std::size_t kMaxLongScans = 64;

  boost::asio::io_context& loop_;
  const Options options_;
  const ClientMemory memory_;
  std::vector<std::unique_ptr<Scanner>> idle_;
  std::set<Scanner*> long_scans_;
};

}  // namespace quorate::http_api
