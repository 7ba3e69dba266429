// Finds out whether a long silence is the fault of one connection, as when a firewall or a proxy
// has forgotten it. That is so if the node answers a new handshake, and the silence continues.
// A paused or overloaded node and a full link delay both connections, so the old one stays.
#pragma once

#include <memory>
#include <optional>
#include <random>

#include "client/call/strand.h"
#include "client/net/connection.h"

namespace quorate::internal {

// Exists only during the silence. It has one handshake open at most, and sends no password.
class SilenceProbe final : private ConnectionOwner {
 public:
  // The arguments are those of the silent connection.
  SilenceProbe(const Strand& strand, std::weak_ptr<void> guard, Connection::Settings settings);
  SilenceProbe(const SilenceProbe&) = delete;
  SilenceProbe& operator=(const SilenceProbe&) = delete;
  ~SilenceProbe() override;

  void DialIfDue(TimePoint now);
  bool ProvesConnectionDead(TimePoint now) const { return now >= dead_at_; }

 private:
  void OnMeasured(Connection& connection, const Measurement& measurement,
                  const wire::Hint& leader) override;
  void OnBroken(Connection& connection, const Breakage& breakage) override;

  // The contents of the answer do not matter.
  std::optional<Breakage> OnHello(Connection&, const wire::HelloReply&) override { return {}; }
  void OnProbed(Connection&) override {}
  // A probe ends with its handshake, so these events do not occur.
  bool MaySignIn() const override { return false; }
  void OnReady(Connection&) override {}
  void OnSilent(Connection&) override {}
  void OnMemberNotice(const wire::HelloReply&) override {}
  bool OnReply(CallAttempt&, const wire::Frame&) override { return false; }

  const Strand strand_;
  std::weak_ptr<void> guard_;
  Connection::Settings settings_;
  std::minstd_rand random_{std::random_device{}()};
  std::shared_ptr<Connection> handshake_;  // null between two dials
  int failures_ = 0;
  TimePoint next_dial_{};
  TimePoint dead_at_ = TimePoint::max();
};

}  // namespace quorate::internal
