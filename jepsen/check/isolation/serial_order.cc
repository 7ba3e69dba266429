#include "jepsen/check/isolation/serial_order.h"

#include <algorithm>
#include <compare>
#include <cstdint>
#include <format>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/check/history/sentence.h"

namespace quorate::check {
namespace {

constexpr std::uint32_t kUnplaced = std::numeric_limits<std::uint32_t>::max();
// Reading the clock costs about as much as a step of the search.
constexpr std::size_t kStepsPerBudgetCheck = 256;
// A sentence names this many of the other transactions. The violation lists all.
constexpr std::size_t kMaxNamedInConflict = 4;

// The choice that `first` writes a key before `second` does.
struct WriteOrder {
  std::uint32_t first = 0;
  std::uint32_t second = 0;
  auto operator<=>(const WriteOrder&) const = default;
};

// The grounds for a wait or a deadlock. No serial order has all the choices of a deadlock.
struct WaitGrounds {
  std::vector<WriteOrder> choices;
  std::vector<std::uint32_t> transactions;  // whose results and times prove it
  std::vector<std::uint32_t> deadlocks;     // the earlier ones that it relies on
};

template <typename T>
void SortAndDeduplicate(std::vector<T>& items) {
  std::ranges::sort(items);
  items.erase(std::ranges::unique(items).begin(), items.end());
}

// Answered transactions in the order of their returns, with quick access to the unplaced ones.
class ReturnQueue {
 public:
  // To be called in the order of the returns.
  std::uint32_t Add(std::uint32_t transaction) {
    transactions_.push_back(transaction);
    return static_cast<std::uint32_t>(transactions_.size() - 1);
  }

  // The first that is unplaced and is not `except`, or kNoTransaction.
  std::uint32_t First(const std::vector<std::uint32_t>& positions,
                      std::uint32_t except = kNoTransaction) {
    const auto is_placed = [&](std::size_t at) {
      return positions[transactions_[at]] != kUnplaced;
    };
    while (placed_ < transactions_.size() && is_placed(placed_)) ++placed_;
    for (std::size_t at = placed_; at < transactions_.size(); ++at) {
      if (!is_placed(at) && transactions_[at] != except) return transactions_[at];
    }
    return kNoTransaction;
  }

  // `slot` is what Add() returned for a transaction that is no longer placed.
  void Reopen(std::uint32_t slot) { placed_ = std::min<std::size_t>(placed_, slot); }

 private:
  std::vector<std::uint32_t> transactions_;
  std::size_t placed_ = 0;  // all before this slot are placed
};

class SerialOrderSearch {
 public:
  SerialOrderSearch(std::span<const Operation> operations, const ReadSources& sources)
      : operations_(operations),
        sources_(sources),
        positions_(operations.size(), kUnplaced),
        current_(sources.initial_versions),
        overwritten_(sources.versions.size()),
        slots_(operations.size(), kUnplaced),
        writers_(sources.initial_versions.size()),
        writer_slots_(sources.versions.size(), kUnplaced),
        deadlocks_of_(operations.size()),
        visited_in_(operations.size()) {
    std::vector<std::uint32_t> answered;
    for (std::uint32_t at = 0; at < operations.size(); ++at) {
      if (operations[at].returned != kNever) answered.push_back(at);
    }
    std::ranges::sort(answered, {},
                      [&](std::uint32_t at) { return std::pair(operations[at].returned, at); });
    for (const std::uint32_t at : answered) {
      slots_[at] = answered_.Add(at);
      for (const std::uint32_t version : sources.transactions[at].writes) {
        writer_slots_[version] = writers_[KeyOf(version)].Add(at);
      }
    }
  }

  Verdict Run(const Budget& budget) {
    for (std::size_t step = 1;; ++step) {
      due_ = answered_.First(positions_);
      if (due_ == kNoTransaction) return Verdict::kValid;
      if (step % kStepsPerBudgetCheck == 0 && (learned_bytes_ > budget.bytes || budget.Expired())) {
        return Verdict::kUnknown;
      }
      if (const std::uint32_t ready = FindReady(due_); ready != kNoTransaction) {
        Place(ready);
        continue;
      }
      // Starting from the end leaves out those that only wait for the deadlock.
      FindReady(visited_.back());
      if (!LearnAndUndo()) return Verdict::kInvalid;
    }
  }

  std::size_t placements() const { return placements_; }
  std::size_t deadlocks() const { return deadlocks_.size(); }

  // After the verdict invalid: the transactions that prove it, in ascending order.
  std::vector<std::uint32_t> Proof() const {
    std::vector<std::uint32_t> proof;
    std::vector<bool> is_needed(deadlocks_.size());
    is_needed.back() = true;
    for (std::size_t at = deadlocks_.size(); at-- > 0;) {
      if (!is_needed[at]) continue;
      proof.append_range(deadlocks_[at].transactions);
      for (const std::uint32_t earlier : deadlocks_[at].deadlocks) is_needed[earlier] = true;
    }
    SortAndDeduplicate(proof);
    return proof;
  }

 private:
  bool IsPlaced(std::uint32_t transaction) const { return positions_[transaction] != kUnplaced; }
  std::uint32_t KeyOf(std::uint32_t version) const { return sources_.versions[version].key; }
  bool Precedes(std::uint32_t a, std::uint32_t b) const {
    return operations_[a].returned < operations_[b].invoked;
  }

  // Follows the waits from `start` to a transaction that can be placed. If there is none,
  // `visited_` is a deadlock with the grounds `grounds_`.
  std::uint32_t FindReady(std::uint32_t start) {
    ++visit_;
    visited_.clear();
    grounds_.choices.clear();
    grounds_.transactions.clear();
    grounds_.deadlocks.clear();
    WaitFor(start);
    for (std::size_t next = 0; next < visited_.size();) {
      const std::uint32_t transaction = visited_[next++];
      // Waits that depend on no choice come first, because they give more general deadlocks.
      const bool waits = WaitsForRealTime(transaction) || WaitsForSource(transaction) ||
                         WaitsForEarlierWriter(transaction) || WaitsForReader(transaction) ||
                         WaitsToAvoidDeadlock(transaction);
      if (!waits) return transaction;
    }
    return kNoTransaction;
  }

  void WaitFor(std::uint32_t transaction) {
    if (std::exchange(visited_in_[transaction], visit_) != visit_) visited_.push_back(transaction);
  }

  bool WaitsForRealTime(std::uint32_t transaction) {
    if (!Precedes(due_, transaction)) return false;
    WaitFor(due_);
    return true;
  }

  // A placed source is still current, because its successors wait for its readers.
  bool WaitsForSource(std::uint32_t transaction) {
    for (const ReadSources::Read& read : sources_.transactions[transaction].reads) {
      const std::uint32_t writer = sources_.versions[read.version].writer;
      if (writer == kNoTransaction || IsPlaced(writer)) continue;
      WaitFor(writer);
      grounds_.transactions.push_back(read.shown_by);
      return true;
    }
    return false;
  }

  // A writer that precedes a reader of a version cannot come between the version and that reader.
  bool WaitsForEarlierWriter(std::uint32_t transaction) {
    for (const std::uint32_t version : sources_.transactions[transaction].writes) {
      if (sources_.versions[version].reads.empty()) continue;
      const ReadSources::Read& last = sources_.versions[version].reads.front();
      const std::uint32_t writer = writers_[KeyOf(version)].First(positions_, transaction);
      if (writer == kNoTransaction || !Precedes(writer, last.reader)) continue;
      WaitFor(writer);
      grounds_.transactions.insert(grounds_.transactions.end(), {last.reader, last.shown_by});
      return true;
    }
    return false;
  }

  bool WaitsForReader(std::uint32_t transaction) {
    const ReadSources::Transaction& steps = sources_.transactions[transaction];
    for (const std::uint32_t written : steps.writes) {
      const std::uint32_t current = current_[KeyOf(written)];
      const ReadSources::Version& version = sources_.versions[current];
      const auto read = std::ranges::find_if(version.reads, [&](const ReadSources::Read& other) {
        return other.reader != transaction && !IsPlaced(other.reader);
      });
      if (read == version.reads.end()) continue;
      WaitFor(read->reader);
      grounds_.transactions.push_back(read->shown_by);
      if (version.writer == kNoTransaction) return true;
      grounds_.transactions.push_back(version.writer);
      // The order of the two writes is no choice if this transaction read the first.
      const auto own = std::ranges::find(steps.reads, current, &ReadSources::Read::version);
      if (own == steps.reads.end()) {
        grounds_.choices.push_back({version.writer, transaction});
      } else {
        grounds_.transactions.push_back(own->shown_by);
      }
      return true;
    }
    return false;
  }

  // If placing the transaction would complete the choices of a known deadlock, it waits for any one
  // of the writers that those choices put after it.
  bool WaitsToAvoidDeadlock(std::uint32_t transaction) {
    const auto would_hold = [&](const WriteOrder& choice) {
      return choice.first == transaction ? !IsPlaced(choice.second)
                                         : positions_[choice.first] < positions_[choice.second];
    };
    for (const std::uint32_t deadlock : deadlocks_of_[transaction]) {
      if (!std::ranges::all_of(deadlocks_[deadlock].choices, would_hold)) continue;
      for (const WriteOrder& choice : deadlocks_[deadlock].choices) {
        if (choice.first == transaction) {
          WaitFor(choice.second);
        } else {
          grounds_.choices.push_back(choice);
        }
      }
      grounds_.deadlocks.push_back(deadlock);
      return true;
    }
    return false;
  }

  // Records the deadlock that FindReady() found, and undoes its latest choice. False if it has
  // none.
  bool LearnAndUndo() {
    grounds_.transactions.append_range(visited_);
    SortAndDeduplicate(grounds_.choices);
    SortAndDeduplicate(grounds_.transactions);
    const auto id = static_cast<std::uint32_t>(deadlocks_.size());
    const WaitGrounds& deadlock = deadlocks_.emplace_back(grounds_);
    // Twice the contents, to allow for `deadlocks_of_` and the spare capacity of vectors.
    learned_bytes_ += 2 * (sizeof deadlock + std::span(deadlock.choices).size_bytes() +
                           std::span(deadlock.transactions).size_bytes() +
                           std::span(deadlock.deadlocks).size_bytes());
    if (deadlock.choices.empty()) return false;
    std::uint32_t latest = 0;
    for (const WriteOrder& choice : deadlock.choices) {
      std::vector<std::uint32_t>& known = deadlocks_of_[choice.first];
      if (known.empty() || known.back() != id) known.push_back(id);
      latest = std::max(latest, positions_[choice.first]);
    }
    while (order_.size() > latest) UndoLast();
    return true;
  }

  void Place(std::uint32_t transaction) {
    ++placements_;
    positions_[transaction] = static_cast<std::uint32_t>(order_.size());
    order_.push_back(transaction);
    for (const std::uint32_t version : sources_.transactions[transaction].writes) {
      overwritten_[version] = std::exchange(current_[KeyOf(version)], version);
    }
  }

  void UndoLast() {
    const std::uint32_t transaction = order_.back();
    order_.pop_back();
    positions_[transaction] = kUnplaced;
    answered_.Reopen(slots_[transaction]);
    for (const std::uint32_t version : sources_.transactions[transaction].writes) {
      current_[KeyOf(version)] = overwritten_[version];
      writers_[KeyOf(version)].Reopen(writer_slots_[version]);
    }
  }

  std::span<const Operation> operations_;
  const ReadSources& sources_;

  std::vector<std::uint32_t> order_;
  std::vector<std::uint32_t> positions_;    // in `order_`, by transaction
  std::vector<std::uint32_t> current_;      // the version after `order_`, by key
  std::vector<std::uint32_t> overwritten_;  // the previous version, by placed version
  std::size_t placements_ = 0;

  ReturnQueue answered_;
  std::vector<std::uint32_t> slots_;         // in `answered_`, by transaction
  std::vector<ReturnQueue> writers_;         // by key
  std::vector<std::uint32_t> writer_slots_;  // in `writers_`, by version
  std::uint32_t due_ = kNoTransaction;       // the unplaced transaction that returned first

  std::vector<WaitGrounds> deadlocks_;
  std::vector<std::vector<std::uint32_t>> deadlocks_of_;  // by the `first` of their choices
  std::size_t learned_bytes_ = 0;

  // Of the latest call of FindReady().
  std::uint64_t visit_ = 0;
  std::vector<std::uint64_t> visited_in_;  // the latest `visit_`, by transaction
  std::vector<std::uint32_t> visited_;
  WaitGrounds grounds_;
};

// Blames the reader whose reply completed the proof.
OrderConflict DescribeDeadlock(const History& history, std::span<const Operation> operations,
                               const ReadSources& sources, std::vector<std::uint32_t> proof) {
  const auto blamed = std::ranges::max_element(proof, {}, [&](std::uint32_t at) {
    const bool reads =
        std::ranges::contains(sources.transactions[at].reads, at, &ReadSources::Read::shown_by);
    return std::pair(reads, operations[at].returned);
  });
  std::rotate(proof.begin(), blamed, blamed + 1);
  std::string sentence = std::format("{}, which no order of the operations explains",
                                     Describe(history, operations[proof.front()]));
  const std::size_t others = proof.size() - 1;
  const std::size_t named = std::min(others, kMaxNamedInConflict);
  for (std::size_t i = 1; i <= named; ++i) {
    sentence += i == 1 ? ": it conflicts with " : i == others ? " and " : ", ";
    sentence += Called(history, operations[proof[i]]);
  }
  if (named < others) sentence += std::format(" and {} more", others - named);
  sentence += std::format(" ({} of {} operations are enough to show this)", proof.size(),
                          history.operations.size());
  return {std::move(proof), std::move(sentence)};
}

}  // namespace

std::optional<SerialOrderResult> FindSerialOrder(History& history,
                                                 std::span<const Operation> operations,
                                                 const Budget& budget) {
  ReadSources sources = FindReadSources(history, operations);
  SerialOrderResult result;
  if (sources.impossible_read) {
    result.verdict = Verdict::kInvalid;
    result.conflict = std::move(*sources.impossible_read);
    return result;
  }
  SerialOrderSearch search(operations, sources);
  result.verdict = search.Run(budget);
  if (result.verdict == Verdict::kValid && sources.omits_reads) return std::nullopt;
  result.placements = search.placements();
  result.deadlocks = search.deadlocks();
  if (result.verdict == Verdict::kInvalid) {
    result.conflict = DescribeDeadlock(history, operations, sources, search.Proof());
  }
  return result;
}

}  // namespace quorate::check
