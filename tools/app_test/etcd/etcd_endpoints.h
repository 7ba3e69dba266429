// Three relays before one etcd port, which imitate three nodes. A serializable read includes all
// that its own node has reported, so a single endpoint can be stale only as a load balancer.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <string>

#include "client/testing/faults/injector.h"
#include "client/testing/relay/relay.h"

namespace quorate::tools::app_test {

class EtcdEndpoints {
 public:
  // The address for the node's etcd port.
  const std::string& target() const { return target_.address(); }
  // Port 0 stands for any free one. Throws std::system_error if the port is in use.
  explicit EtcdEndpoints(std::uint16_t first_port = 0);

  const std::string& first() const { return relays_.front().address(); }
  std::string CommaSeparated() const;
  // `injector` must exist until Close(). With `balances`, each connection reaches a node of its
  // own.
  void Open(testing::internal::Injector& injector, bool balances);
  void Close();

 private:
  void Serve(testing::internal::Link& link, int number);

  const testing::internal::ReservedPort target_;
  testing::internal::Injector* injector_ = nullptr;
  bool balances_ = false;
  std::atomic<int> calls_ = 0;
  std::deque<testing::internal::Relay> relays_;
};

}  // namespace quorate::tools::app_test
