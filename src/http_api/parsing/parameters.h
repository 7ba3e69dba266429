// Query parameters. They have the same names and syntax as the flags of `quorate`.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/quantity.h"
#include "quorate/client.h"

namespace quorate::http_api {

struct Parameters {
  quorate::Level read = kStrong;
  std::optional<OnUnmet> on_unmet;
  quorate::Sla sla;
  std::chrono::milliseconds deadline{0};  // 0 selects the client library's default
  std::uint64_t node = 0;
  std::chrono::milliseconds max_age = kDefaultWatchMaxAge;
  std::vector<std::string> keys;  // one for each key= parameter
  std::optional<std::string> prefix;
  std::optional<std::string> from;
  std::optional<std::string> from_key;  // range start of a watch, whose `from` is an index
  std::optional<std::string> to;
  bool yes = false;    // confirms deleting a range that has no end
  bool steps = false;  // a range delete need not be atomic
  std::uint64_t limit = 0;
  bool count = false;
  bool keys_only = false;
  bool descending = false;
  std::string separator;
  bool end_marker = false;
  bool return_previous = false;
  std::optional<std::int64_t> incr;
  bool append = false;
  std::optional<std::chrono::milliseconds> ttl;  // 0 means no expiry
  std::uint64_t lease = 0;
  std::optional<std::string> after;  // a revision, a lease id or a key, depending on the route
  bool with_keys = false;            // of a lease
  bool as_range = false;             // see ParsedTransaction::is_explicit_range

  quorate::Level level() const { return on_unmet ? read.Else(*on_unmet) : read; }
  Range range() const;  // the intersection of prefix, from and to
};

// Decodes %XX. Returns nullopt if a percent sign is not followed by two hexadecimal digits.
std::optional<std::string> DecodePercent(std::string_view text);

// `known` lists the parameters that the route allows. The error names the offending parameter.
Parsed<Parameters> ParseParameters(std::string_view query, std::span<const std::string_view> known);

}  // namespace quorate::http_api
