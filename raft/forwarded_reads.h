// The follower's side of ReadIndex: it asks the leader for the index that a batch of reads must
// wait for, and repeats the request because messages may be lost.
//
// Every attempt has its own id, and leaves after all reads of its batch were accepted. An answer to
// any attempt therefore completes that batch, and no other one (etcd #20418).
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "raft/message.h"
#include "raft/options.h"
#include "raft/types.h"

namespace quorate::raft {

// The reads of this node that a leader elsewhere must answer. The caller sends the requests that
// this class returns. Reads are named by their ids of Raft::RequestRead(), and listed oldest first.
// `round_trip` is the time that a confirmation through the leader takes, or 0 if it is unknown.
class ForwardedReads {
 public:
  struct Answered {
    std::uint64_t read = 0;
    ClockReading sent;  // when the answered attempt left
  };

  ForwardedReads(const Options& options, std::uint64_t first_attempt_id)
      : options_(options), next_attempt_id_(first_attempt_id) {}

  bool full() const { return reads_.size() >= options_.max_forwarded_reads; }
  // The time of the next retry or expiry, or Time::max() if no read waits.
  Time Deadline(Duration round_trip) const;

  // Returns the read's first request. `first_poll` or any later poll confirms the read too.
  ReadIndexRequest Add(ClockReading now, std::uint64_t id, std::uint64_t first_poll,
                       Duration round_trip);
  // Returns a new request for each read whose last one has been unanswered for too long.
  std::vector<ReadIndexRequest> Retry(ClockReading now);
  // Treats every read as if it had been requested and sent at `now`.
  void RestartTimers(Time now);

  // These remove the reads that they return.
  std::optional<Answered> TakeAnswered(std::uint64_t attempt_id);
  std::vector<std::uint64_t> TakeConfirmedBy(std::uint64_t poll);
  std::vector<std::uint64_t> TakeExpired(Time now, Duration round_trip);
  std::vector<std::uint64_t> TakeAll();

 private:
  struct Attempt {
    std::uint64_t id = 0;  // of its ReadIndexRequest
    ClockReading sent;
  };
  struct Read {
    std::uint64_t id = 0;
    Time requested{0};
    Time last_sent{0};
    Duration patience{0};  // before the next attempt
    std::vector<Attempt> attempts;
    std::uint64_t first_poll = 0;
  };

  ReadIndexRequest StartAttempt(ClockReading now, Read& read);
  Time ExpiresAt(const Read& read, Duration round_trip) const;

  const Options options_;
  std::uint64_t next_attempt_id_;
  std::deque<Read> reads_;  // oldest first
};

}  // namespace quorate::raft
