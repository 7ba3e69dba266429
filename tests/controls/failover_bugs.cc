// The injected bugs by which a node keeps work that it should pass to another node.
#include <algorithm>
#include <atomic>
#include <boost/asio/io_context.hpp>
#include <utility>
#include <variant>
#include <vector>

#include "client/types/member_options.h"
#include "raft/raft.h"
#include "src/gateway/message/load.h"
#include "tests/controls/linked_bugs.h"

namespace quorate {
namespace {

bool never_gives_way = false;
bool stays_when_stalled = false;
bool port_never_races = false;
std::atomic<bool> has_stalled_thread = false;

}  // namespace

void InjectNeverGivesWay() {
  never_gives_way = true;
}

void InjectStalledLeaderStays() {
  stays_when_stalled = true;
}

void InjectPortNeverRaces() {
  port_never_races = true;
}

void NoteStalledThreads(const std::vector<WatchedThread::Sample>& samples) {
  static std::vector<WatchedThread::Sample> before;
  has_stalled_thread = std::ranges::any_of(samples, [](const WatchedThread::Sample& now) {
    const auto earlier = std::ranges::find(before, now.id, &WatchedThread::Sample::id);
    return now.busy && earlier != before.end() && earlier->busy && earlier->steps == now.steps;
  });
  before = samples;
}

// The linker's option --wrap defines the following symbols. The first parameter is `this`.

void RealGiveWay(void* replica, raft::NodeId successor) asm("__real_" QUORATE_GIVE_WAY);
void WrappedGiveWay(void* replica, raft::NodeId successor) asm("__wrap_" QUORATE_GIVE_WAY);

void WrappedGiveWay(void* replica, raft::NodeId successor) {
  if (!never_gives_way) RealGiveWay(replica, successor);
}

using Transfer = std::variant<raft::NodeId, raft::ChangeRejection>;
Transfer RealTransfer(void* replica, raft::NodeId target) asm("__real_" QUORATE_TRANSFER);
Transfer WrappedTransfer(void* replica, raft::NodeId target) asm("__wrap_" QUORATE_TRANSFER);

Transfer WrappedTransfer(void* replica, raft::NodeId target) {
  if (stays_when_stalled && has_stalled_thread) return target;
  return RealTransfer(replica, target);
}

void RealClientPool(void* pool, boost::asio::io_context& loop, MemberOptions options,
                    HttpLoad& load) asm("__real_" QUORATE_CLIENT_POOL);
void WrappedClientPool(void* pool, boost::asio::io_context& loop, MemberOptions options,
                       HttpLoad& load) asm("__wrap_" QUORATE_CLIENT_POOL);

void WrappedClientPool(void* pool, boost::asio::io_context& loop, MemberOptions options,
                       HttpLoad& load) {
  if (port_never_races) options.race_reads = false;
  RealClientPool(pool, loop, std::move(options), load);
}

}  // namespace quorate
