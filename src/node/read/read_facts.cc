#include "src/node/read/read_facts.h"

#include <algorithm>
#include <numeric>

namespace quorate::server {
namespace {

// Terms never decrease within a log.
raft::Position FindTermStart(const raft::Log& log, raft::Position last) {
  raft::Index low = std::min(log.start().index, last.index);
  raft::Index high = last.index;
  while (low < high) {
    const raft::Index middle = std::midpoint(low, high);
    if (log.TermAt(middle) == last.term) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }
  return {high, last.term};
}

bool IsSameAnchor(const std::optional<raft::Anchor>& a, const std::optional<raft::Anchor>& b) {
  return a && b ? a->index == b->index && a->at == b->at : !a && !b;
}

}  // namespace

ReadFacts FactsOf(const ReadPath& reads, const raft::Raft& core, std::uint64_t clock_jumps,
                  const ReadFacts& previous) {
  ReadFacts facts{.incarnation = core.incarnation(),
                  .clock_jumps = clock_jumps,
                  .term_start = previous.term_start};
  const raft::Index applied = core.applied();
  if (const auto term = core.log().TermAt(applied); term && *term != facts.term_start.term) {
    facts.term_start = FindTermStart(core.log(), {applied, *term});
  }
  const Anchors& anchors = reads.anchors();
  if (const raft::Anchor* proving = anchors.Proving(applied, 0)) facts.applied_anchor = *proving;
  if (!anchors.empty()) facts.newest_anchor = anchors.newest();
  return facts;
}

bool operator==(const ReadFacts& a, const ReadFacts& b) {
  return a.incarnation == b.incarnation && a.clock_jumps == b.clock_jumps &&
         a.term_start == b.term_start && IsSameAnchor(a.applied_anchor, b.applied_anchor) &&
         IsSameAnchor(a.newest_anchor, b.newest_anchor);
}

void ReadJudge::Update(const ReadFacts& facts) {
  facts_ = facts;
  anchors_.Clear();
  if (facts.applied_anchor) anchors_.Note(*facts.applied_anchor);
  if (facts.newest_anchor) anchors_.Note(*facts.newest_anchor);
}

bool ReadJudge::Grant(Read& read, raft::Position applied, raft::Time now,
                      std::uint64_t clock_jumps) const {
  if (clock_jumps != facts_.clock_jumps || !IsOfThisHistory(read.need, applied)) return false;
  const Knowledge known{.anchors = anchors_, .applied = applied.index, .commit = applied.index};
  const ReadVerdict verdict = JudgeRead(read.need, known, read.confirmed(), /*waited=*/false, now);
  read.judged = now;
  read.decision = read.confirmation ? Decision::kConfirmed : Decision::kServedLocally;
  return verdict.step == ReadVerdict::Step::kServe && verdict.met;
}

Proof ReadJudge::ProofOf(const Read& read, raft::Index index) const {
  return Prove(read.need, anchors_, read.confirmed(), /*held=*/nullptr, index, read.judged);
}

std::optional<raft::Term> ReadJudge::TermAt(raft::Index index, raft::Position applied) const {
  const raft::Position start = facts_.term_start;
  const raft::Index first = start.term == applied.term ? start.index : applied.index;
  return first <= index && index <= applied.index ? std::optional(applied.term) : std::nullopt;
}

// The certificate of a read as of an index needs that entry's term even if the token has none.
bool ReadJudge::IsOfThisHistory(const ReadNeed& need, raft::Position applied) const {
  if (need.incarnation != 0 && need.incarnation != facts_.incarnation) return false;
  if (!need.exact && (need.min_index == 0 || need.min_term == 0)) return true;
  const std::optional<raft::Term> term = TermAt(need.min_index, applied);
  return term && (need.min_term == 0 || need.min_term == *term);
}

}  // namespace quorate::server
