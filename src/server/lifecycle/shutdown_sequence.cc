#include "src/server/lifecycle/shutdown_sequence.h"

#include <sysexits.h>
#include <unistd.h>

#include <chrono>

#include "src/node/replica.h"
#include "src/server/etcd/etcd_port.h"
#include "src/server/http/http_server.h"
#include "src/server/leader_transfer/preferred_leader_monitor.h"
#include "src/server/net/loop.h"
#include "src/server/peer/peer_transport.h"
#include "src/server/service/service.h"
#include "src/server/tracing/tracer.h"
#include "src/server/util/clock.h"
#include "src/server/util/logger.h"

namespace quorate::server {
namespace {

// All three deadlines count from StopAccepting().
constexpr std::chrono::seconds kShutdownTransferDeadline{1};
constexpr std::chrono::seconds kShutdownDrainDeadline{2};
constexpr std::chrono::seconds kShutdownExitDeadline{30};
constexpr std::chrono::milliseconds kShutdownPollInterval{5};

}  // namespace

ShutdownSequence::ShutdownSequence(const Deps& deps)
    : deps_(deps), timer_(deps.loop.io()), handover_(deps.replica, deps.transport) {}

void ShutdownSequence::Start() {
  if (started()) return;
  deps_.log.Info("shutting down");
  if (deps_.etcd == nullptr) return StopAccepting();
  stage_ = Stage::kClosingEtcdPort;
  deps_.etcd->StopInBackground([this] { StopAccepting(); });
}

void ShutdownSequence::StopAccepting() {
  started_at_ = BootTime();
  stage_ = Stage::kDraining;
  deps_.service.StopAccepting();
  deps_.preferred_leader.OnShutdown();
  Poll();
}

void ShutdownSequence::Poll() {
  const raft::Time now = BootTime();
  const raft::Duration elapsed = now - started_at_;
  if (elapsed > kShutdownExitDeadline) {
    deps_.log.Error("disk writes did not finish within 30 s, exiting without a clean shutdown");
    deps_.log.Flush();
    _exit(EX_TEMPFAIL);
  }
  // A follower can become the leader while it drains, if the leader was stopped at the same time.
  const bool hands_over =
      stage_ == Stage::kDraining && handover_.Advance(now, started_at_ + kShutdownTransferDeadline);
  if (stage_ == Stage::kDraining && !hands_over &&
      (deps_.service.Drained() || elapsed > kShutdownDrainDeadline)) {
    stage_ = Stage::kFlushing;
    Flush();
  }
  timer_.expires_after(kShutdownPollInterval);
  timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error) Poll();
  });
}

void ShutdownSequence::Flush() {
  deps_.service.Finish();
  if (deps_.tracer != nullptr) deps_.tracer->Sweep(BootTime());
  deps_.replica.Shutdown([this] {
    deps_.http.Stop();
    deps_.transport.Stop();
    deps_.loop.Stop();
  });
}

}  // namespace quorate::server
