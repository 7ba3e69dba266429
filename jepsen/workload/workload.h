// A workload: what clients do, and the registry of all. The next one is one file like register.cc,
// and a line in workload.cc. Where to look:
//
//   worker.h       one client: its operations, written down
//   recorder.h     the history
//   forms/         the seed's choice of each call's form and options
//   keys.h         which keys are in use
//   registers.h    what the workloads on registers share
//   holders.h      what the lock and election workloads share
//   followers.h    long-lived watchers
//   controls.h     injected bugs of the clients
//   run.h          all clients together, at a rate, for a time
//   main.cc        quorate-workload
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "jepsen/workload/keys.h"
#include "jepsen/workload/worker.h"

namespace quorate::workload {

// Of one run: all workers share it, on one thread.
class Workload {
 public:
  virtual ~Workload() = default;

  // Before the test begins; empty: done, else why it could not be done.
  virtual awaitable<std::string> Prepare(Worker&) { co_return std::string(); }
  // Starts the clients that run in the background until the end of the test.
  virtual void Start(Run&) {}
  // The next operation of a client, or the next few that belong together.
  virtual awaitable<void> Next(Worker& worker) = 0;
  // After the last one of all: strong reads of what must be there.
  virtual awaitable<void> Conclude(Worker&) { co_return; }
  // Whether several workers may use one Client. That excludes Worker::ObserveCalls() and Forget().
  virtual bool SharesClients() const { return true; }
  // Replaces those of the seed's choices that do not suit the workload.
  virtual void Adapt(Habits&, const Settings&) const {}
  // More of the history's header.
  virtual void Describe(Operation&) const {}
};

struct Kind {
  std::string_view name;
  std::string_view model;  // as jepsen/FORMAT.md has it
  std::string_view help;
  std::unique_ptr<Workload> (*make)(const std::string& prefix);  // of all its keys
};

std::span<const Kind> Kinds();
// Null if there is none.
const Kind* KindNamed(std::string_view name);

// Strong reads of these keys by one worker.
awaitable<void> ReadAll(Worker& worker, std::vector<std::string> keys, Form form);

// Returns why it failed, or an empty string. A shared cluster is left unchanged.
awaitable<std::string> AddGlobalPrefix(Worker& worker, std::string prefix);

// A read or a `write` of one of the keys. With strong-local reads, writes are rare, because a key
// that is being written is not read locally. Each is then followed by the read most likely to miss it.
awaitable<void> ReadOrWrite(Worker& worker, Keys& keys, Form form,
                            awaitable<void> (*write)(Worker&, std::string key));

// All increments of one counter are equal, so that its sum shows how many of those with an unknown
// outcome took effect. Different amounts would need a search that may not finish.
inline std::int64_t IncrementOf(const std::string& key) {
  return 1 + key.back() % 9;
}

// One for each file.
std::unique_ptr<Workload> MakeGlobal(const std::string& prefix);
std::unique_ptr<Workload> MakeRegister(const std::string& prefix);
std::unique_ptr<Workload> MakeCas(const std::string& prefix);
std::unique_ptr<Workload> MakeMixed(const std::string& prefix);
std::unique_ptr<Workload> MakeReads(const std::string& prefix);
std::unique_ptr<Workload> MakeAppend(const std::string& prefix);
std::unique_ptr<Workload> MakeCounter(const std::string& prefix);
std::unique_ptr<Workload> MakeIdempotentCounter(const std::string& prefix);
std::unique_ptr<Workload> MakeSet(const std::string& prefix);
std::unique_ptr<Workload> MakeBank(const std::string& prefix);
std::unique_ptr<Workload> MakeLock(const std::string& prefix);
std::unique_ptr<Workload> MakeUnfencedLock(const std::string& prefix);
std::unique_ptr<Workload> MakeElection(const std::string& prefix);
std::unique_ptr<Workload> MakeExpiry(const std::string& prefix);
std::unique_ptr<Workload> MakeWatch(const std::string& prefix);
std::unique_ptr<Workload> MakeTransact(const std::string& prefix);

}  // namespace quorate::workload
