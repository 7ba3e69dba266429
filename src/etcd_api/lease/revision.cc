#include "src/etcd_api/lease/revision.h"

#include <utility>

namespace quorate::etcd_api::lease_service {

// No lease follows the largest id, so the page is empty. Every user may read it.
void ReadRevision(const ExchangePtr& exchange, std::function<void(std::uint64_t)> done) {
  exchange->client().AsyncListLeases(
      UINT64_MAX,
      exchange->options<ReadOptions>().Level(exchange->requested_level.value_or(kStrong)),
      [exchange, done = std::move(done)](const Result<LeasePage>& page) {
        done(page ? page->certificate.applied_index : 0);
      });
}

}  // namespace quorate::etcd_api::lease_service
