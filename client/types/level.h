// What can be wrong with levels and SLAs.
//
// Reading order of this folder:
//   level.h              parsing and validation of read levels and SLAs
//   token.cc seen.h      session tokens, and the highest index that a client has seen
//   anchors.h            freshness proofs that the client has collected (boot_clock.h times them)
//   errors.h result.cc   errors and their text
#pragma once

#include <optional>
#include <string>

#include "client/common/level_kind.h"
#include "quorate/level.h"

namespace quorate::internal {

// What is wrong with it, in words; nothing: it can be asked for.
std::optional<std::string> Wrong(const Level& level);
std::optional<std::string> Wrong(const Sla& sla);

inline LevelKind KindOf(const Level& level) {
  if (level.as_of) return LevelKind::kAsOf;
  if (level.strong()) return level.local ? LevelKind::kStrongLocal : LevelKind::kStrong;
  if (level.bounded()) return LevelKind::kBounded;
  return level.token && *level.token ? LevelKind::kSession : LevelKind::kEventual;
}

inline bool AlwaysNeedsQuorum(const Level& level) {
  return QuorumUseOf(KindOf(level)) == QuorumUse::kAlways;
}

// Whatever satisfies `level` satisfies `weaker`.
bool Implies(const Level& level, const Level& weaker);

// Adds the level's token to each step. kInvalid: a step would still not satisfy the level.
Result<Sla> CombineSla(Sla sla, const Level& level);

}  // namespace quorate::internal
