// Types, names and texts: what a node fills in, and a test of a caller would make by hand.
#include <format>
#include <initializer_list>
#include <memory>
#include <ostream>
#include <set>
#include <sstream>
#include <type_traits>
#include <utility>

#include "tests/compat/client_api.h"

namespace {

// ---- Without a cluster ----

void ErrorNames() {
  struct Named {
    ErrorCode code;
    int number;
    std::string_view name;
  };
  const Named all[] = {
      {ErrorCode::kNotLeader, 1, "NOT_LEADER"},
      {ErrorCode::kNoLeader, 2, "NO_LEADER"},
      {ErrorCode::kOverloaded, 3, "OVERLOADED"},
      {ErrorCode::kShuttingDown, 4, "SHUTTING_DOWN"},
      {ErrorCode::kSuperseded, 5, "SUPERSEDED"},
      {ErrorCode::kDiskFull, 6, "DISK_FULL"},
      {ErrorCode::kNoQuorum, 20, "NO_QUORUM"},
      {ErrorCode::kNotCaughtUp, 21, "NOT_CAUGHT_UP"},
      {ErrorCode::kStale, 22, "STALE"},
      {ErrorCode::kLeaderChanged, 23, "LEADER_CHANGED"},
      {ErrorCode::kFutureToken, 24, "FUTURE_TOKEN"},
      {ErrorCode::kDiverged, 25, "DIVERGED"},
      {ErrorCode::kClockJump, 26, "CLOCK_JUMP"},
      {ErrorCode::kDeadline, 40, "DEADLINE"},
      {ErrorCode::kCompareFailed, 60, "COMPARE_FAILED"},
      {ErrorCode::kInvalid, 61, "INVALID"},
      {ErrorCode::kTooLarge, 62, "TOO_LARGE"},
      {ErrorCode::kProtocol, 63, "PROTOCOL"},
      {ErrorCode::kWrongCluster, 64, "WRONG_CLUSTER"},
      {ErrorCode::kUnsupported, 65, "UNSUPPORTED"},
      {ErrorCode::kCursorExpired, 66, "CURSOR_EXPIRED"},
      {ErrorCode::kTooMany, 67, "TOO_MANY"},
      {ErrorCode::kInternal, 68, "INTERNAL"},
      {ErrorCode::kSnapshotGone, 69, "SNAPSHOT_GONE"},
      {ErrorCode::kNotANumber, 70, "NOT_A_NUMBER"},
      {ErrorCode::kOutOfRange, 71, "OUT_OF_RANGE"},
      {ErrorCode::kValueTooLarge, 72, "VALUE_TOO_LARGE"},
      {ErrorCode::kSessionExpired, 80, "SESSION_EXPIRED"},
      {ErrorCode::kSessionSeqGone, 81, "SESSION_SEQ_GONE"},
      {ErrorCode::kOutOfOrder, 82, "OUT_OF_ORDER"},
      {ErrorCode::kCannotConnect, 1000, "CANNOT_CONNECT"},
      {ErrorCode::kConnectionLost, 1001, "CONNECTION_LOST"},
      {ErrorCode::kClosed, 1002, "CLOSED"},
      {ErrorCode::kUnknownNode, 1003, "UNKNOWN_NODE"},
      {ErrorCode::kCancelled, 1004, "CANCELLED"},
  };
  for (const Named& named : all) {
    CHECK(named.name,
          ToString(named.code) == named.name && static_cast<int>(named.code) == named.number);
  }
  const auto distinct = [](std::initializer_list<std::string_view> names) {
    return std::set<std::string_view>(names).size() == names.size() &&
           !std::set<std::string_view>(names).contains("");
  };
  CHECK("ToString(ErrorClass)",
        distinct({ToString(ErrorClass::kNotExecuted), ToString(ErrorClass::kUnknown),
                  ToString(ErrorClass::kFinal)}));
  CHECK("ToString(Basis)",
        distinct({ToString(Basis::kNone), ToString(Basis::kReadIndex), ToString(Basis::kLease),
                  ToString(Basis::kAnchor), ToString(Basis::kCommit)}));
  CHECK("ToString(Decision)",
        distinct({ToString(Decision::kServedLocally), ToString(Decision::kWaitedForApply),
                  ToString(Decision::kConfirmed), ToString(Decision::kServedUnmet),
                  ToString(Decision::kRefused)}));
}

void Levels(const Token& token) {
  static_assert(kStrong.strong() && !kStrong.bounded() && !kEventual.strong() &&
                !kEventual.bounded());
  static_assert(StaleBy(200ms).bounded() && StaleBy(200ms, 10).max_lag == 10 &&
                StaleBy(200ms).max_age == 200ms);
  static_assert(kStrong.on_unmet == OnUnmet::kWait);
  static_assert(kStrong.Else(OnUnmet::kRefuse).on_unmet == OnUnmet::kRefuse);
  static_assert(AtLeast(Token{}).token);

  const Level full{.max_age = 5s, .max_lag = 3, .token = token, .on_unmet = OnUnmet::kServeAnyway};
  const Level both = StaleBy(200ms, 10) & full;
  CHECK("operator&(Level)", both.max_age == 200ms && both.max_lag == 3 && both.token == token &&
                                both.on_unmet == OnUnmet::kWait);
  CHECK("operator&(Level), strong",
        (kStrong & AtLeast(token)).strong() && (kStrong & AtLeast(token)).token == token);
  for (const Level& level : {kStrong, kEventual, StaleBy(200ms), StaleBy(3s, 10), AtLeast(token),
                             StaleBy(200ms) & AtLeast(token)}) {
    const Result<Level> parsed = ParseLevel(ToString(level));
    CHECK("ParseLevel(ToString(Level))", parsed && parsed->max_age == level.max_age &&
                                             parsed->max_lag == level.max_lag &&
                                             parsed->token == level.token);
  }
  for (const char* text : {"strong", "eventual", "bounded:200ms", "bounded:200ms,lag=10",
                           "bounded:1500us", "bounded:2m", "bounded:1h"}) {
    SUCCEEDS(std::string("ParseLevel ") + text, ParseLevel(text));
  }
  FAILS_FINALLY("ParseLevel of nonsense", ParseLevel("fresh"), ErrorCode::kInvalid);

  const Sla sla{Rung{kStrong, 20ms}, Rung{.level = StaleBy(200ms), .within = 10ms},
                Rung{.level = kEventual}};
  const Result<Sla> parsed = ParseSla("strong@20ms > bounded:200ms@10ms > eventual");
  CHECK("ParseSla", parsed && parsed->size() == 3 && ToString(*parsed) == ToString(sla) &&
                        parsed->at(0).within == 20ms && parsed->at(1).level.bounded() &&
                        parsed->at(2).within == 0ms);
  SUCCEEDS("ParseSla with braces", ParseSla("strong@20ms > bounded(200ms)"));
  FAILS_FINALLY("ParseSla of nonsense", ParseSla("strong@20ms > soon"), ErrorCode::kInvalid);
}

void TokenText() {
  const Token token{.cluster_id = 0xabc, .incarnation = 0xdef, .term = 3, .index = 12345};
  const std::string text = ToString(token);
  CHECK("ToString(Token)", text.starts_with("q1-abc-def-3-12345-") && text.size() <= 87);
  CHECK("ParseToken", ParseToken(text) && *ParseToken(text) == token);
  CHECK("Token is false before anything was seen", !Token{} && token && token != Token{});
  // As 0.1.0 wrote it: tokens are stored by users.
  CHECK("ParseToken of release 0.1.0",
        ParseToken("q1-96e507670bedd3c8-df992a2771528f3b-1-5-086be8a5") ==
            Token{0x96e507670bedd3c8, 0xdf992a2771528f3b, 1, 5});
  FAILS_FINALLY("ParseToken, cut off", ParseToken(text.substr(0, text.size() - 3)),
                ErrorCode::kInvalid);
}

// ---- What a node fills in, and a test of a caller would make by hand ----

void ErrorsAndExplanations() {
  const Certificate certificate{.node = 1,
                                .term = 2,
                                .applied_index = 3,
                                .entry_term = 4,
                                .incarnation = 5,
                                .age = 6us,
                                .lag = 7,
                                .basis = Basis::kAnchor,
                                .fresh_index = 8,
                                .waited = 9us,
                                .via_leader = true};
  CHECK("Certificate", certificate.age == 6us && certificate.via_leader);
  const LeaderHint hint{.node = 2, .address = "a:1"};
  const Error error{.code = ErrorCode::kStale,
                    .error_class = ErrorClass::kUnknown,
                    .detail = "d",
                    .attempts = 1,
                    .leader = hint,
                    .have = 1,
                    .want = 2,
                    .age = 3us,
                    .best_age = 4us,
                    .because = ErrorCode::kNoLeader,
                    .explanation = nullptr};
  CHECK("Error::maybe_applied", error.maybe_applied() && !Error{}.maybe_applied());
  const NodeView view{.node = 1,
                      .role = "leader",
                      .leader = 1,
                      .decision = Decision::kConfirmed,
                      .reason = "r",
                      .applied = 2,
                      .commit = 3,
                      .local_age = 4us,
                      .anchor_age = 5us,
                      .anchor_index = 6,
                      .waited_for_apply = 7us,
                      .waited_for_confirmation = 8us,
                      .typical_confirmation = 9us,
                      .caught_up = true};
  const Attempt attempt{.address = "a:1",
                        .node = 1,
                        .rung = 0,
                        .sent = 1us,
                        .took = 2us,
                        .refused = ErrorCode::kStale,
                        .detail = "d",
                        .view = view};
  const Explanation explanation{.attempts = {attempt}};
  CHECK("Explanation", explanation.attempts.at(0).view->caught_up);
  const Miss miss{.rung = 1, .error = error};
  CHECK("Miss", miss.error.have == 1);
}

void StatusOfNodes() {
  const PeerStatus peer{.id = 1,
                        .address = "a",
                        .connected = true,
                        .met = true,
                        .match = 2,
                        .lag = 3,
                        .in_flight_bytes = 4,
                        .state = "probe"};
  const SnapshotFetch fetch{.from = 1,
                            .index = 2,
                            .received_bytes = 3,
                            .total_bytes = 4,
                            .bytes_per_second = 5,
                            .left = 6s,
                            .verifying = true};
  const DiskStatus disk{.log_first_index = 1,
                        .log_bytes = 2,
                        .log_segments = 3,
                        .log_unflushed_bytes = 4,
                        .database_bytes = 5,
                        .flushed_index = 6,
                        .free_bytes = 7,
                        .snapshot_kept_bytes = 8,
                        .full = true,
                        .full_reason = "r",
                        .stuck = true};
  const NodeStatus status{.id = 1,
                          .role = "leader",
                          .term = 1,
                          .leader = 1,
                          .commit = 1,
                          .applied = 1,
                          .last_index = 1,
                          .durable_index = 1,
                          .age = 1us,
                          .cluster_id = 1,
                          .incarnation = 1,
                          .connections = 1,
                          .bytes_queued = 1,
                          .uptime = 1ms,
                          .version = "v",
                          .ready = true,
                          .not_ready_reason = "",
                          .peers = {peer},
                          .disk = disk,
                          .snapshot = fetch,
                          .snapshots_taken = 1,
                          .snapshots_installed = 1,
                          .log_cuts = 1,
                          .local_bound = 1us,
                          .typical_confirmation = 1us,
                          .sessions = 1,
                          .cluster_clock = 1us};
  CHECK("NodeStatus", status.snapshot->left == 6s && status.disk.full && status.peers.at(0).met);
}

void Replies() {
  const Member member{.id = 1, .address = "a", .connected = true, .leader = true};
  const SnapshotTaken taken{.id = 1,
                            .node = 1,
                            .index = 1,
                            .term = 1,
                            .bytes = 1,
                            .files = 1,
                            .manifest_bytes = 1,
                            .took = 1us,
                            .log_first_index = 1};
  const CallEvent event{
      .operation = "put", .level = "", .node = 1, .attempts = 1, .took = 1us, .error = nullptr};
  const Item item{.key = "k", .value = "v", .revision = 1};
  CHECK("Member, SnapshotTaken, CallEvent, Item",
        member.leader && taken.files == 1 && event.attempts == 1 && item.revision == 1);
  const WriteReply write{.revision = 1,
                         .found = Found::kYes,
                         .previous = "p",
                         .previous_revision = 2,
                         .number = 3,
                         .repeated = true,
                         .certificate = {},
                         .token = {}};
  const ChangeResult result{.found = true, .value = "v", .revision = 4};
  const TransactionReply transaction{.succeeded = true, .results = {result}, .write = write};
  const DeleteRangeReply deleted{.deleted = 5, .resume = "r", .write = write};
  CHECK("WriteReply, ChangeResult, TransactionReply, DeleteRangeReply",
        transaction.results.at(0).revision == 4 && deleted.write.previous == "p" &&
            transaction.write.repeated);
  CHECK("Range", Range::All().first.empty() && Range::All().last.empty() &&
                     Range::Prefix("ab").first == "ab" && Range::Prefix("ab").last == "ac" &&
                     Range{"a", "b"}.last == "b");
}

void Handlers() {
  std::string order;
  Handler<int> handler;
  CHECK("Handler, empty", !handler);
  handler = [&order, only = std::make_unique<int>(1)](const Result<int>& result) {
    order += std::to_string(result.value_or(0) + *only);
  };
  Handler<int> moved = std::move(handler);
  moved(41);
  CHECK("Handler, with a move-only callable", moved && order == "42");
}

}  // namespace

void CheckTypes(const Token& seen) {
  ErrorNames();
  TokenText();
  Levels(seen);
  ErrorsAndExplanations();
  StatusOfNodes();
  Replies();
  Handlers();
}

// Printing and Options::FromEnvironment() of 0.22.0, beside the printers that earlier programs had
// to define for themselves. Compiling the rest of this file is the test.
namespace compat_printing {

struct Own {};

Own operator<<(std::ostream& out, const quorate::Error& error);
template <typename Stream>
Own operator<<(Stream& out, const quorate::Level& level);
template <typename T>
  requires std::is_enum_v<T>
Own operator<<(std::ostream& out, T value);

template <typename T>
constexpr bool kUsesOwn =
    std::is_same_v<Own, decltype(std::declval<std::ostream&>() << std::declval<T&>())> &&
    std::is_same_v<Own, decltype(std::declval<std::ostringstream&>() << std::declval<T&>())>;
static_assert(kUsesOwn<quorate::Error> && kUsesOwn<quorate::Level> && kUsesOwn<quorate::ErrorCode>);

}  // namespace compat_printing

template <>
struct std::formatter<quorate::Token> : std::formatter<std::string> {
  auto format(const quorate::Token& token, std::format_context& context) const {
    return std::formatter<std::string>::format(ToString(token), context);
  }
};

namespace compat_printing {

// The fields of a put can still be assigned as strings are.
void Assign(quorate::RangePut& put, const std::string& text) {
  struct Convertible {
    operator std::string() const;  // NOLINT(google-explicit-constructor)
  };
  put.key = text;
  put.key = "k";
  put.key = std::string_view(text);
  put.value = {text.data(), text.size()};
  put.value = {};
  put.value = put.key;
  static_assert(std::is_assignable_v<decltype((put.key)), Convertible>);
  static_assert(!std::is_assignable_v<decltype((put.key)), int>);
}

std::string Print(std::ostream& out, const quorate::ReadReply& reply) {
  const quorate::Result<quorate::Options> options = quorate::Options::FromEnvironment();
  out << reply.token << reply.certificate << ToString(reply.certificate);
  return options ? std::format("{}", reply.token) : std::format("{}", options.error());
}

}  // namespace compat_printing
