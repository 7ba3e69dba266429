#include "src/server/net/connection.h"

#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <utility>

#include "src/server/util/clock.h"
#include "src/server/net/loop.h"

namespace quorate::server {
namespace {

// What has been written is cleared away once there is so much of it.
constexpr std::size_t kClearAwayBytes = 32 << 10;
constexpr std::size_t kSmallFrameBytes = 4 << 10;  // arrives even if the account has no room
constexpr std::chrono::seconds kMaxFrameTime{1};  // a healthy client sends a frame in this time
constexpr std::chrono::seconds kLingerTime{2};

using Tcp = boost::asio::ip::tcp;

// Returns the value for SO_SNDBUF, or 0 if the kernel's automatic sizing reaches at least as far.
// Setting the option turns that sizing off. The kernel caps the value at wmem_max, and doubles it.
int BulkSendBufferBytes() {
  constexpr std::int64_t kWanted = 8 << 20;
  std::int64_t allowed = 0;
  std::int64_t automatic = 0;  // the last of three numbers
  std::ifstream("/proc/sys/net/core/wmem_max") >> allowed;
  std::ifstream("/proc/sys/net/ipv4/tcp_wmem") >> automatic >> automatic >> automatic;
  const std::int64_t bytes = std::min(kWanted, allowed);
  return automatic > 0 && 2 * bytes > automatic ? static_cast<int>(bytes) : 0;
}

void EmptyBuffer(std::string& buffer, std::size_t keep) {
  if (buffer.capacity() > keep) {
    std::string().swap(buffer);
  } else {
    buffer.clear();
  }
}

// The pages of erased bytes stay resident until the buffer is reallocated.
void ShrinkBuffer(std::string& buffer, std::size_t keep) {
  if (buffer.capacity() > buffer.size() + keep) buffer.shrink_to_fit();
}

}  // namespace

Connection::Connection(Loop& loop, tls::Stream stream, std::size_t max_frame_bytes)
    : loop_(loop), stream_(std::move(stream)), max_frame_bytes_(max_frame_bytes) {
  boost::system::error_code ignored;
  stream_.socket().native_non_blocking(true, ignored);
}

void Connection::Start(ConnectionEvents& events) {
  events_ = &events;
  last_progress_ = BootTime();
  stream_.ready() ? ArmRead() : loop_.BeginSoon(shared_from_this());
}

void Connection::HandOver(ConnectionEvents& events, std::size_t max_frame_bytes,
                          raft::Duration unacknowledged) {
  events_ = &events;
  max_frame_bytes_ = max_frame_bytes;
  keep_capacity_ = kDefaultKeptBytes;
  TuneSocket(stream_.socket(), unacknowledged);
}

void Connection::Begin() {
  if (state_ == State::kClosed || state_ == State::kLingering) return;
  if (IsAbandonedHandshake(stream_)) return Fail("the client gave up before the TLS handshake");
  switch (stream_.Handshake()) {
    case tls::Stream::HandshakeStatus::kDone:
      if (!output_.empty()) Output();
      return ArmRead();
    case tls::Stream::HandshakeStatus::kFailed:
      return Refuse();
    case tls::Stream::HandshakeStatus::kWantsRead:
      return BeginWhen(Tcp::socket::wait_read);
    case tls::Stream::HandshakeStatus::kWantsWrite:
      return BeginWhen(Tcp::socket::wait_write);
  }
}

// Handshakes cost much: the loop does a few in each pass.
void Connection::BeginWhen(Tcp::socket::wait_type possible) {
  stream_.socket().async_wait(
      possible, [self = shared_from_this()](const boost::system::error_code& error) {
        if (!error) self->loop_.BeginSoon(self);
      });
}

// The other side may still have to read why.
void Connection::Refuse() {
  ConnectionEvents* const events = events_;
  const auto self = shared_from_this();
  output_.clear();
  state_ == State::kOpen ? CloseAfterFlush() : Close();
  if (events != nullptr) events->OnRefused(stream_.DescribeError({}));
}

std::string& Connection::Output() {
  if (!flush_queued_ && state_ != State::kClosed) {
    flush_queued_ = true;
    loop_.FlushSoon(shared_from_this());
  }
  return output_;
}

Connection::Written Connection::WriteSome() {
  if (write_armed_) return Written::kBlocked;
  if (const std::size_t sent = stream_.SendBuffer(output_, written_, error_); sent > 0) {
    total_written_ += sent;
    last_progress_ = BootTime();
  }
  if (error_) return Written::kBroken;
  if (output_.empty()) EmptyBuffer(output_, keep_capacity_);
  pipe_backlog_ = stream_.backlog();
  if (queued_bytes() > 0) return Written::kBlocked;
  has_backlog_ = false;
  return Written::kAll;
}

void Connection::FlushNow() {
  // What becomes of it is seen at the end of the pass.
  if (state_ != State::kClosed && stream_.ready()) WriteSome();
  Account();
}

void Connection::Account() {
  if (!charge_.account()) return;
  // Capacity that was never written to is not resident.
  const auto resident = [this](const std::string& buffer) -> std::size_t {
    if (buffer.capacity() <= std::string().capacity()) return 0;
    return std::min(buffer.capacity(), buffer.size() + keep_capacity_);
  };
  charge_.Resize(std::max(resident(partial_), reserved_frame_) + resident(output_) + pipe_backlog_);
}

void Connection::ReleaseBuffers() {
  if (partial_.empty()) EmptyBuffer(partial_, 0);
  if (output_.empty()) EmptyBuffer(output_, 0);
  Account();
}

void Connection::ObserveReader(raft::Time now) {
  if (!has_backlog_) return;
  const auto in_transit = pipe_backlog_ + Stats().unacknowledged_bytes;
  // Only the second number includes the overhead of TLS, so the difference may be negative.
  const auto delivered = static_cast<std::int64_t>(total_written_ - in_transit);
  if (reader_.Observe(delivered, now)) last_progress_ = now;
}

bool Connection::HasStalled(raft::Time now) const {
  if (has_backlog_) return reader_.HasStalled(now);
  return reserved_frame_ != 0 && !paused_ && now - frame_since_ > kMaxFrameTime;
}

void Connection::Flush() {
  flush_queued_ = false;
  if (state_ == State::kClosed || (!stream_.ready() && !output_.empty())) return Account();
  const Written written = WriteSome();
  Account();
  switch (written) {
    case Written::kBlocked:
      if (write_armed_) return;
      last_progress_ = BootTime();  // the wait begins here, however long nothing was said before
      if (!std::exchange(has_backlog_, true)) reader_.OnBacklog(last_progress_);
      ArmWrite();
      if (unsent_bytes() > 0 || state_ == State::kLastWords) return;
      break;
    case Written::kBroken:
      return Fail(stream_.DescribeError(error_));
    case Written::kAll:
      break;
  }
  if (state_ == State::kLastWords) return FinishLastWords();
  if (paused_ && events_ != nullptr) events_->OnDrained();
}

void Connection::ArmWrite() {
  if (written_ >= kClearAwayBytes && written_ * 2 >= output_.size()) {
    output_.erase(0, written_);
    written_ = 0;
    if (charge_.account()) ShrinkBuffer(output_, keep_capacity_);
    Account();
  }
  write_armed_ = true;
  stream_.AwaitRoom(shared_from_this(), [this] { OnWritable(); });
}

void Connection::OnWritable() {
  write_armed_ = false;
  Flush();
}

void Connection::ArmRead() {
  if (read_armed_ || state_ == State::kClosed) return;
  read_armed_ = true;
  const bool wait = !stream_.has_buffered_data() || state_ != State::kOpen;
  if (wait) return stream_.AwaitInput(shared_from_this(), [this] { OnReadable(); });
  boost::asio::post(loop_.io(), [self = shared_from_this()] { self->OnReadable(); });
}

void Connection::OnReadable() {
  read_armed_ = false;
  if (state_ == State::kClosed || (paused_ && state_ == State::kOpen)) return;
  const std::span<char> buffer = loop_.receive_buffer();
  if (state_ != State::kOpen) {
    const auto dropped = stream_.Discard(buffer.data(), buffer.size());
    const bool over = dropped == 0 || (dropped < 0 && errno != EAGAIN && errno != EINTR);
    return over ? Close() : ArmRead();
  }
  // One receive per turn: a connection that always has more waits for the others.
  boost::system::error_code error;
  const std::size_t received = stream_.read_some(buffer.data(), ReadLimit(buffer.size()), error);
  if (error && error != boost::asio::error::would_block) return Fail(stream_.DescribeError(error));
  total_read_ += received;
  Consume({buffer.data(), received});
  if (!paused_ || state_ != State::kOpen) ArmRead();
}

// What is received but not handled stays in memory, so a client without room gets short turns.
std::size_t Connection::ReadLimit(std::size_t most) {
  if (!charge_.account() || charge_.account()->AskForBuffer(most)) return most;
  const std::size_t reserved = reserved_frame_ - std::min(reserved_frame_, partial_.size());
  return std::min(most, discarding_ + reserved + kSmallFrameBytes);
}

void Connection::ResumeReading() {
  if (!std::exchange(paused_, false) || state_ != State::kOpen) return;
  if (reserved_frame_ != 0) frame_since_ = BootTime();  // the pause was not the sender's delay
  Consume({});
  if (!paused_) ArmRead();
}

void Connection::Consume(std::string_view received) {
  const std::size_t discarded = std::min(discarding_, received.size());
  discarding_ -= discarded;
  TakeUp(received.substr(discarded));
  Account();
  if (state_ != State::kOpen || !has_part()) return;
  last_received_ = BootTime();
  events_->OnPartialFrame();
  if (!paused_ && reserved_frame_ == 0 && charge_.account()) ReserveFrame();
}

// Reserves the memory for the rest of a large frame, or else rejects the frame.
void Connection::ReserveFrame() {
  if (partial_.size() <= kSmallFrameBytes) return;
  wire::Frame frame;
  std::size_t needed = 0;
  const auto status = wire::ParseFrame(partial_, max_frame_bytes_, frame, needed);
  if (status != wire::FrameStatus::kIncomplete) return;
  if (events_->HasRoomFor(needed - partial_.size())) {
    reserved_frame_ = needed;
    frame_since_ = last_received_;
    return Account();
  }
  // A copy of the prefix with the lengths of an empty frame yields the type and the request ID.
  std::string prefix = partial_.substr(0, wire::kFrameHeaderBytes);
  const std::uint32_t length = wire::kFrameHeaderBytes - sizeof length;
  std::memcpy(prefix.data(), &length, sizeof length);
  std::fill(prefix.end() - sizeof length, prefix.end(), '\0');
  std::size_t ignored = 0;
  wire::ParseFrame(prefix, max_frame_bytes_, frame, ignored);
  discarding_ = needed - partial_.size();
  std::string().swap(partial_);
  Account();
  events_->OnOverBudget(frame);
}

void Connection::TakeUp(std::string_view received) {
  if (partial_.empty()) {
    received.remove_prefix(TakeFrames(received));
    if (state_ == State::kOpen) partial_.assign(received);
    return;
  }
  partial_.append(received);
  // Taken out while frames point into it: an event may close the connection or pause it.
  std::string data = std::move(partial_);
  partial_.clear();
  const std::size_t taken = TakeFrames(data);
  if (state_ != State::kOpen) return;
  data.erase(0, taken);
  if (data.empty()) EmptyBuffer(data, keep_capacity_);
  if (taken > 0 && charge_.account()) ShrinkBuffer(data, keep_capacity_);
  partial_ = std::move(data);
}

std::size_t Connection::TakeFrames(std::string_view data) {
  std::size_t taken = 0;
  while (state_ == State::kOpen && !paused_ && taken < data.size()) {
    wire::Frame frame;
    std::size_t needed = 0;
    const auto status = wire::ParseFrame(data.substr(taken), max_frame_bytes_, frame, needed);
    if (status == wire::FrameStatus::kIncomplete) break;
    if (status != wire::FrameStatus::kComplete) {
      std::uint32_t length = 0;
      if (data.size() - taken >= sizeof length) {
        std::memcpy(&length, data.data() + taken, sizeof length);
      }
      paused_ = true;
      events_->OnBadFrame(status, length);
      break;
    }
    taken += frame.total_bytes;
    if (std::exchange(reserved_frame_, 0) != 0) Account();  // the request is charged instead
    events_->OnFrame(frame);
  }
  return taken;
}

void Connection::Close() {
  if (state_ == State::kClosed) return;
  state_ = State::kClosed;
  events_ = nullptr;
  stream_.Close();
  std::string().swap(partial_);
  std::string().swap(output_);
  written_ = 0;
  pipe_backlog_ = 0;
  reserved_frame_ = 0;
  Account();
}

void Connection::CloseAfterFlush() {
  if (state_ != State::kOpen) return;
  state_ = State::kLastWords;
  events_ = nullptr;
  paused_ = false;
  std::string().swap(partial_);
  reserved_frame_ = 0;
  auto timer = std::make_shared<boost::asio::steady_timer>(loop_.io(), kLingerTime);
  timer->async_wait(
      [self = shared_from_this(), timer](const boost::system::error_code&) { self->Close(); });
  if (!stream_.ready() && !output_.empty()) return loop_.BeginSoon(shared_from_this());
  Output();
  ArmRead();
}

void Connection::FinishLastWords() {
  state_ = State::kLingering;
  stream_.ShutdownSend();
}

void Connection::Fail(const std::string& why) {
  ConnectionEvents* events = std::exchange(events_, nullptr);
  const auto self = shared_from_this();
  Close();
  if (events != nullptr) events->OnClosed(why);
}

void Connection::EnlargeSendBuffer() {
  static const int bytes = BulkSendBufferBytes();
  if (bytes == 0) return;
  ::setsockopt(stream_.socket().native_handle(), SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes);
}

std::string Connection::RemoteHost() const {
  const std::string address = RemoteAddress();
  return address.substr(0, address.rfind(':'));
}

void TuneSocket(Tcp::socket& socket, raft::Duration unacknowledged) {
  const int fd = socket.native_handle();
  const auto set = [fd](int level, int option, int value) {
    ::setsockopt(fd, level, option, &value, sizeof value);
  };
  const int millis = static_cast<int>(unacknowledged.count() / 1000);
  set(IPPROTO_TCP, TCP_NODELAY, 1);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, millis);
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  const int seconds = std::max(1, millis / 1000);
  set(IPPROTO_TCP, TCP_KEEPIDLE, seconds);
  set(IPPROTO_TCP, TCP_KEEPINTVL, seconds);
  set(IPPROTO_TCP, TCP_KEEPCNT, 3);
}

}  // namespace quorate::server
