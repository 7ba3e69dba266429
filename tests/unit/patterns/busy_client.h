// The fixture for the manual's patterns: a client that another thread keeps busy.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "quorate/testing.h"
#include "tests/unit/patterns/reply_faults.h"

namespace quorate::patterns {

using Contents = std::map<std::string, std::string>;

// This only detects hangs.
inline constexpr std::chrono::milliseconds kPatience{120'000};
// A range has four pages.
inline constexpr int kKeys = 35;
inline constexpr std::uint32_t kPageItems = 10;

inline void AddItems(Contents& contents, const std::vector<Item>& items) {
  for (const Item& item : items) EXPECT_TRUE(contents.emplace(item.key, item.value).second);
}

inline Contents ContentsOf(const std::vector<Item>& items) {
  Contents contents;
  AddItems(contents, items);
  return contents;
}

// Calls `call(timeout)` until it succeeds or its error is final. A late reply misses the first
// timeout. Later ones are long, so that a slow machine makes progress too.
template <typename Call>
auto RetryUntilFinal(const Call& call) {
  auto result = call(ReplyFaults::kMaxDelay / 3);
  while (!result && result.error().error_class != ErrorClass::kFinal) result = call(kPatience);
  return result;
}

class BusyClient : public ::testing::Test {
 protected:
  explicit BusyClient(const testing::ClusterOptions& options = {}) : cluster(options) {}

  // Writes keys under `prefix`, in one transaction.
  Contents Fill(const std::string& prefix, int keys = kKeys, std::size_t value_bytes = 1) {
    Contents contents;
    RangeTransaction fill;
    for (int i = 0; i < keys; ++i) contents[prefix + std::to_string(i)].assign(value_bytes, '1');
    for (const auto& [key, value] : contents) fill.Then(Change::Put(key, value));
    direct.ExecuteRange(fill).value();
    return contents;
  }

  Contents Stored(const Range& range, const Level& level = kStrong) {
    return ContentsOf(direct.ScanAll(range, {.level = level}).value().items);
  }

  // Runs `pattern` with its n-th reply lost, and with that reply late, for every n. Each run gets
  // a new name for its keys.
  void WithEachFault(const std::function<void(const std::string& name)>& pattern) {
    for (const ReplyFault fault : {ReplyFault::kLost, ReplyFault::kLate}) {
      int n = 0;
      do {
        const std::string name =
            (fault == ReplyFault::kLost ? "lost" : "late") + std::to_string(++n) + "/";
        SCOPED_TRACE(name);
        faults.Arm(fault, n);
        pattern(name);
      } while (faults.Disarm() && !HasFailure());
      EXPECT_GT(n, 1);
    }
  }

  testing::Cluster cluster;
  Client direct{cluster.client_options().Timeout(kPatience)};  // gets no faults
  ReplyFaults faults{cluster.endpoint(1)};
  Client client{cluster.client_options().Timeout(kPatience).Routes(
      {{cluster.endpoint(1), faults.address()}})};

 private:
  // These calls may fail with the connection. Their replies also release a late one.
  std::jthread other_user_{[this](const std::stop_token& stop) {
    for (int i = 0; !stop.stop_requested(); ++i) {
      const std::string key = std::string(kBusyPrefix) + std::to_string(i % kKeys);
      static_cast<void>(client.Put(key, std::to_string(i)));
      static_cast<void>(client.Get(key));
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
  }};
};

}  // namespace quorate::patterns
