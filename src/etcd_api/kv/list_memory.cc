#include "src/etcd_api/kv/list_memory.h"

#include <algorithm>

namespace quorate::etcd_api::kv {

bool ListMemory::TryResize(std::size_t bytes) {
  if (!charge_.TryResize(std::max(bytes, reserved_))) return false;
  bytes_ = bytes;
  return true;
}

// An account admits a single step up to all free memory. The margin keeps a large response below
// the threshold that it would reach page by page.
bool ListMemory::TryRestart(std::size_t bytes) {
  const bool large = bytes >= kLargeBytes;
  const std::size_t margin = large ? bytes / memory::Account::kConnectionFactor : 0;
  if ((large && restarted_) || !charge_.account()->HasRoom(bytes - bytes_ + margin)) return false;
  if (large) restarted_ = owns_restart_ = true;
  reserved_ = bytes;
  charge_.Resize(bytes);
  return true;
}

void ListMemory::Settle(std::size_t bytes) {
  if (std::exchange(owns_restart_, false)) restarted_ = false;
  reserved_ = 0;
  bytes_ = bytes;
  charge_.Resize(bytes);
}

}  // namespace quorate::etcd_api::kv
