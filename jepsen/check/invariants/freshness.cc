// Strong, bounded, session and eventual reads as far as indices tell, and how stale reads were.
//
// An index is known to be committed once any answer has shown it. Everything rests on that: the
// first moment at which an index, or a later one, was shown (Index::SightOf). An answer that lacks
// an index shown before the moment that its level promises breaks the promise; equal times count as
// concurrent.
#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/invariants/index.h"
#include "jepsen/check/history/sentence.h"
#include "jepsen/check/invariants/white_box.h"

namespace quorate::check {
namespace {

constexpr std::size_t kSampled = 1000;
constexpr std::string_view kStrongLocalName = "strong-local";

// "missed write #790, acknowledged 1.93 s before it began"
std::string Missed(const History& history, const Operation& read, const Operation& shown) {
  const std::string before = Duration(read.invoked - shown.returned) + " before it began";
  if (!shown.is_read()) {
    return "missed " + Called(history, shown) + ", acknowledged " + before;
  }
  return "missed index " + std::to_string(ShownIndex(shown)) + ", which " + Called(history, shown) +
         " had shown " + before;
}

class Freshness {
 public:
  Freshness(const Index& index, Findings& findings)
      : index_(index), history_(index.history()), findings_(findings) {}

  void Strong() {
    const Timed timed(findings_, "strong");
    for (const Position at : index_.reads(Level::kStrong)) {
      if (Op(at).on_unmet != OnUnmet::kServe && !Op(at).is_local_read()) Within("strong", at, 0, 0);
    }
    // Between writes the order of indices respects real time too; and a read cannot show an index
    // that a later write was given.
    for (const PlacedWrite& write : index_.writes()) {
      if (write.proven_by_read) continue;  // by when it was chosen
      const Operation& op = Op(write.operation);
      const FirstSight sight = index_.SightOf(write.index);
      if (sight.at >= op.invoked || sight.at >= FirstSent(op)) continue;
      findings_.Violated("strong", {write.operation, sight.operation}, [&] {
        return Called(history_, op) + " got index " + std::to_string(write.index) + ", but " +
               Called(history_, Op(sight.operation)) + " had shown index " +
               std::to_string(ShownIndex(Op(sight.operation))) + ", " +
               Duration(op.invoked - sight.at) + " before it began";
      }, kWriteOrder);
    }
    findings_.Row("strong").checked += Binding(Level::kStrong) + index_.writes().size();
  }

  void Bounded() {
    const Timed timed(findings_, "bounded");
    for (const Position at : index_.reads(Level::kBounded)) {
      const Operation& op = Op(at);
      if (op.on_unmet == OnUnmet::kServe || op.max_age_us == kAbsent) continue;
      Within("bounded", at, op.max_age_us, op.max_lag);
    }
    findings_.Row("bounded").checked += Binding(Level::kBounded);
  }

  // What a read asked for by index; what its own client and its node had seen before.
  void SessionsAndNodes() {
    const Timed timed(findings_, "session");
    std::vector<FirstSight> of_client(index_.client_count());  // the largest index so far
    std::unordered_map<std::uint32_t, Position> of_node;
    std::size_t returned = 0;
    for (const Position at : index_.by_invocation()) {
      const Operation& op = Op(at);
      for (; returned < index_.by_return().size(); ++returned) {
        const Position before = index_.by_return()[returned];
        if (Op(before).returned >= op.invoked) break;
        Remember(before, of_client, of_node);
      }
      if (op.ok() && op.is_read() && op.certificate.index != kAbsent) {
        ReadAfter(at, of_client[index_.client(at)].operation, of_node);
      }
    }
    findings_.Row("session").checked += Binding(Level::kSession);
    findings_.Row("eventual").checked += index_.reads(Level::kEventual).size();
  }

  void Measure(Report& report) {
    const Timed timed(findings_, "staleness");
    for (const Level level : {Level::kStrong, Level::kBounded, Level::kSession, Level::kEventual}) {
      std::map<std::string_view, std::vector<Position>> by_name;
      for (const Position at : index_.reads(level)) {
        by_name[level == Level::kStrong && Op(at).local ? kStrongLocalName : Name(level)].push_back(at);
      }
      for (const auto& [name, reads] : by_name) {
        report.staleness.emplace(std::string(name), Measured(level, reads));
        findings_.Row("staleness").checked += reads.size();
      }
    }
    findings_.Row("staleness").detail = "measured only";
  }

 private:
  const Operation& Op(Position position) const { return index_.operation(position); }

  // The number of reads that had to meet their level. The others accepted any reply.
  std::uint64_t Binding(Level level) const {
    const auto reads = index_.reads(level);
    return static_cast<std::uint64_t>(std::count_if(
        reads.begin(), reads.end(), [&](Position at) { return Op(at).on_unmet != OnUnmet::kServe; }));
  }

  void Within(std::string_view checker, Position at, std::uint64_t age, std::uint64_t lag) {
    const Operation& op = Op(at);
    const std::uint64_t has = op.certificate.index;
    const FirstSight sight = index_.SightAbove(has, lag);
    if (sight.at >= op.invoked || static_cast<std::uint64_t>(op.invoked - sight.at) <= age) return;
    findings_.Violated(checker, {at, sight.operation}, [&] {
      std::string text = Called(history_, op) + ' ' + Missed(history_, op, Op(sight.operation));
      const std::uint64_t claimed = op.certificate.age_us;
      if (age > 0) text += ". Its staleness bound was " + Duration(static_cast<Time>(age));
      if (lag > 0) text += ". Its lag bound was " + std::to_string(lag) + " entries";
      if (claimed != kAbsent && claimed != age) {
        text += ". Its certificate claimed at most " + Duration(static_cast<Time>(claimed));
      }
      return text;
    }, checker == "strong" ? kStaleRead : std::string_view());
  }

  // When a command was first sent: a later operation that repeats it is answered with the index
  // that it got then.
  Time FirstSent(const Operation& op) {
    if (op.session == 0) return op.invoked;
    if (first_sent_.empty()) {
      for (const Operation& any : history_.operations) {
        if (any.session == 0) continue;
        Time& first = first_sent_.try_emplace({any.session, any.seq}, kNever).first->second;
        first = std::min(first, any.invoked);
      }
    }
    return first_sent_.at({op.session, op.seq});
  }

  void Remember(Position at, std::vector<FirstSight>& of_client,
                std::unordered_map<std::uint32_t, Position>& of_node) {
    const Operation& op = Op(at);
    const std::uint64_t shown = ShownIndex(op);
    if (shown == kAbsent) return;
    Position& own = of_client[index_.client(at)].operation;
    if (own == kNowhere || ShownIndex(Op(own)) < shown) own = at;
    if (!op.is_read() || op.certificate.node == 0) return;
    Position& node = of_node.try_emplace(op.certificate.node, at).first->second;
    if (ShownIndex(Op(node)) < shown) node = at;
  }

  void ReadAfter(Position at, Position own,
                 const std::unordered_map<std::uint32_t, Position>& of_node) {
    const Operation& op = Op(at);
    if (op.on_unmet != OnUnmet::kServe) ReadAfterOwn(at, own);
    // Served anyway with nothing known: that alone may go back.
    if (op.on_unmet == OnUnmet::kServe && op.certificate.basis <= Basis::kNone) return;
    const std::uint64_t has = op.certificate.index;
    const auto node = of_node.find(op.certificate.node);
    if (op.certificate.node == 0 || node == of_node.end()) return;
    const Operation& before = Op(node->second);
    if (has >= before.certificate.index) return;
    findings_.Violated("eventual", {at, node->second}, [&] {
      return Called(history_, op) + " is at index " + std::to_string(has) +
             ", but the node had reached index " + std::to_string(before.certificate.index) + " in " +
             Called(history_, before) + ", " + Duration(op.invoked - before.returned) +
             " earlier: its state went backwards";
    });
  }

  // What it asked for, and what its client had seen.
  void ReadAfterOwn(Position at, Position own) {
    const Operation& op = Op(at);
    const std::uint64_t has = op.certificate.index;
    if (has < op.min_index) {
      findings_.Violated("session", {at}, [&] {
        return Called(history_, op) + " asked for index " + std::to_string(op.min_index) +
               " or later but got " + std::to_string(has);
      });
    }
    if (op.level == Level::kSession && own != kNowhere && has < ShownIndex(Op(own))) {
      findings_.Violated("session", {at, own}, [&] {
        return Called(history_, op) + " is at index " + std::to_string(has) +
               ", older than the same client's " + Called(history_, Op(own)) + " at index " +
               std::to_string(ShownIndex(Op(own)));
      }, Op(own).is_read() ? kMonotonicReads : kReadYourWrites);
    }
  }

  // The first proof of a write that the read lacks. A local read vouches only for its own key.
  FirstSight FirstMissed(const Operation& read) const {
    if (!read.is_local_read()) return index_.SightAbove(read.certificate.index);
    const auto writes = index_.OfKey(read.key);
    const auto next = std::ranges::partition_point(writes, [&](Position write) {
      return index_.writes()[write].index <= read.certificate.index;
    });
    return next == writes.end() ? FirstSight{} : index_.SightOf(index_.writes()[*next].index);
  }

  Staleness Measured(Level level, const std::vector<Position>& reads) const {
    const auto& bounds = StalenessBounds();
    const auto bucket = [&](std::uint64_t us) {
      return static_cast<std::size_t>(std::lower_bound(bounds.begin(), bounds.end(), us) -
                                      bounds.begin());
    };
    Staleness result;
    result.promised.resize(bounds.size() + 1);
    result.measured.resize(bounds.size() + 1);
    double ratios = 0;
    std::uint64_t compared = 0;
    const std::size_t stride = reads.size() / kSampled + 1;
    for (std::size_t i = 0; i < reads.size(); ++i) {
      const Operation& op = Op(reads[i]);
      const FirstSight sight = FirstMissed(op);
      const std::uint64_t measured =
          sight.at < op.invoked ? static_cast<std::uint64_t>(op.invoked - sight.at) : 0;
      std::uint64_t promised = op.is_local_read() ? 0 : op.certificate.age_us;
      if (promised == kAbsent) promised = level == Level::kStrong ? 0 : op.max_age_us;
      ++result.reads;
      if (promised == kAbsent) {
        ++result.unpromised;
        continue;
      }
      ++result.measured[bucket(measured)];
      ++result.promised[bucket(promised)];
      if (promised > 0) {
        ratios += static_cast<double>(measured) / static_cast<double>(promised);
        ++compared;
      }
      if (i % stride == 0) {
        result.promised_us.push_back(promised);
        result.measured_us.push_back(measured);
      }
    }
    if (compared > 0) result.tightness = ratios / static_cast<double>(compared);
    return result;
  }

  const Index& index_;
  const History& history_;
  Findings& findings_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, Time> first_sent_;  // filled when first needed
};

}  // namespace

void CheckFreshness(const Index& index, Findings& findings, Report& report) {
  Freshness freshness(index, findings);
  freshness.Strong();
  freshness.Bounded();
  freshness.SessionsAndNodes();
  freshness.Measure(report);
}

}  // namespace quorate::check
