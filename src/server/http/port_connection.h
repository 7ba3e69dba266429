// An accepted connection as HttpServer sees it, whichever version of HTTP it uses.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <utility>

#include "client/common/validation.h"
#include "client/tls/stream.h"
#include "src/gateway/message/message.h"
#include "src/memory/account.h"

namespace quorate::server {

struct ConnectionRecord;

// Used only on the thread that it was dealt to. That thread and pending socket operations keep it
// alive.
class PortConnection {
 public:
  using Clock = std::chrono::steady_clock;
  using List = std::list<std::shared_ptr<PortConnection>>;

  enum class Stage : std::uint8_t {
    kIdle,
    kIncomplete,  // in the TLS handshake, or in the middle of a header
    kBusy,        // from the end of a request's header to the end of its reply
  };

  class Port {
   public:
    virtual ~Port() = default;
    // Applies the port's rules for encryption and client certificates.
    virtual Validation<const char*> ValidateAccess(const tls::Stream& stream,
                                                   const HttpRequest& request) = 0;
    virtual void OnStageChanged(PortConnection& connection) = 0;
    virtual void OnClosed(PortConnection& connection) = 0;
  };

  explicit PortConnection(Port& port) : port_(port) {}
  virtual ~PortConnection() = default;

  virtual void Start() = 0;
  // Called about once a second, to enforce timeouts.
  virtual void Sweep(Clock::time_point now) = 0;
  // Closes the connection, or those of its streams, that wait for a stalled client.
  virtual void CloseIfStalled(Clock::time_point now) = 0;
  // The server is stopping. Short requests in progress may still be answered.
  virtual void Drain() = 0;
  virtual void Close() = 0;

  virtual memory::Account& account() const = 0;
  // Also counts the memory that the connection shares with others.
  virtual std::size_t held_bytes() const { return account().held(); }
  Stage stage() const { return stage_; }
  Clock::time_point opened_at() const { return opened_at_; }
  bool used() const { return used_; }  // it has had a request

  List::iterator position{};                 // in the thread's list
  std::shared_ptr<ConnectionRecord> record;  // in the port's table
  memory::Charge overhead;  // of the idle connection, which the port's own account holds

 protected:
  Port& port() const { return port_; }
  void SetStage(Stage stage) {
    if (stage == Stage::kBusy) used_ = true;
    if (std::exchange(stage_, stage) != stage) port_.OnStageChanged(*this);
  }

 private:
  Port& port_;
  Stage stage_ = Stage::kIdle;
  const Clock::time_point opened_at_ = Clock::now();
  bool used_ = false;
};

}  // namespace quorate::server
