// Creates, uses, cancels and destroys all handles of the C++ library from several threads.
//
//   handle-stress [FIRST_SEED [SEEDS]]
//
// Each seed runs with the client's own thread, and with an io_context on four threads. It fixes
// each worker's choices, but not their interleaving. QUORATED_BINARY selects the server.
#include <array>
#include <atomic>
#include <boost/asio/executor_work_guard.hpp>
#include <chrono>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <memory>
#include <mutex>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "quorate/client.h"
#include "quorate/testing.h"

namespace quorate::handle_stress {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

constexpr int kThreads = 4;
constexpr int kSteps = 150;  // of each worker
// Few slots and keys make the workers meet each other's handles.
constexpr std::size_t kSlots = 24;
constexpr unsigned kKeys = 6;

std::atomic<int> callbacks = 0;
std::atomic<int> outstanding = 0;

void Check(bool holds, const char* failure) {
  if (holds) return;
  std::cerr << "FAILED: " << failure << '\n';
  std::abort();
}

// Stands for the captures of a callback.
class Captures {
 public:
  auto Callback() const {
    return [gone = gone_](const auto&...) {
      ++callbacks;
      std::this_thread::sleep_for(50us);
      Check(!*gone, "a callback ran after its handle had ended");
      return true;
    };
  }
  // A destructor's wait ends after a second, which a starved machine can reach.
  void FreeAfter(const std::function<void()>& end) const {
    const auto start = std::chrono::steady_clock::now();
    end();
    if (std::chrono::steady_clock::now() - start < 1s) *gone_ = true;
  }

 private:
  // Not atomic, so that ThreadSanitizer checks the order of the callback and the handle's end.
  std::shared_ptr<bool> gone_ = std::make_shared<bool>(false);
};

auto Completion() {
  ++outstanding;
  return [](const auto& /*result*/) { --outstanding; };
}

// A handle of any type. One thread at a time owns it.
struct Held {
  Captures captures{};
  std::shared_ptr<void> handle{};
  std::function<void()> use = [] {};
  std::function<void()> stop = [] {};

  void Destroy() {
    captures.FreeAfter([this] { handle.reset(); });
  }
};

template <typename Handle, typename Use, typename Stop>
Held Hold(const Captures& captures, Result<Handle> made, const Use& use, const Stop& stop) {
  if (!made) return {};
  const auto owner = std::make_shared<Handle>(*std::move(made));
  return {captures, owner, [use, handle = owner.get()] { std::invoke(use, *handle); },
          [stop, handle = owner.get()] { std::invoke(stop, *handle); }};
}

class Round {
 public:
  // With a null `loop`, clients have their own threads.
  Round(Options options, boost::asio::io_context* loop, unsigned seed)
      : options_(std::move(options)), loop_(loop), seed_(seed) {}

  void Run() {
    client_ = NewClient(of_client_);
    {
      std::array<std::jthread, kThreads> workers;
      unsigned seed = seed_ * kThreads;
      for (std::jthread& worker : workers) worker = std::jthread(&Round::Work, this, seed++);
    }
    {
      const std::jthread closer([this] { of_client_.FreeAfter([this] { client_.reset(); }); });
      for (std::size_t slot = 0; slot < kSlots; ++slot) Exchange(slot, {}).Destroy();
    }
    const auto deadline = std::chrono::steady_clock::now() + 60s;
    while (outstanding != 0) {
      Check(std::chrono::steady_clock::now() < deadline, "a completion is missing or repeated");
      std::this_thread::sleep_for(1ms);
    }
  }

 private:
  void Work(unsigned seed) {
    constexpr std::array kMakers = {&Round::MakeMirror, &Round::MakeKeeper, &Round::MakeSession,
                                    &Round::MakeLock,   &Round::MakeLeader, &Round::MakeSnapshot,
                                    &Round::MakeCalls,  &Round::MakeClient};
    std::mt19937 random(seed);
    for (int step = 0; step < kSteps; ++step) {
      const std::string key = prefix_ + std::to_string(random() % kKeys);
      Held made = (this->*kMakers[random() % kMakers.size()])(key);
      if (random() % 2 == 0) made.use();
      Held old = Exchange(random() % kSlots, std::move(made));
      client_->AsyncPut(prefix_, "change", Completion());
      client_->AsyncDelete(key, Completion());
      old.use();
      std::this_thread::sleep_for(std::chrono::microseconds(random() % 2000));
      if (random() % 3 == 0) old.stop();
      random() % 4 == 0 ? DestroyInHandler(std::move(old)) : old.Destroy();
    }
  }

  Held Exchange(std::size_t slot, Held held) {
    const std::lock_guard lock(mutex_);
    return std::exchange(slots_[slot], std::move(held));
  }

  // That destructor does not wait, so the captures stay.
  void DestroyInHandler(Held held) {
    client_->AsyncGet(prefix_, [handle = std::move(held.handle),
                                done = Completion()](const Result<GetReply>& got) mutable {
      handle.reset();
      done(got);
    });
  }

  std::unique_ptr<Client> NewClient(const Captures& captures) const {
    Options options = options_;
    options.observer.on_call = captures.Callback();
    options.observer.on_log = captures.Callback();
    options.is_cluster = captures.Callback();
    return loop_ != nullptr ? std::make_unique<Client>(*loop_, options)
                            : std::make_unique<Client>(options);
  }

  Held MakeMirror(const std::string& /*key*/) {
    const Captures captures;
    Mirror mirror = client_->Mirror(range_, {.on_change = captures.Callback()});
    client_->AsyncWaitFor(mirror, {.index = UINT32_MAX}, kWaitForever, Completion());
    const auto read = [](const Mirror& held) { static_cast<void>(held.ReadAll(kWaitForever)); };
    return Hold<Mirror>(captures, std::move(mirror), read, &Mirror::StopAndWait);
  }

  Held MakeKeeper(const std::string& /*key*/) {
    const Captures captures;
    const auto lease = client_->GrantLease(1s);
    if (!lease) return {};
    const auto revoke = [this](LeaseKeeper& keeper) {
      client_->AsyncRevokeLease(keeper.id(), Completion());
    };
    return Hold(captures, client_->KeepLeaseAlive(lease->id, {.on_lost = captures.Callback()}),
                revoke, &LeaseKeeper::Stop);
  }

  // The write finds that the session has ended, which runs on_lost.
  void Lose(const Session& session) {
    client_->AsyncRevokeSessions({.ids = {session.id()}}, Completion());
    client_->AsyncPut(prefix_, "in session", {.session = session}, Completion());
  }

  Held MakeSession(const std::string& /*key*/) {
    const Captures captures;
    return Hold(
        captures, client_->OpenSession({.on_lost = captures.Callback()}),
        [this](Session& session) { Lose(session); },
        [this](Session& session) { static_cast<void>(client_->CloseSession(session)); });
  }

  Held MakeLock(const std::string& key) {
    const Captures captures;
    return Hold(
        captures, client_->AcquireLock(key, {.wait = 0s, .on_lost = captures.Callback()}),
        [this](Lock& lock) { Lose(lock.session()); }, &Lock::StopAndWait);
  }

  Held MakeLeader(const std::string& key) {
    const Captures captures;
    const auto proclaim = [this](ElectedLeader& leader) {
      client_->AsyncProclaim(leader, "new", Completion());
    };
    return Hold(captures,
                Election(*client_, key).Campaign("v", {.wait = 0s, .on_lost = captures.Callback()}),
                proclaim, &ElectedLeader::Resign);
  }

  Held MakeSnapshot(const std::string& key) {
    const auto read = [key](SnapshotReader& reader) { static_cast<void>(reader.Get(key)); };
    return Hold({}, client_->Snapshot(kStrong), read, read);
  }

  void StartCalls(Client& client, const std::string& key, const Captures& captures,
                  const Cancellation& stop) const {
    const auto callback = captures.Callback();
    const auto update = [callback](const auto& /*old*/) { return callback(), "updated"; };
    const auto transact = [callback](Txn& /*txn*/) { callback(); };
    client.AsyncWatch(range_, callback, {.cancellation = stop}, Completion());
    client.AsyncObserve(key, callback, WatchOptions{.cancellation = stop}, Completion());
    client.AsyncForEach(range_, callback, {.cancellation = stop}, Completion());
    client.AsyncAcquireLock(key, {.ttl = 1s, .cancellation = stop, .on_wait = callback},
                            Completion());
    client.AsyncUpdate(prefix_, update, {.cancellation = stop}, Completion());
    client.AsyncTransact(transact, {.cancellation = stop}, Completion());
  }

  Held MakeCalls(const std::string& key) {
    const Cancellation stop = Cancellation::Make();
    StartCalls(*client_, key, of_client_, stop);
    return Hold<Cancellation>({}, stop, &Cancellation::Cancel, &Cancellation::Cancel);
  }

  Held MakeClient(const std::string& key) {
    const Captures captures;
    return Hold<std::unique_ptr<Client>>(
        captures, NewClient(captures),
        [this, key, captures](auto& client) { StartCalls(*client, key, captures, {}); },
        [](auto& client) { client->Close(); });
  }

  const Options options_;
  boost::asio::io_context* const loop_;
  const unsigned seed_;
  const std::string prefix_ = std::to_string(seed_) + (loop_ != nullptr ? "/pool/" : "/own/");
  const Range range_ = Range::Prefix(prefix_);
  const Captures of_client_{};
  std::unique_ptr<Client> client_;
  std::mutex mutex_;
  std::array<Held, kSlots> slots_;
};

void RunSeed(const Options& options, unsigned seed) {
  std::cout << "seed " << seed << ": " << std::flush;
  Round(options, nullptr, seed).Run();
  boost::asio::io_context loop;
  std::array<std::jthread, kThreads> pool;
  const auto work = boost::asio::make_work_guard(loop);
  for (std::jthread& thread : pool) thread = std::jthread([&loop] { loop.run(); });
  Round(options, &loop, seed).Run();
  Check(callbacks > kSteps, "too few callbacks ran");
  std::cout << callbacks.exchange(0) << " callbacks\n";
}

}  // namespace
}  // namespace quorate::handle_stress

int main(int argc, char** argv) {
  try {
    const int first = argc > 1 ? std::stoi(argv[1]) : 1;
    const int seeds = argc > 2 ? std::stoi(argv[2]) : 2;
    const quorate::testing::Cluster cluster;
    for (int seed = first; seed < first + seeds; ++seed) {
      quorate::handle_stress::RunSeed(cluster.client_options(), static_cast<unsigned>(seed));
    }
  } catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 2;
  }
}
