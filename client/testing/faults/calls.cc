#include "client/testing/faults/calls.h"

#include <charconv>

namespace quorate::testing::internal {

std::string Printable(std::string_view bytes, std::size_t max_bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const char c : bytes.substr(0, max_bytes)) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= ' ' && byte <= '~') {
      text += c;
    } else {
      text.append("\\x").append(1, kDigits[byte / 16]).append(1, kDigits[byte % 16]);
    }
  }
  return bytes.size() > max_bytes ? text + "..." : text;
}

std::string DecodePercent(std::string_view text) {
  std::string bytes;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const std::string_view digits = text.substr(at + 1, 2);
    unsigned char byte = 0;
    const bool is_escape =
        text[at] == '%' && digits.size() == 2 &&
        std::from_chars(digits.begin(), digits.end(), byte, 16).ptr == digits.end();
    bytes += is_escape ? static_cast<char>(byte) : text[at];
    if (is_escape) at += digits.size();
  }
  return bytes;
}

Range RangeOfKey(std::string_view key) {
  return {std::string(key), std::string(key) + '\0'};
}

Candidate Candidate::Of(const Fault& fault) {
  const bool has_holder =
      FamilyOf(fault.kind) == FaultKind::kPause || fault.kind == FaultKind::kRevoked;
  return {fault.kind, has_holder ? fault.variant : 0};
}

bool CallRecord::Repeats(const CallRecord& other) const {
  return site == other.site && facts().fingerprint == other.facts().fingerprint;
}

bool CallRecord::HasWritten(const KeySet& keys) const {
  return answer.ok() && facts().written.Meets(keys);
}

bool CallRecord::HasRead(const KeySet& keys) const {
  return kind == CallKind::kRead && answer.ok() && !is_lost && facts().read.Meets(keys);
}

}  // namespace quorate::testing::internal
