#include "src/etcd_api/kv/page_queue.h"

#include <utility>

namespace quorate::etcd_api::kv {

void PageQueue::Read(Page page) {
  const gateway::UserClient* const user = page.exchange->user.get();
  Lane& lane = lanes_[user];
  if (lane.scanner == nullptr) lane.scanner = user->scanners->Acquire();
  const auto [pages, is_new] = lane.waiting.try_emplace(page.exchange->call->request().usage.get());
  if (is_new) lane.turns.push_back(pages->first);
  if (lane.running >= running_per_user_) page.waits_since = Call::Clock::now();
  pages->second.push_back(std::move(page));
  StartWaiting(user);
}

PageQueue::Page PageQueue::TakeNext(Lane& lane) {
  const auto pages = lane.waiting.find(lane.turns.front());
  lane.turns.pop_front();
  Page page = std::move(pages->second.front());
  pages->second.pop_front();
  if (pages->second.empty()) {
    lane.waiting.erase(pages);
  } else {
    lane.turns.push_back(pages->first);
  }
  return page;
}

void PageQueue::StartWaiting(const gateway::UserClient* user) {
  Lane& lane = lanes_.at(user);
  while (lane.running < running_per_user_ && !lane.turns.empty()) {
    Page page = TakeNext(lane);
    if (page.exchange->call->ended()) continue;
    if (page.waits_since)
      page.exchange->call->request().waits.queue += Call::Clock::now() - *page.waits_since;
    ++lane.running;
    lane.scanner->client.AsyncScan(page.range, page.options,
                                   [self = shared_from_this(), exchange = page.exchange,
                                    done = std::move(page.done)](Result<ScanPage> result) mutable {
                                     // The lane stays if `done` asks for another page.
                                     done(std::move(result));
                                     --self->lanes_.at(exchange->user.get()).running;
                                     self->StartWaiting(exchange->user.get());
                                   });
  }
  if (lane.running == 0) lanes_.erase(user);
}

}  // namespace quorate::etcd_api::kv
