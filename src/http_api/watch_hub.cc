#include "src/http_api/watch_hub.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <optional>
#include <utility>

#include "base/situation.h"
#include "client/types/errors.h"
#include "src/http_api/events.h"

namespace quorate::http_api {
namespace {

// Other requests get their turn after this many streams have been served.
constexpr int kDeliveriesPerTurn = 64;
// A page up to this size is copied for each stream, even while memory is scarce.
constexpr std::size_t kSmallPageBytes = 4 << 10;

std::size_t BytesOfChanges(const std::vector<KeyChange>& changes) {
  std::size_t bytes = 0;
  for (const KeyChange& change : changes) {
    bytes += sizeof(change) + change.key.size() + change.value.size();
    if (change.previous) bytes += change.previous->size();
  }
  return bytes;
}

// Resizes the charge, which moves to another reader if its own account has no room.
bool ChargeAnyReader(memory::Charge& charge, const std::vector<WatchHub::Reader>& readers,
                     std::size_t bytes) {
  if (charge.account() != nullptr && charge.TryResize(bytes)) return true;
  charge = {};
  const auto found = std::ranges::find_if(readers, [bytes](const WatchHub::Reader& reader) {
    return reader.account->AskForBuffer(bytes);
  });
  if (found == readers.end()) return false;
  charge = memory::Charge(found->account, bytes);
  return true;
}

// The error is final if the page can never fit.
std::unexpected<Error> NoRoomForEvents(const memory::Account& account, std::size_t bytes) {
  if (bytes > account.BudgetFor(memory::Budget::kEventPage)) {
    return std::unexpected(internal::MakeError(
        ErrorCode::kTooLarge, ErrorClass::kFinal,
        "the events of one write exceed this node's memory for clients (--memory). Read the range "
        "again, and watch from the index of that read"));
  }
  return std::unexpected(internal::MakeError(
      ErrorCode::kOverloaded, ErrorClass::kNotExecuted,
      "this node holds too many events that other readers have not received (--memory)"));
}

// The parts of a large write, while the client collects them into one page.
struct ArrivingWrite {
  void Add(const std::vector<KeyChange>& part, const std::vector<WatchHub::Reader>& readers) {
    bytes += BytesOfChanges(part);
    if (ChargeAnyReader(charge, readers, bytes)) return;
    refusal = NoRoomForEvents(*readers.front().account, bytes);
    cancellation.Cancel();
  }

  const Cancellation cancellation = Cancellation::Make();
  std::size_t bytes = 0;
  memory::Charge charge;
  std::optional<Result<ChangePage>> refusal;
};

// Pages with the same identity have the same change events, because a log index and a key determine
// the value.
std::string IdentityOf(const ChangePage& page) {
  std::string identity = std::to_string(page.next.incarnation);
  for (const KeyChange& change : page.changes) {
    identity.append(change.previous ? "+" : "-").append(std::to_string(change.revision));
    identity.append(",").append(std::to_string(change.key.size())).append(",").append(change.key);
  }
  return identity;
}

// Returns 0 if the caller has no limit on watches.
std::uint32_t WatchQuotaOf(const Access& access) {
  const auto user = std::ranges::find(access.users, access.asked_by, &User::name);
  return access.enforced && user != access.users.end() ? user->limits.watches : 0;
}

// Under a quota, each stream has its own hub. The nodes then count it as one watch, and stop
// counting it as soon as it closes.
Result<std::shared_ptr<WatchHub>> HubFor(gateway::UserClient& user, std::uint32_t watch_quota) {
  auto shared = std::static_pointer_cast<WatchHub>(user.shared_watch_hub.lock());
  if (shared != nullptr && watch_quota == 0) return shared;
  HttpLoad& load = user.load();
  if (watch_quota != 0 && user.usage->event_streams > 1 && !user.memory().HasSpareRoom()) {
    load.CountRejection(HttpLoad::Limit::kMemory);
    return std::unexpected(internal::MakeError(
        ErrorCode::kTooMany, ErrorClass::kNotExecuted,
        "this node has no memory for a further connection to the cluster. Use another node, or "
        "raise --memory"));
  }
  if (load.watch_hubs.total() >= load.max_clients) {
    load.CountRejection(HttpLoad::Limit::kStreams);
    return std::unexpected(internal::MakeError(
        ErrorCode::kTooMany, ErrorClass::kNotExecuted,
        "event streams have reached their limit of " + std::to_string(load.max_clients) +
            " connections to the cluster. Use another node, or raise --max-connections",
        load.watch_hubs.total(), load.max_clients));
  }
  auto hub = std::make_shared<WatchHub>(user, watch_quota);
  if (watch_quota == 0) user.shared_watch_hub = hub;
  return hub;
}

}  // namespace

void FindWatchHub(gateway::UserClient& user,
                  std::function<void(Result<std::shared_ptr<WatchHub>>)> done) {
  if (user.name().empty()) return done(HubFor(user, 0));  // members have no quotas
  user.client.AsyncReadAccess(
      [weak = user.weak_from_this(), done = std::move(done)](const Result<Access>& access) {
        const auto asker = weak.lock();
        if (asker == nullptr) return;
        if (!access) return done(std::unexpected(access.error()));
        const auto pooled = asker->successor();
        done(HubFor(pooled != nullptr ? *pooled : *asker, WatchQuotaOf(*access)));
      });
}

// The change events of a large page. They count in `total` for as long as they exist.
class WatchHub::LargeEvents {
 public:
  LargeEvents(std::string identity, std::string text, memory::Charge charge, std::size_t& total)
      : identity_(std::move(identity)),
        text_(std::move(text)),
        charge_(std::move(charge)),
        total_(total) {
    text_.shrink_to_fit();
    total_ += charge_.bytes();
  }
  ~LargeEvents() { total_ -= charge_.bytes(); }
  LargeEvents(const LargeEvents&) = delete;
  LargeEvents& operator=(const LargeEvents&) = delete;

  const std::string& identity() const { return identity_; }
  const std::string& text() const { return text_; }

 private:
  const std::string identity_;
  std::string text_;
  const memory::Charge charge_;
  std::size_t& total_;
};

WatchHub::WatchHub(const gateway::UserClient& user, std::uint32_t quota)
    : loop_(user.loop()),
      load_(user.load()),
      charge_(user.memory().ChargeClient()),
      quota_(quota),
      client_(loop_, user.member_options()) {
  load_.watch_hubs += 1;
}

WatchHub::~WatchHub() {
  load_.watch_hubs -= 1;
}

void WatchHub::Next(const Range& range, const WatchOptions& options, Reader reader) {
  // A request that is already in flight may start earlier than now, so it cannot be shared.
  if (!options.from) {
    return client_.AsyncNextChanges(
        range, options,
        [weak = weak_from_this(), reader = std::move(reader)](const Result<ChangePage>& page) {
          if (const auto self = weak.lock()) self->Enqueue(page, {reader});
        });
  }
  const Token& from = *options.from;
  const auto [request, is_new] = waiting_.try_emplace(
      Key(from.index, from.term, from.incarnation, from.cluster_id, options.previous, options.node,
          options.quiet.count(), options.max_age.count(), range.first, range.last));
  request->second.push_back(std::move(reader));
  QUORATE_SITUATION_IF("streams-share-page", !is_new);
  if (!is_new) return;
  const auto arriving = std::make_shared<ArrivingWrite>();
  WatchOptions charged = options;
  charged.cancellation = arriving->cancellation;
  charged.on_part = [weak = weak_from_this(), entry = request, arriving](const auto& part) {
    if (!weak.expired() && !arriving->refusal) arriving->Add(part, entry->second);
  };
  client_.AsyncNextChanges(
      range, charged,
      [weak = weak_from_this(), entry = request, arriving](const Result<ChangePage>& page) {
        memory::Charge charge = std::move(arriving->charge);
        const auto self = weak.lock();
        if (self == nullptr) return;
        const std::optional<Result<ChangePage>>& refusal = arriving->refusal;
        self->Enqueue(refusal ? *refusal : page, std::move(self->waiting_.extract(entry).mapped()),
                      std::move(charge));
      });
}

bool WatchHub::IsOverQuota(const Error& error) const {
  return quota_ != 0 && error.code == ErrorCode::kOverloaded && error.want == quota_;
}

// A page that does not fit is dropped. Its streams keep their position and ask for it again.
Result<EventBatch> WatchHub::Format(const Result<ChangePage>& page,
                                    const std::vector<Reader>& readers, memory::Charge charge) {
  if (!page) return std::unexpected(page.error());
  EventBatch batch{.next = page->next, .certificate = page->certificate};
  if (BytesOfChanges(page->changes) <= kSmallPageBytes) {
    batch.text = ChangeEvents(*page) + CompleteEvent(*page);
    if (batch.text.size() <= kSmallPageBytes || page->changes.empty()) return batch;
  }
  auto events = FormatLarge(*page, readers, std::move(charge));
  if (!events) return std::unexpected(std::move(events.error()));
  batch.shared = *std::move(events);
  batch.text = CompleteEvent(*page);
  return batch;
}

// Fails if no reader has room for the events.
Result<std::shared_ptr<const std::string>> WatchHub::FormatLarge(const ChangePage& page,
                                                                 const std::vector<Reader>& readers,
                                                                 memory::Charge charge) {
  std::string identity = IdentityOf(page);
  std::shared_ptr<const LargeEvents> events = last_large_.lock();
  if (events == nullptr || events->identity() != identity) {
    const memory::Account& any = *readers.front().account;
    std::size_t bytes = BytesOfChanges(page.changes);
    if (!ChargeAnyReader(charge, readers, bytes)) return NoRoomForEvents(any, bytes);
    std::string text = ChangeEvents(page);  // up to six times as large, because of escapes
    bytes = identity.size() + text.size();
    if (!ChargeAnyReader(charge, readers, bytes)) return NoRoomForEvents(any, bytes);
    events = std::make_shared<LargeEvents>(std::move(identity), std::move(text), std::move(charge),
                                           load_.event_bytes);
    last_large_ = events;
  }
  return std::shared_ptr<const std::string>(events, &events->text());
}

void WatchHub::Enqueue(const Result<ChangePage>& page, std::vector<Reader> waiting,
                       memory::Charge charge) {
  deliveries_.push_back({Format(page, waiting, std::move(charge)), std::move(waiting)});
  if (deliveries_.size() == 1) DeliverSome();
}

void WatchHub::DeliverSome() {
  for (int served = 0; served < kDeliveriesPerTurn && !deliveries_.empty(); ++served) {
    Delivery& delivery = deliveries_.front();
    delivery.waiting.back().done(delivery.batch);
    delivery.waiting.pop_back();
    if (delivery.waiting.empty()) deliveries_.pop_front();
  }
  if (deliveries_.empty()) return;
  boost::asio::post(loop_, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->DeliverSome();
  });
}

}  // namespace quorate::http_api
