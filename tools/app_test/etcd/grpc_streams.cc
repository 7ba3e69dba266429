#include "tools/app_test/etcd/grpc_streams.h"

#include <future>
#include <map>
#include <utility>

#include "tools/app_test/task_queue.h"

namespace quorate::tools::app_test {
namespace {

// Passes on the responses of one stream.
class WatchResponses {
 public:
  explicit WatchResponses(GrpcCall& call) : call_(call) {}

  void Add(const EtcdMessage& message) {
    const pb::WatchResponse response = DecodeWatchResponse(call_.method(), message.protobuf);
    const std::int64_t id = response.watch_id();
    Batch& batch = incomplete_[id];
    batch.bytes += message.bytes;
    batch.response.MergeFrom(response);
    if (response.fragment()) return;
    // A progress report without an ID covers all watches. Confirmations must keep their order.
    if (id < 0) held_.clear();
    if (response.created()) held_.erase(id);
    Pass(id, incomplete_.extract(id).mapped());
  }

 private:
  // A response with all of its fragments.
  struct Batch {
    std::string bytes;
    pb::WatchResponse response;
  };

  void Pass(std::int64_t id, const Batch& batch) {
    if (const auto queue = held_.find(id); queue != held_.end() && queue->second.IsBusy()) {
      return queue->second.Add([this, batch] { Deliver(batch, Begin(batch)); });
    }
    const faults::ActiveCall event = Begin(batch);
    if (!event.IsHeld()) return Deliver(batch, event);
    held_[id].Add([this, batch, event] { Deliver(batch, event); });
  }

  faults::ActiveCall Begin(const Batch& batch) const {
    if (call_.has_failed()) return {};
    const pb::WatchResponse& response = batch.response;
    faults::CallText text{.client = call_.connection().client_name,
                          .operation = call_.method(),
                          .port = faults::Port::kEtcd};
    if (call_.method() == "Watch") text.detail = "ID " + std::to_string(response.watch_id());
    if (response.events().empty()) {
      call_.injector().Note(text, AnswerOfEtcdWatch(response));
      return {};
    }
    text.key = response.events(0).kv().key();
    return call_.injector().BeginWatchEvent(text, AnswerOfEtcdWatch(response));
  }

  void Deliver(const Batch& batch, faults::ActiveCall event) const {
    if (!call_.Admit(event) || call_.has_failed()) return;
    call_.NoteResponse(batch.bytes);
    call_.client().Send(batch.bytes);
  }

  GrpcCall& call_;
  std::map<std::int64_t, Batch> incomplete_;
  std::map<std::int64_t, TaskQueue> held_;  // removing a queue waits for its responses
};

void PassWatchResponses(GrpcCall& call, Http2Stream& node) {
  WatchResponses responses(call);
  std::string unread;
  while (node.Receive(unread)) {
    std::string_view rest = unread;
    while (const auto message = call.encoding().TakeResponse(rest)) responses.Add(*message);
    unread.erase(0, unread.size() - rest.size());
  }
  if (node.trailers()) responses.Add({.bytes = unread});  // an error in JSON may lack a line end
}

void PassBytes(GrpcCall& call, Http2Stream& node) {
  for (std::string bytes; node.Receive(bytes); bytes.clear()) call.client().Send(bytes);
}

// Clients match confirmations by their order, so a slow request also holds the later ones.
void PassRequests(GrpcCall& call, Http2Stream& node) {
  while (const std::optional<EtcdMessage> request = call.NextRequest()) {
    if (const auto watch = DescribeEtcdWatch(call.Describe(*request))) {
      faults::ActiveCall start = call.injector().BeginWatch(*watch);
      if (!call.Admit(start)) return;
    }
    node.Send(request->bytes);
  }
  if (call.client().trailers()) node.End();
}

void RelayBothWays(GrpcCall& call, void (*pass_responses)(GrpcCall&, Http2Stream&)) {
  const Http2Peer::StreamPtr node = call.connection().node.Request(call.headers());
  call.client().OnClosed([node] { node->Reset(); });
  const auto requests = std::async(std::launch::async, [&] { PassRequests(call, *node); });
  if (const auto headers = node->AwaitHeaders()) call.client().BeginResponse(*headers);
  pass_responses(call, *node);
  call.Finish(node->trailers());
}

// Each keep-alive is a call of its own at the node, so a paused lease does not stop the renewal of
// others. The responses keep the order of the requests, as the API promises.
class KeepAlives {
 public:
  explicit KeepAlives(GrpcCall& call) : call_(call) {}

  void Add(const faults::WriteCall& write, const std::string& request) {
    const auto active = std::make_shared<faults::ActiveCall>(call_.injector().BeginWrite(write));
    const bool is_held = active->IsHeld();
    const auto forward = [this, active, request] {
      return call_.Admit(*active) ? call_.Forward(call_.headers(), request) : nullptr;
    };
    const auto node =
        std::async(is_held ? std::launch::async : std::launch::deferred, forward).share();
    if (!is_held) node.wait();
    replies_.Add([this, active, write, node] {
      if (node.get() != nullptr) Reply(*active, write, GrpcResponse::ReceiveFrom(*node.get()));
    });
  }

  // An empty call shows how the node ends a stream in this encoding.
  void Finish() {
    replies_.AwaitIdle();
    if (!call_.client().trailers()) return;
    const GrpcResponse ending = GrpcResponse::ReceiveFrom(*call_.Forward(call_.headers(), ""));
    call_.Reply(ending);
    call_.Finish(ending.trailers);
  }

 private:
  void Reply(const faults::ActiveCall& active, const faults::WriteCall& write,
             const GrpcResponse& response) {
    const faults::WriteOutcome outcome = call_.NoteOutcome(active, response);
    if (!call_.injector().EndWrite(active, write, outcome)) call_.Fail();
    if (call_.has_failed()) return;
    call_.AwaitReply(active);
    call_.Reply(response);
    if (!outcome.executed) call_.Finish(response.trailers);
  }

  GrpcCall& call_;
  TaskQueue replies_;
};

}  // namespace

void RelayWatches(GrpcCall& call) {
  RelayBothWays(call, PassWatchResponses);
}

void RelayKeepAlives(GrpcCall& call) {
  KeepAlives keep_alives(call);
  while (const std::optional<EtcdMessage> request = call.NextRequest()) {
    if (const auto write = DescribeEtcdWrite(call.Describe(*request))) {
      keep_alives.Add(*write, request->bytes);
    }
  }
  keep_alives.Finish();
}

void RelayUnchanged(GrpcCall& call) {
  RelayBothWays(call, PassBytes);
}

}  // namespace quorate::tools::app_test
