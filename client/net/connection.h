// One connection to one node: dial, Hello, then any number of requests in flight.
#pragma once

#include <algorithm>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/call/call.h"
#include "client/call/strand.h"
#include "client/common/dialer.h"
#include "client/net/codec.h"
#include "client/net/packet_progress.h"
#include "client/net/round_trip.h"
#include "client/net/scan_cursors.h"
#include "client/net/silence_detector.h"
#include "client/net/tls_dialer.h"

namespace quorate::tls {
class PipeListener;
}

namespace quorate::internal {

class SilenceProbe;

// Why a connection is of no use.
struct Breakage {
  ErrorCode code = ErrorCode::kCannotConnect;
  std::string text;
  ErrorCause cause = ErrorCause::kNone;
  std::optional<ErrorCode> because{};
  bool dial_timed_out = false;
  bool node_answers = false;  // only this connection has failed
};

// The result of a handshake or a ping.
struct Measurement {
  std::chrono::nanoseconds round_trip{0};
  std::optional<std::chrono::nanoseconds> confirmation{};  // of a strong read at the node
  bool healthy = false;                                    // it is in contact with a leader
};

class ConnectionOwner {
 public:
  virtual ~ConnectionOwner() = default;

  // The node has introduced itself. A breakage refuses it.
  virtual std::optional<Breakage> OnHello(Connection& connection,
                                          const wire::HelloReply& hello) = 0;
  virtual void OnReady(Connection& connection) = 0;
  // Whether a spare connection may send the password. Otherwise it becomes a probe.
  virtual bool MaySignIn() const = 0;
  // A probe has finished its handshake, and is closed.
  virtual void OnProbed(Connection& connection) = 0;
  // The node has answered the handshake or a ping, and has named `leader`.
  virtual void OnMeasured(Connection& connection, const Measurement& measurement,
                          const wire::Hint& leader) = 0;
  // Connection::silent() has become true.
  virtual void OnSilent(Connection& connection) = 0;
  // The node has announced a change of the members or of their addresses.
  virtual void OnMemberNotice(const wire::HelloReply& notice) = 0;
  // The reply to a pending attempt, which the owner must release. Returns false if the reply is
  // malformed, and the connection then breaks.
  virtual bool OnReply(CallAttempt& attempt, const wire::Frame& frame) = 0;
  // It broke, or never became ready. Its pending attempts are still there to be taken.
  virtual void OnBroken(Connection& connection, const Breakage& breakage) = 0;
};

// Lives once: a broken connection is replaced by another object. Runs on its loop alone.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  enum class Purpose : std::uint8_t {
    kRequests,
    kSpare,  // one of the client's first, parallel dials, which no request has used yet
    kProbe,  // measures the node with a handshake that has no password, and then closes
  };

  struct Settings {
    std::string address;       // the node's own, which its certificate must name
    std::string dial_address;  // the same, unless Options::routes replaces it
    std::uint64_t serial = 0;  // unique within the client
    std::uint64_t cluster_id = 0;
    std::string client_name;
    bool gateway = false;
    bool relies_on_access_control = false;
    SignIn sign_in;
    std::string token_key;  // see MemberOptions
    bool sign_in_without_tls = false;
    std::chrono::milliseconds dial_timeout{0};
    std::chrono::milliseconds patience{0};  // replaces dial_timeout if it is longer
    std::size_t failures = 0;  // of the node's dials, in a row
    const TlsDialer* security = nullptr;  // lives as long as the owner
    Purpose purpose = Purpose::kRequests;
  };

  // `guard` keeps `owner` alive: while it is gone, nothing is called.
  Connection(const Strand& strand, ConnectionOwner& owner, std::weak_ptr<void> guard,
             Settings settings);
  ~Connection();

  void Dial();
  // Silently: OnBroken is not called.
  void Shutdown();

  const std::string& address() const { return settings_.address; }
  std::uint64_t serial() const { return settings_.serial; }
  bool ready() const { return state_ == State::kReady; }
  // Replies to pings do not count.
  TimePoint last_received() const { return last_received_; }
  // Replies to pings count too.
  TimePoint last_heard() const { return last_heard_; }
  // When a part of an unfinished request or reply last arrived.
  TimePoint last_transfer() const { return last_transfer_; }
  // The time of the application's last request, or of the dial.
  TimePoint last_used() const { return last_used_; }
  bool spare() const { return settings_.purpose == Purpose::kSpare; }
  bool probe() const { return settings_.purpose == Purpose::kProbe; }
  bool signing_in() const { return state_ == State::kHello && sent_password_; }
  ScanCursors& cursors() { return cursors_; }
  // The leader according to the handshake or the last ping. 0: none.
  std::uint64_t reported_leader() const { return reported_leader_; }
  // When the last answered ping was sent.
  TimePoint leader_asked_at() const { return leader_asked_at_; }
  // See SilenceDetector.
  bool silent() const { return silence_.silent(); }
  bool SeemsDead(TimePoint now) const { return silence_.SeemsDead(now); }
  // Whether a part of a reply has arrived, or bytes wait for this process to read them.
  bool IsReceiving() const;

  // A request waits for this connection, so it is neither spare nor a probe. This has no effect
  // once the handshake has been sent.
  void Claim() {
    if (state_ == State::kDialling) settings_.purpose = Purpose::kRequests;
  }
  // Another node has named this one as the leader that a call needs.
  void OnWanted(TimePoint now) { wanted_at_ = now; }
  // Ready connections only. Does nothing while a ping is unanswered.
  void Ping(TimePoint now);

  // Whether the node takes that many bytes more in flight on one connection.
  bool HasRoom(std::size_t bytes) const { return held_bytes() + bytes <= max_pending_bytes_; }
  // In flight, or queued for a call that was abandoned meanwhile: while a node does not read, these
  // would grow without limit.
  std::size_t held_bytes() const {
    return std::max(pending_bytes_, out_.size() + writing_.size() + pipe_backlog_);
  }
  std::size_t max_pending_bytes() const { return max_pending_bytes_; }

  // Ready connections only. The request leaves with all others of this pass of the loop, in one
  // write.
  void Send(CallAttempt& attempt, Codec& codec, std::uint32_t deadline_ms);
  // Removes a pending attempt from its call, and drops any later reply. Its frame still leaves, so
  // a write that is released from an open connection may yet be executed.
  void Release(const CallAttempt& attempt);
  // Releases an attempt without a reply. If that names a cursor which nobody can use, it is closed.
  void Abandon(const CallAttempt& attempt);
  // Frees the place of a scan that nobody will continue. Does nothing for 0.
  void CloseCursor(std::uint64_t id_at_node);
  // Hands what is queued to the socket now, as far as that takes it.
  void Flush();
  std::vector<CallAttempt*> Pending() const;
  // Whether the whole request may have left, if the connection ends now: what is still queued dies
  // with it, and a node cannot execute part of one.
  bool MaybeSent(const CallAttempt& attempt) const { return attempt.stream_end <= stream_handed_over_; }

 private:
  enum class State { kDialling, kHello, kReady, kBroken };

  struct Slot {
    CallAttempt* attempt = nullptr;
    std::uint32_t generation = 1;  // so that the late reply to an abandoned request is told apart
  };

  void FailDial(const char* reason);
  void Connect(HostPort address);
  void ConnectInProcess(tls::PipeListener& listener);
  void OnConnected(Dialer::Socket connected);
  void Secure();
  void OnSecure(const boost::system::error_code& error);
  // Starts the next phase of the dial, and returns the time that the previous one took.
  std::chrono::nanoseconds StartPhase(std::chrono::milliseconds min_timeout);
  std::chrono::milliseconds ConnectTimeout() const;
  void Greet();
  void Read();
  void OnRead(const boost::system::error_code& error, std::size_t bytes);
  // False: the connection broke.
  bool TakeFrames();
  bool TakeHello(const wire::Frame& frame);
  void TakePingReply(const wire::Frame& frame);
  void ExpectReply(TimePoint now);
  void ScheduleSilenceCheck(TimePoint now);
  void CheckSilence();
  void CheckSocketForProgress(TimePoint now);
  bool ShouldAwaitRetransmission() const;
  void BreakIfDead(TimePoint now);
  void TakeNotice(const wire::Frame& frame);
  bool TakeReply(const wire::Frame& frame);
  void MakeRoom(std::size_t needed);
  void ScheduleFlush();
  void FlushRest();
  void AfterSend(const boost::system::error_code& error);
  void Break(ErrorCode code, std::string text, ErrorCause cause = ErrorCause::kNone,
             std::optional<ErrorCode> because = {});
  void CloseSocket();

  const Strand strand_;
  ConnectionOwner& owner_;
  std::weak_ptr<void> guard_;
  Settings settings_;
  State state_ = State::kDialling;
  tls::Stream stream_;
  bool plain_ = false;  // the node does not speak TLS, which is allowed
  boost::asio::steady_timer timer_;  // for the phases of the dial, and then for `silence_`
  Dialer dialer_{strand_.executor()};
  TimePoint phase_started_{};
  std::chrono::nanoseconds transport_time_{0};  // of the last phase before the handshake
  bool sent_password_ = false;

  RoundTrip round_trip_;
  SilenceDetector silence_;
  PacketProgress packets_;
  std::unique_ptr<SilenceProbe> silence_probe_;  // during a long silence
  bool silence_check_scheduled_ = false;
  std::uint64_t reported_leader_ = 0;
  TimePoint leader_asked_at_{};
  std::optional<TimePoint> ping_sent_;
  std::size_t ping_reply_bytes_ = 0;  // in the current read

  ScanCursors cursors_;

  std::vector<Slot> slots_;
  std::vector<std::uint32_t> free_slots_;
  std::size_t awaited_replies_ = 0;  // pending calls other than watches
  std::size_t pending_bytes_ = 0;
  std::size_t max_pending_bytes_ = std::size_t{64} << 20;  // until the node has said
  TimePoint last_received_{};
  TimePoint last_heard_{};
  TimePoint last_transfer_{};
  TimePoint last_used_{};

  // Received and not yet parsed: in_[in_begin_, in_end_).
  std::string in_;
  std::size_t in_begin_ = 0;
  std::size_t in_end_ = 0;

  std::string out_;      // queued
  std::string writing_;  // being written
  std::size_t written_ = 0;       // of writing_
  std::size_t pipe_backlog_ = 0;  // replaces writing_ for a pipe
  bool write_active_ = false;
  bool flush_scheduled_ = false;
  std::uint64_t stream_queued_ = 0;       // bytes ever appended to out_
  std::uint64_t stream_handed_over_ = 0;  // bytes of these that may have left

  TimePoint wanted_at_{};  // see OnWanted()
};

}  // namespace quorate::internal
