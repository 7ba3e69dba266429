#include "client/net/connection.h"

#include <fcntl.h>

#include <cstring>
#include <utility>

#include "client/common/invariant.h"
#include "client/net/node_release.h"
#include "client/net/page_codec.h"
#include "client/net/silence_probe.h"
#include "client/proto/receipt.h"
#include "client/tls/pipe_listener.h"

namespace quorate::internal {

namespace asio = boost::asio;
using boost::system::error_code;

namespace {

constexpr std::size_t kReadBytes = 64 << 10;
// Buffers that a burst has grown beyond this are given back once they are empty.
// A page of a scan is a little over 512 KiB, and must not cost a new buffer each time.
constexpr std::size_t kKeepBytes = 576 << 10;
// Nodes hash secrets one after the other, and slowly on purpose.
constexpr std::chrono::milliseconds kSignIn{5000};
constexpr std::uint64_t kHelloRequest = 0;  // slots start with generation 1: their ids are never 0
constexpr std::uint64_t kPingRequest = 1;   // nor 1
constexpr std::uint64_t kCloseRequest = 2;  // nor 2
constexpr std::uint64_t kMaxConfirmationUs = 60'000'000;
constexpr std::size_t kMaxClientNameBytes = 128;
// No longer than the shortest wait for a ping, so that a new request need not move the timer.
constexpr std::chrono::milliseconds kSilenceCheckInterval{100};
// A node can fail after it has answered a ping. This pause keeps further pings to two per second.
constexpr std::chrono::milliseconds kPauseBetweenPings{400};
// A silent connection that has been unused for this long is not worth further probes.
constexpr std::chrono::seconds kMaxUnusedSilence{60};
// A connection that awaits a retransmission gets twice the time, so its probe starts this much
// earlier. If the network works, a dead connection is then replaced as soon as any other.
constexpr std::chrono::milliseconds kProbeHeadStart{1200};

std::uint32_t SlotOf(std::uint64_t request) {
  return static_cast<std::uint32_t>(request);
}
std::uint32_t GenerationOf(std::uint64_t request) {
  return static_cast<std::uint32_t>(request >> 32);
}

// `reply` is a HelloReply or a PingReply.
template <typename Reply>
Measurement MeasurementOf(const Reply& reply, std::chrono::nanoseconds round_trip) {
  Measurement measurement{.round_trip = round_trip};
  if (reply.has_confirmation_us()) {
    measurement.confirmation =
        std::chrono::microseconds(std::min(reply.confirmation_us(), kMaxConfirmationUs));
  }
  measurement.healthy = reply.has_confirmation_us();
  return measurement;
}

void Empty(std::string& buffer) {
  buffer.clear();
  if (buffer.capacity() > kKeepBytes) buffer.shrink_to_fit();
}

}  // namespace

Connection::Connection(const Strand& strand, ConnectionOwner& owner, std::weak_ptr<void> guard,
                       Settings settings)
    : strand_(strand),
      owner_(owner),
      guard_(std::move(guard)),
      settings_(std::move(settings)),
      stream_(tls::Stream::Socket(strand.executor())),
      timer_(strand.executor()) {}

Connection::~Connection() = default;

// Dial and Hello.

std::chrono::nanoseconds Connection::StartPhase(std::chrono::milliseconds min_timeout) {
  const TimePoint now = Clock::now();
  const std::chrono::nanoseconds took = now - std::exchange(phase_started_, now);
  const auto time = std::max(settings_.dial_timeout, min_timeout);
  timer_.expires_after(time);
  timer_.async_wait([self = shared_from_this(), time, now](const error_code& error) {
    const auto keep = self->guard_.lock();
    if (error || !keep || self->state_ == State::kReady || self->phase_started_ != now) return;
    if (self->state_ == State::kBroken) return;
    self->CloseSocket();
    self->owner_.OnBroken(*self, {.code = ErrorCode::kDeadline,
                                  .text = "no answer within " + std::to_string(time.count()) + " ms",
                                  .dial_timed_out = true});
  });
  return took;
}

// Connecting again costs little, and ends sooner than TCP's own backoff once the network has healed.
std::chrono::milliseconds Connection::ConnectTimeout() const {
  return std::clamp(settings_.patience, settings_.dial_timeout, 2 * settings_.dial_timeout);
}

void Connection::Dial() {
  StartPhase(ConnectTimeout());
  last_used_ = phase_started_;
  if (const auto listener = tls::PipeListener::Find(strand_.loop(), settings_.address)) {
    return ConnectInProcess(*listener);
  }
  const Parsed<HostPort> address = ParseHostPort(settings_.dial_address);
  if (!address || !ParseHostPort(settings_.address)) return FailDial("not a host:port address");
  Connect(*address);
}

void Connection::FailDial(const char* reason) {
  strand_.Post([self = shared_from_this(), reason] {
    if (const auto keep = self->guard_.lock()) self->Break(ErrorCode::kCannotConnect, reason);
  });
}

// The handshake is posted, so that the owner gets no call from Dial() and may still Claim() it.
void Connection::ConnectInProcess(tls::PipeListener& listener) {
  std::optional<tls::Stream> stream = listener.Connect(strand_.executor());
  if (!stream) return FailDial("the node is starting or shutting down");
  stream_ = *std::move(stream);
  strand_.Post([self = shared_from_this()] {
    const auto keep = self->guard_.lock();
    if (keep && self->state_ == State::kDialling) self->Greet();
  });
}

// The phase's timer reports a timeout, so the dialer's own is slightly longer.
void Connection::Connect(HostPort address) {
  const auto timeout = ConnectTimeout() + std::chrono::milliseconds(10);
  dialer_.Dial({std::move(address), timeout, settings_.failures},
               [self = shared_from_this()](const std::string& failure, Dialer::Socket socket) {
                 const auto keep = self->guard_.lock();
                 if (!keep || self->state_ != State::kDialling) return;
                 if (!failure.empty()) return self->Break(ErrorCode::kCannotConnect, failure);
                 self->OnConnected(std::move(socket));
               });
}

void Connection::OnConnected(Dialer::Socket connected) {
  stream_ = tls::Stream(std::move(connected));
  in_.resize(kReadBytes);
  error_code ignored;
  tls::Stream::Socket& socket = stream_.socket();
  socket.set_option(asio::ip::tcp::no_delay(true), ignored);
  socket.non_blocking(true, ignored);
  ::fcntl(socket.native_handle(), F_SETFD, FD_CLOEXEC);  // not for whatever the caller starts
  settings_.security->enabled() && !plain_ ? Secure() : Greet();
}

void Connection::Secure() {
  StartPhase(settings_.patience);
  stream_ =
      settings_.security->Dial(std::move(stream_.socket()), ParseHostPort(settings_.address)->host);
  stream_.AsyncHandshake([self = shared_from_this()](const error_code& error) {
    const auto keep = self->guard_.lock();
    if (keep && self->state_ == State::kDialling) self->OnSecure(error);
  });
}

void Connection::OnSecure(const error_code& error) {
  if (!error) return Greet();
  plain_ = stream_.peer_is_plaintext() && settings_.security->allows_plaintext();
  if (!plain_) return Break(ErrorCode::kCannotConnect, stream_.DescribeError(error));
  error_code gone;
  const auto endpoint = stream_.socket().remote_endpoint(gone);
  if (gone) return Break(ErrorCode::kCannotConnect, gone.message());
  stream_ = tls::Stream(tls::Stream::Socket(strand_.executor()));
  StartPhase(ConnectTimeout());
  Connect({endpoint.address().to_string(), endpoint.port()});
}

void Connection::Greet() {
  error_code gone;
  if (settings_.sign_in_without_tls && stream_.socket().remote_endpoint(gone).address().is_loopback()) {
    stream_.TrustNetwork();
  }
  const bool has_password = stream_.confidential() && !settings_.sign_in.secret.empty();
  if (has_password && spare() && !owner_.MaySignIn()) settings_.purpose = Purpose::kProbe;
  sent_password_ = has_password && !probe();
  transport_time_ = StartPhase(sent_password_ ? std::max(kSignIn, settings_.patience) : settings_.patience);
  state_ = State::kHello;
  wire::HelloRequest hello;
  hello.set_probe(probe());
  hello.set_protocol(wire::kProtocolVersion);
  hello.set_cluster_id(settings_.cluster_id);
  hello.set_member_notices(true);
  hello.set_gateway(settings_.gateway);
  hello.set_relies_on_access_control(settings_.relies_on_access_control);
  hello.set_client(settings_.client_name.substr(0, kMaxClientNameBytes));
  // A node that does not speak TLS gets no secret.
  if (stream_.confidential() && !probe()) {
    hello.set_user(settings_.sign_in.user);
    hello.set_secret(settings_.sign_in.secret);
    hello.set_token_key(settings_.token_key);
  }
  wire::AppendFrame(out_, wire::FrameType::kHello, wire::kFlagReceipts, kHelloRequest, hello,
                    std::string_view());
  stream_queued_ = out_.size();
  Read();
  Flush();
}

bool Connection::TakeHello(const wire::Frame& frame) {
  wire::HelloReply hello;
  if (frame.type != wire::FrameType::kHello || (frame.flags & wire::kFlagReply) == 0 ||
      !hello.ParseFromArray(frame.header.data(), static_cast<int>(frame.header.size()))) {
    Break(ErrorCode::kProtocol, "unexpected reply to the handshake: check that this is a Quorate client port");
    return false;
  }
  if (hello.has_error()) {
    const Error error = ToError(hello.error(), false);
    Break(error.code, error.detail, error.cause, error.because);
    return false;
  }
  if (!IsSupportedRelease(hello)) {
    Break(ErrorCode::kUnsupported,
          "runs a release before " + std::string(kMinNodeRelease) +
              ": upgrade the node (docs/operations/upgrades.md), or use a client of its release",
          ErrorCause::kFeatureVersion);
    return false;
  }
  if (const std::optional<Breakage> refused = owner_.OnHello(*this, hello)) {
    Break(refused->code, refused->text);
    return false;
  }
  // The check of a password takes long, so the TLS handshake is the better sample then.
  const std::chrono::nanoseconds took = last_received_ - phase_started_;
  const auto sample = sent_password_ ? std::min(took, transport_time_) : took;
  round_trip_.Add(sample);
  reported_leader_ = hello.leader().node_id();
  owner_.OnMeasured(*this, MeasurementOf(hello, sample), hello.leader());
  if (probe()) {
    CloseSocket();
    owner_.OnProbed(*this);
    return false;
  }
  if (hello.limits().in_flight_bytes() != 0) max_pending_bytes_ = hello.limits().in_flight_bytes();
  state_ = State::kReady;
  timer_.cancel();
  owner_.OnReady(*this);
  return state_ == State::kReady;
}

// Requests.

void Connection::Send(CallAttempt& attempt, Codec& codec, std::uint32_t deadline_ms) {
  const Call& call = *attempt.call;
  if (free_slots_.empty()) {
    free_slots_.push_back(static_cast<std::uint32_t>(slots_.size()));
    slots_.emplace_back();
  }
  const std::uint32_t at = free_slots_.back();
  free_slots_.pop_back();
  slots_[at].attempt = &attempt;
  attempt.connection = this;
  attempt.frame_id = (std::uint64_t{slots_[at].generation} << 32) | at;
  const std::size_t before = out_.size();
  codec.AppendRequest(out_, attempt.frame_id, call, deadline_ms);
  stream_queued_ += out_.size() - before;
  attempt.stream_end = stream_queued_;
  pending_bytes_ += call.counted_bytes;
  if (!call.is(kRefreshMembers)) {
    last_used_ = attempt.sent_at;
    settings_.purpose = Purpose::kRequests;
  }
  if (!call.is_watch()) {  // a node may hold a watch for long
    ++awaited_replies_;
    ExpectReply(attempt.sent_at);
  }
  ScheduleFlush();
}

void Connection::Release(const CallAttempt& attempt) {
  Call& call = *attempt.call;
  Slot& slot = slots_[SlotOf(attempt.frame_id)];
  QUORATE_CLIENT_ASSERT(slot.attempt == &attempt, "an attempt has its slot until it is released");
  QUORATE_CLIENT_ASSERT(
      pending_bytes_ >= call.counted_bytes && (call.is_watch() || awaited_replies_ > 0),
      "the connection's totals include each of its attempts");
  slot.attempt = nullptr;
  if (++slot.generation == 0) slot.generation = 1;
  free_slots_.push_back(SlotOf(attempt.frame_id));
  pending_bytes_ -= call.counted_bytes;
  if (!call.is_watch()) --awaited_replies_;
  call.attempts.Remove(attempt);
}

void Connection::Abandon(const CallAttempt& attempt) {
  const Call& call = *attempt.call;
  if (call.opens_cursor() || call.leaves_silent_node()) cursors_.OnAbandoned(attempt.frame_id);
  Release(attempt);
}

void Connection::CloseCursor(std::uint64_t id_at_node) {
  if (id_at_node == 0) return;
  wire::ScanRequest request;
  request.set_cursor(id_at_node);
  request.set_close(true);
  const std::size_t before = out_.size();
  wire::AppendFrame(out_, wire::FrameType::kScan, 0, kCloseRequest, request, std::string_view());
  stream_queued_ += out_.size() - before;
  ScheduleFlush();
}

std::vector<CallAttempt*> Connection::Pending() const {
  std::vector<CallAttempt*> attempts;
  for (const Slot& slot : slots_) {
    if (slot.attempt != nullptr) attempts.push_back(slot.attempt);
  }
  return attempts;
}

// Pings and silence.

void Connection::Ping(TimePoint now) {
  if (ping_sent_) return;
  ping_sent_ = now;
  const std::size_t before = out_.size();
  wire::AppendFrame(out_, wire::FrameType::kPing, 0, kPingRequest, std::string_view(),
                    std::string_view());
  stream_queued_ += out_.size() - before;
  ExpectReply(now);
  ScheduleFlush();
}

void Connection::TakePingReply(const wire::Frame& frame) {
  if (wire::IsReceipt(frame)) {
    last_transfer_ = last_heard_;
    return;
  }
  ping_reply_bytes_ += frame.total_bytes;
  if (!ping_sent_) return;
  const std::chrono::nanoseconds sample = last_received_ - *ping_sent_;
  leader_asked_at_ = *ping_sent_;
  ping_sent_.reset();
  wire::PingReply reply;
  if (!reply.ParseFromArray(frame.header.data(), static_cast<int>(frame.header.size()))) return;
  reported_leader_ = reply.leader().node_id();
  round_trip_.Add(sample);
  owner_.OnMeasured(*this, MeasurementOf(reply, sample), reply.leader());
}

// A reply does not cancel the timer, so a busy connection sets it only a few times per second.
void Connection::ExpectReply(TimePoint now) {
  silence_.OnSent(now);
  if (!silence_check_scheduled_) ScheduleSilenceCheck(now);
}

void Connection::ScheduleSilenceCheck(TimePoint now) {
  silence_check_scheduled_ = silence_.waiting() || silent() || awaited_replies_ > 0;
  if (!silence_check_scheduled_) return;
  TimePoint due = now + kSilenceCheckInterval;
  if (silence_.waiting()) due = std::min(due, silence_.NextCheck(round_trip_.value()));
  timer_.expires_at(due);
  timer_.async_wait([self = shared_from_this()](const error_code& error) {
    const auto keep = self->guard_.lock();
    if (!error && keep && self->ready()) self->CheckSilence();
  });
}

void Connection::CheckSilence() {
  const TimePoint now = Clock::now();
  CheckSocketForProgress(now);
  if (awaited_replies_ > 0 && now - last_heard_ >= kPauseBetweenPings) silence_.OnSent(now);
  const SilenceDetector::Action action = silence_.Check(now, round_trip_.value());
  if (action == SilenceDetector::Action::kPing) Ping(now);
  if (action == SilenceDetector::Action::kReportSilence) owner_.OnSilent(*this);
  BreakIfDead(now);
  if (ready()) ScheduleSilenceCheck(now);
}

void Connection::CheckSocketForProgress(TimePoint now) {
  if (now - last_heard_ < kSilenceCheckInterval) return;
  const auto counters = stream_.ReadTcpCounters();
  // Unread bytes show that this process was the slow one.
  if (stream_.has_input()) return silence_.OnReceived();
  if (!packets_.Advanced(counters)) return;
  last_received_ = last_heard_ = last_transfer_ = now;
  silence_.OnReceived();
}

bool Connection::IsReceiving() const {
  return in_end_ > in_begin_ || stream_.has_partial_record() || stream_.has_input();
}

// After an outage, a new connection works before TCP resumes the old one. Waiting for TCP saves the
// outcome of a write that cannot be repeated, but must not hold up other writes, such as renewals.
bool Connection::ShouldAwaitRetransmission() const {
  if (!silent() || SeemsDead(wanted_at_)) return false;
  bool saves_write = false;
  for (const CallAttempt* attempt : Pending()) {
    const Call* call = attempt->call;
    if (!call->is_write()) continue;
    if (call->write.session != nullptr || call->is(kOpenSession) || call->repeatable())
      return false;
    // Later writes do not count, because a stream of them would prolong the wait.
    const bool precedes_probe = !SeemsDead(attempt->sent_at + kProbeHeadStart);
    saves_write = saves_write || (precedes_probe && SeemsDead(call->times.deadline));
  }
  return saves_write;
}

void Connection::BreakIfDead(TimePoint now) {
  const bool awaits_tcp = ShouldAwaitRetransmission();
  if (!SeemsDead(awaits_tcp ? now + kProbeHeadStart : now)) return silence_probe_.reset();
  if (pending_bytes_ == 0 && now - last_used_ >= kMaxUnusedSilence) {
    return Break(ErrorCode::kConnectionLost, "does not answer");
  }
  if (!silence_probe_) silence_probe_ = std::make_unique<SilenceProbe>(strand_, guard_, settings_);
  // TCP doubles its pauses, so it has retransmitted in the second half of the silence.
  const TimePoint proof_due = awaits_tcp ? now - (now - silence_.pinged_at()) / 2 : now;
  if (!silence_probe_->ProvesConnectionDead(proof_due)) return silence_probe_->DialIfDue(now);
  // After an orderly close, TCP could still deliver these requests, behind their successors.
  stream_.Reset();
  CloseSocket();
  owner_.OnBroken(*this, {.code = ErrorCode::kConnectionLost,
                          .text = "answers only on new connections",
                          .node_answers = true});
}

// Writing.

void Connection::ScheduleFlush() {
  if (flush_scheduled_ || write_active_) return;
  flush_scheduled_ = true;
  strand_.Post([self = shared_from_this()] {
    self->flush_scheduled_ = false;
    if (const auto keep = self->guard_.lock()) self->Flush();
  });
}

void Connection::Flush() {
  if (state_ == State::kBroken || write_active_ || out_.empty()) return;
  error_code error;
  const std::size_t sent = stream_.SendBuffer(out_, written_, error);
  if (sent > 0 || !error) stream_handed_over_ = stream_queued_;
  out_.empty() ? Empty(out_) : writing_.swap(out_);
  AfterSend(error);
}

void Connection::FlushRest() {
  error_code error;
  stream_.SendBuffer(writing_, written_, error);
  if (writing_.empty()) Empty(writing_);
  AfterSend(error);
}

void Connection::AfterSend(const error_code& error) {
  if (error) return Break(ErrorCode::kConnectionLost, stream_.DescribeError(error));
  pipe_backlog_ = stream_.backlog();
  write_active_ = !writing_.empty() || pipe_backlog_ > 0;
  if (!write_active_) return Flush();
  stream_.AwaitRoom(shared_from_this(), [this] {
    const auto keep = guard_.lock();
    if (keep && state_ != State::kBroken) FlushRest();
  });
}

// Reading.

void Connection::Read() {
  stream_.AsyncReceive(shared_from_this(), in_, in_end_,
                       [this](const error_code& error, std::size_t bytes) {
                         const auto keep = guard_.lock();
                         if (keep && state_ != State::kBroken) OnRead(error, bytes);
                       });
}

void Connection::OnRead(const error_code& error, std::size_t bytes) {
  if (error) {
    const bool closed = error == asio::error::eof;
    const bool greeted = state_ == State::kReady;
    std::string text = closed ? "the node closed the connection" : stream_.DescribeError(error);
    if (closed && !greeted) text += " during the handshake: check that this is its client port";
    return Break(greeted ? ErrorCode::kConnectionLost : ErrorCode::kCannotConnect, text);
  }
  in_end_ += bytes;
  const TimePoint received_before = std::exchange(last_received_, Clock::now());
  last_heard_ = last_received_;
  silence_.OnReceived();
  packets_.Reset();
  // Requests that the handlers of these replies start leave right after, in one write.
  const bool scheduled = std::exchange(flush_scheduled_, true);
  const bool intact = TakeFrames();
  flush_scheduled_ = scheduled;
  if (std::exchange(ping_reply_bytes_, 0) == bytes) last_received_ = received_before;
  if (!intact) return;
  if (in_end_ > in_begin_) last_transfer_ = last_heard_;
  Flush();
  if (state_ != State::kBroken) Read();
}

bool Connection::TakeFrames() {
  for (;;) {
    wire::Frame frame;
    std::size_t needed = 0;
    const std::string_view unread(in_.data() + in_begin_, in_end_ - in_begin_);
    switch (wire::ParseFrame(unread, wire::kMaxClientFrameBytes, frame, needed)) {
      case wire::FrameStatus::kComplete:
        break;
      case wire::FrameStatus::kIncomplete:
        MakeRoom(needed);
        return true;
      case wire::FrameStatus::kTooLarge:
      case wire::FrameStatus::kMalformed:
        Break(state_ == State::kReady ? ErrorCode::kConnectionLost : ErrorCode::kProtocol,
              "sent an invalid frame: check that this is a Quorate client port");
        return false;
    }
    const bool taken = state_ == State::kHello ? TakeHello(frame) : TakeReply(frame);
    if (!taken || state_ == State::kBroken) return false;
    in_begin_ += frame.total_bytes;
  }
}

bool Connection::TakeReply(const wire::Frame& frame) {
  const std::uint32_t at = SlotOf(frame.request_id);
  const bool known = at < slots_.size() && slots_[at].attempt != nullptr &&
                     slots_[at].generation == GenerationOf(frame.request_id);
  const bool sound = (frame.flags & wire::kFlagReply) != 0 &&
                     (!known || frame.type == slots_[at].attempt->call->operation.type);
  if (!sound || (known && !owner_.OnReply(*slots_[at].attempt, frame))) {
    Break(ErrorCode::kConnectionLost, "sent a malformed reply");
    return false;
  }
  if (!known && frame.type == wire::FrameType::kHello) TakeNotice(frame);
  if (!known && frame.type == wire::FrameType::kPing) TakePingReply(frame);
  if (!known && cursors_.TakeAbandoned(frame.request_id)) CloseCursor(CursorOfScanPage(frame.body));
  return true;
}

// A frame with an error is not a notice. The node closes the connection after it.
void Connection::TakeNotice(const wire::Frame& frame) {
  wire::HelloReply notice;
  if (!notice.ParseFromArray(frame.header.data(), static_cast<int>(frame.header.size()))) return;
  if (!notice.has_error()) owner_.OnMemberNotice(notice);
}

void Connection::MakeRoom(std::size_t needed) {
  const std::size_t unread = in_end_ - in_begin_;
  if (in_begin_ > 0) {
    std::memmove(in_.data(), in_.data() + in_begin_, unread);
    in_begin_ = 0;
    in_end_ = unread;
  }
  const bool shrinks = unread == 0 && in_.size() > kKeepBytes;
  stream_.ResizeReceiveBuffer(in_, unread, shrinks ? kReadBytes : std::max(needed, in_.size()));
}

// The end.

void Connection::Break(ErrorCode code, std::string text, ErrorCause cause,
                       std::optional<ErrorCode> because) {
  if (state_ == State::kBroken) return;
  CloseSocket();
  owner_.OnBroken(*this, Breakage{code, std::move(text), cause, because});
}

void Connection::Shutdown() {
  if (state_ != State::kBroken) CloseSocket();
}

void Connection::CloseSocket() {
  state_ = State::kBroken;
  stream_.Close();
  timer_.cancel();
  dialer_.Cancel();
  silence_probe_.reset();
}

}  // namespace quorate::internal
