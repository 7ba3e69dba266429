// Host name lookup on a separate thread. getaddrinfo() can block for minutes, which rules out
// Asio's asynchronous resolver: it runs all lookups of an io_context on one thread, so one slow
// name delays the others, and it joins that thread on destruction.
#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "client/common/address.h"
#include "client/common/code_pin.h"
#include "client/common/mutex.h"
#include "client/common/name_cache.h"
#include "client/common/signals.h"

namespace quorate {

// One caller's wait for the addresses of a name, which come from the NameCache if the lookup fails.
// Create it with std::make_shared. The caller must call Cancel() before it destroys the loop. No
// method blocks on the name server.
class DnsLookup final : public NameCache::Waiter, public std::enable_shared_from_this<DnsLookup> {
 public:
  using Endpoints = std::vector<boost::asio::ip::tcp::endpoint>;
  using Callback = std::function<void(boost::system::error_code, Endpoints)>;
  // Starts a thread that runs `main`. Tests replace it.
  using ThreadFactory = std::thread (*)(std::function<void()> main);

  explicit DnsLookup(boost::asio::any_io_executor loop,
                     ThreadFactory start_thread = StartWithoutSignals)
      : loop_(std::move(loop)), start_thread_(start_thread) {}

  // Calls `callback` on the loop's thread, unless the lookup is cancelled first. Call it only once.
  void Start(const HostPort& address, Callback callback) QUORATE_EXCLUDES(mutex_) {
    port_ = address.port;
    ExchangeCallback(std::move(callback));
    if (!NameCache::Shared().Await(address.host, weak_from_this())) return;
    CodePin::Request();  // Nothing waits for the thread.
    try {
      start_thread_([host = address.host] { Run(host); }).detach();
    } catch (const std::system_error&) {
      NameCache::Shared().Finish(address.host, boost::asio::error::try_again, {});
    }
  }

  // Destroys the callback. When called on the loop's thread, it guarantees that neither the
  // callback nor the loop is used afterwards.
  void Cancel() QUORATE_EXCLUDES(mutex_) { ExchangeCallback(nullptr); }

 private:
  static void Run(const std::string& host) {
    sigset_t broken_pipe;  // The resolver may write to a closed TCP connection.
    sigemptyset(&broken_pipe);
    sigaddset(&broken_pipe, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &broken_pipe, nullptr);
    boost::system::error_code error;
    NameCache::Addresses addresses;
    try {
      boost::asio::io_context unused;
      for (const auto& entry : boost::asio::ip::tcp::resolver(unused).resolve(host, "0", error)) {
        addresses.push_back(entry.endpoint().address());
      }
    } catch (const boost::system::system_error& no_descriptor) {
      error = no_descriptor.code();
    }
    NameCache::Shared().Finish(host, error, std::move(addresses));
  }

  void OnAnswer(boost::system::error_code error, const NameCache::Addresses& addresses) override
      QUORATE_EXCLUDES(mutex_) {
    Endpoints endpoints;
    for (const auto& address : addresses) endpoints.emplace_back(address, port_);
    const MutexLock lock(mutex_);
    if (callback_ == nullptr) return;
    boost::asio::post(
        loop_, [self = shared_from_this(), error, endpoints = std::move(endpoints)]() mutable {
          if (const Callback callback = self->ExchangeCallback(nullptr)) {
            callback(error, std::move(endpoints));
          }
        });
  }

  // Returns the previous callback, so that it is called and destroyed without the lock.
  Callback ExchangeCallback(Callback callback) QUORATE_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    return std::exchange(callback_, std::move(callback));
  }

  boost::asio::any_io_executor loop_;  // Used only while mutex_ is held and callback_ is set.
  const ThreadFactory start_thread_;
  std::uint16_t port_ = 0;
  Mutex mutex_;
  Callback callback_ QUORATE_GUARDED_BY(mutex_);  // Null once it has been called or cancelled.
};

}  // namespace quorate
