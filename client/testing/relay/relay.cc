#include "client/testing/relay/relay.h"

#include <netinet/in.h>
#include <poll.h>

#include <array>
#include <system_error>
#include <utility>

#include "client/common/portability.h"
#include "client/common/signals.h"

namespace quorate::testing::internal {
namespace {

void CopyBytes(const Socket& from, Socket& to) {
  for (std::string bytes; from.Receive(bytes) && to.Send(bytes);) bytes.clear();
}

}  // namespace

Socket* Link::Dial() {
  auto node = std::make_unique<Socket>(portability::OpenSocket(AF_INET));
  if (!node->Connect(target_)) return nullptr;
  const std::lock_guard lock(mutex_);
  node_ = broken_ ? nullptr : std::move(node);
  return node_.get();
}

void Link::Break() {
  const std::lock_guard lock(mutex_);
  broken_ = true;
  client_.Break();
  if (node_ != nullptr) node_->Break();
}

bool Link::BeginsWithTls(std::string& received) {
  constexpr std::size_t kBytes = 3;
  while (received.size() < kBytes && client_.Receive(received)) continue;
  return received.size() >= kBytes && received.starts_with("\x16\x03") && received[2] != 0;
}

void Link::PassThrough(std::string_view received) {
  Socket* const node = Dial();
  if (node == nullptr || !node->Send(received)) return;
  const auto replies = std::async(std::launch::async, [&] {
    CopyBytes(*node, client_);
    Break();
  });
  CopyBytes(client_, *node);
  node->EndOutput();
}

void Relay::Open() {
  if (stop_ != nullptr) return;
  auto listener = std::make_unique<Socket>(portability::OpenSocket(AF_INET));
  int ends[2];
  if (!listener->Listen(address()) || portability::OpenSocketPair(ends) != 0) {
    throw std::system_error(errno, std::generic_category(), "cannot listen on " + address());
  }
  stop_ = std::make_unique<Socket>(ends[0]);
  acceptor_ = StartWithoutSignals(
      [this, listener = std::move(listener), end = ends[1]] { Accept(*listener, Socket(end)); });
}

void Relay::Close() {
  if (stop_ == nullptr) return;
  stop_->Break();
  acceptor_.join();
  stop_.reset();
}

// A connection that cannot get a descriptor or a thread fails, as it would at a node.
void Relay::Accept(const Socket& listener, const Socket& stop) const {
  constexpr int kReapIntervalMs = 200;
  std::list<Served> served;
  std::array<pollfd, 2> inputs{
      {{stop.descriptor(), POLLIN, 0}, {listener.descriptor(), POLLIN, 0}}};
  for (int number = 0; inputs[0].revents == 0;
       ::poll(inputs.data(), inputs.size(), kReapIntervalMs)) {
    served.remove_if([](const Served& one) {
      return one.thread.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
    });
    const int descriptor = ::accept(listener.descriptor(), nullptr, nullptr);
    if (descriptor < 0) continue;
    auto link = std::make_unique<Link>(descriptor, target_, ++number);
    const auto serve = [this, &accepted = *link] {
      const std::unique_ptr<Link, void (*)(Link*)> end(&accepted, [](Link* one) { one->Break(); });
      serve_(accepted);
    };
    try {
      std::future<void> thread = std::async(std::launch::async, serve);
      served.push_back({std::move(link), std::move(thread)});
    } catch (const std::system_error&) {
      continue;
    }
  }
  listener.Break();
  for (const Served& one : served) one.link->Break();
}

}  // namespace quorate::testing::internal
