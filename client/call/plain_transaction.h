// The library builds every transaction as a wire::RangeTransaction. Up to release 0.21.0, one of
// single keys was a plain wire::Transaction. An operation with `has_plain_form` still needs that:
//
// - The fingerprint of an idempotency key is a hash of the plain form, so that a retry matches
//   across releases. The stored result of a repeated write may therefore have either form.
// - Below kRewritesFeatureVersion, only the plain form may write a key twice, or put it blindly.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::wire {
class WriteResult;
}  // namespace quorate::wire

namespace quorate::internal {

inline constexpr std::uint32_t kRewritesFeatureVersion = 23;

// Returns an encoded command with a plain transaction in place of its range transaction. Returns
// nullopt if the plain form cannot express it, or if the leader would reject it for its size.
std::optional<std::string> ToPlainCommand(std::string_view encoded);

// Makes sure that `result` has the form of a range transaction's. `encoded` is the command that it
// answers, in that form. Returns false if the two do not match.
bool ConvertPlainResult(std::string_view encoded, wire::WriteResult& result);

}  // namespace quorate::internal
