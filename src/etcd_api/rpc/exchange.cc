#include "src/etcd_api/rpc/exchange.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "client/call/cancellation.h"
#include "src/gateway/access/access_rules.h"
#include "src/gateway/message/replies.h"

namespace quorate::etcd_api {
namespace {

constexpr std::chrono::milliseconds kMaxNativeTimeout{7'000};  // etcd's default request timeout
// The client library retries some rejections until its timeout. That must pass before the caller's
// deadline, or the caller would never learn the cause.
constexpr std::chrono::milliseconds kMaxReplyMargin{250};

// The headers of gateway::AddHeaders(), in the lower case that HTTP/2 requires.
constexpr std::array<std::string_view, 10> kCertificateMetadata = {
    "quorate-term",  "quorate-node",        "quorate-applied-index", "quorate-age-ms",
    "quorate-lag",   "quorate-basis",       "quorate-fresh-index",   "quorate-waited-ms",
    "quorate-token", "quorate-keys-current"};

// Zero would select the client's default.
std::chrono::milliseconds UsableTimeOf(const Call& call) {
  const auto deadline = call.deadline();
  if (!deadline) return kMaxNativeTimeout;
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(*deadline - Call::Clock::now());
  return std::max(left - std::min(left / 10, kMaxReplyMargin), std::chrono::milliseconds(1));
}

}  // namespace

// A write with a long deadline keeps the time for a whole native call, so that its outcome is
// known.
CallPermit::Clock::time_point CallPermit::WaitDeadline() const {
  const std::chrono::milliseconds time = UsableTimeOf(call_);
  if (!plan().demand.writes) return Clock::now() + time;
  return Clock::now() + std::max(std::min(time, kMaxNativeTimeout), time - kMaxNativeTimeout);
}

void CallPermit::Reject(Rejection rejection) {
  LeaveLane();
  if (rejection != Rejection::kNoTurn) return call_.Finish(NoMemoryStatus());
  call_.Finish(EtcdError(Code::kResourceExhausted, "too many requests",
                         "the call waited too long behind others of its kind. Send fewer at "
                         "once, and read their responses"));
}

bool CallPermit::EndIfAbandoned() {
  if (!call_.ended()) return false;
  LeaveLane();
  return true;
}

std::chrono::milliseconds Exchange::Timeout() const {
  return std::min(UsableTimeOf(*call), kMaxNativeTimeout);
}

void Exchange::Repeat(std::size_t bytes, std::function<void()> next) const {
  permit.Repeat(call->MemoryToSend(std::min(bytes, MaxResponseBytes())), std::move(next));
}

// With half as much again, all attempts together read three times the response. The largest
// responses take smaller steps, because that much more memory may never be free.
std::size_t Exchange::WithRoomToGrow(std::size_t bytes) const {
  return std::max(gateway::Permit::WithMargin(bytes),
                  std::min(bytes + bytes / 2, MaxResponseBytes() / 2));
}

void Exchange::StopAttempts() const {
  internal::StopAttempts(cancellation);
}

void Exchange::SetLatestHeader(std::uint64_t revision, pb::ResponseHeader& header) const {
  SetHeader(std::max(revision, node.reported.revision()), header);
}

void Exchange::SetHeader(std::uint64_t revision, pb::ResponseHeader& header) const {
  node.reported.Record(revision);
  header.set_cluster_id(node.cluster_id);
  header.set_member_id(node.id);
  header.set_revision(static_cast<std::int64_t>(revision));
  header.set_raft_term(node.term());
}

void Exchange::AddCertificate(const Certificate& certificate, const Token& token) const {
  if (!requested_level) return;
  HttpReply reply;
  gateway::AddHeaders(reply, certificate, token);
  for (auto& [name, value] : reply.headers) {
    const auto lower = std::ranges::find(kCertificateMetadata, ToLowerCase(name));
    if (lower != kCertificateMetadata.end()) call->AddHeader(*lower, std::move(value));
  }
}

std::size_t Exchange::MaxResponseBytes() const {
  return std::min(kMaxResponseMessageBytes, call->memory()->BudgetFor(memory::Budget::kResponse));
}

Status Exchange::ResponseTooLargeStatus() const {
  const std::size_t limit = MaxResponseBytes();
  const bool by_memory = limit < kMaxResponseMessageBytes;
  return OwnError(Code::kResourceExhausted,
                  "the response would exceed " + std::to_string(limit >> 20) + " MiB" +
                      (by_memory ? ", the most that this node's --memory allows" : "") +
                      ": set a limit, and read the range in pages");
}

void Exchange::Send(const google::protobuf::MessageLite& response) const {
  call->Send({response.SerializeAsString(), permit.TakeReservation()});
}

void Exchange::Reply(const google::protobuf::MessageLite& response) const {
  if (call->ended()) return permit.LeaveLane();
  std::string message = response.SerializeAsString();
  permit.LeaveLane(message.size());
  call->Send({std::move(message), permit.TakeReservation()});
  call->Finish({});
}

void Exchange::Reply(Pieces response) const {
  permit.LeaveLane(SizeOf(response));
  call->SendPieces({std::move(response), permit.TakeReservation()});
  call->Finish({});
}

void Exchange::Fail(const Status& status) const {
  permit.LeaveLane();
  call->Finish(status);
}

void Exchange::Fail(const Error& error) const {
  if (error.code == ErrorCode::kLeaseNotFound || error.code == ErrorCode::kKeyNotFound) {
    node.reported.RecordCurrentState();
  }
  const bool denied = error.code == ErrorCode::kDenied && !error.maybe_applied();
  if (!denied || !error.unauthenticated()) return Fail(ToStatus(error));
  const HttpRequest& request = call->request();
  if (user->on_denied) user->on_denied(request.remote_address);
  if (gateway::HasBasicAuthorization(request)) return Fail(WrongPasswordStatus(ToString(error)));
  // As in etcd, a certificate identifies its holder even if no user has that name.
  if (!request.user.empty() && error.cause == ErrorCause::kAuthenticationRequired) {
    return Fail(EtcdError(Code::kPermissionDenied, "permission denied", ToString(error)));
  }
  Fail(ToStatus(error));
}

}  // namespace quorate::etcd_api
