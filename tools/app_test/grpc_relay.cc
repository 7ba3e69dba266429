#include "tools/app_test/grpc_relay.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <future>
#include <map>
#include <utility>

#include "client/proto/field_cursor.h"
#include "tools/app_test/etcd_calls.h"
#include "tools/app_test/http2_frames.h"

namespace quorate::tools::app_test {
namespace {

using faults::FaultKind;

// Every response begins with its header, so a truncated one still has it.
std::string_view ResponseHeaderOf(std::string_view response) {
  wire::FieldCursor cursor(response);
  return cursor.Next() && cursor.tag() == wire::BytesTag(1) ? cursor.bytes() : std::string_view();
}

// Reads as much of a message as there is.
template <typename Message>
Message DecodeStart(std::string_view bytes) {
  Message message;
  static_cast<void>(message.ParsePartialFromArray(bytes.data(), static_cast<int>(bytes.size())));
  return message;
}

// Lowers the revision in `header`, which lies in `payload`. The number keeps its size, because flow
// control counts the bytes.
void LowerRevision(std::string& payload, std::string_view header, std::uint64_t revision) {
  pb::ResponseHeader only;
  only.set_revision(DecodeStart<pb::ResponseHeader>(header).revision());
  const std::string field = only.SerializeAsString();
  const std::size_t at = header.rfind(field);
  if (field.empty() || at == std::string_view::npos) return;
  char* const bytes = payload.data() + (header.data() - payload.data()) + at;
  for (std::size_t i = 1; i < field.size(); ++i, revision >>= 7) {
    bytes[i] = static_cast<char>((revision & 0x7f) | (i + 1 < field.size() ? 0x80 : 0));
  }
}

// One thread passes the requests on, and another one the responses.
class GrpcConnection {
 public:
  GrpcConnection(faults::Link& link, faults::Socket& node, faults::Injector& injector, int endpoint,
                 const std::function<void()>& on_call)
      : link_(link), node_(node), injector_(injector), endpoint_(endpoint), on_call_(on_call) {}

  void Run(std::string received) {
    const auto responses = std::async(std::launch::async, [this] {
      ForEachHttp2Frame(node_, "", [this](Http2Frame& frame) { return OnResponseFrame(frame); });
      link_.Break();
    });
    ForEachHttp2Frame(link_.client(), std::move(received),
                      [this](Http2Frame& frame) { return OnRequestFrame(frame); });
    // A node cancels the calls of a closed connection.
    std::unique_lock lock(mutex_);
    write_ended_.wait_for(lock, std::chrono::seconds(1), [this] {
      return std::ranges::none_of(
          calls_, [](const auto& call) { return call.second.active.fault.has_value(); });
    });
    link_.Break();
  }

 private:
  struct Request {
    std::string method;
    MessageFinder messages{};
  };
  struct Call {
    std::string method;
    faults::ActiveCall active{};
    std::optional<faults::WriteCall> write{};
    std::optional<faults::PastState> state{};
  };

  std::string ClientName() const {
    return "etcd " + std::to_string(endpoint_ % 10 + 1) + "." + std::to_string(link_.number());
  }

  void Track(std::uint32_t stream, Call call) {
    const std::lock_guard lock(mutex_);
    calls_[stream] = std::move(call);
  }

  std::optional<Call> Untrack(std::uint32_t stream, bool is_last) {
    const std::lock_guard lock(mutex_);
    const auto found = calls_.find(stream);
    if (found == calls_.end()) return std::nullopt;
    Call call = found->second;
    if (is_last || call.method != "Watch") calls_.erase(found);
    write_ended_.notify_one();
    return call;
  }

  bool OnRequestFrame(Http2Frame& frame) {
    if (frame.type == NGHTTP2_HEADERS || frame.type == NGHTTP2_CONTINUATION) {
      const std::string path = paths_.Add(frame);
      if (!path.empty()) requests_[frame.stream] = {path.substr(path.rfind('/') + 1)};
      if (path.ends_with("/Watch")) Track(frame.stream, {"Watch"});
    }
    bool continues = true;
    if (const auto request = requests_.find(frame.stream); request != requests_.end()) {
      const bool is_data = frame.type == NGHTTP2_DATA;
      if (is_data && !OnRequestData(frame, request->second, continues)) return false;
      if (frame.type == NGHTTP2_RST_STREAM ||
          (is_data && (frame.flags & NGHTTP2_FLAG_END_STREAM) != 0)) {
        requests_.erase(request);
      }
    }
    return node_.Send(frame.Encode()) && continues;
  }

  // Returns false if the frame is lost. A message that needs several frames gets no fault.
  bool OnRequestData(Http2Frame& frame, Request& request, bool& continues) {
    for (const MessageFinder::Message& message : request.messages.Add(frame)) {
      if (!message.is_whole) continue;
      if (request.method == "Range") {
        OnRange(frame, message.bytes);
        return true;
      }
      Call call{request.method};
      call.write = DescribeEtcdWrite(ClientName(), request.method, message.bytes);
      if (!call.write) continue;
      const bool is_keep_alive = call.write->role == faults::WriteCall::Role::kKeepAlive;
      if (!is_keep_alive) on_call_();
      call.active = injector_.BeginWrite(*call.write);
      if (is_keep_alive) continue;
      continues = !call.active.NeverReachesTheClient();
      if (!continues) link_.client().Break();
      if (!continues) frame.flags |= NGHTTP2_FLAG_END_STREAM;
      if (!injector_.AwaitDelivery(call.active)) return false;
      Track(frame.stream, std::move(call));
    }
    return true;
  }

  // A later field overrides an earlier one, so the revision is appended.
  void OnRange(Http2Frame& frame, std::string_view message) {
    on_call_();
    faults::ReadCall read = DescribeEtcdRange(ClientName(), DecodeStart<pb::RangeRequest>(message));
    read.is_weak = read.is_weak && frame.payload.size() == kGrpcPrefixBytes + message.size();
    Call call{"Range"};
    call.state = injector_.BeginRead(read, endpoint_, call.active);
    if (call.state) {
      pb::RangeRequest past;
      past.set_revision(static_cast<std::int64_t>(call.state->index));
      const std::string changed = std::string(message) + past.SerializeAsString();
      added_bytes_ += changed.size() - message.size();
      frame.payload = BigEndian(0, 1) + BigEndian(changed.size(), 4) + changed;
    }
    Track(frame.stream, std::move(call));
  }

  bool OnResponseFrame(Http2Frame& frame) {
    if (frame.type == NGHTTP2_DATA) {
      for (const MessageFinder::Message& message : responses_[frame.stream].Add(frame)) {
        if (!OnResponse(frame, message.bytes, /*is_last=*/false)) return false;
      }
    } else if (frame.type == NGHTTP2_RST_STREAM ||
               (frame.type == NGHTTP2_HEADERS && (frame.flags & NGHTTP2_FLAG_END_STREAM) != 0)) {
      responses_.erase(frame.stream);
      if (!OnResponse(frame, "", /*is_last=*/true)) return false;
    } else if (frame.type == NGHTTP2_WINDOW_UPDATE && frame.stream == 0) {
      // The client must not get credit for the bytes that the relay has added.
      const std::size_t credit = std::max<std::size_t>(LoadBigEndian(frame.payload), 1);
      const std::size_t withheld = std::min(credit - 1, added_bytes_.load());
      added_bytes_ -= withheld;
      frame.payload = BigEndian(credit - withheld, 4);
    }
    link_.client().Send(frame.Encode());  // The client of a late write is gone.
    return true;
  }

  // Returns false to break the connection. An empty message stands for the end of the call.
  bool OnResponse(Http2Frame& frame, std::string_view message, bool is_last) {
    const std::optional<Call> call = Untrack(frame.stream, is_last);
    const std::string_view header = ResponseHeaderOf(message);
    if (call && call->state) LowerRevision(frame.payload, header, call->state->index);
    const auto revision =
        static_cast<std::uint64_t>(DecodeStart<pb::ResponseHeader>(header).revision());
    injector_.OnServed(endpoint_, revision);
    if (!call) return true;
    if (call->write) {
      const bool succeeded =
          call->method != "Txn" || DecodeStart<pb::TxnResponse>(message).succeeded();
      return injector_.EndWrite(call->active, *call->write,
                                DescribeEtcdOutcome(revision, succeeded));
    }
    if (call->method == "Watch") return OnWatchResponse(DecodeStart<pb::WatchResponse>(message));
    const auto range = DecodeStart<pb::RangeResponse>(message);
    const auto value =
        range.kvs().empty() ? std::nullopt : std::optional<std::string_view>(range.kvs(0).value());
    injector_.SetResult(call->active, DescribeEtcdResult(revision, value));
    return true;
  }

  bool OnWatchResponse(const pb::WatchResponse& response) {
    if (response.events().empty()) return true;
    const pb::KeyValue& first = response.events(0).kv();
    const faults::ActiveCall event =
        injector_.BeginWatchEvent({ClientName(), "Watch", first.key()},
                                  "changed at index " + std::to_string(first.mod_revision()));
    if (event.Has(FaultKind::kDelayedWatch)) injector_.AwaitWatchDelay();
    return !event.Has(FaultKind::kBrokenWatch);
  }

  faults::Link& link_;
  faults::Socket& node_;
  faults::Injector& injector_;
  const int endpoint_;
  const std::function<void()>& on_call_;
  PathDecoder paths_;  // the thread of the requests uses these two
  std::map<std::uint32_t, Request> requests_;
  std::map<std::uint32_t, MessageFinder> responses_;  // the other thread uses it
  std::atomic<std::size_t> added_bytes_ = 0;
  std::mutex mutex_;
  std::condition_variable write_ended_;
  std::map<std::uint32_t, Call> calls_;
};

}  // namespace

void RelayGrpc(faults::Link& link, std::string received, faults::Injector& injector, int endpoint,
               const std::function<void()>& on_call) {
  while (received.size() < kHttp2Preface.size() && link.client().Receive(received)) continue;
  if (!received.starts_with(kHttp2Preface)) return link.PassThrough(received);
  faults::Socket* const node = link.Dial();
  if (node == nullptr || !node->Send(kHttp2Preface)) return;
  GrpcConnection(link, *node, injector, endpoint, on_call)
      .Run(received.substr(kHttp2Preface.size()));
}

}  // namespace quorate::tools::app_test
