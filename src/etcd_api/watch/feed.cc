#include "src/etcd_api/watch/feed.h"

#include <algorithm>
#include <utility>

namespace quorate::etcd_api::watch {

Feed::Feed(std::shared_ptr<Source> source, std::shared_ptr<const KeySpace> keys, Range range,
           std::uint64_t after, bool previous, std::shared_ptr<memory::Account> account,
           std::size_t window_bytes)
    : source_(std::move(source)),
      window_bytes_(window_bytes),
      window_(std::move(keys), std::move(range), after, previous, std::move(account)) {}

Feed::~Feed() {
  polling_.Cancel();
  probing_.Cancel();
}

Feed::Ticket Feed::Await(const Range& range, Wake wake) {
  const Ticket ticket = ++last_ticket_;
  waiters_.emplace(ticket, Waiter{range.first, std::move(wake)});
  ranges_.Insert(ticket, range.first, range.last);
  return ticket;
}

void Feed::Forget(Ticket ticket) {
  const auto waiter = waiters_.find(ticket);
  ranges_.Erase(ticket, waiter->second.first);
  waiters_.erase(waiter);
}

void Feed::WakeWaiter(Ticket ticket, std::uint64_t unchanged_through) {
  const Wake wake = std::move(waiters_.at(ticket).wake);
  Forget(ticket);
  wake(unchanged_through);
}

void Feed::Reach(std::uint64_t revision, const Observer& observer) {
  wanted_ = std::max(wanted_, revision);
  observers_.insert(observer);
  if (!probing_) Probe();
}

void Feed::Read(std::uint64_t answer_at, const Cancellation& cancellation,
                ChargedPageCallback done) {
  ReadChargedPage(*source_,
                  {.range = window_.range(),
                   .after = window_.through(),
                   .answer_at = answer_at,
                   .cancellation = cancellation,
                   .previous = window_.previous()},
                  memory::Charge(window_.memory().account()), std::move(done));
}

void Feed::Poll() {
  Read(/*answer_at=*/0, polling_,
       [weak = weak_from_this()](Result<ChangePage> page, memory::Charge charge) {
         const auto self = weak.lock();
         if (self == nullptr) return;
         // An idle feed keeps no changes.
         if (page && page->changes.empty()) self->window_.Trim(0);
         self->OnPage(std::move(page), std::move(charge));
         if (!self->error_) self->Poll();
       });
}

void Feed::Probe() {
  probing_ = Cancellation::Make();
  Read(wanted_, probing_,
       [weak = weak_from_this(), probe = probing_](Result<ChangePage> page, memory::Charge charge) {
         const auto self = weak.lock();
         if (self == nullptr || self->probing_.state() != probe.state()) return;
         self->probing_ = {};
         // The poll holds the last watch of the user's quota, and will get there too.
         if (!page && page.error().code == ErrorCode::kTooMany) return;
         self->OnPage(std::move(page), std::move(charge));
       });
}

void Feed::OnPage(Result<ChangePage> page, memory::Charge charge) {
  if (error_) return;
  if (page) {
    for (const KeyChange& change : page->changes) {
      if (change.revision <= window_.through()) continue;
      while (const auto ticket = ranges_.Find(change.key)) WakeWaiter(*ticket, change.revision - 1);
    }
    const auto& account = window_.memory().account();
    window_.Trim(account->AskForBuffer(kSmallPageBytes) ? window_bytes_ : 0);
    window_.Append(*std::move(page), std::move(charge));
  } else {
    error_ = std::move(page.error());
    while (const auto ticket = ranges_.Any()) WakeWaiter(*ticket, window_.through());
    window_.Trim(0);
  }
  // A probe that the user's quota rejects would otherwise still be retried.
  if (error_ || window_.through() >= wanted_) std::exchange(probing_, {}).Cancel();
  for (const Observer& observer : std::exchange(observers_, {})) {
    if (const auto notify = observer.lock()) (*notify)();
  }
}

}  // namespace quorate::etcd_api::watch
