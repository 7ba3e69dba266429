#include "src/http_api/parsing/preconditions.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>

#include "src/gateway/message/replies.h"

namespace quorate::http_api {
namespace {

constexpr std::string_view kIfMatch = "If-Match";
constexpr std::string_view kIfNoneMatch = "If-None-Match";

struct ETag {
  std::optional<std::uint64_t> revision;  // empty for an ETag that Quorate never sends
};

// Removes one ETag from the start of `text`. A number needs no quotes. The weak prefix is ignored,
// even in If-Match: a compressing proxy adds it, but the index still names the exact stored value.
std::optional<ETag> TakeETag(std::string_view& text) {
  if (text.starts_with("W/")) text.remove_prefix(2);
  ETag tag;
  if (!text.starts_with('"')) {
    const std::string_view number = text.substr(0, text.find_first_of(", \t"));
    text.remove_prefix(number.size());
    tag.revision = ParseNumber<std::uint64_t>(number);
    return tag.revision ? std::optional(tag) : std::nullopt;
  }
  const std::size_t close = text.find('"', 1);
  if (close == std::string_view::npos) return std::nullopt;
  const std::string_view content = text.substr(1, close - 1);
  text.remove_prefix(close + 1);
  // ETags are compared as text, so "017" is not "17".
  const auto number = ParseNumber<std::uint64_t>(content);
  if (number && std::to_string(*number) == content) tag.revision = number;
  return tag;
}

// An empty list is an error: ignoring it would drop a condition that the caller relies on.
Parsed<ETagList> ParseETagList(std::string_view header, const std::string_view value) {
  if (value == "*") return ETagList{.any = true, .revisions = {}};
  const auto fail = [&](const std::string& reason) {
    return std::unexpected(std::string(header) + ": " + Quoted(value) + reason);
  };
  const auto malformed = [&] { return fail(" must be * or a list of ETags, such as \"1093\""); };
  ETagList list;
  std::size_t count = 0;
  for (std::string_view rest = value;;) {
    rest.remove_prefix(std::min(rest.find_first_not_of(", \t"), rest.size()));
    if (rest.empty()) break;
    const auto tag = TakeETag(rest);
    rest = Trimmed(rest);
    if (!tag || !(rest.empty() || rest.starts_with(','))) return malformed();
    if (++count > kMaxETags) return fail(" has more than " + std::to_string(kMaxETags) + " ETags");
    if (const auto revision = tag->revision) list.revisions.push_back(*revision);
  }
  if (count == 0) return malformed();
  return list;
}

// Repeated headers are equivalent to one comma-separated list.
Parsed<std::optional<ETagList>> ParseETagHeaders(const HttpRequest& request,
                                                 std::string_view header) {
  if (request.HeaderCount(header) == 0) return std::nullopt;
  const std::string lower_header = ToLowerCase(header);
  std::string joined;
  std::string_view separator;
  for (const auto& [name, value] : request.headers) {
    if (ToLowerCase(name) != lower_header) continue;
    joined.append(std::exchange(separator, ", ")).append(value);
  }
  return ParseETagList(header, joined);
}

struct RejectedHeader {
  std::string_view name;
  std::string_view advice;
};

constexpr std::string_view kNoDates =
    "keys have no modification date, so send If-Match with the key's ETag, or use a transaction";
constexpr std::string_view kNoPartialWrites =
    "send the whole value, or add to its end with PATCH ?append";
constexpr std::string_view kNoOverride = "send the request with the intended method";
constexpr std::string_view kUseIfMatch = "send If-Match with the key's ETag, or use a transaction";

// If-Modified-Since only controls caching, and writes must ignore it (RFC 9110, section 13.1.3).
constexpr std::array kRejectedOnWrites = std::to_array<RejectedHeader>({
    {"If-Range", kUseIfMatch},
    {"If", kUseIfMatch},
    {"Content-Range", kNoPartialWrites},
    {"Range", kNoPartialWrites},
    {"X-Update-Range", kNoPartialWrites},
    {"Upload-Offset", kNoPartialWrites},
    {"X-HTTP-Method-Override", kNoOverride},
    {"X-HTTP-Method", kNoOverride},
    {"X-Method-Override", kNoOverride},
});

}  // namespace

bool ETagList::Matches(std::uint64_t revision) const {
  return any ? revision != 0 : std::ranges::find(revisions, revision) != revisions.end();
}

Parsed<Preconditions> ParsePreconditions(const HttpRequest& request) {
  auto match = ParseETagHeaders(request, kIfMatch);
  if (!match) return std::unexpected(std::move(match.error()));
  auto none_match = ParseETagHeaders(request, kIfNoneMatch);
  // A read can treat a malformed If-None-Match as a cache miss.
  if (!none_match && request.method != "GET" && request.method != "HEAD") {
    return std::unexpected(std::move(none_match.error()));
  }
  return Preconditions{*std::move(match), std::move(none_match).value_or(std::nullopt)};
}

std::optional<HttpReply> EvaluateForRead(const Preconditions& preconditions,
                                         std::optional<std::uint64_t> revision) {
  const auto matches = [revision](const ETagList& list) {
    return revision ? list.Matches(*revision) : list.any;
  };
  if (preconditions.match && !matches(*preconditions.match)) {
    return gateway::ErrorReply(
        412, "COMPARE_FAILED",
        revision ? "the key's ETag is not in If-Match"
                 : "If-Match cannot match, because only a single key has an ETag");
  }
  if (preconditions.none_match && matches(*preconditions.none_match)) {
    return HttpReply{.status = 304, .content_type = {}};
  }
  return std::nullopt;
}

Validation<> ValidateWriteHeaders(const HttpRequest& request, bool has_etag) {
  const auto reject = [](std::string_view header, std::string_view advice) {
    return std::unexpected("this write does not support the " + std::string(header) +
                           " header, and was not executed: " + std::string(advice));
  };
  for (const std::string_view header : {kIfMatch, kIfNoneMatch}) {
    if (!has_etag && request.HeaderCount(header) > 0) {
      return reject(header,
                    "only a single key has an ETag, so put the condition in the \"if\" section of "
                    "a transaction");
    }
  }
  // If-Match replaces If-Unmodified-Since (RFC 9110, section 13.1.4).
  if (request.HeaderCount("If-Unmodified-Since") > 0 && request.HeaderCount(kIfMatch) == 0) {
    return reject("If-Unmodified-Since", kNoDates);
  }
  for (const auto& [header, advice] : kRejectedOnWrites) {
    if (request.HeaderCount(header) > 0) return reject(header, advice);
  }
  return {};
}

}  // namespace quorate::http_api
