// What reads take and what they answer.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "quorate/certificate.h"
#include "quorate/explanation.h"
#include "quorate/key_ttl.h"
#include "quorate/level.h"
#include "quorate/options.h"
#include "quorate/string_arg.h"
#include "quorate/token.h"

namespace quorate {

struct ReadOptions {
  quorate::Level level = kStrong;
  // If not empty, it replaces a level of kStrong. Any other level also applies: its token is added
  // to each step, and the read fails with kInvalid unless each step then satisfies that level.
  quorate::Sla sla{};
  std::chrono::milliseconds timeout{0};  // as in CallOptions, like the three below
  std::uint64_t node = 0;
  std::string request_id{};
  quorate::Cancellation cancellation{};
  // Whether the read includes what this client has seen; absent: Options::session_guarantees.
  std::optional<bool> session_guarantees{};
  bool explain = false;       // the reply or the error has an Explanation
  std::string traceparent{};  // as in CallOptions
  std::uint64_t caller = 0;   // as in WriteOptions; the callers take turns on a node's disk

  ReadOptions& Level(const quorate::Level& value) { return level = value, *this; }
  ReadOptions& Sla(const quorate::Sla& value) { return sla = value, *this; }
  ReadOptions& Timeout(std::chrono::milliseconds value) { return timeout = value, *this; }
  ReadOptions& Node(std::uint64_t value) { return node = value, *this; }
  ReadOptions& RequestId(std::string_view value) { return request_id = value, *this; }
  ReadOptions& Cancellation(const quorate::Cancellation& value) {
    return cancellation = value, *this;
  }
  ReadOptions& SessionGuarantees(bool value) { return session_guarantees = value, *this; }
  ReadOptions& Explain(bool value = true) { return explain = value, *this; }
  ReadOptions& Traceparent(std::string_view value) { return traceparent = value, *this; }
};

// Why a rung of an SLA was passed over.
struct Miss {
  std::size_t rung = 0;  // counted from 0
  Error error;
};

// What every read's reply says about itself.
struct ReadReply {
  Certificate certificate{};
  // Covers the state that was read, and what the client had seen when the read or its scan began.
  // It equals position() for AsOf(), and with session guarantees unless kServeAnyway applies.
  Token token{};
  // At most so old when the call was made, on this client's own clock alone, whatever the nodes'
  // clocks did: known where the client has itself seen, so long ago, that the state's index was the
  // newest (client-anchored bound).
  std::optional<std::chrono::microseconds> client_age{};
  std::size_t rung = 0;        // with an SLA: the one that was met
  std::vector<Miss> misses{};  // and why those before it were not
  std::shared_ptr<const Explanation> explanation{};

  // The state that was read, for AsOf() or WatchOptions::from. `token` may be later.
  Token position() const {
    return {.cluster_id = token.cluster_id,
            .incarnation = certificate.incarnation,
            .term = certificate.entry_term,
            .index = certificate.applied_index};
  }
};

struct GetReply : ReadReply {
  bool found = false;
  std::string value{};         // empty if not found
  std::uint64_t revision = 0;  // index of the write that made the value; 0 if not found
  KeyTtl ttl{};                // the remaining time; empty: the key has no TTL
  // For keys that have history, the write that created the key, and the number of its versions
  // since then, from 1. Both are 0 for other keys.
  std::uint64_t create_revision = 0;
  std::uint64_t version = 0;
  std::uint64_t lease = 0;  // that the key is attached to; 0: none
};

struct Item {
  std::string key{};
  std::string value{};
  std::uint64_t revision = 0;
  KeyTtl ttl{};  // as in GetReply
  // The key is deleted when a session ends. Set by scans and multi-gets.
  bool attached = false;
  std::uint64_t create_revision = 0;  // these three are as in GetReply
  std::uint64_t version = 0;
  std::uint64_t lease = 0;
  // With ScanOptions::separator: it stands for all keys that start with `key`, its only field.
  bool is_prefix = false;
};

// All keys at one index.
struct MultiGetReply : ReadReply {
  std::vector<Item> items{};  // of the keys that exist, in the order asked
};

// Scans.

struct Range {
  Range() = default;  // all keys
  Range(StringArg from, StringArg to) : first(std::move(from)), last(std::move(to)) {}
  // Compilers quote the next line. Clang would not if the constructor were explicit.
  Range(std::string_view) = delete;  // use Range::Prefix(), Range::Key() or Range::From()

  std::string first{};  // inclusive
  std::string last{};   // exclusive; empty: to the end

  static Range All() { return {}; }
  static Range Prefix(StringViewArg prefix);
  // Only this key.
  static Range Key(StringViewArg key) {
    constexpr std::size_t kLongestBound = 4096;  // as for keys, so no key extends one of this size
    if (key.size() >= kLongestBound) return Prefix(key);
    return {std::string(key), std::string(key) + '\0'};
  }
  // This key and all later ones.
  static Range From(StringViewArg key) { return {std::string(key), {}}; }
};

struct ScanOptions {
  quorate::Level level = kStrong;        // of the first page: the others are at its index
  std::uint32_t page_items = 0;          // 0: the node's choice; the node may return fewer
  bool count_only = false;               // pages carry counts, no items
  std::chrono::milliseconds timeout{0};  // per page
  std::uint64_t node = 0;
  std::string request_id{};
  quorate::Cancellation cancellation{};
  std::optional<bool> session_guarantees{};
  std::string traceparent{};  // as in CallOptions
  bool keys_only = false;     // items have empty values
  // The scan ends after this many keys, and leaves no cursor open. 0: no limit.
  std::uint64_t limit = 0;
  // Scan() opens no cursor, and sets ScanPage::resume instead. ForEach() and ScanAll() ignore it.
  bool single_page = false;
  std::uint64_t caller = 0;  // as in ReadOptions
  // Lists one level: keys that contain the separator after the range's prefix appear as one item
  // for each next segment, with Item::is_prefix. Limits and counts then apply to items. At most 256
  // bytes.
  std::string separator{};
  // The length of that prefix, to list a part of a level. Absent: the length of the longest prefix
  // that covers the range.
  std::optional<std::size_t> prefix_bytes{};
  // Goes through the same range from its highest key down, so `limit` selects its last keys.
  bool descending = false;

  ScanOptions& Level(const quorate::Level& value) { return level = value, *this; }
  ScanOptions& PageItems(std::uint32_t value) { return page_items = value, *this; }
  ScanOptions& CountOnly(bool value = true) { return count_only = value, *this; }
  ScanOptions& KeysOnly(bool value = true) { return keys_only = value, *this; }
  ScanOptions& Limit(std::uint64_t value) { return limit = value, *this; }
  ScanOptions& Descending(bool value = true) { return descending = value, *this; }
  ScanOptions& Separator(StringViewArg value) { return separator = value, *this; }
  ScanOptions& PrefixBytes(std::size_t value) { return prefix_bytes = value, *this; }
  ScanOptions& SinglePage(bool value = true) { return single_page = value, *this; }
  ScanOptions& Timeout(std::chrono::milliseconds value) { return timeout = value, *this; }
  ScanOptions& Node(std::uint64_t value) { return node = value, *this; }
  ScanOptions& RequestId(std::string_view value) { return request_id = value, *this; }
  ScanOptions& Cancellation(const quorate::Cancellation& value) {
    return cancellation = value, *this;
  }
  ScanOptions& SessionGuarantees(bool value) { return session_guarantees = value, *this; }
  ScanOptions& Traceparent(std::string_view value) { return traceparent = value, *this; }
};

// Where a scan goes on. It lives on one connection of one Client and dies with it, or after 30 s
// without use. It names one page: used again, it gives that page or kCursorExpired.
struct Cursor {
  std::uint64_t id = 0;
  std::uint64_t connection = 0;

  explicit operator bool() const { return id != 0; }
};

// All pages of one scan are the state at one index.
struct ScanPage : ReadReply {
  std::vector<Item> items{};
  std::uint64_t count = 0;  // keys in this page, also with count_only
  Cursor next{};            // false: this was the last page
  bool marks_attached = false;  // true in every page from a node
  // With single_page: Range::first of the rest of the range, or its Range::last if the scan
  // descends. Empty: the scan is complete.
  std::string resume{};
};

// What Client::ForEach has gone through.
struct ScanSummary {
  std::uint64_t count = 0;  // items given out; with count_only: keys
  Token position{};         // the state of all items, for AsOf() or WatchOptions::from
};

}  // namespace quorate
