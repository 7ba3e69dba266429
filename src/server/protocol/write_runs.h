// Keeps a client's later writes from passing one that it has to send again. The client groups its
// writes into runs (client/proto/write_stream.h), and the first such rejection stops the run.
//
// Every rejection passes through the Responder, which reports it here. A write of a stopped run is
// rejected when it arrives, when it leaves a queue, or at the latest just before it enters the log.
// One that is in the log by then is superseded too, or deferred (wire::Command::in_run).
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <vector>

#include "raft/types.h"

namespace quorate::wire {
class Error;
}

namespace quorate::server {

// The place of a write in its run, or none. For the event loop's thread.
class RunPosition {
 public:
  explicit operator bool() const { return run_ != nullptr; }

  // Whether an earlier write has stopped the run, so that this one must get RunError().
  bool stopped() const { return run_ != nullptr && run_->stopped_at < position_; }
  const wire::Error& RunError() const { return *run_->error; }
  // Whether a later write has entered the log, so that a retry of this one would come too late.
  bool passed() const { return run_ != nullptr && run_->logged > position_; }

  // Stops the run, unless the error is final. Does nothing without a run.
  void OnRejected(const wire::Error& error) const;
  // Returns whether the write may now enter the log in `term`. It must have a run.
  [[nodiscard]] bool EnterLog(raft::Term term) const;

 private:
  friend class WriteRuns;

  // Positions count from 1.
  struct Run {
    std::uint64_t arrived = 0;
    std::uint64_t logged = 0;  // the highest position that has entered the log, in `term`
    raft::Term term = 0;
    std::uint64_t stopped_at = std::numeric_limits<std::uint64_t>::max();
    std::shared_ptr<const wire::Error> error;
  };

  std::shared_ptr<Run> run_;
  std::uint64_t position_ = 0;
};

// The current run of each stream of one connection. An earlier run lives as long as its requests.
class WriteRuns {
 public:
  // Call it for each write in the order of arrival, with the flags of its frame.
  RunPosition Join(std::uint16_t flags);

 private:
  std::vector<std::shared_ptr<RunPosition::Run>> runs_;
};

}  // namespace quorate::server
