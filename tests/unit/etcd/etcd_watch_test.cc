// Watch streams of the etcd API, against a source whose answers the tests release one by one.
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "client/proto/field_writer.h"
#include "src/etcd_api/watch/page_memory.h"
#include "src/etcd_api/watch/stream.h"
#include "tests/unit/etcd/fake_watch_port.h"

namespace quorate::etcd_api::etcd_watch_test {
namespace {

using fake_watch_port::Cancel;
using fake_watch_port::Creation;
using fake_watch_port::FakeSource;
using fake_watch_port::Port;
using fake_watch_port::Progress;
using std::chrono::seconds;
using watch::Clock;

TEST(EtcdWatch, AnswersRequestsInOrderAndContinuesAfterTheLastOne) {
  Port port;
  for (const auto& request : {Creation("a", "", 0, 1), Creation("a"), Creation("b"),
                              Creation("a", "", 0, 2), Creation("b", "b"), Cancel(1), Cancel(9)}) {
    port.Send(request);
  }
  port.call->EndRequests();
  EXPECT_EQ(port.Told(),
            "1@10 created;0@10 created;2@10 created;"
            "-1@10 created canceled mvcc: duplicate watch ID provided on the WatchStream;"
            "-1@10 created canceled mvcc: watcher range is empty;1@10 canceled;");
  EXPECT_EQ(port.watches, 2U);
  port.source->Put({"a", "ab"});
  EXPECT_EQ(port.Told(), "0@12 +a;");
  port.call->Cancel();
  port.stream.reset();
  EXPECT_EQ(port.watches, 0U);
}

TEST(EtcdWatch, ACreationDoesNotUseAnEarlierRead) {
  Port port;
  port.Send(Creation("a"));
  port.Poll();
  port.Send(Creation("a"));
  port.source->AnswerState();
  port.source->Put({"a"});
  EXPECT_EQ(port.Told(), "0@10 created;1@12 created;0@12 +a;");
}

TEST(EtcdWatch, AppliesFiltersAndAddsPreviousValues) {
  Port port;
  pb::WatchRequest deletes = Creation("a");
  deletes.mutable_create_request()->add_filters(pb::NOPUT);
  deletes.mutable_create_request()->set_prev_kv(true);
  port.Send(deletes);
  port.Send(Creation("a"));
  port.Told();
  port.source->Put({"a"});
  EXPECT_EQ(port.Told(), "1@12 +a;");
  port.source->log.push_back({.key = "p/a",
                              .revision = ++port.source->revision,
                              .deleted = true,
                              .previous = "v",
                              .previous_record = RecordMeta{12, 12, 1, 0}});
  const std::string told = port.Told();
  EXPECT_TRUE(told == "0@13 -a<v;1@13 -a;" || told == "1@13 -a;0@13 -a<v;") << told;
}

TEST(EtcdWatch, SplitsARevisionOnlyIntoFragments) {
  Port port;
  const std::string large(400 << 10, 'v');
  port.source->Put({"a"}, large);
  port.source->Put({"b", "c", "d"}, large);
  pb::WatchRequest request = Creation("a", "z", 11);
  port.Send(request);
  EXPECT_EQ(port.Told(), "0@14 created;0@13 +a;0@14 +b +c +d;");
  request.mutable_create_request()->set_fragment(true);
  port.Send(request);
  EXPECT_EQ(port.Told(), "1@14 created;1@13 +a;1@14 +b +c ...;1@14 +d;");
}

TEST(EtcdWatch, StartsAtTheFloorButNotBelowIt) {
  Port port;
  port.source->floor = port.source->Put({"a"});
  port.Send(Creation("a", "", 12));
  EXPECT_EQ(port.Told(), "0@12 created;0@12 +a;");
  port.Send(Creation("a", "", 11));
  EXPECT_EQ(port.Told(), "1@12 created;1@12 canceled 12;");
}

TEST(EtcdWatch, StartsBelowTheFloorOnlyWithoutAnEventThere) {
  for (const bool fragments : {false, true}) {
    Port port;
    port.source->knows_all_changes = true;
    port.source->Put({"a"});
    port.source->floor = port.source->Put({"b"});
    const auto told = [&](const char* key) {
      pb::WatchRequest request = Creation(key, "", 11);
      request.mutable_create_request()->set_fragment(fragments);
      port.Send(request);
      return port.Told();
    };
    EXPECT_EQ(told("a"), "0@14 created;0@14 canceled 14;");
    EXPECT_EQ(told("b"), "1@14 created;1@14 +b;");
    EXPECT_EQ(told("c"), "2@14 created;");
    port.source->requested_floor = 12;
    EXPECT_EQ(told("c"), "3@14 created;3@14 canceled 14;");
    port.source->Put({"c"});
    EXPECT_EQ(port.Told(), "2@16 +c;");
  }
}

TEST(EtcdWatch, ConfirmsTheCancellationOfACompactedWatchOnce) {
  Port port;
  port.source->floor = port.source->Put({"a"});
  for (const bool reuses_id : {false, true}) {
    port.Send(Creation("a", "", 11, 7));
    EXPECT_EQ(port.Told(), "7@12 created;7@12 canceled 12;");
    if (reuses_id) port.Send(Creation("a", "", 0, 7));
    port.Send(Cancel(7));
    port.Send(Cancel(7));
    EXPECT_EQ(port.Told(), reuses_id ? "7@12 created;7@12 canceled;" : "7@12 canceled;");
  }
}

TEST(EtcdWatch, ASlowWatchResumesFromHistoryUnlessThatIsCompacted) {
  for (const bool compacted : {false, true}) {
    Port port;
    port.Send(Creation("a", "z"));
    port.Told();
    port.call->SetWritable(false);
    for (const char* key : {"a", "b", "c"}) {
      port.source->Put({key}, std::string(watch::Feed::kWindowBytes, 'v'));
      EXPECT_EQ(port.Told(), "");
    }
    if (compacted) port.source->floor = 14;
    port.call->SetWritable(true);
    EXPECT_EQ(port.Told(), compacted ? "0@10 canceled 14;" : "0@13 +a;0@15 +b;0@16 +c;");
  }
}

TEST(EtcdWatch, AWriteWithoutHistoryEndsTheWatch) {
  Port port;
  port.Send(Creation("a"));
  port.Told();
  port.source->Put({"a"});
  port.source->Put({"a"});
  port.source->log.back().record.reset();
  EXPECT_EQ(port.Told(), "0@13 +a;0@13 canceled 15;");
}

TEST(EtcdWatch, SendsNothingBelowAFutureStart) {
  Port port;
  pb::WatchRequest request = Creation("a", "", 14);
  request.mutable_create_request()->set_progress_notify(true);
  port.Send(request);
  port.Told();
  port.source->Put({"a"});
  port.Send(Progress());
  port.Settle();
  port.stream->OnTick(Clock::now() + seconds(5));
  EXPECT_EQ(port.Told(), "");
  port.source->Put({"a"});
  port.Settle();
  port.stream->OnTick(Clock::now() + seconds(11));
  EXPECT_EQ(port.Told(), "0@14 +a;0@14;");
}

TEST(EtcdWatch, ManyWatchesShareFewNativeRequests) {
  Port port;
  for (int key = 0; key < 1000; ++key) port.Send(Creation(std::to_string(key)));
  EXPECT_TRUE(port.call->paused);
  port.Told();
  EXPECT_EQ(port.watches, 1000U);
  EXPECT_EQ(port.source->requests.size(), watch::Hub::kMaxNarrowFeeds + 1);
  port.source->Put({"777"});
  EXPECT_EQ(port.Told(), "777@12 +777;");
}

TEST(EtcdWatch, MoreRangesGetTheirOwnFeedOnlyIfTheyDoNotOverlap) {
  Port disjoint;
  Port nested;
  for (int i = 1000; i < 1300; ++i) {
    disjoint.Send(Creation(std::to_string(i) + '/', std::to_string(i) + '0'));
    nested.Send(Creation(std::to_string(i), "2"));
  }
  disjoint.Told();
  nested.Told();
  EXPECT_EQ(disjoint.source->requests.size(), watch::Hub::kMaxDisjointFeeds + 1);
  EXPECT_EQ(nested.source->requests.size(), watch::Hub::kMaxNarrowFeeds + 1);
  disjoint.source->Put({"1100/a"});
  EXPECT_EQ(disjoint.Told(), "100@12 +1100/a;");
}

TEST(EtcdWatch, QuietWatchesFetchTheirPagesTogether) {
  Port port;
  std::vector<std::string> keys;
  for (int key = 100; key < 300; ++key) keys.push_back(std::to_string(key));
  port.source->Put(keys);
  port.source->Put({"other"});
  port.source->Put({"other"});
  for (const std::string& key : keys) port.Send(Creation(key, "", 11));
  port.Poll();
  port.source->AnswerState();
  port.Poll();
  // The first feed starts after the change, so each watch needs one page.
  for (int round = 0; round < 20; ++round) {
    for (std::size_t i = port.source->requests.size(); i > 0; --i) port.source->AnswerPage(i - 1);
    port.Poll();
  }
  EXPECT_EQ(port.TakeResponses().size(), 2 * keys.size());
}

TEST(EtcdWatch, ConnectionsDoNotWaitForEachOthersPages) {
  const auto source = std::make_shared<FakeSource>();
  const auto fetcher = std::make_shared<watch::Fetcher>(source, std::make_shared<KeySpace>("p/"));
  const FakeCall neighbour;
  const FakeCall bystander;
  std::vector<watch::Fetcher::Pending> pending;
  for (std::uint64_t position = 1; position <= 100; ++position) {
    const FakeCall& call = position < 100 ? neighbour : bystander;
    pending.push_back(fetcher->Fetch({.range = Range::Prefix("p/")}, position,
                                     memory::Charge(call.memory()), [](const auto& /*page*/) {}));
  }
  ASSERT_EQ(source->requests.size(), watch::Fetcher::kMaxPerConnection + 1);
  EXPECT_EQ(source->requests.back().first.after, 100U);
}

TEST(EtcdWatch, AbandonedReadsThatWaitForATurnGiveUpTheirPlaces) {
  using watch::Fetcher;
  const auto source = std::make_shared<FakeSource>();
  const auto fetcher = std::make_shared<Fetcher>(source, std::make_shared<KeySpace>("p/"));
  std::uint64_t position = source->floor;
  const auto fetch = [&](const FakeCall& call) {
    return fetcher->Fetch({.range = Range::Prefix("p/")}, ++position, memory::Charge(call.memory()),
                          [](const auto& /*page*/) {});
  };
  std::vector<Fetcher::Pending> running(Fetcher::kMaxRunning);
  for (Fetcher::Pending& read : running) read = fetch(FakeCall());
  const FakeCall late;
  std::vector<Fetcher::Pending> abandoned(2 * Fetcher::kMaxPerConnection);
  for (Fetcher::Pending& read : abandoned) read = fetch(late);
  const Fetcher::Pending wanted = fetch(late);
  abandoned.clear();
  fetcher->Prune();
  ASSERT_TRUE(source->AnswerPage(0));
  ASSERT_EQ(source->requests.size(), Fetcher::kMaxRunning);
  EXPECT_EQ(source->requests.back().first.after, position);
}

TEST(EtcdWatch, LateConnectionsShareOneReadOfALargeRevision) {
  const auto source = std::make_shared<FakeSource>();
  const auto fetcher = std::make_shared<watch::Fetcher>(source, std::make_shared<KeySpace>("p/"));
  const std::uint64_t revision =
      source->Put(std::vector<std::string>(watch::Fetcher::kManyChanges + 1, "k"));
  std::vector<watch::Fetcher::Pending> pending;
  int pages = 0;
  const auto fetch = [&](const FakeCall& call) {
    pending.push_back(fetcher->Fetch({.range = Range::Prefix("p/")}, revision - 1,
                                     memory::Charge(call.memory()),
                                     [&](const auto& page) { pages += page ? 1 : 0; }));
  };
  const FakeCall first;
  for (int watches = 0; watches < 2; ++watches) {
    fetch(first);
    ASSERT_EQ(source->requests.size(), 1U) << "the reader's own watches do not wait";
    source->AnswerPage(0);
  }
  for (int tick = 0; tick < watch::Fetcher::kRestTicks; ++tick) {
    fetch(FakeCall());
    EXPECT_TRUE(source->requests.empty());
    fetcher->Prune();
  }
  ASSERT_EQ(source->requests.size(), 1U);
  source->AnswerPage(0);
  EXPECT_EQ(pages, 2 + watch::Fetcher::kRestTicks);
}

TEST(EtcdWatch, AStreamThatIsNotWritableHoldsNoPage) {
  Port port;
  port.source->Put({"a"}, std::string(1 << 20, 'v'));
  port.Send(Creation("a", "", 11));
  port.Poll();
  port.source->AnswerState();
  port.Poll();
  EXPECT_FALSE(port.source->requests.at(0).first.previous);
  port.call->SetWritable(false);
  port.source->AnswerPage(0);
  EXPECT_GT(port.call->memory()->held(), 1U << 20);
  EXPECT_EQ(port.Told(), "0@12 created;");
  EXPECT_LT(port.pool->used(), watch::kSmallPageBytes);
  port.call->SetWritable(true);
  EXPECT_EQ(port.Told(), "0@12 +a;");
}

// The first of two watches has an event that does not fit beside the neighbour's memory.
struct StarvedPort : Port {
  explicit StarvedPort(Clock::duration max_wait = seconds(600))
      : Port(/*requires_leader=*/false, 8 << 20, max_wait) {
    Send(Creation("a"));
    Send(Creation("b"));
    Told();
    source->Put({"a"}, std::string(1 << 20, 'v'));
  }
  void RunUntilWaitEnds() {
    loop.restart();
    while (call->memory()->has_waiters()) ASSERT_GT(loop.run_one_for(seconds(30)), 0U);
  }

  memory::Charge neighbour{std::make_shared<memory::Account>(pool, memory::Port::kEtcd),
                           (7 << 20) - (300 << 10)};
};

TEST(EtcdWatch, AReleaseWakesAWatchThatWaitsForMemory) {
  StarvedPort port;
  port.source->Put({"b"});
  port.Send(Progress());
  EXPECT_EQ(port.Told(), "1@14 +b;");
  EXPECT_LT(port.pool->used(), port.neighbour.bytes() + watch::kSmallPageBytes);
  port.neighbour.Resize(0);
  port.RunUntilWaitEnds();
  EXPECT_EQ(port.Told(), "0@14 +a;-1@14;");
  port.source->Put({"a"}, std::string(10'000, 'v'));
  EXPECT_EQ(port.Told(), "0@16 +a;");
  EXPECT_GT(port.call->last_reserved_bytes, 10'000U);
}

TEST(EtcdWatch, AWatchDoesNotWaitForMemoryForEver) {
  StarvedPort port(std::chrono::milliseconds(1));
  port.Settle();
  port.RunUntilWaitEnds();
  EXPECT_EQ(port.Told(), "");
  EXPECT_EQ(port.call->status.value_or(Status()).code, Code::kUnavailable);
}

TEST(EtcdWatch, AWaitForMemoryEndsWithItsWatchOrStream) {
  for (const bool whole_stream : {false, true}) {
    StarvedPort port;
    port.Settle();
    EXPECT_TRUE(port.call->memory()->has_waiters());
    port.stream.reset();
    whole_stream ? port.call->Cancel() : port.Send(Cancel(0));
    port.Settle();
    EXPECT_FALSE(port.call->memory()->has_waiters());
  }
}

TEST(EtcdWatch, ARevisionThatCanNeverFitEndsOnlyItsWatch) {
  Port port(/*requires_leader=*/false, 1 << 20);
  for (int key = 0; key < 20; ++key) port.Send(Creation(std::to_string(key)));
  port.Told();
  port.source->Put({"18"}, std::string(1 << 20, 'v'));  // both share the feed of all keys
  port.source->Put({"19"});
  const std::string told = port.Told();
  EXPECT_NE(told.find("canceled the next events need"), std::string::npos) << told;
  EXPECT_NE(told.find("19@14 +19;"), std::string::npos) << told;
  EXPECT_EQ(port.watches, 19U);
}

TEST(EtcdWatch, TheNodesLimitsLeaveAShareToOthers) {
  for (const std::size_t key_bytes : {1U, 4'000U}) {
    for (const std::string user : {"", "guest"}) {
      std::size_t watches = 0;
      const auto registry = std::make_shared<watch::Registry>(watches);
      const Range range{std::string(key_bytes, 'k'), ""};
      std::vector<watch::Registry::Slot> slots;
      while (auto slot = registry->Admit({.user = user}, range, 1)) slots.push_back(*slot);
      EXPECT_EQ(watches, std::min(watch::kMaxWatchesPerNode, watch::kMaxWatchKeyBytes / key_bytes));
      EXPECT_EQ(registry->Admit({.user = user}, range, 2).has_value(), user.empty());
      EXPECT_TRUE(registry->Admit({.user = "shop"}, range, 3));
    }
  }
}

TEST(EtcdWatch, WatchesAndFeedsAreCharged) {
  Port port(/*requires_leader=*/false, 1 << 20);
  port.Send(Creation("a"));
  port.Told();
  port.source->Put({"a"}, std::string(100 << 10, 'v'));
  port.Told();
  EXPECT_GT(port.pool->used(), 100U << 10);
  for (int key = 0; key < 2'000; ++key) port.Send(Creation("b"));
  EXPECT_NE(port.Told().find("share of the node's memory"), std::string::npos);
  EXPECT_LT(port.watches, 1'000U);
  port.call->Cancel();
  port.stream.reset();
  EXPECT_EQ(port.pool->used(), 0U);
}

TEST(EtcdWatch, AWatchEndsIfOtherClientsHoldTheQuota) {
  Port port;
  port.source->failure = ErrorCode::kTooMany;
  port.Send(Creation("a"));
  EXPECT_EQ(port.Told(), "0@10 created;0@10 canceled;");
  EXPECT_FALSE(port.call->ended());
}

TEST(EtcdWatch, AnEventHasTheGeneratedEncoding) {
  const auto fill = [](pb::KeyValue& to, const std::string& value, const RecordMeta& record) {
    KeySpace("p/").ToKeyValue({.key = "p/k",
                               .value = value,
                               .revision = record.revision,
                               .create_revision = record.create_revision,
                               .version = record.version,
                               .lease = record.lease},
                              to);
  };
  const RecordMeta record{std::uint64_t{1} << 52, 128, 1, ~std::uint64_t{0}};
  const RecordMeta before{127, 5, 300, 9};
  for (std::size_t size = 0; size < 600; ++size) {
    const bool deleted = size % 3 == 1;
    const bool with_previous = size % 2 == 0;
    const std::string previous(size / 2, 'o');
    const KeyChange change{"p/k",    record.revision,
                           deleted,  std::string(deleted ? 0 : size, 'v'),
                           previous, deleted ? std::nullopt : std::optional(record),
                           before};
    pb::Event expected;
    if (deleted) expected.set_type(pb::DELETE);
    fill(*expected.mutable_kv(), change.value,
         deleted ? RecordMeta{.revision = record.revision} : record);
    if (with_previous) fill(*expected.mutable_prev_kv(), previous, before);
    const auto frame = watch::EventFrame::Of(change, "k");
    const watch::Event event(change, frame, with_previous);
    std::string bytes;
    wire::AppendFields(bytes, [&](auto& out) { event.WriteTo(out.sink); });
    ASSERT_EQ(bytes, expected.SerializeAsString());
    ASSERT_EQ(event.size(), bytes.size());
  }
}

TEST(EtcdWatch, ANarrowWatchLooksItsKeysUpInALargeWindow) {
  FakeSource source;
  watch::ChangeWindow window(std::make_shared<KeySpace>("p/"), Range::Prefix("p/"), 10);
  std::vector<std::string> keys;
  for (int key = 999; key >= 100; --key) keys.push_back(std::to_string(key));
  for (int page = 0; page < 3; ++page) {
    const std::uint64_t revision = source.Put(keys);
    window.Trim(page == 2 ? 0 : SIZE_MAX);
    window.Append({.changes = std::exchange(source.log, {}), .next = {.index = revision}});
    const auto selection = window.Select({.range = {"p/500", "p/503"}}, revision - 1, revision);
    EXPECT_EQ(selection.examined, 3U);
    std::string found;
    for (const watch::Event& selected : selection.events) {
      std::string bytes;
      wire::AppendFields(bytes, [&](auto& out) { selected.WriteTo(out.sink); });
      EXPECT_EQ(bytes.size(), selected.size());
      pb::Event event;
      ASSERT_TRUE(event.ParseFromString(bytes));
      found += event.kv().key() + " ";
      EXPECT_EQ(event.kv().mod_revision(), static_cast<std::int64_t>(revision));
    }
    EXPECT_EQ(found, "502 501 500 ");
  }
}

TEST(EtcdWatch, EnforcesPermissionsAndTheQuota) {
  Port port;
  port.source->permissions = {{Range::Prefix("p/a"), Range::Prefix("p/b")}, "anna", 2};
  for (const char* key : {"a", "b", "c", "a"}) port.Send(Creation(key));
  const std::string denied(watch::kDeniedReason);
  EXPECT_EQ(port.Told(), "0@10 created;1@10 created;-1@10 created canceled " + denied +
                             ";-1@10 created canceled user anna has reached the quota of 2 "
                             "watches on this node;");
  port.source->permissions.scopes.pop_back();
  port.source->Put({"b"});
  EXPECT_EQ(port.Told(), "1@10 canceled " + denied + ";");
  port.source->Put({"a"});
  EXPECT_EQ(port.Told(), "0@14 +a;");
}

// Compares the responses of a stream with the source's log.
class Checker {
 public:
  explicit Checker(const FakeSource& source) : source_(source) {}

  void OnRequest(const pb::WatchRequest& request) {
    if (request.has_create_request()) creations_.push_back(request.create_request());
    if (request.has_progress_request()) progress_.push_back(source_.revision);
  }

  // Returns false if the response breaks a rule.
  bool Accepts(const pb::WatchResponse& response) {
    const auto revision = static_cast<std::uint64_t>(response.header().revision());
    highest_ = std::max(highest_, revision);
    if (response.created()) {
      const pb::WatchCreateRequest& create = creations_.front();
      const auto start = static_cast<std::uint64_t>(create.start_revision());
      watches_[response.watch_id()] = {"p/" + create.key(), "p/" + create.range_end(),
                                       start == 0 ? revision : start - 1};
      creations_.pop_front();
      return true;
    }
    if (response.canceled()) return watches_.erase(response.watch_id()) == 1;
    if (response.watch_id() != watch::kNoWatchId) {
      return Advance(watches_.at(response.watch_id()), response);
    }
    if (progress_.empty() || revision < progress_.front() || revision < highest_) return false;
    progress_.pop_front();
    return std::ranges::all_of(watches_,
                               [&](auto& each) { return Advance(each.second, response); });
  }

  bool finished() const { return creations_.empty() && progress_.empty(); }

 private:
  struct Watch {
    std::string first;
    std::string last;
    std::uint64_t position = 0;
  };

  // The response must hold exactly the events up to its header's revision.
  bool Advance(Watch& watch, const pb::WatchResponse& response) const {
    const auto revision = static_cast<std::uint64_t>(response.header().revision());
    auto event = response.events().begin();
    for (const KeyChange& change : source_.log) {
      if (change.revision <= watch.position || change.revision > revision) continue;
      if (change.key < watch.first || change.key >= watch.last) continue;
      if (event == response.events().end() || "p/" + event->kv().key() != change.key) return false;
      if (static_cast<std::uint64_t>(event->kv().mod_revision()) != change.revision) return false;
      ++event;
    }
    return std::exchange(watch.position, revision) <= revision && event == response.events().end();
  }

  const FakeSource& source_;
  std::deque<pb::WatchCreateRequest> creations_;
  std::deque<std::uint64_t> progress_;
  std::map<std::int64_t, Watch> watches_;
  std::uint64_t highest_ = 0;
};

// Interleaves writes, requests, native answers and back pressure at random.
bool RandomRunIsValid(unsigned seed, bool early_progress) {
  std::minstd_rand random(seed);
  const auto letter = [&](char first, unsigned count) {
    return std::string(1, static_cast<char>(first + static_cast<char>(random() % count)));
  };
  Port port;
  FakeSource& source = *port.source;
  source.early_progress = early_progress;
  Checker checker(source);
  const auto send = [&](const pb::WatchRequest& request) {
    checker.OnRequest(request);
    port.Send(request);
  };
  for (int step = 0; step < 400; ++step) {
    const auto choice = random() % 20;
    const std::uint64_t past = 10 + random() % (source.revision - 9);
    if (choice < 4) source.Put({letter('a', 6), letter('g', 6)});
    if (choice == 4) send(Creation(letter('a', 6), letter('g', 6)));
    if (choice == 5) send(Creation(letter('a', 6), letter('g', 6), past));
    if (choice == 6) send(Cancel(static_cast<std::int64_t>(random() % 40)));
    if (choice == 7) send(Progress());
    if (choice == 8) port.call->SetWritable(random() % 3 != 0);
    if (choice == 9 || choice == 10) source.AnswerState();
    if (choice > 10 && !source.requests.empty())
      source.AnswerPage(random() % source.requests.size());
    if (random() % 2 == 0) port.Poll();
    if (random() % 100 == 0) port.Settle();
  }
  send(Progress());
  port.call->SetWritable(true);
  port.Settle();
  for (const pb::WatchResponse& response : port.TakeResponses()) {
    if (!checker.Accepts(response)) return false;
  }
  return checker.finished();
}

TEST(EtcdWatch, EventsAndProgressAgreeWithTheLog) {
  for (unsigned seed = 1; seed <= 10; ++seed) EXPECT_TRUE(RandomRunIsValid(seed, false)) << seed;
}

TEST(EtcdWatch, TheCheckerNoticesEarlyProgress) {
  EXPECT_FALSE(RandomRunIsValid(1, true));
}

}  // namespace
}  // namespace quorate::etcd_api::etcd_watch_test
