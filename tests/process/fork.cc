// Clients and handles in a forked child.
#include <atomic>
#include <memory>
#include <thread>

#include "quorate/testing.h"
#include "tests/process/host.h"

namespace quorate::host {
namespace {

struct Handles {
  Client client{Settings()};
  Cancellation cancellation = Cancellation::Make();
  Session session = client.OpenSession({.ttl = 1h}).value();
  Lock lock = client.AcquireLock("fork/lock", {.ttl = 1h}).value();
  ElectedLeader leader = client.Campaign("fork/election", "parent", {.ttl = 1h}).value();
  LeaseKeeper keeper = client.KeepLeaseAlive(client.GrantLease(1h).value().id).value();
  SnapshotReader snapshot = client.Snapshot(kStrong).value();
  Mirror mirror = client.Mirror(Range::Prefix("fork/"));
};

void UseInherited(Handles& held) {
  Client& client = held.client;
  std::string asynchronous;
  client.AsyncGet("key", [&](const Result<GetReply>& got) { asynchronous = Outcome(got); });
  for (const std::string& outcome : {
           asynchronous,
           Outcome(client.Get("key")),
           Outcome(client.Put("key", "child")),
           Outcome(client.ScanAll(Range::All())),
           Outcome(client.DeleteAll(Range::All())),
           Outcome(client.Watch(Range::All(), [](ChangePage&) { return true; })),
           Outcome(client.Update("key", [](const auto&) { return std::string(); })),
           Outcome(client.Transact([](Txn&) {})),
           Outcome(client.AcquireLock("fork/lock", {.wait = kWaitForever})),
           Outcome(client.Observe("fork/election", [](const LeaderInfo&) { return true; })),
           Outcome(client.Resign(held.leader)),
           Outcome(client.CloseSession(held.session)),
           Outcome(client.KeepLeaseAlive(held.keeper.id())),
           Outcome(held.snapshot.Get("key")),
           Outcome(Client(Settings()).CloseSession(held.session)),
           held.mirror.Trouble(),
           Outcome(held.mirror.WaitFor({.index = held.mirror.at().index + 1}, kWaitForever)),
       }) {
    Expect(outcome.find("fork()") != std::string::npos, outcome + " names fork()");
  }
  Expect(held.session.lost() && held.lock.lost() && held.leader.lost() && held.keeper.lost(),
         "inherited handles are lost");
  Expect(held.mirror.Read("fork/lock", kWaitForever).value().has_value(),
         "a mirror keeps its contents");
  Expect(!client.Mirror(Range::All()).Wait(kWaitForever), "a new mirror does not load");
  Expect(client.Members().empty() && client.Seen(), "the client keeps only its token");
  held.cancellation.Cancel();
  held.keeper.Stop();
  held.mirror.StopAndWait();
  held.lock.Release();
  client.Close();
}

// Another thread keeps the mutexes of the library and of OpenSSL in use.
void ForkWithHandles() {
  auto held = std::make_unique<Handles>();
  Expect(held->mirror.Wait(kWaitForever), "the mirror loads");
  std::atomic<bool> done = false;
  std::thread load([&] {
    while (!done) {
      const auto put = held->client.Put("fork/key", "value", {.cancellation = held->cancellation});
      Expect(put && Client(Settings()).Get("key") &&
                 !held->mirror.ReadAll(kWaitForever).value().empty(),
             "the parent is undisturbed: " + Outcome(put));
    }
  });
  for (int i = 0; i < 30; ++i) {
    InChild([&] {
      if (i % 2 == 0) UseInherited(*held);
      held.reset();
      Expect(Client(Settings()).Put("key", "child").has_value(), "a new client works");
    });
  }
  done = true;
  load.join();
  for (const Session& session : {held->session, held->lock.session(), held->leader.session()}) {
    Expect(held->client.Put("key", "parent", {.session = session}) && !session.lost(),
           "the parent keeps its sessions");
  }
}

std::string ReadOnLoop(Client& client, boost::asio::io_context& loop) {
  std::string outcome;
  client.AsyncGet("key", [&](const Result<GetReply>& got) { outcome = Outcome(got); });
  while (outcome.empty()) loop.run_one();
  return outcome;
}

void ForkBeforeLoopRuns() {
  boost::asio::io_context loop;
  Client client(loop, Settings());
  InChild([&] { Expect(ReadOnLoop(client, loop) == "ok", "the child is the first user"); });
}

void ForkAsDaemon() {
  boost::asio::io_context loop;
  Client client(loop, Settings());
  Expect(ReadOnLoop(client, loop) == "ok", "a read");
  loop.notify_fork(boost::asio::io_context::fork_prepare);
  InChild([&] {
    Expect(ReadOnLoop(client, loop).starts_with("CLOSED"), "the client is inherited");
    loop.notify_fork(boost::asio::io_context::fork_child);
    Expect(ReadOnLoop(client, loop) == "ok", "the child takes over");
  });
}

void ForkWithTestCluster() {
  auto cluster = std::make_unique<testing::Cluster>();
  InChild([&] { cluster.reset(); });
  Expect(Client(cluster->client_options()).Put("key", "value").has_value(), "the cluster runs");
}

}  // namespace

Scenarios ForkScenarios() {
  return {{"fork/handles", ForkWithHandles},
          {"fork/unused", ForkBeforeLoopRuns},
          {"fork/daemon", ForkAsDaemon},
          {"fork/testing", ForkWithTestCluster}};
}

}  // namespace quorate::host
