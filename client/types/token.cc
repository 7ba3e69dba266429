#include "quorate/token.h"

#include <charconv>
#include <vector>

#include "client/common/fnv.h"
#include "client/common/hex.h"
#include "client/types/errors.h"

namespace quorate {
namespace {

using internal::InvalidError;

constexpr std::string_view kPrefix = "q1-";
constexpr std::size_t kMaxTextBytes = 87;  // 3 + 16 + 1 + 16 + 1 + 20 + 1 + 20 + 1 + 8
constexpr std::size_t kParts = 5;          // cluster, incarnation, term, index, check

std::unexpected<Error> Wrong(const std::string& what) {
  return std::unexpected(InvalidError("not a session token: " + what));
}

template <typename T>
bool Parse(std::string_view text, int base, T& out) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out, base);
  return error == std::errc() && end == text.data() + text.size();
}

}  // namespace

std::string ToString(const Token& token) {
  char text[kMaxTextBytes];
  char* end = text + kPrefix.copy(text, kPrefix.size());
  const auto add = [&end](std::uint64_t number, int base) {
    end = std::to_chars(end, end + (base == 16 ? 16 : 20), number, base).ptr;
    *end++ = '-';
  };
  add(token.cluster_id, 16);
  add(token.incarnation, 16);
  add(token.term, 10);
  add(token.index, 10);
  const std::uint32_t check = Fnv1a32({text, end - 1});  // against typing errors, not forgers
  end += FormatHex(check, 8).copy(end, 8);
  return {text, end};
}

Result<Token> ParseToken(std::string_view text) {
  if (text.size() > kMaxTextBytes) {
    return Wrong("it has " + std::to_string(text.size()) + " characters, but the maximum is " +
                 std::to_string(kMaxTextBytes));
  }
  if (text.substr(0, kPrefix.size()) != kPrefix) {
    return Wrong("it starts with \"" + std::string(text.substr(0, kPrefix.size())) +
                 "\", not with \"" + std::string(kPrefix) + "\"");
  }
  std::vector<std::string_view> parts;
  for (std::string_view rest = text.substr(kPrefix.size());;) {
    const std::size_t dash = rest.find('-');
    parts.push_back(rest.substr(0, dash));
    if (dash == std::string_view::npos) break;
    rest.remove_prefix(dash + 1);
  }
  if (parts.size() != kParts) {
    return Wrong("it has " + std::to_string(parts.size()) + " of " + std::to_string(kParts) +
                 " parts and may be truncated");
  }
  Token token;
  std::uint32_t check = 0;
  if (!Parse(parts[0], 16, token.cluster_id)) return Wrong("its cluster id is not a number");
  if (!Parse(parts[1], 16, token.incarnation)) return Wrong("its incarnation is not a number");
  if (!Parse(parts[2], 10, token.term)) return Wrong("its term is not a number");
  if (!Parse(parts[3], 10, token.index)) return Wrong("its index is not a number");
  if (parts[4].size() != 8 || !Parse(parts[4], 16, check)) {
    return Wrong("its checksum is not eight hexadecimal digits, so it may be truncated");
  }
  if (check != Fnv1a32(text.substr(0, text.size() - 9))) {
    return Wrong("its checksum does not match: a character was changed or lost");
  }
  return token;
}

}  // namespace quorate
