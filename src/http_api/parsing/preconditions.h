// Conditional requests (RFC 9110, section 13). A key's ETag is the index of its last write. No
// other resource has an ETag, and no resource has a modification date.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "client/common/parse.h"
#include "client/common/validation.h"
#include "src/gateway/message/message.h"

namespace quorate::http_api {

// Per header. Each ETag in If-None-Match becomes a comparison of a transaction.
inline constexpr std::size_t kMaxETags = 64;

// The content of all If-Match or all If-None-Match headers of a request.
struct ETagList {
  bool any = false;                      // the header is *
  std::vector<std::uint64_t> revisions;  // omits the ETags that no key can match

  // A missing key has revision 0.
  bool Matches(std::uint64_t revision) const;
};

struct Preconditions {
  std::optional<ETagList> match;
  std::optional<ETagList> none_match;

  bool empty() const { return !match && !none_match; }
};

Parsed<Preconditions> ParsePreconditions(const HttpRequest& request);

// Returns the reply to a read whose precondition is false, 412 or 304. `revision` is empty for a
// resource without an ETag.
std::optional<HttpReply> EvaluateForRead(const Preconditions& preconditions,
                                         std::optional<std::uint64_t> revision);

// Rejects a write with a header that would restrict or alter it, but that its route does not
// evaluate. `has_etag` says that the route evaluates If-Match and If-None-Match.
Validation<> ValidateWriteHeaders(const HttpRequest& request, bool has_etag);

}  // namespace quorate::http_api
