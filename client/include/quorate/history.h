// History keeps the earlier versions of the keys under one prefix. AsOf(), Client::Snapshot(level)
// and Client::Transact() need it. See docs/concepts/history.md.
//
//   client.EnableHistory({.prefix = "accounts/", .retention = 24h});
//   const auto put = client.Put("accounts/alice", "100");
//   const auto then = client.Get("accounts/alice", {.level = quorate::AsOf(put->token)});
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "quorate/read.h"
#include "quorate/string_arg.h"
#include "quorate/write.h"

namespace quorate {

// An absent limit stays as it is. If history was off, it gets the default: one hour, and 2 GiB.
struct HistoryOptions {
  std::string prefix{};                                  // empty: all keys
  std::optional<std::chrono::milliseconds> retention{};  // 1 s to ten years; 0: no time limit
  std::optional<std::uint64_t> max_bytes{};              // at least 1 MiB; 0: no size limit

  HistoryOptions& Prefix(StringViewArg value) { return prefix = value, *this; }
  HistoryOptions& Retention(std::chrono::milliseconds value) { return retention = value, *this; }
  HistoryOptions& MaxBytes(std::uint64_t value) { return max_bytes = value, *this; }
};

// The reply to EnableHistory(), DisableHistory() and CompactHistory().
struct HistoryReply {
  std::uint64_t floor = 0;  // after the change
  WriteReply write{};
};

struct HistoryStatus {
  bool enabled = false;
  std::string prefix{};
  std::uint64_t floor = 0;                 // the lowest revision that can be read
  std::chrono::milliseconds retention{0};  // 0: no time limit
  std::uint64_t max_bytes = 0;             // 0: no size limit
  std::uint64_t changes = 0;               // stored, including those that await removal
  std::uint64_t bytes = 0;                 // of those changes, before compression
  std::uint64_t removed_below = 0;         // all changes below this revision have been removed
};

// Selects a page of a key's versions.
struct VersionQuery {
  std::string key{};
  std::uint64_t after = 0;  // only versions with a higher revision
  std::uint32_t limit = 0;  // 0: the node's choice. The node may return fewer
};

// One put or delete of a key.
struct KeyVersion {
  std::uint64_t revision = 0;
  bool deleted = false;  // if true, the fields below are empty
  std::string value{};
  std::uint64_t create_revision = 0;  // these three are as in GetReply
  std::uint64_t version = 0;
  std::uint64_t lease = 0;
};

// The reply to ReadHistory() and ListVersions().
struct HistoryPage : ReadReply {
  HistoryStatus status{};
  // Oldest first. The first one may be below the floor, if it was still current at the floor.
  std::vector<KeyVersion> versions{};
  bool more = false;  // continue with VersionQuery::after set to the last revision
};

}  // namespace quorate
