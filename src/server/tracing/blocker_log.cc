#include "src/server/tracing/blocker_log.h"

#include <algorithm>
#include <chrono>
#include <ranges>
#include <utility>

#include "base/assert.h"
#include "client/proto/message_reuse.h"
#include "raft/raft.h"
#include "src/server/protocol/command_traits.h"
#include "src/server/scheduler/overrun_share.h"
#include "src/server/tracing/request_record.h"
#include "storage/state/state_machine.h"

namespace quorate::server {
namespace {

// Work is summed in slices of time, each of which keeps only its heaviest senders. A search
// therefore takes time in proportion to the wait, however many requests have ended meanwhile.
constexpr raft::Duration kBlockerSlice = std::chrono::milliseconds(100);
constexpr std::size_t kSharesPerSlice = 4;
constexpr std::size_t kMaxBlockerShares = 512;
// A blocker must account for this fraction of a wait. It is small because several senders may
// share a queue, and because writes also hold it while they are replicated.
constexpr int kMinWaitDivisor = 8;
constexpr raft::Duration kExpensiveCpuTime = std::chrono::milliseconds(20);

std::shared_ptr<const Blocker> NewBlocker(const Request& request, bool is_expensive) {
  return std::make_shared<const Blocker>(
      Blocker{.activity = request.operation->name,
              .is_expensive = is_expensive,
              .user = std::string(TracedUser(request.client->user)),
              .client = request.client->name,
              .request_id = request.request_id,
              .address = request.client->address,
              .key = request.key});
}

std::shared_ptr<const Blocker> NewBlocker(Blocker blocker, bool is_expensive) {
  blocker.is_expensive = is_expensive && !blocker.is_background;
  return std::make_shared<const Blocker>(std::move(blocker));
}

}  // namespace

bool Blocker::IsLike(const Blocker& other) const {
  return activity == other.activity && user == other.user && client == other.client;
}

bool Blocker::IsLike(const Request& request) const {
  return activity == request.operation->name && user == TracedUser(request.client->user) &&
         client == request.client->name;
}

// A gateway's connection has many callers.
bool Blocker::IsFromSenderOf(const Request& request) const {
  const Client& sender = *request.client;
  if (address.empty()) return !user.empty() && user == sender.user;
  return !sender.is_gateway && address == sender.address;
}

std::string Blocker::Describe() const {
  std::string text = activity;
  if (!user.empty()) {
    text += " by user " + user;
  } else if (!client.empty()) {
    text += " by client " + client;
  }
  return request_id.empty() ? text : text + " (request " + request_id + ")";
}

std::optional<Blocker> BlockerOfEntry(const raft::Raft& core, const storage::Applied& applied) {
  const std::vector<raft::Entry> entries = core.log().Slice(applied.index, applied.index, 1);
  wire::Command command;
  if (entries.empty() || !wire::ParseCommand(entries.front().data.view(), command)) {
    return std::nullopt;
  }
  const Operation* const operation = OperationOf(command);
  if (operation == nullptr) {
    return Blocker{.activity = "the removal of expired keys or history", .is_background = true};
  }
  if (core.role() == raft::Role::kLeader && applied.term == core.term()) return std::nullopt;
  return Blocker{.activity = operation->name,
                 .user = std::string(TracedUser(command.user())),
                 .key = KeyPrefix(FirstKey(command))};
}

// Returns null if the slice is full of heavier senders.
template <typename Source>
BlockerLog::Share* BlockerLog::ShareFor(const Source& source, raft::Duration took, raft::Time now) {
  if (now >= slice_ends_) {
    slice_ends_ = now + kBlockerSlice;
    slice_shares_ = 0;
  }
  QUORATE_ASSERT(slice_shares_ <= shares_.size(), "the current slice is never dropped");
  Share* lightest = nullptr;
  for (Share& share : shares_ | std::views::reverse | std::views::take(slice_shares_)) {
    if (share.blocker->IsLike(source)) return &share;
    if (lightest == nullptr || share.total < lightest->total) lightest = &share;
  }
  if (lightest != nullptr && slice_shares_ == kSharesPerSlice) {
    return took > lightest->total ? &(*lightest = {}) : nullptr;
  }
  if (shares_.size() == kMaxBlockerShares) shares_.pop_front();
  ++slice_shares_;
  return &shares_.emplace_back();
}

template <typename Source>
void BlockerLog::AddToSlice(const Source& source, const Origin& origin, const Work& work,
                            raft::Time now) {
  const raft::Duration took = std::max(work.took, work.cpu);
  Share* const share = took.count() > 0 ? ShareFor(source, took, now) : nullptr;
  if (share == nullptr) return;
  share->total += took;
  share->ended = now;
  if (took <= share->longest) return;
  share->longest = took;
  share->origin = origin;
  share->blocker = NewBlocker(source, work.cpu >= kExpensiveCpuTime);
}

void BlockerLog::Add(const Request& request, const Work& work, raft::Time now) {
  AddToSlice(request, OriginOf(request), work, now);
}

void BlockerLog::Add(const Blocker& blocker, const Work& work, raft::Time now) {
  AddToSlice(blocker, {}, work, now);
}

void BlockerLog::OnStarted(std::uint64_t ticket, const Request& request, bool is_expensive,
                           raft::Time now) {
  started_.push_back({ticket, NewBlocker(request, is_expensive), OriginOf(request), now});
}

void BlockerLog::OnEnded(std::uint64_t ticket, const Request* request, const Work& work,
                         raft::Time now) {
  const auto started = std::ranges::find(started_, ticket, &Started::ticket);
  if (started != started_.end()) {
    AddToSlice(*started->blocker, started->origin, work, now);
    started_.erase(started);
  } else if (request != nullptr) {
    Add(*request, work, now);
  }
}

BlockerLog::Found BlockerLog::Find(const Request& request, raft::Duration wait, bool includes_rests,
                                   raft::Time now) const {
  const raft::Duration max_rest = includes_rests ? OverrunShare::kMaxRest : raft::Duration(0);
  // Visits each blocker, with the part of the request's time that it can explain.
  const auto for_each = [&](const auto& visit) {
    if (!started_.empty() && started_.front().origin != OriginOf(request)) {
      visit(started_.front().blocker, now - std::max(started_.front().at, request.received));
    }
    for (const Share& share : shares_ | std::views::reverse) {
      if (share.ended + kBlockerSlice + max_rest < request.received) break;
      const raft::Duration rest =
          std::min(max_rest, (OverrunShare::kPeriodFactor - 1) * share.longest);
      const raft::Duration part =
          std::min(share.total + rest, share.ended + rest - request.received);
      if (part.count() > 0 && share.origin != OriginOf(request)) visit(share.blocker, part);
    }
  };
  const std::shared_ptr<const Blocker>* heaviest = nullptr;
  raft::Duration most{0};
  for_each([&](const std::shared_ptr<const Blocker>& blocker, raft::Duration part) {
    if (part > most) heaviest = &blocker;
    most = std::max(most, part);
  });
  if (heaviest == nullptr) return {};
  raft::Duration explained{0};
  for_each([&](const std::shared_ptr<const Blocker>& blocker, raft::Duration part) {
    if (blocker->IsLike(**heaviest)) explained += part;
  });
  if (explained < wait / kMinWaitDivisor) return {};
  return {.blocker = *heaviest, .delay = std::min(explained, wait)};
}

}  // namespace quorate::server
