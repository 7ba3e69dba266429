#include "client/core/member_refresher.h"

#include <algorithm>

#include "client/retry/backoff.h"

namespace quorate::internal {

using boost::system::error_code;
using std::chrono::milliseconds;

namespace {

// Each delay is random between half of these values and the full value.
constexpr milliseconds kRefreshInterval{10'000};
constexpr milliseconds kFirstRefreshRetry{50};
constexpr milliseconds kMaxRefreshRetry{3'000};

constexpr milliseconds kRefreshTimeout{1'000};
constexpr int kRefreshRoundTrips = 4;  // TCP, TLS, the handshake and the request

bool IsConnectedMember(const std::unique_ptr<Node>& node) {
  return !node->former && node->ready();
}

// Like async_wait(), but the wait does not count as work, so it does not keep run() from returning.
// Must be called on the strand. The timer uses the plain loop, because the count of work has to be
// corrected even if the strand is occupied.
template <typename Expired>
void WaitInBackground(boost::asio::steady_timer& timer, const Strand& strand, Expired expired) {
  timer.async_wait([strand, expired = std::move(expired)](const error_code& error) {
    strand.loop().get_executor().on_work_started();  // the loop subtracts this handler afterwards
    strand.Dispatch([expired, error] { expired(error); });
  });
  strand.loop().get_executor().on_work_finished();
}

}  // namespace

MemberRefresher::MemberRefresher(const Strand& strand, const NodeTable& nodes,
                                 std::function<void(CallPtr)> submit, std::uint64_t seed)
    : strand_(strand),
      nodes_(nodes),
      submit_(std::move(submit)),
      timer_(strand.loop()),
      random_(static_cast<std::minstd_rand::result_type>(seed)),
      position_(random_()) {}

void MemberRefresher::Enable() {
  state_ = State::kPaused;
  OnConnectionsChanged();
}

void MemberRefresher::OnConnectionsChanged() {
  const bool resume = state_ == State::kPaused && nodes_.has_member_list() && nodes_.AnyReady();
  const bool scheduled = state_ == State::kScheduled || state_ == State::kReconnecting;
  if (resume || (scheduled && failures_ == 0)) Schedule();
}

void MemberRefresher::Stop() {
  state_ = State::kStopped;
  timer_.cancel();
}

milliseconds MemberRefresher::NextDelay() {
  if (failures_ > 0 || std::ranges::none_of(nodes_.nodes(), IsConnectedMember)) {
    return BackOff(kFirstRefreshRetry, kMaxRefreshRetry, failures_, random_);
  }
  return BackOff(kRefreshInterval, kRefreshInterval, 0, random_);
}

// A request is postponed only if another call has reconnected, whose handshake lists the members.
void MemberRefresher::Schedule() {
  const bool connected = std::ranges::any_of(nodes_.nodes(), IsConnectedMember);
  const State next = connected ? State::kScheduled : State::kReconnecting;
  const TimePoint due = Clock::now() + NextDelay();
  if (state_ == next && timer_.expiry() <= due) return;
  state_ = next;
  timer_.expires_at(due);
  WaitInBackground(timer_, strand_, [this, guard = guard_, next](const error_code& error) {
    const auto alive = guard.lock();
    if (alive && !error && state_ == next) Refresh();
  });
}

// Prefers an open connection. After a failure, it tries all addresses in turn, including configured
// endpoints of former members, whose names may now resolve to new members.
const Node& MemberRefresher::ChooseNode() {
  const auto& nodes = nodes_.nodes();
  const bool use_connection = failures_ == 0 && std::ranges::any_of(nodes, IsConnectedMember);
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    position_ = (position_ + 1) % nodes.size();
    const auto& node = nodes[position_];
    if (use_connection ? IsConnectedMember(node) : !node->forgotten()) break;
  }
  return *nodes[position_];
}

void MemberRefresher::Refresh() {
  state_ = State::kAsking;
  CallPtr call(new Call(kRefreshMembers));
  call->request.emplace<MembersRequest>();
  const Node& node = ChooseNode();
  call->endpoint = node.address;
  call->timeout = kRefreshTimeout +
                  std::chrono::ceil<milliseconds>(kRefreshRoundTrips * node.round_trip.value());
  call->persistent = true;
  call->handler = Handler<MemberList>([this, guard = guard_](const Result<MemberList>& list) {
    if (const auto alive = guard.lock()) OnReply(list);
  });
  submit_(std::move(call));
}

void MemberRefresher::OnReply(const Result<MemberList>& list) {
  if (state_ == State::kStopped) return;
  // More attempts with a rejected password would lock the user out.
  if (!list && nodes_.nodes()[position_]->denied()) {
    state_ = State::kPaused;
    failures_ = 0;
    return;
  }
  // A node without a leader may be cut off, and would not hear of membership changes.
  const bool healthy = list && list->leader != 0;
  failures_ = healthy ? 0 : failures_ + 1;
  Schedule();
}

}  // namespace quorate::internal
