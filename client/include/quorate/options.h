// Options of a client and of its calls. All option structs can be written in two ways:
//
//   {.timeout = 50ms, .node = 2}           fields by name, in the order of the struct
//   CallOptions().Node(2).Timeout(50ms)    setters, named like the fields, in any order
//
// Within a co_await only the second, and no lambda with captures: GCC 12 destroys both twice. To
// keep such options, copy them: what the chain returns is the temporary that it began with.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "quorate/certificate.h"
#include "quorate/result.h"

namespace quorate {

// Cancelling.

// Give one to any number of calls; Cancel() ends those that are outstanding with kCancelled
// (kUnknown class for writes that may have been sent). Connections and other calls stay. Copies are
// the same. Thread-safe.
class Cancellation {
 public:
  Cancellation() = default;  // cancels nothing
  [[nodiscard]] static Cancellation Make();

  void Cancel() const;
  explicit operator bool() const { return state_ != nullptr; }

  struct State;
  const std::shared_ptr<State>& state() const { return state_; }

 private:
  std::shared_ptr<State> state_;
};

// Watching a client.

// One call that has ended. A whole Transact() or Update() is one call, with the attempts of its
// reply, and the node and the certificate of its last request.
struct CallEvent {
  std::string_view operation;  // "put", "get", ...
  std::string_view level;      // of a read, without parameters: "strong-local", "bounded"
  std::uint64_t node = 0;      // that answered last; 0: none did
  int attempts = 0;
  std::chrono::microseconds took{0};
  const Error* error = nullptr;  // null: success
  // The caller's, or the one that was made for it: its name in the nodes' logs.
  std::string_view request_id{};
  // Of a successful read or write. Its `age` tells how stale a read can be.
  std::optional<Certificate> certificate{};
};

// Null, or what is wrong with a W3C traceparent, to be put behind the text. Calls ignore such a
// one.
const char* WhyNoTraceparent(std::string_view text);

// One call as a span of its caller's trace, to be exported with the program's own spans.
struct CallSpan {
  struct Refusal {
    std::chrono::system_clock::time_point at;
    std::uint64_t node = 0;  // 0: it has not said who it is
    ErrorCode code = ErrorCode::kInternal;
    std::string detail{};
  };

  // Hexadecimal, as in a traceparent: 32, 16 and 16 digits.
  std::string trace_id{};
  std::string span_id{};    // the parent of the nodes' spans
  std::string parent_id{};  // the caller's
  std::string name{};       // "quorate.put"
  std::chrono::system_clock::time_point start;
  std::chrono::system_clock::time_point end;
  CallEvent call;                   // what it refers to lives as long as the call of on_span
  std::vector<Refusal> refusals{};  // after which it was asked again, or failed; the first 64
};

enum class Severity : std::uint8_t { kDebug, kInfo, kWarning };

// For metrics and logs. Called on the loop; must not block or close the client. Any may be empty.
// Their exceptions are logged to on_log, or to stderr if that is empty or throws.
struct Observer {
  std::function<void(const CallEvent&)> on_call{};
  std::function<void(Severity, std::string_view text)> on_log{};
  // Of calls whose traceparent says that they are sampled.
  std::function<void(const CallSpan&)> on_span{};
  // The client has found that the cluster was restored from a backup, and now reads the restored
  // data. Tokens, revisions and sessions from before are invalid.
  std::function<void()> on_restore{};
};

// TLS.

// Files in PEM, read again when they change.
struct Tls {
  // That the nodes' certificates are signed by. Empty: no TLS, and nothing else may be set here.
  std::string authority{};
  // What the client shows of itself; nodes may take who shows nothing.
  std::string certificate{};
  std::string key{};
  // That nodes' certificates must bear, instead of the host that is dialled. "quorate://CLUSTER":
  // those of all members of it.
  std::string name{};
  // Also talks to nodes that do not speak TLS, while a cluster is being switched over. Whoever can
  // change packets on their way may then read all.
  bool or_plain = false;
};

// Who the client is, if its certificate does not say so. Nodes take secrets over TLS only.
struct SignIn {
  std::string user{};
  std::string secret{};  // at most 256 bytes
};

// A client.

struct Options {
  // host:port of some nodes; the others are learned from these. At least one, at most 64 are kept.
  // Each string may be a comma-separated list, such as the value of QUORATE_ENDPOINTS.
  std::vector<std::string> endpoints{};
  // Nodes of any other cluster are refused. Zero: the first node that answers decides, and if
  // others of the endpoints are of another cluster, every call fails with kWrongCluster.
  std::uint64_t cluster_id = 0;
  std::string name = "quorate-client";      // for the nodes' logs; at most 128 bytes
  std::chrono::milliseconds timeout{2000};  // of calls that name none; a day counts as the most
  // A node is passed over if one phase of connecting takes longer: the name lookup, TCP, TLS or the
  // handshake. A password check gets at least 5 s. The call's own deadline still holds.
  std::chrono::milliseconds dial_timeout{500};
  // Of requests that have not completed, over all nodes.
  std::size_t max_pending_bytes = std::size_t{64} << 20;
  // Read your writes, and never go back: reads of every level include what this client has seen,
  // whichever node answers. Off: each read stands alone.
  bool session_guarantees = true;
  quorate::Observer observer{};
  // Instead of cluster_id, for who has it only in some other form: whether a cluster's id is the
  // one that is meant. Called on the loop; must not block. An exception counts as false.
  std::function<bool(std::uint64_t cluster_id)> is_cluster{};
  // For services that may start before their store: calls go on dialling until their deadline.
  // Else they end with kCannotConnect after about a tenth of a second, when every endpoint refuses.
  bool wait_for_nodes = false;
  // Of calls that name none.
  std::string traceparent{};
  quorate::Tls tls{};
  quorate::SignIn sign_in{};
  // Maps an endpoint, or an address that a node advertises, to the host:port to dial instead, such
  // as that of a proxy or a tunnel. TLS still verifies the host of the original address.
  std::map<std::string, std::string> routes{};
  // The client forwards the requests of unrelated callers, as a proxy does. Nodes then schedule each
  // write separately, so a write may overtake earlier ones that are still outstanding.
  bool gateway = false;
  // Returns the host:port that replaces the address which this member advertises, or an empty
  // string. A node's HTTP and etcd ports use it to reach the other members at their peer addresses.
  // It is called on the client's thread, and must not block or throw.
  std::function<std::string(std::uint64_t member)> member_address{};
  // After a restore from a backup, one read fails with kDiverged and later ones succeed. If this is
  // off, reads fail until Client::Forget().
  bool recover_after_restore = true;
  // Sends `sign_in` in plaintext to nodes on loopback. Only `quorated --dev` accepts that.
  bool sign_in_without_tls = false;
  // A slow read that is not pinned also asks another node, and the first answer counts. Switch this
  // off to save traffic between zones. A read may then wait for a sick node until its deadline.
  bool race_reads = true;
  // Reserved for a node's HTTP and etcd ports: while access control is off, the nodes deny the
  // callers that have no certificate.
  bool relies_on_access_control = false;

  // Reads the variables of the `quorate` command: QUORATE_ENDPOINTS, QUORATE_ROUTE, QUORATE_TLS_*,
  // QUORATE_USER, and QUORATE_SECRET_FILE or else QUORATE_SECRET. The endpoints default to ports
  // 7001 to 7003 of this machine. kInvalid: the detail names the variable that is wrong.
  static Result<Options> FromEnvironment();

  Options& Endpoints(std::vector<std::string> value) { return endpoints = std::move(value), *this; }
  Options& ClusterId(std::uint64_t value) { return cluster_id = value, *this; }
  Options& Name(std::string_view value) { return name = value, *this; }
  Options& Timeout(std::chrono::milliseconds value) { return timeout = value, *this; }
  Options& DialTimeout(std::chrono::milliseconds value) { return dial_timeout = value, *this; }
  Options& MaxPendingBytes(std::size_t value) { return max_pending_bytes = value, *this; }
  Options& SessionGuarantees(bool value) { return session_guarantees = value, *this; }
  Options& Observer(quorate::Observer value) { return observer = std::move(value), *this; }
  Options& IsCluster(std::function<bool(std::uint64_t)> value) {
    return is_cluster = std::move(value), *this;
  }
  Options& WaitForNodes(bool value = true) { return wait_for_nodes = value, *this; }
  Options& Traceparent(std::string_view value) { return traceparent = value, *this; }
  Options& Tls(quorate::Tls value) { return tls = std::move(value), *this; }
  Options& SignIn(quorate::SignIn value) { return sign_in = std::move(value), *this; }
  Options& Routes(std::map<std::string, std::string> value) {
    return routes = std::move(value), *this;
  }
  Options& Gateway(bool value = true) { return gateway = value, *this; }
  Options& RecoverAfterRestore(bool value) { return recover_after_restore = value, *this; }
  Options& RaceReads(bool value) { return race_reads = value, *this; }
};

// What calls without options of their own take: status, snapshots, members, session operations.
struct CallOptions {
  // One deadline over queueing, dialling, retries and reply. Zero: Options::timeout. Below zero: it
  // has passed.
  std::chrono::milliseconds timeout{0};
  // Only this node is asked, whatever it answers: no other replaces it. Zero: the library chooses.
  std::uint64_t node = 0;
  // The caller's name for the request in the nodes' logs; at most 64 bytes, the rest is cut.
  std::string request_id{};
  quorate::Cancellation cancellation{};
  // Snapshot: of a node that has not caught up as well; else it refuses with kNotCaughtUp.
  bool behind_is_fine = false;
  // ChangeMembers: even if there would be no leader until more of those who vote answer.
  bool force = false;
  // The caller's W3C trace context, in which the nodes' spans appear; a malformed one counts as
  // none. Empty: Options::traceparent.
  std::string traceparent{};

  CallOptions& Timeout(std::chrono::milliseconds value) { return timeout = value, *this; }
  CallOptions& Node(std::uint64_t value) { return node = value, *this; }
  CallOptions& RequestId(std::string_view value) { return request_id = value, *this; }
  CallOptions& Cancellation(const quorate::Cancellation& value) {
    return cancellation = value, *this;
  }
  CallOptions& BehindIsFine(bool value = true) { return behind_is_fine = value, *this; }
  CallOptions& Force(bool value = true) { return force = value, *this; }
  CallOptions& Traceparent(std::string_view value) { return traceparent = value, *this; }
};

}  // namespace quorate
