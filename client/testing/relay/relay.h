// A loopback port that stands in front of a node's port.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

#include "client/testing/process/node_process.h"
#include "client/testing/relay/socket.h"

namespace quorate::testing::internal {

// One accepted connection. Only the thread that serves it may use it, except for Break().
class Link {
 public:
  Link(int descriptor, std::string target, int number)
      : client_(descriptor), target_(std::move(target)), number_(number) {}

  Socket& client() { return client_; }
  int number() const { return number_; }  // counts the connections of one relay
  // Opens a connection to the node, in place of any earlier one. Returns null if that fails.
  Socket* Dial();
  void Break();
  // Reads enough of the client's first bytes to recognize TLS, which no relay can look into.
  bool BeginsWithTls(std::string& received);
  // Dials, sends `received`, and copies bytes in both directions until the connection ends.
  void PassThrough(std::string_view received);

 private:
  Socket client_;
  const std::string target_;
  const int number_;
  std::mutex mutex_;
  std::unique_ptr<Socket> node_;
  bool broken_ = false;
};

class Relay {
 public:
  using Serve = std::function<void(Link& link)>;

  // It refuses connections until Open(). `port` is as in ReservedPort.
  Relay(std::string target, Serve serve, std::uint16_t port = 0)
      : port_(port), target_(std::move(target)), serve_(std::move(serve)) {}
  ~Relay() { Close(); }
  Relay(const Relay&) = delete;
  Relay& operator=(const Relay&) = delete;

  const std::string& address() const { return port_.address(); }
  const std::string& target() const { return target_; }
  // Does nothing if it is open. Throws std::system_error.
  void Open();
  // Breaks all connections, and waits for their threads.
  void Close();

 private:
  struct Served {
    std::unique_ptr<Link> link;
    std::future<void> thread;
  };

  void Accept(const Socket& listener, const Socket& stop) const;

  const ReservedPort port_;
  const std::string target_;
  const Serve serve_;
  std::unique_ptr<Socket> stop_;  // its end stops the acceptor
  std::thread acceptor_;
};

}  // namespace quorate::testing::internal
