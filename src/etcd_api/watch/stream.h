// One call of Watch. Its requests are executed in order. A creation or a progress request first
// waits for a strong read that started after its arrival.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>

#include "src/etcd_api/rpc/call.h"
#include "src/etcd_api/rpc/exchange.h"
#include "src/etcd_api/watch/delivery.h"
#include "src/etcd_api/watch/hub.h"
#include "src/etcd_api/watch/registry.h"
#include "src/etcd_api/watch/responder.h"
#include "src/etcd_api/watch/staleness.h"

namespace quorate::etcd_api::watch {

inline constexpr std::chrono::seconds kProgressInterval{5};

// The stream continues after the client's last request, until the client cancels the call.
class Stream final : public Call::Listener, public std::enable_shared_from_this<Stream> {
 public:
  // Reading pauses while this many requests wait, or while any do and memory has no room.
  static constexpr std::size_t kMaxQueuedRequests = 256;

  Stream(ExchangePtr exchange, std::shared_ptr<Hub> hub, std::shared_ptr<Registry> registry,
         Clock::duration max_memory_wait = kMaxMemoryWait);

  void OnMessage(std::string_view message) override;
  void OnWritable() override { Schedule(); }

  // Sends periodic progress, and ends a stale stream. Call it several times per second.
  void OnTick(Clock::time_point now, bool lost_leader = false);

  // The node is stopping. The stream catches up with the cluster, and then calls Stop().
  void Drain();
  // Tells each watch how far it has come, if its client needs that to resume. Ends the call.
  void Stop();

 private:
  struct Request {
    pb::WatchRequest::RequestUnionCase kind = pb::WatchRequest::REQUEST_UNION_NOT_SET;
    WatchSpec spec{};            // a cancellation has only the id and memory. Start 0 means now
    std::string_view refusal{};  // of a creation that is invalid
  };

  Request ParseCreation(const pb::WatchCreateRequest& create) const;
  void Reserve(Request& request) const;
  bool MustPause();
  void Schedule();
  void Run();
  void ExecuteRequests();
  // Of the queued creations that name a start revision.
  std::uint64_t OldestStart() const;
  void OnState(const Result<ClusterState>& state);
  void Create(Request request);

  const ExchangePtr exchange_;
  const std::shared_ptr<Hub> hub_;
  const std::shared_ptr<Registry> registry_;
  Responder responder_;
  Delivery delivery_;
  const memory::Charge memory_;  // of the stream itself
  bool scheduled_ = false;

  std::deque<Request> requests_;
  bool paused_ = false;
  Hub::Pending state_read_;
  std::size_t covered_ = 0;       // this many requests arrived before the last strong read started
  std::string_view denial_;       // the reason, if that read was denied
  std::optional<Error> failure_;  // it failed for another reason
  std::int64_t next_id_ = 0;

  StalenessCheck staleness_;
  Clock::time_point progress_at_ = Clock::now() + kProgressInterval;

  Hub::Pending last_read_;  // the strong read of Drain()
  bool draining_ = false;   // that read has ended
};

}  // namespace quorate::etcd_api::watch
