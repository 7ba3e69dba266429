#include "src/server/service/scan_handler.h"

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "client/common/validation.h"
#include "client/proto/limits.h"
#include "src/server/protocol/errors.h"
#include "src/server/protocol/scan_page_writer.h"
#include "src/server/rpc/kept_views.h"
#include "src/server/rpc/past_reads.h"
#include "src/server/rpc/read_executor.h"
#include "src/server/rpc/request_tracker.h"
#include "src/server/rpc/responder.h"
#include "src/server/util/clock.h"
#include "storage/state/access/access_control.h"
#include "storage/state/counting_state.h"
#include "storage/state/history/history_rows.h"
#include "storage/state/history/read_history.h"
#include "storage/state/skip_limit.h"
#include "storage/state/state_machine.h"
#include "storage/state/watch/range_counter.h"

namespace quorate::server {

// The counter of the current state machine, which a snapshot install replaces. For the read worker.
class SharedCounter {
 public:
  storage::RangeCounter& For(const std::shared_ptr<const storage::StateMachine>& state) {
    if (state_.lock() != state) counter_ = {};
    state_ = state;
    return counter_;
  }

 private:
  std::weak_ptr<const storage::StateMachine> state_;
  storage::RangeCounter counter_;
};

namespace {

// Unless the client sets the page size, it starts small, for scans that are abandoned early. It
// then doubles until pages reach kGrownPageBytes. Larger pages would delay other reads.
constexpr std::size_t kDefaultPageItems = 256;
constexpr std::size_t kGrownPageBytes = 128 << 10;
constexpr std::size_t kMaxPageItems = 10'000;
constexpr std::size_t kMaxCountedPerPage = 100'000;
// If known counts do not help, the etcd port remembers where each of its pages ended.
constexpr std::size_t kCountedPerSinglePage = 2'048;
// A page may exceed kMaxPageBytes by one record, and must still fit into a frame. A client
// disconnects on an oversized frame, so its scan could never get past that point.
constexpr std::size_t kMaxPageBytes = 512 << 10;
// Without a cursor, each page has to open a view and seek, so these pages are longer.
constexpr std::size_t kMaxSinglePageBytes = 1 << 20;
// Room for a last record that is longer than the first. Growing the buffer copies the whole page.
constexpr std::size_t kPageSlackBytes = 64 << 10;
static_assert(wire::kMaxStoredValueBytes + wire::kMaxKeyBytes + 2 * ScanPageWriter::kItemOverhead +
                  wire::kMaxHeaderBytes <=
              wire::kMaxClientFrameBytes);
// Limits the work for a page of a past state, in which many keys of the range may be absent, or
// have a large current value that is read in vain.
constexpr std::size_t kMaxAbsentPerPage = 2'048;
constexpr std::size_t kMaxSkippedBytes = 4 << 20;
// Limits the work for a page that sends only keys or a count.
constexpr std::size_t kMaxReadBytes = 1 << 20;
// A job steps over this many deleted keys. Its page then continues in another job, because clients
// take an empty first page of the current state for an empty range.
constexpr std::size_t kMaxDeletedPerJob = 16'384;
constexpr std::size_t kCursorBytes = 1 << 10;  // without its bounds
// Scans stop waiting for a place once all cursors of the connection have been idle this long.
constexpr raft::Duration kMaxWaitForIdleCursors{1'000'000};

Cursor::Content ContentOf(const wire::ScanRequest& scan) {
  using enum Cursor::Content;
  if (!scan.count_only()) return scan.keys_only() ? kKeys : kRecords;
  return scan.max_items() == 0 && scan.limit() == 0 ? kTotal : kCount;
}

Cursor FirstPage(const wire::ScanRequest& scan, raft::Index as_of) {
  const std::size_t most = scan.count_only() ? kMaxCountedPerPage : kMaxPageItems;
  const std::size_t counted = scan.single_page() ? kCountedPerSinglePage : kMaxCountedPerPage;
  const std::size_t default_items = scan.count_only() ? counted : kDefaultPageItems;
  return {.view = nullptr,
          .next = scan.first(),
          .last = scan.last(),
          .content = ContentOf(scan),
          .max_items =
              scan.max_items() == 0 ? default_items : std::min<std::size_t>(scan.max_items(), most),
          .grows = scan.max_items() == 0 && !scan.count_only(),
          .remaining = scan.limit() == 0 ? std::numeric_limits<std::uint64_t>::max() : scan.limit(),
          .as_of = as_of,
          .read = {}};
}

struct EncodedPage {
  std::size_t max_bytes = kMaxPageBytes;
  ScanPageWriter items;
  std::uint64_t count = 0;
  std::size_t read_bytes = 0;       // of keys and values, sent or not
  std::optional<std::string> next;  // the first key of the next page
  std::size_t absent = 0;           // these two are for a past state
  std::size_t skipped_bytes = 0;
  std::optional<std::string> paused_at;  // where the next job continues this page
  bool may_expire = false;               // any of its records
};

// Adds a record unless the page is full. Returns whether another one may follow.
bool AddToPage(const Cursor& from, std::string_view key, const storage::RecordHead& head,
               std::string_view value, EncodedPage& page) {
  const std::string_view sent = from.content == Cursor::Content::kRecords ? value : "";
  const bool fits =
      page.count == 0 || page.items.bytes() + sent.size() <= wire::kMaxStoredValueBytes;
  if (page.count == from.max_items || page.items.bytes() >= page.max_bytes ||
      page.read_bytes >= kMaxReadBytes || !fits) {
    page.next = key;
    return false;
  }
  page.read_bytes += key.size() + value.size();
  page.may_expire = page.may_expire || head.MayExpire();
  if (from.content == Cursor::Content::kRecords || from.content == Cursor::Content::kKeys) {
    if (page.count == 0) {  // the first record is the best guess at the others
      const std::size_t bytes = key.size() + sent.size() + ScanPageWriter::kItemOverhead;
      const auto items = std::min<std::uint64_t>(from.max_items, from.remaining);
      page.items.Reserve(
          std::min<std::uint64_t>(2 * items * bytes, page.max_bytes + bytes + kPageSlackBytes));
    }
    page.items.Add(key, head, sent);
  }
  return ++page.count < from.remaining;
}

storage::Status ReadCurrentPage(const storage::StateView& view,
                                const storage::HistoryStatus& history, const Cursor& from,
                                std::string_view first, EncodedPage& page, storage::Work& work) {
  const storage::SkipLimit limit(kMaxDeletedPerJob);
  const std::optional<std::string>& stop = limit.stop(storage::Family::kRecords);
  bool open = true;
  const auto visit = [&](std::string_view key, const storage::RecordHead& head,
                         std::string_view value) {
    if (stop && key >= *stop) return false;
    work.Read(1, key.size() + value.size());
    open = AddToPage(from, key, ReportedHead(head, history.Covers(key)), value, page);
    return open;
  };
  constexpr auto kCached = storage::ReadableState::Caching::kFill;
  QUORATE_RETURN_IF_ERROR(from.content == Cursor::Content::kRecords
                              ? view.ForEach(first, from.last, visit)
                              : view.ForEachHead(first, from.last, kCached, visit));
  if (open) page.paused_at = stop;
  return {};
}

// Returns the first key whose record or past rows may be incomplete.
std::optional<std::string> PastStopOf(const storage::SkipLimit& limit) {
  const std::optional<std::string>& record = limit.stop(storage::Family::kRecords);
  const std::optional<std::string>& row = limit.stop(storage::Family::kRows);
  if (!row) return record;
  std::string key;
  storage::ParsePastRow(*row, key);
  return record ? std::min(*record, key) : key;
}

bool AddPastKey(const Cursor& from, const storage::PastKey& past, EncodedPage& page) {
  if (page.absent == kMaxAbsentPerPage || page.skipped_bytes >= kMaxSkippedBytes) {
    page.next = past.key;
    return false;
  }
  page.skipped_bytes += past.skipped_bytes;
  if (past.head) return AddToPage(from, past.key, *past.head, past.value, page);
  ++page.absent;
  return true;
}

storage::Status ReadPastPage(const storage::ReadableState& view, const Cursor& from,
                             std::string_view first, EncodedPage& page) {
  const storage::SkipLimit limit(kMaxDeletedPerJob);
  std::string unvisited(first);  // a cursor may stop among the later rows of a visited key
  bool open = true;
  const auto visit = [&](const storage::PastKey& past) {
    if (const auto stop = PastStopOf(limit); stop && past.key >= *stop) return false;
    unvisited.assign(past.key).push_back('\0');
    open = AddPastKey(from, past, page);
    return open;
  };
  QUORATE_RETURN_IF_ERROR(storage::ForEachAsOf(view, first, from.last, from.as_of, visit,
                                               from.content == Cursor::Content::kRecords));
  if (const auto stop = PastStopOf(limit); stop && open)
    page.paused_at = std::max(*stop, unvisited);
  return {};
}

std::size_t NextPageItems(const Cursor& from, const EncodedPage& page) {
  const bool grow =
      from.grows && page.count == from.max_items && page.items.bytes() < kGrownPageBytes;
  return grow ? std::min(2 * from.max_items, kMaxPageItems) : from.max_items;
}

// Later pages read the same state, so the proof of its freshness ages with it. A quorum's
// confirmation is an anchor too: its index covers everything committed before the request arrived.
Read ForLaterPages(const Read& first, raft::Time received) {
  Read read;
  if (first.need.exact) read.need = first.need;
  read.need.max_lag = first.need.max_lag;
  read.anchor = first.anchor;
  read.clock = first.clock;
  const Confirmation* confirmed = first.confirmed();
  if (confirmed != nullptr && confirmed->failure == raft::ReadFailure::kNone && !confirmed->lease) {
    read.anchor = raft::Anchor{confirmed->index, received};
  }
  return read;
}

// The deleter of a view. It keeps the state machine alive, so that the files stay while in use.
struct ViewOwner {
  std::shared_ptr<const storage::StateMachine> state;
  std::shared_ptr<storage::StateView> view;

  void operator()(storage::StateView* /*view*/) const {}
};

// False if a snapshot was installed after the view was opened.
bool IsViewOf(const std::shared_ptr<storage::StateView>& view, const storage::StateMachine& state) {
  return std::get_deleter<ViewOwner>(view)->state.get() == &state;
}

wire::Error ScanLimitError(std::size_t open, std::size_t limit) {
  return MakeError(wire::TOO_MANY, wire::CAUSE_SCAN_LIMIT,
                   fmt::format("{} scans are open on this connection, and the limit is {}. Finish "
                               "a scan first",
                               open, limit),
                   OverLimit{open, limit});
}

// A scan has a place from the first read of its first page until its cursor ends.
class PageLookup final : public Lookup {
 public:
  // `cursor_id` identifies the cursor if more pages follow. With 0, the page names the next key.
  PageLookup(std::shared_ptr<Client> client, Cursor from, std::uint64_t cursor_id,
             std::shared_ptr<SharedCounter> counter, std::size_t max_open,
             std::shared_ptr<const KeptView> kept = nullptr)
      : client_(std::move(client)),
        from_(std::move(from)),
        cursor_id_(cursor_id),
        counter_(std::move(counter)),
        max_open_(max_open),
        kept_(std::move(kept)) {
    if (from_.view != nullptr) running_.emplace(client_->scans_running);
  }
  PageLookup(PageLookup&&) = default;
  // A later page that was rejected, for example for lack of memory, may be requested again.
  ~PageLookup() override {
    if (from_.view != nullptr && !replied_ && status && client_->connection != nullptr) {
      client_->cursors[cursor_id_] = std::move(from_);
    }
  }

  bool IsAllowed(const storage::AccessPolicy& access, const std::string& user) const override {
    return access.Allows(user, storage::Permission::kRead, from_.next, from_.last);
  }
  std::vector<KeySet::Span> Spans() const override {
    if (from_.content == Cursor::Content::kTotal) return {};
    return {{from_.next, from_.last}};
  }
  // Stepping to the next record is much cheaper than a lookup.
  std::size_t DiskCost() const override { return 1 + from_.max_items / 8; }
  bool ReadMemory(const storage::StateMachine& /*state*/) override { return false; }

  bool NeedsPlace() const override { return !running_; }
  Place TakePlace(const Request& request, Responder& responder) override {
    const std::size_t open = client_->cursors.size() + client_->scans_running;
    if (open < max_open_) {
      running_.emplace(client_->scans_running);
      return Place::kTaken;
    }
    if (client_->scans_running > 0) return Place::kLater;
    const auto is_active = [since = BootTime() - kMaxWaitForIdleCursors](const auto& cursor) {
      return cursor.second.last_used > since;
    };
    if (std::ranges::any_of(client_->cursors, is_active)) return Place::kLater;
    responder.Reject(request, ScanLimitError(open, max_open_));
    return Place::kNever;
  }

  void ReadDisk(const std::shared_ptr<const storage::StateMachine>& state) override {
    if (!unfinished) BeginPage(state);
    ++work.lookups;
    const std::string first = std::exchange(page_.paused_at, std::nullopt).value_or(from_.next);
    status = ReadPage(first, state);
    unfinished = page_.paused_at.has_value();
    if (page_.may_expire) locality = storage::Locality::kMayExpire;
    if (page_.next) locality = storage::Locality::kUnvisitedKeys;
  }
  std::size_t ResultBytes() const override { return page_.items.bytes(); }
  // Assigning an empty page would keep the buffer.
  void DropResult() override { const EncodedPage dropped = std::move(page_); }

  void Reply(const Request& request, const Read& read, ReadExecutor& reads) override {
    replied_ = true;
    running_.reset();
    if (!available_) return reads.Reject(request, std::move(available_.error()));
    if (page_.next && cursor_id_ == 0) {
      page_.items.SetResume(*page_.next);
    } else if (page_.next) {
      client_->cursors[cursor_id_] = {
          .view = view_,
          .next = *page_.next,
          .last = from_.last,
          .content = from_.content,
          .max_items = NextPageItems(from_, page_),
          .grows = from_.grows,
          .remaining = from_.remaining - page_.count,
          .as_of = from_.as_of,
          .read = ForLaterPages(read, request.received),
          .bytes = from_.bytes + page_.read_bytes,
          .last_used = BootTime(),
          .charge = memory::Charge(client_->memory,
                                   kCursorBytes + page_.next->size() + from_.last.size())};
    }
    const std::string body =
        std::move(page_.items)
            .Finish(page_.count, page_.next ? cursor_id_ : 0,
                    [&](std::uint64_t deadline_us) { return reads.RemainingTtl(deadline_us); });
    wire::ReplyHeader& header = reads.NewCertifiedHeader(request, read, *this);
    header.set_found(true);
    reads.responder().Send(request, header, body);
  }

 private:
  void BeginPage(const std::shared_ptr<const storage::StateMachine>& state) {
    view_ = from_.view;
    if (!view_) {
      std::shared_ptr<storage::StateView> view = state->View();
      view_ = {view.get(), ViewOwner{state, view}};
    }
    at = view_->at();
    page_ = {};
    if (cursor_id_ == 0) page_.max_bytes = kMaxSinglePageBytes;
  }

  // The history's settings and floor are those of the view, so a compaction does not end a scan
  // that has a cursor.
  storage::Status ReadPage(std::string_view first,
                           const std::shared_ptr<const storage::StateMachine>& state) {
    const auto history = storage::ReadHistoryStatus(*view_);
    if (!history) return storage::Forward(history);
    if (from_.as_of != 0) {
      available_ = ValidatePastRead(*history, history->Covers(from_.next, from_.last), from_.as_of);
      if (!available_) return ReadKeptPage(first);
    }
    if (from_.content == Cursor::Content::kTotal && IsViewOf(view_, *state)) {
      storage::RangeCounter& counter = counter_->For(state);
      auto counted =
          counter.Count({*view_, state->changes(), at.index, from_.as_of, first, from_.last}, work);
      work.lookups += counter.TakeLookups();
      if (!counted) return storage::Forward(counted);
      if (std::optional<storage::RangeCounter::Part>& part = *counted) {
        page_.count += part->count;
        (page_.count == 0 ? page_.paused_at : page_.next) = std::move(part->resume);
        return {};
      }
    }
    if (from_.as_of == 0) return ReadCurrentPage(*view_, *history, from_, first, page_, work);
    return ReadPastPage(storage::CountingState(*view_, work), from_, first, page_);
  }

  storage::Status ReadKeptPage(std::string_view first) {
    if (kept_ == nullptr) return {};
    const storage::Result<bool> readable = kept_->CanRead(from_.next, from_.last, from_.as_of);
    if (!readable) return storage::Forward(readable);
    if (!*readable) return {};
    available_ = {};
    return ReadPastPage(storage::CountingState(*kept_->view, work), from_, first, page_);
  }

  std::shared_ptr<Client> client_;
  std::optional<ScopedCount> running_;
  Cursor from_;
  std::uint64_t cursor_id_;
  std::shared_ptr<SharedCounter> counter_;
  std::size_t max_open_;
  std::shared_ptr<const KeptView> kept_;
  std::shared_ptr<storage::StateView> view_;
  EncodedPage page_;
  Validation<wire::Error> available_;
  bool replied_ = false;
};

Validation<wire::Error> ValidateScan(const wire::ScanRequest& scan, const Client& client) {
  const std::size_t longest = std::max(scan.first().size(), scan.last().size());
  if (longest > wire::kMaxKeyBytes) {
    return tl::make_unexpected(MakeError(
        wire::TOO_LARGE, fmt::format("range bounds are limited to {} bytes", wire::kMaxKeyBytes),
        OverLimit{longest, wire::kMaxKeyBytes}));
  }
  if (scan.cursor() != 0 && !client.cursors.contains(scan.cursor())) {
    return tl::make_unexpected(
        MakeError(wire::CURSOR_EXPIRED,
                  "the cursor is unknown on this connection: it expired after 30 s of inactivity, "
                  "or is in use. Start the scan again"));
  }
  return {};
}

}  // namespace

ScanHandler::ScanHandler(const Deps& deps)
    : deps_(deps), counter_(std::make_shared<SharedCounter>()) {}

void ScanHandler::Handle(const wire::Frame& frame, Request request) {
  wire::ScanRequest scan;
  if (!ParseHeader(request, frame, scan)) return;
  const std::shared_ptr<Client> client = request.client;
  request.key = KeyPrefix(scan.first());
  if (auto valid = ValidateScan(scan, *client); !valid) {
    return deps_.responder.Reject(request, std::move(valid.error()));
  }
  const bool first_page = scan.cursor() == 0;
  ReadNeed need;
  request.level = Level::kEventual;
  if (first_page && !deps_.reads.Parse(request, scan.freshness(), need)) return;
  if (!deps_.requests.Admit(request, scan.header())) return;
  const std::size_t max_open = deps_.limits.max_cursors;
  if (first_page && client->cursors.size() >= max_open) {
    return deps_.responder.Reject(request, ScanLimitError(client->cursors.size(), max_open));
  }
  if (first_page) {
    const std::uint64_t cursor_id = scan.single_page() ? 0 : ++last_cursor_;
    const raft::Index write = scan.single_page() ? scan.header().kept_view() : 0;
    auto kept = deps_.views.Find(*client, write, request.received);
    return deps_.reads.Start(std::move(request), need,
                             PageLookup(client, FirstPage(scan, need.as_of()), cursor_id, counter_,
                                        max_open, std::move(kept)));
  }
  // A later page reads the cursor's view, regardless of later commits.
  Cursor cursor = std::move(client->cursors.extract(scan.cursor()).mapped());
  const Read read = cursor.read;
  if (cursor.as_of != 0) request.level = Level::kAsOf;
  request.continues_scan = true;
  request.scanned_bytes = cursor.bytes;
  deps_.reads.StartOnDisk(
      std::move(request), read,
      std::make_shared<PageLookup>(client, std::move(cursor), scan.cursor(), counter_, max_open));
}

}  // namespace quorate::server
