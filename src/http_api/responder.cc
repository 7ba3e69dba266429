#include "src/http_api/responder.h"

#include "src/gateway/message/replies.h"
#include "src/http_api/admission.h"

namespace quorate::http_api {

HttpReply WithCommonHeaders(HttpReply reply, const std::string& request_id) {
  reply.headers.emplace_back("X-Request-Id", request_id);
  // A browser must not run a stored value as a script.
  reply.headers.emplace_back("X-Content-Type-Options", "nosniff");
  return reply;
}

void Responder::operator()(HttpReply reply) const {
  if (next_ != nullptr) return (*next_)(std::move(reply));
  request_->Reply(std::move(reply));
}

void Responder::FailWrite(const Error& error) const {
  if (error.cause == ErrorCause::kResultLimit) return request_->RepeatWrite(error.have);
  (*this)(gateway::ErrorReply(error));
}

Responder Responder::Through(HttpReplyCallback next) const {
  Responder inner(request_);
  inner.next_ = std::make_shared<const HttpReplyCallback>(std::move(next));
  return inner;
}

ReadReply Responder::Certify(const ReadReply& read) const {
  const gateway::ReadConfirmer::Proof& confirmed = request_->permit().confirmed();
  return confirmed != nullptr ? gateway::Certify(*confirmed, read) : read;
}

void Responder::AddReadHeaders(HttpReply& reply, const ReadReply& read) const {
  gateway::AddHeaders(reply, Certify(read));
  gateway::AddSlaHeaders(reply, read, request_->sla());
}

const std::string& Responder::request_id() const {
  return request_->id();
}

}  // namespace quorate::http_api
