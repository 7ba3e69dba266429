#include "tools/app_test/etcd/grpc_relay.h"

#include <future>
#include <list>
#include <memory>
#include <system_error>
#include <utility>

#include "tools/app_test/etcd/grpc_streams.h"
#include "tools/app_test/etcd/grpc_unary.h"

namespace quorate::tools::app_test {
namespace {

void RelayCall(const GrpcConnection& connection, const Http2Peer::StreamPtr& client, Turn turn) {
  GrpcCall call(connection, *client);
  const std::string& method = call.method();
  const bool watches = method == "Watch" || method == "Observe";
  const bool renews = method == "LeaseKeepAlive";
  if (!watches && !renews && !method.empty()) return RelayUnary(call, turn);
  turn.Await();
  turn.End();
  try {
    if (watches) return RelayWatches(call);
    if (renews) return RelayKeepAlives(call);
    RelayUnchanged(call);
  } catch (const std::system_error&) {  // no thread is available
    call.Fail();
  }
}

class GrpcRelay {
 public:
  GrpcRelay(faults::Link& link, faults::Socket& node, faults::Injector& injector, int endpoint)
      : link_(link),
        node_(node),
        client_(link.client(), [this](Http2Peer::StreamPtr stream) { Start(std::move(stream)); }),
        connection_{
            client_,
            node_,
            injector,
            endpoint,
            "etcd " + std::to_string(endpoint % 10 + 1) + "." + std::to_string(link.number()),
            link.client().PeerPort()} {}

  // The node's connection outlives the client's, because a late write still needs it.
  void Run(std::string received) {
    const auto responses = std::async(std::launch::async, [this] {
      const LinkGuard guard(&link_, BreakLink);
      node_.Run("");
    });
    const LinkGuard guard(&link_, BreakLink);
    client_.Run(std::move(received));
    calls_.clear();
  }

 private:
  using LinkGuard = std::unique_ptr<faults::Link, void (*)(faults::Link*)>;
  static void BreakLink(faults::Link* link) { link->Break(); }

  // Looks only when the list has doubled, so that a burst of calls takes linear time.
  void RemoveEndedCalls() {
    if (calls_.size() < 2 * calls_after_removal_) return;
    calls_.remove_if([](const std::future<void>& call) {
      return call.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
    });
    calls_after_removal_ = calls_.size();
  }

  void Start(Http2Peer::StreamPtr stream) {
    RemoveEndedCalls();
    std::promise<void> own;
    Turn turn{std::exchange(last_turn_, own.get_future()), std::move(own)};
    try {
      calls_.push_back(std::async(std::launch::async, RelayCall, std::cref(connection_),
                                  std::move(stream), std::move(turn)));
    } catch (const std::system_error&) {  // no thread is available
      link_.Break();
    }
  }

  faults::Link& link_;
  Http2Peer node_;
  Http2Peer client_;
  const GrpcConnection connection_;
  std::future<void> last_turn_;
  std::size_t calls_after_removal_ = 0;
  std::list<std::future<void>> calls_;  // removing one waits for its thread
};

}  // namespace

void RelayGrpc(faults::Link& link, std::string received, faults::Injector& injector, int endpoint) {
  faults::Socket* const node = link.Dial();
  if (node != nullptr) GrpcRelay(link, *node, injector, endpoint).Run(std::move(received));
}

}  // namespace quorate::tools::app_test
