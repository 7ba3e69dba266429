// Decodes the replies for history, range transactions and leases.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "client/call/plain_transaction.h"
#include "client/net/codec.h"
#include "client/net/status_codec.h"

namespace quorate::internal {
namespace {

std::chrono::milliseconds FromMicroseconds(std::uint64_t time_us) {
  return std::chrono::milliseconds(time_us / 1000);
}

Item TakeItem(wire::ScanPage::Item& from) {
  Item item{.key = std::move(*from.mutable_key()),
            .value = std::move(*from.mutable_value()),
            .revision = from.mod_index(),
            .attached = from.attached(),
            .create_revision = from.create_index(),
            .version = from.version(),
            .lease = from.lease()};
  if (from.has_ttl_us()) item.ttl = FromMicroseconds(from.ttl_us());
  return item;
}

// The Protobuf parser limits the depth of the recursion.
std::vector<RangeResult> TakeRangeResults(wire::RangeTransactionResult& from) {
  std::vector<RangeResult> results;
  results.reserve(static_cast<std::size_t>(from.results_size()));
  for (wire::RangeOperationResult& one : *from.mutable_results()) {
    RangeResult& result = results.emplace_back();
    result.items.reserve(static_cast<std::size_t>(one.items_size()));
    for (wire::ScanPage::Item& item : *one.mutable_items()) result.items.push_back(TakeItem(item));
    result.count = one.count();
    result.more = one.more();
    result.number = one.number();
    if (!one.has_transaction()) continue;
    result.succeeded = one.transaction().succeeded();
    result.results = TakeRangeResults(*one.mutable_transaction());
  }
  return results;
}

LeaseInfo ToLeaseInfo(const wire::LeasePage::Lease& from) {
  return {.id = from.id(),
          .ttl = FromMicroseconds(from.ttl_us()),
          .remaining = FromMicroseconds(from.remaining_us()),
          .owner = from.owner()};
}

}  // namespace

bool Codec::Take(const Call& call, const wire::Frame& frame, RangeTransactionReply& out) const {
  wire::WriteResult result;
  if (!Take(call, frame, out.write) || !ParseBody(frame, result)) return false;
  if (!ConvertPlainResult(BodyOf(call.request), result)) return false;
  out.succeeded = result.range_transaction().succeeded();
  out.results = TakeRangeResults(*result.mutable_range_transaction());
  return true;
}

bool Codec::Take(const Call& call, const wire::Frame& frame, HistoryReply& out) const {
  wire::WriteResult result;
  if (!Take(call, frame, out.write) || !ParseBody(frame, result)) return false;
  out.floor = result.floor();
  return true;
}

bool Codec::Take(const Call& /*call*/, const wire::Frame& frame, HistoryPage& out) const {
  wire::HistoryPage page;
  if (!ParseBody(frame, page)) return false;
  out.status = DecodeHistoryStatus(page.status());
  out.versions.reserve(static_cast<std::size_t>(page.versions_size()));
  for (wire::WatchPage::Change& change : *page.mutable_versions()) {
    out.versions.push_back({.revision = change.index(),
                            .deleted = change.deleted(),
                            .value = std::move(*change.mutable_value()),
                            .create_revision = change.record().create_index(),
                            .version = change.record().version(),
                            .lease = change.record().lease()});
  }
  out.more = page.more();
  out.certificate = TakeCertificate();
  return true;
}

bool Codec::Take(const Call& call, const wire::Frame& frame, LeaseReply& out) const {
  wire::WriteResult result;
  if (!Take(call, frame, out.write) || !ParseBody(frame, result)) return false;
  out.id = result.lease() != 0 ? result.lease() : std::get<WriteRequest>(call.request).lease;
  out.ttl = FromMicroseconds(result.ttl_us());
  out.deleted = result.deleted();
  return true;
}

bool Codec::Take(const Call& /*call*/, const wire::Frame& frame, LeaseDetails& out) const {
  wire::LeasePage page;
  if (!ParseBody(frame, page) || page.leases_size() != 1) return false;
  out.lease = ToLeaseInfo(page.leases(0));
  out.keys.assign(page.keys().begin(), page.keys().end());
  out.next = page.next_key();
  out.certificate = TakeCertificate();
  return true;
}

bool Codec::Take(const Call& /*call*/, const wire::Frame& frame, LeasePage& out) const {
  wire::LeasePage page;
  if (!ParseBody(frame, page)) return false;
  for (const wire::LeasePage::Lease& lease : page.leases())
    out.leases.push_back(ToLeaseInfo(lease));
  out.next = page.next_id();
  out.certificate = TakeCertificate();
  return true;
}

}  // namespace quorate::internal
