#include "src/format/request_filter.h"

#include <charconv>
#include <cstdint>
#include <utility>

#include "src/format/base64.h"

namespace quorate {
namespace {

constexpr std::string_view kRequestsDocument = "requests";

std::optional<RequestFilter> ParseRequestConditions(std::string_view text) {
  const std::size_t first = text.find(':');
  const std::size_t last = text.rfind(':');
  if (first == last) return std::nullopt;
  std::int64_t min_us = 0;
  const char* const end = text.data() + first;
  const auto parsed = std::from_chars(text.data(), end, min_us);
  auto user = DecodeBase64(text.substr(first + 1, last - first - 1));
  auto prefix = DecodeBase64(text.substr(last + 1));
  if (parsed.ec != std::errc() || parsed.ptr != end || !user || !prefix) return std::nullopt;
  return RequestFilter{.user = *std::move(user),
                       .key_prefix = prefix->substr(0, kTracedKeyBytes),
                       .min_duration = std::chrono::microseconds(min_us)};
}

}  // namespace

std::string DocumentNameOf(const RequestFilter& filter) {
  std::string name(kRequestsDocument);
  if (filter == RequestFilter()) return name;
  if (!filter.id.empty()) return name + "/" + filter.id;
  return name + "?" + std::to_string(filter.min_duration.count()) + ":" +
         EncodeBase64(filter.user) + ":" +
         EncodeBase64(filter.key_prefix.substr(0, kTracedKeyBytes));
}

std::optional<RequestFilter> ParseRequestFilter(std::string_view name) {
  if (name.starts_with('/')) name.remove_prefix(1);
  if (!name.starts_with(kRequestsDocument)) return std::nullopt;
  name.remove_prefix(kRequestsDocument.size());
  if (name.empty()) return RequestFilter();
  if (name.starts_with('/')) return RequestFilter{.id = std::string(name.substr(1))};
  return name.starts_with('?') ? ParseRequestConditions(name.substr(1)) : std::nullopt;
}

}  // namespace quorate
