#include "src/etcd_api/node_monitor.h"

#include <algorithm>
#include <utility>

namespace quorate::etcd_api {
namespace {

constexpr std::chrono::milliseconds kStatusPollInterval{200};
constexpr int kMaxIdlePolls = 300;  // a minute
constexpr std::chrono::milliseconds kMonitorTimeout{3'000};
// An ordinary election is over sooner. Calls wait for its end instead of failing.
constexpr std::chrono::seconds kOutOfTouchAge{1};
constexpr std::chrono::seconds kLostLeaderAge{3};
// After a stall, the data is old at once. The node first gets this many polls to find a leader.
constexpr int kLostLeaderPolls = 10;

Status NoAnswerStatus(const Error& cause) {
  Status error = OwnError(Code::kUnavailable, "this node is starting, stopping or overloaded");
  error.detail = ToString(cause);
  return error;
}

}  // namespace

NodeMonitor::NodeMonitor(const Node& node, Client& client, std::function<void()> on_poll)
    : on_poll_(std::move(on_poll)),
      status_read_([&node, &client](SharedRead<NodeStatus>::Done done) {
        client.AsyncStatus(node.client_options.endpoints.front(), {.timeout = kMonitorTimeout},
                           std::move(done));
      }),
      history_read_([&client](SharedRead<HistoryPage>::Done done) {
        client.AsyncReadHistory({.timeout = kMonitorTimeout}, std::move(done));
      }),
      timer_(node.loop) {}

bool NodeMonitor::Meets(Requirements requirements) {
  KeepPolling();
  return ValidateNode(requirements) && (keys_ || !requirements.history);
}

void NodeMonitor::Confirm(Requirements requirements, Done done) {
  status_read_.Then([this, requirements, done = std::move(done)](const Result<NodeStatus>& status) {
    if (!status) return done(std::unexpected(NoAnswerStatus(status.error())));
    LearnStatus(*status);
    if (const auto valid = ValidateNode(requirements); !valid) return done(valid);
    if (keys_ || !requirements.history) return done({});
    history_read_.Then([this, done](const Result<HistoryPage>& page) {
      if (page) LearnHistory(page->certificate.applied_index, page->status);
      if (keys_) return done({});
      done(std::unexpected(page ? HistoryOffStatus() : ToStatus(page.error())));
    });
  });
}

void NodeMonitor::ConfirmAnswering(Done done) {
  status_read_.Then([this, done = std::move(done)](const Result<NodeStatus>& status) {
    if (!status) return done(std::unexpected(NoAnswerStatus(status.error())));
    LearnStatus(*status);
    done({});
  });
}

void NodeMonitor::ConfirmAlive(Done done) {
  ConfirmAnswering([this, done = std::move(done)](const Validation<Status>& answering) {
    if (!answering || keys_ || !status_ || status_->leader == 0) return done(answering);
    Confirm({.history = true}, [done](const Validation<Status>& valid) {
      const bool history_off = !valid && valid.error().code == Code::kFailedPrecondition;
      done(history_off ? valid : Validation<Status>());
    });
  });
}

void NodeMonitor::LearnStatus(const NodeStatus& status) {
  if (!status_) SchedulePoll();
  status_ = status;
  LearnHistory(status.applied, status.history.value_or(HistoryStatus{}));
}

void NodeMonitor::LearnHistory(std::uint64_t index, const HistoryStatus& history) {
  if (index < keys_index_) return;
  keys_index_ = index;
  if (keys_ ? history.enabled && keys_->prefix() == history.prefix : !history.enabled) return;
  keys_ = history.enabled ? std::make_shared<const KeySpace>(history.prefix) : nullptr;
  on_poll_();
}

void NodeMonitor::SchedulePoll() {
  timer_.expires_after(kStatusPollInterval);
  timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error) Poll();
  });
}

// The last status stays in use if a poll fails. A call then fails by itself, or is merely slow.
void NodeMonitor::Poll() {
  on_poll_();
  if (++idle_polls_ > kMaxIdlePolls) return status_.reset();
  status_read_.Then([this](const Result<NodeStatus>& status) {
    if (status) LearnStatus(*status);
    if (status)
      leaderless_polls_ =
          status->leader == 0 ? std::min(leaderless_polls_ + 1, kLostLeaderPolls) : 0;
    SchedulePoll();
    // A node that receives no entries may still reach the leader's client port, and write there.
    if (!IsOutOfTouch() || std::exchange(checking_history_, true)) return;
    history_read_.Then([this](const Result<HistoryPage>& page) {
      checking_history_ = false;
      if (page) LearnHistory(page->certificate.applied_index, page->status);
    });
  });
}

bool NodeMonitor::HasLostLeader() const {
  return leaderless_polls_ == kLostLeaderPolls && status_ && status_->leader == 0 &&
         (!status_->age || *status_->age > kLostLeaderAge);
}

bool NodeMonitor::IsOutOfTouch() const {
  return !status_ || !status_->age || *status_->age > kOutOfTouchAge;
}

Validation<Status> NodeMonitor::ValidateNode(Requirements requirements) const {
  if (!status_ || status_->cluster_id == 0) {
    return std::unexpected(OwnError(Code::kUnavailable, "this node has not joined a cluster yet"));
  }
  if (status_->member == "none") {
    return std::unexpected(OwnError(Code::kUnavailable, "this node is not a cluster member"));
  }
  // A member that crashed before its first flush has an empty state until it learns of a commit.
  if (status_->applied == 0 && (requirements.history || requirements.leader || requirements.data)) {
    return std::unexpected(OwnError(
        Code::kUnavailable, "this node has no data until it reaches a quorum and applies its log"));
  }
  if (requirements.leader && status_->leader == 0 && IsOutOfTouch()) {
    return std::unexpected(NoLeaderStatus("this node has lost contact with the leader"));
  }
  return {};
}

}  // namespace quorate::etcd_api
