// The injected bugs in which a timer of the Raft core never fires.
#include <cstdint>
#include <optional>
#include <set>
#include <tuple>
#include <variant>
#include <vector>

#include "raft/raft.h"
#include "tests/controls/linked_bugs.h"

namespace quorate::raft {
namespace {

bool transfer_never_abandoned = false;
bool snapshot_offered_once = false;

// Whether the target of this leader's last transfer has been silent since the core abandoned it.
bool AwaitsSilentTarget(const Raft& core, Time now) {
  static NodeId target = kNoNode;
  if (core.transfer_to() != kNoNode) {
    target = core.transfer_to();
    return false;
  }
  const auto peer = core.progress().find(target);
  if (peer == core.progress().end() || now - peer->second.last_heard < core.options().election) {
    target = kNoNode;
  }
  return target != kNoNode;
}

// A follower that has restarted, and thus has another clock, gets a new offer.
bool IsRepeatedOffer(const Raft& core, const Message& message) {
  static std::set<std::tuple<Term, NodeId, std::uint64_t, std::uint64_t>> offered;
  const auto* offer = std::get_if<SnapshotOffer>(&message.body);
  const auto peer = core.progress().find(message.to);
  if (offer == nullptr || peer == core.progress().end()) return false;
  const std::uint64_t clock = peer->second.clock.value_or(ClockReading{}).clock_id;
  return !offered.emplace(core.term(), message.to, clock, offer->snapshot).second;
}

}  // namespace

void InjectTransferNeverAbandoned() {
  transfer_never_abandoned = true;
}

void InjectSnapshotOfferedOnce() {
  snapshot_offered_once = true;
}

// The linker's option --wrap defines the following symbols. The first parameter is `this`.

bool RealHandingOver(const Raft* core, Time now) asm("__real_" QUORATE_HANDING_OVER);
bool WrappedHandingOver(const Raft* core, Time now) asm("__wrap_" QUORATE_HANDING_OVER);

bool WrappedHandingOver(const Raft* core, Time now) {
  if (transfer_never_abandoned && AwaitsSilentTarget(*core, now)) return true;
  return RealHandingOver(core, now);
}

Ready RealTakeReady(Raft* core, Time now) asm("__real_" QUORATE_TAKE_READY);
Ready WrappedTakeReady(Raft* core, Time now) asm("__wrap_" QUORATE_TAKE_READY);

Ready WrappedTakeReady(Raft* core, Time now) {
  Ready ready = RealTakeReady(core, now);
  if (snapshot_offered_once) {
    std::erase_if(ready.messages,
                  [core](const Message& message) { return IsRepeatedOffer(*core, message); });
  }
  return ready;
}

}  // namespace quorate::raft
