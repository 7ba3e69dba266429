// Options of a client and of its calls. All option structs can be written in two ways:
//
//   {.timeout = 50ms, .node = 2}           fields by name, in the order of the struct
//   CallOptions().Node(2).Timeout(50ms)    setters, named like the fields, in any order
//
// A setter returns the object that it was called on, so keep a copy of the result of a chain, and
// not a reference to it.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "quorate/callback.h"
#include "quorate/cancellation.h"
#include "quorate/certificate.h"
#include "quorate/result.h"

namespace quorate {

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

// Returns why the text is not a valid W3C traceparent, or null if it is. Calls ignore an invalid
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
  Callback<void(const CallEvent&)> on_call{};
  Callback<void(Severity, std::string_view text)> on_log{};
  // Of calls whose traceparent says that they are sampled.
  Callback<void(const CallSpan&)> on_span{};
  // The client has found that the cluster was restored from a backup, and now reads the restored
  // data. Tokens, revisions and sessions from before are invalid.
  Callback<void()> on_restore{};
};

// TLS.

// Paths of PEM files, which the client reads again when they change.
struct Tls {
  // The CA that signs the nodes' certificates. If it is empty, the client uses no TLS, and the
  // other fields must be empty too.
  std::string authority{};
  // The client's own certificate and key. Nodes may accept clients without one.
  std::string certificate{};
  std::string key{};
  // The name that a node's certificate must have, instead of the dialled host.
  // "quorate://CLUSTER" accepts every member of that cluster.
  std::string name{};
  // Also connects to nodes without TLS, while a cluster is being switched over. An attacker who can
  // change packets can then read all traffic.
  bool or_plain = false;
};

// The client's user, if its certificate names none. Nodes accept passwords only over TLS.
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
  // An alternative to cluster_id: returns whether a node's cluster is the intended one. It is
  // called on the loop, and must not block. An exception counts as false.
  Callback<bool(std::uint64_t cluster_id)> is_cluster{};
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
  // The client forwards the requests of unrelated callers, as a proxy does. Nodes then schedule
  // each write separately, so a write may overtake earlier ones that are still outstanding.
  bool gateway = false;
  // After a restore from a backup, one read fails with kDiverged and later ones succeed. If this is
  // off, reads fail until Client::Forget().
  bool recover_after_restore = true;
  // Sends `sign_in` in plaintext to nodes on loopback. Only `quorated --dev` accepts that.
  bool sign_in_without_tls = false;
  // A slow read that is not pinned also asks another node, and the first answer counts. Switch this
  // off to save traffic between zones. A read may then wait for a sick node until its deadline.
  bool race_reads = true;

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
  Options& IsCluster(Callback<bool(std::uint64_t)> value) {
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
  // TakeStorageSnapshot: accepts a node that has not caught up, instead of failing with
  // kNotCaughtUp.
  bool behind_is_fine = false;
  // ChangeMembers: makes the change even if the new voters have no quorum at present.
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
