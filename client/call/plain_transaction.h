// The library sends every transaction as a wire::RangeTransaction. Up to release 0.21.0, one of
// single keys was a plain wire::Transaction. For an operation with `has_plain_form`, the
// fingerprint of an idempotency key is still a hash of the plain form, so that a retry matches
// across releases. The stored result of a repeated write may therefore have either form.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace quorate::wire {
class WriteResult;
}  // namespace quorate::wire

namespace quorate::internal {

// Returns an encoded command with a plain transaction in place of its range transaction. Returns
// nullopt if the plain form cannot express it, or if the leader would reject it for its size.
std::optional<std::string> ToPlainCommand(std::string_view encoded);

// Makes sure that `result` has the form of a range transaction's. `encoded` is the command that it
// answers, in that form. Returns false if the two do not match.
bool ConvertPlainResult(std::string_view encoded, wire::WriteResult& result);

}  // namespace quorate::internal
