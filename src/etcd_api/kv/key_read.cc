#include "src/etcd_api/kv/key_read.h"

#include <cstddef>
#include <memory>
#include <utility>

#include "client/types/level.h"
#include "src/etcd_api/kv/memory_wait.h"
#include "src/etcd_api/kv/responses.h"

namespace quorate::etcd_api::kv {
namespace {

class KeyRead : public std::enable_shared_from_this<KeyRead> {
 public:
  KeyRead(ExchangePtr exchange, ListsPtr lists, Query query, const Freshness& freshness)
      : exchange_(std::move(exchange)),
        lists_(std::move(lists)),
        query_(std::move(query)),
        freshness_(freshness) {}
  KeyRead(KeyRead&&) = delete;
  ~KeyRead() { SetAwaited(0); }

  // `reserved` is what an earlier attempt has obtained in `memory_`.
  void Start(Client& client, std::size_t reserved);

 private:
  void OnReply(GetReply& reply, std::size_t reserved);
  void RetryWithMemory(std::size_t bytes);
  void SetAwaited(std::size_t bytes);
  void Respond(const GetReply& reply, pb::RangeResponse& response) const;

  const ExchangePtr exchange_;
  const ListsPtr lists_;
  const Query query_;
  const Freshness freshness_;
  ListMemory memory_{exchange_->call->memory(), lists_->memory};
  MemoryWait memory_wait_;
  std::size_t awaited_bytes_ = 0;
};

void KeyRead::Start(Client& client, std::size_t reserved) {
  ReadOptions options = LocalReadOptions(*exchange_, freshness_.level);
  // The leader needs fewer messages to confirm it, but only a read at this node closes a gap.
  if (internal::AlwaysNeedsQuorum(freshness_.level) && !freshness_.gap.time) options.node = 0;
  client.AsyncGet(query_.read.keys.first, options,
                  [self = shared_from_this(), reserved](Result<GetReply> reply) {
                    self->memory_.Settle(0);
                    reply ? self->OnReply(*reply, reserved) : self->exchange_->Fail(reply.error());
                  });
}

void KeyRead::OnReply(GetReply& reply, std::size_t reserved) {
  pb::RangeResponse response;
  if (!reply.found) return Respond(reply, response);
  response.set_count(1);
  Item item = ToItem(query_.read.keys.first, reply);
  if (query_.read.keys_only) item.value.clear();
  if (!query_.read.count_only && PassesFilters(query_, item)) {
    const std::size_t bytes = Collector::BytesOf(item);
    if (bytes > reserved && !AdmitRecords(*exchange_, bytes)) return RetryWithMemory(bytes);
    exchange_->call->CreditNextMessage(bytes);
    exchange_->keys->ToKeyValue(std::move(item), *response.add_kvs());
  }
  Respond(reply, response);
}

// The read leaves its lane, so that it does not delay the reads of other callers.
void KeyRead::RetryWithMemory(std::size_t bytes) {
  SetAwaited(bytes);
  exchange_->turn.EndWithReply(bytes);
  memory_wait_.Start(
      exchange_, [this, bytes] { return memory_.TryRestart(bytes, /*may_grow=*/false); },
      [this, self = shared_from_this(), bytes](bool reserved) {
        SetAwaited(0);
        if (!reserved) return exchange_->Fail(NoMemoryStatus());
        Start(exchange_->user->For(http_api::Lane::kBulk)->client, bytes);
      });
}

// The connection's later calls leave this much room, so they cannot starve the read.
void KeyRead::SetAwaited(std::size_t bytes) {
  if (bytes == awaited_bytes_) return;
  std::size_t& total = exchange_->call->request().usage->awaited_bytes;
  total = total - std::exchange(awaited_bytes_, bytes) + bytes;
}

void KeyRead::Respond(const GetReply& reply, pb::RangeResponse& response) const {
  const Certificate& certificate = reply.certificate;
  if (certificate.node == exchange_->node.id) {
    exchange_->node.reported.OnLocalRead(freshness_.gap, certificate.applied_index);
  }
  const bool past = certificate.basis == Basis::kAsOf;
  exchange_->SetHeader(past ? certificate.fresh_index : certificate.applied_index,
                       *response.mutable_header());
  exchange_->AddCertificate(certificate, reply.position());
  exchange_->Reply(response);
}

}  // namespace

void ReadKey(const ExchangePtr& exchange, const ListsPtr& lists, Query query,
             const Freshness& freshness) {
  std::make_shared<KeyRead>(exchange, lists, std::move(query), freshness)
      ->Start(exchange->client(), /*reserved=*/0);
}

}  // namespace quorate::etcd_api::kv
