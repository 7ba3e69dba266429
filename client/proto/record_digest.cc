#include "client/proto/record_digest.h"

#include <cstddef>

namespace quorate::wire {

std::array<char, 16> DigestInput(std::uint64_t mod_index, std::uint64_t deadline_us) {
  std::array<char, 16> bytes{};
  for (std::size_t at = 0; at < 8; ++at) {
    bytes[at] = static_cast<char>(mod_index >> (8 * at));
    bytes[8 + at] = static_cast<char>(deadline_us >> (8 * at));
  }
  return bytes;
}

}  // namespace quorate::wire
