// One end of an HTTP/2 connection, whose streams have blocking calls and are independent of each
// other. Their buffers have no limit, so a stream that is held uses up no flow-control window.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "client/testing/relay/http_relay.h"
#include "client/testing/relay/socket.h"

struct nghttp2_session;

namespace quorate::tools::app_test {

// Headers or trailers, including those such as ":path". The body is not used.
using Http2Fields = testing::internal::HttpMessage;

class Http2Peer;

// Thread-safe. Its peer must exist during each call. Output to a closed stream is dropped.
class Http2Stream {
 public:
  explicit Http2Stream(Http2Peer& peer) : peer_(peer) {}

  // Returns nullopt if the input ends first. A response of one frame has only trailers.
  std::optional<Http2Fields> AwaitHeaders();
  // Appends to `buffer`. Returns false at the end of the input.
  bool Receive(std::string& buffer);
  // Returns false if the input is still open after this time.
  bool AwaitEnd(std::chrono::milliseconds time);
  // Returns nullopt unless the input is complete.
  std::optional<Http2Fields> trailers() const;
  bool IsClosed() const;
  // The input counts as ended after this time.
  void LimitWaiting(std::chrono::milliseconds time);
  // Runs `callback` once the stream is closed. It must not use this stream's connection.
  void OnClosed(std::function<void()> callback);

  // Does nothing if the response has begun.
  void BeginResponse(const Http2Fields& headers);
  void Send(std::string_view bytes);
  void End(Http2Fields trailers = {});
  // Does nothing after the end of a response.
  void Reset();

 private:
  friend class Http2Peer;

  void AwaitInput(std::unique_lock<std::mutex>& lock, const std::function<bool()>& has_arrived);
  void ResumeOutput();
  void MarkClosed();

  Http2Peer& peer_;  // its mutex guards the rest
  std::int32_t id_ = 0;
  bool closed_ = false;
  std::function<void()> on_closed_;

  std::condition_variable input_changed_;
  std::optional<std::chrono::steady_clock::time_point> deadline_;
  std::optional<Http2Fields> headers_;
  std::string input_;
  std::optional<Http2Fields> trailers_;

  bool has_sent_headers_ = false;
  std::string output_;
  std::size_t sent_bytes_ = 0;  // of `output_`
  std::optional<Http2Fields> own_trailers_;
};

// Thread-safe.
class Http2Peer {
 public:
  using StreamPtr = std::shared_ptr<Http2Stream>;
  using Accept = std::function<void(StreamPtr)>;

  // With `accept` it is a server, and otherwise a client. `accept` must not block or throw.
  explicit Http2Peer(testing::internal::Socket& socket, Accept accept = {});
  ~Http2Peer();
  Http2Peer(const Http2Peer&) = delete;
  Http2Peer& operator=(const Http2Peer&) = delete;

  // Returns when the connection has ended. `received` has its first bytes.
  void Run(std::string received);
  StreamPtr Request(const Http2Fields& headers);
  // Sends the queued output and breaks the connection, unless it has another stream.
  bool BreakIfOnly(const Http2Stream& stream);

 private:
  friend class Http2Stream;
  struct Callbacks;

  bool Consume(std::string_view bytes);
  void WriteUntilClosed();
  void CloseStreams();

  testing::internal::Socket& socket_;
  const Accept accept_;
  std::mutex mutex_;
  std::condition_variable output_changed_;
  nghttp2_session* session_ = nullptr;
  std::map<std::int32_t, StreamPtr> streams_;
  Http2Fields fields_;  // of the block that is arriving
  bool closing_ = false;
};

}  // namespace quorate::tools::app_test
