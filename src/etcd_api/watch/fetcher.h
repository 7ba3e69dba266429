// Reads pages for the watches of one user that are behind. Equal requests share a page, and the
// connections take turns.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/fair_queue.h"
#include "src/etcd_api/rpc/key_space.h"
#include "src/etcd_api/watch/change_window.h"
#include "src/etcd_api/watch/source.h"
#include "src/memory/account.h"

namespace quorate::etcd_api::watch {

class Fetcher : public std::enable_shared_from_this<Fetcher> {
 public:
  // The number of pages that are read at once.
  static constexpr std::size_t kMaxPerConnection = 16;
  static constexpr std::size_t kMaxRunning = 1'024;
  // A page with more changes is read again only after this many calls of Prune(). Watches that
  // arrive one after another then share the read, which occupies the thread for a long time.
  static constexpr std::size_t kManyChanges = 16'384;
  static constexpr int kRestTicks = 8;

  using Callback = std::function<void(const Result<std::shared_ptr<ChangeWindow>>&)>;
  // Owns the callback, which is not called after this has been released.
  using Pending = std::shared_ptr<const void>;

  Fetcher(std::shared_ptr<Source> source, std::shared_ptr<const KeySpace> keys)
      : source_(std::move(source)), keys_(std::move(keys)) {}
  ~Fetcher();
  Fetcher(const Fetcher&) = delete;
  Fetcher& operator=(const Fetcher&) = delete;

  // Reads the next page after `position`. The account of `reserved` identifies the connection, and
  // pays for the page unless another has asked for it first. See ReadChargedPage() for the errors.
  // With an `offset`, a large revision arrives in parts.
  [[nodiscard]] Pending Fetch(const Interest& interest, std::uint64_t position,
                              memory::Charge reserved, Callback done,
                              std::optional<EntryOffset> offset = {});
  // Cancels the reads that no stream awaits, and starts those that have rested.
  void Prune();

 private:
  using AccountPtr = std::shared_ptr<memory::Account>;
  // The position, the range, whether previous values are needed, and the changes to skip.
  using Key =
      std::tuple<std::uint64_t, std::string, std::string, bool, std::optional<std::uint32_t>>;
  struct Read {
    Key key;
    memory::Charge reserved;  // until it starts
    std::optional<EntryOffset> offset;
    Cancellation cancellation = Cancellation::Make();
    std::vector<std::weak_ptr<const Callback>> callbacks{};
  };
  using ReadPtr = std::shared_ptr<Read>;
  struct Rest {
    int ticks = 0;
    // This connection ends the rest if it asks again, as it does for each of its other watches.
    std::weak_ptr<memory::Account> reader;
  };
  // A read needs one of its connection's kMaxPerConnection places before it waits for a turn.
  struct Connection {
    std::size_t places = 0;                   // held by reads that run or are in `ready_`
    std::deque<std::weak_ptr<Read>> backlog;  // empty unless all places are held
  };
  struct Ready {
    std::weak_ptr<Read> read;
    AccountPtr account;
  };

  void Enqueue(const ReadPtr& read);
  void ReleasePlace(const AccountPtr& account);
  void StartReads();
  void Start(const ReadPtr& read);
  void OnPage(const ReadPtr& read, const AccountPtr& account, Result<ChangePage> page,
              memory::Charge charge);

  const std::shared_ptr<Source> source_;
  const std::shared_ptr<const KeySpace> keys_;
  std::map<Key, ReadPtr> reads_;  // those that are awaited
  std::map<Key, Rest> resting_;
  std::map<AccountPtr, Connection> connections_;
  FairQueue<const memory::Account*, Fifo<Ready>, 1> ready_;
  std::size_t running_ = 0;
};

}  // namespace quorate::etcd_api::watch
