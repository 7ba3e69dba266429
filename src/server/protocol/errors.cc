#include "src/server/protocol/errors.h"

#include <format>
#include <utility>

#include "client/proto/wire.pb.h"
#include "src/format/valid_utf8.h"

namespace quorate::server {
namespace {

// The values of wire::Error's `have` and `want`.
using HaveAndWant = std::pair<std::uint64_t, std::uint64_t>;

struct ToNumbers {
  HaveAndWant operator()(std::monostate) const { return {0, 0}; }
  HaveAndWant operator()(const OverLimit& over) const { return {over.size, over.limit}; }
  HaveAndWant operator()(const NotCaughtUp& state) const { return {state.applied, state.wanted}; }
  HaveAndWant operator()(const HistoryMismatch& history) const {
    return {history.actual, history.requested};
  }
  HaveAndWant operator()(const LastWrite& write) const { return {write.index, 0}; }
  HaveAndWant operator()(const SessionSequence& session) const {
    return {session.seq, session.requested};
  }
  HaveAndWant operator()(const FreeSpace& space) const { return {space.free_bytes, 0}; }
  HaveAndWant operator()(const BelowFloor& past) const { return {past.floor, past.requested}; }
};

}  // namespace

wire::Error MakeError(wire::Code code, std::string message, const ErrorDetails& details) {
  const auto [have, want] = std::visit(ToNumbers(), details);
  wire::Error error;
  error.set_code(code);
  const bool is_text = FindInvalidUtf8(message) == std::string_view::npos;
  error.set_message(is_text ? std::move(message) : ToValidUtf8(message));
  error.set_have(have);
  error.set_want(want);
  return error;
}

wire::Error MakeError(wire::Code code, wire::Cause cause, std::string message,
                      const ErrorDetails& details) {
  wire::Error error = MakeError(code, std::move(message), details);
  error.set_cause(cause);
  return error;
}

wire::Error ShuttingDown() {
  return MakeError(wire::SHUTTING_DOWN, "this node is shutting down. Use another node");
}

wire::Error MalformedFrame() {
  return MakeError(wire::PROTOCOL,
                   "malformed frame: the data does not follow the Quorate protocol");
}

wire::Error MalformedCommand() {
  return MakeError(wire::INVALID, "the request body is not a valid command");
}

wire::Error UnknownCommandField() {
  return MakeError(wire::UNSUPPORTED,
                   "the command has a field that is unknown to this version: omit it, or upgrade "
                   "every node first");
}

wire::Error OutOfMemory(const memory::Account& account) {
  const auto [used, limit] = account.PoolUsage();
  return MakeError(
      wire::OVERLOADED,
      std::format(
          "this connection or its user has reached its share of the node's memory for clients. The "
          "connection holds {} bytes and all clients {}, of {} (--memory, --max-client-bytes). "
          "Read "
          "pending responses, hold fewer watches, or back off and retry",
          account.held(), used, limit),
      OverLimit{used, limit});
}

void BlameCorruption(wire::Error& error) {
  error.set_because(wire::INTERNAL);
}

wire::Error ApplyStopped(raft::Index applied) {
  wire::Error error = MakeError(wire::NOT_CAUGHT_UP,
                                "this node's database is corrupt, so it has stopped applying "
                                "entries. Use another node, and run `quorate doctor`",
                                NotCaughtUp{applied, applied + 1});
  BlameCorruption(error);
  return error;
}

wire::Error HistoryIsOff() {
  return MakeError(wire::INVALID,
                   "history is off, so the cluster keeps no past versions. Run `quorate history on "
                   "--prefix PREFIX` to keep them from now on");
}

wire::Error OutsideHistoryPrefix() {
  return MakeError(wire::INVALID,
                   "the request names keys outside the prefix that has history, which `quorate "
                   "history status` shows. To change the prefix, run `quorate history off` and "
                   "then `quorate history on --prefix PREFIX`");
}

wire::Error LeaseNotFound(std::uint64_t id) {
  return MakeError(
      wire::LEASE_NOT_FOUND,
      std::format("lease {} has expired, was revoked or was never granted. Grant a new lease", id));
}

}  // namespace quorate::server
