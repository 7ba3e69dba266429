// Applies a port's limits on connections across its threads, and chooses those that must close.
#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/common/mutex.h"
#include "src/server/http/port_connection.h"

namespace quorate::server {

// What other threads know of a connection. A request writes only here, and takes no lock.
struct ConnectionRecord {
  using Clock = PortConnection::Clock;
  using List = std::list<std::shared_ptr<ConnectionRecord>>;

  explicit ConnectionRecord(boost::asio::io_context& thread) : io(thread) {}
  void SetUser(const std::string& name);

  boost::asio::io_context& io;
  std::weak_ptr<PortConnection> connection;  // only for the thread of `io`
  // A connection on its way to its thread counts as busy, so that it is not evicted.
  std::atomic<PortConnection::Stage> stage = PortConnection::Stage::kBusy;
  std::atomic<Clock::time_point> since = Clock::now();  // in this stage, unless it is kBusy
  std::atomic<bool> awaits_turn =
      false;                          // for the first step of its handshake, so it is not to blame
  std::atomic<std::size_t> user = 0;  // a hash of the name, or 0
  std::optional<List::iterator> position;  // while it is in the table, whose lock guards this
};

// Thread-safe. An evicted connection stops counting at once, and its own thread closes it.
class ConnectionTable {
 public:
  using Stage = PortConnection::Stage;
  using Record = std::shared_ptr<ConnectionRecord>;

  // Before any other call.
  void SetLimit(std::size_t limit) { limit_ = limit; }
  std::size_t limit() const { return limit_; }
  std::size_t size() const { return size_; }
  // Counts the newcomers that were refused, and the connections that exceeded the limit.
  std::size_t TakeRejections() { return rejections_.exchange(0); }

  // Returns false if the port is full, and no other connection can make room.
  bool Admit(const Record& newcomer);
  // These two are for the connection's thread.
  void SetStage(ConnectionRecord& record, Stage stage);
  void Remove(ConnectionRecord& record);

  // Returns false if no connection is in that stage.
  bool EvictOldest(Stage stage);
  // Settles the newcomers beyond the limit whose users are known by now.
  void EvictExcess();

 private:
  using Evicted = std::vector<Record>;
  // Users with many connections may borrow the last sixteenth of the limit.
  struct Census {
    std::size_t identified = 0;  // the connections that have a user
    // The rest describes only the connections of the users with many.
    std::size_t of_large_users = 0;
    ConnectionRecord* longest_idle = nullptr;
    ConnectionRecord* newest = nullptr;
  };

  Census Count() const QUORATE_REQUIRES(mutex_);
  ConnectionRecord* Oldest(Stage stage) const QUORATE_REQUIRES(mutex_);
  bool MakeRoom(Evicted& evicted) QUORATE_REQUIRES(mutex_);
  void TakeExcess(Evicted& evicted) QUORATE_REQUIRES(mutex_);
  bool Take(ConnectionRecord* record, Evicted& evicted) QUORATE_REQUIRES(mutex_);
  void LimitIncomplete();
  void Close(const Evicted& evicted) const QUORATE_EXCLUDES(mutex_);

  std::size_t limit_ = 0;
  std::atomic<std::size_t> size_ = 0;        // of `records_`
  std::atomic<std::size_t> incomplete_ = 0;  // also counts evicted connections until they close
  std::atomic<std::size_t> rejections_ = 0;
  Mutex mutex_;
  ConnectionRecord::List records_ QUORATE_GUARDED_BY(mutex_);  // in the order of their arrival
};

}  // namespace quorate::server
