#include "src/server/peer/placement.h"

#include <algorithm>

namespace quorate::server {

Validation<> ValidateZone(std::string_view zone) {
  const auto allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  };
  if (zone.size() <= kMaxZoneBytes && std::ranges::all_of(zone, allowed)) return {};
  return std::unexpected("expected up to " + std::to_string(kMaxZoneBytes) +
                         " letters, digits, '-', '_' or '.', such as eu-west-1");
}

}  // namespace quorate::server
