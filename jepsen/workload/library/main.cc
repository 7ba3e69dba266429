// quorate-library: the application of the workload `library`. It reads its settings as one line of
// JSON from stdin, and prints journal entries. When stdin ends, it prints all versions of its keys.
#include <array>
#include <csignal>
#include <cstdlib>
#include <exception>
#include <future>
#include <iostream>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/workload/library/keys.h"
#include "jepsen/workload/library/roles.h"

namespace quorate::library {
namespace {

constexpr int kExitFailed = 70;

struct RoleKind {
  const char* name;
  void (*round)(const Actor&);
  std::uint64_t threads;  // They alternate between the sites.
  int pause_ms;           // at most, between two rounds
};

constexpr std::array<RoleKind, 25> kRoles = {{
    {"a write", WriteOnce, 2, 200},
    {"a session's write", WriteInSession, 2, 200},
    {"a pipeline of writes", WritePipeline, 2, 600},
    {"a delete in steps", RefillBehindSteps, 1, 5000},
    {"a long write", WriteBallast, 2, 1500},
    {"a burst of writes", WriteTail, 2, 3000},
    {"a closing client", WriteAndClose, 1, 2000},
    {"Update or Transact", UpdateOrTransact, 6, 400},
    {"a transaction with repeated writes", WriteKeysRepeatedly, 2, 600},
    {"a transaction beside a touch", TransactBesideTouch, 1, 600},
    {"a key without history", UseKeyWithoutHistory, 1, 400},
    {"a get", ReadKeys, 4, 150},
    {"a scan", ScanRange, 6, 200},
    {"a watch", WatchData, 2, 200},
    {"a watch of large writes", WatchLargeWrites, 1, 0},
    {"a mirror", MirrorData, 2, 100},
    {"a lock's holder or waiter", HoldContendedLock, 4, 400},
    {"a lock without rivals", HoldFreeLock, 2, 200},
    {"a leader or candidate", HoldLeadership, 2, 400},
    {"a session", HoldSession, 4, 200},
    {"a lease keeper", HoldLease, 4, 200},
    {"an election's observer", ObserveLeaders, 2, 200},
    {"a session that locks share", HoldSharedSession, 2, 200},
    {"the waiter of a released lock", AwaitHandovers, 4, 0},
    {"the waiter of a released lock in a shared session", AwaitHandoversInSession, 4, 0},
}};

using Threads = std::vector<std::pair<const char*, std::future<void>>>;

void Play(Context& context, const RoleKind& role, std::uint64_t site, std::uint64_t seed) {
  Chance chance(seed);
  do {
    const Actor actor{context, chance, site + kSites * chance.Below(kClientsPerSite)};
    role.round(actor);
    actor.PauseUpTo(milliseconds(role.pause_ms));
  } while (!context.stopping());
}

Threads StartRoles(Context& context) {
  // From here on, each client's token is above the history's floor.
  for (std::uint64_t number = 0; number < kSites * kClientsPerSite; ++number) {
    Await([&] { return context.client(number).Get(kLock).has_value(); });
  }
  Chance seeds(context.Number("seed"));
  Threads threads;
  for (const RoleKind& role : kRoles) {
    for (std::uint64_t i = 0; i < role.threads; ++i) {
      threads.emplace_back(role.name, std::async(std::launch::async, Play, std::ref(context), role,
                                                 threads.size() % kSites, seeds.Below(1U << 30)));
    }
  }
  return threads;
}

// Records the roles that do not end, and the keys that outlive their holders.
void RecordEnd(const Context& context, Client& client, Threads& threads) {
  using std::chrono::steady_clock;
  const auto deadline = steady_clock::now() + milliseconds(context.Number("patience_ms"));
  Json end = {{"call", "The library"}, {"stuck", Json::array()}};
  for (auto& [name, thread] : threads) {
    const bool ended = thread.wait_until(deadline) == std::future_status::ready;
    ended ? thread.get() : end["stuck"].push_back(name);
  }
  Await([&] {
    const auto held = client.ScanAll(Range::Prefix(kHeld));
    if (held) end["held"] = Describe(held->items);
    return held && (held->items.empty() || steady_clock::now() > deadline);
  });
  context.Record("end", std::move(end));
}

// Unlike a watch or a scan, this call depends on none of the recipes under test.
void RecordVersions(const Context& context, Client& client, const std::string& key) {
  VersionQuery query{.key = key};
  Json versions = Json::array();
  Await([&] {
    const auto page = client.ListVersions(query, {.level = AtLeast(context.Latest())});
    if (!page) return false;
    for (const KeyVersion& one : page->versions) {
      versions.push_back(
          Json::array({one.revision, one.deleted ? Json() : Json(Abbreviated(one.value))}));
      query.after = one.revision;
    }
    return !page->more;
  });
  context.Record("versions", {{"key", key}, {"versions", std::move(versions)}});
}

[[noreturn]] void RunAndExit(Context& context) {
  Threads threads = StartRoles(context);
  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
  context.Stop();
  Client client(context.OptionsOf(0));
  RecordEnd(context, client, threads);
  for (const std::string& key : context.tracked()) RecordVersions(context, client, key);
  std::_Exit(0);  // A stuck thread cannot be joined.
}

}  // namespace
}  // namespace quorate::library

int main() {
  std::signal(SIGPIPE, SIG_IGN);
  try {
    std::string line;
    std::getline(std::cin, line);
    quorate::library::Context context(nlohmann::json::parse(line));
    quorate::library::RunAndExit(context);
  } catch (const std::exception& error) {
    std::cerr << "quorate-library: " << error.what() << '\n';
    return quorate::library::kExitFailed;
  }
}
