#include "src/etcd_api/concurrency/observe.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "src/etcd_api/concurrency/queue.h"
#include "src/etcd_api/concurrency/waiting_call.h"
#include "src/etcd_api/kv/selection.h"

namespace quorate::etcd_api::concurrency {
namespace {

// Watches the leader's key, or the whole queue while it is empty. As in etcd, the queue is read
// again when the leader has gone, so a leader with a very short term may be skipped.
class ObserveStream final : public WaitingCall {
 public:
  using WaitingCall::WaitingCall;

  void OnWritable() override {
    if (std::exchange(blocked_, false)) Continue();
  }

 private:
  bool Parse(std::string_view message) override {
    pb::LeaderRequest request;
    if (!request.ParseFromArray(message.data(), static_cast<int>(message.size()))) return false;
    queue_ = QueueRange(*exchange()->keys, request.name());
    return true;
  }

  void Start() override { Continue(); }

  void Continue() {
    if (ended()) return;
    blocked_ = !exchange()->call->writable();
    if (blocked_) return;
    if (!position_) {
      return ReadQueue(exchange(), lists(), {FirstInQueue(queue_)}, kStrong,
                       [this, self = shared_from_this()](Result<QueueState> head) {
                         head ? OnHead(*head) : OnError(head.error());
                       });
    }
    exchange()->client().AsyncNextChanges(
        leader_.empty() ? queue_ : Range{leader_, kv::BoundAfter(leader_)}, WatchFrom(*position_),
        [this, self = shared_from_this()](Result<ChangePage> page) {
          page ? OnPage(*page) : OnError(page.error());
        });
  }

  void OnHead(QueueState& head) {
    position_ = head.position;
    leader_.clear();
    if (!head.items.empty()) Report(std::move(head.items.front()), head.position.index);
    Continue();
  }

  void OnPage(ChangePage& page) {
    position_ = page.next;
    for (KeyChange& change : page.changes) {
      if (!leader_.empty() && change.key != leader_) continue;
      if (!change.record) {
        position_.reset();
        break;
      }
      Report({.key = std::move(change.key),
              .value = std::move(change.value),
              .revision = change.revision,
              .create_revision = change.record->create_revision,
              .version = change.record->version,
              .lease = change.record->lease},
             change.revision);
    }
    Continue();
  }

  void OnError(const Error& error) {
    if (!IsTransient(error)) return exchange()->Fail(error);
    position_.reset();
    RetryLater([this] { Continue(); });
  }

  void Report(Item leader, std::uint64_t revision) {
    leader_ = leader.key;
    auto version = std::pair(leader.key, leader.revision);
    if (version == reported_) return;
    reported_ = std::move(version);
    pb::LeaderResponse response;
    exchange()->SetHeader(revision, *response.mutable_header());
    exchange()->keys->ToKeyValue(std::move(leader), *response.mutable_kv());
    exchange()->call->Send(response.SerializeAsString());
  }

  Range queue_;
  std::optional<Token> position_;                   // absent: the queue must be read
  std::string leader_;                              // its native key; empty if there is none
  std::pair<std::string, std::uint64_t> reported_;  // the key and revision that were sent last
  bool blocked_ = false;                            // waits for OnWritable()
};

}  // namespace

std::shared_ptr<Call::Listener> StartObserve(ExchangePtr exchange, kv::ListsPtr lists) {
  return std::make_shared<ObserveStream>(std::move(exchange), std::move(lists));
}

}  // namespace quorate::etcd_api::concurrency
