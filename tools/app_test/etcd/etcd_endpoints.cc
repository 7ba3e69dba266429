#include "tools/app_test/etcd/etcd_endpoints.h"

#include <utility>

#include "tools/app_test/etcd/etcd_json_relay.h"
#include "tools/app_test/etcd/grpc_relay.h"

namespace quorate::tools::app_test {
namespace {

constexpr int kEtcdEndpoints = 3;

}  // namespace

EtcdEndpoints::EtcdEndpoints(std::uint16_t first_port) {
  for (int number = 0; number < kEtcdEndpoints; ++number) {
    relays_.emplace_back(
        target(), [this, number](testing::internal::Link& link) { Serve(link, number); },
        number == 0 ? first_port : std::uint16_t{0});
  }
}

std::string EtcdEndpoints::CommaSeparated() const {
  std::string addresses;
  for (const auto& relay : relays_) addresses += (addresses.empty() ? "" : ",") + relay.address();
  return addresses;
}

void EtcdEndpoints::Open(testing::internal::Injector& injector) {
  injector_ = &injector;
  for (auto& relay : relays_) relay.Open();
}

void EtcdEndpoints::Close() {
  for (auto& relay : relays_) relay.Close();
}

void EtcdEndpoints::Serve(testing::internal::Link& link, int number) {
  constexpr int kStride = 100;  // above all other endpoints. The last digit names the address.
  const int endpoint = kStride * link.number() + number;
  std::string received;
  if (link.BeginsWithTls(received)) return link.PassThrough(received);
  if (!received.starts_with("PRI")) {
    return RelayHttp(link, std::move(received), [&](testing::internal::HttpExchange& exchange) {
      exchange.imitated_node = number + 1;
      RelayEtcdJson(exchange, *injector_, endpoint);
    });
  }
  RelayGrpc(link, std::move(received), *injector_, endpoint);
}

}  // namespace quorate::tools::app_test
