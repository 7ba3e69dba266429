#include "client/testing/faults/calls.h"

#include "client/common/hex.h"

namespace quorate::testing::internal {

std::string Printable(std::string_view bytes, std::size_t max_bytes) {
  std::string text;
  for (const char c : bytes.substr(0, max_bytes)) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= ' ' && byte <= '~') {
      text += c;
    } else {
      text.append("\\x").append(FormatHex(byte, 2));
    }
  }
  return bytes.size() > max_bytes ? text + "..." : text;
}

std::string DecodePercent(std::string_view text) {
  std::string bytes;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const auto byte =
        text[at] == '%' ? ParseHexPrefix<std::uint8_t>(text.substr(at + 1)) : std::nullopt;
    bytes += byte ? static_cast<char>(*byte) : text[at];
    if (byte) at += 2;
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
