// The seed's choice of the library's options. tests/lint/varied_options_test.py lists them all.
#pragma once

#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstdint>
#include <string>

#include "jepsen/workload/forms/variety.h"
#include "quorate/options.h"
#include "quorate/read.h"
#include "quorate/session.h"

namespace quorate::workload {

// The choices that hold for a whole test. Unknown outcomes can hide other bugs, so some tests have
// no impatient calls.
struct Habits {
  int workers_per_client = 1;
  double impatient_share = 0;  // of the calls
  double http_share = 0;       // of the calls that the HTTP port offers
  bool pins_reads = true;      // some reads ask only one node
};

Habits ChooseHabits(Variety variety, bool may_share_clients, bool may_be_impatient,
                    bool may_use_http);
Options ChooseClientOptions(Variety& variety, const Habits& habits, std::uint64_t value_bytes);
SessionOptions ChooseSessionOptions(Variety& variety);
// The options of a scan with the same guarantees, in pages of at least `least_items`.
ScanOptions ChooseScanOptions(Variety& variety, const ReadOptions& read, std::uint32_t least_items);
// Usually empty.
std::string ChooseTraceparent(Variety& variety);

// Sets the options that only identify a call.
template <typename AnyOptions>
void ChooseLabels(Variety& variety, AnyOptions& options) {
  if constexpr (requires { options.traceparent; }) options.traceparent = ChooseTraceparent(variety);
  if (variety.Of(0.1)) options.request_id = "not-unique";
  if constexpr (requires { options.caller; }) options.caller = variety.Below(3);
}

// Each order of magnitude up to `limit` is about equally likely, so a call can end in any phase.
std::chrono::microseconds ChoosePatience(Variety& variety, std::chrono::microseconds limit);
Cancellation CancelAfter(boost::asio::io_context& io, std::chrono::microseconds delay);

// Makes a call time out or be cancelled within `limit`.
template <typename AnyOptions>
void GiveUpEarly(boost::asio::io_context& io, Variety& variety, std::chrono::microseconds limit,
                 AnyOptions& options) {
  const std::chrono::microseconds patience = ChoosePatience(variety, limit);
  if (variety.Of(0.4)) {
    options.cancellation = CancelAfter(io, patience);
  } else {
    options.timeout = std::chrono::ceil<std::chrono::milliseconds>(patience);
  }
}

}  // namespace quorate::workload
