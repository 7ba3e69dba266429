#include "src/server/rpc/notice_gate.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "client/proto/wire.pb.h"
#include "src/node/read/freshness.h"
#include "storage/state/global/written_keys.h"

namespace quorate::server {
namespace notice_gate {
namespace {

// A longer notice is widened to one range for each prefix, which bounds its work on every member.
constexpr std::size_t kMaxSpans = 16;
constexpr raft::Duration kClosingRetry = std::chrono::milliseconds(100);

// The connections of a user share a quota.
NoticeGate::Sender AccountOf(const NoticeGate::Sender& sender) {
  if (!sender.user.empty()) return {.user = sender.user};
  return {.connection = sender.connection, .caller = sender.caller};
}

bool IsSingleKey(const KeySet::Span& span) {
  return span.last.size() == span.first.size() + 1 && span.last.back() == '\0' &&
         span.last.starts_with(span.first);
}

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

std::size_t HashOf(const KeySet& keys) {
  constexpr std::size_t kFactor = 1'000'003;
  const std::hash<std::string> hash;
  std::size_t all = 0;
  for (const KeySet::Span& span : keys.spans()) {
    all = (all * kFactor + hash(span.first)) * kFactor + hash(span.last);
  }
  return all;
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

NoticeGate::Footprint NoticeGate::FootprintOf(const wire::Command& command, const KeySet& global) {
  Footprint footprint{.names = {},
                      .prefixes = notice_gate::HashOf(global),
                      .session = command.session().id(),
                      .closed_session = command.close_session().id()};
  if (command.session().ordered()) footprint.names.push_back(command.session().id());
  if (command.has_change_access() || command.has_change_history() || command.has_change_global()) {
    return footprint;  // these affect every key, but write none
  }
  for (const KeySet::Span& span : storage::WrittenSpans(command)) {
    if (global.Contains(span.first, span.last)) continue;
    footprint.names.push_back(std::hash<std::string>()(span.first));
    footprint.has_range = footprint.has_range || !notice_gate::IsSingleKey(span);
  }
  return footprint;
}

void NoticeGate::Line::Add(const Footprint& footprint) {
  names.insert(footprint.names.begin(), footprint.names.end());
  ranges += footprint.has_range ? 1 : 0;
  prefixes.insert(footprint.prefixes);
  sessions.insert(footprint.session);
}

void NoticeGate::Line::Remove(const Footprint& footprint) {
  for (const std::size_t name : footprint.names) names.erase(names.find(name));
  ranges -= footprint.has_range ? 1 : 0;
  prefixes.erase(prefixes.find(footprint.prefixes));
  sessions.erase(sessions.find(footprint.session));
}

// After a change of the prefixes, a held write may have omitted any key.
bool NoticeGate::Line::Blocks(const Footprint& later) const {
  if (prefixes.empty()) return false;
  if (*prefixes.begin() != later.prefixes || *prefixes.rbegin() != later.prefixes) return true;
  if (later.closed_session != 0 && sessions.contains(later.closed_session)) return true;
  if (later.has_range) return !names.empty();
  return std::ranges::any_of(
      later.names, [this](std::size_t name) { return ranges > 0 || names.contains(name); });
}

bool NoticeGate::Hold(const Write& write, const wire::Command& command, const KeySet& global) {
  const bool needs_notice = !storage::SpansToAnnounce(command, global).empty();
  const auto line = lines_.find(write.sender);
  if (!needs_notice && line == lines_.end()) return false;
  Footprint footprint = FootprintOf(command, global);
  if (!needs_notice && !line->second.Blocks(footprint)) return false;
  if (write.sender.ordered) {
    Line& own = lines_[write.sender];
    own.tickets.push_back(write.ticket);
    own.Add(footprint);
  }
  Held& held = held_[write.ticket] = {write, std::move(footprint), Stage::kReady, needs_notice};
  if (!needs_notice) return true;
  held.stage = Stage::kOverQuota;
  Quota& quota = quotas_[notice_gate::AccountOf(write.sender)];
  quota.waiting.push_back(write.ticket);
  Admit(quota);
  return true;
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
  waiting_.emplace(now + wait + 2 * ClockError(wait), ticket);
}

std::optional<NoticeGate::Write> NoticeGate::NextToRelease(raft::Time now) {
  while (!waiting_.empty() && waiting_.begin()->first <= now) {
    MakeReady(held_.at(waiting_.extract(waiting_.begin()).mapped()));
  }
  if (to_release_.empty()) return std::nullopt;
  Held& held = held_.at(notice_gate::TakeFront(to_release_));
  held.stage = Stage::kReleased;
  return held.write;
}

void NoticeGate::MakeReady(Held& held) {
  held.stage = Stage::kReady;
  held.write.sender.ordered ? Advance(held.write.sender) : to_release_.push_back(held.write.ticket);
}

// A write that has ended stays in its line until it is at the front.
void NoticeGate::Advance(const Sender& sender) {
  const auto line = lines_.find(sender);
  std::deque<Ticket>& tickets = line->second.tickets;
  for (; !tickets.empty(); tickets.pop_front()) {
    const auto found = held_.find(tickets.front());
    if (found == held_.end()) continue;
    if (found->second.stage != Stage::kReady) return;
    LeaveLine(found->second);
    to_release_.push_back(tickets.front());
  }
  lines_.erase(line);
}

void NoticeGate::LeaveLine(Held& held) {
  if (held.footprint) lines_.at(held.write.sender).Remove(*held.footprint);
  held.footprint.reset();
}

void NoticeGate::End(Ticket ticket, bool applied) {
  if (held_.empty()) return;
  auto ended = held_.extract(ticket);
  if (ended.empty()) return;
  Held& held = ended.mapped();
  if (held.write.notice != 0 && !applied) abandoned_.push_back(held.write.notice);
  if (held.stage != Stage::kReleased && held.write.sender.ordered) {
    LeaveLine(held);
    Advance(held.write.sender);
  }
  if (!held.needs_notice) return;
  const auto quota = quotas_.find(notice_gate::AccountOf(held.write.sender));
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
  if (!to_announce_.empty() || !to_release_.empty()) return raft::Time(0);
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
