#include "src/etcd_api/watch/stream.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <string>
#include <utility>

#include "client/proto/limits.h"
#include "src/etcd_api/rpc/request_parts.h"

namespace quorate::etcd_api::watch {
namespace {

// A stream's own state, and that of a watch besides its range bounds.
constexpr std::size_t kStreamStateBytes = 4 << 10;
constexpr std::size_t kWatchStateBytes = 640;
constexpr std::string_view kNoMemoryReason =
    "this connection or its user has reached its share of the node's memory (--memory)";

// etcd's texts.
constexpr std::string_view kEmptyRangeReason = "mvcc: watcher range is empty";
constexpr std::string_view kDuplicateIdReason =
    "mvcc: duplicate watch ID provided on the WatchStream";
constexpr std::string_view kLongKeyReason = "etcdserver: request is too large";

}  // namespace

Stream::Stream(ExchangePtr exchange, std::shared_ptr<Hub> hub, std::shared_ptr<Registry> registry,
               Clock::duration max_memory_wait)
    : exchange_(std::move(exchange)),
      hub_(std::move(hub)),
      registry_(std::move(registry)),
      responder_(exchange_),
      delivery_(
          *hub_, responder_, [this] { Schedule(); }, max_memory_wait),
      memory_(responder_.memory(), kStreamStateBytes),
      staleness_(exchange_->node, exchange_->requires_leader, Clock::now()) {}

void Stream::OnMessage(std::string_view message) {
  const auto parts = CountParts("Watch", message);
  pb::WatchRequest request;
  if (!parts || !request.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
    const auto self = shared_from_this();
    return exchange_->Fail(parts ? MalformedRequestStatus() : parts.error());
  }
  if (request.has_create_request()) {
    Reserve(requests_.emplace_back(ParseCreation(request.create_request())));
  } else if (request.has_cancel_request() || request.has_progress_request()) {
    requests_.push_back(
        {request.request_union_case(), {.id = request.cancel_request().watch_id()}});
    Reserve(requests_.back());
  }
  Schedule();
  if (MustPause() && !std::exchange(paused_, true)) {
    exchange_->call->PauseReading(true);
  }
}

// A creation keeps its charge for as long as the watch exists.
void Stream::Reserve(Request& request) const {
  WatchSpec& spec = request.spec;
  spec.memory = memory::Charge(responder_.memory(), sizeof(Request));
  if (request.kind != pb::WatchRequest::kCreateRequest || !request.refusal.empty()) return;
  Range& range = spec.interest.range;
  const std::size_t bytes = kWatchStateBytes + range.first.size() + range.last.size();
  if (responder_.memory()->Ask({memory::Purpose::kWatch, bytes})) return spec.memory.Resize(bytes);
  const Range released = std::move(range);
  request.refusal = kNoMemoryReason;
}

bool Stream::MustPause() {
  return requests_.size() >= kMaxQueuedRequests ||
         (!requests_.empty() && !responder_.memory()->AskForBuffer(sizeof(Request)));
}

Stream::Request Stream::ParseCreation(const pb::WatchCreateRequest& create) const {
  Request request{.kind = pb::WatchRequest::kCreateRequest};
  // An empty key means the lowest key.
  const std::string key = create.key().empty() ? std::string(1, '\0') : create.key();
  if (create.start_revision() < 0) {
    request.refusal = "etcdserver: mvcc: required revision has been compacted";
  } else if (KeySpace::IsEmptyRange(key, create.range_end())) {
    request.refusal = kEmptyRangeReason;
  } else if (exchange_->keys->prefix().size() + key.size() > wire::kMaxKeyBytes) {
    request.refusal = kLongKeyReason;
  }
  if (!request.refusal.empty()) return request;
  Interest& interest = request.spec.interest;
  interest.range = exchange_->keys->ToNativeRange(key, create.range_end());
  interest.range.last = ShortenBound(std::move(interest.range.last));
  interest.start = static_cast<std::uint64_t>(create.start_revision());
  interest.previous = create.prev_kv();
  for (const int filter : create.filters()) {
    if (filter == pb::NOPUT) interest.puts = false;
    if (filter == pb::NODELETE) interest.deletes = false;
  }
  request.spec.id = create.watch_id();
  request.spec.fragments = create.fragment();
  request.spec.periodic_progress = create.progress_notify();
  return request;
}

void Stream::Schedule() {
  if (std::exchange(scheduled_, true)) return;
  auto run = [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Run();
  };
  if (delivery_.IsCatchingUp()) return hub_->catch_up().Add(exchange_->node.loop, std::move(run));
  boost::asio::post(exchange_->node.loop, std::move(run));
}

void Stream::Run() {
  scheduled_ = false;
  ExecuteRequests();
  if (delivery_.Pump()) Schedule();
  if (draining_ && delivery_.CatchUp()) return Stop();
  if (!MustPause() && std::exchange(paused_, false)) {
    exchange_->call->PauseReading(false);
  }
}

void Stream::ExecuteRequests() {
  while (!requests_.empty() && state_read_ == nullptr && responder_.ready() &&
         !delivery_.IsWithinRevision()) {
    if (failure_) return responder_.Abort(*failure_);
    if (covered_ == 0 && requests_.front().kind != pb::WatchRequest::kCancelRequest) {
      covered_ = requests_.size();
      state_read_ = hub_->ReadState([this](const Result<ClusterState>& state) { OnState(state); },
                                    OldestStart());
      return;
    }
    Request request = std::move(requests_.front());
    requests_.pop_front();
    if (covered_ > 0) --covered_;
    if (request.kind == pb::WatchRequest::kCreateRequest) {
      Create(std::move(request));
    } else if (request.kind == pb::WatchRequest::kProgressRequest) {
      if (denial_.empty()) delivery_.RequestProgress();
    } else if (delivery_.Has(request.spec.id)) {
      delivery_.Remove(request.spec.id);
      responder_.Cancelled(request.spec.id);
    } else {
      responder_.ConfirmIfCompacted(request.spec.id);
    }
  }
}

std::uint64_t Stream::OldestStart() const {
  std::uint64_t oldest = UINT64_MAX;
  for (const Request& request : requests_) {
    if (request.spec.interest.start != 0) oldest = std::min(oldest, request.spec.interest.start);
  }
  return oldest;
}

void Stream::OnState(const Result<ClusterState>& state) {
  state_read_.reset();
  denial_ = {};
  if (state) {
    delivery_.Learn(*state);
  } else if (state.error().code == ErrorCode::kDenied) {
    const bool token = ToStatus(state.error()).code == Code::kUnauthenticated;
    denial_ = token ? kInvalidTokenReason : kDeniedReason;
    if (const auto& user = exchange_->user; user != nullptr && user->on_denied) {
      user->on_denied(exchange_->call->request().remote_address);
    }
  } else {
    failure_ = state.error();
  }
  Schedule();
}

void Stream::Create(Request request) {
  WatchSpec& spec = request.spec;
  const std::uint64_t revision = delivery_.revision();
  if (!request.refusal.empty()) return responder_.Refused(request.refusal, revision);
  if (!denial_.empty()) return responder_.Refused(denial_, revision);
  if (!hub_->Allows(spec.interest.range)) return responder_.Refused(kDeniedReason, revision);
  if (spec.id != 0 && delivery_.Has(spec.id)) {
    return responder_.Refused(kDuplicateIdReason, revision);
  }
  if (delivery_.size() >= kMaxWatchesPerStream) {
    return responder_.Refused(
        "this stream has reached its limit of " + std::to_string(kMaxWatchesPerStream) + " watches",
        revision);
  }
  auto slot = registry_->Admit(hub_->permissions(), spec.interest.range,
                               exchange_->call->request().caller());
  if (!slot) return responder_.Refused(slot.error(), revision);
  if (spec.id == 0) {
    while (delivery_.Has(next_id_)) ++next_id_;
    spec.id = next_id_++;
  }
  // After a disconnection, clients resume a watch without a start from the revision of `created`.
  spec.resumes_after = (spec.interest.start == 0 ? revision : spec.interest.start) - 1;
  if (spec.interest.start == 0) spec.interest.start = revision + 1;
  responder_.Created(spec.id, revision);
  delivery_.Add(std::move(spec), *std::move(slot));
}

void Stream::Drain() {
  last_read_ = hub_->ReadState([this](const Result<ClusterState>& state) {
    if (state) delivery_.Learn(*state);
    draining_ = true;
    Schedule();
  });
}

// A watch whose range is unchanged so far needs its position too. Below the floor, it would be
// cancelled if the range changed before its client reconnects.
void Stream::Stop() {
  if (exchange_->call->ended()) return;
  const Node& node = exchange_->node;
  if (!delivery_.IsWithinRevision())
    delivery_.SendLastProgress(std::max(node.expected_floor, node.requested_floor()));
  exchange_->Fail(EtcdError(Code::kUnavailable, "server stopped"));
}

void Stream::OnTick(Clock::time_point now, bool lost_leader) {
  if (const auto valid = staleness_.Check(now, hub_->fresh_at(), lost_leader); !valid) {
    return exchange_->Fail(valid.error());
  }
  if (staleness_.enabled()) hub_->KeepFresh();
  if (now >= progress_at_ && responder_.ready() && !delivery_.IsWithinRevision()) {
    progress_at_ = now + kProgressInterval;
    delivery_.SendPeriodicProgress();
  }
}

}  // namespace quorate::etcd_api::watch
