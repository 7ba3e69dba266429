#include "src/etcd_api/watch/registry.h"

namespace quorate::etcd_api::watch {

tl::expected<Registry::Slot, std::string> Registry::Admit(const Permissions& permissions,
                                                          const Range& range,
                                                          std::uint64_t connection) {
  const std::size_t bytes = range.first.size() + range.last.size();
  const Holder holder(permissions.user, permissions.user.empty() ? connection : 0);
  const auto known = holders_.find(holder);
  const Usage own = known == holders_.end() ? Usage() : known->second;
  if (own.watches >= kReservedWatches && watches_ >= kMaxWatchesPerNode) {
    return tl::make_unexpected("this node has reached its limit of " +
                               std::to_string(kMaxWatchesPerNode) + " watches");
  }
  if (own.key_bytes + bytes > kReservedWatchKeyBytes && key_bytes_ + bytes > kMaxWatchKeyBytes) {
    return tl::make_unexpected("the keys of this node's watches have reached their limit of " +
                               std::to_string(kMaxWatchKeyBytes) + " bytes");
  }
  if (permissions.quota != 0 && own.watches >= permissions.quota) {
    return tl::make_unexpected("user " + permissions.user + " has reached the quota of " +
                               std::to_string(permissions.quota) + " watches on this node");
  }
  ++watches_;
  key_bytes_ += bytes;
  const auto entry =
      holders_.insert_or_assign(holder, Usage{own.watches + 1, own.key_bytes + bytes}).first;
  return Slot(this, [self = shared_from_this(), entry, bytes](const void*) {
    --self->watches_;
    self->key_bytes_ -= bytes;
    entry->second.key_bytes -= bytes;
    if (--entry->second.watches == 0) self->holders_.erase(entry);
  });
}

}  // namespace quorate::etcd_api::watch
