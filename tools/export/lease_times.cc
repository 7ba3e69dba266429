#include "tools/export/lease_times.h"

#include <future>
#include <utility>

namespace quorate::tools {
namespace {

using LeaseReads = std::map<std::uint64_t, std::future<Result<LeaseDetails>>>;

// All reads are in flight together, so a page costs one round trip.
LeaseReads StartLeaseReads(Client& client, const ScanPage& page, const ReadOptions& options,
                           const LeaseTimes& known) {
  LeaseReads reads;
  for (const Item& item : page.items) {
    if (item.lease == 0 || known.contains(item.lease) || reads.contains(item.lease)) continue;
    std::promise<Result<LeaseDetails>> promise;
    reads.emplace(item.lease, promise.get_future());
    client.AsyncReadLease(item.lease, options,
                          [promise = std::move(promise)](Result<LeaseDetails> reply) mutable {
                            promise.set_value(std::move(reply));
                          });
  }
  return reads;
}

}  // namespace

// Under a rate limit, some reads time out. They are repeated as long as others succeed.
Result<void> ReadLeaseTimes(Client& client, const ScanPage& page, const ReadOptions& options,
                            LeaseTimes& times) {
  for (;;) {
    const std::size_t known = times.size();
    std::optional<Error> error;
    for (auto& [id, read] : StartLeaseReads(client, page, options, times)) {
      const Result<LeaseDetails> reply = read.get();
      if (reply) {
        times.emplace(id, reply->lease.remaining);
      } else if (reply.error().code == ErrorCode::kLeaseNotFound) {
        times.emplace(id, std::nullopt);
      } else {
        error = reply.error();
      }
    }
    if (!error) return {};
    if (times.size() == known) return std::unexpected(*std::move(error));
  }
}

}  // namespace quorate::tools
