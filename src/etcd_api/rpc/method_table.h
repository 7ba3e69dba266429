// The gRPC methods that the port serves. Each service adds its own.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "src/etcd_api/rpc/call.h"
#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api {

// Each includes those after it. kData: the node has applied some of its log.
enum class Needs : std::uint8_t { kHistory, kData, kNothing };

struct Method {
  Needs needs = Needs::kHistory;
  // Returns the listener of a new call.
  std::function<std::shared_ptr<Call::Listener>(ExchangePtr)> start;
  std::string_view name{};  // set by MethodTable::Add()
};

// Passes the only request of a call to a handler. The dispatcher delivers exactly one.
template <typename Request>
class UnaryListener final : public Call::Listener {
 public:
  using Handler = std::function<void(const ExchangePtr&, Request&)>;

  UnaryListener(ExchangePtr exchange, const Handler& handler)
      : exchange_(std::move(exchange)), handler_(handler) {}

  void OnMessage(std::string_view message) override {
    Request request;
    if (request.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
      handler_(exchange_, request);
    } else {
      exchange_->Fail(MalformedRequestStatus());
    }
  }

 private:
  const ExchangePtr exchange_;
  const Handler& handler_;  // owned by the MethodTable
};

class MethodTable {
 public:
  // For methods that stream, or that must notice a cancellation. `name` is a literal such as
  // "/etcdserverpb.Watch/Watch".
  void Add(std::string_view name, Method method) {
    method.name = name;
    methods_.emplace(name, std::move(method));
  }

  // The handler must end the call, now or later.
  template <typename Request>
  void AddUnary(std::string_view name, typename UnaryListener<Request>::Handler handler,
                Needs needs = Needs::kHistory) {
    Add(name, {needs, [handler = std::move(handler)](ExchangePtr exchange) {
                 return std::make_shared<UnaryListener<Request>>(std::move(exchange), handler);
               }});
  }

  // Returns null for an unknown method.
  const Method* Find(std::string_view name) const {
    const auto found = methods_.find(name);
    return found == methods_.end() ? nullptr : &found->second;
  }
  const std::map<std::string_view, Method>& all() const { return methods_; }

 private:
  std::map<std::string_view, Method> methods_;
};

}  // namespace quorate::etcd_api
