// The way from a handler of /v1/ back to its request.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "quorate/read.h"
#include "quorate/result.h"
#include "src/gateway/message/message.h"

namespace quorate::http_api {

class AdmittedRequest;

// Adds the headers that every reply has.
HttpReply WithCommonHeaders(HttpReply reply, const std::string& request_id);

// It is cheap to copy, so that each callback can hold one.
class Responder {
 public:
  Responder() = default;
  explicit Responder(std::shared_ptr<AdmittedRequest> request) : request_(std::move(request)) {}

  // Either of these may run the handler again instead, once there is memory for its result.
  void operator()(HttpReply reply) const;
  void FailWrite(const Error& error) const;

  // Returns a responder that only passes its reply to `next`, which may then call this one.
  Responder Through(HttpReplyCallback next) const;
  // Returns the certificate to report. A read that was confirmed before its turn has the freshness
  // of that confirmation, and its own position.
  ReadReply Certify(const ReadReply& read) const;
  // Adds that certificate, and the step of the request's SLA that was met.
  void AddReadHeaders(HttpReply& reply, const ReadReply& read) const;
  const std::string& request_id() const;
  AdmittedRequest& request() const { return *request_; }

 private:
  std::shared_ptr<AdmittedRequest> request_;
  std::shared_ptr<const HttpReplyCallback> next_;
};

}  // namespace quorate::http_api
