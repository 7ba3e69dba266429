// Limits the calls that a port has in flight to the cluster, and lets its connections take turns.
//
// A call has a weight in bytes, which stands for its request and its expected reply.
// Calls that do not fit wait here, and start by weighted fair queuing. A light call thus overtakes
// the heavy calls of other connections, and then waits behind a bounded amount of their work.
#pragma once

#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

#include "src/gateway/message/connection_usage.h"

namespace quorate::gateway {

// Used only on the thread that runs `loop`.
class CallWindow : public std::enable_shared_from_this<CallWindow> {
 public:
  using Clock = std::chrono::steady_clock;

  // The last call that starts may exceed the first two.
  struct Limits {
    std::size_t total = 0;
    std::size_t per_connection = 0;
    std::size_t min_weight = 0;
    std::size_t reserve = 0;  // beyond `total`, for the users and connections that hold little
  };
  struct Demand {
    std::size_t weight = 0;
    bool returns_values = false;  // the connection's expected reply adds to the weight
    // If not 0, a hash of what a read asks for. If its last reply was small, it goes first, even
    // from a new connection.
    std::size_t subject = 0;
    bool writes = false;
    // Only a few such writes run until the connection's first result shows what to expect.
    bool starts_slowly = false;
  };

  // The place of one running call. It may outlive the queue.
  class Turn {
   public:
    Turn() = default;
    Turn(Turn&&) = default;
    Turn& operator=(Turn&& other) noexcept;
    ~Turn() { End(); }

    void End();
    // Also tells the queue what to expect of the connection's next calls.
    void EndWithReply(std::size_t bytes);

   private:
    friend class CallWindow;

    struct Place {
      std::size_t weight = 0;
      std::uint64_t queue_epoch = 0;
      std::uint64_t flow_epoch = 0;
      Demand demand{};
      std::string user{};  // under which it counts in `running_by_user_`
    };

    std::weak_ptr<CallWindow> queue_;
    std::shared_ptr<ConnectionUsage> usage_;  // null after End()
    Place place_;
  };
  // The argument is empty if the call has waited too long.
  using Start = std::function<void(std::optional<Turn>)>;

  CallWindow(boost::asio::io_context& loop, const Limits& limits)
      : loop_(loop), limits_(limits), timer_(loop) {}

  static std::size_t ExpectedReply(const ConnectionUsage& usage, const Demand& demand);

  // Returns nullopt if the call must Wait().
  std::optional<Turn> TryStart(const Sender& sender, const Demand& demand);
  // `start` is called later, unless the queue is destroyed first.
  void Wait(const Sender& sender, const Demand& demand, Clock::time_point expires, Start start);

  // Ends expired waits, and stops counting calls that are stuck. Without a quorum, those would
  // block the reads that need none. The queue calls this four times a second while calls wait.
  void Tick(Clock::time_point now);

 private:
  struct Waiter {
    Demand demand;
    Clock::time_point expires;
    Start start;
  };
  struct Running {
    std::size_t weight = 0;
    std::uint64_t epoch = 0;  // turns of earlier epochs do not count
    bool progressed = false;  // a call has started or ended since the last Tick()
  };
  // The calls of one connection.
  struct Flow {
    std::shared_ptr<ConnectionUsage> usage;
    Running running{};
    std::list<Waiter> waiting{};
    std::uint64_t finish_time = 0;  // virtual, of the last call that became ready
    bool ready = false;             // it is in `ready_`
    std::string user{};             // under which it counts in `ready_by_user_`
  };

  // Bounds the memory for the sizes of earlier replies. A forgotten read only loses its priority.
  static constexpr std::size_t kRememberedSubjects = 1'024;

  Flow& FlowOf(const Sender& sender);
  std::size_t WeightOf(const Flow& flow, const Demand& demand) const;
  std::size_t LikelyWeightOf(const Flow& flow, const Demand& demand) const;
  void RecordReply(std::size_t subject, std::size_t bytes);
  bool MayRun(const Flow& flow, const Demand& demand) const;
  bool MayUseReserve(const Flow& flow) const;
  Turn Run(Flow& flow, const Demand& demand);
  void Release(const ConnectionUsage* usage, const Turn::Place& place);
  void Update(Flow& flow);
  Flow& TakeFirstReady();
  void StartSoon();
  void StartWaiting();
  std::size_t ServeFlow(Flow& flow);
  void ForgetIfStuck(Running& running);
  void ScheduleTick();

  boost::asio::io_context& loop_;
  const Limits limits_;
  Running running_;
  std::uint64_t last_epoch_ = 0;
  std::unordered_map<const ConnectionUsage*, Flow> flows_;  // with running or waiting calls
  // The flows whose first call waits only for the total limit, by virtual finish time.
  std::multimap<std::uint64_t, Flow*> ready_;
  std::map<std::string, std::size_t> ready_by_user_;
  std::map<std::string, std::size_t> running_by_user_;  // weights, if there is a reserve
  std::uint64_t virtual_time_ = 0;  // the weight that each ready flow would have received so far
  std::array<std::size_t, kRememberedSubjects> small_subjects_{};  // each at its own remainder
  bool start_posted_ = false;
  boost::asio::steady_timer timer_;
  bool tick_scheduled_ = false;
};

}  // namespace quorate::gateway
