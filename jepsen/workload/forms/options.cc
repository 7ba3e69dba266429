#include "jepsen/workload/forms/options.h"

#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <memory>
#include <string_view>

namespace quorate::workload {

Habits ChooseHabits(Variety variety, bool may_share_clients, bool may_be_impatient,
                    bool may_use_http) {
  Habits habits;
  // More workers would time out in the queue of an ordered session, if the nodes are distant.
  if (may_share_clients) habits.workers_per_client = variety.Among({1, 1, 2, 4});
  if (may_be_impatient) habits.impatient_share = variety.Among({0.0, 0.03, 0.08});
  if (may_use_http) habits.http_share = variety.Among({0.0, 0.0, 0.25});
  return habits;
}

Options ChooseClientOptions(Variety& variety, const Habits& habits, std::uint64_t value_bytes) {
  Options options;
  options.dial_timeout += std::chrono::milliseconds(variety.Among({0, 0, 300}));
  options.session_guarantees = !variety.Of(0.3);
  options.wait_for_nodes = variety.Of(0.15);
  options.gateway = habits.workers_per_client > 1 && variety.Of(0.3);
  options.recover_after_restore = !variety.Of(0.2);
  options.race_reads = !variety.Of(0.2);
  options.traceparent = ChooseTraceparent(variety);
  if (variety.Of(0.3)) {
    // A call has at most two values. The limit is tight, so that a leak in the count reaches it.
    constexpr std::uint64_t kOtherBytes = 8192;
    const auto workers = static_cast<std::uint64_t>(habits.workers_per_client);
    options.max_pending_bytes = workers * (2 * value_bytes + kOtherBytes);
  }
  if (variety.Of(0.5)) {
    options.observer.on_span = [](const CallSpan&) {};
    options.observer.on_log = [](Severity, std::string_view) {};
  }
  return options;
}

SessionOptions ChooseSessionOptions(Variety& variety) {
  SessionOptions options;
  options.ttl = std::chrono::seconds(variety.Among({10, 10, 2, 30}));  // Many faults outlast 2 s.
  options.ordered = variety.Of(0.5);
  return options;
}

ScanOptions ChooseScanOptions(Variety& variety, const ReadOptions& read,
                              std::uint32_t least_items) {
  ScanOptions options;
  options.level = read.level;
  options.timeout = read.timeout;
  options.node = read.node;
  options.cancellation = read.cancellation;
  options.session_guarantees = read.session_guarantees;
  options.page_items = least_items * variety.Among({0U, 0U, 1U, 3U});
  ChooseLabels(variety, options);
  return options;
}

std::string ChooseTraceparent(Variety& variety) {
  if (!variety.Of(0.1)) return {};
  return "00-" + std::string(32, 'a') + '-' + std::string(16, 'b') + variety.Among({"-00", "-01"});
}

std::chrono::microseconds ChoosePatience(Variety& variety, std::chrono::microseconds limit) {
  constexpr std::uint64_t kHalvings = 15;  // from a second to less than a local round trip
  const auto range = static_cast<std::uint64_t>(limit.count()) >> variety.Below(kHalvings);
  return std::chrono::microseconds(1 + variety.Below(std::max<std::uint64_t>(range, 1)));
}

Cancellation CancelAfter(boost::asio::io_context& io, std::chrono::microseconds delay) {
  Cancellation cancellation = Cancellation::Make();
  const auto timer = std::make_shared<boost::asio::steady_timer>(io, delay);
  timer->async_wait([timer, cancellation](boost::system::error_code) { cancellation.Cancel(); });
  return cancellation;
}

}  // namespace quorate::workload
