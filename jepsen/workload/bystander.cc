// quorate-bystander: the well-behaved application of the workload `neighbours`. It reads its
// settings as one line of JSON from stdin, prints journal entries (jepsen/FORMAT.md), and finishes
// when stdin ends. jepsen/harness/neighbours/etcd_bystander.py does the same on the etcd port.
#include <atomic>
#include <boost/asio/use_future.hpp>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <future>
#include <iostream>
#include <limits>
#include <mutex>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include "base/json_text.h"
#include "quorate/client.h"

namespace quorate::workload {
namespace {

using Json = nlohmann::json;
using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;
using namespace std::chrono_literals;

constexpr int kExitFailed = 70;
constexpr milliseconds kWritePause = 50ms;
constexpr milliseconds kCheckPause = 400ms;
constexpr milliseconds kListPause = 1s;
constexpr milliseconds kEmptyLeaseTime = 300ms;  // between a grant and the lease's first key
constexpr milliseconds kFinalPatience = 30s;

Options ClientOptions(const Json& settings) {
  Options options;
  options.endpoints = settings.at("endpoints").get<std::vector<std::string>>();
  options.name = "quorate-bystander";
  options.timeout = milliseconds(settings.at("timeout_ms").get<std::int64_t>());
  options.tls.authority = settings.value("authority", "");
  options.tls.certificate = settings.value("certificate", "");
  options.tls.key = settings.value("key", "");
  options.sign_in.user = settings.value("user", "");
  options.sign_in.secret = settings.value("password", "");
  return options;
}

// A part of the fleet (jepsen/harness/neighbours/fleet.py), which is renewed at once.
struct LeaseGroup {
  std::string name;
  std::vector<std::uint64_t> leases;
  Clock::time_point due{};
};

std::vector<LeaseGroup> FleetOf(const Json& settings) {
  std::vector<LeaseGroup> fleet;
  for (const auto& group : settings.at("fleet").items()) {
    fleet.push_back({group.key(), group.value().get<std::vector<std::uint64_t>>()});
  }
  return fleet;
}

class Bystander {
 public:
  explicit Bystander(const Json& settings)
      : options_(ClientOptions(settings)),
        prefix_(settings.at("prefix").get<std::string>()),
        ttl_(settings.at("ttl_ms").get<std::int64_t>()),
        origin_(settings.at("origin_us").get<std::int64_t>()),
        fleet_ttl_(settings.at("fleet_ttl_ms").get<std::int64_t>()),
        writers_(settings.at("writers").get<std::size_t>()),
        writers_pause_(settings.at("writers_pause_ms").get<std::int64_t>()),
        catalogue_bytes_(settings.at("catalogue_bytes").get<std::size_t>()),
        client_(options_),
        fleet_(FleetOf(settings)) {}

  void Run() {
    std::thread watcher([this] { Watch(); });
    std::vector<std::thread> threads;
    threads.push_back(Repeat(&Bystander::Write, kWritePause));
    threads.push_back(Repeat(&Bystander::HoldLock, kCheckPause));
    threads.push_back(Repeat(&Bystander::HoldLease, kCheckPause));
    threads.push_back(Repeat(&Bystander::RenewKey, kCheckPause));
    threads.push_back(Repeat(&Bystander::Read, kListPause));
    threads.push_back(Repeat(&Bystander::Visit, kListPause));
    threads.push_back(Repeat(&Bystander::WriteConcurrently, writers_pause_));
    for (LeaseGroup& group : fleet_) threads.emplace_back([this, &group] { HoldGroup(group); });
    std::cin.ignore(std::numeric_limits<std::streamsize>::max());
    stopping_ = true;
    for (std::thread& thread : threads) thread.join();
    Insist([this] { return ListWrites(); });
    Insist([this] { return last_event_ >= last_write_; });
    finished_ = true;
    cancellation_.Cancel();
    watcher.join();
  }

 private:
  // The journal.

  std::int64_t Now() const { return (Clock::now().time_since_epoch() - origin_) / 1us; }

  void Record(std::string_view kind, Json entry) {
    entry["f"] = kind;
    entry["who"] = "native";
    entry["at"] = Now();
    const std::string line = JsonText(entry) + '\n';
    const std::lock_guard<std::mutex> guard(output_mutex_);
    std::cout << line << std::flush;
  }

  void RecordCall(std::string_view name, std::int64_t invoked, const std::string& error,
                  Json details = Json::object()) {
    details.update({{"call", name}, {"invoked", invoked}, {"error", error}});
    Record("call", std::move(details));
  }

  bool RecordHeld(std::string_view what, bool held) {
    Record("hold", {{"what", what}, {"held", held}});
    return held;
  }

  // An ended lease is a loss, which the caller records, and not a failed call.
  template <typename Call>
  auto Timed(std::string_view name, const Call& call, const Json& details = Json::object())
      -> decltype(call()) {
    const std::int64_t invoked = Now();
    auto result = call();
    RecordCall(name, invoked, result || HasEnded(result) ? "" : ToString(result.error()), details);
    return result;
  }

  // Starts `count` calls at once, and records them as one.
  template <typename T, typename Start>
  std::vector<Result<T>> TimedTogether(std::string_view name, std::size_t count,
                                       const Start& start) {
    const std::int64_t invoked = Now();
    std::vector<std::future<Result<T>>> calls(count);
    for (std::size_t i = 0; i < count; ++i) calls[i] = start(i);
    std::vector<Result<T>> results;
    std::string error;
    for (auto& call : calls) {
      const Result<T>& result = results.emplace_back(call.get());
      if (!result && !HasEnded(result)) error = ToString(result.error());
    }
    RecordCall(name, invoked, error, {{"count", count}});
    return results;
  }

  template <typename T>
  static bool HasEnded(const Result<T>& result) {
    return !result && result.error().code == ErrorCode::kLeaseNotFound;
  }

  // Threads.

  std::thread Repeat(void (Bystander::*step)(), milliseconds pause) {
    return std::thread([this, step, pause] {
      for (; !stopping_; std::this_thread::sleep_for(pause)) (this->*step)();
    });
  }

  static void Insist(const std::function<bool()>& done) {
    const Clock::time_point deadline = Clock::now() + kFinalPatience;
    while (!done() && Clock::now() < deadline) std::this_thread::sleep_for(kWritePause);
  }

  // Numbered writes, and the watch that must see them.

  Range Log() const { return Range::Prefix(prefix_ + "log/"); }

  std::uint64_t NumberOf(const std::string& key) const {
    return std::stoull(key.substr(Log().first.size()));
  }

  void Write() {
    if (!watching_) return;
    const std::uint64_t number = ++writes_;
    const std::int64_t invoked = Now();
    if (Timed("put", [&] { return client_.Put(Log().first + std::to_string(number), "entry"); })) {
      Record("write", {{"number", number}, {"invoked", invoked}});
      last_write_ = number;
    }
  }

  void Watch() {
    for (; !finished_; std::this_thread::sleep_for(kWritePause)) {
      const auto start = Timed("get", [&] { return client_.Get(Log().first); });
      if (!start) continue;
      Record("watch", Json::object());
      watching_ = true;
      std::int64_t heard = Now();
      const auto each = [&](ChangePage& page) {
        heard = Now();
        for (const KeyChange& change : page.changes) {
          last_event_ = NumberOf(change.key);
          Record("event", {{"number", last_event_.load()}});
        }
        return true;
      };
      const auto end = client_.Watch(
          Log(), each, WatchOptions().From(start->position()).Cancellation(cancellation_));
      if (!end && !finished_) RecordCall("watch", heard, ToString(end.error()));
    }
  }

  bool ListWrites() {
    const std::int64_t invoked = Now();
    const auto page = Timed("list", [&] { return client_.ScanAll(Log()); });
    if (!page) return false;
    std::vector<std::uint64_t> numbers;
    numbers.reserve(page->items.size());
    for (const Item& item : page->items) numbers.push_back(NumberOf(item.key));
    Record("listing", {{"invoked", invoked}, {"numbers", numbers}});
    return true;
  }

  void Read() {
    std::ignore =
        Timed("list", [&] { return client_.ScanAll(Range::Prefix(prefix_ + "catalogue/")); },
              {{"bytes", catalogue_bytes_}});
  }

  // The checker measures the throughput of these.
  void WriteConcurrently() {
    TimedTogether<WriteReply>("concurrent puts", writers_, [&](std::size_t i) {
      return client_.AsyncPut(prefix_ + "state/" + std::to_string(i), "up",
                              boost::asio::use_future);
    });
  }

  // The fleet. A lease that has ended leaves its group.

  void RecordGroup(const LeaseGroup& group, bool held) {
    Record("hold", {{"what", group.name}, {"held", held}, {"ttl", fleet_ttl_ / 1us}});
  }

  void HoldGroup(LeaseGroup& group) {
    RecordGroup(group, true);
    for (; !stopping_ && !group.leases.empty(); std::this_thread::sleep_for(kWritePause)) {
      const Clock::time_point now = Clock::now();
      if (now >= group.due && RenewGroup(group)) group.due = now + fleet_ttl_ / 3;
    }
  }

  // Returns true if all of its leases were renewed.
  bool RenewGroup(LeaseGroup& group) {
    const std::vector<std::uint64_t> leases = std::exchange(group.leases, {});
    const auto results = TimedTogether<LeaseReply>(
        "renewal of " + group.name, leases.size(),
        [&](std::size_t i) { return client_.AsyncRenewLease(leases[i], boost::asio::use_future); });
    bool renewed = true;
    for (std::size_t i = 0; i < leases.size(); ++i) {
      renewed = renewed && results[i].has_value();
      if (!HasEnded(results[i])) group.leases.push_back(leases[i]);
    }
    if (renewed || group.leases != leases) RecordGroup(group, renewed);
    return renewed;
  }

  // What the bystander holds. After a loss, it acquires the thing again.

  void HoldLock() {
    if (!lock_) {
      // A new name, because the lock that was lost may stay taken until its session expires.
      lock_key_ = prefix_ + "lock/" + std::to_string(++locks_);
      auto lock =
          Timed("lock", [&] { return client_.AcquireLock(lock_key_, LockOptions().Ttl(ttl_)); });
      if (!lock) return;
      lock_ = std::move(*lock);
      RecordHeld("lock", true);
    }
    const auto got = Timed("get", [&] { return client_.Get(lock_key_); });
    if (!got && !lock_.lost()) return;
    if (!RecordHeld("lock", !lock_.lost() && got->revision == lock_.fencing_token())) {
      lock_.Release();
    }
  }

  void HoldLease() {
    const std::string key = prefix_ + "registered";
    if (lease_ == 0) return TakeLease(key);
    const auto got = Timed("get", [&] { return client_.Get(key); });
    const bool has_lease = RecordHeld("lease", !keeper_.lost());
    const bool has_key = !got || RecordHeld("leased key", got->lease == lease_);
    if (!has_lease || !has_key) lease_ = 0;
  }

  void TakeLease(const std::string& key) {
    const auto lease = Timed("grant", [&] { return client_.GrantLease(ttl_); });
    if (!lease) return;
    RecordHeld("lease", true);
    const auto put =
        Timed("put", [&] { return client_.Put(key, "up", WriteOptions().Lease(lease->id)); });
    const auto keeper = Timed("keep-alive", [&] { return client_.KeepLeaseAlive(lease->id); });
    if (HasEnded(keeper)) RecordHeld("lease", false);
    if (!put || !keeper) return;
    RecordHeld("leased key", true);
    lease_ = lease->id;
    keeper_ = *keeper;
  }

  void RenewKey() {
    const std::string key = prefix_ + "renewed";
    if (has_renewed_key_) {
      const auto touched = Timed("touch", [&] { return client_.Touch(key, ttl_); });
      if (touched) has_renewed_key_ = RecordHeld("renewed key", touched->found == Found::kYes);
    } else if (Timed("put", [&] { return client_.Put(key, "up", WriteOptions().Ttl(ttl_)); })) {
      has_renewed_key_ = RecordHeld("renewed key", true);
    }
  }

  // Another instance of the application connects, authenticates, and uses a new lease briefly.
  void Visit() {
    Client client(options_);
    const std::string key = prefix_ + "visitor";
    if (!Timed("connect", [&] { return client.Get(key); })) return;
    const auto lease = Timed("grant", [&] { return client.GrantLease(10 * ttl_); });
    if (!lease) return;
    RecordHeld("new lease", true);
    std::this_thread::sleep_for(kEmptyLeaseTime);
    std::ignore =
        Timed("put", [&] { return client.Put(key, "up", WriteOptions().Lease(lease->id)); });
    // A lease that was revoked and granted again by another user has that user's TTL.
    const auto kept = Timed("keep-alive", [&] { return client.RenewLease(lease->id); });
    const auto revoked = Timed("revoke", [&] { return client.RevokeLease(lease->id); });
    if (kept || HasEnded(kept)) {
      RecordHeld("new lease", kept && kept->ttl == lease->ttl && !HasEnded(revoked));
    }
  }

  const Options options_;
  const std::string prefix_;
  const milliseconds ttl_;
  const std::chrono::microseconds origin_;
  const milliseconds fleet_ttl_;
  const std::size_t writers_;
  const milliseconds writers_pause_;
  const std::size_t catalogue_bytes_;
  const Cancellation cancellation_ = Cancellation::Make();
  Client client_;
  std::mutex output_mutex_;
  std::atomic<bool> watching_ = false;
  std::atomic<bool> stopping_ = false;
  std::atomic<bool> finished_ = false;
  std::atomic<std::uint64_t> last_write_ = 0;
  std::atomic<std::uint64_t> last_event_ = 0;

  // Each of the following belongs to the one thread that uses it.
  std::vector<LeaseGroup> fleet_;
  std::uint64_t writes_ = 0;
  Lock lock_;
  std::string lock_key_;
  std::uint64_t locks_ = 0;
  std::uint64_t lease_ = 0;
  LeaseKeeper keeper_;
  bool has_renewed_key_ = false;
};

}  // namespace
}  // namespace quorate::workload

int main() {
  std::signal(SIGPIPE, SIG_IGN);
  try {
    std::string line;
    std::getline(std::cin, line);
    quorate::workload::Bystander(nlohmann::json::parse(line)).Run();
    return 0;
  } catch (const std::exception& error) {
    std::cerr << "quorate-bystander: " << error.what() << '\n';
    return quorate::workload::kExitFailed;
  }
}
