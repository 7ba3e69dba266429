// Checks the promises of release 0.5.0 about history, range transactions, Transact and leases.
#include <boost/asio/use_future.hpp>

#include "tests/compat/client_api.h"

namespace {

using boost::asio::use_future;

// No overload may make these spellings ambiguous.
template <typename C>
constexpr bool kBracesStillWork =
    requires(C& client, const Compare& compare, const Change& change) {
      std::mem_fn(&C::Execute);
      { client.Execute({}) } -> std::same_as<Result<TransactionReply>>;
      { client.Execute({.then = {change}}) } -> std::same_as<Result<TransactionReply>>;
      { client.Execute({{compare}, {change}}, {}) } -> std::same_as<Result<TransactionReply>>;
      { client.AsyncExecute({}, use_future).get() } -> std::same_as<Result<TransactionReply>>;
    };
static_assert(kBracesStillWork<Client>);
static_assert(std::is_base_of_v<AsyncCalls, Client>);

void CheckPastReads(Client& client) {
  const auto first = client.Put("compat/h/a", "1");
  const auto snapshot = client.Snapshot(kStrong);
  const auto second = client.Put("compat/h/a", "2");
  if (!SUCCEEDS("Put", first) || !SUCCEEDS("Snapshot", snapshot) || !SUCCEEDS("Put", second))
    return;
  const auto past = client.Get("compat/h/a", {.level = AsOf(first->token)});
  CHECK("AsOf",
        past && past->value == "1" && past->version == 1 && past->position() == first->token);
  CHECK("its certificate", past && past->certificate.basis == Basis::kAsOf);
  const auto now = client.Get("compat/h/a", {.level = AsOf(second->revision)});
  CHECK("record fields", now && now->version == 2 && now->create_revision == first->revision);
  CHECK("as-of as text", ToString(ParseLevel("as-of:17").value()) == "as-of:17");
  FAILS_FINALLY("outside the prefix", client.Get("compat/other", {.level = snapshot->level()}),
                ErrorCode::kInvalid);

  const Range all = Range::Prefix("compat/h/");
  CHECK("SnapshotReader", snapshot->revision() == snapshot->token().index);
  CHECK("its Get", snapshot->Get("compat/h/a").value().value == "1");
  CHECK("its MultiGet", snapshot->MultiGet({"compat/h/a"}).value().items.at(0).version == 1);
  CHECK("its Scan", snapshot->Scan(all).value().items.at(0).value == "1");
  CHECK("its ScanAll", snapshot->ScanAll(all).value().count == 1);
  CHECK("its ForEach", snapshot->ForEach(all, [](Item&) { return true; }).value().count == 1);
  SUCCEEDS("AsyncSnapshot", client.AsyncSnapshot(AsOf(first->revision), use_future).get());

  const auto versions = client.ListVersions({.key = "compat/h/a"});
  CHECK("ListVersions", versions && versions->versions.size() == 2 && !versions->more);
  SUCCEEDS("AsyncListVersions", client.AsyncListVersions({"compat/h/a"}, use_future).get());
  const HistoryReply compacted = client.CompactHistory(second->token).value();
  CHECK("CompactHistory", compacted.floor == second->revision);
  // A follower still serves the snapshot until it has applied the compaction.
  const ReadOptions at_leader{.node = compacted.write.certificate.node};
  const Error error =
      FAILS_FINALLY("compacted", snapshot->Get("compat/h/a", at_leader), ErrorCode::kCompacted);
  CHECK("the error has the floor", error.have == second->revision);
  SUCCEEDS("AsyncCompactHistory", client.AsyncCompactHistory(0, use_future).get());
}

void CheckRangeTransactions(Client& client) {
  const Range all = Range::Prefix("compat/h/t/");
  RangeTransaction inner;
  inner.When(RangeCompare::Exists("compat/h/t/a")).Otherwise(RangePut{"compat/h/t/b", "2"});
  RangeTransaction outer;
  outer.When(RangeCompare::Count(all, Relation::kEqual, 0))
      .When(RangeCompare::UnchangedSince(all, client.Seen().index))
      .Then(RangePut{"compat/h/t/a", "1"})
      .Then(inner)
      .Then(RangeRead{all}.SortBy(SortBy::kValue).Descending().Limit(1))
      .Otherwise(RangeDelete{all}.ReturnPrevious());
  const auto first = client.ExecuteRange(outer);
  if (!SUCCEEDS("Execute", first)) return;
  CHECK("nesting", first->succeeded && !first->results.at(1).succeeded);
  const RangeResult& read = first->results.at(2);
  CHECK("RangeRead", read.count == 2 && read.more && read.items.at(0).value == "2");
  const auto second = client.AsyncExecuteRange(outer, use_future).get();
  CHECK("RangeDelete", second && !second->succeeded && second->results.at(0).items.size() == 2);
  FAILS_FINALLY("KeepValue",
                client.ExecuteRange(RangeTransaction().Then(RangePut{"compat/h/t/a"}.KeepValue())),
                ErrorCode::kKeyNotFound);
}

void CheckTransact(Client& client) {
  const auto append = [](Txn& txn) {
    txn.Put("compat/h/log", txn.Get("compat/h/log").value().value + "x");
    txn.Delete("compat/h/a");
    txn.DeleteRange(Range::Prefix("compat/h/t/"));
  };
  const auto first = client.Transact(append, TransactOptions().Timeout(10s).MaxAttempts(3));
  CHECK("Transact", first && first->committed && first->attempts == 1);
  CHECK("its tokens", first && first->snapshot.index < first->revision && first->token);
  SUCCEEDS("AsyncTransact", client.AsyncTransact(append, use_future).get());
  const auto aborted = client.Transact([](Txn& txn) {
    CHECK("Txn::Scan", txn.Scan(Range::Prefix("compat/h/"), {.limit = 5}).value().size() == 1);
    CHECK("Txn::MultiGet", txn.MultiGet({"compat/h/log"}).value().at(0).value == "xx");
    txn.Put("compat/h/log", "", {.ttl = 1h});
    txn.Abort();
  });
  CHECK("Txn::Abort", aborted && !aborted->committed);
}

void CheckLeases(Client& client) {
  const auto lease = client.GrantLease(1h);
  if (!SUCCEEDS("GrantLease", lease)) return;
  const std::uint64_t id = lease->id;
  FAILS_FINALLY("a taken id", client.GrantLease(1h, {.lease = id}), ErrorCode::kLeaseExists);
  SUCCEEDS("a put with a lease", client.Put("compat/leased", "1", {.lease = id}));
  SUCCEEDS("Change::Lease", client.Execute({.then = {Change::Put("compat/also", "1").Lease(id)}}));
  CHECK("GetReply::lease", client.Get("compat/leased").value().lease == id);
  CHECK("RenewLease", client.RenewLease(id).value().ttl == 1h);
  CHECK("ReadLease", client.ReadLease(id).value().lease.remaining <= 1h);
  CHECK("ListLeaseKeys", client.ListLeaseKeys(id).value().keys.size() == 2);
  CHECK("ListLeases", client.ListLeases(id - 1).value().leases.at(0).id == id);
  const auto keeper = client.KeepLeaseAlive(id, LeaseKeeperOptions().OnLost([](const Error&) {}));
  CHECK("KeepLeaseAlive", keeper && keeper->id() == id && !keeper->lost());
  CHECK("LeaseKeeper::stop_token", keeper && !keeper->stop_token().stop_requested());
  if (keeper) keeper->Stop();
  CHECK("LeaseKeeper::stop_token", keeper && keeper->stop_token().stop_requested());
  CHECK("RevokeLease", client.RevokeLease(id).value().deleted == 2);
  FAILS_FINALLY("an ended lease", client.RenewLease(id), ErrorCode::kLeaseNotFound);

  CHECK("AsyncGrantLease",
        client.AsyncGrantLease(1h, {.lease = 7}, use_future).get().value().id == 7);
  SUCCEEDS("AsyncRenewLease", client.AsyncRenewLease(7, use_future).get());
  SUCCEEDS("AsyncKeepLeaseAlive", client.AsyncKeepLeaseAlive(7, use_future).get());
  SUCCEEDS("AsyncReadLease", client.AsyncReadLease(7, use_future).get());
  SUCCEEDS("AsyncListLeaseKeys", client.AsyncListLeaseKeys(7, "", use_future).get());
  SUCCEEDS("AsyncListLeases", client.AsyncListLeases(0, use_future).get());
  SUCCEEDS("AsyncRevokeLease", client.AsyncRevokeLease(7, use_future).get());
}

}  // namespace

void CheckHistory(Client& client) {
  FAILS_FINALLY("Snapshot without history", client.Snapshot(kStrong), ErrorCode::kInvalid);
  if (!SUCCEEDS("EnableHistory", client.EnableHistory({.prefix = "compat/h/"}))) return;
  const auto longer = HistoryOptions().Prefix("compat/h/").Retention(2h).MaxBytes(0);
  SUCCEEDS("AsyncEnableHistory", client.AsyncEnableHistory(longer, use_future).get());
  const HistoryStatus status = client.ReadHistory().value().status;
  CHECK("ReadHistory", status.enabled && status.prefix == "compat/h/" && status.retention == 2h);
  CheckPastReads(client);
  CheckRangeTransactions(client);
  CheckTransact(client);
  CheckLeases(client);
  SUCCEEDS("DisableHistory", client.DisableHistory());
  SUCCEEDS("AsyncDisableHistory", client.AsyncDisableHistory(use_future).get());
  CHECK("AsyncReadHistory", !client.AsyncReadHistory(use_future).get().value().status.enabled);
}
