// The part of an HTTP/2 stream that gRPC calls and other requests share: buffers, flow control,
// memory accounting and timeouts.
#pragma once

#include <nghttp2/nghttp2.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/validation.h"
#include "src/gateway/message/load.h"
#include "src/gateway/message/message.h"
#include "src/server/http2/handler.h"
#include "src/server/http2/header_block.h"
#include "src/server/http2/stopwatch.h"
#include "src/server/protocol/scoped_count.h"

namespace quorate::server {

class Http2Stream;

// What a session needs from its socket.
class Http2Socket {
 public:
  virtual ~Http2Socket() = default;
  // Sets the address, the user and `secure`.
  virtual void DescribeCaller(HttpRequest& request) const = 0;
  // Applies the port's rules for encryption and client certificates.
  virtual Validation<const char*> ValidateAccess(const HttpRequest& request) = 0;
  // The session has work. This must not call the session.
  virtual void Wake() = 0;
};

// The state that the streams of one session share.
struct Http2Context {
  // The connection's account in the reserve, for urgent streams.
  const std::shared_ptr<memory::Account>& ReserveAccount();
  // True while the connection has so much unsent output that only urgent streams are writable.
  bool is_congested();

  Http2Handler& handler;
  Http2Socket& socket;
  HttpLoad& load;
  const std::shared_ptr<memory::Account> account = load.NewAccount();
  const std::shared_ptr<ConnectionUsage> usage = std::make_shared<ConnectionUsage>();
  std::shared_ptr<memory::Account> reserve_account{};
  nghttp2_session* session = nullptr;
  std::deque<std::shared_ptr<Http2Stream>> ready{};  // waiting for Run()
  std::vector<nghttp2_nv> fields{};                  // of the next header block that is submitted
  std::size_t handled_bytes = 0;  // the messages that streams have consumed and queued so far
  bool was_congested = false;     // a stream waits for the end of the congestion
  // Positions in the connection's output: its end, and the end of the last DATA frame.
  std::uint64_t produced_bytes = 0;
  std::uint64_t data_end = 0;
  // A closed stream counts until the handler has released it, so that a client cannot start
  // unlimited work by resetting its streams.
  std::shared_ptr<std::size_t> live_streams = std::make_shared<std::size_t>();
};

// The callbacks of libnghttp2 only change buffers and schedule Run(), which alone calls the handler
// and its listeners. A stream may outlive its session, and does not use the context once it is
// closed.
class Http2Stream : public std::enable_shared_from_this<Http2Stream> {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;

  // The memory of a stream whose headers and messages have this size.
  static std::size_t MemoryFor(std::size_t held_bytes);

  Http2Stream(Http2Context& context, std::int32_t id, HeaderBlock headers,
              std::shared_ptr<memory::Account> account);
  virtual ~Http2Stream() = default;
  Http2Stream(const Http2Stream&) = delete;
  Http2Stream& operator=(const Http2Stream&) = delete;

  void OnData(std::string_view data);
  void OnEndOfInput();
  virtual void OnResponseSent() {}
  void OnClosed();
  void Schedule();
  // Schedules the stream if it has been waiting for room for output, and now has some.
  void ScheduleIfWritable();

  // The connection's output beyond the position `from` has been in transit since the last sweep. A
  // stream that waited for it has not stalled, although its connection may have.
  void ExcuseIfInTransit(std::uint64_t from);

  void Run();
  virtual void Sweep(TimePoint now);
  // Resets the stream if it waits for a stalled client.
  void ResetIfStalled(TimePoint now);
  // The server is stopping.
  virtual void Drain() = 0;

 protected:
  // What follows the queued output.
  enum class Ending : std::uint8_t { kMoreOutput, kEndOfStream, kTrailers, kReset };

  virtual void Advance() = 0;
  // True while the client is expected to complete a message or a body.
  virtual bool awaits_input() const = 0;
  virtual void OnInputTimeout() = 0;
  // Adds the fields for Ending::kTrailers, and calls SubmitTrailers().
  virtual void SendTrailers() {}
  // Whether the unsent output of other streams holds this one back.
  virtual bool yields_to_congestion() const { return !context_.handler.IsUrgent(request_); }

  Http2Context& context() const { return context_; }
  const HttpRequest& http_request() const { return request_; }
  HttpRequest& http_request() { return request_; }
  bool closed() const { return closed_; }

  // The view is valid until the next call of TrimInput(), DiscardInput() or Reset().
  std::string_view input() const { return std::string_view(input_).substr(input_start_); }
  bool input_ended() const { return input_ended_; }
  // True if input was discarded for lack of memory.
  bool input_overflowed() const { return input_overflowed_; }
  void ConsumeInput(std::size_t bytes);
  // Frees consumed input.
  void TrimInput();
  // Lets the client send as much again as it has sent since the last call.
  void OpenWindow();
  // Also discards all future input.
  void DiscardInput();

  // The strings must be valid until the block is submitted.
  void AddField(std::string_view name, std::string_view value);
  void SubmitInterimResponse();
  void SubmitResponse(bool has_body);
  void SubmitTrailers();
  void QueueOutput(std::string bytes);
  // Must follow the calls of QueueOutput(). Takes over the reservation, and corrects its size.
  void CommitOutput(memory::Charge reserved);
  std::size_t queued_bytes() const { return queued_bytes_; }
  void EndOutput(Ending ending);
  // If this returns false, the stream is scheduled when there is room again.
  bool HasRoomForOutput();
  // Closes the stream at once, and drops its queued output.
  void Reset(std::uint32_t error_code);

 private:
  // True if the stream may hold `bytes` more. Counts a rejection otherwise.
  bool AdmitInput(std::size_t bytes);
  ssize_t ReadOutput(std::uint8_t* to, std::size_t size, std::uint32_t& flags);
  std::size_t CopyOutput(std::uint8_t* to, std::size_t size);
  void ResumeOutput();
  void UpdateHeldBytes();
  bool has_output() const { return queued_bytes_ > 0 || ending_ != Ending::kMoreOutput; }

  Http2Context& context_;
  const std::int32_t id_;
  const HeaderBlock headers_;
  HttpRequest request_;
  const std::shared_ptr<std::size_t> live_streams_;
  const ScopedCount in_connection_;
  const BasicScopedCount<gateway::PortCount> in_port_;
  std::size_t held_bytes_ = 0;
  memory::Charge memory_;
  bool scheduled_ = false;
  bool closed_ = false;

  std::string input_;
  std::size_t input_start_ = 0;
  std::size_t unacknowledged_bytes_ = 0;  // the used part of the stream's window
  bool input_ended_ = false;
  bool input_overflowed_ = false;
  bool discards_input_ = false;
  ConditionStopwatch input_wait_;

  std::vector<std::string> output_;
  std::size_t output_index_ = 0;   // of the first string that has not been sent completely
  std::size_t output_offset_ = 0;  // in that string
  std::size_t queued_bytes_ = 0;
  std::uint64_t data_end_ = 0;  // as in Http2Context, for this stream's frames
  Ending ending_ = Ending::kMoreOutput;
  bool output_deferred_ = false;  // libnghttp2 has found the queue empty
  bool awaits_room_ = false;
  ConditionStopwatch output_wait_;
};

}  // namespace quorate::server
