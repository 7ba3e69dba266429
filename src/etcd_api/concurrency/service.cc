#include "src/etcd_api/concurrency/service.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "src/etcd_api/concurrency/contender.h"
#include "src/etcd_api/concurrency/observe.h"
#include "src/etcd_api/concurrency/queue.h"

namespace quorate::etcd_api {
namespace concurrency {
namespace {

class LockCall final : public Contender {
 public:
  using Contender::Contender;

 private:
  bool Parse(std::string_view message) override {
    pb::LockRequest request;
    if (!request.ParseFromArray(message.data(), static_cast<int>(message.size()))) return false;
    entry() = {request.name(), request.lease(), "", false};
    return true;
  }

  void ReplyAsFirst(std::uint64_t revision) override {
    pb::LockResponse response;
    exchange()->SetHeader(revision, *response.mutable_header());
    response.set_key(QueueKey(entry().name, entry().lease));
    exchange()->Reply(response);
  }

  Status LostKeyError() const override { return {Code::kUnknown, "mutex: session is expired"}; }
};

class CampaignCall final : public Contender {
 public:
  using Contender::Contender;

 private:
  bool Parse(std::string_view message) override {
    pb::CampaignRequest request;
    if (!request.ParseFromArray(message.data(), static_cast<int>(message.size()))) return false;
    entry() = {request.name(), request.lease(), request.value(), true};
    return true;
  }

  void ReplyAsFirst(std::uint64_t revision) override {
    pb::CampaignResponse response;
    exchange()->SetHeader(revision, *response.mutable_header());
    pb::LeaderKey& leader = *response.mutable_leader();
    leader.set_name(entry().name);
    leader.set_key(QueueKey(entry().name, entry().lease));
    leader.set_rev(static_cast<std::int64_t>(create_revision()));
    leader.set_lease(entry().lease);
    exchange()->Reply(response);
  }

  Status LostKeyError() const override { return NotLeader(); }
};

Status MissingKey() {
  return EtcdError(Code::kUnknown, "key is not provided");
}

template <typename Request>
Status CheckLeaderKey(const Request& request) {
  if (!request.has_leader()) return {Code::kUnknown, R"("leader" field must be provided)"};
  return request.leader().key().empty() ? MissingKey() : Status();
}

// Unlock, Proclaim and Resign have responses with the same encoding.
void Execute(const ExchangePtr& exchange, const RangeTransaction& transaction, bool must_succeed) {
  exchange->client().AsyncExecuteRange(
      transaction, exchange->options<WriteOptions>(),
      [exchange, must_succeed](const Result<RangeTransactionReply>& reply) {
        const bool lost = reply ? !reply->succeeded : reply.error().code == ErrorCode::kKeyNotFound;
        if (lost && must_succeed) {
          exchange->node.reported.RecordCurrentState();
          return exchange->Fail(NotLeader());
        }
        if (!reply) return FailQueueCall(*exchange, reply.error());
        pb::UnlockResponse response;
        exchange->SetHeader(reply->write.revision, *response.mutable_header());
        exchange->Reply(response);
      });
}

void Unlock(const ExchangePtr& exchange, pb::UnlockRequest& request) {
  if (request.key().empty()) return exchange->Fail(MissingKey());
  Execute(exchange, RangeTransaction().Then(RangeDelete{exchange->keys->ToNative(request.key())}),
          /*must_succeed=*/false);
}

void Proclaim(const ExchangePtr& exchange, pb::ProclaimRequest& request) {
  if (const Status status = CheckLeaderKey(request); !status.ok()) return exchange->Fail(status);
  const pb::LeaderKey& leader = request.leader();
  RangePut put{.key = exchange->keys->ToNative(leader.key()),
               .value = std::move(*request.mutable_value()),
               .lease = static_cast<std::uint64_t>(leader.lease()),
               .keep_lease = leader.lease() == 0};
  Execute(exchange, PutIfCreatedAt(static_cast<std::uint64_t>(leader.rev()), std::move(put)),
          /*must_succeed=*/true);
}

void Resign(const ExchangePtr& exchange, pb::ResignRequest& request) {
  if (const Status status = CheckLeaderKey(request); !status.ok()) return exchange->Fail(status);
  const std::string key = exchange->keys->ToNative(request.leader().key());
  Execute(exchange, DeleteIfCreatedAt(static_cast<std::uint64_t>(request.leader().rev()), key),
          /*must_succeed=*/false);
}

// ReadQueue() waits until the connection has room for the record.
void ReadLeader(const ExchangePtr& exchange, const kv::ListsPtr& lists, const Range& queue,
                int attempts) {
  const Level level = exchange->requested_level.value_or(exchange->strong_level);
  ReadQueue(exchange, lists, {FirstInQueue(queue)}, level, [=](Result<QueueState>&& head) {
    // A compaction can pass the state while it is read.
    if (!head && head.error().code == ErrorCode::kCompacted && attempts > 1) {
      return ReadLeader(exchange, lists, queue, attempts - 1);
    }
    if (!head) return exchange->Fail(head.error());
    if (head->items.empty()) return exchange->Fail(Status{Code::kUnknown, "election: no leader"});
    pb::LeaderResponse response;
    exchange->keys->ToKeyValue(std::move(head->items.front()), *response.mutable_kv());
    exchange->SetHeader(head->position.index, *response.mutable_header());
    exchange->AddCertificate(head->certificate, head->position);
    exchange->Reply(response);
  });
}

template <typename Listener>
Method ContenderMethod(const kv::ListsPtr& lists) {
  return {.start = [lists](ExchangePtr exchange) {
    return std::make_shared<Listener>(std::move(exchange), lists);
  }};
}

void AddMethods(const Node& node, MethodTable& table) {
  // With page queues of their own, locks do not wait for the lists of the KV service.
  const auto lists = std::make_shared<kv::Lists>(node.shared->Get<kv::ListMemory::Shared>("locks"));
  table.Add("/v3lockpb.Lock/Lock", ContenderMethod<LockCall>(lists));
  table.AddUnary<pb::UnlockRequest>("/v3lockpb.Lock/Unlock", Unlock);
  table.Add("/v3electionpb.Election/Campaign", ContenderMethod<CampaignCall>(lists));
  table.AddUnary<pb::ProclaimRequest>("/v3electionpb.Election/Proclaim", Proclaim);
  table.AddUnary<pb::ResignRequest>("/v3electionpb.Election/Resign", Resign);
  table.AddUnary<pb::LeaderRequest>(
      "/v3electionpb.Election/Leader",
      [lists](const ExchangePtr& exchange, pb::LeaderRequest& request) {
        ReadLeader(exchange, lists, QueueRange(*exchange->keys, request.name()), /*attempts=*/10);
      });
  table.Add("/v3electionpb.Election/Observe", {.start = [lists](ExchangePtr exchange) {
              return StartObserve(std::move(exchange), lists);
            }});
}

}  // namespace
}  // namespace concurrency

void AddConcurrencyMethods(const Node& node, MethodTable& table) {
  concurrency::AddMethods(node, table);
}

}  // namespace quorate::etcd_api
