// Where checkers put what they find.
#pragma once

#include <chrono>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/check/invariants/index.h"
#include "jepsen/check/report/report.h"

namespace quorate::check {

// The causes of a checker that finds more than one kind of violation. A cause states what the
// history proves, and not what may have led to it. Each has a headline in jepsen/report/causes.py.
inline constexpr std::string_view kLostWrite = "lost-write";
inline constexpr std::string_view kNotFailed = "not-failed";  // it took effect all the same
inline constexpr std::string_view kDuplicate = "duplicate";
inline constexpr std::string_view kLogDiverged = "log-diverged";  // two entries at one index
inline constexpr std::string_view kMissingAppend = "missing-append";  // in one reply
inline constexpr std::string_view kWrongSum = "wrong-sum";
inline constexpr std::string_view kWrongValue = "wrong-value";  // not the state at its index
inline constexpr std::string_view kWrongComparison = "wrong-comparison";
inline constexpr std::string_view kStaleRead = "stale-read";
inline constexpr std::string_view kWriteOrder = "write-order";
inline constexpr std::string_view kReadYourWrites = "read-your-writes";
inline constexpr std::string_view kMonotonicReads = "monotonic-reads";
inline constexpr std::string_view kFutureToken = "future-token";
inline constexpr std::string_view kTokenOrder = "token-order";
inline constexpr std::string_view kExpiredEarly = "expired-early";
inline constexpr std::string_view kExpiredLate = "expired-late";
inline constexpr std::string_view kWatchGap = "watch-gap";
inline constexpr std::string_view kWatchRepeat = "watch-repeat";
inline constexpr std::string_view kErrorsWithoutFault = "errors-without-fault";

class Findings {
 public:
  Findings(const History& history, std::size_t max_listed, Report& report)
      : history_(history), max_listed_(max_listed), report_(report) {}

  // A checker's row in the report, made when it is first asked for.
  CheckerResult& Row(std::string_view checker);

  // `sentence()` is only called for those that are listed. The first operation is the one to look
  // at; kNowhere is left out.
  template <typename Sentence>
  void Violated(std::string_view checker, std::initializer_list<Position> operations,
                const Sentence& sentence, std::string_view cause = {}) {
    if (Listed(checker, cause)) List(checker, operations, sentence(), cause);
  }

  void AddCaveat(const std::string& caveat, const std::string& detail) {
    report_.AddCaveat(caveat, detail);
  }

 private:
  // Counts the violation. The first one of each cause is listed even beyond the limit.
  bool Listed(std::string_view checker, std::string_view cause);
  void List(std::string_view checker, std::initializer_list<Position> operations,
            std::string sentence, std::string_view cause);

  const History& history_;
  std::size_t max_listed_;
  Report& report_;
};

// Adds the time of a scope to a checker's row.
class Timed {
 public:
  Timed(Findings& findings, std::string_view checker)
      : findings_(findings), checker_(checker), begun_(std::chrono::steady_clock::now()) {}
  ~Timed();
  Timed(const Timed&) = delete;
  Timed& operator=(const Timed&) = delete;

 private:
  Findings& findings_;
  std::string_view checker_;
  std::chrono::steady_clock::time_point begun_;
};

}  // namespace quorate::check
