#include "src/etcd_api/concurrency/queue.h"

#include <format>
#include <memory>
#include <utility>

namespace quorate::etcd_api::concurrency {

std::string QueueKey(std::string_view name, std::int64_t lease) {
  return std::format("{}/{:x}", name, lease);
}

Range QueueRange(const KeySpace& keys, std::string_view name) {
  return Range::Prefix(keys.ToNative(name).append("/"));
}

RangeTransaction PutIfCreatedAt(std::uint64_t revision, RangePut put) {
  RangeTransaction transaction;
  transaction.When(RangeCompare::CreateRevision(put.key, Relation::kEqual, revision));
  transaction.Then(std::move(put));
  return transaction;
}

RangeTransaction DeleteIfCreatedAt(std::uint64_t revision, const std::string& key) {
  RangeTransaction transaction;
  transaction.When(RangeCompare::CreateRevision(key, Relation::kEqual, revision));
  transaction.Then(RangeDelete{key});
  return transaction;
}

RangeRead FirstInQueue(Range queue) {
  return RangeRead{std::move(queue)}.SortBy(SortBy::kCreateRevision).Limit(1);
}

// The first read finds a state of this node that meets the level, and the query runs on it.
void ReadQueue(const ExchangePtr& exchange, const kv::ListsPtr& lists, kv::Query query,
               const Level& level, std::function<void(Result<QueueState>)> done) {
  auto options = exchange->options<ReadOptions>();
  options.level = level.as_of ? AtLeast(*level.as_of) : level;
  options.node = exchange->node.id;
  const auto view = std::make_shared<kv::View>(exchange, lists);
  view->revision = level.as_of ? level.as_of->index : 0;
  auto on_state = [view, query = std::move(query),
                   done = std::move(done)](const Result<HistoryPage>& state) {
    if (!state) return done(std::unexpected(state.error()));
    if (view->revision == 0) {
      view->revision = state->certificate.applied_index;
      view->proof = *state;
    }
    kv::Execute(view, query, {{query.read.keys}}, [view, done](Result<RangeResult>&& result) {
      if (!result) return done(std::unexpected(std::move(result.error())));
      done(QueueState{std::move(result->items), view->proof.position(), view->proof.certificate});
    });
  };
  exchange->client().AsyncReadHistory(options, std::move(on_state));
}

Status NotLeader() {
  return {Code::kUnknown, "election: not leader"};
}

void FailQueueCall(const Exchange& exchange, const Error& error) {
  if (error.code != ErrorCode::kLeaseNotFound) return exchange.Fail(error);
  exchange.node.reported.RecordCurrentState();
  Status status = ToStatus(error);
  status.code = Code::kUnknown;
  exchange.Fail(status);
}

}  // namespace quorate::etcd_api::concurrency
