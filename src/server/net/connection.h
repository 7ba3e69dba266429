// One connection that carries frames, over TCP or a pipe: the only place that reads and writes the
// streams of clients and peers.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "client/proto/frame.h"
#include "client/tls/stream.h"
#include "raft/types.h"
#include "src/memory/account.h"
#include "src/server/net/handshake_order.h"
#include "src/server/net/reader_pace.h"
#include "src/server/net/socket_stats.h"

namespace quorate::server {

class Loop;

// What a connection tells its owner. A call may Close() the connection.
class ConnectionEvents {
 public:
  virtual ~ConnectionEvents() = default;
  // The views in `frame` die with the call.
  virtual void OnFrame(const wire::Frame& frame) = 0;
  // Bytes have arrived, and the last frame is still incomplete. Must not close the connection.
  virtual void OnPartialFrame() {}
  // Bytes that are no frame; nothing more is read. `length`: what the length field said, 0 if
  // unknown.
  virtual void OnBadFrame(wire::FrameStatus status, std::size_t length) = 0;
  // Whether the rest of a large frame may be received. Only a connection with an account asks.
  virtual bool HasRoomFor(std::size_t /*bytes*/) { return true; }
  // It may not, so the frame is discarded. `frame` has only its type and request ID.
  virtual void OnOverBudget(const wire::Frame& /*frame*/) {}
  // The other side closed, or the connection broke. Not called for the owner's own Close().
  virtual void OnClosed(const std::string& why) = 0;
  // One side does not take the other's certificate, or their TLS does not go together.
  virtual void OnRefused(const std::string& why) { OnClosed(why); }
  // Reading is paused and all output is gone.
  virtual void OnDrained() {}
};

// An idle connection holds no buffers: all receive into the loop's. For the loop's thread.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  // `max_frame_bytes` limits the `length` field of what the other side sends. `stream` must be
  // open.
  Connection(Loop& loop, tls::Stream stream, std::size_t max_frame_bytes);

  // Before Start(). Charges incomplete frames and unsent output, which by default are not counted.
  void ChargeTo(std::shared_ptr<memory::Account> account) {
    charge_ = memory::Charge(std::move(account));
  }
  // Frees the buffers that are kept for reuse.
  void ReleaseBuffers();
  // Before Start(). A buffer that grew beyond this is given back when it is empty: where large
  // frames are the rule, the pages of each would have to be mapped anew.
  void KeepBuffers(std::size_t bytes) { keep_capacity_ = bytes; }
  // `events` must outlive the connection or be told goodbye with Close().
  void Start(ConnectionEvents& events);

  // Passes a started connection to a new owner, with the default buffers. May be called from an
  // event.
  void HandOver(ConnectionEvents& events, std::size_t max_frame_bytes, raft::Duration unacknowledged);

  // Append frames here; they are written at the end of the loop's pass.
  std::string& Output();
  std::size_t queued_bytes() const { return unsent_bytes() + pipe_backlog_; }
  // Excludes the buffer that a pipe has accepted, which corresponds to a socket's send buffer.
  std::size_t unsent_bytes() const { return output_.size() - written_; }
  // Counts what has been appended before the end of the pass does.
  void Account();
  // For the loop, at the end of a pass. May end in OnDrained() or OnClosed().
  void Flush();
  // For the loop, when it is this connection's turn: a step of the TLS handshake.
  void Begin();
  // True if Begin() would only close it, or do nothing.
  bool IsAbandoned() { return state_ == State::kClosed || IsAbandonedHandshake(stream_); }
  // Writes what the kernel takes now, from within a handler. No event follows from it.
  void FlushNow();

  // Frames already received wait, the rest stays in the kernel's buffer.
  void PauseReading() { paused_ = true; }
  void ResumeReading();

  // At once; no event follows.
  void Close();
  // Writes what is queued, then closes, letting the other side read the last words (a close with
  // unread input would reset the connection and destroy them). Bounded by `kLingerTime`. No event
  // follows.
  void CloseAfterFlush();

  // Since when the other side has not taken the output; nothing if none waits for it.
  std::optional<raft::Time> blocked_since() const {
    if (!write_armed_ || queued_bytes() == 0) return std::nullopt;
    return last_progress_;
  }
  // When the last byte of a frame, or of a TLS record, came that is still incomplete; nothing if
  // there is none, or if it is this side that does not read.
  std::optional<raft::Time> waiting_since() const {
    if (!has_part() || paused_) return std::nullopt;
    return last_received_;
  }
  // Asks the kernel how much of a backlog has been delivered. That updates blocked_since() and
  // HasStalled(). Call it at least once a second.
  void ObserveReader(raft::Time now);
  // Whether the other side has stopped reading a backlog, or is slow to complete a large frame.
  bool HasStalled(raft::Time now) const;
  // Allows the reader the longest pause from now on.
  void GrantFullCredit(raft::Time now) { reader_.GrantFullCredit(now); }
  // Who is at the other end.
  const tls::Stream& stream() const { return stream_; }
  SocketStats Stats() { return ReadSocketStats(stream_.socket().native_handle()); }
  void KeepQueueShort() { TryDelayBasedPacing(stream_.socket().native_handle()); }
  // The bytes that were written to the stream and read from it, without the overhead of TLS.
  std::uint64_t total_written() const { return total_written_; }
  std::uint64_t total_read() const { return total_read_; }
  // For bulk transfers over long distances. Does nothing unless net.core.wmem_max allows a larger
  // buffer than the kernel would choose by itself.
  void EnlargeSendBuffer();
  std::string RemoteAddress() const { return stream_.RemoteAddress(); }
  std::string RemoteHost() const;  // the same without the port

 private:
  enum class State { kOpen, kLastWords, kLingering, kClosed };

  static constexpr std::size_t kDefaultKeptBytes = 32 << 10;

  enum class Written { kAll, kBlocked, kBroken };

  bool has_part() const { return !partial_.empty() || discarding_ > 0 || stream_.has_partial_record(); }
  Written WriteSome();
  void BeginWhen(boost::asio::ip::tcp::socket::wait_type possible);
  void Refuse();
  void ArmRead();
  void ArmWrite();
  void OnReadable();
  void OnWritable();
  void Consume(std::string_view received);
  std::size_t ReadLimit(std::size_t most);
  void ReserveFrame();
  void TakeUp(std::string_view received);
  std::size_t TakeFrames(std::string_view data);
  void FinishLastWords();
  void Fail(const std::string& why);

  Loop& loop_;
  tls::Stream stream_;
  std::size_t max_frame_bytes_;
  ConnectionEvents* events_ = nullptr;
  State state_ = State::kOpen;
  bool paused_ = false;
  bool read_armed_ = false;
  bool write_armed_ = false;
  bool flush_queued_ = false;
  std::string partial_;  // received and not taken: less than one frame, unless paused
  std::string output_;
  std::size_t keep_capacity_ = kDefaultKeptBytes;
  std::size_t written_ = 0;  // of output_
  std::size_t pipe_backlog_ = 0;  // output that has moved into the pipe, and is still charged here
  std::uint64_t total_written_ = 0;
  std::uint64_t total_read_ = 0;
  boost::system::error_code error_;  // why nothing more could be written
  raft::Time last_progress_{0};
  raft::Time last_received_{0};  // while has_part()
  memory::Charge charge_;
  std::size_t reserved_frame_ = 0;  // the full size of the large frame in partial_
  std::size_t discarding_ = 0;      // the bytes that are left of a rejected frame
  raft::Time frame_since_{0};       // while reserved_frame_ is set
  bool has_backlog_ = false;
  ReaderPace reader_;
};

// TCP_NODELAY, keepalive, and an end to a link whose packets vanish after `unacknowledged`.
void TuneSocket(boost::asio::ip::tcp::socket& socket, raft::Duration unacknowledged);

}  // namespace quorate::server
