#include "client/testing/relay/native_relay.h"

#include <algorithm>
#include <condition_variable>
#include <future>
#include <list>
#include <map>
#include <utility>

#include "client/proto/frame.h"
#include "client/testing/relay/native_calls.h"

namespace quorate::testing::internal {
namespace {

using wire::Frame;
using wire::FrameType;

template <typename Message>
Message Decode(std::string_view bytes) {
  Message message;
  static_cast<void>(message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())));
  return message;
}

std::string WithHeader(const Frame& frame, const google::protobuf::MessageLite& header) {
  std::string bytes;
  wire::AppendFrame(bytes, frame.type, frame.flags, frame.request_id, header, frame.body);
  return bytes;
}

// Calls `each` with every frame and its bytes, until that returns false. Bytes that are no frame go
// to `to`, whose owner reports the error.
template <typename Each>
void ForEachFrame(const Socket& from, Socket& to, std::string buffer, const Each& each) {
  do {
    Frame frame;
    std::size_t needed = 0;
    std::string_view rest = buffer;
    wire::FrameStatus status{};
    while ((status = wire::ParseFrame(rest, wire::kMaxPeerFrameBytes, frame, needed)) ==
           wire::FrameStatus::kComplete) {
      if (!each(frame, rest.substr(0, frame.total_bytes))) return;
      rest.remove_prefix(frame.total_bytes);
    }
    if (status != wire::FrameStatus::kIncomplete) to.Send(std::exchange(rest, {}));
    buffer.erase(0, buffer.size() - rest.size());
  } while (from.Receive(buffer));
}

// What a lagging follower would say about the same state.
void ImitateFollower(const PastState& state, wire::Certificate& certificate) {
  certificate.set_node_id(certificate.node_id() + kImitatedNodeOffset);
  certificate.set_basis(state.age ? wire::ANCHOR : wire::NONE);
  certificate.set_fresh_index(state.age ? state.index : 0);
  certificate.clear_age_us();
  if (state.age) certificate.set_age_us(static_cast<std::uint64_t>(state.age->count()));
}

// One thread passes the requests on, and another one the replies.
class NativeConnection {
 public:
  NativeConnection(Link& link, Socket& node, Injector& injector, int endpoint)
      : link_(link), node_(node), injector_(injector), endpoint_(endpoint) {}

  void Run(std::string received) {
    const auto replies = std::async(std::launch::async, [this] {
      ForEachFrame(node_, link_.client(), "", [this](const Frame& frame, std::string_view bytes) {
        return OnReply(frame, bytes);
      });
      link_.Break();
    });
    ForEachFrame(
        link_.client(), node_, std::move(received),
        [this](const Frame& frame, std::string_view bytes) { return OnRequest(frame, bytes); });
    // A node drops the queued writes of a closed connection.
    std::unique_lock lock(mutex_);
    write_ended_.wait_for(lock, std::chrono::seconds(1), [this] { return open_writes_ == 0; });
    link_.Break();
  }

 private:
  struct Pending {
    ActiveCall call{};
    wire::Command command{};
    WriteCall write{};  // a watch uses only its text
    bool is_weak = false;
    std::optional<PastState> state{};
  };

  void Track(const Frame& frame, Pending pending) {
    const std::lock_guard lock(mutex_);
    pending_[frame.request_id] = std::move(pending);
  }

  void CountOpenWrites(int change) {
    const std::lock_guard lock(mutex_);
    open_writes_ += change;
    write_ended_.notify_one();
  }

  bool OnRequest(const Frame& frame, std::string_view bytes) {
    switch (frame.type) {
      case FrameType::kHello: {
        const auto hello = Decode<wire::HelloRequest>(frame.header);
        // An answer would make the client replace its paused connection.
        if (hello.probe()) injector_.AwaitEndOfPause();
        const std::string& name = hello.client();
        client_ =
            Printable(name.substr(0, name.find(' ')), 24) + " " + std::to_string(link_.number());
        return node_.Send(bytes);
      }
      case FrameType::kWrite:
        return OnWrite(frame, bytes);
      case FrameType::kGet:
        return OnRead(
            frame, bytes, Decode<wire::GetRequest>(frame.header),
            {.text = {client_, "get", std::string(frame.body)}, .range = RangeOfKey(frame.body)});
      case FrameType::kMultiGet:
        return OnMultiGet(frame, bytes);
      case FrameType::kScan:
        return OnScan(frame, bytes);
      case FrameType::kWatch: {
        const auto watch = Decode<wire::WatchRequest>(frame.header);
        if (!IsLockInternal(watch.first()) && !IsLockInternal(watch.last())) {
          Pending pending;
          pending.write.text = {client_, "watch", watch.first()};
          Track(frame, std::move(pending));
        }
        return node_.Send(bytes);
      }
      default:
        return node_.Send(bytes);
    }
  }

  bool OnWrite(const Frame& frame, std::string_view bytes) {
    Pending pending;
    pending.command = Decode<wire::Command>(frame.body);
    pending.write = DescribeCommand(pending.command, client_);
    pending.call = injector_.BeginWrite(pending.write);
    const bool breaks = pending.call.NeverReachesTheClient();
    if (breaks) link_.client().Break();
    if (!injector_.AwaitDelivery(pending.call)) return false;
    CountOpenWrites(1);
    Track(frame, std::move(pending));
    return node_.Send(bytes) && !breaks;
  }

  bool OnMultiGet(const Frame& frame, std::string_view bytes) {
    auto request = Decode<wire::MultiGetRequest>(frame.header);
    std::vector<std::string> keys(request.keys().begin(), request.keys().end());
    if (keys.empty() || std::ranges::any_of(keys, IsLockInternal)) return node_.Send(bytes);
    const auto [first, last] = std::ranges::minmax(keys);
    return OnRead(frame, bytes, std::move(request),
                  {.text = {client_, "multi-get", keys.front()},
                   .range = {first, last + '\0'},
                   .keys = keys});
  }

  // The later pages of a scan have the state of the first.
  bool OnScan(const Frame& frame, std::string_view bytes) {
    auto request = Decode<wire::ScanRequest>(frame.header);
    if (request.cursor() != 0) {
      const std::lock_guard lock(mutex_);
      if (const auto scan = cursors_.extract(request.cursor())) {
        pending_[frame.request_id].state = scan.mapped();
      }
    }
    if (request.cursor() != 0 || IsLockInternal(request.last())) return node_.Send(bytes);
    ReadCall read{.text = {client_, "scan", request.first()},
                  .range = {request.first(), request.last()}};
    return OnRead(frame, bytes, std::move(request), std::move(read));
  }

  template <typename Request>
  bool OnRead(const Frame& frame, std::string_view bytes, Request request, ReadCall read) {
    DescribeLevel(request.freshness(), injector_.treats_strong_reads_as_weak(), read);
    Pending pending;
    pending.is_weak = read.is_weak;
    const std::optional<PastState> state = pending.state =
        injector_.BeginRead(read, endpoint_, pending.call);
    Track(frame, std::move(pending));
    if (!state) return node_.Send(bytes);
    // The node still checks that the token is from this cluster.
    wire::Token as_of = request.freshness().token();
    as_of.clear_term();
    as_of.set_index(state->index);
    request.clear_freshness();
    *request.mutable_freshness()->mutable_as_of() = as_of;
    return node_.Send(WithHeader(frame, request));
  }

  bool OnReply(const Frame& frame, std::string_view bytes) {
    std::unique_lock lock(mutex_);
    const auto pending = pending_.extract(frame.request_id);
    lock.unlock();
    if (!pending) return Pass(bytes);
    auto header = Decode<wire::ReplyHeader>(frame.header);
    const Pending& request = pending.mapped();
    if (frame.type == FrameType::kWatch) return OnWatchReply(frame, bytes, request.write.text);
    if (frame.type != FrameType::kWrite) return OnReadReply(frame, header, request);
    const WriteOutcome outcome = DescribeWriteReply(request.command, header, frame.body);
    const bool replies = injector_.EndWrite(request.call, request.write, outcome);
    CountOpenWrites(-1);
    return replies && Pass(bytes);
  }

  // The client may be gone while the reply to its late write is still to come.
  bool Pass(std::string_view bytes) {
    link_.client().Send(bytes);
    return true;
  }

  bool OnReadReply(const Frame& frame, wire::ReplyHeader& header, const Pending& request) {
    injector_.SetResult(request.call,
                        DescribeReadReply(frame.type == FrameType::kGet, header, frame.body));
    if (request.state && !header.has_error()) {
      ImitateFollower(*request.state, *header.mutable_certificate());
      const bool is_scan = frame.type == FrameType::kScan;
      const std::uint64_t cursor = is_scan ? Decode<wire::ScanPage>(frame.body).cursor() : 0;
      const std::lock_guard lock(mutex_);
      if (cursor != 0) cursors_[cursor] = *request.state;
    } else if (request.is_weak) {
      injector_.OnServed(endpoint_, header.certificate().applied_index());
    }
    return Pass(WithHeader(frame, header));
  }

  // A delay must not hold up the connection's other replies.
  bool OnWatchReply(const Frame& frame, std::string_view bytes, const CallText& text) {
    const auto page = Decode<wire::WatchPage>(frame.body);
    if (page.changes().empty()) return Pass(bytes);
    const ActiveCall event =
        injector_.BeginWatchEvent(text, Printable(page.changes(0).key()) + " changed at index " +
                                            std::to_string(page.changes(0).index()));
    if (event.Has(FaultKind::kBrokenWatch)) return false;
    if (!event.Has(FaultKind::kDelayedWatch)) return Pass(bytes);
    delayed_.push_back(std::async(std::launch::async, [this, copy = std::string(bytes)] {
      injector_.AwaitWatchDelay();
      Pass(copy);
    }));
    return true;
  }

  Link& link_;
  Socket& node_;
  Injector& injector_;
  const int endpoint_;
  std::string client_;  // only the thread of the requests uses it
  std::mutex mutex_;
  std::condition_variable write_ended_;
  int open_writes_ = 0;
  std::map<std::uint64_t, Pending> pending_;
  std::map<std::uint64_t, PastState> cursors_;
  std::list<std::future<void>> delayed_;  // the thread of the replies adds to it
};

}  // namespace

void RelayNative(Link& link, Injector& injector, int endpoint) {
  std::string received;
  if (link.BeginsWithTls(received)) return link.PassThrough(received);
  if (Socket* const node = link.Dial()) {
    NativeConnection(link, *node, injector, endpoint).Run(std::move(received));
  }
}

}  // namespace quorate::testing::internal
