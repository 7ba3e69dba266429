#include "client/testing/faults/holders.h"

#include <algorithm>
#include <format>

namespace quorate::testing::internal {
namespace {

// Each write looks its claims up, so only the latest are kept.
constexpr std::size_t kMaxClaims = 4;
constexpr std::size_t kMaxRemembered = 10'000;  // sessions
// Each holder costs every site a run with a pause.
constexpr std::size_t kMaxHolders = 3;
// A key with a longer TTL is more likely a marker or a cached value than a lock.
constexpr std::chrono::minutes kMaxTtlOfLock{1};

// etcd's locks and elections queue as NAME/LEASE, with the ID in hexadecimal.
std::optional<Range> EtcdQueueOf(const std::string& key, std::uint64_t lease) {
  const std::string id = std::format("{:x}", lease);
  if (!key.ends_with("/" + id)) return std::nullopt;
  return Range::Prefix(key.substr(0, key.size() - id.size()));
}

void AddIfNew(const Holder& holder, std::vector<Holder>& holders) {
  const auto shares_lease = [&holder](const Holder& other) {
    return (holder.lease != 0 && holder.lease == other.lease) ||
           (holder.session != 0 && holder.session == other.session);
  };
  if (std::ranges::none_of(holders, shares_lease)) holders.push_back(holder);
}

}  // namespace

bool Holder::MayBeRevoked() const {
  return session != 0 || lease != 0 || time_left <= kMaxTtlOfLock;
}

bool Holder::IsRenewedBy(const WriteCall& write) const {
  return (session != 0 && write.session == session) || (lease != 0 && write.lease == lease) ||
         std::ranges::count(write.ttl_keys, key) > 0;
}

void Holders::OnWrite(const WriteCall& write, const WriteOutcome& outcome) {
  const std::lock_guard lock(mutex_);
  const bool opened = outcome.opened_session_ttl.count() > 0;
  if (opened) session_ttls_[outcome.index] = outcome.opened_session_ttl;
  if (session_ttls_.size() > kMaxRemembered) session_ttls_.erase(session_ttls_.begin());
  const std::uint64_t session = opened ? outcome.index : write.session;
  if (!write.queue_key.empty()) waiter_ = Claim{write.queue_key, outcome.index, session};
  if (!outcome.succeeded) return;
  for (const std::string& key : write.claims) {
    std::erase_if(claims_, [&key](const Claim& claim) { return claim.key == key; });
    claims_.push_front({key, outcome.index, session});
  }
  claims_.resize(std::min(claims_.size(), kMaxClaims));
}

// The holder and the first waiter of an etcd lock, or else `member` itself, without their times.
std::vector<Holder> Holders::QueueOf(const Holder& member) {
  const std::optional<Range> range = EtcdQueueOf(member.key, member.lease);
  if (!range) return {member};
  Result<ScanPage> page = cluster_.Scan(*range);
  if (!page) return {member};
  std::ranges::sort(page->items, {}, &Item::create_revision);
  std::vector<Holder> queue;
  for (const Item& item : page->items) {
    if (item.lease == 0 || queue.size() == 2) continue;
    queue.push_back({.key = item.key, .lease = item.lease, .is_waiter = !queue.empty()});
  }
  return queue;
}

// The result is empty once the claim has ended.
std::vector<Holder> Holders::Find(const Claim& claim) {
  const Result<GetReply> got = cluster_.Get(claim.key);
  if (!got || !got->found) return {};
  Holder holder{.key = claim.key, .create_revision = got->create_revision, .lease = got->lease};
  if (got->ttl) {
    holder.time_left = *got->ttl;
    return {holder};
  }
  if (got->lease == 0) {
    const auto ttl = session_ttls_.find(claim.session);
    if (ttl == session_ttls_.end() || got->revision != claim.index) return {};
    holder.session = claim.session;
    holder.time_left = ttl->second;
    return {holder};
  }
  std::vector<Holder> living;
  for (const Holder& member : QueueOf(holder)) {
    const Result<LeaseDetails> details = cluster_.ReadLease(member.lease);
    if (details) living.emplace_back(member).time_left = details->lease.remaining;
  }
  return living;
}

std::vector<Holder> Holders::FindOfLease(std::uint64_t lease) {
  const Result<LeaseDetails> details = cluster_.ListLeaseKeys(lease);
  if (!details || details->keys.empty()) return {};
  Holder holder{
      .key = details->keys.front(), .lease = lease, .time_left = details->lease.remaining};
  const std::vector<Holder> queue = QueueOf(holder);
  holder.is_waiter = !queue.empty() && queue.front().lease != lease;
  return {holder};
}

std::vector<Holder> Holders::FindLatest() {
  const std::lock_guard lock(mutex_);
  std::vector<Holder> holders;
  for (auto claim = claims_.begin(); claim != claims_.end();) {
    const std::vector<Holder> found = Find(*claim);
    for (const Holder& holder : found) AddIfNew(holder, holders);
    claim = found.empty() ? claims_.erase(claim) : std::next(claim);
  }
  std::vector<Holder> waiters = waiter_ ? Find(*waiter_) : std::vector<Holder>();
  if (waiters.empty()) waiter_.reset();
  for (Holder& waiter : waiters) {
    waiter.is_waiter = true;
    AddIfNew(waiter, holders);
  }
  std::ranges::stable_sort(holders, {}, &Holder::is_waiter);
  return holders;
}

std::vector<Holder> Holders::FindFor(const WriteCall& write) {
  if (write.role == WriteCall::Role::kAuxiliary) return {};
  const bool renews = write.role == WriteCall::Role::kKeepAlive;
  if (renews && write.lease != 0) return FindOfLease(write.lease);
  std::vector<Holder> holders = FindLatest();
  std::erase_if(holders, [&](const Holder& one) { return renews && !one.IsRenewedBy(write); });
  holders.resize(std::min(holders.size(), kMaxHolders));
  return holders;
}

bool Holders::TakesOrReleases(const WriteCall& write) {
  const std::lock_guard lock(mutex_);
  return !write.claims.empty() || std::ranges::count(claims_, write.text.key, &Claim::key) > 0;
}

bool Holders::HasEnded(const Holder& holder) {
  if (holder.lease != 0) {
    const Result<LeaseDetails> details = cluster_.ReadLease(holder.lease);
    if (details || details.error().code != ErrorCode::kLeaseNotFound) return false;
  }
  const Result<GetReply> got = cluster_.Get(holder.key);
  if (!got) return false;
  if (!got->found || got->lease != holder.lease) return true;
  return holder.lease == 0 && got->create_revision != holder.create_revision;
}

// The limit allows for a renewal that was under way, and for an election. It is reached if the key
// has been made permanent, or if the cluster is down.
void Holders::AwaitExpiry(const Holder& holder, const std::function<bool()>& sleep) {
  constexpr std::chrono::seconds kMargin{3};
  const Clock::time_point limit = Clock::now() + 2 * holder.time_left + kMargin;
  while (!HasEnded(holder) && Clock::now() < limit && sleep()) continue;
}

void Holders::Revoke(const Holder& holder) {
  if (holder.session != 0) {
    static_cast<void>(cluster_.RevokeSessions({.ids = {holder.session}}));
  } else if (holder.lease != 0) {
    static_cast<void>(cluster_.RevokeLease(holder.lease));
  } else if (const Result<GetReply> got = cluster_.Get(holder.key);
             got && got->found && got->create_revision == holder.create_revision) {
    static_cast<void>(
        cluster_.Execute({.when = {Compare::Revision(holder.key, Relation::kEqual, got->revision)},
                          .then = {Change::Delete(holder.key)}}));
  }
}

}  // namespace quorate::testing::internal
