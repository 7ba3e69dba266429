// etcd's lease ids are signed and the native ones are unsigned. They have the same 64 bits.
#include "src/etcd_api/lease/service.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "src/etcd_api/lease/keep_alive.h"
#include "src/etcd_api/lease/revision.h"

namespace quorate::etcd_api {
namespace lease_service {
namespace {

using std::chrono::seconds;

// These are etcd's bounds with its default timing. A shorter TTL is raised.
constexpr seconds kMinTtl{2};
constexpr seconds kMaxTtl{9'000'000'000};

void Grant(const ExchangePtr& exchange, pb::LeaseGrantRequest& request) {
  const seconds ttl = std::max(seconds(request.ttl()), kMinTtl);
  if (ttl > kMaxTtl) return exchange->Fail(EtcdError(Code::kOutOfRange, "too large lease TTL"));
  exchange->client().AsyncGrantLease(
      ttl, exchange->options<WriteOptions>().Lease(static_cast<std::uint64_t>(request.id())),
      [exchange, ttl](const Result<LeaseReply>& reply) {
        if (!reply) return exchange->Fail(reply.error());
        pb::LeaseGrantResponse response;
        exchange->SetHeader(reply->write.revision, *response.mutable_header());
        response.set_id(static_cast<std::int64_t>(reply->id));
        response.set_ttl(ttl.count());
        exchange->Reply(response);
      });
}

void Revoke(const ExchangePtr& exchange, pb::LeaseRevokeRequest& request) {
  if (request.id() == 0) {
    return exchange->Fail(EtcdError(Code::kNotFound, "requested lease not found"));
  }
  exchange->client().AsyncRevokeLease(
      static_cast<std::uint64_t>(request.id()), exchange->options<WriteOptions>(),
      [exchange](const Result<LeaseReply>& reply) {
        if (!reply) return exchange->Fail(reply.error());
        pb::LeaseRevokeResponse response;
        exchange->SetHeader(reply->write.revision, *response.mutable_header());
        exchange->Reply(response);
      });
}

ReadOptions LeaseReadOptions(const Exchange& exchange) {
  return exchange.options<ReadOptions>().Level(
      exchange.requested_level.value_or(exchange.strong_level));
}

// A response whose last field is a list, which is encoded page by page.
class PagedResponse {
 public:
  explicit PagedResponse(ExchangePtr exchange) : exchange_(std::move(exchange)) {}

  // `page` has only elements of the list. Returns false if it has ended the call instead, or has
  // dropped all pages and calls `restart` once there is memory.
  template <typename Restart>
  bool Add(const google::protobuf::MessageLite& page, Restart restart) {
    const std::size_t bytes = SizeOf(pieces_) + page.ByteSizeLong();
    if (bytes > exchange_->MaxResponseBytes()) {
      exchange_->Fail(exchange_->ResponseTooLargeStatus());
      return false;
    }
    if (!exchange_->TryReserve(bytes)) {
      pieces_.clear();
      exchange_->Repeat(exchange_->WithRoomToGrow(bytes), std::move(restart));
      return false;
    }
    pieces_.push_back(page.SerializeAsString());
    return true;
  }

  // `rest` has the other fields.
  template <typename Response>
  void Reply(const ReadReply& read, Response& rest) {
    exchange_->SetHeader(read.certificate.applied_index, *rest.mutable_header());
    exchange_->AddCertificate(read.certificate, read.position());
    pieces_.insert(pieces_.begin(), rest.SerializeAsString());
    exchange_->Reply(std::move(pieces_));
  }

 private:
  const ExchangePtr exchange_;
  Pieces pieces_;
};

// Reads a lease and, page by page, those of its keys that are in the key space.
class TimeToLive : public std::enable_shared_from_this<TimeToLive> {
 public:
  TimeToLive(ExchangePtr exchange, const pb::LeaseTimeToLiveRequest& request)
      : exchange_(std::move(exchange)), with_keys_(request.keys()) {
    response_.set_id(request.id());
  }

  void Read(const std::string& after) {
    const auto id = static_cast<std::uint64_t>(response_.id());
    if (id == 0) return ReplyUnknown();
    auto on_page = [self = shared_from_this()](const Result<LeaseDetails>& page) {
      self->OnPage(page);
    };
    const ReadOptions options = LeaseReadOptions(*exchange_);
    with_keys_ ? exchange_->client().AsyncListLeaseKeys(id, after, options, std::move(on_page))
               : exchange_->client().AsyncReadLease(id, options, std::move(on_page));
  }

 private:
  void OnPage(const Result<LeaseDetails>& page) {
    if (exchange_->call->ended()) return;
    if (!page && page.error().code == ErrorCode::kLeaseNotFound) return ReplyUnknown();
    if (!page) return exchange_->Fail(page.error());
    const KeySpace& keys = *exchange_->keys;
    pb::LeaseTimeToLiveResponse part;
    for (const std::string& key : page->keys) {
      if (key.starts_with(keys.prefix())) part.add_keys(std::string(keys.ToEtcd(key)));
    }
    if (!keys_.Add(part, [self = shared_from_this(), &keys] { self->Read(keys.prefix()); })) return;
    if (!page->next.empty() && page->next.starts_with(keys.prefix())) return Read(page->next);
    response_.set_ttl(std::chrono::floor<seconds>(page->lease.remaining).count());
    response_.set_grantedttl(std::chrono::floor<seconds>(page->lease.ttl).count());
    keys_.Reply(*page, response_);
  }

  void ReplyUnknown() {
    response_.set_ttl(-1);
    ReadRevision(exchange_, [self = shared_from_this()](std::uint64_t revision) {
      self->exchange_->SetLatestHeader(revision, *self->response_.mutable_header());
      self->exchange_->Reply(self->response_);
    });
  }

  const ExchangePtr exchange_;
  const bool with_keys_;
  pb::LeaseTimeToLiveResponse response_;
  PagedResponse keys_{exchange_};
};

void ListLeases(const ExchangePtr& exchange, std::uint64_t after,
                const std::shared_ptr<PagedResponse>& response) {
  exchange->client().AsyncListLeases(
      after, LeaseReadOptions(*exchange), [exchange, response](const Result<LeasePage>& page) {
        if (exchange->call->ended()) return;
        if (!page) return exchange->Fail(page.error());
        pb::LeaseLeasesResponse part;
        for (const LeaseInfo& info : page->leases) {
          part.add_leases()->set_id(static_cast<std::int64_t>(info.id));
        }
        if (!response->Add(part, [exchange, response] { ListLeases(exchange, 0, response); }))
          return;
        if (page->next != 0) return ListLeases(exchange, page->next, response);
        part.Clear();
        response->Reply(*page, part);
      });
}

}  // namespace
}  // namespace lease_service

void AddLeaseMethods(const Node& node, MethodTable& table) {
  table.AddUnary<pb::LeaseGrantRequest>("/etcdserverpb.Lease/LeaseGrant", lease_service::Grant);
  table.AddUnary<pb::LeaseRevokeRequest>("/etcdserverpb.Lease/LeaseRevoke", lease_service::Revoke);
  const auto counts = node.shared->Get<lease_service::KeepAliveCounts>();
  table.Add("/etcdserverpb.Lease/LeaseKeepAlive", {.start = [counts](ExchangePtr exchange) {
              return lease_service::StartKeepAlive(std::move(exchange), counts);
            }});
  table.AddUnary<pb::LeaseTimeToLiveRequest>(
      "/etcdserverpb.Lease/LeaseTimeToLive",
      [](const ExchangePtr& exchange, pb::LeaseTimeToLiveRequest& request) {
        std::make_shared<lease_service::TimeToLive>(exchange, request)
            ->Read(exchange->keys->prefix());
      });
  table.AddUnary<pb::LeaseLeasesRequest>(
      "/etcdserverpb.Lease/LeaseLeases",
      [](const ExchangePtr& exchange, pb::LeaseLeasesRequest& /*request*/) {
        lease_service::ListLeases(exchange, 0,
                                  std::make_shared<lease_service::PagedResponse>(exchange));
      });
}

}  // namespace quorate::etcd_api
