// quorate-callers: the native callers of the workload `everyday`. It reads their script
// (jepsen/harness/everyday/script.py) from stdin, and prints journal entries (jepsen/FORMAT.md).
#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <iostream>
#include <list>
#include <mutex>
#include <nlohmann/json.hpp>
#include <random>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "base/json_text.h"
#include "quorate/client.h"

namespace quorate::workload {
namespace {

using Json = nlohmann::json;
using Clock = std::chrono::steady_clock;
using namespace std::chrono_literals;

constexpr int kExitFailed = 70;
constexpr int kRenewalsPerTtl = 3;  // as in the library
constexpr std::size_t kMaxValueBytes = std::size_t{1} << 20;
// As in jepsen/harness/everyday/recipes.py.
constexpr std::uint64_t kRoomyQueue = 10'000;
constexpr std::uint64_t kFullQueue = 100;
constexpr std::uint64_t kResultKeys = 10;

std::chrono::milliseconds Seconds(const Json& number) {
  return std::chrono::round<std::chrono::milliseconds>(1s * number.get<double>());
}

// Text keeps its size in the JSON replies of the HTTP port.
std::string RandomText() {
  std::minstd_rand random;
  std::string text(kMaxValueBytes, ' ');
  for (char& letter : text) letter = static_cast<char>('a' + random() % ('z' - 'a'));
  return text;
}

template <typename T>
std::string ErrorOf(const Result<T>& result) {
  return result ? "" : ToString(result.error());
}

// The settings and the journal that all callers share. Thread-safe.
class Test {
 public:
  explicit Test(const Json& settings)
      : origin_(1us * settings.at("origin_us").get<std::int64_t>()),
        start_(origin_ + 1us * settings.at("start_us").get<std::int64_t>()),
        end_(start_ + Seconds(settings.at("seconds"))) {}

  std::string_view Value(std::size_t size) const { return std::string_view(text_).substr(0, size); }
  std::int64_t Now() const { return (Clock::now() - origin_) / 1us; }

  // Returns false if the test has ended by then.
  bool SleepUntil(std::chrono::milliseconds due) const {
    std::this_thread::sleep_until(std::min(start_ + due, end_));
    return Clock::now() < end_;
  }
  void AwaitEnd() const { std::this_thread::sleep_until(end_); }

  void RecordCall(std::string_view name, std::string_view key, std::int64_t invoked,
                  const std::string& error) {
    Record({{"f", "call"}, {"call", name}, {"key", key}, {"invoked", invoked}, {"error", error}});
  }
  void RecordHeld(std::string_view what, bool held) {
    Record({{"f", "hold"}, {"what", what}, {"held", held}});
  }

  template <typename Call>
  auto Recorded(std::string_view name, std::string_view key, const Call& call) -> decltype(call()) {
    const std::int64_t invoked = Now();
    auto result = call();
    RecordCall(name, key, invoked, ErrorOf(result));
    return result;
  }

 private:
  void Record(Json entry) {
    entry["who"] = "native";
    entry["at"] = Now();
    const std::string line = JsonText(entry) + '\n';
    const std::lock_guard<std::mutex> guard(output_mutex_);
    std::cout << line << std::flush;
  }

  const Clock::time_point origin_;
  const Clock::time_point start_;
  const Clock::time_point end_;
  const std::string text_ = RandomText();
  std::mutex output_mutex_;
};

// One client. Its calls are pipelined if several threads follow its script.
class Caller {
 public:
  Caller(Test& test, const Json& script, std::chrono::milliseconds deadline)
      : test_(test),
        script_(script),
        client_(Options()
                    .Endpoints({script.at("host").get<std::string>() + ":" +
                                JsonText(script.at("port_number"))})
                    .Name("quorate-callers")
                    .Timeout(deadline)) {}

  void Run() {
    if (script_.at("session").get<bool>()) {
      const auto session =
          test_.Recorded("open-session", "", [&] { return client_.OpenSession(); });
      if (session) write_.session = *session;
    }
    std::vector<std::thread> others(script_.at("depth").get<std::size_t>() - 1);
    for (std::thread& thread : others) thread = std::thread([this] { FollowScript(); });
    FollowScript();
    for (std::thread& thread : others) thread.join();
  }

  void HoldLock(std::chrono::milliseconds ttl) {
    const std::string key = "held/lock";
    const auto lock = test_.Recorded(
        "acquire", key, [&] { return client_.AcquireLock(key, LockOptions().Ttl(ttl)); });
    if (lock) test_.RecordHeld("lock", LastsUntilEnd(key) && !lock->lost());
  }

  void HoldLease(std::chrono::milliseconds ttl) {
    const std::string key = "held/lease";
    const auto lease = test_.Recorded("grant", key, [&] { return client_.GrantLease(ttl); });
    if (!lease) return;
    const auto keeper =
        test_.Recorded("renew", key, [&] { return client_.KeepLeaseAlive(lease->id); });
    const auto put = test_.Recorded(
        "put", key, [&] { return client_.Put(key, "", WriteOptions().Lease(lease->id)); });
    if (keeper && put) test_.RecordHeld("lease", LastsUntilEnd(key) && !keeper->lost());
  }

  // Sends the same idempotency key with every keep-alive.
  void HoldLeaseWithKey(std::chrono::milliseconds ttl) {
    const std::string key = "held/keyed-lease";
    const auto lease = test_.Recorded("grant", key, [&] { return client_.GrantLease(ttl); });
    if (!lease) return;
    const auto put = test_.Recorded(
        "put", key, [&] { return client_.Put(key, "", WriteOptions().Lease(lease->id)); });
    const WriteOptions keyed = WriteOptions().IdempotencyKey("renew-native");
    for (auto due = ttl / kRenewalsPerTtl; test_.SleepUntil(due); due += ttl / kRenewalsPerTtl) {
      if (!test_.Recorded("renew", key, [&] { return client_.RenewLease(lease->id, keyed); })) {
        break;
      }
    }
    if (put) test_.RecordHeld("lease", LastsUntilEnd(key));
  }

 private:
  // A failed read counts as a failed call, and not as a loss.
  bool LastsUntilEnd(const std::string& key) {
    test_.AwaitEnd();
    const auto got = test_.Recorded("get", key, [&] { return client_.Get(key); });
    return !got || got->found;
  }

  void FollowScript() {
    const Json& calls = script_.at("calls");
    for (std::size_t i = next_++; i < calls.size(); i = next_++) {
      const Json& call = calls[i];  // due, operation, key, size and idempotency key
      if (!test_.SleepUntil(Seconds(call[0]))) return;
      const auto operation = call[1].get<std::string>();
      const auto key = call[2].get<std::string>();
      const WriteOptions write = WriteOptions(write_).IdempotencyKey(call[4].get<std::string>());
      const std::int64_t invoked = test_.Now();
      test_.RecordCall(operation, key, invoked,
                       Perform(operation, key, test_.Value(call[3].get<std::size_t>()), write));
    }
  }

  // Returns the error, or an empty string.
  std::string Perform(std::string_view operation, const std::string& key, std::string_view value,
                      const WriteOptions& write) {
    const WriteOptions returning = WriteOptions(write).ReturnPrevious();
    if (operation == "put") return ErrorOf(client_.Put(key, value, write));
    if (operation == "get") return ErrorOf(client_.Get(key));
    if (operation == "eventual-get") return ErrorOf(client_.Get(key, {.level = kEventual}));
    if (operation == "local-get") return ErrorOf(client_.Get(key, {.level = kStrongLocal}));
    if (operation == "list") return ErrorOf(client_.ScanAll(Range::Prefix(key)));
    if (operation == "delete") return ErrorOf(client_.Delete(key, write));
    if (operation == "swap") return ErrorOf(client_.Put(key, value, returning));
    if (operation == "take") return ErrorOf(client_.Delete(key, returning));
    if (operation == "append") return ErrorOf(client_.Append(key, value, write));
    if (operation == "increment") return ErrorOf(client_.Increment(key, 1, write));
    if (operation == "clear") return ErrorOf(client_.DeleteAll(Range::Prefix(key), write));
    return Transact(operation, key, value, write);
  }

  std::string Transact(std::string_view operation, const std::string& key, std::string_view value,
                       const WriteOptions& write) {
    if (operation == "transaction") {
      return ErrorOf(client_.Execute(
          Transaction().When(Compare::Exists(key)).Then(Change::Put(key, std::string(value))),
          write));
    }
    const Change mark = Change::Put(key + ".seen", std::string(value));
    if (operation == "compare") {
      const Compare differs = Compare::Value(key, Relation::kNotEqual, "other");
      return ErrorOf(client_.Execute(Transaction().When(differs).Then(mark), write));
    }
    if (operation == "fetch") {
      return ErrorOf(client_.Execute(Transaction().Then(Change::Get(key)).Then(mark), write));
    }
    if (operation == "count") {
      const RangeRead count{.keys = Range::Prefix(key), .count_only = true};
      return ErrorOf(client_.ExecuteRange(RangeTransaction().Then(count).Then(mark), write));
    }
    return FollowRecipe(operation, key, mark, write);
  }

  std::string FollowRecipe(std::string_view operation, const std::string& key, const Change& mark,
                           const WriteOptions& write) {
    const Range keys = Range::Prefix(key);
    RangeTransaction recipe;
    if (operation == "enqueue" || operation == "overflow") {
      const std::uint64_t capacity = operation == "enqueue" ? kRoomyQueue : kFullQueue;
      recipe.When(RangeCompare::Count(keys, Relation::kLess, capacity))
          .Then(mark)
          .Then(Change::Increment("tasks-added", 1))
          .Otherwise(RangeRead{.keys = keys, .limit = kResultKeys});
    } else if (operation == "newest") {
      const RangeRead newest{.keys = keys,
                             .limit = kResultKeys,
                             .sort_by = SortBy::kCreateRevision,
                             .descending = true};
      recipe.Then(newest).Then(mark);
    } else if (operation == "guarded") {
      recipe.When(Compare::Exists(key)).Then(mark);
    } else if (operation == "sell") {
      recipe.When(Compare::Number(key, Relation::kLessOrEqual, 0))
          .Then(Change::Increment(key, -1))
          .Then(mark);
    } else if (operation == "clean-up") {
      recipe.Then(RangeDelete{.keys = keys}).Then(Change::Put("cache-version", "2"));
    } else {
      return operation == "transfer" ? Transfer(key) : "quorate-callers has no such operation";
    }
    return ErrorOf(client_.ExecuteRange(recipe, write));
  }

  // No caller writes the key that it reads, because a conflict may rightly fail a transaction.
  std::string Transfer(const std::string& key) {
    return ErrorOf(client_.Transact([&key](Txn& txn) {
      if (!txn.Get(key)) return;
      txn.Increment(key + ".from", -1);
      txn.Increment(key + ".to", 1);
    }));
  }

  Test& test_;
  const Json& script_;
  Client client_;
  WriteOptions write_;
  std::atomic<std::size_t> next_ = 0;
};

void RunCallers(const Json& settings) {
  Test test(settings);
  std::list<Caller> callers;
  std::vector<std::thread> threads;
  for (const Json& script : settings.at("callers")) {
    Caller& caller = callers.emplace_back(test, script, Seconds(settings.at("deadline")));
    threads.emplace_back([&caller] { caller.Run(); });
  }
  // The renewals share their connections with a part of the load, as in an application.
  const std::chrono::milliseconds ttl = Seconds(settings.at("ttl"));
  threads.emplace_back([&] { callers.front().HoldLock(ttl); });
  threads.emplace_back([&] { callers.back().HoldLease(ttl); });
  if (settings.value("keyed_renewals", false)) {
    threads.emplace_back([&] { callers.back().HoldLeaseWithKey(ttl); });
  }
  for (std::thread& thread : threads) thread.join();
}

}  // namespace
}  // namespace quorate::workload

int main() {
  std::signal(SIGPIPE, SIG_IGN);
  try {
    quorate::workload::RunCallers(nlohmann::json::parse(std::cin));
    return 0;
  } catch (const std::exception& error) {
    std::cerr << "quorate-callers: " << error.what() << '\n';
    return quorate::workload::kExitFailed;
  }
}
