#include "src/server/peer/strangers.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace quorate::server {
namespace {

// Enough for a copy of a whole cluster. Further strangers wait until one of these is forgotten.
constexpr std::size_t kMaxStrangers = 8;
// Copies stop dialling once they have found each other, and an operator should still see them.
constexpr std::chrono::seconds kStrangerLifetime{30};
constexpr std::chrono::seconds kStrangerLogInterval{60};

}  // namespace

bool Strangers::Record(Stranger stranger, raft::Time now) {
  stranger.seen = stranger.logged = now;
  const auto known = std::ranges::find_if(recent_, [&](const Stranger& other) {
    return other.claims == stranger.claims && other.address == stranger.address;
  });
  if (known == recent_.end()) {
    if (recent_.size() == kMaxStrangers) return false;
    recent_.push_back(std::move(stranger));
    return true;
  }
  const bool due = now - known->logged >= kStrangerLogInterval;
  if (!due) stranger.logged = known->logged;
  *known = std::move(stranger);
  return due;
}

void Strangers::Forget(std::uint64_t boot_id) {
  std::erase_if(recent_, [&](const Stranger& stranger) { return stranger.boot_id == boot_id; });
}

void Strangers::Sweep(raft::Time now) {
  std::erase_if(recent_,
                [&](const Stranger& stranger) { return now - stranger.seen > kStrangerLifetime; });
}

}  // namespace quorate::server
