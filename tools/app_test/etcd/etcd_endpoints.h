// Three relays before one etcd port. Each acts as a load balancer: every connection reaches a
// member of its own, whose serializable reads include only what it has reported on that connection.
#pragma once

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
  // `injector` must exist until Close().
  void Open(testing::internal::Injector& injector);
  void Close();

 private:
  void Serve(testing::internal::Link& link, int number);

  const testing::internal::ReservedPort target_;
  testing::internal::Injector* injector_ = nullptr;
  std::deque<testing::internal::Relay> relays_;
};

}  // namespace quorate::tools::app_test
