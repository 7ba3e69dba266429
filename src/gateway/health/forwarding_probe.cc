#include "src/gateway/health/forwarding_probe.h"

#include <utility>

namespace quorate::gateway {
namespace {

constexpr std::chrono::seconds kForwardingCheckInterval{1};
constexpr std::chrono::seconds kForwardingCheckTimeout{2};

std::string FailureReason(std::uint64_t leader, const Result<NodeStatus>& status) {
  if (!status) return status.error().detail;
  if (status->id == leader) return "that node is no longer the leader";
  return "that address leads to node " + std::to_string(status->id);
}

}  // namespace

ForwardingProbe::ForwardingProbe(Deps deps)
    : deps_(std::move(deps)), failure_("this node has not reached the leader yet") {
  deps_.client_options.name = "readiness";
  // The client then dials no other endpoint to compare cluster IDs.
  deps_.client_options.is_cluster = [](std::uint64_t /*cluster_id*/) { return true; };
}

// A failure outlasts a change of leader, until the new leader has answered.
void ForwardingProbe::Tick() {
  const Clock::time_point now = Clock::now();
  const std::uint64_t leader = deps_.leader();
  const bool changed = std::exchange(leader_, leader) != leader;
  if (!changed && now < next_check_) return;
  if (changed || has_failed_) {
    current_.reset();
    client_.reset();
  }
  if (changed) has_failed_ = false;
  next_check_ = now;
  const std::string address = leader == 0 ? "" : deps_.address_of(leader);
  if (address.empty()) return;
  if (client_ == nullptr) {
    client_ = std::make_unique<MemberClient>(deps_.loop, deps_.client_options);
    current_ = std::make_shared<const bool>(true);
  }
  next_check_ = Clock::time_point::max();
  client_->AsyncStatus(
      address, {.timeout = kForwardingCheckTimeout},
      [this, address, current = std::weak_ptr(current_)](const Result<NodeStatus>& status) {
        if (!current.expired()) OnStatus(address, status);
      });
}

// One failure is normal when the leader changes, so only a timeout or a second failure counts.
void ForwardingProbe::OnStatus(const std::string& address, const Result<NodeStatus>& status) {
  const bool reached = status && status->id == leader_ && status->leader == leader_;
  const bool failed_before = std::exchange(has_failed_, !reached);
  next_check_ = Clock::now() + (reached ? kForwardingCheckInterval : std::chrono::seconds(0));
  if (reached) return SetFailure("");
  if (!failed_before && (status || status.error().code != ErrorCode::kDeadline)) return;
  SetFailure("HTTP and etcd requests cannot reach the leader, node " + std::to_string(leader_) +
             ", at " + address + ": " + FailureReason(leader_, status));
}

void ForwardingProbe::SetFailure(std::string failure) {
  const bool failed = !failure.empty();
  if (std::exchange(failure_reported_, failed) != failed) deps_.on_change(failure);
  const MutexLock lock(mutex_);
  failure_ = std::move(failure);
}

std::string ForwardingProbe::failure() const {
  const MutexLock lock(mutex_);
  return failure_;
}

}  // namespace quorate::gateway
