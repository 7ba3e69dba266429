#include "jepsen/check/linearizability/linearizability.h"

#include <algorithm>
#include <ctime>
#include <limits>
#include <memory>
#include <unordered_map>
#include <utility>

#include "jepsen/check/linearizability/lookahead.h"
#include "jepsen/check/linearizability/remaining.h"

namespace quorate::check {
namespace {

struct Fingerprint {
  std::uint64_t a = 0;
  std::uint64_t b = 0;

  void Toggle(const Fingerprint& other) {
    a ^= other.a;
    b ^= other.b;
  }
};

std::uint64_t SplitMix(std::uint64_t& state) {
  std::uint64_t z = state += 0x9e3779b97f4a7c15;
  z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9;
  z = (z ^ z >> 27) * 0x94d049bb133111eb;
  return z ^ z >> 31;
}

// Rows of numbers in blocks that never move: a vector that grows would need three times their memory
// for a moment.
class Rows {
 public:
  explicit Rows(std::size_t width) : width_(width) {}

  std::uint32_t* operator[](std::size_t row) const {
    return blocks_[row / kBlock].get() + row % kBlock * width_;
  }
  std::uint32_t* Add() {
    if (size_ % kBlock == 0) {
      blocks_.push_back(std::make_unique_for_overwrite<std::uint32_t[]>(kBlock * width_));
    }
    return (*this)[size_++];
  }
  std::size_t size() const { return size_; }
  std::size_t bytes() const { return blocks_.size() * kBlock * width_ * sizeof(std::uint32_t); }

 private:
  static constexpr std::size_t kBlock = 1024;

  std::size_t width_;
  std::size_t size_ = 0;
  std::vector<std::unique_ptr<std::uint32_t[]>> blocks_;
};

// What has been seen: per set of linearized operations and state, how many of each class of
// operations without an answer had been used.
class SeenStates {
 public:
  explicit SeenStates(std::size_t classes) : classes_(classes), rows_(classes + 1) {}

  // False if the configuration, or one that can do all it can, was there before.
  bool Add(const Fingerprint& set, State state, const std::vector<std::uint32_t>& used) {
    const auto [at, is_new] = heads_.try_emplace(Key{set.a, set.b, state}, kNone);
    for (std::uint32_t row = at->second; row != kNone; row = rows_[row][0]) {
      const std::uint32_t* before = rows_[row] + 1;
      bool covers = true;
      for (std::size_t i = 0; i < classes_ && covers; ++i) covers = before[i] <= used[i];
      if (covers) return false;
    }
    std::uint32_t* added = rows_.Add();
    added[0] = at->second;
    std::copy(used.begin(), used.end(), added + 1);
    at->second = static_cast<std::uint32_t>(rows_.size() - 1);
    return true;
  }

  std::size_t size() const { return rows_.size(); }
  std::size_t bytes() const { return heads_.size() * kHeadBytes + rows_.bytes(); }

 private:
  static constexpr std::uint32_t kNone = 0xffffffff;
  static constexpr std::size_t kHeadBytes = 96;  // with its share of buckets, old and new
  struct Key {
    std::uint64_t a;
    std::uint64_t b;
    State state;
    bool operator==(const Key&) const = default;
  };
  struct KeyHash {
    std::size_t operator()(const Key& key) const { return key.a ^ key.state * 0x9e3779b97f4a7c15; }
  };

  std::size_t classes_;
  std::unordered_map<Key, std::uint32_t, KeyHash> heads_;
  Rows rows_;  // the next one of the same key, then what was used
};

class Search {
 public:
  Search(Stepper& stepper, const ValueTable& values, std::span<const Operation> operations,
         const Budget& budget)
      : stepper_(stepper),
        values_(values),
        operations_(operations),
        budget_(budget),
        events_(operations),
        unanswered_(operations),
        lookahead_(stepper, values, operations, events_, unanswered_),
        seen_(unanswered_.classes()),
        state_(stepper.Initial()) {
    std::uint64_t random = 0x517cc1b727220a95;
    fingerprints_.resize(operations.size());
    for (Fingerprint& fingerprint : fingerprints_) {
      fingerprint = {SplitMix(random), SplitMix(random)};
    }
  }

  Linearization Run() {
    if (const auto read = lookahead_.ReadFromNowhere(state_)) {
      furthest_ = events_.ReturnOf(*read);
      return Done(Verdict::kInvalid);
    }
    Position position{events_.First(), 0};
    while (events_.First() != Remaining::kEnd) {
      if ((++steps_ & 0x3ff) == 0 && Exhausted()) return Done(Verdict::kUnknown);
      const bool is_fresh = position.event == events_.First() && position.of_class == 0;
      const std::uint32_t holds = is_fresh ? Observation() : Remaining::kEnd;
      if (holds != Remaining::kEnd) {
        const bool taken = Take(holds, state_, true);
        if (!taken && !Back(position)) return Done(Verdict::kInvalid);
        if (taken) position = {events_.First(), 0};
        continue;
      }
      const Remaining::Event& event = events_[position.event];
      if (!event.is_return) {
        position = TryAnswered(position, event.operation);
      } else if (position.of_class < unanswered_.classes()) {
        NoteReached(position.event);
        position = TryUnanswered(position, event.time);
      } else {
        NoteReached(position.event);
        if (!Back(position)) return Done(Verdict::kInvalid);
      }
    }
    return Done(Verdict::kValid);
  }

 private:
  // Where the trying of candidates stands: at an event up to the first return, then at a class.
  struct Position {
    std::uint32_t event;
    std::size_t of_class;
  };
  struct Taken {
    Position position;
    State before;
    bool answered;
    bool forced;  // no other choice needs to be tried
  };

  bool Exhausted() const {
    // States are values too.
    return seen_.bytes() + values_.bytes() > budget_.bytes || budget_.Expired();
  }

  Linearization Done(Verdict verdict) {
    Linearization result;
    result.verdict = verdict;
    result.configurations = seen_.size();
    if (verdict == Verdict::kInvalid) result.stuck_at = events_[furthest_].operation;
    return result;
  }

  Position TryAnswered(Position position, std::uint32_t operation) {
    const Operation& op = operations_[operation];
    const auto next = stepper_.Step(state_, op);
    if (next && (*next == state_ || lookahead_.MayLead(state_, op, *next)) &&
        Take(position.event, *next, false)) {
      return {events_.First(), 0};
    }
    return {events_.Next(position.event), 0};
  }

  // Linearizes what is invoked there. False, and nothing is done, if that leads to where it was
  // before.
  bool Take(std::uint32_t event, State next, bool forced) {
    const std::uint32_t operation = events_[event].operation;
    set_.Toggle(fingerprints_[operation]);
    if (!seen_.Add(set_, next, unanswered_.used())) {
      set_.Toggle(fingerprints_[operation]);
      return false;
    }
    trail_.push_back({{event, 0}, state_, true, forced});
    state_ = next;
    events_.Lift(operation);
    lookahead_.Place(operations_[operation]);
    return true;
  }

  // The invocation of an operation that may come next, only observes, and is right as things are;
  // Remaining::kEnd if there is none. In any order in which it comes later it can be moved to here,
  // for it changes nothing: it is taken at once, and nothing else is tried in its place.
  std::uint32_t Observation() {
    for (std::uint32_t event = events_.First(); !events_[event].is_return;
         event = events_.Next(event)) {
      const Operation& op = operations_[events_[event].operation];
      if (!op.only_observes()) continue;
      const auto next = stepper_.Step(state_, op);
      if (next && *next == state_) return event;
    }
    return Remaining::kEnd;
  }

  Position TryUnanswered(Position position, Time by) {
    const std::size_t of_class = position.of_class;
    const Operation* op = unanswered_.Candidate(of_class, by);
    const auto next = op != nullptr ? stepper_.Step(state_, *op) : std::nullopt;
    if (next && *next != state_ && lookahead_.CanHelp(*op, *next) &&
        lookahead_.MayLead(state_, *op, *next)) {
      unanswered_.Use(of_class);
      if (seen_.Add(set_, *next, unanswered_.used())) {
        trail_.push_back({position, state_, false, false});
        lookahead_.Place(*op);
        state_ = *next;
        return {events_.First(), 0};
      }
      unanswered_.GiveBack(of_class);
    }
    return {position.event, of_class + 1};
  }

  // To the last choice that has alternatives; false if there is none.
  bool Back(Position& position) {
    while (!trail_.empty()) {
      const Taken taken = trail_.back();
      trail_.pop_back();
      state_ = taken.before;
      if (!taken.answered) {
        unanswered_.GiveBack(taken.position.of_class);
        lookahead_.Remove(*unanswered_.Candidate(taken.position.of_class, kNever));
        position = {taken.position.event, taken.position.of_class + 1};
        return true;
      }
      const std::uint32_t operation = events_[taken.position.event].operation;
      set_.Toggle(fingerprints_[operation]);
      events_.PutBack(operation);
      lookahead_.Remove(operations_[operation]);
      if (taken.forced) continue;
      position = {events_.Next(taken.position.event), 0};
      return true;
    }
    return false;
  }

  // All that returned before this event has been linearized, and what returns here has not.
  void NoteReached(std::uint32_t event) { furthest_ = std::max(furthest_, event); }

  Stepper& stepper_;
  const ValueTable& values_;
  std::span<const Operation> operations_;
  const Budget& budget_;
  Remaining events_;
  Unanswered unanswered_;
  Lookahead lookahead_;
  SeenStates seen_;
  State state_;
  Fingerprint set_;
  std::vector<Fingerprint> fingerprints_;
  std::vector<Taken> trail_;
  std::uint32_t furthest_ = 0;
  std::uint64_t steps_ = 0;
};

}  // namespace

bool TakesPart(const Operation& op) {
  if (op.outcome == Outcome::kFail) return op.compared_unequal;
  return op.ok() || !op.is_read();
}

std::chrono::steady_clock::time_point CpuTime() {
  timespec used{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return std::chrono::steady_clock::time_point(std::chrono::seconds(used.tv_sec) +
                                               std::chrono::nanoseconds(used.tv_nsec));
}

Linearization Linearize(Stepper& stepper, const ValueTable& values,
                        std::span<const Operation> operations, const Budget& budget) {
  return Search(stepper, values, operations, budget).Run();
}

}  // namespace quorate::check
