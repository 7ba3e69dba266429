#include "src/server/global/notice_gate.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/bytes.h"
#include "client/proto/limits.h"
#include "client/proto/wire.pb.h"
#include "src/node/read/freshness.h"
#include "storage/state/global/written_keys.h"

namespace quorate::server {
namespace notice_gate {
namespace {

// A longer notice is widened to one range for each prefix, which bounds its work on every member.
constexpr std::size_t kMaxSpans = 16;
// Strong reads of a notice's keys are slower until it closes, so a failed closing is soon repeated.
// The pause keeps a leader that rejects writes from spinning.
constexpr raft::Duration kClosingRetry = std::chrono::milliseconds(100);

storage::Spans WidenWithinPrefixes(const storage::Spans& spans, const KeySet& global) {
  storage::Spans wide;
  for (const KeySet::Span& span : spans) {
    if (!wide.empty() && global.FindFrom(wide.back().first) == global.FindFrom(span.first)) {
      wide.back().last = span.last;
    } else {
      wide.push_back(span);
    }
  }
  return wide;
}

template <typename Item>
Item TakeFront(std::deque<Item>& items) {
  const Item item = items.front();
  items.pop_front();
  return item;
}

}  // namespace
}  // namespace notice_gate

// If the prefixes have changed so that the write needs no notice, it gets one on all keys.
std::string EncodeNotice(const wire::Command& write, const KeySet& global) {
  storage::Spans spans = KeySet(storage::SpansToAnnounce(write, global), /*join=*/true).spans();
  if (spans.size() > notice_gate::kMaxSpans)
    spans = notice_gate::WidenWithinPrefixes(spans, global);
  if (spans.empty()) spans.resize(1);
  wire::Command command;
  for (KeySet::Span& span : spans) {
    wire::UpdateNotices::Span& open = *command.mutable_update_notices()->add_open();
    open.set_first(std::move(span.first));
    open.set_last(std::move(span.last));
  }
  return command.SerializeAsString();
}

std::string EncodeClosing(const std::vector<raft::Index>& notices) {
  wire::Command command;
  command.mutable_update_notices()->mutable_close()->Assign(notices.begin(), notices.end());
  return command.SerializeAsString();
}

// Returns false if the write has no reason to wait.
bool NoticeGate::JoinLine(const Write& write, const wire::Command& command, bool needs_notice) {
  if (!needs_notice && !lines_.contains(write.sender)) return false;
  Line& line = lines_[write.sender];
  const Footprint footprint = FootprintOf(command, attached_);
  const ConflictIndex::Group last = line.tickets.empty() ? 0 : line.tickets.rbegin()->first;
  const ConflictIndex::Group group =
      needs_notice ? last + 1 : line.conflicts.LastConflict(footprint);
  if (group == 0) return false;
  line.tickets.emplace(group, write.ticket);
  line.conflicts.Add(footprint, group);
  return true;
}

bool NoticeGate::MustSee(const wire::Command& command) const {
  return HasWrites() || !attached_.empty() || command.has_change_global();
}

bool NoticeGate::Hold(const Write& write, const wire::Command& command, const KeySet& global) {
  const bool needs_notice = !storage::SpansToAnnounce(command, global).empty() ||
                            !storage::SpansToAnnounce(command, expected_).empty();
  const bool waits = write.sender.ordered ? JoinLine(write, command, needs_notice) : needs_notice;
  attached_.OnWrite(write.ticket, command);
  if (global.empty()) attached_ = {};  // The last prefix is gone, so writes may bypass the gate.
  // The first prefix is added without a wait, but the writes behind it already need notices.
  const bool adds_prefix = command.change_global().has_add();
  if (!waits && !adds_prefix) return false;
  const Stage stage = waits ? Stage::kReady : Stage::kReleased;
  Held& held = held_[write.ticket] = {write, stage, needs_notice, adds_prefix};
  if (adds_prefix) ExpectPrefix(command.change_global().add());
  if (!needs_notice) return waits;
  held.stage = Stage::kOverQuota;
  Quota& quota = quotas_[write.sender.Account()];
  quota.waiting.push_back(write.ticket);
  Admit(quota);
  return true;
}

void NoticeGate::ExpectPrefix(const std::string& prefix) {
  ++adding_;
  storage::Spans spans = expected_.spans();
  if (spans.size() >= wire::kMaxGlobalPrefixes) return;  // the cluster accepts no more
  spans.push_back({prefix, PrefixEnd(prefix)});
  expected_ = KeySet(std::move(spans), /*join=*/true);
}

const KeySet& NoticeGate::KeysToAnnounce(const KeySet& global) const {
  static const KeySet kAll = KeySet::All();
  return adding_ == 0 ? global : kAll;
}

void NoticeGate::Admit(Quota& quota) {
  for (; quota.used < kMaxNoticesPerUser && !quota.waiting.empty(); ++quota.used) {
    to_announce_.push_back(notice_gate::TakeFront(quota.waiting));
  }
}

std::optional<NoticeGate::Ticket> NoticeGate::NextToAnnounce() {
  if (to_announce_.empty()) return std::nullopt;
  const Ticket ticket = notice_gate::TakeFront(to_announce_);
  held_.at(ticket).stage = Stage::kAnnouncing;
  return ticket;
}

bool NoticeGate::IsAnnouncing(Ticket ticket) const {
  const auto found = held_.empty() ? held_.end() : held_.find(ticket);
  return found != held_.end() && found->second.stage == Stage::kAnnouncing;
}

// The leader's clock may run fast, so the wait is lengthened by more than its error.
void NoticeGate::OnAnnounced(Ticket ticket, raft::Index notice, raft::Duration wait,
                             raft::Time now) {
  Held& held = held_.at(ticket);
  held.stage = Stage::kWaiting;
  held.write.notice = notice;
  planned_wait_ = wait + 2 * ClockError(wait);
  waiting_.emplace(now + planned_wait_, ticket);
}

std::optional<NoticeGate::Write> NoticeGate::NextToRelease(raft::Time now) {
  while (!waiting_.empty() && waiting_.begin()->first <= now) {
    Held& held = held_.at(waiting_.extract(waiting_.begin()).mapped());
    if (!held.write.sender.ordered) return Release(held);
    held.stage = Stage::kReady;
    to_advance_.push_back(held.write.sender);
  }
  for (; !to_advance_.empty(); to_advance_.pop_front()) {
    if (Held* const held = TakeReady(to_advance_.front())) return Release(*held);
  }
  return std::nullopt;
}

NoticeGate::Write NoticeGate::Release(Held& held) {
  held.stage = Stage::kReleased;
  return held.write;
}

// Removes the first write of the sender's line if it is ready. A write that has ended stays in its
// line until it is at the front.
NoticeGate::Held* NoticeGate::TakeReady(const Sender& sender) {
  const auto line = lines_.find(sender);
  if (line == lines_.end()) return nullptr;
  auto& [tickets, conflicts] = line->second;
  Held* ready = nullptr;
  for (; ready == nullptr && !tickets.empty(); tickets.erase(tickets.begin())) {
    const auto found = held_.find(tickets.begin()->second);
    if (found == held_.end()) continue;
    if (found->second.stage != Stage::kReady) break;
    ready = &found->second;
  }
  if (tickets.empty()) {
    lines_.erase(line);
  } else {
    conflicts.RemoveUpTo(tickets.begin()->first - 1);
  }
  return ready;
}

void NoticeGate::End(Ticket ticket, bool applied) {
  if (held_.empty()) return;
  auto ended = held_.extract(ticket);
  if (ended.empty()) return;
  Held& held = ended.mapped();
  if (held.adds_prefix && --adding_ == 0) expected_ = KeySet({}, true);
  if (held.write.notice != 0 && !applied) abandoned_.push_back(held.write.notice);
  if (held.stage != Stage::kReleased && held.write.sender.ordered) {
    to_advance_.push_back(held.write.sender);
  }
  if (!held.needs_notice) return;
  const auto quota = quotas_.find(held.write.sender.Account());
  --quota->second.used;
  Admit(quota->second);
  if (quota->second.used == 0) quotas_.erase(quota);
}

std::vector<raft::Index> NoticeGate::TakeAbandoned(raft::Time now) {
  if (!closing_.empty() || now < close_after_) return {};
  closing_ = std::exchange(abandoned_, {});
  return closing_;
}

void NoticeGate::OnClosed(bool applied, raft::Time now) {
  const std::vector<raft::Index> notices = std::exchange(closing_, {});
  if (applied) return;
  abandoned_.insert(abandoned_.end(), notices.begin(), notices.end());
  close_after_ = now + notice_gate::kClosingRetry;
}

raft::Time NoticeGate::NextDeadline() const {
  if (!to_announce_.empty() || !to_advance_.empty()) return raft::Time(0);
  const bool closes = !abandoned_.empty() && closing_.empty();
  return std::min(waiting_.empty() ? raft::Time::max() : waiting_.begin()->first,
                  closes ? close_after_ : raft::Time::max());
}

std::vector<NoticeGate::Ticket> NoticeGate::Waiting() const {
  std::vector<Ticket> tickets;
  for (const auto& [ticket, held] : held_) {
    if (held.stage != Stage::kReleased) tickets.push_back(ticket);
  }
  std::ranges::sort(tickets);
  return tickets;
}

}  // namespace quorate::server
