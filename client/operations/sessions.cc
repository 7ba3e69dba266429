// Calls that open, keep alive and close sessions.
#include "client/operations/sessions.h"

#include <chrono>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "client/call/commands.h"
#include "client/operations/make_call.h"
#include "client/operations/range_transaction.h"
#include "client/proto/wire.pb.h"
#include "client/tls/password.h"
#include "client/types/durations.h"

namespace quorate {
namespace {

std::string EncodeKeepSession(const internal::SessionState& session) {
  using wire::KeepSession;
  return internal::EncodeCommand(
      wire::Command::kKeepSessionFieldNumber,
      {{KeepSession::kIdFieldNumber, session.id},
       {KeepSession::kIncarnationFieldNumber, internal::Fixed64{session.incarnation}}});
}

std::string EncodeCloseSession(const internal::SessionState& session) {
  using wire::CloseSession;
  if (session.share != nullptr) return session.share->clean_up(*session.share);
  if (!session.opening_token.empty()) {
    return internal::EncodeCommand(
        wire::Command::kCloseSessionFieldNumber,
        {{CloseSession::kIdFieldNumber, session.id},
         {CloseSession::kTokenFieldNumber, std::string_view(session.opening_token)}});
  }
  return internal::EncodeCommand(
      wire::Command::kCloseSessionFieldNumber,
      {{CloseSession::kIdFieldNumber, session.id},
       {CloseSession::kIncarnationFieldNumber, internal::Fixed64{session.incarnation}}});
}

// The holder's work must stop before another client can take over. The call that closes the session
// may have one of these tokens as its cancellation, and must not cancel itself.
void StopTokens(internal::Call& close, const Cancellation& cancellation) {
  if (IsInherited(*close.write.session)) return;
  const std::stop_token cancelled = cancellation.stop_token();
  const bool was_cancelled = cancelled.stop_requested();
  close.write.session->stop->StopAll();
  if (!was_cancelled && cancelled.stop_requested()) close.cancellation = nullptr;
}

// A generator with a seed would repeat its tokens after a fork.
std::string NewOpeningToken() {
  return tls::RandomBytes(wire::kOpeningTokenBytes);
}

}  // namespace

internal::CallPtr AsyncCalls::MakeOpenSession(const SessionOptions& options, const CallOptions& o) {
  internal::CallPtr call = internal::NewCall(internal::kOpenSession, o);
  const auto ttl_us = std::chrono::microseconds(internal::ClampWait(options.ttl)).count();
  if (ttl_us < static_cast<std::int64_t>(wire::kMinSessionTtlUs) ||
      ttl_us > static_cast<std::int64_t>(wire::kMaxSessionTtlUs)) {
    Reject(*call, internal::Invalid("a session TTL of " + std::to_string(options.ttl.count()) +
                                    " ms is out of range: use 1 s to 1 h"));
    return call;
  }
  call->request = internal::OpenSessionRequest{
      .command = internal::EncodeCommand(
          wire::Command::kOpenSessionFieldNumber,
          {{wire::OpenSession::kTtlUsFieldNumber, static_cast<std::uint64_t>(ttl_us)}}),
      .options = options};
  return call;
}

internal::CallPtr AsyncCalls::MakeCloseSession(const Session& session, const CallOptions& o) {
  internal::CallPtr call = internal::NewCall(internal::kCloseSession, o);
  call->write.session = StateOf(session);
  if (call->write.session) {
    call->request = internal::WriteRequest{.command = EncodeCloseSession(*call->write.session)};
    StopTokens(*call, o.cancellation);
  } else {
    Reject(*call, internal::Invalid("there is no session to close"));
  }
  return call;
}

namespace internal {

bool AddOpeningWrite(Call& call, const RangeTransaction& first) {
  auto* open = std::get_if<OpenSessionRequest>(&call.request);
  std::optional<std::string> transaction = EncodeRangeTransaction(first);
  if (open == nullptr || !transaction) return false;
  open->token = NewOpeningToken();
  wire::Command command;
  wire::Opening& opening = *command.mutable_opening();
  opening.set_ttl_us(
      static_cast<std::uint64_t>(std::chrono::microseconds(open->options.ttl).count()));
  opening.set_token(open->token);
  // Fields may come in any order.
  open->command = *std::move(transaction) + command.SerializeAsString();
  return true;
}

CallPtr MakeKeepSessionCall(const std::shared_ptr<SessionState>& session) {
  CallPtr call(new Call(kKeepSession));
  call->write.session = session;
  call->request = WriteRequest{.command = EncodeKeepSession(*session)};
  return call;
}

CallPtr MakeReportReceivedCall(const std::shared_ptr<SessionState>& session,
                               const std::vector<std::uint64_t>& received) {
  wire::Command command;
  wire::KeepSession& keep = *command.mutable_keep_session();
  keep.set_id(session->id);
  keep.set_incarnation(session->incarnation);
  keep.mutable_received()->Add(received.begin(), received.end());
  CallPtr call = MakeKeepSessionCall(session);
  call->request = WriteRequest{.command = command.SerializeAsString()};
  return call;
}

CallPtr MakeCloseSessionCall(const std::shared_ptr<SessionState>& session) {
  CallPtr call(new Call(kCloseSession));
  call->write.session = session;
  call->request = WriteRequest{.command = EncodeCloseSession(*session)};
  return call;
}

}  // namespace internal
}  // namespace quorate
