// Searches a run from a call that had a fault, and remembers the calls that a text cites.
#pragma once

#include <algorithm>
#include <set>
#include <span>
#include <string>

#include "client/testing/faults/call_log.h"

namespace quorate::testing::internal {

inline bool ShareConnection(const CallRecord& one, const CallRecord& other) {
  return one.text.client == other.text.client;
}

// Each call that is passed in must be an element of the run. Searches return null without a match.
class Evidence {
 public:
  Evidence(const RunRecord& run, const CallRecord& call) : calls_(run.calls), call_(call) {}

  const CallRecord& call() const { return call_; }
  std::span<const CallRecord> After(const CallRecord& from) const {
    return {&from + 1, calls_.data() + calls_.size()};
  }

  template <typename Matches>
  const CallRecord* First(const Matches& matches) const {
    return FindIn(calls_, matches);
  }
  template <typename Matches>
  const CallRecord* Next(const CallRecord& from, const Matches& matches) const {
    return FindIn(After(from), matches);
  }
  template <typename Matches>
  const CallRecord* Previous(const CallRecord& from, const Matches& matches) const {
    for (const CallRecord* one = &from; one != calls_.data();) {
      if (matches(*--one)) return one;
    }
    return nullptr;
  }

  // True if the calls have one connection, or if the later one's may have replaced the other.
  // Connections that are in use at the same time are taken for different clients.
  bool MayShareClient(const CallRecord& earlier, const CallRecord& later) const {
    const auto beside = [](const CallRecord& call) {
      return [&call](const CallRecord& one) { return ShareConnection(one, call); };
    };
    return ShareConnection(earlier, later) ||
           (Previous(earlier, beside(later)) == nullptr && Next(later, beside(earlier)) == nullptr);
  }

  // Returns a name such as "#7". The trace then includes this call.
  std::string Cite(const CallRecord& one) {
    cited_.insert(&one);
    return "#" + std::to_string(one.number);
  }
  const std::set<const CallRecord*>& cited() const { return cited_; }

 private:
  template <typename Matches>
  static const CallRecord* FindIn(std::span<const CallRecord> calls, const Matches& matches) {
    const auto found = std::find_if(calls.begin(), calls.end(), matches);
    return found == calls.end() ? nullptr : &*found;
  }

  std::span<const CallRecord> calls_;
  const CallRecord& call_;
  std::set<const CallRecord*> cited_;
};

}  // namespace quorate::testing::internal
