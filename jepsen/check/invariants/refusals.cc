// Was each refusal justified, as far as the history shows?
//
// By its own numbers; by what was known to be committed; and a node that is whole, while no fault
// is active, serves.
#include <map>
#include <string>

#include "jepsen/check/invariants/calm.h"
#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/invariants/index.h"
#include "jepsen/check/history/sentence.h"
#include "jepsen/check/invariants/white_box.h"

namespace quorate::check {
namespace {

constexpr std::string_view kRefusals = "refusals";
constexpr std::uint64_t kFewest = 20;  // reads of a node, to judge it by

class Refusals {
 public:
  Refusals(const Index& index, const WhiteBoxOptions& options, Findings& findings)
      : index_(index),
        history_(index.history()),
        findings_(findings),
        calm_(index.history(), options.availability_limit_us) {}

  void Check() {
    const Timed timed(findings_, kRefusals);
    for (Position i = 0; i < history_.operations.size(); ++i) {
      const Operation& op = history_.operations[i];
      if (!op.is_read()) continue;
      if (op.outcome == Outcome::kFail) {
        ++refused_;
        CheckNumbers(i);
      }
      Count(i);
    }
    CheckNodes();
    findings_.Row(kRefusals).checked += refused_;
    std::uint64_t in_calm = 0;
    for (const auto& [node, reads] : nodes_) in_calm += reads.refused;
    findings_.Row(kRefusals).detail = std::to_string(numbered_) +
                                      " checked against their reported numbers, " + std::to_string(in_calm) +
                                      " while no fault was active (others cannot be checked)";
  }

 private:
  struct Reads {
    std::uint64_t all = 0;
    std::uint64_t refused = 0;
    Position example = kNowhere;
  };

  void CheckNumbers(Position at) {
    const Operation& op = index_.operation(at);
    const Failure& failure = history_.failure(op);
    const std::string_view code = history_.values.text(failure.code);
    const auto says = [&](const std::string& why) {
      findings_.Violated(kRefusals, {at}, [&] {
        return Called(history_, op) + " was rejected with " + std::string(code) + why;
      });
    };
    if (failure.have != kAbsent) ++numbered_;
    const bool has_both = failure.have != kAbsent && failure.want != kAbsent && failure.want > 0;
    if (code == "NOT_CAUGHT_UP" && has_both && failure.have >= failure.want) {
      says(" although it had index " + std::to_string(failure.have) + " and needed only " +
           std::to_string(failure.want));
    }
    if (code == "STALE" && has_both && failure.age_us != kAbsent && failure.age_us > 0 &&
        op.max_age_us != kAbsent && failure.age_us <= op.max_age_us &&
        failure.have + op.max_lag >= failure.want && failure.have >= op.min_index) {
      says(" although it could certify " + Duration(static_cast<Time>(failure.age_us)) + " and the bound was " +
           Duration(static_cast<Time>(op.max_age_us)));
    }
    if (code != "FUTURE_TOKEN" || failure.have == kAbsent) return;
    const FirstSight sight = index_.SightAbove(failure.have);
    if (sight.at >= op.invoked) return;
    findings_.Violated(kRefusals, {at, sight.operation}, [&] {
      return Called(history_, op) +
             " was rejected with FUTURE_TOKEN at commit index " +
             std::to_string(failure.have) + ", but " +
             Called(history_, index_.operation(sight.operation)) + " had shown index " +
             std::to_string(ShownIndex(index_.operation(sight.operation))) + " before";
    }, kFutureToken);
  }

  // Reads that wait for what they ask must be served in calm; others may ask for too much.
  void Count(Position at) {
    const Operation& op = index_.operation(at);
    if (op.node == 0 || op.on_unmet != OnUnmet::kWait || op.outcome == Outcome::kInfo) return;
    if (op.returned == kNever || !calm_.Covers(op.invoked, op.returned)) return;
    Reads& reads = nodes_[op.node];
    ++reads.all;
    if (op.outcome != Outcome::kFail) return;
    ++reads.refused;
    reads.example = at;
  }

  void CheckNodes() {
    for (const auto& [node, reads] : nodes_) {
      if (reads.all < kFewest || reads.refused * 2 <= reads.all) continue;
      findings_.Violated(kRefusals, {reads.example}, [&, node = node, reads = reads] {
        const Operation& op = index_.operation(reads.example);
        return "node " + std::to_string(node) + " rejected " + std::to_string(reads.refused) +
               " of " + std::to_string(reads.all) + " reads while no fault was active, e.g. " +
               Called(history_, op) + " with " +
               PlainText(history_.values, history_.failure(op).code);
      });
    }
  }

  const Index& index_;
  const History& history_;
  Findings& findings_;
  Calm calm_;
  std::map<std::uint32_t, Reads> nodes_;
  std::uint64_t refused_ = 0;
  std::uint64_t numbered_ = 0;
};

}  // namespace

void CheckRefusals(const Index& index, const WhiteBoxOptions& options, Findings& findings) {
  Refusals(index, options, findings).Check();
  CheckSessionRejections(index, findings);
}

}  // namespace quorate::check
