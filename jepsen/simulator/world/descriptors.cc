#include "jepsen/simulator/world/descriptors.h"

#include <poll.h>

#include <algorithm>

namespace quorate::whole {
namespace {

unsigned SocketEvents(const Socket& socket) {
  switch (socket.state) {
    case Socket::State::kNew:
      return POLLOUT | POLLHUP;
    case Socket::State::kListening:
      return socket.backlog.empty() ? 0 : POLLIN;
    case Socket::State::kConnecting:
      return 0;
    case Socket::State::kBroken:
      return POLLIN | POLLOUT | POLLHUP | POLLRDHUP | (socket.error != 0 ? POLLERR : 0);
    case Socket::State::kConnected:
      break;
  }
  unsigned events = socket.received.size() < socket.low_water ? 0 : POLLIN;
  if (socket.window > 0 || socket.sent_fin) events |= POLLOUT;
  if (socket.received_fin) events |= POLLIN | POLLRDHUP | (socket.sent_fin ? POLLHUP : 0);
  return events;
}

}  // namespace

unsigned Descriptor::Events() {
  if (const auto* tcp = As<Socket>()) return SocketEvents(*tcp);
  if (const auto* counter = As<Counter>()) return POLLOUT | (counter->count > 0 ? POLLIN : 0);
  if (const auto* pipe = As<KernelPipe>()) return KernelEvents(pipe->fd, POLLIN | POLLOUT);
  return std::get<Epoll>(object).changed.empty() ? 0 : POLLIN;
}

Descriptor& Descriptors::Add(Process* owner, Descriptor::Object object) {
  const DescriptorId id = ++last_id_;
  Descriptor& added = all_.emplace(id, Descriptor{id, owner, std::move(object)}).first->second;
  if (added.As<KernelPipe>() != nullptr) kernel_pipes_.push_back(&added);
  return added;
}

void Descriptors::Remove(Descriptor& descriptor) {
  while (!descriptor.registrations.empty()) {
    Unregister(descriptor, *descriptor.registrations.back().epoll);
  }
  WakeWaiters(descriptor.waiters);
  std::erase(kernel_pipes_, &descriptor);
  if (descriptor.As<Counter>() != nullptr) SetTimer(descriptor, kNever);
  if (descriptor.As<Epoll>() != nullptr) {
    for (auto& [id, member] : all_) Unregister(member, descriptor);
  }
  all_.erase(all_.find(descriptor.id));
}

Descriptor* Descriptors::Find(DescriptorId id) {
  const auto found = all_.find(id);
  return found == all_.end() ? nullptr : &found->second;
}

SharedVector<Descriptor*> Descriptors::OwnedBy(const Process& process) {
  SharedVector<Descriptor*> owned;
  for (auto& [id, descriptor] : all_) {
    if (descriptor.owner == &process) owned.push_back(&descriptor);
  }
  return owned;
}

void Descriptors::AddWaiter(Descriptor* descriptor, Thread& thread) {
  SharedVector<Thread*>& waiters = descriptor != nullptr ? descriptor->waiters : kernel_waiters_;
  if (std::ranges::find(waiters, &thread) == waiters.end()) waiters.push_back(&thread);
}

void Descriptors::WakeWaiters(SharedVector<Thread*>& waiters) {
  for (Thread* thread : waiters) {
    if (thread->key == this) scheduler_.Wake(*thread);
  }
  waiters.clear();
}

void Descriptors::Notify(Descriptor& descriptor) {
  WakeWaiters(descriptor.waiters);
  for (Descriptor::Registration& registration : descriptor.registrations) {
    if (std::exchange(registration.queued, true)) continue;
    std::get<Epoll>(registration.epoll->object).changed.push_back(&descriptor);
    Notify(*registration.epoll);
  }
}

void Descriptors::NotifyKernelWaiters() {
  WakeWaiters(kernel_waiters_);
  for (Descriptor* pipe : kernel_pipes_) Notify(*pipe);
}

void Descriptors::Unregister(Descriptor& descriptor, Descriptor& epoll) {
  auto& registrations = descriptor.registrations;
  const auto old = std::ranges::find(registrations, &epoll, &Descriptor::Registration::epoll);
  if (old == registrations.end()) return;
  if (old->queued) std::erase(std::get<Epoll>(epoll.object).changed, &descriptor);
  registrations.erase(old);
}

void Descriptors::SetTimer(Descriptor& timer, Time due) {
  auto& counter = std::get<Counter>(timer.object);
  timers_.erase({counter.due, &timer});
  counter = {.due = due};
  if (due != kNever) timers_.emplace(due, &timer);
}

Time Descriptors::FireDue() {
  while (!timers_.empty()) {
    const auto [due, timer] = *timers_.begin();
    if (due > scheduler_.now()) return due;
    timers_.erase(timers_.begin());
    timer->object = Counter{.count = 1};
    Notify(*timer);
  }
  return kNever;
}

}  // namespace quorate::whole
