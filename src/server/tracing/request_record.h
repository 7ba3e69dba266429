// What a node remembers of a completed request, and its form in the "requests" document.
#pragma once

#include <chrono>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "client/proto/wire.pb.h"
#include "raft/types.h"
#include "src/server/protocol/request.h"
#include "src/server/protocol/stages.h"

namespace quorate::server {

struct Blocker;
struct GatewayCall;
struct ReadIndexRecord;

struct RequestRecord {
  std::chrono::system_clock::time_point at;  // time of the reply
  std::string request_id{};
  wire::TraceContext trace{};  // empty if it belongs to no trace
  std::string user{};          // as TracedUser() returns it
  std::string client{};
  const Operation* operation = nullptr;
  Level level = Level::kNone;
  KeyPrefix key{};
  raft::Duration took{0};
  Stages stages{};
  std::shared_ptr<const Blocker> behind{};  // null unless it waited for known work
  wire::Error error{};                      // code OK on success
  raft::Index index = 0;                    // log index of a write
  raft::NodeId quorum_by = raft::kNoNode;
  bool is_gateway_call = false;  // `client` is then the port
};

RequestRecord RecordOf(const GatewayCall& call);

// Returns the name of an authenticated user, and an empty view for a member or an anonymous caller.
std::string_view TracedUser(std::string_view user);

// The user to whose own requests a document is restricted, or nullopt for an administrator.
using TraceViewer = std::optional<std::string_view>;

nlohmann::ordered_json ToJson(const RequestRecord& record, const TraceViewer& viewer);
// `id` is the request ID or trace ID by which the record was found.
nlohmann::ordered_json ToJson(const ReadIndexRecord& record, std::string_view id);

}  // namespace quorate::server
