// Lets other threads judge reads by the same rules as the ReadPath, from a copy of what it knows.
// An outdated copy only grants fewer reads.
#pragma once

#include <cstdint>
#include <optional>

#include "raft/raft.h"
#include "src/node/read/read_path.h"

namespace quorate::server {

// Exists only for a node that has caught up since its start.
struct ReadFacts {
  std::uint64_t incarnation = 0;
  std::uint64_t clock_jumps = 0;  // the anchors are valid only while this count is current
  std::optional<raft::Anchor> applied_anchor{};
  std::optional<raft::Anchor> newest_anchor{};
  raft::Position term_start{};  // the first known entry in the term of the last applied one
};

// For the event loop's thread. `reads` must have been told of `clock_jumps`. `previous` saves the
// search for the start of the term.
ReadFacts FactsOf(const ReadPath& reads, const raft::Raft& core, std::uint64_t clock_jumps,
                  const ReadFacts& previous);
bool operator==(const ReadFacts& a, const ReadFacts& b);

// For one thread.
class ReadJudge {
 public:
  void Update(const ReadFacts& facts);

  // Returns true if the state at `applied` meets the need at once. `now` must be read before that
  // position, and `clock_jumps` after `now`. All other reads are for the ReadPath to decide.
  bool Grant(Read& read, raft::Position applied, raft::Time now, std::uint64_t clock_jumps) const;
  // For a granted read that found the state at `index`.
  Proof ProofOf(const Read& read, raft::Index index) const;
  // The term of an entry up to `applied`, if it is known here.
  std::optional<raft::Term> TermAt(raft::Index index, raft::Position applied) const;

 private:
  bool IsOfThisHistory(const ReadNeed& need, raft::Position applied) const;

  ReadFacts facts_;
  Anchors anchors_;
};

}  // namespace quorate::server
