// What requests and answers mean, whatever their protocol. Hints depend only on these facts.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "quorate/read.h"

namespace quorate::testing::internal {

// A set of limited size. If it is partial, Meets() and Avoids() can both be false.
class KeySet {
 public:
  void Add(const Range& range);
  void MarkPartial() { is_partial_ = true; }

  const std::vector<Range>& ranges() const { return ranges_; }
  bool IsEmpty() const { return ranges_.empty() && !is_partial_; }
  // The keys that are known to be in both sets.
  KeySet Intersection(const KeySet& other) const;
  bool Meets(const KeySet& other) const { return !Intersection(other).IsEmpty(); }
  bool Avoids(const KeySet& other) const;

 private:
  std::vector<Range> ranges_;
  bool is_partial_ = false;
};

KeySet KeysIn(const Range& range);

struct RequestFacts {
  KeySet read{};  // or watched
  KeySet compared{};
  KeySet written{};               // if the comparisons hold
  bool accumulates = false;       // it increments or appends
  std::uint64_t fingerprint = 0;  // equal for the attempts of a write, even if their IDs differ
  bool is_deduplicated = false;   // by a session or an idempotency key
  std::uint64_t as_of = 0;        // the index that is read, if the reply names another
  // The index of a read's token, or the one after which a watch starts.
  std::optional<std::uint64_t> position{};
  std::vector<std::string> steps{};  // of a transaction: "if", and each kind of operation once
};

// A reply, or a message of a watch.
struct Answer {
  enum class Status : std::uint8_t {
    kNone,
    kOk,
    kConditionFalse,
    kRepeated,    // the stored result of an earlier attempt
    kLeaseEnded,  // or the session or the lock
    kCompacted,
    kError
  };

  std::string text{};
  Status status = Status::kNone;
  std::uint64_t index = 0;  // of the state, or of the last change
  // The changes that a watch delivers.
  std::size_t changes = 0;
  std::uint64_t first_index = 0;
  KeySet changed{};

  bool ok() const { return status == Status::kOk; }
};

}  // namespace quorate::testing::internal
