// When and how the library, the CLI and the nodes warn that a certificate expires.
#pragma once

#include <chrono>
#include <string>

namespace quorate {

inline constexpr std::chrono::hours kExpiryWarningPeriod{30 * 24};
inline constexpr std::chrono::hours kExpiryWarningInterval{24};

// "expires in 9 days", "expires in 23 hours", "has expired"
inline std::string DescribeTimeToExpiry(std::chrono::seconds left) {
  const auto hours = std::chrono::floor<std::chrono::hours>(left).count();
  if (hours < 0) return "has expired";
  if (hours < 2) return "expires in less than 2 hours";
  if (hours < 48) return "expires in " + std::to_string(hours) + " hours";
  return "expires in " + std::to_string(hours / 24) + " days";
}

}  // namespace quorate
