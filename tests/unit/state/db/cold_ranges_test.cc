// Counts how often each operation on a range waits for the disk. This program replaces the system
// calls that read tables by a model of the page cache, so the file system does not affect a count.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <map>
#include <mutex>
#include <numeric>
#include <random>
#include <thread>

#include "storage/state/commands/leases/lease_page.h"
#include "storage/state/commands/ttl_expiry.h"
#include "storage/state/counting_state.h"
#include "storage/state/db/engine.h"
#include "storage/state/state_digest.h"
#include "storage/state/watch/history_page.h"
#include "tests/support/parsed_pages.h"
#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::range_commands::cold_ranges_test {
namespace {

struct DiskUse {
  std::size_t waits = 0;
  std::size_t requests = 0;
  std::size_t bytes = 0;
  std::size_t reads = 0;  // including cached ones
};

// All requests complete together, but only when a reader waits.
class ModelDisk {
 public:
  static ModelDisk& Shared() {
    static auto* const disk = new ModelDisk;
    return *disk;
  }

  void Evict() {
    const std::lock_guard lock(mutex_);
    requested_in_.clear();
  }
  DiskUse TakeUse() {
    const std::lock_guard lock(mutex_);
    return std::exchange(use_, {});
  }
  void Start(int file, off_t offset, off_t bytes) {
    const std::lock_guard lock(mutex_);
    Request(PagesOf(file, offset, bytes));
  }
  bool Read(int file, off_t offset, off_t bytes, bool may_wait) {
    const std::lock_guard lock(mutex_);
    ++use_.reads;
    const std::vector<Page> pages = PagesOf(file, offset, bytes);
    const auto cached = [this](const Page& page) {
      return requested_in_.contains(page) && requested_in_.at(page) < round_;
    };
    if (std::ranges::all_of(pages, cached)) return true;
    if (!may_wait) return false;
    Request(pages);
    ++round_;
    ++use_.waits;
    return true;
  }

 private:
  using Page = std::pair<ino_t, off_t>;
  static constexpr off_t kPageBytes = 4096;

  static std::vector<Page> PagesOf(int file, off_t offset, off_t bytes) {
    struct stat status = {};
    ::fstat(file, &status);
    std::vector<Page> pages;
    const off_t end = std::min(offset + bytes, status.st_size);
    for (off_t page = offset / kPageBytes; page * kPageBytes < end; ++page) {
      pages.emplace_back(status.st_ino, page);
    }
    return pages;
  }
  void Request(const std::vector<Page>& pages) {
    const std::size_t before = requested_in_.size();
    for (const Page& page : pages) requested_in_.emplace(page, round_);
    use_.bytes += (requested_in_.size() - before) * kPageBytes;
    if (requested_in_.size() > before) ++use_.requests;
  }

  std::mutex mutex_;
  std::map<Page, std::size_t> requested_in_;
  std::size_t round_ = 0;
  DiskUse use_;
};

constexpr std::size_t kKeys = 1000;
constexpr std::size_t kMaxWaits = kKeys / 10;
// The values of this many keys fit into a transaction's result.
constexpr std::size_t kReturnedKeys = 400;
constexpr std::size_t kNamedKeys = 120;
constexpr std::uint64_t kLease = 7;

std::string KeyOf(std::size_t number) {
  return "k" + std::to_string(10'000 + number);
}

// Consecutive numbers give keys that are far apart, as do all numbers below kNamedKeys when sorted.
std::string ScatteredKey(std::size_t number) {
  return KeyOf(number * 37 % kNamedKeys * (kKeys / kNamedKeys));
}

// The sizes of the values of even and odd keys.
using Sizes = std::pair<std::size_t, std::size_t>;

// Each key has two versions, which were written in different random orders.
class ColdRanges : public RangeCommandTest, public testing::WithParamInterface<Sizes> {
 protected:
  void SetUp() override {
    OpenQuietly();
    SetFeatureVersion(raft::kFeatureVersion);
    Must(HistoryOnCommand(""));
    Must(GrantCommand(kLease));
    past_ = WriteAll();
    WriteAll();
    RestartAfterCopy("db", "saved");
  }

  void OpenQuietly() {
    constexpr std::chrono::hours kNever{1};
    db_ = OpenDatabase(root_ / "db",
                       {.verify_rate = 0, .sweep_interval = kNever, .reclaim_delay = kNever})
              .value();
  }
  // Each start adds a table, so restarting one directory would soon cause a compaction.
  void RestartAfterCopy(const std::string& from, const std::string& to) {
    using enum std::filesystem::copy_options;
    db_.reset();
    std::filesystem::remove_all(root_ / to);
    std::filesystem::copy(root_ / from, root_ / to, recursive | create_hard_links);
    OpenQuietly();
  }
  raft::Index WriteAll() {
    std::string noise(1 << 16, '\0');
    for (char& byte : noise) byte = static_cast<char>(random_());
    std::vector<std::size_t> numbers(kKeys);
    std::iota(numbers.begin(), numbers.end(), 0);
    std::shuffle(numbers.begin(), numbers.end(), random_);
    for (const std::size_t number : numbers) {
      const std::size_t bytes = number % 2 == 0 ? GetParam().first : GetParam().second;
      const std::string value = noise.substr(random_() % (noise.size() - bytes), bytes);
      Must(Do({PutOp(KeyOf(number), value, kLease)}));
    }
    EXPECT_TRUE(db_->Flush());
    return db_->applied().index;
  }
  // Writes all keys again, so that the scattered ones lie among others. `put` writes those.
  void Rewrite(const std::function<void(std::size_t number, wire::Command put)>& put) {
    const auto copy = [&](const std::string& key) { return PutCommand(key, Value(key)); };
    for (std::size_t i = 0; i < kKeys; ++i) Must(copy(KeyOf(i)));
    for (std::size_t i = 0; i < kNamedKeys; ++i) put(i, copy(ScatteredKey(i)));
    EXPECT_TRUE(db_->Flush());
    RestartAfterCopy("db", "saved");
  }
  // The command must delete the scattered keys, with the same counted work as on cached data.
  void ExpectOverlappedRemoval(const wire::Command& command) {
    Work cold;
    EXPECT_LT(Cold([&] { cold = Apply(command).work; }).waits, kNamedKeys / 5)
        << command.operation_case();
    EXPECT_EQ(db_->View()->Keys("", "", kKeys).value().size(), kKeys - kNamedKeys);
    RestartAfterCopy("saved", "db");
    List(kKeys);
    EXPECT_EQ(Apply(command).work.bytes_read, cold.bytes_read);
  }
  static bool AllSeparate() { return GetParam().first >= DatabaseOptions().min_separate_bytes; }

  static DiskUse Measure(const std::function<void()>& work) {
    ModelDisk::Shared().TakeUse();
    work();
    return ModelDisk::Shared().TakeUse();
  }
  // The restart also undoes the commands since the last flush.
  DiskUse Cold(const std::function<void()>& work) {
    RestartAfterCopy("saved", "db");
    ModelDisk::Shared().Evict();
    const DiskUse use = Measure(work);
    EXPECT_GT(use.waits, 0U) << "the reads have bypassed the model";
    return use;
  }
  DiskUse Cold(const wire::Command& command) {
    return Cold([&] { Must(command); });
  }

  // Each page has new cursors. An `as_of` of 0 lists the current keys.
  void List(std::size_t page_keys, raft::Index as_of = 0, std::size_t keys = kKeys) {
    for (std::size_t done = 0; done < keys; done += page_keys) {
      std::size_t next = done;
      const auto visit = [&](std::string_view key, const RecordHead&, std::string_view value) {
        EXPECT_TRUE(key == KeyOf(next) && value.size() >= GetParam().first);
        return ++next < done + page_keys;
      };
      const auto visit_past = [&](const PastKey& past) { return visit(past.key, {}, past.value); };
      ASSERT_TRUE(as_of == 0 ? db_->View()->ForEach(KeyOf(done), "", visit)
                             : ForEachAsOf(*db_->View(), KeyOf(done), "", as_of, visit_past));
      ASSERT_EQ(next, done + page_keys);
    }
  }
  // Replays one change of each of the first `keys` keys.
  Work Replay(std::size_t keys, bool with_previous) {
    const std::unique_ptr<StateView> view = db_->View();
    const std::string last = KeyOf(keys);
    Work work;
    wire::WatchPage page;
    for (raft::Index after = past_; after < view->at().index;) {
      const auto progress = FillPageFromRows(CountingState(*view, work), {"k", last, with_previous},
                                             after, view->at().index, page, {});
      after = progress.value().next;
      keys -= static_cast<std::size_t>(page.changes_size());
    }
    EXPECT_EQ(keys, 0U);
    return work;
  }
  StateDigest Check(const std::string& first = "", const std::string& last = "") {
    wire::Command command;
    command.mutable_verify()->set_first(first);
    command.mutable_verify()->set_last(last);
    Must(command);
    // Real time: the wait has no limit.
    while (db_->digests()->all.back()->progress == StateDigest::Progress::kRunning) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    EXPECT_EQ(db_->digests()->all.back()->error, "");
    return *db_->digests()->all.back();
  }

  std::mt19937 random_{1};
  raft::Index past_ = 0;
};

TEST_P(ColdRanges, ListsOverlapTheirReads) {
  for (const raft::Index as_of : {raft::Index{0}, past_}) {
    for (const std::size_t page_keys : {kKeys, kKeys / 10}) {
      EXPECT_LT(Cold([&] { List(page_keys, as_of); }).waits, kMaxWaits)
          << page_keys << ' ' << as_of;
    }
    EXPECT_LT(Cold([&] { List(5, as_of, 5); }).bytes, 512U << 10) << "a short page";
  }
  List(kKeys);
  EXPECT_LE(Measure([&] { List(kKeys); }).reads, kKeys) << "a warm list has looked ahead";
}

TEST_P(ColdRanges, AListOfThePastLoadsNoOtherVersions) {
  const std::size_t with_two_versions = Cold([&] { List(kKeys, past_); }).bytes;
  WriteAll();
  RestartAfterCopy("db", "saved");
  const DiskUse use = Cold([&] { List(kKeys, past_); });
  EXPECT_LT(use.waits, kMaxWaits);
  EXPECT_TRUE(!AllSeparate() || use.bytes < with_two_versions * 5 / 4) << use.bytes;
}

TEST_P(ColdRanges, TransactionsOverlapTheirReads) {
  const wire::KeyRange returned = Between("k", KeyOf(kReturnedKeys));
  wire::RangeCompare compare = Compared(Under("k"), &wire::RangeCompare::set_version, 0);
  compare.set_value("");
  compare.set_relation(wire::Compare::NOT_EQUAL);
  EXPECT_LT(Cold([&] { EXPECT_TRUE(Holds(compare)); }).waits, kMaxWaits);
  EXPECT_LT(Cold(Do({DeleteOp(returned, /*return_previous=*/true)})).waits, kReturnedKeys / 10);
  for (const raft::Index as_of : {raft::Index{0}, past_}) {
    EXPECT_LT(Cold(Do({ReadOp(returned, as_of)})).waits, kReturnedKeys / 10);
    for (const auto order :
         {wire::RangeRead::KEY, wire::RangeRead::MOD_INDEX, wire::RangeRead::VALUE}) {
      wire::RangeOperation sorted = ReadOp(Under("k"), as_of);
      sorted.mutable_read()->set_sort_by(order);
      sorted.mutable_read()->set_descending(true);
      sorted.mutable_read()->set_limit(kReturnedKeys);
      EXPECT_LT(Cold(Do({sorted})).waits, kMaxWaits) << order << ' ' << as_of;
    }
  }
  Operations gets;
  Operations past_gets;
  Operations puts;
  for (std::size_t i = 0; i < kNamedKeys; ++i) {
    const std::string key = KeyOf(i * 337 % kKeys);
    gets.push_back(ReadOp(Key(key)));
    past_gets.push_back(ReadOp(Key(key), past_));
    puts.emplace_back(PutOp(key, "", kLease)).mutable_put()->set_return_previous(true);
  }
  EXPECT_LT(Cold(Do(gets)).waits, kNamedKeys / 5);
  EXPECT_LT(Cold(Do(past_gets)).waits, kNamedKeys / 5);
  EXPECT_LT(Cold(Do({Nested(Do(gets))})).waits, kNamedKeys / 5);
  const auto fails = Compared(Key(KeyOf(0)), &wire::RangeCompare::set_mod_index, 0);
  EXPECT_LT(Cold(If({fails}, {}, gets)).waits, kNamedKeys / 5);
  EXPECT_LT(Cold(Do(puts)).waits, kNamedKeys / 5);
}

TEST_P(ColdRanges, WorkOnKeysLoadsNoSeparateValues) {
  std::map<std::string, wire::Command> commands = {
      {"delete", Do({DeleteOp(Under("k"))})},
      {"compare counts", If({CountIs(Under("k"), kKeys)})},
      {"compare versions", If({Compared(Under("k"), &wire::RangeCompare::set_version, 2)})},
      {"unchanged", If({Unchanged(Under("k"), db_->applied().index)})}};
  commands["native delete"].mutable_delete_range()->set_max_keys(kKeys);
  commands["revoke"].mutable_revoke_lease()->set_id(kLease);
  for (const raft::Index as_of : {raft::Index{0}, past_}) {
    wire::RangeOperation read = ReadOp(Under("k"), as_of);
    read.mutable_read()->set_keys_only(true);
    commands["keys as of " + std::to_string(as_of)] = Do({read});
    read.mutable_read()->set_count_only(true);
    commands["count as of " + std::to_string(as_of)] = Do({read});
  }
  for (const auto& [name, command] : commands) {
    const DiskUse use = Cold(command);
    EXPECT_LT(use.waits, kMaxWaits) << name;
    EXPECT_TRUE(!AllSeparate() || use.bytes < kKeys * 500) << name << ": " << use.bytes;
  }
}

TEST_P(ColdRanges, WatchesOverlapTheirReadsAndCountThemOnce) {
  for (const bool with_previous : {false, true}) {
    Work cold;
    EXPECT_LT(Cold([&] { cold = Replay(kKeys, with_previous); }).waits, kMaxWaits);
    EXPECT_EQ(cold.bytes_read, Replay(kKeys, with_previous).bytes_read);
    EXPECT_LT(Cold([&] { Replay(kNamedKeys / 2, with_previous); }).waits, kNamedKeys / 3);
  }
}

TEST_P(ColdRanges, TheReplicaCheckNeedsFewRequests) {
  const DiskUse use = Cold([&] { EXPECT_GT(Check().bytes, 2 * kKeys * GetParam().first); });
  EXPECT_LT(use.waits, kMaxWaits);
  EXPECT_LT(use.requests, kMaxWaits);
}

TEST_P(ColdRanges, TheDigestEqualsThatOfWholeRecordsInKeyOrder) {
  Must(Do({DeleteOp(Between("k", KeyOf(kNamedKeys)))}));
  const StateDigest digest = Check("k", "ri");
  const std::unique_ptr<StateView> view = db_->View();
  DigestBuilder builder(digest.index, digest.first, digest.last);
  for (auto key = view->NewCursor(Family::kRecords, "", "").value(); key->Valid(); key->Next()) {
    builder.Add(kKeyEntry + std::string(key->key()), key->stored());
  }
  for (auto row = view->NewCursor(Family::kRows, "", "i").value(); row->Valid(); row->Next()) {
    const std::string name(row->key());
    if (name.find('/') == std::string::npos && name != kConfigurationKey) continue;
    builder.Add(kRowEntry + name, row->stored());
  }
  const auto sums = [](const StateDigest& of) {
    std::map<std::string, std::uint64_t> all = {
        {"all", of.hash}, {"bytes", of.bytes}, {"entries", of.entries}};
    for (const DigestBucket& bucket : of.buckets) all[bucket.last] = bucket.hash;
    return all;
  };
  EXPECT_EQ(sums(digest), sums(builder.digest()));
}

// These tests need values that are all separate.
using ColdValues = ColdRanges;

TEST_P(ColdValues, ALimitedReadLoadsOnlyTheValuesThatItReturns) {
  for (const raft::Index as_of : {raft::Index{0}, past_}) {
    for (const bool descending : {false, true}) {
      wire::RangeOperation read = ReadOp(Under("k"), as_of);
      read.mutable_read()->set_descending(descending);
      read.mutable_read()->set_limit(3);
      wire::RangeOperationResult result;
      EXPECT_LT(Cold([&] { result = Transact(Do({read})).results(0); }).bytes, kKeys * 500);
      const auto first = Do({ReadOp(Key(KeyOf(descending ? kKeys - 1 : 0)), as_of)});
      EXPECT_TRUE(result.items().at(0).value() == Transact(first).results(0).items(0).value());
    }
  }
}

TEST_P(ColdValues, OnlyAFailedUpdateNeedsTheValueOfItsGet) {
  const std::string key = KeyOf(0);
  const std::string value = Value(key);
  const raft::Index revision = HeadOf(key).mod_index;
  for (const raft::Index expected : {revision, revision + 1}) {
    wire::Command plain;
    wire::Compare& compare = *plain.mutable_transaction()->add_compare();
    compare.set_key(key);
    compare.set_mod_index(expected);
    plain.mutable_transaction()->add_then()->mutable_put()->set_key(key);
    plain.mutable_transaction()->add_otherwise()->set_get(key);
    const auto unchanged = Compared(Key(key), &wire::RangeCompare::set_mod_index, expected);
    for (const auto& update : {plain, If({unchanged}, {PutOp(key)}, {ReadOp(Key(key))})}) {
      Cold(If({unchanged}));  // loads the head
      const raft::Entry entry{3, db_->applied().index + 1, raft::EntryKind::kCommand,
                              Bytes::Copy(update.SerializeAsString())};
      const bool needs_disk = db_->ApplyAtOnce({&entry, 1}).empty();
      EXPECT_EQ(needs_disk, expected != revision);
      EXPECT_EQ(ModelDisk::Shared().TakeUse().waits, 0U);
      EXPECT_TRUE(!needs_disk || Apply(update).result.find(value) != std::string::npos);
    }
  }
}

TEST_P(ColdValues, AFlushLeavesPreviousValuesToTheHistory) {
  const std::string value = Value(KeyOf(0));
  Cold(Do({DeleteOp(Between("k", KeyOf(kReturnedKeys)))}));
  const raft::Index index = db_->applied().index;
  EXPECT_LT(Measure([&] { EXPECT_TRUE(db_->Flush()); }).requests, kReturnedKeys / 10);
  RestartAfterCopy("db", "saved");
  wire::WatchPage page;
  const WatchedRange all{"", "", true, SkippedChanges()};
  ASSERT_TRUE(FillDurablePage(db_->changes(), *db_->View(), all, index - 1, index, page));
  EXPECT_TRUE(page.changes().at(0).previous() == value);
}

// These tests need records that fill many blocks.
using ColdRecords = ColdRanges;

TEST_P(ColdRecords, TheExpiryOfTtlsOverlapsItsReads) {
  Rewrite([&](std::size_t number, wire::Command put) {
    put.mutable_put()->set_ttl_us(kSecond + number);
    Must(put);
  });
  wire::Command expire = At(2 * kSecond, {});
  expire.mutable_expire();
  const wire::Command unnamed = expire;
  ASSERT_TRUE(TtlExpiry::ForEach(*db_->View(), 0, [&](std::uint64_t due_us, std::string_view key) {
    wire::Expire::Key& named = *expire.mutable_expire()->add_keys();
    named.set_deadline_us(due_us);
    named.set_key(std::string(key));
    return true;
  }));
  ExpectOverlappedRemoval(unnamed);
  ExpectOverlappedRemoval(expire);
}

TEST_P(ColdRecords, TheExpiryOfManyLeasesOverlapsItsReads) {
  wire::Command expire = At(20 * kSecond, {});
  Rewrite([&](std::size_t number, wire::Command put) {
    const std::uint64_t lease = kLease + 1 + number;
    Must(GrantCommand(lease));
    expire.mutable_expire_leases()->add_id(lease);
    put.mutable_put()->set_lease(lease);
    Must(put);
  });
  ExpectOverlappedRemoval(expire);
}

TEST_P(ColdRecords, TheKeysOfALeaseAreListedAndDeletedWithOverlappedReads) {
  Must(GrantCommand(kLease + 1));
  Rewrite([&](std::size_t /*number*/, wire::Command put) {
    put.mutable_put()->set_lease(kLease + 1);
    Must(put);
  });
  wire::LeaseRequest request;
  request.set_id(kLease + 1);
  request.set_with_keys(true);
  wire::LeasePage page;
  const auto list = [&] { EXPECT_TRUE(ReadLeasePage(*db_->View(), {.request = request}, page)); };
  EXPECT_LT(Cold(list).waits, kNamedKeys / 5);
  EXPECT_EQ(page.keys_size(), kNamedKeys);
  wire::Command revoke;
  revoke.mutable_revoke_lease()->set_id(kLease + 1);
  ExpectOverlappedRemoval(revoke);
}

TEST_P(ColdRecords, TheEndsOfManySessionsOverlapTheirReads) {
  wire::Command expire = At(20 * kSecond, {});
  Rewrite([&](std::size_t /*number*/, wire::Command put) {
    const raft::Index session = Must(OpenCommand(10 * kSecond));
    expire.mutable_end_sessions()->add_id(session);
    put.mutable_put()->set_attach(true);
    Must(InSession(session, 1, put));
  });
  ExpectOverlappedRemoval(expire);
  wire::Command revoke;
  revoke.mutable_revoke_sessions()->set_all(true);
  ExpectOverlappedRemoval(revoke);
}

INSTANTIATE_TEST_SUITE_P(AboveTheThreshold, ColdValues, testing::Values(Sizes{2200, 2200}));
INSTANTIATE_TEST_SUITE_P(BelowTheThreshold, ColdRecords, testing::Values(Sizes{1900, 1900}));
INSTANTIATE_TEST_SUITE_P(AroundTheThreshold, ColdRanges,
                         testing::Values(Sizes{1900, 1900}, Sizes{1900, 2200}, Sizes{2200, 2200}));

}  // namespace
}  // namespace quorate::storage::range_commands::cold_ranges_test

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
extern "C" ssize_t preadv2(int file, const iovec* parts, int count, off_t offset, int flags) {
  auto& disk = quorate::storage::range_commands::cold_ranges_test::ModelDisk::Shared();
  if (disk.Read(file, offset, static_cast<off_t>(parts->iov_len), (flags & RWF_NOWAIT) == 0)) {
    return ::preadv(file, parts, count, offset);
  }
  errno = EAGAIN;
  return -1;
}

extern "C" int posix_fadvise(int file, off_t offset, off_t bytes, int advice) noexcept {
  auto& disk = quorate::storage::range_commands::cold_ranges_test::ModelDisk::Shared();
  if (advice == POSIX_FADV_WILLNEED) disk.Start(file, offset, bytes);
  return 0;
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
