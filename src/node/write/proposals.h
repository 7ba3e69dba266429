// The commands that have been admitted since the last event-loop iteration and are not in the log
// yet.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "raft/types.h"

namespace quorate::server {

struct Proposal {
  // The ticket of the replica's expiry commands.
  static constexpr std::uint64_t kNoClient = ~std::uint64_t{0};

  std::uint64_t ticket = 0;
  bool adds_data = true;              // Replica::WriteKind::adds
  bool accepted_when_frozen = false;  // as in Replica::WriteKind
  bool may_overtake = false;          // likewise
  bool in_run = false;                // likewise
  raft::Term term = 0;                // the term that this node led on arrival, or 0
  std::size_t bytes = 0;
};

// The commands share one buffer, so a batch costs one allocation. Not thread-safe.
class Proposals {
 public:
  // The command is `encoded` followed by `suffix`.
  void Add(Proposal proposal, std::string_view encoded, std::string_view suffix = {}) {
    proposal.bytes = encoded.size() + suffix.size();
    all_.push_back(proposal);
    bytes_.append(encoded).append(suffix);
  }

  const std::vector<Proposal>& all() const { return all_; }

  // Calls `visit` with each proposal and its command, in order.
  template <typename Visit>
  void ForEach(const Visit& visit) const {
    std::string_view rest = bytes_;
    for (const Proposal& one : all_) {
      visit(one, rest.substr(0, one.bytes));
      rest.remove_prefix(one.bytes);
    }
  }

  // Removes and returns the proposals for which `keep` is false.
  template <typename Predicate>
  std::vector<Proposal> KeepOnly(const Predicate& keep) {
    std::vector<Proposal> removed;
    if (std::ranges::all_of(all_, keep)) return removed;
    std::exchange(*this, {}).ForEach([&](const Proposal& one, std::string_view command) {
      keep(one) ? Add(one, command) : removed.push_back(one);
    });
    return removed;
  }

  // Returns a copy of each command, in the order of all().
  std::vector<Bytes> Commands() const {
    const Bytes together = Bytes::Copy(bytes_);
    std::string_view rest = together.view();
    std::vector<Bytes> commands;
    commands.reserve(all_.size());
    for (const Proposal& one : all_) {
      commands.push_back(together.Share(rest.substr(0, one.bytes)));
      rest.remove_prefix(one.bytes);
    }
    return commands;
  }

  void Clear() {
    all_.clear();
    bytes_.clear();
    if (bytes_.capacity() > kMaxRetainedBytes) bytes_.shrink_to_fit();
  }

 private:
  static constexpr std::size_t kMaxRetainedBytes = 4 << 20;

  std::vector<Proposal> all_;
  std::string bytes_;
};

}  // namespace quorate::server
