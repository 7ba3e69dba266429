#include "src/etcd_api/rpc/exchange.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "client/call/cancellation.h"
#include "src/http_api/access_rules.h"
#include "src/http_api/replies.h"

namespace quorate::etcd_api {
namespace {

constexpr std::chrono::milliseconds kMaxNativeTimeout{7'000};  // etcd's default request timeout
// The client library retries some rejections until its timeout. That must pass before the caller's
// deadline, or the caller would never learn the cause.
constexpr std::chrono::milliseconds kMaxReplyMargin{250};

// The headers of http_api::AddHeaders(), in the lower case that HTTP/2 requires.
constexpr std::array<std::string_view, 10> kCertificateMetadata = {
    "quorate-term",  "quorate-node",        "quorate-applied-index", "quorate-age-ms",
    "quorate-lag",   "quorate-basis",       "quorate-fresh-index",   "quorate-waited-ms",
    "quorate-token", "quorate-keys-current"};

}  // namespace

std::chrono::milliseconds Exchange::Timeout() const {
  const auto deadline = call->deadline();
  if (!deadline) return kMaxNativeTimeout;
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(*deadline - Call::Clock::now());
  const auto margin = std::min(left / 10, kMaxReplyMargin);
  // Zero would select the client's default.
  return std::clamp(left - margin, std::chrono::milliseconds(1), kMaxNativeTimeout);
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
  http_api::AddHeaders(reply, certificate, token);
  for (auto& [name, value] : reply.headers) {
    const auto lower = std::ranges::find(kCertificateMetadata, ToLowerCase(name));
    if (lower != kCertificateMetadata.end()) call->AddHeader(*lower, std::move(value));
  }
}

// One connection can have a little more than half of the pool.
std::size_t Exchange::MaxResponseBytes() const {
  const memory::Account& account = *call->memory();
  return std::min(kMaxResponseMessageBytes, account.pool().limit(account.port()) / 2);
}

Status Exchange::ResponseTooLargeStatus() const {
  const std::size_t limit = MaxResponseBytes();
  const bool by_memory = limit < kMaxResponseMessageBytes;
  return OwnError(Code::kResourceExhausted,
                  "the response would exceed " + std::to_string(limit >> 20) + " MiB" +
                      (by_memory ? ", the most that this node's --memory allows" : "") +
                      ": set a limit, and read the range in pages");
}

void Exchange::Reply(const google::protobuf::MessageLite& response) const {
  if (call->ended()) return turn.End();
  std::string message = response.SerializeAsString();
  call->CreditNextMessage(turn.ReleaseReservation());
  turn.EndWithReply(message.size());
  call->Send(std::move(message));
  call->Finish({});
}

void Exchange::Reply(Pieces response) const {
  call->CreditNextMessage(turn.ReleaseReservation());
  turn.EndWithReply(SizeOf(response));
  call->SendPieces(std::move(response));
  call->Finish({});
}

void Exchange::Fail(const Status& status) const {
  turn.End();
  call->Finish(status);
}

void Exchange::Fail(const Error& error) const {
  if (error.code == ErrorCode::kLeaseNotFound || error.code == ErrorCode::kKeyNotFound) {
    node.reported.RecordCurrentState();
  }
  const bool denied = error.code == ErrorCode::kDenied && !error.maybe_applied();
  if (!denied || !error.unauthenticated()) return Fail(ToStatus(error));
  if (user->on_denied) user->on_denied();
  const HttpRequest& request = call->request();
  if (http_api::HasBasicAuthorization(request)) return Fail(WrongPasswordStatus(ToString(error)));
  // As in etcd, a certificate identifies its holder even if no user has that name.
  if (!request.user.empty() && error.cause == ErrorCause::kAuthenticationRequired) {
    return Fail(EtcdError(Code::kPermissionDenied, "permission denied", ToString(error)));
  }
  Fail(ToStatus(error));
}

}  // namespace quorate::etcd_api
