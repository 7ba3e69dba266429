#include "src/etcd_api/kv/list_memory.h"

#include <algorithm>

namespace quorate::etcd_api::kv {

bool ListMemory::TryResize(std::size_t bytes) {
  if (bytes > std::max(bytes_, reserved_) && !owns_restart_ && !OthersLeaveRoom(bytes))
    return false;
  if (!charge_.TryResize(std::max(bytes, reserved_))) return false;
  SetBytes(bytes);
  return true;
}

// An account admits a single step up to all free memory. The margin keeps a large response below
// the threshold that it would reach page by page.
bool ListMemory::TryRestart(std::size_t bytes) {
  const bool large = bytes >= kLargeBytes;
  const std::size_t margin = large ? bytes / memory::Account::kConnectionFactor : 0;
  if ((large && shared_.restarted) || !OthersLeaveRoom(bytes)) return false;
  if (!charge_.account()->HasRoom(bytes - bytes_ + margin)) return false;
  if (large) shared_.restarted = owns_restart_ = true;
  reserved_ = bytes;
  charge_.Resize(bytes);
  return true;
}

void ListMemory::Settle(std::size_t bytes) {
  if (std::exchange(owns_restart_, false)) shared_.restarted = false;
  reserved_ = 0;
  SetBytes(bytes);
  charge_.Resize(bytes);
}

bool ListMemory::OthersLeaveRoom(std::size_t bytes) const {
  if (bytes <= memory::Account::kSmallConnectionBytes) return true;
  const memory::Account& account = *charge_.account();
  return shared_.bytes - bytes_ <= account.pool().limit(account.port()) / 2;
}

void ListMemory::SetBytes(std::size_t bytes) {
  shared_.bytes = shared_.bytes - bytes_ + bytes;
  bytes_ = bytes;
}

}  // namespace quorate::etcd_api::kv
