// What a relay says about a call, whatever its protocol, and what is recorded of it.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/testing/faults/facts.h"
#include "client/testing/faults/fault.h"
#include "quorate/read.h"

namespace quorate::testing::internal {

using Clock = std::chrono::steady_clock;

// Shortens a key or a value, and escapes what a terminal would not show.
std::string Printable(std::string_view bytes, std::size_t max_bytes = 40);
// Decodes escapes such as %2F, and keeps malformed ones.
std::string DecodePercent(std::string_view text);
// The range of one key.
Range RangeOfKey(std::string_view key);

enum class Port : std::uint8_t { kNative, kHttp, kEtcd };

// The operation and the key identify the call in other runs. A trace shows the operation and the
// detail.
struct CallText {
  std::string client;
  std::string operation;
  std::string key{};
  std::string detail{};
  Port port = Port::kNative;
  RequestFacts facts{};
  bool is_notable = false;  // A trace shows it even if it is minor.
  bool is_library = false;  // The native library makes it for a lock or a session.
};

struct WriteCall {
  enum class Role : std::uint8_t {
    kOwn,        // the program's own write
    kAuxiliary,  // a step of a lock or a session, which is shown only with a fault
    kKeepAlive,  // seeds never lose it, because its number depends on timing
  };

  CallText text;
  Role role = Role::kOwn;
  // The keys that it takes with a session, with a lease, or with a TTL and a condition.
  std::vector<std::string> claims{};
  std::vector<std::string> ttl_keys{};  // all keys that it gives a TTL
  std::uint64_t session = 0;            // these two are renewed
  std::uint64_t lease = 0;
  std::chrono::microseconds timeout{0};  // for how long the client retries by itself, if known
  std::string queue_key{};               // with which its session waits for a native lock
  std::uint16_t source_port = 0;         // of its connection, which identifies its process
};

struct WriteOutcome {
  Answer answer{};
  bool executed = false;    // it went through the log, even if its condition was false
  bool succeeded = false;   // its claims are met
  std::uint64_t index = 0;  // of the entry that this attempt has made, or 0 if that is not certain
  std::chrono::microseconds opened_session_ttl{0};  // if it has opened the session `index`
};

struct ReadCall {
  CallText text;
  bool is_weak = false;  // otherwise the next four fields have no meaning
  Range range{};
  std::vector<std::string> keys{};  // if not empty, only these keys of the range are read
  std::optional<std::chrono::microseconds> max_age{};
  std::uint64_t min_index = 0;
  std::chrono::microseconds timeout{0};  // as in WriteCall
  bool accepts_unmet = false;            // The node may serve it without meeting its level.
  bool is_listing = false;               // Its response has a line for each key.
  bool is_of_the_past = false;
};

// An error that a relay sends in the node's name. Without one, a failed call loses its connection.
enum class ImitatedError : std::uint8_t {
  kNone,
  kNoLeader,  // This attempt was not executed.
  kTimeout    // The outcome is unknown.
};

// The state that a weak read is to return, with what a lagging node would know of it.
struct PastState {
  std::uint64_t index = 0;
  std::optional<std::chrono::microseconds> age;
  // From 1 if the endpoint has served a newer state, so that a node of its own must answer.
  std::uint64_t other_node = 0;
};

// A relay imitates a follower of each node under this ID, plus that of the node.
inline constexpr std::uint64_t kImitatedNodeOffset = 100;
// The message of an imitated COMPACTED error.
inline constexpr std::string_view kCompactedMessage =
    "the changes have been compacted. Read the range again, and watch from the index of that read";

// A fault that a call could have.
struct Candidate {
  FaultKind kind = FaultKind::kStale;
  std::uint32_t holder = 0;  // of a pause or a revocation: counts its variants, from 0

  static Candidate Of(const Fault& fault);
  friend bool operator==(const Candidate&, const Candidate&) = default;
};

enum class CallKind : std::uint8_t { kWrite, kRead, kWatchStart, kWatchMessage };

struct CallRecord {
  std::uint64_t number = 0;  // from 1
  CallKind kind = CallKind::kWrite;
  Clock::duration at{};  // since the start of the run
  CallText text;
  Answer answer{};
  std::optional<Fault> fault{};
  bool is_minor = false;
  Site site{};  // with the key itself, and not a pattern
  std::vector<Candidate> candidates{};
  std::uint32_t hash = 0;    // as in Fault::call
  bool claims_keys = false;  // these two are as in WriteCall
  std::chrono::microseconds timeout{0};
  bool is_weak = false;  // as in ReadCall

  // What became of the call.
  bool was_held = false;
  std::optional<Clock::duration> released_at{};  // when the relay passed it on or dropped it
  bool is_dropped = false;
  bool failed_in_outage = false;  // and is minor only for that reason
  ImitatedError error = ImitatedError::kNone;
  bool is_cut = false;        // the program received only the start of the answer
  bool is_lost = false;       // the program received no answer
  std::string ended_key{};    // by a pause or a revocation
  std::uint32_t holder = 0;   // as in the Candidate of its fault
  bool stops_sender = false;  // Its pause holds all calls of its sender.
  bool is_stopped = false;    // It was held by such a pause, which may be its own.

  const RequestFacts& facts() const { return text.facts; }
  bool Has(FaultKind wanted) const { return fault && fault->kind == wanted; }
  bool IsOwnWrite() const { return kind == CallKind::kWrite && !is_minor; }
  bool Repeats(const CallRecord& other) const;
  // These two are true only if the call succeeded, and certainly used one of the keys.
  bool HasWritten(const KeySet& keys) const;
  bool HasRead(const KeySet& keys) const;
};

}  // namespace quorate::testing::internal
