// All changes of a native key range between two revisions. Each change is encoded as an event at
// most once, however many watches send it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "quorate/read.h"
#include "quorate/watch.h"
#include "src/etcd_api/rpc/key_space.h"
#include "src/etcd_api/watch/event.h"
#include "src/memory/account.h"

namespace quorate::etcd_api::watch {

// Only a message with one revision, or a fragment with one event, exceeds this size.
inline constexpr std::size_t kEventBytesPerMessage = std::size_t{1} << 20;

bool Contains(const Range& outer, const Range& inner);
// The memory that a ChangeWindow needs for these changes.
std::size_t MemoryOf(const std::vector<KeyChange>& changes);

// The events that a watch asks for.
struct Interest {
  Range range{};
  std::uint64_t start = 0;  // the first revision
  bool puts = true;
  bool deletes = true;
  bool previous = false;
  std::uint64_t floor = 0;  // when the watch was created. An event below it counts as removed
};

// The events of whole revisions for one message.
struct Selection {
  std::vector<Event> events{};  // valid until the window changes
  std::size_t bytes = 0;
  std::uint64_t through = 0;     // the watch has no other event up to this revision
  std::uint64_t last_event = 0;  // its revision; 0 if there are no events
  std::size_t examined = 0;      // the number of changes
  // The revision after `through` has no complete event, because history was off when it was
  // written, or because it is below Interest::floor.
  bool incomplete = false;
};

class ChangeWindow {
 public:
  // `previous` says whether its pages include previous values. They are charged to `account`.
  ChangeWindow(std::shared_ptr<const KeySpace> keys, Range range, std::uint64_t after,
               bool previous = false, std::shared_ptr<memory::Account> account = nullptr)
      : keys_(std::move(keys)),
        range_(std::move(range)),
        previous_(previous),
        after_(after),
        through_(after),
        memory_(std::move(account)) {}
  ChangeWindow(const ChangeWindow&) = delete;
  ChangeWindow& operator=(const ChangeWindow&) = delete;

  const Range& range() const { return range_; }
  bool previous() const { return previous_; }
  const memory::Charge& memory() const { return memory_; }
  std::uint64_t after() const { return after_; }
  std::uint64_t through() const { return through_; }
  // Set if the window ends with a part of the revision after through().
  const std::optional<EntryOffset>& offset() const { return offset_; }

  // The page must start at or before through(). Changes that the window has had are skipped.
  // The window takes over the page's charge.
  void Append(ChangePage page, memory::Charge charge = {});
  // Drops the oldest revisions until the changes need at most `bytes` of memory.
  void Trim(std::size_t bytes);

  // Selects the next events after `position`, which must not precede after(), up to `limit`.
  // As in etcd, an event at `floor` has no prev_kv, which is from a compacted revision.
  Selection Select(const Interest& interest, std::uint64_t position, std::uint64_t limit,
                   std::uint64_t floor = 0);

 private:
  struct Entry {
    KeyChange change;
    EventFrame frame{};  // empty until a watch needs it
  };

  std::optional<std::vector<std::size_t>> LookUp(const Range& range, std::size_t first,
                                                 std::size_t max_keys);
  std::vector<std::size_t> Candidates(const Range& range, std::uint64_t start);

  const std::shared_ptr<const KeySpace> keys_;
  const Range range_;
  const bool previous_;
  std::uint64_t after_;
  std::uint64_t through_;
  std::optional<EntryOffset> offset_;
  std::deque<Entry> entries_;
  memory::Charge memory_;
  // The keys and serial numbers of the oldest entries. LookUp() adds the others when it needs them.
  std::set<std::pair<std::string_view, std::size_t>> by_key_;
  std::size_t dropped_ = 0;  // the serial number of the first entry
};

}  // namespace quorate::etcd_api::watch
