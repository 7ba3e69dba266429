// When and how the library, the CLI and the nodes warn that a certificate expires.
#pragma once

#include <algorithm>
#include <chrono>
#include <string>

namespace quorate {

inline constexpr std::chrono::seconds kMaxExpiryWarningPeriod = std::chrono::days(30);
inline constexpr std::chrono::seconds kMaxExpiryWarningInterval = std::chrono::days(1);

// How long before its expiry a certificate causes warnings. Automatic renewal commonly happens when
// a third of the lifetime remains, so a certificate in its last quarter has missed it.
constexpr std::chrono::seconds ExpiryWarningPeriod(std::chrono::seconds lifetime) {
  return std::clamp(lifetime / 4, std::chrono::seconds(0), kMaxExpiryWarningPeriod);
}

// The time between logged warnings: at least four per warning period, but at most one a minute.
constexpr std::chrono::seconds ExpiryWarningInterval(std::chrono::seconds lifetime) {
  return std::clamp(ExpiryWarningPeriod(lifetime) / 4, std::chrono::seconds(60),
                    kMaxExpiryWarningInterval);
}

// "expires in 9 days", "expires in 23 hours", "has expired"
inline std::string DescribeTimeToExpiry(std::chrono::seconds left) {
  const auto hours = std::chrono::floor<std::chrono::hours>(left).count();
  if (hours < 0) return "has expired";
  if (hours < 2) return "expires in less than 2 hours";
  if (hours < 48) return "expires in " + std::to_string(hours) + " hours";
  return "expires in " + std::to_string(hours / 24) + " days";
}

}  // namespace quorate
