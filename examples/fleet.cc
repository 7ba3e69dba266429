// A fleet of workers. Each member registers and campaigns in one session. The leader assigns shards
// to the registered members, and only the owner of a shard can acknowledge its jobs.
//
//   example_fleet [HOST:PORT,...]        runs the steps below; one of three members leaves midway
//   example_fleet HOST:PORT,... add      replaces all jobs with new ones
//   example_fleet HOST:PORT,... member   works until no job is left; start any number of these
//   example_fleet HOST:PORT,... audit    fails unless each job was acknowledged once, by its owner
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdio>
#include <format>
#include <functional>
#include <future>
#include <map>
#include <print>
#include <sstream>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <vector>

#include "errors.h"
#include "options.h"
#include "quorate/client.h"

namespace {

using namespace std::chrono_literals;
using examples::Checked;
using quorate::Change;
using quorate::Client;
using quorate::Item;
using quorate::Range;
using quorate::Session;

constexpr std::size_t kShardCount = 6;
constexpr std::size_t kJobCount = 48;
constexpr int kMaxSessions = 20;
constexpr auto kPause = 50ms;

constexpr const char* kLeader = "fleet/leader";
constexpr const char* kMembers = "fleet/members/";
constexpr const char* kData = "fleet/data/";
constexpr const char* kShards = "fleet/data/shards/";  // each value names the owner
constexpr const char* kJobs = "fleet/data/jobs/";      // each value is the key of the job's shard
constexpr const char* kJournal = "fleet/data/journal";

std::string ShardKey(std::size_t number) {
  return std::format("{}{}", kShards, number % kShardCount);
}

// Records an assignment or an acknowledgement for Audit(), as part of its transaction.
Change Record(std::string_view event, std::string_view shard, std::string_view member) {
  return Change::Append(kJournal, std::format("{} {} {}\n", event, shard, member));
}

std::vector<Item> List(Client& client, const char* prefix, const std::stop_token& stop) {
  return Checked(client.ScanAll(Range::Prefix(prefix), {.cancellation = stop})).items;
}

void AssignShards(Client& client, const quorate::ElectedLeader& leader) {
  const std::stop_token deposed = leader.stop_token();
  const std::vector<Item> members = List(client, kMembers, deposed);
  const std::vector<Item> shards = List(client, kShards, deposed);
  for (std::size_t i = 0; i < kShardCount && !members.empty(); ++i) {
    const std::string& owner = members[i % members.size()].value;
    const auto shard = std::ranges::find(shards, ShardKey(i), &Item::key);
    if (shard != shards.end() && shard->value == owner) continue;
    quorate::Transaction assign;
    assign.When(leader.Held());
    assign.Then(Change::Put(ShardKey(i), owner)).Then(Record("assigned", ShardKey(i), owner));
    Checked(client.Execute(assign, {.session = leader.session(), .cancellation = deposed}));
  }
}

// It closes the session when it ends, which also ends the member's work and its registration.
void Lead(const std::stop_token& stop, Client& client, const Session& session,
          const std::string& name) {
  try {
    const auto leader =
        Checked(client.Campaign(kLeader, name, {.cancellation = stop, .session = session}));
    for (; !stop.stop_requested(); std::this_thread::sleep_for(kPause))
      AssignShards(client, leader);
  } catch (const examples::Failure& failure) {
    if (failure.error.code != quorate::ErrorCode::kCancelled) {
      std::println(stderr, "{} cannot lead: {}", name, failure.error);
    }
  }
  std::ignore = client.CloseSession(session);  // After an error, the client closes it later.
}

// Returns false if the shard has moved. Its revision is the fencing token of the assignment.
bool Acknowledge(Client& client, const Session& session, const Item& shard, const Item& job) {
  quorate::Transaction ack;
  ack.When(quorate::Compare::Revision(shard.key, quorate::Relation::kEqual, shard.revision));
  ack.Then(Change::Delete(job.key)).Then(Record(job.key, shard.key, shard.value));
  return Checked(client.Execute(ack, {.session = session, .cancellation = session.stop_token()}))
      .succeeded;
}

// Returns when no job is left, or when this member has done `quota` jobs.
void Serve(Client& client, const Session& session, std::size_t& quota) {
  // A new session has a new name, so a late acknowledgement from the old one cannot duplicate work.
  const std::string name = std::format("member-{}", session.id());
  Checked(client.Put(kMembers + name, name, {.session = session, .attach = true}));
  const std::jthread candidate(Lead, std::ref(client), session, name);
  for (;; std::this_thread::sleep_for(kPause)) {
    // In this order, the jobs exclude all that a shard's previous owner has acknowledged.
    const std::vector<Item> shards = List(client, kShards, session.stop_token());
    const std::vector<Item> jobs = List(client, kJobs, session.stop_token());
    if (jobs.empty()) return;
    for (const Item& job : jobs) {
      const auto shard = std::ranges::find(shards, job.value, &Item::key);
      if (shard == shards.end() || shard->value != name) continue;
      std::this_thread::sleep_for(kPause);  // does the job
      if (!Acknowledge(client, session, *shard, job)) break;
      if (--quota == 0) return;
    }
  }
}

// A loss or an unknown outcome ends the session. An outage of 30 s ends the member.
int RunMember(quorate::Options options, std::size_t quota) {
  Client client(options.WaitForNodes());
  for (int i = 0; i < kMaxSessions; ++i) {
    const Session session = Checked(client.OpenSession({.ttl = 2s}, {.timeout = 30s}));
    try {
      Serve(client, session, quota);
      return 0;
    } catch (const examples::Failure& failure) {
      std::println(stderr, "session {} has ended: {}", session.id(), failure.error);
    }
  }
  std::println(stderr, "giving up after {} sessions", kMaxSessions);
  return examples::kGaveUp;
}

void AddJobs(Client& client) {
  quorate::RangeTransaction add;
  add.Then(quorate::RangeDelete{Range::Prefix(kData)});
  for (std::size_t i = 0; i < kJobCount; ++i) {
    add.Then(Change::Put(std::format("{}{:02}", kJobs, i), ShardKey(i)));
  }
  Checked(client.ExecuteRange(add, {.session = Checked(client.OpenSession())}));
}

int Audit(Client& client) {
  std::istringstream journal(Checked(client.Get(kJournal)).value);
  std::map<std::string, std::string> owners;
  std::map<std::string, int> acks;
  int repeated = 0;
  int by_others = 0;
  for (std::string event, shard, member; journal >> event >> shard >> member;) {
    if (event == "assigned") {
      owners[shard] = member;
      continue;
    }
    if (++acks[event] > 1) ++repeated;
    if (owners[shard] != member) ++by_others;
  }
  std::println("{} of {} jobs acknowledged, {} repeated, {} by a non-owner", acks.size(), kJobCount,
               repeated, by_others);
  return acks.size() == kJobCount && repeated == 0 && by_others == 0 ? 0 : 1;
}

int Run(const quorate::Options& options, std::string_view step) {
  Client client(options);
  Checked(client.Get(kJournal));  // Unlike a member, this does not wait for a cluster to start.
  if (step == "member") return RunMember(options, kJobCount);
  if (step == "audit") return Audit(client);
  AddJobs(client);
  if (step == "add") return 0;
  auto leaving = std::async(std::launch::async, RunMember, options, kJobCount / 10);
  auto second = std::async(std::launch::async, RunMember, options, kJobCount);
  auto third = std::async(std::launch::async, RunMember, options, kJobCount);
  const int code = std::max({leaving.get(), second.get(), third.get()});
  return code != 0 ? code : Audit(client);
}

}  // namespace

int main(int argc, char** argv) {
  const std::string_view step = argc > 2 ? argv[2] : "";
  if (argc > 3 || (argc == 3 && step != "add" && step != "member" && step != "audit")) {
    std::println(stderr, "usage: example_fleet [HOST:PORT,... [add|member|audit]]");
    return 2;
  }
  try {
    return Run(examples::OptionsFor(argc, argv).Timeout(10s), step);
  } catch (const examples::Failure& failure) {
    return examples::GiveUp(failure.error);
  }
}
