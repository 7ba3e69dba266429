#include "src/server/http/overview_feed.h"

#include <algorithm>
#include <exception>
#include <system_error>
#include <utility>

#include "src/http_api/console/overview.h"
#include "src/server/util/worker.h"

namespace quorate::server {
namespace {

// A result is reused for at least this many times as long as its diagnosis took, which limits the
// feed's share of a slow or busy CPU.
constexpr int kOverviewReuseFactor = 4;

HttpReply OverviewUnavailable(const std::string& reason) {
  return {.status = 503, .body = reason + "\n", .headers = {{"Retry-After", "1"}}};
}

}  // namespace

OverviewFeed::~OverviewFeed() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  collector_.Stop();
  if (thread_.joinable()) thread_.join();
}

void OverviewFeed::Serve(std::size_t seconds, HttpReplyCallback respond) {
  const std::lock_guard lock(mutex_);
  if (waiting_.size() >= kMaxWaitingViewers) {
    return respond(OverviewUnavailable("too many requests are waiting for /cluster"));
  }
  try {
    if (!thread_.joinable()) thread_ = StartThread("console", [this] { Main(); });
  } catch (const std::system_error& error) {
    return respond(OverviewUnavailable(std::string("cannot start a thread: ") + error.what()));
  }
  idle_ = false;
  waiting_.push_back({seconds, std::move(respond)});
  wake_.notify_one();
}

bool OverviewFeed::IsIdle() const {
  const std::lock_guard lock(mutex_);
  return idle_;
}

void OverviewFeed::Main() {
  for (auto viewers = WaitForViewers(); !viewers.empty(); viewers = WaitForViewers()) {
    if (std::chrono::steady_clock::now() >= expires_) data_ = nullptr;
    for (Viewer& viewer : viewers) {
      std::exchange(viewer.respond, nullptr)(Document(viewer.seconds));
    }
  }
}

std::vector<OverviewFeed::Viewer> OverviewFeed::WaitForViewers() {
  const auto has_work = [this] { return stopping_ || !waiting_.empty(); };
  std::unique_lock lock(mutex_);
  if (!wake_.wait_for(lock, kIdleTimeout, has_work)) {
    lock.unlock();
    data_ = nullptr;
    documents_.clear();
    collector_.Release();
    lock.lock();
    idle_ = waiting_.empty();
    wake_.wait(lock, has_work);
  }
  if (stopping_) return {};
  return std::exchange(waiting_, {});
}

// An unexpected document from another member must not end this node.
HttpReply OverviewFeed::Document(std::size_t seconds) {
  try {
    if (data_ == nullptr) {
      documents_.clear();
      data_ = &collector_.Collect();
      expires_ = std::chrono::steady_clock::now() + kMaxAge;
    }
    std::string& document = documents_[seconds];
    if (document.empty()) {
      const auto started = std::chrono::steady_clock::now();
      document = http_api::FormatOverview(*data_, seconds);
      const auto now = std::chrono::steady_clock::now();
      expires_ = std::max(expires_, now + kOverviewReuseFactor * (now - started));
    }
    return {.content_type = "application/json", .body = document};
  } catch (const std::exception& error) {
    return OverviewUnavailable(std::string("cannot summarize the cluster: ") + error.what());
  }
}

}  // namespace quorate::server
