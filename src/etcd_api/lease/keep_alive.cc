#include "src/etcd_api/lease/keep_alive.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>

#include "src/etcd_api/lease/revision.h"
#include "src/gateway/message/renewal_pattern.h"

namespace quorate::etcd_api::lease_service {
namespace {

// The memory of one keep-alive in flight. That of the stream includes the first.
constexpr std::size_t kRenewalBytes = 1 << 10;
// A connection may have this many, whatever the others hold.
constexpr std::size_t kGuaranteedRenewals = 256;

// Responses keep the order of the requests, as in etcd. The client library repeats a keep-alive
// until its timeout, so the stream survives a change of leader. The dispatcher applies `hasleader`.
class KeepAliveStream final : public Call::Listener,
                              public std::enable_shared_from_this<KeepAliveStream> {
 public:
  KeepAliveStream(ExchangePtr exchange, std::shared_ptr<KeepAliveCounts> counts)
      : exchange_(std::move(exchange)),
        usage_(exchange_->call->request().usage),
        user_(usage_->user),
        counts_(std::move(counts)),
        memory_(exchange_->call->memory()) {}
  ~KeepAliveStream() override { Count(0); }
  KeepAliveStream(const KeepAliveStream&) = delete;
  KeepAliveStream& operator=(const KeepAliveStream&) = delete;

  void OnMessage(std::string_view message) override {
    pb::LeaseKeepAliveRequest request;
    if (!request.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
      return exchange_->Fail(MalformedRequestStatus());
    }
    renewals_.push_back({.id = request.id(), .revision = exchange_->node.reported.revision()});
    Renew(renewals_.back());
    Advance();
  }
  void OnEndOfRequests() override {
    requests_ended_ = true;
    Advance();
  }
  void OnWritable() override { Advance(); }
  void OnCancelled() override { exchange_->StopAttempts(); }

 private:
  struct Renewal {
    std::int64_t id = 0;
    std::chrono::seconds ttl{0};  // 0 for an unknown lease
    // At least what the port had reported when the request arrived. Later reports do not count,
    // because the lease may have ended at their revisions.
    std::uint64_t revision = 0;
    bool done = false;
  };

  void Renew(Renewal& renewal) {
    if (renewal.id == 0) return OnUnknownLease(renewal);
    const auto id = static_cast<std::uint64_t>(renewal.id);
    auto options = exchange_->options<WriteOptions>();
    if (usage_->renewals.Observe(id, opened_, RenewalPattern::Clock::now())) {
      options.caller = RenewalPattern::ReportAsScheduled(options.caller);
    }
    exchange_->client().AsyncRenewLease(
        id, options, [self = shared_from_this(), &renewal](const Result<LeaseReply>& reply) {
          if (!reply) return self->OnError(renewal, reply.error());
          renewal.ttl = std::chrono::floor<std::chrono::seconds>(reply->ttl);
          self->Complete(renewal, reply->write.revision);
        });
  }

  void OnError(Renewal& renewal, const Error& error) {
    if (error.code == ErrorCode::kLeaseNotFound) return OnUnknownLease(renewal);
    exchange_->StopAttempts();
    exchange_->Fail(error);
  }

  void OnUnknownLease(Renewal& renewal) {
    ReadRevision(exchange_, [self = shared_from_this(), &renewal](std::uint64_t revision) {
      self->Complete(renewal, revision);
    });
  }

  void Complete(Renewal& renewal, std::uint64_t revision) {
    renewal.revision = std::max(renewal.revision, revision);
    renewal.done = true;
    Advance();
  }

  void Advance() {
    Call& call = *exchange_->call;
    for (; !renewals_.empty() && renewals_.front().done; renewals_.pop_front()) {
      const Renewal& renewal = renewals_.front();
      pb::LeaseKeepAliveResponse response;
      exchange_->SetHeader(renewal.revision, *response.mutable_header());
      response.set_id(renewal.id);
      response.set_ttl(renewal.ttl.count());
      call.Send({response.SerializeAsString()});
    }
    Count(renewals_.size());
    if (requests_ended_ && renewals_.empty()) return call.Finish({});
    const bool has_room = TryCharge(renewals_.size() * kRenewalBytes) && HasShare();
    call.PauseReading((!renewals_.empty() && !has_room) || !call.writable());
  }

  void Count(std::size_t renewals) {
    const std::size_t change = renewals - std::exchange(counted_, renewals);  // may wrap around
    usage_->keep_alives += change;
    const MutexLock lock(counts_->mutex);
    counts_->total += change;
    if (!user_.empty() && (counts_->by_user[user_] += change) == 0) counts_->by_user.erase(user_);
  }

  bool HasShare() const {
    if (usage_->keep_alives < kGuaranteedRenewals) return true;
    const MutexLock lock(counts_->mutex);
    const auto user = counts_->by_user.find(user_);
    const std::size_t held = user != counts_->by_user.end() ? user->second : usage_->keep_alives;
    return (held + counts_->total) * kRenewalBytes < kKeepAliveMemoryBytes;
  }

  // Other calls may have taken the connection's memory. Keep-alives then use the reserve.
  bool TryCharge(std::size_t bytes) {
    if (memory_.TryResize(bytes)) {
      reserve_ = {};
      return true;
    }
    const std::shared_ptr<memory::Pool>& pool = exchange_->node.pools.reserve;
    if (reserve_.account() == nullptr) {
      reserve_ = memory::Charge(std::make_shared<memory::Account>(pool, memory::Port::kEtcd));
      reserve_.account()->SetUser(user_);
    }
    return reserve_.TryResize(bytes - memory_.bytes()) &&
           reserve_.account()->Allows({memory::Purpose::kKeepAlive});
  }

  const ExchangePtr exchange_;
  const std::shared_ptr<ConnectionUsage> usage_;
  const std::string user_;
  const std::shared_ptr<KeepAliveCounts> counts_;
  const RenewalPattern::Clock::time_point opened_ = RenewalPattern::Clock::now();
  std::size_t counted_ = 0;
  memory::Charge memory_;
  memory::Charge reserve_;
  std::deque<Renewal> renewals_;  // handlers refer to the elements that are not done
  bool requests_ended_ = false;
};

}  // namespace

std::shared_ptr<Call::Listener> StartKeepAlive(ExchangePtr exchange,
                                               std::shared_ptr<KeepAliveCounts> counts) {
  return std::make_shared<KeepAliveStream>(std::move(exchange), std::move(counts));
}

}  // namespace quorate::etcd_api::lease_service
