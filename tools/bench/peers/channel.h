// gRPC calls that use several connections in turn, like those of etcd's Go client.
#pragma once

#include <deque>
#include <stdexcept>
#include <string>
#include <utility>

#include "tools/bench/peers/grpc.h"
#include "tools/bench/peers/loads.h"

namespace quorate::peers {

class Channel {
 public:
  Channel(boost::asio::io_context& loop, const Plan& plan) {
    for (std::size_t i = 0; i < plan.connections; ++i) {
      connections_.emplace_back(loop, plan.ports[i % plan.ports.size()]).Flush();
    }
  }

  // A failed call throws an exception from the event loop. `method` must outlive the call.
  template <typename Response, typename Handler>
  void Call(std::string_view method, const google::protobuf::MessageLite& request,
            Handler handler) {
    GrpcConnection& connection = connections_[started_++ % connections_.size()];
    connection.Call(method, request, [this, method, handler = std::move(handler)](Reply reply) {
      Response response;
      if (!ParseInto(response, reply)) throw std::runtime_error(std::string(method) + " failed");
      ++finished_;
      handler(response);
    });
    connection.Flush();
  }

  bool busy() const { return finished_ < started_; }

 private:
  std::deque<GrpcConnection> connections_;
  std::size_t started_ = 0;
  std::size_t finished_ = 0;
};

}  // namespace quorate::peers
