// Keeps the order that a node keeps among the writes of a run (client/proto/write_stream.h), when
// the relay rejects or delays one of them.
#pragma once

#include <array>
#include <cstdint>
#include <future>
#include <memory>
#include <vector>

#include "client/proto/write_stream.h"
#include "client/testing/faults/facts.h"

namespace quorate::testing::internal {

// Each method takes the flags of a write's frame, and ignores a write without a run. Only the
// thread that reads a connection's requests uses it.
class NativeRuns {
 public:
  // Returns false if the run has stopped. Otherwise it waits for the run's delayed writes that may
  // share a key with this one.
  bool Admit(std::uint16_t flags, const RequestFacts& write);
  void Stop(std::uint16_t flags) { runs_[wire::StreamOfWrite(flags)].stopped = true; }
  // The write counts as delayed until the result is destroyed, on any thread.
  std::shared_ptr<void> Delay(std::uint16_t flags, const RequestFacts& write);

 private:
  struct Delayed {
    RequestFacts facts;
    std::future<void> end;
  };
  struct Run {
    bool stopped = false;
    std::vector<Delayed> delayed{};
  };

  std::array<Run, wire::kMaxWriteStream + 1> runs_;  // by stream
};

}  // namespace quorate::testing::internal
