// What the roles share: the settings, the clients and the journal.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "jepsen/workload/chance.h"
#include "quorate/client.h"

namespace quorate::library {

using Json = nlohmann::json;
using std::chrono::milliseconds;
using workload::Chance;

inline constexpr std::uint64_t kSites = 2;
inline constexpr std::uint64_t kClientsPerSite = 2;

// Thread-safe.
class Context {
 public:
  explicit Context(Json settings);

  std::uint64_t Number(const char* setting) const { return settings_.at(setting); }
  // Whether --control names this injected bug.
  bool HasBug(const char* name) const { return settings_.at("bug").get<std::string>() == name; }
  // Clients with consecutive numbers are at different sites.
  Options OptionsOf(std::uint64_t number) const;
  Client& client(std::uint64_t number) const { return *clients_[number % clients_.size()]; }
  // Covers the replies to all shared clients.
  Token Latest() const;

  // A number that no other write stores, and that no increments of another one reach.
  std::string NewValue();
  // Adds the key to those whose versions are recorded at the end, and returns it.
  std::string Track(std::string key);
  std::set<std::string> tracked() const;

  std::int64_t Now() const;  // in microseconds since the start of the history
  void Record(const char* kind, Json entry) const;

  void Stop() { stopping_ = true; }
  bool stopping() const { return stopping_; }

 private:
  const Json settings_;
  mutable std::mutex mutex_;  // for the output and `tracked_`
  std::set<std::string> tracked_;
  std::atomic<std::uint64_t> values_ = 0;
  std::atomic<bool> stopping_ = false;
  std::vector<std::unique_ptr<Client>> clients_;
};

// The forms of values and items in the journal.
std::string Abbreviated(const std::string& value);
Json Describe(const std::vector<Item>& items);
Json Describe(const Range& range);
Json Describe(Found found);  // null if it is unknown

}  // namespace quorate::library
