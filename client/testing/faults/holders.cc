#include "client/testing/faults/holders.h"

#include <algorithm>
#include <format>
#include <ranges>
#include <utility>

namespace quorate::testing::internal {
namespace {

// Each write looks its claims up, so only the latest are kept.
constexpr std::size_t kMaxClaims = 4;
constexpr std::size_t kMaxRemembered = 10'000;  // sessions
// Each holder costs every site a run with a pause.
constexpr std::size_t kMaxHolders = 3;
// A write looks up only the latest claims of its sender.
constexpr std::size_t kMaxClaimsOfAllSenders = 1000;
constexpr int kMaxLookUpsForSender = 8;

// etcd's locks and elections queue as NAME/LEASE, with the ID in hexadecimal.
std::optional<Range> EtcdQueueOf(const std::string& key, std::uint64_t lease) {
  const std::string id = std::format("{:x}", lease);
  if (!key.ends_with("/" + id)) return std::nullopt;
  return Range::Prefix(key.substr(0, key.size() - id.size()));
}

void AddIfNew(const Holder& holder, std::vector<Holder>& holders) {
  if (std::ranges::none_of(holders, std::bind_front(&Holder::EndsWith, &holder)))
    holders.push_back(holder);
}

}  // namespace

void Holders::OnWrite(const WriteCall& write, const WriteOutcome& outcome) {
  const std::lock_guard lock(mutex_);
  const bool opened = outcome.opened_session_ttl.count() > 0;
  if (opened) session_ttls_[outcome.index] = outcome.opened_session_ttl;
  if (session_ttls_.size() > kMaxRemembered) session_ttls_.erase(session_ttls_.begin());
  const std::uint64_t session = opened ? outcome.index : write.session;
  if (!write.queue_key.empty()) waiter_ = Claim{write.queue_key, outcome.index, session};
  if (!outcome.succeeded) return;
  for (const std::string& key : write.claims) {
    for (std::deque<Claim>* claims : {&claims_, &all_claims_}) {
      std::erase_if(*claims, [&key](const Claim& claim) { return claim.key == key; });
      claims->push_front({key, outcome.index, session, write.text.client});
    }
  }
  claims_.resize(std::min(claims_.size(), kMaxClaims));
  all_claims_.resize(std::min(all_claims_.size(), kMaxClaimsOfAllSenders));
  for (const Claim& claim : claims_ | std::views::take(std::ssize(write.claims)))
    Observe(Find(claim));
}

void Holders::Observe(const std::vector<Holder>& found) {
  if (found.empty() || found.front().is_waiter) return;
  const Holder& holder = found.front();
  const std::optional<Range> queue =
      holder.lease == 0 ? std::nullopt : EtcdQueueOf(holder.key, holder.lease);
  holdings_.Observe(queue ? queue->first : holder.key, holder);
}

std::vector<Holding> Holders::ListHoldings() const {
  const std::lock_guard lock(mutex_);
  return holdings_.List();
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

// The result lacks the time of a lease. It is empty once the claim has ended.
std::optional<Holder> Holders::LookUp(const Claim& claim) {
  const Result<GetReply> got = cluster_.Get(claim.key);
  if (!got || !got->found) return std::nullopt;
  Holder holder{.key = claim.key, .create_revision = got->create_revision, .lease = got->lease};
  if (got->ttl) {
    holder.time_left = *got->ttl;
  } else if (got->lease == 0) {
    const auto ttl = session_ttls_.find(claim.session);
    if (ttl == session_ttls_.end() || got->revision != claim.index) return std::nullopt;
    holder.session = claim.session;
    holder.time_left = ttl->second;
  }
  return holder;
}

// Returns false if the lease has ended.
bool Holders::AddTimeOfLease(Holder& holder) {
  const Result<LeaseDetails> details = cluster_.ReadLease(holder.lease);
  if (details) holder.time_left = details->lease.remaining;
  return details.has_value();
}

// The result is empty once the claim has ended.
std::vector<Holder> Holders::Find(const Claim& claim) {
  const std::optional<Holder> holder = LookUp(claim);
  if (!holder) return {};
  if (holder->lease == 0 || holder->time_left.count() > 0) return {*holder};
  std::vector<Holder> living;
  for (Holder& member : QueueOf(*holder)) {
    if (AddTimeOfLease(member)) living.push_back(std::move(member));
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
    Observe(found);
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

// A keep-alive has its own holder anyway, and a write that attaches a key fails with its lease.
std::vector<Holder> Holders::FindSenderOf(const WriteCall& write) {
  const bool attaches = !write.claims.empty() && write.ttl_keys.empty();
  if (write.role != WriteCall::Role::kOwn || attaches) return {};
  const std::lock_guard lock(mutex_);
  std::vector<Holder> holders;
  const auto is_new = [&](const Claim& claim) {
    const bool is_senders = claim.connection == write.text.client ||
                            (claim.session != 0 && claim.session == write.session);
    return is_senders &&
           (claim.lease == 0 || !std::ranges::contains(holders, claim.lease, &Holder::lease));
  };
  auto claim = all_claims_.begin();
  for (int count = 0; count < kMaxLookUpsForSender; ++count) {
    claim = std::find_if(claim, all_claims_.end(), is_new);
    if (claim == all_claims_.end()) break;
    std::optional<Holder> holder = LookUp(*claim);
    if (!holder || (holder->lease != 0 && !AddTimeOfLease(*holder))) {
      claim = all_claims_.erase(claim);
      continue;
    }
    (claim++)->lease = holder->lease;
    AddIfNew(*holder, holders);
  }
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
  {
    const std::lock_guard lock(mutex_);
    holdings_.OnPaused(holder);
  }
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
