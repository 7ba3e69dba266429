#include "tests/sim/checkers/expiry_audit.h"

#include <algorithm>
#include <utility>

#include "base/little_endian.h"
#include "storage/state/commands/sessions.h"

namespace quorate::sim {
namespace {

SimTime Micros(std::uint64_t micros) {
  return SimTime{static_cast<std::int64_t>(micros)};
}

bool ExpiryCovers(const wire::Expire& command, std::string_view key, std::uint64_t deadline_us) {
  return command.keys().empty() ||
         std::ranges::any_of(command.keys(), [&](const wire::Expire::Key& named) {
           return named.key() == key && named.deadline_us() == deadline_us;
         });
}

}  // namespace

std::uint64_t ClockOf(const ModelState& state) {
  const auto row = state.rows.find(storage::Sessions::kClockRow);
  return row == state.rows.end() ? 0 : storage::LoadInt<std::uint64_t>(row->second);
}

// A key's remaining TTL starts to elapse with the new incarnation.
ExpiryAudit::ExpiryAudit(const ModelState& first, SimTime now) {
  for (const auto& [key, record] : first.data) {
    if (!key.starts_with(kTtlKeyPrefix)) continue;
    const std::uint64_t left = record.deadline_us - std::min(record.deadline_us, ClockOf(first));
    keys_[key] = {record.deadline_us, now + Micros(left)};
  }
}

ExpiryAudit::KeyLifetime ExpiryAudit::LifetimeFor(raft::Index index, std::uint64_t clock_us,
                                                  std::uint64_t ttl_us) const {
  if (ttl_us == 0) return {};
  const auto sent = sent_.find(index);
  return {clock_us + ttl_us, sent == sent_.end() ? SimTime{0} : sent->second + Micros(ttl_us)};
}

// Handles only the commands that session_clients.cc sends for these keys.
void ExpiryAudit::Execute(raft::Index index, std::uint64_t clock_us, const wire::Command& command) {
  if (command.has_put()) {
    keys_[command.put().key()] = LifetimeFor(index, clock_us, command.put().ttl_us());
  } else if (command.has_touch()) {
    const auto lifetime = keys_.find(command.touch().key());
    if (lifetime != keys_.end())
      lifetime->second = LifetimeFor(index, clock_us, command.touch().ttl_us());
  } else if (command.has_append()) {
    keys_.try_emplace(command.append().key());
  } else {
    Violate("audit-knows-all-commands", "one on a key with a time to live");
  }
}

// A key may fall due after the leader has chosen the names. The next round must then name it,
// because simulated nodes hold no renewals.
void ExpiryAudit::Expire(const Invariants& log, raft::Index index, std::uint64_t clock_us,
                         const wire::Expire& command) {
  for (auto it = keys_.begin(); it != keys_.end();) {
    auto& [key, lifetime] = *it;
    if (lifetime.deadline_us == 0 || lifetime.deadline_us > clock_us) {
      ++it;
      continue;
    }
    if (!ExpiryCovers(command, key, lifetime.deadline_us)) {
      if (std::exchange(lifetime.passed_over, true)) {
        Violate("keys-go-when-their-time-is-up-and-only-they",
                key + " is due, and was left out again at index " + std::to_string(index));
      }
      ++it;
      continue;
    }
    if (log.CommittedBy(lifetime.not_before - SimTime{1}) >= index) {
      Violate("keys-never-go-early", key + " went at index " + std::to_string(index) +
                                         ", which was committed before " +
                                         std::to_string(lifetime.not_before.count()) + " us");
    }
    ++expired_;
    it = keys_.erase(it);
  }
}

void ExpiryAudit::Check(const ModelState& state) const {
  std::map<std::string, std::uint64_t, std::less<>> expected;
  for (const auto& [key, lifetime] : keys_) expected[key] = lifetime.deadline_us;
  std::map<std::string, std::uint64_t, std::less<>> present;
  for (const auto& [key, record] : state.data) {
    if (key.starts_with(kTtlKeyPrefix)) present[key] = record.deadline_us;
  }
  if (present == expected) return;
  Violate("keys-go-when-their-time-is-up-and-only-they",
          std::to_string(present.size()) + " keys are left that may have a time to live, and " +
              std::to_string(expected.size()) + " should be, or until another time");
}

}  // namespace quorate::sim
