// A job queue. An elected scheduler adds jobs, and workers claim them under leases. One worker
// crashes with a claim, and yet every job is completed exactly once. The keys need history:
//
//   quorate history on
//   example_job_queue [HOST:PORT,...]
//
// The roles are threads here, but they share only the cluster and could be separate processes.
#include <chrono>
#include <cstdint>
#include <cstring>
#include <functional>
#include <iostream>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>

#include "errors.h"
#include "options.h"
#include "quorate/client.h"

namespace {

using namespace std::chrono_literals;
using examples::Checked;
using quorate::Change;
using quorate::Range;

constexpr int kJobs = 12;
constexpr int kCapacity = 4;
constexpr auto kWorkerTtl = 2s;
constexpr auto kPause = 50ms;

constexpr const char* kData = "queue/example/";
constexpr const char* kPending = "queue/example/pending/";
constexpr const char* kClaims = "queue/example/claim/";
constexpr const char* kDone = "queue/example/done/";
constexpr const char* kAdded = "queue/example/added";
constexpr const char* kCompleted = "queue/example/completed";

// Adds a job and counts it, if this scheduler still leads and the queue has room.
bool Offer(quorate::Client& client, const quorate::ElectedLeader& leader, int job) {
  quorate::RangeTransaction offer;
  offer.When(leader.Held())
      .When(quorate::RangeCompare::Count(Range::Prefix(kPending), quorate::Relation::kLess,
                                         kCapacity))
      .Then(Change::Put(kPending + std::to_string(job), "input"))
      .Then(Change::Increment(kAdded, 1));
  // With a session, a write whose reply was lost is resent, and executed once.
  return Checked(client.ExecuteRange(offer, {.session = leader.session()})).succeeded;
}

// Claims the first free job, and stores its name in `job`. The claim expires with the lease.
void Claim(quorate::Txn& txn, std::uint64_t lease, std::string& job) {
  for (const quorate::Item& pending : Checked(txn.Scan(Range::Prefix(kPending)))) {
    job = pending.key.substr(std::strlen(kPending));
    if (Checked(txn.Get(kClaims + job)).found) continue;
    return txn.Put(kClaims + job, "claimed", {.lease = lease});
  }
}

// A worker that has lost its claim writes nothing, because another one may have the job by now.
void Complete(quorate::Txn& txn, std::uint64_t lease, const std::string& job) {
  if (Checked(txn.Get(kClaims + job)).lease != lease) return txn.Abort();
  txn.Delete(kClaims + job);
  txn.Delete(kPending + job);
  txn.Put(kDone + job, "output");
  txn.Increment(kCompleted, 1);
}

// Returns after any failure. The lease then expires, which frees the claim.
void WorkUnderOneLease(const std::stop_token& stop, quorate::Client& client) {
  const auto lease = client.GrantLease(kWorkerTtl);
  if (!lease) return;
  const auto keeper = client.KeepLeaseAlive(lease->id);
  while (keeper && !keeper->lost() && !stop.stop_requested()) {
    std::string job;
    const auto claim = client.Transact([&](quorate::Txn& txn) { Claim(txn, lease->id, job); });
    if (!claim) return;
    std::this_thread::sleep_for(kPause);  // does the job, or waits for one
    if (!claim->committed) continue;
    if (!client.Transact([&](quorate::Txn& txn) { Complete(txn, lease->id, job); })) return;
  }
}

void Work(const std::stop_token& stop, quorate::Client& client) {
  while (!stop.stop_requested()) {
    WorkUnderOneLease(stop, client);
    std::this_thread::sleep_for(kPause);
  }
}

// This worker neither completes its job nor renews its lease.
void ClaimAndCrash(quorate::Client& client) {
  const std::uint64_t lease = Checked(client.GrantLease(kWorkerTtl)).id;
  std::string job;
  const auto claim = client.Transact([&](quorate::Txn& txn) { Claim(txn, lease, job); });
  if (claim && claim->committed) std::cout << "a worker crashed with job " << job << '\n';
}

// A mirror is a local copy, so polling it costs the cluster nothing.
void AwaitCompletion(quorate::Client& client) {
  const quorate::Mirror done = client.Mirror(Range::Prefix(kDone));
  done.Wait(quorate::kWaitForever);
  while (Checked(done.Count(quorate::kWaitForever)) < kJobs) std::this_thread::sleep_for(kPause);
}

// Separate reads of one snapshot agree with each other, even while the workers run.
void Audit(quorate::Client& client) {
  const auto snapshot = Checked(client.Snapshot(quorate::kStrong));
  const auto count = [&](const char* key) {
    const auto counter = Checked(snapshot.Get(key));
    return counter.found ? counter.value : "0";
  };
  const auto pending = Checked(snapshot.ScanAll(Range::Prefix(kPending)));
  std::cout << count(kAdded) << " added, " << count(kCompleted) << " completed, "
            << pending.items.size() << " pending\n";
}

void RunQueue(quorate::Client& client, const quorate::ElectedLeader& leader) {
  Checked(client.DeleteAll(Range::Prefix(kData), {.session = leader.session()}));
  int job = 1;
  while (Offer(client, leader, job)) ++job;
  Audit(client);
  ClaimAndCrash(client);

  const std::jthread first_worker(Work, std::ref(client));
  const std::jthread second_worker(Work, std::ref(client));
  for (; job <= kJobs; ++job) {
    while (!Offer(client, leader, job)) std::this_thread::sleep_for(kPause);
  }
  AwaitCompletion(client);
  Audit(client);
}

}  // namespace

int main(int argc, char** argv) {
  quorate::Client client(examples::OptionsFor(argc, argv).Timeout(10s));
  try {
    // A second copy of this program waits here until the first has resigned.
    const auto leader = Checked(client.Campaign("queue/scheduler", "example"));
    RunQueue(client, leader);
    // If this fails, the leadership ends with its TTL.
    if (const auto resigned = client.Resign(leader); !resigned) {
      std::cerr << resigned.error() << '\n';
    }
    return 0;
  } catch (const examples::Failure& failure) {
    return examples::GiveUp(failure.error);
  } catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
  }
}
