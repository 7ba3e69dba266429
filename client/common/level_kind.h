// The read levels without their parameters. The public Level and the wire's Freshness encode them
// in several fields, which KindOf() decodes. Other code switches over the result without a default,
// so that the compiler finds every place that a new level affects.
#pragma once

#include <cstdint>

namespace quorate {

// GCC mistakes these scoped names for redeclarations of the constants in quorate/level.h.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
enum class LevelKind : std::uint8_t { kStrong, kStrongLocal, kBounded, kSession, kEventual, kAsOf };
#pragma GCC diagnostic pop

constexpr const char* LevelName(LevelKind kind) {
  switch (kind) {
    case LevelKind::kStrong:
      return "strong";
    case LevelKind::kStrongLocal:
      return "strong-local";
    case LevelKind::kBounded:
      return "bounded";
    case LevelKind::kSession:
      return "session";
    case LevelKind::kEventual:
      return "eventual";
    case LevelKind::kAsOf:
      return "as-of";
  }
  return "";
}

// When a node that has applied the read's token must still have the read confirmed.
enum class QuorumUse : std::uint8_t { kAlways, kSometimes, kNever };

constexpr QuorumUse QuorumUseOf(LevelKind kind) {
  switch (kind) {
    case LevelKind::kStrong:
      return QuorumUse::kAlways;
    case LevelKind::kStrongLocal:
    case LevelKind::kBounded:
      return QuorumUse::kSometimes;
    case LevelKind::kSession:
    case LevelKind::kEventual:
    case LevelKind::kAsOf:
      break;
  }
  return QuorumUse::kNever;
}

// Whether the reply includes every completed write to its keys.
constexpr bool IsLinearizable(LevelKind kind) {
  switch (kind) {
    case LevelKind::kStrong:
    case LevelKind::kStrongLocal:
      return true;
    case LevelKind::kBounded:
    case LevelKind::kSession:
    case LevelKind::kEventual:
    case LevelKind::kAsOf:
      break;
  }
  return false;
}

}  // namespace quorate
