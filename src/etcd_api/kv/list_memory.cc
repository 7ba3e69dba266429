#include "src/etcd_api/kv/list_memory.h"

#include <algorithm>

namespace quorate::etcd_api::kv {

bool ListMemory::TryResize(std::size_t bytes) {
  const std::size_t held = std::max(bytes, reserved_);
  if (held > charge_.bytes()) {
    if (!owns_restart_ && !AskBesideOthers(held)) return false;
    memory::Charge more(charge_.account());
    if (!more.TryReserve(held - charge_.bytes())) return false;
    Add(std::move(more));
  }
  Remove(charge_.bytes() - held);
  return true;
}

bool ListMemory::TryResize(std::size_t bytes, memory::Charge& reservation) {
  if (bytes > charge_.bytes()) Add(reservation.Split(bytes - charge_.bytes()));
  return TryResize(bytes);
}

// A modest response reserves enough to complete, unless it turns out to be large.
memory::Need ListMemory::NeedToRestart(std::size_t bytes, bool may_grow) {
  const std::size_t others = charge_.account()->held() - charge_.bytes();
  const std::size_t modest_room = ModestLimit() - std::min(ModestLimit(), others);
  const std::size_t reserved = may_grow ? std::max(bytes, modest_room) : bytes;
  return {.account = charge_.account(),
          .bytes = reserved - charge_.bytes(),
          .is_ready = [this, reserved] {
            return AskBesideOthers(reserved) && (reserved <= ModestLimit() || !shared_.restarted);
          }};
}

void ListMemory::Restart(memory::Charge acquired) {
  Add(std::move(acquired));
  reserved_ = charge_.bytes();
  // Another thread may have begun a restart since NeedToRestart() found none.
  if (reserved_ > ModestLimit() && !shared_.restarted.exchange(true)) owns_restart_ = true;
}

void ListMemory::Settle(std::size_t bytes) {
  if (std::exchange(owns_restart_, false)) {
    shared_.restarted = false;
    charge_.account()->WakeWaiters();
  }
  reserved_ = 0;
  Remove(charge_.bytes() - std::min(charge_.bytes(), bytes));
}

memory::Charge ListMemory::Take() {
  memory::Charge all = Remove(charge_.bytes());
  Settle(0);
  return all;
}

bool ListMemory::AskBesideOthers(std::size_t bytes) {
  if (bytes <= memory::kSmallConnectionBytes) return true;
  const auto& total = TotalFor(bytes);
  const std::size_t own = &total == &TotalFor(charge_.bytes()) ? charge_.bytes() : 0;
  const std::size_t growth = bytes - std::min(bytes, charge_.bytes());
  return charge_.account()->Ask({memory::Purpose::kList, growth, total - own});
}

std::atomic<std::size_t>& ListMemory::TotalFor(std::size_t bytes) const {
  return bytes > ModestLimit() ? shared_.large_bytes : shared_.modest_bytes;
}

void ListMemory::Add(memory::Charge more) {
  TotalFor(charge_.bytes()) -= charge_.bytes();
  charge_.Merge(std::move(more));
  TotalFor(charge_.bytes()) += charge_.bytes();
}

memory::Charge ListMemory::Remove(std::size_t bytes) {
  if (bytes == 0) return {};
  TotalFor(charge_.bytes()) -= charge_.bytes();
  memory::Charge removed = charge_.Split(bytes);
  TotalFor(charge_.bytes()) += charge_.bytes();
  charge_.account()->WakeWaiters();  // the totals have fallen, even if the memory stays in use
  return removed;
}

}  // namespace quorate::etcd_api::kv
