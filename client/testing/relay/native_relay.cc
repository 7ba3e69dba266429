#include "client/testing/relay/native_relay.h"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <future>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "client/common/timed_wait.h"
#include "client/proto/frame.h"
#include "client/proto/freshness.h"
#include "client/testing/faults/notation.h"
#include "client/testing/relay/native_calls.h"
#include "client/testing/relay/native_runs.h"
#include "client/testing/relay/native_text.h"

namespace quorate::testing::internal {
namespace {

using wire::Frame;
using wire::FrameType;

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

std::string ErrorFrame(const Frame& request, const wire::Error& error) {
  wire::ReplyHeader header;
  *header.mutable_error() = error;
  std::string bytes;
  wire::AppendFrame(bytes, request.type, wire::kFlagReply, request.request_id, header,
                    std::string_view());
  return bytes;
}

wire::Error ErrorOfDropped(ImitatedError imitated) {
  const bool is_rejected = imitated == ImitatedError::kNoLeader;
  wire::Error error;
  error.set_code(is_rejected ? wire::NO_LEADER : wire::DEADLINE);
  error.set_message(is_rejected ? "no leader is known" : "the read was not answered in time");
  return error;
}

wire::Error CompactedError(std::uint64_t from, std::uint64_t floor) {
  wire::Error error;
  error.set_code(wire::COMPACTED);
  error.set_cause(wire::CAUSE_BELOW_FLOOR);
  error.set_message(std::string(kCompactedMessage));
  error.set_have(floor);
  error.set_want(from);
  return error;
}

// One thread passes the requests on, and another one the replies. Each held message gets a thread
// of its own, because both may overtake each other.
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
    client_has_left_ = true;
    held_requests_.clear();
    // A node drops the queued writes of a closed connection.
    std::unique_lock lock(mutex_);
    WaitFor(write_ended_, lock, std::chrono::seconds(1), [this] { return open_writes_ == 0; });
    link_.Break();
  }

 private:
  struct Pending {
    ActiveCall call{};
    wire::Command command{};
    WriteCall write{};  // a watch uses only its text
    bool is_weak = false;
    std::optional<PastState> state{};
    std::shared_ptr<void> delay{};  // see NativeRuns::Delay()
  };

  void Track(std::uint64_t id, Pending pending) {
    const std::lock_guard lock(mutex_);
    pending_[id] = std::move(pending);
  }

  void CountOpenWrites(int change) {
    const std::lock_guard lock(mutex_);
    open_writes_ += change;
    write_ended_.notify_one();
  }

  // Runs `deliver`, which returns false to break the connection.
  template <typename Deliver>
  bool RunOrHold(bool is_held, std::list<std::future<void>>& threads, Deliver deliver) {
    if (!is_held) return deliver();
    threads.remove_if([](const std::future<void>& thread) {
      return thread.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
    });
    threads.push_back(std::async(std::launch::async, [this, run = std::move(deliver)]() mutable {
      if (!run()) link_.client().Break();
    }));
    return true;
  }

  // A read that was dropped after its deadline leaves the connection open.
  bool Forward(const Frame& frame, std::string_view bytes, Pending pending) {
    const bool breaks = pending.call.NeverReachesTheClient();
    const bool is_held = pending.call.IsHeld();
    if (breaks) link_.client().Break();
    auto deliver =
        [this,
         head = Frame{.type = frame.type, .request_id = frame.request_id, .header = {}, .body = {}},
         copy = std::string(bytes), request = std::move(pending)]() mutable {
          const std::shared_ptr<void> delay = std::move(request.delay);
          if (!injector_.AwaitDelivery(request.call))
            return Pass(ErrorFrame(head, ErrorOfDropped(request.call.error())));
          if (head.type == FrameType::kWrite) CountOpenWrites(1);
          Track(head.request_id, std::move(request));
          return node_.Send(copy);
        };
    return RunOrHold(is_held, held_requests_, std::move(deliver)) && !breaks;
  }

  bool OnRequest(const Frame& frame, std::string_view bytes) {
    switch (frame.type) {
      case FrameType::kHello: {
        const auto hello = Decode<wire::HelloRequest>(frame.header);
        const std::string& name = hello.client();
        client_ =
            Printable(name.substr(0, name.find(' ')), 24) + " " + std::to_string(link_.number());
        return node_.Send(bytes);
      }
      case FrameType::kWrite:
        return OnWrite(frame, bytes);
      case FrameType::kGet:
        return OnRead(frame, bytes, Decode<wire::GetRequest>(frame.header),
                      {.text = TextOfKeys(client_, "get", {std::string(frame.body)}),
                       .range = RangeOfKey(frame.body)});
      case FrameType::kMultiGet:
        return OnMultiGet(frame, bytes);
      case FrameType::kScan:
        return OnScan(frame, bytes);
      case FrameType::kWatch:
        return OnWatch(frame, bytes);
      case FrameType::kHistory: {
        const auto request = Decode<wire::HistoryRequest>(frame.header);
        return OnOtherRead(frame, bytes, request.header(),
                           {client_, "history", request.key(),
                            FlagText(ShowKey(request.key()), !request.key().empty())});
      }
      case FrameType::kLeases: {
        const auto request = Decode<wire::LeaseRequest>(frame.header);
        return OnOtherRead(frame, bytes, request.header(),
                           {client_, "read lease", "", NumberText("ID", request.id())});
      }
      default:
        return node_.Send(bytes);
    }
  }

  bool OnWrite(const Frame& frame, std::string_view bytes) {
    Pending pending;
    pending.command = Decode<wire::Command>(frame.body);
    pending.write = DescribeCommand(pending.command, client_);
    if (HasFormOfRelease(pending.command) && injector_.IsNativeLock(pending.write.text.key)) {
      pending.write.role = WriteCall::Role::kAuxiliary;
      pending.write.text.operation = "unlock";
      pending.write.text.is_library = true;
    }
    pending.write.timeout =
        std::chrono::milliseconds(Decode<wire::RequestHeader>(frame.header).deadline_ms());
    pending.write.source_port = link_.client().PeerPort();
    const RequestFacts& facts = pending.write.text.facts;
    if (!runs_.Admit(frame.flags, facts)) {
      return Pass(ErrorFrame(frame, ErrorOfDropped(ImitatedError::kNoLeader)));
    }
    pending.call = injector_.BeginWrite(pending.write);
    if (pending.call.error() == ImitatedError::kNoLeader) runs_.Stop(frame.flags);
    // The pause of one write stands for a thread that has not made its call yet, so other writes
    // pass it. The writes of a stopped sender keep their order.
    if (pending.call.IsSlow() || pending.call.is_stopped)
      pending.delay = runs_.Delay(frame.flags, facts);
    return Forward(frame, bytes, std::move(pending));
  }

  bool OnWatch(const Frame& frame, std::string_view bytes) {
    const auto watch = Decode<wire::WatchRequest>(frame.header);
    if (IsLockInternal(watch.first()) || IsLockInternal(watch.last())) return node_.Send(bytes);
    Pending pending;
    pending.write.text = TextOfWatch(client_, watch);
    pending.write.text.is_notable = watched_.insert(watch.first()).second || !watch.has_from();
    const std::uint64_t floor = injector_.CompactedThrough(pending.write.text);
    if (watch.has_from() && watch.from().index() + 1 < floor) {
      const wire::Error error = CompactedError(watch.from().index(), floor);
      injector_.Note(StartOfWatch(pending.write.text), AnswerOfError(error));
      watched_.erase(watch.first());
      return Pass(ErrorFrame(frame, error));
    }
    pending.call = injector_.BeginWatch(pending.write.text);
    return Forward(frame, bytes, std::move(pending));
  }

  // A read that cannot be made stale.
  bool OnOtherRead(const Frame& frame, std::string_view bytes, const wire::RequestHeader& header,
                   CallText text, std::optional<PastState> state = std::nullopt) {
    Pending pending;
    pending.state = state;
    injector_.BeginRead(
        {.text = std::move(text), .timeout = std::chrono::milliseconds(header.deadline_ms())},
        endpoint_, pending.call);
    return Forward(frame, bytes, std::move(pending));
  }

  bool OnMultiGet(const Frame& frame, std::string_view bytes) {
    auto request = Decode<wire::MultiGetRequest>(frame.header);
    std::vector<std::string> keys(request.keys().begin(), request.keys().end());
    if (keys.empty() || std::ranges::any_of(keys, IsLockInternal)) return node_.Send(bytes);
    const auto [first, last] = std::ranges::minmax(keys);
    return OnRead(frame, bytes, std::move(request),
                  {.text = TextOfKeys(client_, "multi-get", keys),
                   .range = {first, last + '\0'},
                   .keys = keys});
  }

  // The later pages of a scan have the state of the first.
  bool OnScan(const Frame& frame, std::string_view bytes) {
    auto request = Decode<wire::ScanRequest>(frame.header);
    if (request.close()) return node_.Send(bytes);
    if (request.cursor() != 0) {
      std::unique_lock lock(mutex_);
      const auto scan = cursors_.extract(request.cursor());
      lock.unlock();
      CallText text{client_, "continue scan"};
      text.facts.read.MarkPartial();
      return OnOtherRead(frame, bytes, request.header(), std::move(text),
                         scan ? std::optional(scan.mapped()) : std::nullopt);
    }
    if (IsLockInternal(request.last())) return node_.Send(bytes);
    ReadCall read{.text = TextOfScan(client_, request), .range = {request.first(), request.last()}};
    return OnRead(frame, bytes, std::move(request), std::move(read));
  }

  template <typename Request>
  bool OnRead(const Frame& frame, std::string_view bytes, Request request, ReadCall read) {
    DescribeLevel(wire::FreshnessOf(request), injector_.treats_strong_reads_as_weak(), read);
    read.timeout = std::chrono::milliseconds(request.header().deadline_ms());
    Pending pending;
    pending.is_weak = read.is_weak;
    const std::optional<PastState> state = pending.state =
        injector_.BeginRead(read, endpoint_, pending.call);
    if (!state) return Forward(frame, bytes, std::move(pending));
    // The node still checks that the token is from this cluster.
    wire::Token as_of = request.freshness().token();
    as_of.clear_term();
    as_of.set_index(state->index);
    request.clear_freshness();
    *request.mutable_freshness()->mutable_as_of() = as_of;
    return Forward(frame, WithHeader(frame, request), std::move(pending));
  }

  bool OnReply(const Frame& frame, std::string_view bytes) {
    std::unique_lock lock(mutex_);
    const auto pending = pending_.extract(frame.request_id);
    lock.unlock();
    if (!pending) return Pass(bytes);
    auto header = Decode<wire::ReplyHeader>(frame.header);
    const Pending& request = pending.mapped();
    if (frame.type == FrameType::kWatch) {
      if (header.has_error()) injector_.Note(request.write.text, AnswerOfError(header.error()));
      return OnWatchReply(frame, bytes, request.write.text);
    }
    if (client_has_left_) injector_.NoteLost(request.call);
    if (frame.type != FrameType::kWrite) return OnReadReply(frame, header, request);
    const WriteOutcome outcome = DescribeWriteReply(request.command, header, frame.body);
    const bool replies = injector_.EndWrite(request.call, request.write, outcome);
    CountOpenWrites(-1);
    return replies && PassReply(request.call, bytes);
  }

  // The client may be gone while the reply to its late write is still to come.
  bool Pass(std::string_view bytes) {
    link_.client().Send(bytes);
    return true;
  }

  bool PassReply(const ActiveCall& call, std::string_view bytes) {
    if (!call.IsReplyHeld()) return Pass(bytes);
    return RunOrHold(/*is_held=*/true, held_replies_, [this, call, copy = std::string(bytes)] {
      injector_.AwaitReply(call);
      if (client_has_left_) injector_.NoteLost(call);
      return Pass(copy);
    });
  }

  bool OnReadReply(const Frame& frame, wire::ReplyHeader& header, const Pending& request) {
    injector_.SetResult(request.call, AnswerOfRead(frame.type, header, frame.body));
    if (request.state && !header.has_error()) {
      ImitateFollower(*request.state, *header.mutable_certificate());
      const bool is_scan = frame.type == FrameType::kScan;
      const std::uint64_t cursor = is_scan ? Decode<wire::ScanPage>(frame.body).cursor() : 0;
      const std::lock_guard lock(mutex_);
      if (cursor != 0) cursors_[cursor] = *request.state;
    } else if (request.is_weak) {
      injector_.OnServed(endpoint_, header.certificate().applied_index());
    }
    return PassReply(request.call, WithHeader(frame, header));
  }

  bool OnWatchReply(const Frame& frame, std::string_view bytes, const CallText& text) {
    const auto page = Decode<wire::WatchPage>(frame.body);
    if (page.changes().empty()) return Pass(bytes);
    ActiveCall event = injector_.BeginWatchEvent(text, AnswerOfWatch(page));
    return RunOrHold(event.IsHeld(), held_replies_,
                     [this, event, copy = std::string(bytes)]() mutable {
                       return injector_.AwaitDelivery(event) && Pass(copy);
                     });
  }

  Link& link_;
  Socket& node_;
  Injector& injector_;
  const int endpoint_;
  std::string client_;  // only the thread of the requests uses these three
  NativeRuns runs_;
  std::set<std::string> watched_;  // A trace omits the requests for their further pages.
  std::atomic<bool> client_has_left_ = false;
  std::mutex mutex_;
  std::condition_variable write_ended_;
  int open_writes_ = 0;
  std::map<std::uint64_t, Pending> pending_;
  std::map<std::uint64_t, PastState> cursors_;
  std::list<std::future<void>> held_requests_;  // each of the two threads uses only its own list
  std::list<std::future<void>> held_replies_;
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
