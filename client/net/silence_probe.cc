#include "client/net/silence_probe.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/retry/dial_backoff.h"

namespace quorate::internal {

SilenceProbe::SilenceProbe(const Strand& strand, std::weak_ptr<void> guard,
                           Connection::Settings settings)
    : strand_(strand), guard_(std::move(guard)), settings_(std::move(settings)) {
  settings_.purpose = Connection::Purpose::kProbe;
}

SilenceProbe::~SilenceProbe() {
  if (handshake_ != nullptr) handshake_->Shutdown();
}

void SilenceProbe::DialIfDue(TimePoint now) {
  if (handshake_ != nullptr || now < next_dial_) return;
  // The silence counts as the first timeout.
  settings_.patience = HandshakePatience(settings_.dial_timeout, failures_ + 1, random_);
  settings_.failures = static_cast<std::size_t>(failures_);
  ConnectionOwner& owner = *this;
  handshake_ = std::make_shared<Connection>(strand_, owner, guard_, settings_);
  handshake_->Dial();
}

// The node may have just recovered, or TCP may be repairing a loss behind a long queue. The old
// connection therefore gets two more round trips, and at least the usual time for a ping.
void SilenceProbe::OnMeasured(Connection& connection, const Measurement& measurement,
                              const wire::Hint& /*leader*/) {
  constexpr std::chrono::nanoseconds kMinGrace = std::chrono::milliseconds(300);
  const TimePoint now = Clock::now();
  const std::chrono::nanoseconds whole_dial = now - connection.last_used();
  dead_at_ = now + std::max(kMinGrace, std::min(2 * measurement.round_trip, whole_dial));
}

void SilenceProbe::OnBroken(Connection& /*connection*/, const Breakage& /*breakage*/) {
  handshake_.reset();
  next_dial_ = Clock::now() + PauseAfterDialTimeout(++failures_, random_);
}

}  // namespace quorate::internal
