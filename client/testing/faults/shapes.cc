#include "client/testing/faults/shapes.h"

#include <algorithm>
#include <utility>

namespace quorate::testing::internal {
namespace {

// Outlasts the few quick retries of most libraries.
constexpr std::chrono::microseconds kMinOutage = std::chrono::milliseconds(1500);
// Longer than the shortest lease, and shorter than the default timeout of 2 s.
constexpr std::chrono::milliseconds kSlowReplyDelay{1500};

// A library hides a fault that ends before its timeout. Longer timeouts would cost too much time.
std::chrono::microseconds TimeToOutlast(std::chrono::microseconds timeout) {
  constexpr std::chrono::seconds kMaxTimeout{10};
  constexpr std::chrono::milliseconds kMargin{200};
  if (timeout.count() == 0 || timeout > kMaxTimeout) return {};
  return timeout + kMargin;
}

// `outage` either drops its call or loses the reply.
Mishap InVariantOf(const Fault& fault, Mishap outage) {
  if (fault.variant == Fault::kOpposite) std::swap(outage.drops, outage.loses_reply);
  return outage;
}

}  // namespace

// The native library retries a single error by itself. etcd's keep-alives are streams, which an
// error ends as a break does.
std::vector<FaultKind> HardShapesFor(const WriteCall& write) {
  using enum FaultKind;
  const bool renews = write.role == WriteCall::Role::kKeepAlive;
  std::vector<FaultKind> kinds = {kSlowReply, kSlowLongReply, kOutageBefore};
  if (write.text.port == Port::kHttp || (write.text.port == Port::kEtcd && !renews)) {
    kinds.insert(kinds.end(), {kLostRequestError, kLostReplyError});
  }
  if (renews || !write.ttl_keys.empty() || !write.claims.empty()) kinds.push_back(kLateExpiry);
  if (write.role == WriteCall::Role::kOwn) {
    kinds.insert(kinds.end(), {kLateLast, kLateBetween, kSlowLong, kOutageNoLeader});
  }
  return kinds;
}

std::vector<FaultKind> HardShapesFor(const ReadCall& read) {
  using enum FaultKind;
  const bool is_native = read.text.port == Port::kNative;
  std::vector<FaultKind> kinds = {kSlowReply, kSlowLongReply, kSlowLong, kOutageBefore};
  if (!is_native) kinds.push_back(kFailedReadError);
  if (is_native || read.is_listing) kinds.push_back(kFailedReadCut);
  if (read.is_weak && read.accepts_unmet) kinds.push_back(kStaleUnmet);
  if (read.is_of_the_past) kinds.push_back(kCompactedRead);
  return kinds;
}

// On the other ports, a client receives all changes of a transaction or none.
std::vector<FaultKind> HardShapesForWatchEvent(Port port) {
  using enum FaultKind;
  std::vector<FaultKind> kinds = {kDelayedWatchLong, kCompactedLong};
  if (port == Port::kHttp) kinds.push_back(kBrokenWatchCut);
  return kinds;
}

Mishap MishapOf(const CallRecord& call) {
  using enum FaultKind;
  using enum ImitatedError;
  switch (call.fault->kind) {
    case kSlow:
      return {.delay = kSlowCall};
    case kDelayedWatch:
      return {.delay = kWatchDelay};
    case kSlowLong:
    case kDelayedWatchLong:
      return {.delay = kLongDelay};
    case kSlowReply:
      return {.reply_delay = kSlowReplyDelay};
    case kSlowLongReply:
      return {.reply_delay = kLongDelay};
    case kLostRequest:
    case kBrokenWatch:
    case kCrashBefore:
    case kWorkerCrashBefore:
      return {.drops = true};
    case kLostRequestError:
      return {.drops = true, .error = call.fault->variant % 2 == 0 ? kNoLeader : kTimeout};
    case kFailedRead:
      return {.delay = TimeToOutlast(call.timeout), .drops = true};
    case kFailedReadError:
      return {.drops = true, .error = kNoLeader};
    case kFailedReadCut:
    case kBrokenWatchCut:
      return call.text.port == Port::kHttp ? Mishap{.cuts_reply = true} : Mishap{.drops = true};
    case kBrokenTwice:
    case kCompacted:  // The delay lets the watch miss further changes.
      return {.delay = kWatchDelay, .drops = true};
    case kCompactedLong:
      return {.delay = kLongDelay, .drops = true};
    case kLostReply:
    case kLate:
    case kLateLast:
    case kLateBetween:
    case kCrash:
    case kWorkerCrash:
      return {.loses_reply = true};
    case kLostReplyError:
      return {.loses_reply = true, .error = kTimeout};
    case kOutage:
      return InVariantOf(
          *call.fault,
          {.loses_reply = true, .outage = std::max(kMinOutage, TimeToOutlast(call.timeout))});
    case kOutageBefore:
      return InVariantOf(*call.fault, {.drops = true, .outage = kLongDelay});
    case kOutageNoLeader:
      return InVariantOf(*call.fault,
                         {.loses_reply = true, .outage = kLongDelay, .error_in_outage = kNoLeader});
    default:
      return {};
  }
}

}  // namespace quorate::testing::internal
