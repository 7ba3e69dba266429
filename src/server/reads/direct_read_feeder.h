// Decides whether the gateways may read the state directly, and keeps them up to date.
#pragma once

#include <cstdint>

#include "src/server/reads/direct_reads.h"

namespace quorate::server {

class Authorizer;
class Loop;
class Replica;
class RequestLog;

// For the event loop's thread. The dependencies must outlive it.
class DirectReadFeeder {
 public:
  struct Deps {
    DirectReads& reads;
    Loop& loop;
    const Replica& replica;
    const Authorizer& authorizer;
    RequestLog& log;
  };
  explicit DirectReadFeeder(const Deps& deps);
  DirectReadFeeder(DirectReadFeeder&&) = delete;
  ~DirectReadFeeder();

  // Call it after each pass of the replica and the Authorizer.
  void OnPass();
  // Call it several times a second.
  void SetStalled(bool stalled);
  void Stop();

 private:
  bool IsInGoodOrder() const;
  void PublishCondition();
  void PublishState(const DirectReads::State& state);

  const Deps deps_;
  NodeCondition condition_;                       // as published
  const storage::StateMachine* state_ = nullptr;  // likewise
  std::uint64_t clock_jumps_ = 0;                 // before the replica's last pass
  bool stalled_ = false;
  bool stopped_ = false;
};

}  // namespace quorate::server
