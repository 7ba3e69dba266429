// A relay that loses chosen requests of locks and sessions, or the replies to them.
#pragma once

#include <netinet/in.h>

#include <cstddef>
#include <cstdint>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/common/mutex.h"
#include "client/common/portability.h"
#include "client/proto/frame.h"
#include "client/proto/wire.pb.h"
#include "client/recipes/lock_keys.h"
#include "client/testing/relay/relay.h"

namespace quorate::lock_tests {

enum class Step : std::uint8_t {
  kAcquisition,
  kJoin,
  kDeparture,  // deletes a waiter's keys
  kRelease,
  kKeepAlive,  // of a session or a lease
  kRead,       // a get or a watch, through which a holder notices a change of its key
  kOther,
};

enum class Part : std::uint8_t { kRequest, kReply };

class LockFaults {
 public:
  explicit LockFaults(std::string node)
      : relay_(std::move(node), [this](Link& link) { Serve(link); }) {
    relay_.Open();
  }

  const std::string& address() const { return relay_.address(); }
  const std::string& node() const { return relay_.target(); }

  // Drops that part of each such step until Heal(). The connection stays open, so calls time out.
  void Lose(Step step, Part part) { Arm(step, {.part = part}); }
  // The connection breaks in place of that part of the next such step.
  void BreakAt(Step step, Part part) { Arm(step, {.part = part, .breaks = true}); }
  void Heal() {
    const MutexLock lock(mutex_);
    for (auto& [step, state] : steps_) state.part.reset();
  }

  // These two count from the latest Lose() or BreakAt() of the step.
  int losses(Step step) {
    const MutexLock lock(mutex_);
    return steps_[step].losses;
  }
  int replies(Step step) {
    const MutexLock lock(mutex_);
    return steps_[step].replies;
  }

  // Sends the lost writes to the node after all. Returns whether it has answered each of them.
  bool DeliverLostWrites() {
    std::vector<std::string> requests;
    {
      const MutexLock lock(mutex_);
      requests = std::exchange(lost_writes_, {});
      requests.insert(requests.begin(), hello_);
    }
    Socket socket(portability::OpenSocket(AF_INET));
    if (!socket.Connect(node())) return false;
    for (const std::string& request : requests) {
      std::string input;
      wire::Frame reply;
      if (!socket.Send(request) || !ReceiveFrame(socket, input, reply)) return false;
    }
    return true;
  }

 private:
  using Link = testing::internal::Link;
  using Socket = testing::internal::Socket;

  struct State {
    std::optional<Part> part{};  // absent: nothing is lost
    bool breaks = false;
    int losses = 0;
    int replies = 0;
  };
  struct Sent {
    Step step = Step::kOther;
    bool loses_reply = false;
    bool breaks = false;
  };
  using SentById = std::map<std::uint64_t, Sent>;

  static Step StepOf(const wire::Frame& request) {
    using Type = wire::FrameType;
    using Kind = internal::LockKey::Kind;
    if (request.type == Type::kGet || request.type == Type::kWatch) return Step::kRead;
    wire::Command command;
    if (request.type != Type::kWrite || !command.ParseFromString(std::string(request.body))) {
      return Step::kOther;
    }
    if (command.has_keep_session() || command.has_keep_lease()) return Step::kKeepAlive;
    if (command.range_transaction().then().empty()) return Step::kOther;
    const wire::RangeOperation& first = command.range_transaction().then(0);
    if (!first.has_put() && !first.has_delete_()) return Step::kOther;
    const bool puts = first.has_put();
    const Kind kind =
        internal::ParseLockKey(puts ? first.put().key() : first.delete_().range().first()).kind;
    if (kind == Kind::kLock) return puts ? Step::kAcquisition : Step::kRelease;
    if (kind == Kind::kWaiter) return puts ? Step::kJoin : Step::kDeparture;
    return Step::kOther;
  }

  // `frame` refers to the front of `input`. Returns false when the connection ends.
  static bool ReceiveFrame(const Socket& from, std::string& input, wire::Frame& frame) {
    std::size_t size = 0;
    while (ParseFrame(input, wire::kMaxClientFrameBytes, frame, size) !=
           wire::FrameStatus::kComplete) {
      if (!from.Receive(input)) return false;
    }
    return true;
  }

  template <typename Filter>
  static void CopyFrames(Link& link, const Socket& from, Socket& to, const Filter& passes) {
    std::string input;
    for (wire::Frame frame; ReceiveFrame(from, input, frame); input.erase(0, frame.total_bytes)) {
      if (passes(frame)) to.Send(input.substr(0, frame.total_bytes));
    }
    link.Break();
  }

  // The copy has no flags, so that it belongs to no run of writes.
  static std::string CopyOf(const wire::Frame& request) {
    std::string copy;
    AppendFrame(copy, request.type, /*flags=*/0, request.request_id, request.header, request.body);
    return copy;
  }

  void Arm(Step step, const State& state) {
    const MutexLock lock(mutex_);
    steps_[step] = state;
  }

  bool PassesRequest(Link& link, SentById& sent, const wire::Frame& request) {
    const Step step = StepOf(request);
    const MutexLock lock(mutex_);
    if (request.type == wire::FrameType::kHello) hello_ = CopyOf(request);
    State& state = steps_[step];
    const std::optional<Part> lost = state.breaks ? std::exchange(state.part, {}) : state.part;
    sent[request.request_id] = {step, lost == Part::kReply, state.breaks};
    if (lost != Part::kRequest) return true;
    if (request.type == wire::FrameType::kWrite) lost_writes_.push_back(CopyOf(request));
    ++state.losses;
    if (state.breaks) link.Break();
    return false;
  }

  bool PassesReply(Link& link, SentById& sent, const wire::Frame& reply) {
    const MutexLock lock(mutex_);
    const Sent& request = sent[reply.request_id];
    State& state = steps_[request.step];
    ++(request.loses_reply ? state.losses : state.replies);
    if (request.loses_reply && request.breaks) link.Break();
    return !request.loses_reply;
  }

  void Serve(Link& link) {
    Socket* const socket = link.Dial();
    if (socket == nullptr) return;
    SentById sent;
    const auto replying = std::async(std::launch::async, [&] {
      CopyFrames(link, *socket, link.client(),
                 [&](const wire::Frame& reply) { return PassesReply(link, sent, reply); });
    });
    CopyFrames(link, link.client(), *socket,
               [&](const wire::Frame& request) { return PassesRequest(link, sent, request); });
  }

  Mutex mutex_;  // also guards each SentById
  std::map<Step, State> steps_ QUORATE_GUARDED_BY(mutex_);
  std::string hello_ QUORATE_GUARDED_BY(mutex_);
  std::vector<std::string> lost_writes_ QUORATE_GUARDED_BY(mutex_);
  testing::internal::Relay relay_;
};

}  // namespace quorate::lock_tests
