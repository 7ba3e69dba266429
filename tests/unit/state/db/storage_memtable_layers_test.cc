// The memtables and RocksDB form one consistent state: during flushes, after a kill during a flush,
// and for views of any age.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "client/proto/wire.pb.h"
#include "storage/state/db/database.h"
#include "tests/support/storage_test_util.h"

namespace quorate::storage::storage_memtable_layers_test {
namespace {

// These sizes are so small that layers are flushed all the time.
constexpr DatabaseOptions kSmall{.memtable_bytes = 4 << 10, .cache_bytes = 64 << 10};
constexpr raft::Index kKeys = 97;

using State = std::map<std::string, std::string>;

std::string KeyOf(raft::Index index) {
  return "key" + std::to_string(index * index % kKeys);
}

// Every seventh entry is a delete, so that tombstones are flushed too.
raft::Entry EntryAt(raft::Index index) {
  if (index % 7 != 0) return PutEntry(index, KeyOf(index), std::to_string(index));
  wire::Command command;
  command.mutable_delete_()->set_key(KeyOf(index));
  return {1, index, raft::EntryKind::kCommand, Bytes::Copy(command.SerializeAsString())};
}

void Apply(State& state, raft::Index index) {
  if (index % 7 == 0) {
    state.erase(KeyOf(index));
  } else {
    state[KeyOf(index)] = std::to_string(index);
  }
}

State StateAt(raft::Index index) {
  State state;
  for (raft::Index i = 1; i <= index; ++i) Apply(state, i);
  return state;
}

State Scan(const StateView& view) {
  State state;
  std::string first;
  for (bool more = true; more;) {
    const auto page = view.Scan(first, "", 10, 1 << 20, /*count_only=*/false);
    EXPECT_TRUE(page) << page.error().message;
    if (!page) return state;
    for (const StateView::Item& item : page->items) state[item.key] = item.record.value;
    more = page->next.has_value();
    if (more) first = *page->next;
  }
  return state;
}

std::unique_ptr<StateMachine> Open(const std::string& path) {
  auto db = OpenDatabase(path, kSmall);
  EXPECT_TRUE(db) << db.error().message;
  return db ? std::move(*db) : nullptr;
}

void ApplyTo(StateMachine& db, raft::Index last) {
  std::mt19937_64 random(last);
  while (db.applied().index < last) {
    std::vector<raft::Entry> entries;
    const raft::Index first = db.applied().index + 1;
    const raft::Index end = std::min<raft::Index>(last, first + random() % 50);
    for (raft::Index i = first; i <= end; ++i) entries.push_back(EntryAt(i));
    ASSERT_TRUE(db.Apply(entries));
  }
}

class LayersTest : public testing::Test {
 protected:
  TemporaryDirectory root_{"layers"};
};

TEST_F(LayersTest, ViewsAndGetsSeeMemoryAndDiskAsOne) {
  const auto db = Open(root_ / "db");
  std::mt19937_64 random(1);
  State now;
  std::map<raft::Index, std::pair<std::unique_ptr<StateView>, State>> views;
  for (raft::Index i = 1; i <= 20'000; ++i) {
    ASSERT_TRUE(db->Apply(std::vector{EntryAt(i)}));
    Apply(now, i);
    const std::string key = KeyOf(random() % kKeys);
    const auto found = now.find(key);
    ASSERT_EQ(ValueOf(*db, key), found == now.end() ? "(none)" : found->second) << "at " << i;
    if (i % 20 == 0) views[i] = {db->View(), now};
    if (views.size() == 3) {
      const auto& [view, expected] = views.begin()->second;
      ASSERT_EQ(Scan(*view), expected);
      views.erase(views.begin());
    }
  }
  EXPECT_GT(db->flushed().index, 0U);
  EXPECT_EQ(Scan(*db->View()), now);
}

constexpr char kWriteThere[] = "QUORATE_TEST_WRITES_THERE";
constexpr char kWrites[] = ".writes";    // marker file: the database is open
constexpr char kFlushed[] = ".flushed";  // marker file: a flush has finished

// Runs only as the child process that the next test starts and kills.
TEST(LayersKillTest, WritesUntilItIsKilled) {
  const char* const path = ::getenv(kWriteThere);
  if (path == nullptr) return;
  const auto db = Open(path);
  const std::ofstream writes(path + std::string(kWrites));
  for (raft::Index last = db->applied().index;; last += 50) {
    ApplyTo(*db, last);
    if (db->flushed().index > 0) std::ofstream(path + std::string(kFlushed)).close();
  }
}

// The kill may come at any moment of writing, sorting or ingesting.
// Real time: the pauses only vary that moment.
TEST_F(LayersTest, AKillLeavesAConsistentState) {
  const std::string path = root_ / "db";
  ::setenv(kWriteThere, path.c_str(), 1);
  raft::Index before = 0;
  for (int round = 0; round < 30; ++round) {
    std::filesystem::remove(path + kWrites);
    const pid_t child = ::fork();
    ASSERT_GE(child, 0);
    if (child == 0) {
      // Unlike /proc/self/exe, this name also works under cmake/emulate.
      ::execlp(program_invocation_name, "writer", "--gtest_filter=LayersKillTest.*", nullptr);
      ::_exit(1);
    }
    while (!std::filesystem::exists(path + kWrites)) {
      ASSERT_EQ(::waitpid(child, nullptr, WNOHANG), 0) << "the writer exited";
      ::usleep(1'000);
    }
    // On a busy disk no flush may finish within the time that a round leaves.
    while (round == 15 && !std::filesystem::exists(path + kFlushed)) ::usleep(1'000);
    ::usleep(static_cast<useconds_t>(round * 7'919 % 60'000));
    ::kill(child, SIGKILL);
    int status = 0;
    ::waitpid(child, &status, 0);
    ASSERT_TRUE(WIFSIGNALED(status)) << "it must not end by itself";
    const auto db = Open(path);
    ASSERT_NE(db, nullptr);
    ASSERT_GE(db->applied().index, before) << "what was flushed stays";
    before = db->applied().index;
    ASSERT_EQ(Scan(*db->View()), StateAt(before)) << "round " << round << " at " << before;
  }
  ::unsetenv(kWriteThere);
  EXPECT_GT(before, 0U);
}

// Each view retains flushed layers in memory. When they retain too much, the oldest views expire.
TEST_F(LayersTest, OldViewsExpireBeforeMemoryRunsOut) {
  const auto db = Open(root_ / "db");
  std::vector<std::unique_ptr<StateView>> views;
  for (raft::Index i = 1; i <= 20; ++i) {
    ApplyTo(*db, 2'000 * i);
    views.push_back(db->View());
    ASSERT_TRUE(db->Flush());
  }
  const auto oldest = views.front()->Scan("", "", 10, 1 << 20, false);
  ASSERT_FALSE(oldest);
  EXPECT_EQ(oldest.error().code, ErrorCode::kExpired);
  EXPECT_EQ(Scan(*views.back()), StateAt(views.back()->at().index));
}

}  // namespace
}  // namespace quorate::storage::storage_memtable_layers_test
