// The shares of the read worker, measured in the work that it does before a given job.
#include "src/server/reads/read_scheduler.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace quorate::server::read_scheduler_test {
namespace {

using Kind = ReadScheduler::Kind;
using Source = ReadScheduler::Source;

constexpr std::uint64_t kPageCost = 1'000;

// Without a user, the caller is its own owner.
Source From(Kind kind, const std::string& user, std::uint64_t number) {
  const ReadTurn::Caller caller{nullptr, number};
  return {kind, {{user, user.empty() ? caller : ReadTurn::Caller()}, caller}};
}

// Runs the jobs in the order in which they start.
class Worker {
 public:
  std::uint64_t Add(const Source& source, std::uint64_t cost, std::size_t estimate) {
    jobs_.push_back({source, cost, estimate});
    scheduler.Push(source, jobs_.size() - 1);
    StartJobs();
    return jobs_.size() - 1;
  }

  // Returns the cost of the jobs that finish before this one.
  std::uint64_t CostBefore(std::uint64_t awaited) {
    for (std::uint64_t total = 0;;) {
      const std::uint64_t ticket = running_.front();
      running_.pop_front();
      const Job& job = jobs_[ticket];
      scheduler.OnFinished(job.source, job.estimate, {{}, job.cost});
      StartJobs();
      if (ticket == awaited) return total;
      total += job.cost;
    }
  }

  ReadScheduler scheduler;

 private:
  struct Job {
    Source source;
    std::uint64_t cost;
    std::size_t estimate;
  };

  void StartJobs() {
    while (const auto ticket = scheduler.Pop()) {
      scheduler.OnStarted(jobs_[*ticket].estimate);
      running_.push_back(*ticket);
    }
  }

  std::vector<Job> jobs_;
  std::deque<std::uint64_t> running_;
};

TEST(ReadScheduler, AGetOvertakesThePagesOfManyConnections) {
  Worker worker;
  for (std::uint64_t i = 0; i < 2'000; ++i) worker.Add(From(Kind::kPage, "", i), kPageCost, 128);
  EXPECT_LE(worker.CostBefore(worker.Add(From(Kind::kKey, "", 1), 1, 1)), 4 * kPageCost);
  EXPECT_LE(worker.CostBefore(worker.Add(From(Kind::kWatch, "", 1), 1, 64)), 4 * kPageCost);
}

TEST(ReadScheduler, AUserGainsNothingByOpeningConnections) {
  Worker worker;
  for (std::uint64_t i = 0; i < 2'000; ++i) {
    worker.Add(From(Kind::kWatch, "neighbour", i), kPageCost, 128);
  }
  EXPECT_LE(worker.CostBefore(worker.Add(From(Kind::kWatch, "bystander", 0), 1, 64)),
            4 * kPageCost);
}

TEST(ReadScheduler, ACallerPaysForWhatItsJobsVisit) {
  for (const char* user : {"", "shared"}) {
    Worker worker;
    for (int i = 0; i < 2'000; ++i) worker.Add(From(Kind::kPage, user, 1), kPageCost, 128);
    std::uint64_t last = 0;
    for (int i = 0; i < 1'000; ++i) last = worker.Add(From(Kind::kPage, user, 2), 1, 128);
    EXPECT_LE(worker.CostBefore(last), 6 * kPageCost);
  }
}

TEST(ReadScheduler, AFullQueueStillAdmitsOtherUsers) {
  ReadScheduler scheduler;
  const Source neighbour = From(Kind::kKey, "neighbour", 1);
  while (scheduler.Admits(neighbour)) scheduler.Push(neighbour, 0);
  EXPECT_EQ(scheduler.waiting(), ReadScheduler::kMaxWaiting);
  EXPECT_TRUE(scheduler.Admits(From(Kind::kKey, "bystander", 2)));
}

}  // namespace
}  // namespace quorate::server::read_scheduler_test
