// This folder serves gRPC and other requests over HTTP/2, with libnghttp2. Reading order:
//
//   session.h            this file: the protocol state of one connection, without I/O
//   http2_limits.h       the limits and timeouts
//   handler.h            the receiver of requests
//   stream.h             buffers and flow control of one stream
//   grpc_call.h          a stream that carries a gRPC call, encoded as in grpc_format.h
//   plain_request.h      a stream that carries any other request
//   http2_connection.h   connects a session to a socket
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>

#include "src/gateway/message/load.h"
#include "src/server/http2/handler.h"
#include "src/server/http2/header_block.h"
#include "src/server/http2/stopwatch.h"
#include "src/server/http2/stream.h"

namespace quorate::server {

// The handler and its listeners are called only from RunStreams() and Close(), and must not call
// the session. Methods that return false require the connection to be closed.
class Http2Session {
 public:
  // Counts streams and buffers in `load`, which must outlive the streams.
  Http2Session(Http2Handler& handler, Http2Socket& socket, HttpLoad& load);
  ~Http2Session();
  Http2Session(const Http2Session&) = delete;
  Http2Session& operator=(const Http2Session&) = delete;

  // The input starts with the client's preface.
  bool Receive(std::string_view input);
  // Does a bounded amount of the pending work.
  void RunStreams();
  // Appends frames until `output` has at least `limit` bytes, or no frame is left.
  bool Produce(std::string& output, std::size_t limit);
  // Records that the client has acknowledged all produced output except the last `unacknowledged`
  // bytes. Call it before Sweep().
  void Acknowledge(std::uint64_t unacknowledged);
  bool has_unacknowledged_output() const { return acknowledged_bytes_ < context_.produced_bytes; }
  // Enforces timeouts. Call it about once a second.
  bool Sweep(Http2Stream::TimePoint now);
  // Resets the streams that wait for a stalled client. Call it after Sweep().
  void ResetStalledStreams(Http2Stream::TimePoint now);
  // Sends GOAWAY, and ends the streams that would not end by themselves.
  void Drain();
  // Cancels all streams. The session then has no input, output or work.
  void Close();

  // False while the client causes frames faster than it reads them.
  bool wants_input() const;
  // True if RunStreams() has something to do.
  bool has_work();
  bool has_output() const;
  bool has_streams() const { return !streams_.empty(); }
  // True if the connection has ended by the rules of the protocol.
  bool finished() const;
  const std::shared_ptr<memory::Account>& account() const { return context_.account; }
  // The memory of the control frames that wait to be sent.
  std::size_t unsent_frame_bytes() const;

 private:
  struct Callbacks;

  Http2Stream* Find(std::int32_t id) const;
  int OnHeader(std::int32_t id, std::string_view name, std::string_view value);
  void OnFrame(const nghttp2_frame& frame);
  void OnFrameSent(const nghttp2_frame& frame) const;
  void OnStreamClosed(std::int32_t id);
  bool AdmitStream();
  // Returns null if no account has room for the stream that `block_` opens.
  std::shared_ptr<memory::Account> AccountForStream();
  void OpenStream(std::int32_t id);

  Http2Context context_;
  std::unordered_map<std::int32_t, std::shared_ptr<Http2Stream>> streams_;
  std::uint64_t acknowledged_bytes_ = 0;
  bool draining_ = false;

  // A connection transfers one header block at a time.
  HeaderBlock block_;
  std::int32_t block_stream_ = 0;  // 0 between blocks
  bool block_is_post_ = false;
  bool block_is_grpc_ = false;
  ConditionStopwatch block_wait_;
};

}  // namespace quorate::server
