// The arguments of a call, with one type per kind of request. net/codec.cc encodes them.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "client/call/watch_state.h"
#include "quorate/history.h"
#include "quorate/members.h"
#include "quorate/read.h"
#include "quorate/session.h"
#include "quorate/status.h"
#include "quorate/token.h"

namespace quorate::internal {

struct RangeHold;

// A request without arguments, such as status.
struct EmptyRequest {};

struct WriteRequest {
  // An encoded wire::Command. In a session, the SessionRef of the latest attempt is appended.
  std::string command{};
  bool return_previous = false;
  std::uint64_t lease = 0;  // that is kept or revoked, which the reply does not name
  // Execute(): the positions of the increments in each branch, which the reply does not mark.
  std::vector<int> then_increments{};
  std::vector<int> otherwise_increments{};
  std::shared_ptr<RangeHold> hold{};  // of the operation whose step this is
};

struct OpenSessionRequest {
  std::string command{};  // an encoded wire::Command
  SessionOptions options{};
  std::string token{};  // of an opening write, which also executes a transaction; otherwise empty
};

struct GetRequest {
  std::string key{};
};

struct MultiGetRequest {
  std::vector<std::string> keys{};
};

struct ScanRequest {
  Range range{};    // for the first page
  Cursor cursor{};  // for later pages
  std::uint32_t page_items = 0;
  bool count_only = false;
  bool keys_only = false;
  bool descending = false;
  std::uint64_t limit = 0;
  bool single_page = false;
  std::string separator{};
  std::size_t prefix_bytes = 0;
  std::uint64_t cursor_at_node = 0;  // see ScanCursors
  bool waits_for_place = true;       // instead of failing at the connection's limit on scans
  // A later page fails with kCursorExpired if its node is silent, and another could take over.
  bool leaves_silent_node = false;
  std::chrono::nanoseconds patience{0};  // how long such a page waits first
};

struct WatchRequest {
  Range range{};
  bool previous = false;
  bool index_only = false;              // as in wire::WatchRequest
  std::unique_ptr<WatchState> state{};  // on the heap, to keep other calls small
};

struct HistoryRequest {
  VersionQuery versions{};  // with an empty key: only the status
};

struct LeaseRequest {
  std::uint64_t id = 0;  // 0: lists the leases
  std::uint64_t after_id = 0;
  bool with_keys = false;
  std::string after_key{};
};

struct ObserveRequest {
  std::string document{};
};

struct SnapshotRequest {
  bool behind_is_fine = false;
};

struct SnapshotReadRequest {
  SnapshotPiece chunk{};
};

struct MembersRequest {
  std::vector<MemberChange> changes{};  // empty: list the members
  bool force = false;
};

struct MoveLeaderRequest {
  std::uint64_t to = 0;  // 0: any member
  // The node that should give up leadership. It stays fixed once an attempt may have been executed,
  // so that a retry does not transfer leadership a second time.
  std::uint64_t from = 0;
};

using AnyRequest =
    std::variant<EmptyRequest, WriteRequest, OpenSessionRequest, GetRequest, MultiGetRequest,
                 ScanRequest, WatchRequest, ObserveRequest, SnapshotRequest, SnapshotReadRequest,
                 MembersRequest, MoveLeaderRequest, HistoryRequest, LeaseRequest>;

// Returns the body of the request's frame. It is empty if all arguments are in the frame's header.
inline std::string_view BodyOf(const AnyRequest& request) {
  if (const auto* write = std::get_if<WriteRequest>(&request)) return write->command;
  if (const auto* get = std::get_if<GetRequest>(&request)) return get->key;
  if (const auto* open = std::get_if<OpenSessionRequest>(&request)) return open->command;
  if (const auto* observe = std::get_if<ObserveRequest>(&request)) return observe->document;
  return {};
}

}  // namespace quorate::internal
