// Parsers for arguments that the command line and the HTTP API have in common.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/common/quantity.h"
#include "quorate/client.h"

namespace quorate {

// Parses a key's TTL, from 1ms to ten years, rounded up to milliseconds. "forever" gives 0.
Parsed<std::chrono::milliseconds> ParseTtl(const std::string& text);

// Parses a lease's TTL, which is at least a second.
Parsed<std::chrono::milliseconds> ParseLeaseTtl(const std::string& text);
// Parses a lease id other than 0, in decimal, or in hexadecimal after 0x.
Parsed<std::uint64_t> ParseLeaseId(std::string_view text);
// Also accepts 0, which means no lease.
Parsed<std::uint64_t> ParseLeaseIdOrZero(std::string_view text);

// Returns the keys with `prefix` in [from, to). An empty argument does not restrict the range.
Range MakeKeyRange(const std::string& prefix, const std::string& from, const std::string& to);

// The bounds of a range as the user gave them.
struct RangeBounds {
  std::optional<std::string> prefix;
  std::optional<std::string> from;
  std::optional<std::string> to;

  bool any() const { return prefix || from || to; }
  Range range() const;
};

// Returns the reason if a delete needs confirmation: the range has no end, or a bound is empty, as
// after an unset shell variable. `dashes` precedes the name of a bound in the text.
std::optional<std::string> DescribeDeleteRisk(const RangeBounds& bounds, std::string_view dashes);

// Parses the start of a watch: a log index, or a token, which also identifies the incarnation.
Parsed<Token> ParseWatchFrom(std::string_view text);

// Parses a revision other than 0, or a token, of which it returns the index.
Parsed<std::uint64_t> ParseRevision(std::string_view text);

// Parses the relation of a comparison, such as ">=".
Parsed<Relation> ParseRelation(std::string_view text);

}  // namespace quorate
