// The blocking calls of a Client for history, range transactions and leases.
#include "client/recipes/blocking.h"
#include "quorate/client.h"

namespace quorate {

using internal::Wait;

Result<HistoryReply> Client::EnableHistory(const HistoryOptions& history, const CallOptions& o) {
  return Wait<HistoryReply>(*loop_, core_, MakeEnableHistory(history, o));
}

Result<HistoryReply> Client::DisableHistory(const CallOptions& o) {
  return Wait<HistoryReply>(*loop_, core_, MakeDisableHistory(o));
}

Result<HistoryReply> Client::CompactHistory(std::uint64_t revision, const CallOptions& o) {
  return Wait<HistoryReply>(*loop_, core_, MakeCompactHistory(revision, o));
}

Result<HistoryReply> Client::CompactHistory(const Token& floor, const CallOptions& o) {
  return Wait<HistoryReply>(*loop_, core_, MakeCompactHistory(floor, o));
}

Result<HistoryPage> Client::ReadHistory(const ReadOptions& o) {
  return Wait<HistoryPage>(*loop_, core_, MakeReadHistory(o));
}

Result<HistoryPage> Client::ListVersions(const VersionQuery& query, const ReadOptions& o) {
  return Wait<HistoryPage>(*loop_, core_, MakeListVersions(query, o));
}

Result<SnapshotReader> Client::Snapshot(const Level& level, const CallOptions& o) {
  return Wait(*loop_, core_, MakeSnapshotReader(level, o));
}

Result<RangeTransactionReply> Client::ExecuteRange(const RangeTransaction& transaction,
                                                   const WriteOptions& o) {
  return Wait<RangeTransactionReply>(*loop_, core_, MakeRangeTransaction(transaction, o));
}

Result<TransactReply> Client::Transact(const TransactFunction& function, const TransactOptions& o) {
  return Wait(*loop_, core_, MakeTransact(function, o, /*blocking=*/true));
}

Result<LeaseReply> Client::GrantLease(std::chrono::milliseconds ttl, const WriteOptions& o) {
  return Wait<LeaseReply>(*loop_, core_, MakeGrantLease(ttl, o));
}

Result<LeaseReply> Client::RenewLease(std::uint64_t id, const WriteOptions& o) {
  return Wait<LeaseReply>(*loop_, core_, MakeKeepLease(id, o));
}

Result<LeaseKeeper> Client::KeepLeaseAlive(std::uint64_t id, const LeaseKeeperOptions& o) {
  return Wait(*loop_, core_, MakeLeaseKeeper(id, o));
}

Result<LeaseReply> Client::RevokeLease(std::uint64_t id, const WriteOptions& o) {
  return Wait<LeaseReply>(*loop_, core_, MakeRevokeLease(id, o));
}

Result<LeaseDetails> Client::ReadLease(std::uint64_t id, const ReadOptions& o) {
  return Wait<LeaseDetails>(*loop_, core_, MakeReadLease(id, o));
}

Result<LeaseDetails> Client::ListLeaseKeys(std::uint64_t id, StringViewArg after,
                                           const ReadOptions& o) {
  return Wait<LeaseDetails>(*loop_, core_, MakeListLeaseKeys(id, after, o));
}

Result<LeasePage> Client::ListLeases(std::uint64_t after, const ReadOptions& o) {
  return Wait<LeasePage>(*loop_, core_, MakeListLeases(after, o));
}

}  // namespace quorate
