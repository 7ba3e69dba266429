// Opens a TCP connection to a host name or an address. The client library, the peer transport and
// the trace exporter all use it.
//
// It tries every address of a name, and starts the next attempt while a silent one is still
// running, as in RFC 8305. If the name server is slow or fails, the last known addresses are used.
#pragma once

#include <algorithm>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "client/common/address.h"
#include "client/common/dns_lookup.h"
#include "client/common/name_cache.h"

namespace quorate {

// For the thread or strand of `loop`, which must outlive it. No method blocks on the name server.
class Dialer {
 public:
  using Socket = boost::asio::ip::tcp::socket;
  // `failure` is empty if the socket is connected.
  using Done = std::function<void(const std::string& failure, Socket socket)>;

  struct Request {
    HostPort address;
    std::chrono::milliseconds timeout{0};
    // The caller's failed attempts in a row. Each attempt starts at another address, because one
    // may accept connections without being the intended service.
    std::size_t failures = 0;
  };

  explicit Dialer(boost::asio::any_io_executor loop) : loop_(std::move(loop)) {}
  explicit Dialer(boost::asio::io_context& loop) : Dialer(loop.get_executor()) {}
  ~Dialer() { Cancel(); }
  Dialer(const Dialer&) = delete;
  Dialer& operator=(const Dialer&) = delete;

  // Cancels any earlier dial. Calls `done` later, unless this one is cancelled first.
  void Dial(Request request, Done done) {
    Cancel();
    dial_ = std::make_shared<Operation>(loop_, std::move(request), std::move(done));
    dial_->Start();
  }
  void Cancel() {
    if (dial_ != nullptr) std::exchange(dial_, nullptr)->Stop();
  }

 private:
  class Operation : public std::enable_shared_from_this<Operation> {
   public:
    Operation(boost::asio::any_io_executor loop, Request request, Done done)
        : loop_(std::move(loop)), request_(std::move(request)), done_(std::move(done)) {}

    void Start() {
      After(deadline_, request_.timeout, &Operation::OnTimeout);
      boost::system::error_code not_numeric;
      const auto numeric = boost::asio::ip::make_address(request_.address.host, not_numeric);
      not_numeric ? LookUp() : Connect({{numeric, request_.address.port}});
    }

    // Only the handlers that are queued still refer to the operation afterwards.
    Done Stop() {
      if (lookup_ != nullptr) std::exchange(lookup_, nullptr)->Cancel();
      sockets_.clear();
      deadline_.cancel();
      step_.cancel();
      return std::exchange(done_, nullptr);
    }

   private:
    static constexpr std::chrono::milliseconds kMaxLookupWait{100};  // if addresses are known
    static constexpr std::chrono::milliseconds kMaxAttemptDelay{250};

    void After(boost::asio::steady_timer& timer, std::chrono::milliseconds delay,
               void (Operation::*step)()) {
      timer.expires_after(delay);
      timer.async_wait([self = shared_from_this(), step](const boost::system::error_code& error) {
        if (!error && self->done_) std::invoke(step, *self);
      });
    }

    void LookUp() {
      After(step_, std::min(kMaxLookupWait, request_.timeout / 4), &Operation::UseLastKnown);
      lookup_ = std::make_shared<DnsLookup>(loop_);
      lookup_->Start(request_.address, [self = shared_from_this()](boost::system::error_code error,
                                                                   DnsLookup::Endpoints found) {
        if (!error && !found.empty()) return self->Connect(std::move(found));
        self->Fail("cannot resolve " + self->request_.address.host + ": " + error.message());
      });
    }

    void UseLastKnown() {
      if (lookup_ == nullptr) return;
      DnsLookup::Endpoints known;
      for (const auto& address : NameCache::Shared().LastKnown(request_.address.host)) {
        known.emplace_back(address, request_.address.port);
      }
      if (!known.empty()) Connect(std::move(known));
    }

    void Connect(DnsLookup::Endpoints endpoints) {
      if (lookup_ != nullptr) std::exchange(lookup_, nullptr)->Cancel();
      endpoints_ = std::move(endpoints);
      TryNext();
    }

    void TryNext() {
      const std::size_t count = endpoints_.size();
      if (sockets_.size() == count) return;
      const auto& endpoint = endpoints_[(request_.failures + sockets_.size()) % count];
      Socket& socket = sockets_.emplace_back(loop_);
      socket.async_connect(endpoint, [self = shared_from_this(), &socket](const auto& error) {
        if (self->done_) self->OnConnected(socket, error);
      });
      if (sockets_.size() == count) return;
      const auto share = request_.timeout / static_cast<int>(count + 1);
      After(step_, std::min(kMaxAttemptDelay, share), &Operation::TryNext);
    }

    void OnConnected(Socket& socket, const boost::system::error_code& error) {
      if (!error) {
        Socket connected = std::move(socket);
        return Stop()("", std::move(connected));
      }
      // The other errors mostly mean that this machine lacks the address family.
      if (error_ != boost::asio::error::connection_refused) error_ = error;
      ++failed_ == endpoints_.size() ? Fail(error_.message()) : TryNext();
    }

    void OnTimeout() {
      const std::string within = " within " + std::to_string(request_.timeout.count()) + " ms";
      Fail(lookup_ == nullptr ? "no response" + within
                              : "cannot resolve " + request_.address.host + within);
    }
    void Fail(const std::string& failure) { Stop()(failure, Socket(loop_)); }

    const boost::asio::any_io_executor loop_;
    const Request request_;
    Done done_;  // null once the operation has ended
    boost::asio::steady_timer deadline_{loop_};
    boost::asio::steady_timer step_{loop_};
    std::shared_ptr<DnsLookup> lookup_;  // set until the addresses are known
    DnsLookup::Endpoints endpoints_;
    std::deque<Socket> sockets_;  // one for each attempt so far
    std::size_t failed_ = 0;
    boost::system::error_code error_;
  };

  const boost::asio::any_io_executor loop_;
  std::shared_ptr<Operation> dial_;
};

}  // namespace quorate
