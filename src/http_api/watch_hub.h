// Fetches changes for the event streams of one user. Streams that wait for the same changes share
// one request to the cluster and one copy of the formatted events.
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "client/member_client.h"
#include "quorate/client.h"
#include "src/gateway/clients/user_client.h"
#include "src/gateway/message/load.h"
#include "src/gateway/message/message.h"

namespace quorate::http_api {

// One page of changes as events.
struct EventBatch {
  HttpChunk ToChunk() const { return {.bytes = text, .shared = shared}; }

  std::shared_ptr<const std::string> shared{};  // precedes `text`, and carries its own charge
  std::string text{};                           // short enough to need no reservation
  Token next;
  Certificate certificate;
};

// Has its own connections, so that large events do not delay the user's other requests. They close
// with the hub, which releases its watches at the nodes. Used only on the user's thread.
class WatchHub : public std::enable_shared_from_this<WatchHub> {
 public:
  using Callback = std::function<void(const Result<EventBatch>&)>;
  struct Reader {
    std::shared_ptr<memory::Account> account;
    Callback done;
  };

  // `quota` is the user's limit on watches, or 0 if there is none.
  WatchHub(const gateway::UserClient& user, std::uint32_t quota);
  ~WatchHub();
  WatchHub(const WatchHub&) = delete;
  WatchHub& operator=(const WatchHub&) = delete;

  // Like Client::AsyncNextChanges(). A large page is charged to one of its readers, and fails with
  // kOverloaded if none has room, or with kTooLarge if none will. `done` is not called if the hub
  // is destroyed first.
  void Next(const Range& range, const WatchOptions& options, Reader reader);
  // True if a node rejected a watch because of the user's quota.
  bool IsOverQuota(const Error& error) const;

 private:
  // The position, the options and the range.
  using Key = std::tuple<std::uint64_t, std::uint64_t, std::uint64_t, std::uint64_t, bool,
                         std::uint64_t, std::int64_t, std::int64_t, std::string, std::string>;
  class LargeEvents;
  struct Delivery {
    Result<EventBatch> batch;
    std::vector<Reader> waiting;
  };

  Result<EventBatch> Format(const Result<ChangePage>& page, const std::vector<Reader>& readers,
                            memory::Charge charge);
  Result<std::shared_ptr<const std::string>> FormatLarge(const ChangePage& page,
                                                         const std::vector<Reader>& readers,
                                                         memory::Charge charge);
  void Enqueue(const Result<ChangePage>& page, std::vector<Reader> waiting,
               memory::Charge charge = {});
  void DeliverSome();

  boost::asio::io_context& loop_;
  HttpLoad& load_;
  const memory::Charge charge_;
  const std::uint32_t quota_;
  std::map<Key, std::vector<Reader>> waiting_;  // one entry for each request in flight
  std::deque<Delivery> deliveries_;
  // Streams with other ranges or positions often receive the same changes.
  std::weak_ptr<const LargeEvents> last_large_;
  MemberClient client_;
};

// Finds the hub for a new event stream. `done` may be called immediately. The error is kTooMany if
// the node has reached its limit on hubs.
void FindWatchHub(gateway::UserClient& user,
                  std::function<void(Result<std::shared_ptr<WatchHub>>)> done);

}  // namespace quorate::http_api
