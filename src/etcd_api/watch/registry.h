// Counts the watches of all streams, and enforces the limits on them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "client/common/mutex.h"
#include "src/etcd_api/watch/source.h"

namespace quorate::etcd_api::watch {

inline constexpr std::size_t kMaxWatchesPerStream = 50'000;
inline constexpr std::size_t kMaxWatchesPerNode = 200'000;
// For the range bounds of all watches of a node.
inline constexpr std::size_t kMaxWatchKeyBytes = std::size_t{64} << 20;
// A user, or without access control a connection, may have this much even if others have reached
// the node's limits. Memory still limits the sum.
inline constexpr std::size_t kReservedWatches = 1'000;
inline constexpr std::size_t kReservedWatchKeyBytes = 256 << 10;

// For one thread. The limits apply to the totals, which the threads of a port share.
class Registry : public std::enable_shared_from_this<Registry> {
 public:
  // A watch counts until this is released.
  using Slot = std::shared_ptr<const void>;
  using Holder = std::pair<std::string, std::uint64_t>;  // a user, or else a connection
  struct Usage {
    std::size_t watches = 0;
    std::size_t key_bytes = 0;
  };
  struct Totals {
    Mutex mutex;
    Usage all QUORATE_GUARDED_BY(mutex);
    std::map<Holder, Usage> holders QUORATE_GUARDED_BY(mutex);
  };

  // `watches` is the published count of this thread. It must outlive all slots.
  explicit Registry(std::size_t& watches,
                    std::shared_ptr<Totals> totals = std::make_shared<Totals>())
      : watches_(watches), totals_(std::move(totals)) {}

  // The error names the limit that the watch would exceed.
  std::expected<Slot, std::string> Admit(const Permissions& permissions, const Range& range,
                                         std::uint64_t connection);

 private:
  void Release(std::map<Holder, Usage>::iterator holder, std::size_t key_bytes);

  std::size_t& watches_;
  const std::shared_ptr<Totals> totals_;
};

}  // namespace quorate::etcd_api::watch
