#include "src/etcd_api/watch/registry.h"

namespace quorate::etcd_api::watch {

std::expected<Registry::Slot, std::string> Registry::Admit(const Permissions& permissions,
                                                           const Range& range,
                                                           std::uint64_t connection) {
  const std::size_t bytes = range.first.size() + range.last.size();
  const Holder holder(permissions.user, permissions.user.empty() ? connection : 0);
  Totals& totals = *totals_;
  const MutexLock lock(totals.mutex);
  const auto known = totals.holders.find(holder);
  const Usage own = known == totals.holders.end() ? Usage() : known->second;
  if (own.watches >= kReservedWatches && totals.all.watches >= kMaxWatchesPerNode) {
    return std::unexpected("this node has reached its limit of " +
                           std::to_string(kMaxWatchesPerNode) + " watches");
  }
  if (own.key_bytes + bytes > kReservedWatchKeyBytes &&
      totals.all.key_bytes + bytes > kMaxWatchKeyBytes) {
    return std::unexpected("the keys of this node's watches have reached their limit of " +
                           std::to_string(kMaxWatchKeyBytes) + " bytes");
  }
  if (permissions.quota != 0 && own.watches >= permissions.quota) {
    return std::unexpected("user " + permissions.user + " has reached the quota of " +
                           std::to_string(permissions.quota) + " watches on this node");
  }
  ++watches_;
  ++totals.all.watches;
  totals.all.key_bytes += bytes;
  const auto entry =
      totals.holders.insert_or_assign(holder, Usage{own.watches + 1, own.key_bytes + bytes}).first;
  return Slot(this, [self = shared_from_this(), entry, bytes](const void*) {
    self->Release(entry, bytes);
  });
}

void Registry::Release(std::map<Holder, Usage>::iterator holder, std::size_t key_bytes) {
  --watches_;
  Totals& totals = *totals_;
  const MutexLock lock(totals.mutex);
  --totals.all.watches;
  totals.all.key_bytes -= key_bytes;
  holder->second.key_bytes -= key_bytes;
  if (--holder->second.watches == 0) totals.holders.erase(holder);
}

}  // namespace quorate::etcd_api::watch
