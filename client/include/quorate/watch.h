// Watches deliver the changes in a key range in log order, each change exactly once. A watch whose
// range has history (history.h) can resume from any revision that the history retains.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "quorate/callback.h"
#include "quorate/certificate.h"
#include "quorate/level.h"
#include "quorate/options.h"
#include "quorate/read.h"
#include "quorate/string_arg.h"
#include "quorate/token.h"

namespace quorate {

// The metadata of one version of a key that has history.
struct RecordMeta {
  std::uint64_t revision = 0;         // of the write that stored this version
  std::uint64_t create_revision = 0;  // of the write that created the key
  std::uint64_t version = 0;          // the number of writes since then, from 1
  std::uint64_t lease = 0;            // the lease that the key is attached to, or 0
  friend bool operator==(const RecordMeta&, const RecordMeta&) = default;
};

struct KeyChange {
  std::string key{};
  std::uint64_t revision = 0;  // log index of the write, shared by all of its changes
  bool deleted = false;
  std::string value{};  // empty if deleted
  // The previous value, if WatchOptions::previous is set and the key existed. For keys without
  // history, it is omitted after plain puts and range deletes, and if it exceeds 64 KiB.
  std::optional<std::string> previous{};
  // These two are set only for keys that have history.
  std::optional<RecordMeta> record{};           // absent if deleted
  std::optional<RecordMeta> previous_record{};  // set together with `previous`
  // Only in MirrorOptions::on_change: this is a difference that a reload has found. If the key was
  // deleted, `revision` is the index of the reloaded state, because that of the write is unknown.
  bool from_reload = false;
};

// The default of WatchOptions::max_age and MirrorOptions::max_age.
inline constexpr std::chrono::milliseconds kDefaultWatchMaxAge{3000};

// A position within the changes of one log entry. The default is its start.
struct EntryOffset {
  std::uint32_t changes = 0;  // of the watched range, before this position
  std::uint32_t hint = 0;     // saves the node from counting them
};

// A page ends with a whole log entry, however large that is, unless WatchOptions::offset is set.
struct ChangePage {
  std::vector<KeyChange> changes{};  // empty if nothing changed up to `next`
  Token next{};                      // all changes up to here were delivered; resume from it
  // A staleness bound: all changes committed more than this long before the page arrived have been
  // delivered. Absent if the node knew no bound, or had more changes than fit into one page.
  std::optional<std::chrono::microseconds> age{};
  Certificate certificate{};  // of the node that answered; empty if none did
  // Empty unless no node could prove that its data is younger than WatchOptions::max_age. The page
  // is still correct, but later changes may exist.
  std::string trouble{};
  // Set if the entry after `next` is unfinished. Pass it as WatchOptions::offset for the rest.
  std::optional<EntryOffset> offset{};
};

struct WatchOptions {
  // The watch delivers changes after this position: position() of an earlier read, or
  // ChangePage::next. If it is absent, the watch starts now.
  std::optional<Token> from{};
  bool previous = false;  // include previous values where they are known
  // While nothing changes, an empty page arrives at least this often.
  std::chrono::milliseconds quiet{5000};
  std::uint64_t node = 0;  // this and the next two fields are as in CallOptions
  std::string request_id{};
  quorate::Cancellation cancellation{};
  // The watch moves to another node when its node's data is older than this, or when the node is
  // silent for this long. A watch that is pinned to a node stays there and reports trouble. An idle
  // watch polls twice in this time. Limited to between 100 ms and an hour, as `quiet` is.
  std::chrono::milliseconds max_age = kDefaultWatchMaxAge;
  // Only for Watch(). Called with the reason when no node is fresh or reachable, again when the
  // reason changes, and with "" when the trouble has ended. It runs where `each` runs. An
  // exception from either ends the watch with kCallbackFailed, or leaves a blocking Watch().
  Callback<void(const std::string& trouble)> on_trouble{};
  // If not 0, a page arrives as soon as the watch has reached this revision, even if nothing has
  // changed. Pages with earlier changes may precede it, so check ChangePage::next. Use the revision
  // of a strong read to learn when the watch has caught up.
  std::uint64_t answer_at = 0;
  std::uint64_t caller = 0;  // as in ReadOptions
  // A large write arrives in parts, which the client collects into one page. This is called on the
  // client's loop with each part but the last, so that the program can count the memory and cancel
  // the watch. It must not throw or block.
  Callback<void(const std::vector<KeyChange>& part)> on_part{};
  // If set, each part of a large write is a page of its own, and the first page starts at this
  // position in the entry after `from`.
  std::optional<EntryOffset> offset{};

  WatchOptions& From(const Token& value) { return from = value, *this; }
  WatchOptions& Previous(bool value = true) { return previous = value, *this; }
  WatchOptions& Quiet(std::chrono::milliseconds value) { return quiet = value, *this; }
  WatchOptions& Node(std::uint64_t value) { return node = value, *this; }
  WatchOptions& RequestId(std::string_view value) { return request_id = value, *this; }
  WatchOptions& Cancellation(const quorate::Cancellation& value) {
    return cancellation = value, *this;
  }
  WatchOptions& MaxAge(std::chrono::milliseconds value) { return max_age = value, *this; }
  WatchOptions& OnTrouble(Callback<void(const std::string&)> value) {
    return on_trouble = std::move(value), *this;
  }
  WatchOptions& AnswerAt(std::uint64_t value) { return answer_at = value, *this; }
};

struct MirrorOptions {
  // While nothing changes, Mirror::Age() is refreshed at this interval.
  std::chrono::milliseconds quiet{1000};
  // Called on the client's loop after each update of the copy. After a reload, `changes` has all
  // differences from the old copy, in key order. It is empty after the initial load, and after a
  // reload without differences. Must not block. If it throws, the copy stays up to date and later
  // changes are still passed to it. Mirror::Trouble() reports the exception until a later call
  // returns.
  Callback<void(const std::vector<KeyChange>& changes)> on_change{};
  std::chrono::milliseconds max_age = kDefaultWatchMaxAge;  // as in WatchOptions
  // Of the initial load. With kEventual, any node can load the copy, even without a quorum.
  quorate::Level level = kStrong;

  MirrorOptions& Quiet(std::chrono::milliseconds value) { return quiet = value, *this; }
  MirrorOptions& OnChange(Callback<void(const std::vector<KeyChange>&)> value) {
    return on_change = std::move(value), *this;
  }
  MirrorOptions& MaxAge(std::chrono::milliseconds value) { return max_age = value, *this; }
  MirrorOptions& Level(const quorate::Level& value) { return level = value, *this; }
};

// A local copy of a range, kept up to date until the last handle or the client is destroyed. The
// copy is always the state at one log index. It is reloaded if changes were missed, for example
// after the cluster was restored from a backup. Otherwise it never goes back. Thread-safe.
//
// No on_change begins after the last handle is destroyed. Outside callbacks, that destructor waits
// up to a second for one that is running.
class Mirror {
 public:
  // Waits for the initial load. Returns false on timeout, or if the mirror has stopped without it.
  bool Wait(std::chrono::milliseconds time) const;
  // Waits until the copy includes `token`, such as that of a write to any key, and returns at().
  // on_change may not have run yet. kDeadline: `time` has passed. kDiverged: the token is from
  // another cluster, or from before a restore. kClosed: the mirror has stopped. kDenied: the range
  // is not readable. kInvalid: the call would have to wait on the client's loop, where
  // Client::AsyncWaitFor() works.
  Result<Token> WaitFor(const Token& token, std::chrono::milliseconds time) const;

  // These three read the copy, provided that Age() is at most `max_age`. kWaitForever accepts any
  // age. They never wait. kNotCaughtUp: the copy is not loaded yet, so call Wait() first. kStale:
  // it may be older than `max_age`. Items have no TTL, and only keys that have history have a lease
  // and a version.

  // Returns the key's item, or nothing if the key does not exist. kInvalid: it is outside the
  // range.
  Result<std::optional<Item>> Read(StringViewArg key, std::chrono::milliseconds max_age) const;
  // Returns all items, sorted by key.
  Result<std::vector<Item>> ReadAll(std::chrono::milliseconds max_age) const;
  // Returns the number of keys.
  Result<std::size_t> Count(std::chrono::milliseconds max_age) const;

  // A read must be able to fail. Compilers quote these lines, so each comment is an error message.
  void Get(StringViewArg key) const = delete;  // use Read(key, kWaitForever).value()
  void Items() const = delete;                 // use ReadAll(kWaitForever).value()
  void size() const = delete;                  // use Count(kWaitForever).value()

  Token at() const;  // the position of the copy; empty before the initial load
  // The copy includes all writes committed more than this long ago. Absent if no bound is known.
  std::optional<std::chrono::microseconds> Age() const;
  // Empty while the copy is kept up to date. Otherwise the reason: no node is reachable or younger
  // than MirrorOptions::max_age, a request fails, or the last call of on_change threw.
  std::string Trouble() const;
  // Stops the updates for all handles, which stay readable. Outside callbacks, it waits without a
  // limit for a running on_change.
  void StopAndWait() const;

  struct State;
  explicit Mirror(std::shared_ptr<State> state) : state_(std::move(state)) {}

 private:
  friend class Client;

  std::shared_ptr<State> state_;
};

}  // namespace quorate
