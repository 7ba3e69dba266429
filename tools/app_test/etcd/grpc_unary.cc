#include "tools/app_test/etcd/grpc_unary.h"

#include <utility>

#include "src/etcd_api/rpc/grpc_timeout.h"
#include "tools/app_test/etcd/etcd_past_read.h"

namespace quorate::tools::app_test {
namespace {

// A client may open a stream long before it sends the request, which must not stop later calls.
constexpr std::chrono::milliseconds kMaxWaitForRequest{200};
// A write gets this long to take effect after its client has left. A waiter for a lock gets it only
// if it was held, and otherwise leaves the queue at once.
constexpr std::chrono::milliseconds kTimeForAbandonedWrite{1000};

// etcd's Go client repeats a read until its deadline, so a shorter failure would stay hidden.
std::chrono::microseconds TimeOfRetries(const Http2Fields& headers) {
  const auto timeout = etcd_api::ParseGrpcTimeout(headers.Header("grpc-timeout"));
  if (!timeout || headers.Header("user-agent").find("grpc-go") == std::string::npos) return {};
  return std::chrono::ceil<std::chrono::microseconds>(*timeout);
}

class UnaryRelay {
 public:
  UnaryRelay(GrpcCall& call, Turn& turn, EtcdMessage request)
      : call_(call), turn_(turn), request_(std::move(request)) {}

  // An incomplete response fails the call.
  GrpcResponse Run() {
    const EtcdRequest request = call_.Describe(request_);
    if (const auto write = DescribeEtcdWrite(request)) return Write(*write);
    if (const auto read = DescribeEtcdRead(request, level_)) return Read(*read);
    GrpcResponse response = Exchange(call_.headers());
    call_.NoteResponse(response.body);
    return response;
  }

 private:
  GrpcResponse Write(faults::WriteCall write) {
    write.source_port = call_.connection().source_port;
    faults::ActiveCall active = call_.injector().BeginWrite(write);
    const bool may_wait = call_.method() == "Lock" || call_.method() == "Campaign";
    const auto grace =
        may_wait && !active.IsHeld() ? std::chrono::milliseconds(0) : kTimeForAbandonedWrite;
    if (!Admit(active)) return {};
    GrpcResponse response = Exchange(call_.headers(), grace);
    const faults::WriteOutcome outcome = call_.NoteOutcome(active, response);
    if (!call_.injector().EndWrite(active, write, outcome)) {
      call_.Fail(active);
      return {};
    }
    call_.AwaitReply(active);
    return response;
  }

  GrpcResponse Read(faults::ReadCall read) {
    read.timeout = TimeOfRetries(call_.headers());
    faults::ActiveCall active;
    const auto state = call_.injector().BeginRead(read, call_.connection().endpoint, active);
    if (!Admit(active)) return {};
    GrpcResponse response = state ? ReadPast(*state) : Exchange(call_.headers());
    if (!response.trailers) return {};
    call_.injector().SetResult(active, call_.NoteOutcome(active, response).answer);
    call_.AwaitReply(active);
    return response;
  }

  // After an error, such as a compaction of the state, the node answers the original request.
  GrpcResponse ReadPast(const faults::PastState& state) {
    Http2Fields headers = call_.headers();
    RequestPastState(state, headers);
    GrpcResponse response = Exchange(headers);
    if (RevisionOfResponse(call_.method(), call_.encoding().MergeResponses(response.body)) == 0) {
      return Exchange(call_.headers());
    }
    PresentAsCurrent(state, call_.encoding(), level_, response);
    return response;
  }

  bool Admit(faults::ActiveCall& active) {
    if (active.IsHeld()) turn_.End();
    return call_.Admit(active);
  }

  // The node's call is cancelled `grace` after the client's.
  GrpcResponse Exchange(const Http2Fields& headers, std::chrono::milliseconds grace = {}) {
    const Http2Peer::StreamPtr node = call_.Forward(headers, request_.bytes);
    turn_.End();
    call_.client().OnClosed([node, grace] { node->LimitWaiting(grace); });
    return GrpcResponse::ReceiveFrom(*node);
  }

  GrpcCall& call_;
  Turn& turn_;
  const EtcdMessage request_;
  const std::string level_ = RequestedLevel(call_.headers());
};

}  // namespace

void Turn::Await() const {
  if (previous.valid()) previous.wait();
}

void RelayUnary(GrpcCall& call, Turn& turn) {
  const bool has_arrived = call.client().AwaitEnd(kMaxWaitForRequest);
  turn.Await();
  if (!has_arrived) turn.End();
  std::optional<EtcdMessage> request = call.NextRequest();
  if (!request && !call.client().trailers()) return;
  const GrpcResponse response =
      UnaryRelay(call, turn, std::move(request).value_or(EtcdMessage())).Run();
  if (response.trailers) call.Reply(response);
  call.Finish(response.trailers);
}

}  // namespace quorate::tools::app_test
