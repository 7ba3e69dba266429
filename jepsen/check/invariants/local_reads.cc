// Strong-local reads that a node answered alone. Such a read may lack writes to other keys, so it
// is compared only with what earlier replies had shown of its own key.
#include <algorithm>
#include <cstdint>
#include <string>
#include <unordered_map>

#include "jepsen/check/history/sentence.h"
#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/invariants/index.h"
#include "jepsen/check/invariants/white_box.h"

namespace quorate::check {
namespace {

class LocalReads {
 public:
  LocalReads(const Index& index, Findings& findings)
      : index_(index), history_(index.history()), findings_(findings) {}

  void Check() {
    const Timed timed(findings_, "strong");
    std::size_t returned = 0;
    for (const Position at : index_.by_invocation()) {
      const Operation& op = Op(at);
      for (; returned < index_.by_return().size(); ++returned) {
        const Position before = index_.by_return()[returned];
        if (Op(before).returned >= op.invoked) break;
        Remember(before);
      }
      if (!HasState(op) || !op.is_local_read()) continue;
      if (!MissesWrite(at)) CheckEarlierRead(at);
    }
  }

 private:
  const Operation& Op(Position position) const { return index_.operation(position); }
  static bool HasState(const Operation& op) {
    return op.ok() && op.is_read() && op.certificate.index != kAbsent;
  }

  void Remember(Position at) {
    const Operation& op = Op(at);
    if (!HasState(op) || !op.has_result) return;
    Position& newest = newest_reads_.try_emplace(op.key, at).first->second;
    if (Op(newest).certificate.index < op.certificate.index) newest = at;
  }

  // A write is committed once any reply has shown its index or a later one.
  bool MissesWrite(Position at) {
    const Operation& read = Op(at);
    const auto writes = index_.OfKey(read.key);
    const auto next = std::ranges::partition_point(writes, [&](Position write) {
      return index_.writes()[write].index <= read.certificate.index;
    });
    if (next == writes.end()) return false;
    const PlacedWrite& write = index_.writes()[*next];
    const FirstSight sight = index_.SightOf(write.index);
    if (sight.at >= read.invoked) return false;
    const auto sentence = [&] {
      return Called(history_, read) + " was answered locally, and missed " +
             Called(history_, Op(write.operation)) + ", which was known to be committed " +
             Duration(read.invoked - sight.at) + " before it began";
    };
    findings_.Violated("strong", {at, write.operation}, sentence, kStaleRead);
    return true;
  }

  // This finds the changes that no operation names, such as an expiry.
  void CheckEarlierRead(Position at) {
    const Operation& read = Op(at);
    const auto newest = newest_reads_.find(read.key);
    if (newest == newest_reads_.end() || !read.has_result) return;
    const Operation& earlier = Op(newest->second);
    if (earlier.certificate.index <= read.certificate.index || earlier.result == read.result)
      return;
    const auto sentence = [&] {
      return Describe(history_, read) + " locally, but " + Describe(history_, earlier) +
             " from a later state, " + Duration(read.invoked - earlier.returned) + " earlier";
    };
    findings_.Violated("strong", {at, newest->second}, sentence, kStaleRead);
  }

  const Index& index_;
  const History& history_;
  Findings& findings_;
  std::unordered_map<Value, Position> newest_reads_;  // by key: the one with the highest index
};

}  // namespace

// A test in which nearly all of these reads were ordinary strong reads has not tested the level.
void CheckLocalReads(const Index& index, Findings& findings) {
  constexpr std::uint64_t kLeast = 10;
  constexpr std::uint64_t kLeastOneIn = 50;
  std::uint64_t asked = 0;
  std::uint64_t served = 0;
  std::uint64_t local = 0;
  for (const Operation& op : index.history().operations) {
    asked += op.local ? 1 : 0;
    served += op.local && op.ok() ? 1 : 0;
    local += op.ok() && op.is_local_read() ? 1 : 0;
  }
  if (asked == 0) return;
  LocalReads(index, findings).Check();
  CheckerResult& row = findings.Row("local-reads");
  row.checked = local;
  row.detail = std::to_string(local) + " of " + std::to_string(served) +
               " strong-local reads were local (violations count as strong)";
  if (local >= std::max(kLeast, served / kLeastOneIn)) return;
  if (index.history().external && local == 0) return;  // the test may not make its keys global
  row.verdict = Verdict::kUnknown;
  row.detail = "only " + std::to_string(local) + " of " + std::to_string(served) +
               " strong-local reads were local, which is too few to test the level: use -w global";
}

}  // namespace quorate::check
