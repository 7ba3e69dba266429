// The progress of one call for a page of changes. Such a call can take several requests: it polls
// more often than its quiet time, fetches a large entry in parts, and looks for a fresh node.
// core/watch_router.h sends those requests.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "quorate/result.h"
#include "quorate/watch.h"

namespace quorate::internal {

// A node's reply to one request. wire::WatchPage describes the fields.
struct WatchReply {
  ChangePage page{};
  bool partial = false;
  std::uint32_t position = 0;
  std::optional<KeyChange> previous_only{};  // not included in `page`
};

// Returns the age of the node's data at the arrival of `page`, or the maximum if it is unknown.
std::chrono::microseconds AgeOf(const ChangePage& page);

// A node that sends other replies counts as silent only when a watch is overdue by this much,
// and no transfer is under way.
inline constexpr std::chrono::milliseconds kBusyNodeGrace{15'000};

// A round is the search for a fresh reply, in which each node is asked at most once.
class WatchState {
 public:
  using Time = std::chrono::steady_clock::time_point;

  enum class Next : std::uint8_t {
    kDeliver,      // TakePage() has the result
    kSameNode,     // a new round starts at the node that replied
    kAnotherNode,  // the reply was stale
  };

  explicit WatchState(const WatchOptions& options);

  // COMPACTED then ends the call without waiting for unreachable nodes that may have the history.
  void PreferReload() { prefers_reload_ = true; }
  decltype(WatchOptions::on_part)& on_part() { return on_part_; }

  // The next request.
  const std::optional<Token>& from() const { return from_; }
  std::uint32_t skip() const { return Delivered() + static_cast<std::uint32_t>(parts_.size()); }
  std::uint32_t skip_position() const { return position_; }
  bool has_previous() const { return previous_only_.has_value(); }
  std::uint64_t answer_at() const { return answer_at_; }
  std::chrono::milliseconds hold() const { return hold_; }  // how long the node may keep it

  std::chrono::milliseconds quiet() const { return quiet_; }
  std::chrono::milliseconds max_age() const { return max_age_; }
  // A node counts as silent when its reply is overdue by this much.
  std::chrono::milliseconds grace() const;
  bool has_page() const { return page_.has_value(); }
  // Whether the position has moved past the caller's, so that an error would discard progress.
  bool advanced() const { return from_ && from_->index > first_index_; }
  // Whether no node has replied for as long as one poll may take.
  bool Overdue(Time now) const;

  // Must precede each request. A probe only asks whether its node is fresh, so it is held briefly.
  void PrepareRequest(bool probe, Time now);
  // `took` is the time since the request was sent.
  Next OnReply(WatchReply reply, std::chrono::nanoseconds took, Time now);
  // The watch leaves a node whose reply is late. If a second live node is late too, the page may be
  // slow to read from disk, and a watch that left each node in turn would never receive it.
  void OnNodeOverdue(std::chrono::milliseconds by);
  // An earlier call for the same page ended with this patience().
  void ResumeWith(std::chrono::milliseconds patience) { patience_ = patience; }
  // How long a reply may be overdue at a node that answers pings.
  std::chrono::milliseconds patience() const { return page_ ? decltype(patience_)() : patience_; }
  void OnCompacted(const Error& error, Time now);

  // The end of a round without a fresh reply.

  enum class Compaction : std::uint8_t { kNone, kUnproven, kPending, kFinal };
  // Judges this round's COMPACTED replies. `nodes` is the number of nodes that may be asked.
  Compaction JudgeCompaction(std::size_t nodes, Time now) const;
  const Error& compacted_error() const { return compacted_error_; }
  void RestartRound();
  // Returns the best page of this round, or an empty one at from().
  ChangePage TakePage(Time now);

 private:
  std::chrono::milliseconds PollInterval() const;
  // The changes of the entry after `from_` that the caller already has.
  std::uint32_t Delivered() const { return offset_ && !advanced() ? offset_->changes : 0; }
  bool IsWithinEntry() const { return skip() != 0 || previous_only_; }
  void KeepPage(ChangePage page);
  void ForgetParts();
  void AddPart(WatchReply& reply);
  void JoinPrevious(ChangePage& page);
  void Reassemble(ChangePage& page);

  const std::chrono::milliseconds quiet_;
  const std::chrono::milliseconds max_age_;
  const std::uint64_t first_index_;  // of the caller's position
  const std::uint64_t answer_at_;
  decltype(WatchOptions::on_part) on_part_;
  const std::optional<EntryOffset> offset_;
  bool prefers_reload_ = false;

  std::optional<Token> from_;
  std::vector<KeyChange> parts_;            // the first changes of the entry after `from_`
  std::optional<KeyChange> previous_only_;  // the first half of the change after them
  std::uint32_t position_ = 0;              // where that entry continues
  std::chrono::milliseconds hold_{0};
  Time quiet_until_{};
  Time replied_at_{};                      // before the first reply, the start of the call
  std::chrono::milliseconds patience_{0};  // 0 unless this page has been overdue somewhere

  // Of this round.
  std::optional<ChangePage> page_;  // the one that reaches furthest
  Time page_arrived_{};
  std::size_t compacted_nodes_ = 0;
  Error compacted_error_;
  std::optional<Time> compacted_since_;  // when a fresh node first replied COMPACTED
};

}  // namespace quorate::internal
