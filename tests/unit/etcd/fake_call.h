// A Call that a test drives, and that records its responses.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/etcd_api/rpc/call.h"

namespace quorate::etcd_api {

class FakeCall final : public Call {
 public:
  explicit FakeCall(std::string method = "/test/Method") : method_(std::move(method)) {
    http.remote_address = boost::asio::ip::address_v4::loopback();
    http.account = std::make_shared<memory::Account>(std::make_shared<memory::Pool>(1 << 30),
                                                     memory::Port::kEtcd);
    http.usage = std::make_shared<ConnectionUsage>();
  }

  // The client's side.

  void AddMetadata(std::string_view literal_name, std::string value) {
    http.headers.emplace_back(literal_name, metadata_.emplace_back(std::move(value)));
  }
  void Receive(std::string message) {
    requests_.emplace_back(std::move(message));
    Deliver();
  }
  void EndRequests() {
    requests_.emplace_back(std::nullopt);
    Deliver();
  }
  void Cancel() {
    cancelled_ = true;
    if (const auto listener = std::exchange(listener_, nullptr)) listener->OnCancelled();
  }
  void SetWritable(bool writable) {
    const bool opened = !std::exchange(writable_, writable) && writable;
    if (const auto listener = listener_; listener && opened) listener->OnWritable();
  }
  // Delivers the requests that have waited while reading was paused.
  void Deliver() {
    while (listener_ != nullptr && !paused && !requests_.empty()) {
      const auto listener = listener_;
      const std::optional<std::string> message = std::move(requests_.front());
      requests_.pop_front();
      message ? listener->OnMessage(*message) : listener->OnEndOfRequests();
    }
  }

  HttpRequest http;
  std::optional<Clock::time_point> expires;
  bool paused = false;
  std::map<std::string, std::string> headers;  // the response metadata
  std::vector<std::string> sent;
  std::size_t last_reserved_bytes = 0;
  std::optional<Status> status;

  // The service's side.

  std::string_view method() const override { return method_; }
  const HttpRequest& request() const override { return http; }
  std::optional<Clock::time_point> deadline() const override { return expires; }
  void SetListener(std::shared_ptr<Listener> listener) override {
    if (!ended()) listener_ = std::move(listener);
    Deliver();
  }
  void PauseReading(bool pause) override { paused = pause; }
  void AddHeader(std::string_view name, std::string value) override {
    if (!ended()) headers[std::string(name)] = std::move(value);
  }
  void Send(Message message) override {
    if (ended()) return;
    sent.push_back(std::move(message.bytes));
    last_reserved_bytes = message.reserved.bytes();
  }
  void Finish(const Status& result) override {
    if (ended()) return;
    status = result;
    listener_ = nullptr;
  }
  bool writable() override { return writable_; }
  bool ended() const override { return cancelled_ || status.has_value(); }

 private:
  const std::string method_;
  std::deque<std::string> metadata_;
  std::deque<std::optional<std::string>> requests_;  // an empty element ends them
  std::shared_ptr<Listener> listener_;
  bool writable_ = true;
  bool cancelled_ = false;
};

}  // namespace quorate::etcd_api
