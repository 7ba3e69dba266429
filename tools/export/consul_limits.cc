#include "tools/export/consul_limits.h"

#include <algorithm>
#include <array>
#include <string>

#include "client/common/utf8.h"

namespace quorate::tools {
namespace {

constexpr std::size_t kMaxConsulValueBytes = 512 << 10;  // the default of kv_max_value_size

// Consul rejects the characters that Go does not consider printable: controls, format characters,
// separators other than the space, and private use. The ranges are inclusive. UTF-8 sorts like the
// code points, so they can be compared as strings.
constexpr auto kUnprintableRanges = std::to_array<std::array<std::string_view, 2>>({
    {"", "\x1f"},
    {"\x7f", "\u00a0"},
    {"\u00ad", "\u00ad"},
    {"\u0600", "\u0605"},
    {"\u061c", "\u061c"},
    {"\u06dd", "\u06dd"},
    {"\u070f", "\u070f"},
    {"\u0890", "\u0891"},
    {"\u08e2", "\u08e2"},
    {"\u1680", "\u1680"},
    {"\u180e", "\u180e"},
    {"\u2000", "\u200f"},
    {"\u2028", "\u202f"},
    {"\u205f", "\u206f"},
    {"\u3000", "\u3000"},
    {"\ue000", "\uf8ff"},
    {"\ufdd0", "\ufdef"},
    {"\ufeff", "\ufeff"},
    {"\ufff0", "\ufffb"},
    {"\ufffe", "\uffff"},
    {"\U000110bd", "\U000110bd"},
    {"\U000110cd", "\U000110cd"},
    {"\U00013430", "\U0001343f"},
    {"\U0001bca0", "\U0001bca3"},
    {"\U0001d173", "\U0001d17a"},
    {"\U00040000", "\U000e00ff"},
    {"\U000e01f0", "\U0010ffff"},
});

// `text` must be valid UTF-8.
bool HasUnprintable(std::string_view text) {
  while (!text.empty()) {
    const std::string_view letter = text.substr(0, Utf8SequenceLength(text));
    const auto contains = [&](const auto& range) {
      return range[0] <= letter && letter <= range[1];
    };
    const bool printable_ascii = letter[0] >= ' ' && letter[0] <= '~';
    if (!printable_ascii && std::ranges::any_of(kUnprintableRanges, contains)) return true;
    text.remove_prefix(letter.size());
  }
  return false;
}

}  // namespace

Validation<> ValidateForConsul(std::string_view key, std::string_view value) {
  if (FindInvalidUtf8(key) != std::string_view::npos) {
    return std::unexpected("this format requires valid UTF-8");
  }
  if (key.starts_with('/')) return std::unexpected("Consul rejects keys that start with /");
  // The key becomes the path of a URL, which Consul normalises.
  const std::string path = "/" + std::string(key) + (key.ends_with('/') ? "" : "/");
  for (const char* segment : {"//", "/./", "/../"}) {
    if (path.find(segment) == std::string::npos) continue;
    return std::unexpected("Consul rejects keys with //, or with . or .. as a path segment");
  }
  if (HasUnprintable(key)) {
    return std::unexpected("Consul rejects keys with control or invisible characters");
  }
  if (value.size() > kMaxConsulValueBytes) {
    return std::unexpected("Consul rejects values larger than 512 KiB by default");
  }
  return {};
}

}  // namespace quorate::tools
