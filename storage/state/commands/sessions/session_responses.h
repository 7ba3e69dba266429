// The cached responses of one session, from which a retried write is answered without executing it
// again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "storage/state/key_space.h"

namespace quorate::storage {

// The response to an executed command. It is kept until the client acknowledges it.
struct SessionResponse {
  std::uint64_t seq = 0;
  raft::Position executed;
  Outcome outcome = Outcome::kDone;
  bool found = false;
  bool loaded = false;  // from a row. It differs between replicas, so only counters may use it
  std::uint32_t long_bytes = 0;  // the size of a long result, which is kept only in a row
  std::uint64_t have = 0;
  std::string result;  // a short result
};

// Responses in order of seq. They are contiguous in memory because each write batch encodes all of
// them. The usual changes, adding at the back and dropping at the front, take amortized constant
// time. Applier thread only.
class SessionResponses {
 public:
  std::span<const SessionResponse> all() const { return std::span(responses_).subspan(dropped_); }
  bool HasLongResult(std::uint64_t seq) const;
  std::size_t size() const { return responses_.size() - dropped_; }
  // Returns null if there is no such response. The pointer is valid until the next change.
  SessionResponse* Find(std::uint64_t seq);
  // Returns false if the response replaced one with the same seq.
  bool Add(SessionResponse response);
  // Drops the first `count` responses of all().
  void DropFront(std::size_t count);

 private:
  std::vector<SessionResponse>::iterator LowerBound(std::uint64_t seq);

  std::vector<SessionResponse> responses_;
  std::size_t dropped_ = 0;  // dropped responses that still occupy the front of responses_
};

}  // namespace quorate::storage
