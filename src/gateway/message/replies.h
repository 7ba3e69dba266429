// Converts results to HTTP replies: status codes, the freshness certificate as headers, and errors
// in one JSON format.
#pragma once

#include <string>
#include <string_view>

#include "src/format/replies.h"
#include "src/gateway/message/message.h"

namespace quorate::gateway {

inline constexpr std::string_view kChallenge = "WWW-Authenticate";

// The body is {"error": {"code": ..., "message": ...}}.
HttpReply ErrorReply(unsigned status, std::string_view code, const std::string& message);
// Status 503, for a request that a limit of the port has rejected.
HttpReply OverloadedReply(const std::string& reason);
// The format of ErrorReply() with all details of `error`. Status 504 means that a write may have
// taken effect. A Retry-After header means that it did not, and that a retry may succeed.
HttpReply ErrorReply(const Error& error);
// Asks for a user name and password, as every reply with status 401 must.
void AddChallenge(HttpReply& reply);

HttpReply JsonReply(const Json& json, unsigned status = 200);
// Adds the certificate and the token of `read`, as fields and as headers.
HttpReply JsonReadReply(Json json, const ReadReply& read);
std::string ToJsonLine(const Json& json);

// Adds the certificate's JSON fields as headers. For example, age_ms becomes Quorate-Age-Ms.
void AddHeaders(HttpReply& reply, const Certificate& certificate, const Token& token);
// The token is for this read alone. The client library's token covers the reads of all callers.
void AddHeaders(HttpReply& reply, const ReadReply& read);
void AddHeaders(HttpReply& reply, const WriteReply& write);
// Names the step that was met, and the errors of those before it. Adds nothing without an SLA.
void AddSlaHeaders(HttpReply& reply, const ReadReply& read, const Sla& sla);
// The ETag is the index of the key's last write.
void AddETag(HttpReply& reply, std::uint64_t revision);

// The reply to a request for which CredentialsOf() is empty.
HttpReply MalformedCredentialsReply(const HttpRequest& request);
// Turns 401 into 403 for a request without TLS, where a challenge would make the client send its
// password in plaintext.
HttpReplyCallback WithoutChallenge(HttpReplyCallback respond);

}  // namespace quorate::gateway
