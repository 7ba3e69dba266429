// One client of the test: it has one operation at a time, and writes down each.
#pragma once

#include <utility>
// Boost 1.74's awaitable.hpp needs std::exchange and does not include it.
#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "jepsen/workload/chance.h"
#include "jepsen/workload/forms/calls.h"
#include "jepsen/workload/forms/options.h"
#include "jepsen/workload/http/calls.h"
#include "jepsen/workload/recorder.h"
#include "jepsen/workload/settings.h"
#include "quorate/client.h"

namespace quorate::workload {

using boost::asio::awaitable;
using boost::asio::use_awaitable;

// What all workers of a run share; outlives them.
struct Run {
  boost::asio::io_context& io;
  const Settings& settings;
  Recorder& recorder;
  bool stopping = false;
  std::int64_t next_process = 0;
  Habits habits{};
  http::Ports http{io, settings};
  // The prefix of idempotency keys. A cluster may remember those of an earlier test.
  std::string id = std::to_string(std::chrono::system_clock::now().time_since_epoch().count()) + "/";
  std::uint64_t idempotency_keys = 0;

  std::string NewIdempotencyKey() { return id + std::to_string(++idempotency_keys); }
};

// Runs the work in the background. An exception ends the run.
void Spawn(Run& run, awaitable<void> work);
// Unlike Worker::Sleep(), this also waits after the run has begun to stop.
awaitable<void> Pause(Run& run, std::chrono::microseconds time);

// How a value of the store looks in the history.
enum class Form : std::uint8_t { kText, kNumber };

// Everything on the run's loop.
class Worker {
 public:
  // With a `partner`, it uses that worker's client and session.
  Worker(Run& run, int number, const Worker* partner = nullptr);

  Run& run() { return run_; }
  int number() const { return number_; }
  Chance& chance() { return chance_; }
  Variety& variety() { return variety_; }
  Client& client() { return link_->client; }
  CallForms forms() { return {client(), variety_}; }
  // The forms of the port that ChoosePort() selects.
  CallForms forms(Operation& operation) { return {client(), variety_, ChoosePort(operation)}; }
  // The key with this name under the prefix of the run.
  std::string Key(const std::string& name) const { return run_.settings.prefix + name; }

  // Reports the end of each call that the library makes for this worker. An empty function stops.
  void ObserveCalls(std::function<void(const CallEvent&)> each) { on_call_ = std::move(each); }

  // An operation, from beginning to end.

  // `key` empty: the whole model.
  Operation Begin(const char* function, const std::string& key);
  void Succeed(Operation operation, const Certificate& certificate);
  // For results that the library reports without a certificate.
  void Succeed(Operation operation);
  // The same, for a result that reflects the log up to `index`.
  void SucceedAt(Operation operation, std::uint64_t index);
  // A write's answer, with its revision; what else it answered is in the operation already.
  void Succeed(Operation operation, const WriteReply& reply);
  // `fail` or `info`, by the error's class.
  void Fail(Operation operation, const Error& error);
  // For what the workload itself, or its transaction, found: certainly not executed.
  void Refuse(Operation operation, const char* code, const std::string& detail);

  // Reads and writes, as the settings and chance will have them.

  // Level, node and what to do if it cannot be met; the operation says so.
  // `strong`, which may also be kStrongLocal, replaces the levels of the settings.
  ReadOptions ChooseRead(Operation& operation, std::optional<Level> strong = {});
  // A whole read of one key. With kStrong, it is not pinned to a node either.
  awaitable<void> Read(std::string key, Form form, std::optional<Level> strong = {});
  // Half of the workers write in a session; the operation says which command it is. Some writes are
  // impatient: they give up early, or ask only one node.
  awaitable<WriteOptions> ChooseWrite(Operation& operation);

  // After ChooseRead() or ChooseWrite(), this sometimes pins the operation to a node's HTTP port.
  std::optional<http::Calls> ChoosePort(Operation& operation);

  // Sessions and time.

  // The client's session, opened if need be; false: it cannot be opened now.
  awaitable<Session> OpenSession(std::chrono::milliseconds ttl);
  // Numbers the command within the session.
  void NameCommand(Operation& operation, const Session& session);
  // As if the client's process had stopped, or been cut off: connections and session are left
  // alone, and what follows is by a client that remembers only the nodes' addresses.
  awaitable<void> Forget();
  // Returns early when the run ends.
  awaitable<void> Sleep(std::chrono::microseconds time);
  void Wake() { timer_.cancel(); }

 private:
  // A client and its session, which several workers may share.
  struct Link {
    Link(boost::asio::io_context& io, const Options& options, bool should_race)
        : client(io, options), session_guarantees(options.session_guarantees), races(should_race) {}

    Client client;
    const bool session_guarantees;
    const bool races;
    bool has_read = false;
    Session session;
    std::uint64_t next_seq = 1;
  };

  std::shared_ptr<Link> Connect(std::vector<std::string> endpoints);
  awaitable<Session> OpenSessionWith(SessionOptions options);
  // The timeout of the settings, which is also the client's default.
  std::chrono::milliseconds ChooseTimeout();
  // Whether the checker may time the read.
  bool RacesPromptly(const ReadOptions& options, const CallForms& chosen) const;
  // An impatient attempt may come first. Its late reply must not disturb the next one.
  awaitable<Result<GetReply>> Get(std::string key, ReadOptions options, CallForms chosen);

  Run& run_;
  const int number_;
  Chance chance_;
  Variety variety_;
  const bool writes_in_session_;
  std::int64_t process_;
  std::uint64_t last_node_ = 0;  // that answered
  std::function<void(const CallEvent&)> on_call_;
  std::shared_ptr<Link> link_;
  boost::asio::steady_timer timer_;
};

// The options of an Update() or a Transact(), from those that ChooseWrite() gave the operation.
template <typename LoopOptions>
LoopOptions ForAllAttempts(const Run& run, const Operation& operation, const WriteOptions& write) {
  LoopOptions options;
  options.timeout = operation.contains("impatient") ? write.timeout : 3 * run.settings.timeout;
  options.session = write.session;
  options.cancellation = write.cancellation;
  options.traceparent = write.traceparent;
  return options;
}

// Whether a write may take effect, given that no earlier call had its idempotency key.
inline bool FirstCallMayApply(const Error& error) {
  return error.maybe_applied() && !error.earlier_call_unknown;
}

}  // namespace quorate::workload
