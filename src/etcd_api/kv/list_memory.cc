#include "src/etcd_api/kv/list_memory.h"

#include <algorithm>

namespace quorate::etcd_api::kv {
namespace {

// An account admits a single step up to all free memory. A large response must not pass the
// threshold at which it would have stopped page by page.
bool StaysBelowThreshold(const std::shared_ptr<memory::Account>& account, std::size_t bytes) {
  const memory::Charge trial(account, bytes);
  return account->HasRoom(0);
}

}  // namespace

bool ListMemory::TryResize(std::size_t bytes) {
  const std::size_t held = std::max(bytes, reserved_);
  if (held > charge_.bytes()) {
    if (!owns_restart_ && !OthersLeaveRoom(held)) return false;
    if (!charge_.account()->HasRoom(held - charge_.bytes())) return false;
  }
  Hold(held);
  bytes_ = bytes;
  return true;
}

// A modest response reserves enough to complete, unless it turns out to be large.
bool ListMemory::TryRestart(std::size_t bytes, bool may_grow) {
  const bool large = bytes > ModestLimit();
  const std::size_t others = charge_.account()->held() - charge_.bytes();
  const std::size_t modest_room = ModestLimit() - std::min(ModestLimit(), others);
  const std::size_t reserved = may_grow ? std::max(bytes, modest_room) : bytes;
  if (!OthersLeaveRoom(reserved) || (large && shared_.restarted)) return false;
  if (!charge_.account()->HasRoom(reserved - bytes_)) return false;
  if (large && !StaysBelowThreshold(charge_.account(), reserved - bytes_)) return false;
  if (large) shared_.restarted = owns_restart_ = true;
  reserved_ = reserved;
  Hold(reserved);
  return true;
}

void ListMemory::Settle(std::size_t bytes) {
  if (std::exchange(owns_restart_, false)) shared_.restarted = false;
  reserved_ = 0;
  bytes_ = bytes;
  Hold(bytes);
}

bool ListMemory::OthersLeaveRoom(std::size_t bytes) const {
  if (bytes <= memory::Account::kSmallConnectionBytes) return true;
  const std::size_t& total = TotalFor(bytes);
  const std::size_t own = &total == &TotalFor(charge_.bytes()) ? charge_.bytes() : 0;
  const memory::Account& account = *charge_.account();
  const bool modest = account.IsModest(bytes - std::min(bytes, charge_.bytes()));
  const bool fits = total - own < account.pool().limit(account.port()) / (modest ? 2 : 4);
  if (!fits && !modest) account.StartProbation();
  return fits;
}

std::size_t& ListMemory::TotalFor(std::size_t bytes) const {
  return bytes > ModestLimit() ? shared_.large_bytes : shared_.modest_bytes;
}

void ListMemory::Hold(std::size_t bytes) {
  if (bytes == charge_.bytes()) return;
  TotalFor(charge_.bytes()) -= charge_.bytes();
  TotalFor(bytes) += bytes;
  charge_.Resize(bytes);
}

}  // namespace quorate::etcd_api::kv
