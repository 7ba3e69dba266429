#include "src/etcd_api/kv/key_read.h"

#include <memory>
#include <utility>

#include "client/types/level.h"
#include "src/etcd_api/kv/responses.h"
#include "src/etcd_api/kv/view.h"

namespace quorate::etcd_api::kv {
namespace {

class KeyRead : public std::enable_shared_from_this<KeyRead> {
 public:
  KeyRead(ExchangePtr exchange, Query query, const Freshness& freshness)
      : exchange_(std::move(exchange)), query_(std::move(query)), freshness_(freshness) {}

  void Start();

 private:
  void OnReply(GetReply& reply);
  void Certify(const GetReply& reply, pb::RangeResponse& response) const;

  const ExchangePtr exchange_;
  const Query query_;
  const Freshness freshness_;
};

void KeyRead::Start() {
  ReadOptions options = LocalReadOptions(*exchange_, freshness_.level);
  // The leader needs fewer messages to confirm it, but only a read at this node closes a gap.
  if (internal::AlwaysNeedsQuorum(freshness_.level) && !freshness_.gap.time) options.node = 0;
  exchange_->reads->AsyncGet(*exchange_->user, exchange_->client(), query_.read.keys.first, options,
                             [self = shared_from_this()](Result<GetReply> reply) {
                               reply ? self->OnReply(*reply) : self->exchange_->Fail(reply.error());
                             });
}

void KeyRead::OnReply(GetReply& reply) {
  if (reply.found && reply.version == 0) return exchange_->Fail(HistoryOffStatus());
  Item item = ToItem(query_.read.keys.first, reply);
  if (query_.read.keys_only) item.value.clear();
  const bool returns_item = reply.found && !query_.read.count_only && PassesFilters(query_, item);
  const auto again = [self = shared_from_this()] { self->Start(); };
  if (returns_item && !exchange_->ReserveOrRepeat(Collector::BytesOf(item), again)) return;
  pb::RangeResponse response;
  response.set_count(reply.found ? 1 : 0);
  Certify(reply, response);
  returns_item ? ReplyWithRecord(*exchange_, std::move(item), response)
               : exchange_->Reply(response);
}

void KeyRead::Certify(const GetReply& reply, pb::RangeResponse& response) const {
  const Certificate& certificate = reply.certificate;
  if (certificate.node == exchange_->node.id) {
    exchange_->node.reported.OnLocalRead(freshness_.gap, certificate.applied_index);
  }
  const bool past = certificate.basis == Basis::kAsOf;
  exchange_->SetHeader(past ? certificate.fresh_index : certificate.applied_index,
                       *response.mutable_header());
  exchange_->AddCertificate(certificate, reply.position());
}

}  // namespace

void ReadKey(const ExchangePtr& exchange, Query query, const Freshness& freshness) {
  std::make_shared<KeyRead>(exchange, std::move(query), freshness)->Start();
}

}  // namespace quorate::etcd_api::kv
