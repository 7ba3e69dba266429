#include "jepsen/workload/followers.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "jepsen/workload/http/event_stream.h"
#include "jepsen/workload/padding.h"

namespace quorate::workload {
namespace {

// The library chooses each watcher's node, so there must be enough for every node to get one.
constexpr int kFollowersOfEachKind = 5;
// Streams at one node share their requests, which needs more streams than a small cluster has
// nodes.
constexpr int kStayingStreams = 3;
constexpr int kRoamingStreams = 2;
constexpr std::chrono::milliseconds kScanRetryDelay{200};
constexpr std::chrono::milliseconds kCatchUpPollInterval{100};
constexpr std::chrono::microseconds kCatchUpWait = std::chrono::seconds(12);  // the limit is 10 s

}  // namespace

class Follower {
 public:
  Follower(Run& run, int number, Range range) : range_(std::move(range)), worker_(run, number) {
    page_ = worker_.Begin("follow", "");
  }

  void StartWatch(std::uint64_t pinned_node) { Spawn(worker_.run(), Watch(pinned_node)); }

  void StartStream(bool roams) { Spawn(worker_.run(), ReadStreams(roams)); }

  void StartMirror() {
    MirrorOptions options;
    options.on_change = [this](const std::vector<KeyChange>& changes) { OnMirrorChange(changes); };
    mirror_ = worker_.client().Mirror(range_, options);
  }

  std::uint64_t position() const { return mirror_ ? mirror_->at().index : received_; }

  // Records the changes that were received since the last call.
  void RecordProgress() {
    received_ = position();
    RecordPage();
  }

  // Records the contents of a loaded Mirror as a read.
  void RecordCopy() {
    if (!mirror_) return;
    const Result<std::vector<Item>> items = mirror_->ReadAll(kWaitForever);
    if (!items) return;
    Operation read = worker_.Begin("read", "");
    read["level"] = "eventual";
    read["result"] = Operation::object();
    for (const Item& item : *items) read["result"][item.key] = Unpadded(item.value);
    worker_.SucceedAt(std::move(read), position());
  }

 private:
  void NamePort(Operation& operation) const {
    if (stream_node_ == 0) return;
    operation["node"] = stream_node_;
    operation["port"] = "http";
  }

  void RecordPage() {
    NamePort(page_);
    if (stream_node_ != 0) page_["stays"] = true;
    page_["value"] = recorded_;
    page_["result"] = std::exchange(changes_, Operation::array());
    worker_.SucceedAt(std::move(page_), received_);
    page_ = worker_.Begin("follow", "");
    recorded_ = received_;
  }

  // The changes up to `index` are skipped, because the whole range has been read there.
  void SkipTo(std::uint64_t index) {
    RecordPage();
    recorded_ = received_ = index;
  }

  // The differences of a reload omit the writes that were overwritten, so it counts as a read.
  void OnMirrorChange(const std::vector<KeyChange>& changes) {
    if (changes.empty() || changes.front().from_reload) {
      SkipTo(position());
      return RecordCopy();
    }
    AppendChanges(changes, changes_);
    received_ = position();
  }

  // Reads the range, and returns the position from which to watch.
  awaitable<Token> Load() {
    for (;;) {
      const Token start = co_await ScanAndStartWatch(worker_, range_);
      if (start) {
        SkipTo(start.index);
        co_return start;
      }
      co_await Pause(worker_.run(), kScanRetryDelay);
    }
  }

  // Only COMPACTED restarts the watch. After any other error the checker finds it stuck.
  awaitable<void> Watch(std::uint64_t pinned_node) {
    const std::function<bool(ChangePage&)> each = [this](const ChangePage& page) {
      AppendChanges(page.changes, changes_);
      received_ = page.next.index;
      return true;
    };
    WatchOptions options;
    options.node = pinned_node;
    for (;;) {
      options.from = co_await Load();
      Operation watch = worker_.Begin("watch", "");
      const auto end = co_await worker_.client().AsyncWatch(range_, each, options, use_awaitable);
      if (end || end.error().code == ErrorCode::kClosed) co_return;
      worker_.Fail(std::move(watch), end.error());
      if (end.error().code != ErrorCode::kCompacted) co_return;
    }
  }

  // Each `follow` operation names one node.
  void OnStreamNode(std::uint64_t node) {
    if (node != stream_node_ && stream_node_ != 0) RecordPage();
    stream_node_ = node;
  }

  // The position never goes back, so that the checker finds changes that arrive again.
  void OnStreamPage(const ChangePage& page) {
    if (worker_.run().settings.bug == Bug::kStreamStalls) {
      if (first_term_ == 0) first_term_ = page.next.term;
      stalled_ = stalled_ || page.next.term > first_term_;
      if (stalled_) return;
    }
    // An earlier id has covered this change, which the checker sees only between two operations.
    if (!page.changes.empty() && page.changes.front().revision <= received_) RecordPage();
    AppendChanges(page.changes, changes_);
    received_ = std::max(received_, page.next.index);
  }

  // Like Watch(), through the HTTP ports.
  awaitable<void> ReadStreams(bool roams) {
    http::EventStream stream(worker_, range_, roams,
                             {.on_node = std::bind_front(&Follower::OnStreamNode, this),
                              .on_page = std::bind_front(&Follower::OnStreamPage, this)});
    for (;;) {
      const Token start = co_await Load();
      Operation watch = worker_.Begin("watch", "");
      const Error error = co_await stream.Follow(start);
      NamePort(watch);
      worker_.Fail(std::move(watch), error);
      if (error.code != ErrorCode::kCompacted) co_return;
    }
  }

  const Range range_;
  Operation page_;                          // the next `follow` operation
  Operation changes_ = Operation::array();  // after recorded_ and up to received_
  std::uint64_t recorded_ = 0;
  std::uint64_t received_ = 0;
  std::uint64_t stream_node_ = 0;  // 0 for a watcher of the library
  std::uint64_t first_term_ = 0;   // these two are for Bug::kStreamStalls
  bool stalled_ = false;
  Worker worker_;
  std::optional<Mirror> mirror_;
};

awaitable<Token> ScanAndStartWatch(Worker& worker, Range range) {
  Operation operation = worker.Begin("read", "");
  operation["level"] = "strong";
  Operation items = Operation::object();
  ScanOptions options;
  options.timeout = worker.run().settings.timeout;
  auto page = co_await worker.client().AsyncScan(range, options, use_awaitable);
  const Certificate certificate = page ? page->certificate : Certificate{};
  const Token token = page ? page->position() : Token{};
  for (;;) {
    if (!page) {
      worker.Fail(std::move(operation), page.error());
      co_return Token{};
    }
    for (const Item& item : page->items) items[item.key] = Unpadded(item.value);
    if (!page->next) break;
    page = co_await worker.client().AsyncScanNext(page->next, options, use_awaitable);
  }
  operation["result"] = std::move(items);
  worker.Succeed(std::move(operation), certificate);
  co_return token;
}

void AppendChanges(const std::vector<KeyChange>& changes, Operation& list) {
  for (const KeyChange& one : changes) {
    const Operation value = one.deleted ? Operation(nullptr) : Operation(Unpadded(one.value));
    list.push_back(Operation::array({one.revision, one.key, value}));
  }
}

Followers::Followers(Run& run, const Range& range) : run_(run) {
  const Settings& settings = run.settings;
  const auto add = [&]() -> Follower& {
    const int number = settings.clients + static_cast<int>(followers_.size());
    return *followers_.emplace_back(std::make_unique<Follower>(run, number, range));
  };
  for (std::uint64_t i = 0; i < kFollowersOfEachKind; ++i) {
    add().StartWatch(settings.bug == Bug::kWatcherStays ? 1 + i % settings.endpoints.size() : 0);
    add().StartMirror();
  }
  if (!settings.http_ports.empty()) {
    for (int i = 0; i < kStayingStreams + kRoamingStreams; ++i) {
      add().StartStream(/*roams=*/i >= kStayingStreams);
    }
  }
  Spawn(run, RecordPeriodically());
}

Followers::~Followers() = default;

awaitable<void> Followers::RecordPeriodically() {
  for (;;) {
    co_await Pause(run_, kFollowInterval);
    for (const auto& follower : followers_) follower->RecordProgress();
  }
}

bool Followers::IsAnyBefore(std::uint64_t index) const {
  return std::any_of(followers_.begin(), followers_.end(),
                     [index](const auto& follower) { return follower->position() < index; });
}

awaitable<void> Followers::AwaitIndex(Worker& worker, std::uint64_t index) {
  const std::int64_t deadline = run_.recorder.Now() + kCatchUpWait.count();
  const std::string absent = worker.Key("absent");
  while (IsAnyBefore(index) && run_.recorder.Now() < deadline) {
    co_await worker.Read(absent, Form::kText, kStrong);
    co_await Pause(run_, kCatchUpPollInterval);
  }
  for (const auto& follower : followers_) {
    follower->RecordProgress();
    follower->RecordCopy();
  }
}

}  // namespace quorate::workload
