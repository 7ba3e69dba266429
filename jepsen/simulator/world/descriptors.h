// The simulated objects behind file descriptors, and the threads and epoll sets that wait for them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <variant>

#include "jepsen/simulator/world/links.h"
#include "jepsen/simulator/world/scheduler.h"

namespace quorate::whole {

struct Descriptor;
using DescriptorId = std::uint64_t;  // never 0, and never reused

// The totals of one socket.
struct Traffic {
  std::uint64_t written_bytes = 0;
  std::uint64_t acknowledged_bytes = 0;  // of the written ones
  std::uint64_t departed_bytes = 0;      // likewise
  std::uint64_t read_bytes = 0;
  std::uint32_t received_segments = 0;
  std::uint32_t data_segments = 0;  // including retransmissions
  std::uint32_t retransmissions = 0;
};

// A TCP socket. All addresses are 127.0.0.1.
struct Socket {
  enum class State : std::uint8_t { kNew, kListening, kConnecting, kConnected, kBroken };

  State state = State::kNew;
  std::uint16_t port = 0;
  std::uint16_t peer_port = 0;
  DescriptorId peer = 0;
  Route route{};
  Time user_timeout{0};  // TCP_USER_TIMEOUT
  int error = 0;         // until a call has reported it
  bool sent_fin = false;
  bool received_fin = false;
  bool resets_on_close = false;
  std::size_t low_water = 1;
  std::size_t window = 0;                 // the bytes that it may send before the peer reads
  std::size_t receive_buffer = SIZE_MAX;  // SO_RCVBUF: further unread bytes are not acknowledged
  std::size_t max_packet = SIZE_MAX;      // SO_ATTACH_FILTER: longer packets do not reach it
  Time keep_alive_idle{0};                // TCP_KEEPIDLE
  Traffic traffic{};
  SharedString received{};
  SharedVector<DescriptorId> backlog{};  // connections that await accept()
};

// An eventfd, or a timerfd that expires once.
struct Counter {
  std::uint64_t count = 0;
  Time due = kNever;
};

struct Epoll {
  SharedVector<Descriptor*> changed{};  // the members that may have events
};

// A real pipe or Unix socket in a simulated epoll set.
struct KernelPipe {
  int fd = -1;
};

struct Descriptor {
  using Object = std::variant<Socket, Counter, Epoll, KernelPipe>;
  struct Registration {
    Descriptor* epoll = nullptr;
    unsigned events = 0;
    std::uint64_t data = 0;
    bool queued = false;  // in Epoll::changed
  };

  DescriptorId id = 0;
  Process* owner = nullptr;  // null for a connection that awaits accept()
  Object object;
  bool nonblocking = false;
  SharedVector<Registration> registrations{};  // one for each epoll set that contains it
  SharedVector<Thread*> waiters{};

  template <typename Kind>
  Kind* As() {
    return std::get_if<Kind>(&object);
  }
  Socket& socket() { return std::get<Socket>(object); }
  // The current events, as poll() reports them. Only the owner may ask.
  unsigned Events();
};

class Descriptors {
 public:
  explicit Descriptors(Scheduler& scheduler) : scheduler_(scheduler) {}

  Descriptor& Add(Process* owner, Descriptor::Object object);
  void Remove(Descriptor& descriptor);
  Descriptor* Find(DescriptorId id);
  SharedMap<DescriptorId, Descriptor>& all() { return all_; }
  SharedVector<Descriptor*> OwnedBy(const Process& process);

  // The next change of the descriptor wakes the thread, if it is then blocked with this object as
  // its key. Null stands for all real pipes and child processes.
  void AddWaiter(Descriptor* descriptor, Thread& thread);
  void Notify(Descriptor& descriptor);
  void NotifyKernelWaiters();
  static void Unregister(Descriptor& descriptor, Descriptor& epoll);

  void SetTimer(Descriptor& timer, Time due);
  // Expires the timers that are due, and returns the time of the next one.
  Time FireDue();

 private:
  void WakeWaiters(SharedVector<Thread*>& waiters);

  Scheduler& scheduler_;
  DescriptorId last_id_ = 0;
  SharedMap<DescriptorId, Descriptor> all_;
  SharedSet<std::pair<Time, Descriptor*>> timers_;
  SharedVector<Descriptor*> kernel_pipes_;
  SharedVector<Thread*> kernel_waiters_;
};

}  // namespace quorate::whole
