// What a request to the HTTP or etcd port needs before its work: a turn in its lane, and memory.
//
// One reservation pays first for the copies of the request, and then for the reply, with which it
// travels to the socket. The size of a reply is a guess at first. A read whose result is larger
// drops it, and a write is rejected by the cluster before it changes anything. Either then waits
// for the known size, and is repeated. A request never waits for memory in a lane that others need.
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "src/gateway/message/message.h"
#include "src/gateway/sharing/lanes.h"
#include "src/memory/acquire.h"

namespace quorate::gateway {

// Charges the copies of a request that its port has admitted. Those of a short one always fit.
[[nodiscard]] bool TryChargeRequest(memory::Charge& charge, std::size_t bytes);

// Makes a request wait, rejects it and repeats it. Each port derives a class that supplies its
// deadline and its errors. A permit has one wait at a time, and may be moved only before the first.
class Permit {
 public:
  using Clock = CallWindow::Clock;
  enum class Rejection : std::uint8_t { kNoRequestMemory, kNoReplyMemory, kNoTurn };
  // Runs the request after a wait. It must keep the permit and its request alive.
  using Next = std::function<void()>;

  // The memory that a port charges for any request includes a reply of this size.
  static constexpr std::size_t kIncludedBytes = 2 << 10;
  // The size to reserve for a result that is produced again, and may have grown meanwhile.
  static std::size_t WithMargin(std::size_t bytes) { return bytes + bytes / 8; }

  Permit(boost::asio::io_context& loop, const HttpRequest& request)
      : loop_(loop), request_(request), memory_(request.account) {}
  Permit(Permit&&) = default;
  virtual ~Permit() = default;

  // Returns true if the request may run now. Otherwise it is rejected, or it waits. `make_next`
  // returns the Next for that wait, so a request that does not wait allocates nothing. A request
  // that is never admitted has no lane.
  template <typename MakeNext>
  [[nodiscard]] bool Admit(const Lanes& lanes, const CallPlan& plan, MakeNext make_next) {
    if (!SetPlan(lanes, plan)) {
      Reject(Rejection::kNoRequestMemory);
      return false;
    }
    if (TryStart()) return true;
    Wait(make_next());
    return false;
  }
  // Gives up the turn, and waits for a reservation of `bytes` and for another turn.
  void Repeat(std::size_t bytes, Next next);
  // Gives up the memory for the reply, and waits for a separate charge. `done` must keep the
  // permit and its request alive.
  void Acquire(memory::Need need, memory::Acquired done);
  // The caller has left. No handler is called any more.
  void Cancel();
  bool is_waiting() const { return wait_total_ != nullptr; }
  // When a wait for a turn or for memory ends, if it begins now.
  virtual Clock::time_point WaitDeadline() const = 0;

  // Returns true if the reservation covers a reply of this size, or could grow to it.
  [[nodiscard]] bool TryReserve(std::size_t bytes) {
    return bytes <= reserved_bytes() || memory_.TryReserve(bytes);
  }
  std::size_t reserved_bytes() const { return memory_.bytes() + kIncludedBytes; }
  // The reservation for a write's result of this size, in the worst case of its encoding.
  std::size_t MemoryForResult(std::size_t bytes) const;
  memory::Charge& reservation() { return memory_; }
  memory::Charge TakeReservation() { return memory_.Split(memory_.bytes()); }

  // For a request that has ended, or that goes on to wait for something else.
  void LeaveLane() { turn_.End(); }
  // Also tells the lane what to expect of the connection's next requests.
  void LeaveLane(std::size_t reply_bytes) { turn_.EndWithReply(reply_bytes); }

  const CallPlan& plan() const { return plan_; }
  // If set, a strong read must read this state or a later one, at the node that it names.
  const ReadConfirmer::Proof& confirmed() const { return confirmed_; }

 private:
  // Ends the request with an error. It has had no effect.
  virtual void Reject(Rejection rejection) = 0;
  // Ends the request and returns true if its caller has left.
  virtual bool EndIfAbandoned() = 0;

  bool SetPlan(const Lanes& lanes, const CallPlan& plan);
  bool TryStart();
  bool Enter(Admission admission);
  bool ReserveExpectedReply();
  void ReserveSpareMemory();
  void Wait(Next next);
  void WaitForTurn(Clock::time_point expires, Next next);
  void WaitForMemory(Clock::time_point expires, Next next);
  void StartOrWait(Clock::time_point expires, Next next);
  void Resume(const Next& next);
  std::size_t KeptBytes() const;
  void BeginWait(Clock::duration& total);
  void EndWait();

  boost::asio::io_context& loop_;
  const HttpRequest& request_;
  const Lanes* lanes_ = nullptr;
  CallPlan plan_;
  CallWindow::Turn turn_;
  ReadConfirmer::Proof confirmed_;
  memory::Charge memory_;
  std::size_t needed_bytes_ = 0;  // if not 0, the next attempt needs a reservation of this size
  memory::Ticket ticket_;
  Clock::duration* wait_total_ = nullptr;  // during a wait: its field in HttpRequest::waits
  Clock::time_point wait_began_;
  bool cancelled_ = false;
};

}  // namespace quorate::gateway
