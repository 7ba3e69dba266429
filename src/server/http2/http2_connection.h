// Moves the bytes between a socket and its HTTP/2 session.
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <memory>
#include <string>

#include "client/tls/stream.h"
#include "src/gateway/message/load.h"
#include "src/server/http/port_connection.h"
#include "src/server/http/swept_pace.h"
#include "src/server/http2/handler.h"
#include "src/server/http2/session.h"
#include "src/server/http2/stopwatch.h"
#include "src/server/protocol/scoped_count.h"

namespace quorate::server {

// Works in turns, each with at most one read and one write of bounded size. A busy connection thus
// shares the thread with the others, and the responses of a turn leave together.
class Http2Connection final : public PortConnection,
                              private Http2Socket,
                              public std::enable_shared_from_this<Http2Connection> {
 public:
  // `input` has already been read from the stream.
  Http2Connection(boost::asio::io_context& io, Port& port, Http2Handler& handler, HttpLoad& load,
                  tls::Stream stream, std::string input);

  void Start() override;
  void Sweep(Clock::time_point now) override;
  void CloseIfStalled(Clock::time_point now) override;
  void Drain() override { session_.Drain(); }
  void Close() override;
  memory::Account& account() const override { return *session_.account(); }

 private:
  void DescribeCaller(HttpRequest& request) const override;
  Validation<const char*> ValidateAccess(const HttpRequest& request) override;
  void Wake() override;

  void Turn();
  void ObserveAcknowledgements(Clock::time_point now);
  void ChargeBuffers();
  // Both return false if the connection has broken.
  bool Read();
  bool Write();
  void Await(tls::Stream::Socket::wait_type what, bool& ready);

  boost::asio::io_context& io_;
  HttpLoad& load_;
  tls::Stream stream_;
  boost::asio::ip::address remote_address_;
  const std::string user_;
  std::string first_input_;

  bool turn_pending_ = false;  // posted or in progress
  bool readable_ = true;       // false while a wait is pending
  bool writable_ = true;
  bool lingering_ = false;  // the last frame has been sent

  std::string output_;
  std::size_t sent_bytes_ = 0;  // of `output_`
  ScopedCount unsent_;          // in HttpLoad::body_bytes
  ConditionStopwatch write_wait_;
  SweptPace pace_;
  ConditionStopwatch linger_wait_;

  Http2Session session_;
  memory::Charge buffers_{session_.account()};
};

}  // namespace quorate::server
