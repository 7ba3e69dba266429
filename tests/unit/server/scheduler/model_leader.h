// A WriteScheduler, and a log that defers commands as the state machine does.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "src/server/scheduler/write_scheduler.h"

namespace quorate::server {

// Tickets count from 0. A write's need is the price of its reads.
struct ModelLeader {
  using Tickets = std::vector<WriteScheduler::Ticket>;
  struct Need {
    std::uint64_t price = 0;
    bool has_range = false;  // such a write stops at its allowance, and others after their value
  };

  void Add(const WriteScheduler::Sender& sender, int count, const WriteDemand& demand,
           std::uint64_t need = 30) {
    for (int i = 0; i < count; ++i) {
      needs.push_back({need, demand.has_range});
      if (const auto start = scheduler.Add(sender, needs.size() - 1, demand)) log.push_back(*start);
      StartQueued();
    }
  }
  void StartQueued() {
    while (const auto start = scheduler.Next()) log.push_back(*start);
  }
  raft::Duration TimeOf(std::uint64_t price) const {
    return raft::Duration(price * nanos_per_unit / 1'000);
  }
  // Returns false if the entry is deferred.
  bool Apply(const WriteScheduler::Start& entry) {
    ++entries;
    std::uint64_t& balance = balances[entry.chain];
    if (entry.starts_chain) {
      broken.erase(entry.chain);
      balance = 0;
    }
    const auto [price, has_range] = needs[entry.ticket];
    const std::uint64_t available =
        std::min<std::uint64_t>(entry.allowance + balance, std::max(entry.allowance, entry.budget));
    const std::uint64_t spent = entry.allowance == 0 ? 0 : price;
    if (const bool follows = broken.contains(entry.chain); follows || spent > available) {
      broken.insert(entry.chain);
      const std::uint64_t read = has_range ? available : price;
      EXPECT_TRUE(scheduler.Defer(entry.ticket, !follows,
                                  {read, read, 0, 0, follows ? raft::Duration(0) : TimeOf(read)},
                                  now));
      return false;
    }
    balance = std::min<std::uint64_t>(available - spent, entry.budget);
    scheduler.Finish(entry.ticket, {price, price, entry.budget == 0 ? 0 : spent, 0, TimeOf(price)},
                     now);
    return true;
  }
  // Applies the first entries of the log, and returns the executed writes.
  Tickets Commit(std::size_t count = SIZE_MAX) {
    Tickets executed;
    count = std::min(count, log.size());
    for (std::size_t i = 0; i < count; ++i) {
      if (Apply(log[i])) executed.push_back(log[i].ticket);
    }
    log.erase(log.begin(), log.begin() + static_cast<std::ptrdiff_t>(count));
    StartQueued();
    return executed;
  }
  int RoundTrips() {
    int rounds = 0;
    for (; !log.empty(); ++rounds) Commit();
    EXPECT_EQ(scheduler.queued(), 0U);
    return rounds;
  }
  bool LastIsInLog() const { return log.back().ticket == needs.size() - 1; }

  WriteScheduler scheduler;
  std::vector<Need> needs;
  std::vector<WriteScheduler::Start> log;
  std::set<std::uint32_t> broken;
  std::map<std::uint32_t, std::uint64_t> balances;
  std::uint64_t nanos_per_unit = 0;
  raft::Time now{0};
  std::size_t entries = 0;  // applied so far
};

}  // namespace quorate::server
