// A request and the client that sent it. These types are for the event loop's thread.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "client/proto/frame.h"
#include "client/proto/trace_context.h"
#include "raft/types.h"
#include "src/format/request_filter.h"
#include "src/memory/account.h"
#include "src/node/read/read_path.h"
#include "src/server/protocol/operations.h"
#include "src/server/protocol/scoped_count.h"
#include "src/server/protocol/stages.h"
#include "src/server/protocol/write_runs.h"
#include "storage/state/key_order.h"

namespace quorate::storage {
class StateView;
}
namespace quorate::wire {
class Error;
}

namespace quorate::server {

class Connection;

// The position of an unfinished scan. A cursor pins a view of the state, so their number is
// limited.
struct Cursor {
  std::shared_ptr<storage::StateView> view;
  storage::KeyOrder order{};
  std::string next;  // these two are bounds in that order
  std::string end;
  // kTotal is a count whose pages may have any size, so that known counts can be used.
  enum class Content : std::uint8_t { kRecords, kKeys, kCount, kTotal };
  Content content = Content::kRecords;
  std::size_t max_items = 0;    // of the next page
  bool grows = false;           // the client left the page size to this node
  std::uint64_t remaining = 0;  // keys until the scan's limit
  raft::Index as_of = 0;        // 0: the scan reads the view's own state
  Read read;                    // certifies later pages, based on the first page
  std::size_t bytes = 0;        // the size of the records read so far
  raft::Time last_used{0};
  memory::Charge charge{};
  std::string separator{};  // these two are as in wire::ScanRequest
  std::size_t prefix_bytes = 0;
  // The start of the page that was sent last, which the client may request again.
  struct Previous {
    std::uint64_t id = 0;  // 0: it was the first page
    std::string next{};
    std::size_t max_items = 0;
    std::uint64_t remaining = 0;
  };
  Previous previous{};

  storage::KeyOrder::Range rest() const { return order.Between(next, end); }
};

// A client connection and the resources that it holds at this node. Its requests keep this object
// alive until they finish, even after a disconnect.
class Client {
 public:
  virtual ~Client() = default;
  // Sends the error and closes the connection.
  virtual void Close(const wire::Error& why) = 0;

  std::shared_ptr<Connection> connection;  // null after a disconnect
  // All memory that the node holds for this client is charged to `memory`. A keep-alive or an
  // administrative request that does not fit there is charged to `reserve`.
  std::shared_ptr<memory::Account> memory;
  std::shared_ptr<memory::Account> reserve;
  std::string name;     // from the client's hello
  std::string host;     // the remote host
  std::string address;  // the same with the port
  std::string user;     // the authenticated user, or empty if anonymous
  // The user's password hash at the time of authentication. Empty if no password was used.
  std::string password_hash;
  bool via_member = false;            // a member's HTTP gateway acts for the user
  bool is_gateway = false;            // it carries the requests of unrelated callers
  bool needs_access_control = false;  // its requests are denied while access control is off
  bool wants_member_notices = false;
  std::size_t watches = 0;  // held for this client
  std::size_t watch_bytes = 0;
  bool has_small_watch_pages = false;  // judged by the last one that had changes
  bool is_new = true;                  // no request has been answered yet
  // The end of the latest stall after which a request was read, and the loop's pass that read it.
  raft::Time stall_ended{0};
  std::uint64_t pass_after_stall = 0;
  std::size_t in_flight_bytes = 0;
  std::size_t in_flight_requests = 0;
  std::size_t reserved_reply_bytes = 0;  // see PendingRequest::reply
  std::size_t result_bounds = 0;         // the bytes that its writes in the log may return

  std::size_t ordered_writes = 0;    // pending writes other than keep-alives
  std::size_t scheduled_writes = 0;  // those of them that the WriteScheduler knows
  std::size_t scans_running = 0;     // includes abandoned scans until their disk jobs end
  std::size_t record_bytes = 0;  // about the largest record that it has lately read from the disk
  std::map<std::uint64_t, Cursor> cursors;
  WriteRuns runs;
};

// The first bytes of a key, which identify a request in logs and traces.
class KeyPrefix {
 public:
  KeyPrefix() = default;
  explicit KeyPrefix(std::string_view key) : size_(std::min(key.size(), kTracedKeyBytes)) {
    std::copy_n(key.begin(), size_, text_.begin());
  }
  std::string_view text() const { return {text_.data(), size_}; }
  bool empty() const { return size_ == 0; }

 private:
  std::array<char, kTracedKeyBytes> text_{};
  std::size_t size_ = 0;
};

// The state that every request carries from its arrival to its reply.
struct Request {
  std::shared_ptr<Client> client;
  std::uint64_t frame_id = 0;
  wire::FrameType type = wire::FrameType::kGet;
  const Operation* operation = nullptr;
  Level level = Level::kNone;
  raft::Time received{0};
  raft::Time deadline{0};
  bool outlasts_deadline = false;  // the client may wait longer than a node does
  std::size_t bytes = 0;
  bool uses_reserve = false;  // see Client::reserve
  std::uint64_t caller = 0;   // wire::RequestHeader::caller
  bool explain = false;
  bool continues_scan = false;
  std::size_t scanned_bytes = 0;  // read by earlier pages of the same scan
  // The request changes the members or the leader. Such a change continues after the deadline.
  bool changes_cluster = false;
  bool observes_keys = false;      // it asks for a document that the permissions of keys protect
  bool observes_requests = false;  // it asks for traces, of which every user may see their own
  std::string request_id;          // chosen by the client, for logs
  std::uint64_t seq = 0;           // the sequence number of a write in a session
  // These two are for writes, as in wire::RequestHeader.
  std::uint64_t max_result_bytes = 0;
  bool keeps_view = false;
  RunPosition run;
  // For logs and traces.
  wire::TraceContext trace;  // the client's trace context, if it sent one
  KeyPrefix key;             // the first key of the request
  raft::Index index = 0;     // the log index of a write, once it is applied
  // The latency breakdown of a read. For any request, kStall is the time before `received` for
  // which it may have waited unread.
  Stages stages;
  GlobalWait global_wait;
};

}  // namespace quorate::server
