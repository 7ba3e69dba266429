#include "src/etcd_api/kv/page_queue.h"

#include <boost/asio/post.hpp>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

namespace quorate::etcd_api::kv {
namespace {

// The node counts a longer range faster, because it remembers the counts of its parts.
constexpr std::uint32_t kMaxKeysCountedLocally = 128;

std::size_t HashOfRange(const Range& range) {
  const std::hash<std::string> hash;
  return 31 * hash(range.first) + hash(range.last);
}

}  // namespace

void PageQueue::Read(Page page) {
  const gateway::UserClient* const user = page.exchange->user.get();
  Lane& lane = lanes_[user];
  if (lane.running >= running_per_user_) page.waits_since = Call::Clock::now();
  const ConnectionUsage* const connection = page.exchange->call->request().usage.get();
  lane.waiting.Push(std::move(page), connection);
  StartWaiting(user);
}

// NOLINTBEGIN(misc-no-recursion): the handlers run later
void PageQueue::StartWaiting(const gateway::UserClient* user) {
  Lane& lane = lanes_.at(user);
  while (lane.running < running_per_user_ && !lane.waiting.empty()) {
    Page page = lane.waiting.Pop();
    if (page.exchange->call->ended()) continue;
    if (page.waits_since)
      page.exchange->call->request().waits.queue += Call::Clock::now() - *page.waits_since;
    ++lane.running;
    boost::asio::io_context& loop = page.exchange->node.loop;
    boost::asio::post(loop, [self = shared_from_this(), next = std::move(page)]() mutable {
      self->Run(std::move(next));
    });
  }
  if (lane.running == 0) lanes_.erase(user);
}

// Each page is a handler of its own, so other calls wait for the running pages at most.
void PageQueue::Run(Page page) {
  if (std::optional<ScanPage> local = TryLocalPage(page)) return Finish(page, *std::move(local));
  Lane& lane = lanes_.at(page.exchange->user.get());
  if (lane.scanner == nullptr) lane.scanner = page.exchange->user->scanners->Acquire();
  const auto running = std::make_shared<Page>(std::move(page));
  lane.scanner->client.AsyncScanInView(
      running->range, running->options, running->kept_view,
      [self = shared_from_this(), running](Result<ScanPage> result) {
        self->Finish(*running, std::move(result));
      });
}

// The lane stays if `done` asks for another page.
void PageQueue::Finish(Page& page, Result<ScanPage> result) {
  page.done(std::move(result));
  --lanes_.at(page.exchange->user.get()).running;
  StartWaiting(page.exchange->user.get());
}
// NOLINTEND(misc-no-recursion)

std::optional<ScanPage> PageQueue::TryLocalPage(const Page& page) {
  if (page.kept_view != 0) return std::nullopt;
  const Exchange& exchange = *page.exchange;
  const auto scan = [&](const ScanOptions& options) {
    return exchange.reads->TryScan(*exchange.user, page.range, options);
  };
  if (!page.options.count_only) return scan(page.options);
  const std::size_t hash = HashOfRange(page.range);
  std::size_t& long_range = long_ranges_.at(hash % long_ranges_.size());
  if (long_range == hash) return std::nullopt;
  std::optional<ScanPage> count = scan(ScanOptions(page.options).PageItems(kMaxKeysCountedLocally));
  if (!count || count->resume.empty()) return count;
  long_range = hash;
  return std::nullopt;
}

}  // namespace quorate::etcd_api::kv
