#include "storage/state/db/confirm_corruption.h"

#include <algorithm>
#include <deque>
#include <string>

#include "storage/state/db/space/value_sweeper.h"

namespace quorate::storage {
namespace {

bool HasLostValue(const Engine& engine) {
  const std::deque<std::string> missing = engine.values->missing();
  if (missing.empty()) return false;
  const auto holders = HoldersIn(engine, engine.snapshots.TakeAll(*engine.db));
  const auto is_needed = [&](const std::string& name) {
    return !(*holders)->Find(name).IsGarbage();
  };
  return !holders || std::ranges::any_of(missing, is_needed);
}

}  // namespace

bool ConfirmCorruptionIn(const Engine& engine) {
  if (engine.corruption().reason().empty()) return false;
  if (engine.corruption().Recurs(*engine.db, [&] { return HasLostValue(engine); })) return true;
  engine.listener->ForgetFailedCompactions();
  engine.UpdateAutoCompactions();
  return false;
}

}  // namespace quorate::storage
