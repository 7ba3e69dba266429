#include "src/etcd_api/concurrency/observe.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "src/etcd_api/concurrency/queue.h"
#include "src/etcd_api/concurrency/waiting_call.h"
#include "src/etcd_api/kv/selection.h"
#include "src/memory/acquire.h"

namespace quorate::etcd_api::concurrency {
namespace {

// The memory of a stream includes messages of this size, so a full pool does not stop them.
constexpr std::size_t kShortReportBytes = 2 << 10;
// The header and the numbers of one message.
constexpr std::size_t kReportOverheadBytes = 128;

// Watches the leader's key, or the whole queue while it is empty. As in etcd, the queue is read
// again when the leader has gone, so a leader with a very short term may be skipped.
class ObserveStream final : public WaitingCall {
 public:
  using WaitingCall::WaitingCall;

  void OnWritable() override {
    if (std::exchange(blocked_, false)) Continue();
  }
  void OnCancelled() override {
    WaitingCall::OnCancelled();
    exchange()->permit.Cancel();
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
    if (blocked_) return reserved_.Resize(0);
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

  // ReadQueue() has waited until the connection had room for the record.
  void OnHead(QueueState& head) {
    position_ = head.position;
    leader_.clear();
    if (!head.items.empty()) Report(std::move(head.items.front()), head.position.index);
    Continue();
  }

  void OnPage(ChangePage& page) {
    const std::size_t bytes = MemoryFor(page);
    if (bytes > kShortReportBytes && !reserved_.TryReserve(bytes)) return AwaitMemory(bytes);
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
    reserved_.Resize(0);
    Continue();
  }

  std::size_t MemoryFor(const ChangePage& page) const {
    std::size_t bytes = 0;
    for (const KeyChange& change : page.changes) {
      if (change.key != page.changes.front().key) continue;
      if (!change.record) break;
      bytes += exchange()->call->MemoryToSend(kReportOverheadBytes + change.key.size() +
                                              change.value.size());
    }
    return bytes;
  }

  // The page is read again from the same position.
  void AwaitMemory(std::size_t bytes) {
    reserved_.Resize(0);
    if (ended()) return;
    const auto deadline = exchange()->call->deadline().value_or(Call::Clock::time_point::max());
    exchange()->permit.Acquire(
        {reserved_.account(), bytes, deadline},
        [this, self = shared_from_this()](std::optional<memory::Charge> granted) {
          if (!granted) return exchange()->Fail(NoMemoryStatus());
          reserved_ = *std::move(granted);
          Continue();
        });
  }

  void OnError(const Error& error) {
    reserved_.Resize(0);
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
    Call& call = *exchange()->call;
    call.Send({response.SerializeAsString(),
               reserved_.Split(call.MemoryToSend(response.ByteSizeLong()))});
  }

  Range queue_;
  std::optional<Token> position_;                        // absent: the queue must be read
  std::string leader_;                                   // its native key; empty if there is none
  std::pair<std::string, std::uint64_t> reported_;       // the key and revision that were sent last
  bool blocked_ = false;                                 // waits for OnWritable()
  memory::Charge reserved_{exchange()->call->memory()};  // for the messages of the next page
};

}  // namespace

std::shared_ptr<Call::Listener> StartObserve(ExchangePtr exchange, kv::ListsPtr lists) {
  return std::make_shared<ObserveStream>(std::move(exchange), std::move(lists));
}

}  // namespace quorate::etcd_api::concurrency
