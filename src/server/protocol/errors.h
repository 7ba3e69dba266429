// Builds the errors that clients receive.
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "raft/types.h"
#include "src/memory/account.h"

namespace quorate::wire {
class Error;
enum Cause : int;
enum Code : int;
}  // namespace quorate::wire

namespace quorate::server {

// wire::Error has two numbers, `have` and `want`, whose meaning depends on the error code. These
// structs name them.
struct OverLimit {
  std::uint64_t size = 0;  // bytes or a count
  std::uint64_t limit = 0;
};
struct NotCaughtUp {
  raft::Index applied = 0;
  raft::Index wanted = 0;
};
// The ids of two different clusters or incarnations.
struct HistoryMismatch {
  std::uint64_t actual = 0;
  std::uint64_t requested = 0;
};
// The index of a key's last write.
struct LastWrite {
  raft::Index index = 0;  // 0 if the key is absent
};
struct SessionSequence {
  std::uint64_t seq = 0;  // the sequence number that the session has reached
  std::uint64_t requested = 0;
};
struct FreeSpace {
  std::uint64_t free_bytes = 0;
};
struct BelowFloor {
  raft::Index floor = 0;
  raft::Index requested = 0;  // 0 if unknown
};
using ErrorDetails = std::variant<std::monostate, OverLimit, NotCaughtUp, HistoryMismatch,
                                  LastWrite, SessionSequence, FreeSpace, BelowFloor>;

// `message` tells a person what is wrong and what to do.
[[gnu::cold]] wire::Error MakeError(wire::Code code, std::string message,
                                    const ErrorDetails& details = {});
[[gnu::cold]] wire::Error MakeError(wire::Code code, wire::Cause cause, std::string message,
                                    const ErrorDetails& details = {});

// Tells the client not to repeat the request at this node, because its database is corrupt.
void BlameCorruption(wire::Error& error);

// Errors that several places return.
wire::Error ShuttingDown();
wire::Error MalformedCommand();
wire::Error UnknownCommandField();
wire::Error MalformedFrame();  // also for a header that does not parse
wire::Error OutOfMemory(const memory::Account& account);
wire::Error ApplyStopped(raft::Index applied);
wire::Error HistoryIsOff();
wire::Error OutsideHistoryPrefix();
wire::Error LeaseNotFound(std::uint64_t id);

}  // namespace quorate::server
