// Defragmenting frees the space that samples miss, and rewrites no table without a reason.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <random>
#include <string>

#include "storage/state/commands/features.h"
#include "storage/state/db/database_view.h"
#include "storage/state/db/space/defragmenter.h"
#include "storage/state/db/sst_ingester.h"
#include "storage/state/db/state_applier.h"
#include "tests/support/storage_test_util.h"

namespace quorate::storage::defragment_test {
namespace {

constexpr int kImages = 100;
constexpr std::uint64_t kImageBytes = 3'000;

// Incompressible images take most of the disk space, and compressible reports most of the weight.
// The parameter says whether values are separate. No thread runs.
class Defragment : public testing::TestWithParam<bool> {
 protected:
  struct Steps {
    int skipped = 0;
    int rewritten = 0;
  };

  void SetUp() override {
    ASSERT_TRUE(applier_.Load());
    raft::Configuration configuration;
    configuration.incarnation = 1;
    configuration.feature_version = feature::kSeparateValues - (GetParam() ? 0 : 1);
    configuration.members.push_back({.id = 1, .uuid = {1, 1}, .address = "127.0.0.1:7101"});
    configuration.voters.incoming = {1};
    Apply(ConfigurationEntry(next(), configuration));
    std::minstd_rand random;
    for (int i = 0; i < kImages; ++i) {
      std::string image(kImageBytes, '\0');
      for (char& byte : image) byte = static_cast<char>(random() >> 8);
      Apply(PutEntry(next(), Image(i), image));
      Apply(PutEntry(next(), std::to_string(i) + "/report", std::string(100'000, 'r')));
    }
    Restart();
    Flush();
    loaded_bytes_ = engine_->TableBytes();
  }

  static std::string Image(int number) { return std::to_string(number) + "/image"; }
  raft::Index next() const { return layers_->applied().index + 1; }
  void Apply(const raft::Entry& entry) {
    const auto applied = applier_.Apply({&entry, 1}, StateMachine::Cost::kMayReadDisk);
    EXPECT_EQ(applied.value().at(0).outcome, Outcome::kDone);
  }
  template <typename Fill>
  void Execute(Fill fill) {
    wire::Command command;
    fill(command);
    Apply({1, next(), raft::EntryKind::kCommand, Bytes::Copy(command.SerializeAsString())});
  }
  void DeleteImages(int begin, int end) {
    for (int i = begin; i < end; ++i) {
      Execute([&](wire::Command& command) { command.mutable_delete_()->set_key(Image(i)); });
    }
  }
  void Flush() {
    ASSERT_TRUE(layers_->Freeze());
    ASSERT_TRUE(SstIngester(*engine_).IngestLayer(*layers_->frozen(), [] {}));
    defragmenter_->OnFlushed(*layers_->frozen());
    layers_->DropFrozen();
  }
  void Restart(std::uint64_t min_free_bytes = 0) {
    defragmenter_ = std::make_unique<Defragmenter>(*engine_, layers_, min_free_bytes);
  }
  Steps RunForAMinute(bool full = false, const std::stop_token& stop = {}) {
    Steps steps;
    for (int i = 0; i < 60; ++i) {
      const ReclaimStep step = defragmenter_->Run(full, now_ += std::chrono::seconds(1), stop);
      EXPECT_NE(step, ReclaimStep::kFailed);
      if (step == ReclaimStep::kNeedsFlush) Flush();
      if (step == ReclaimStep::kSkipped) ++steps.skipped;
      if (step == ReclaimStep::kCompacted) ++steps.rewritten;
    }
    return steps;
  }
  Steps Request() {
    defragmenter_->Request();
    return RunForAMinute();
  }
  // The margin is for the metadata of new tables.
  void ExpectFreed(std::uint64_t images) const {
    EXPECT_LT(engine_->TableBytes(), loaded_bytes_ - images * kImageBytes + 25'000);
  }

  TemporaryDirectory root_{"defragment"};
  const std::shared_ptr<Engine> engine_ = OpenEngine(root_ / "db", {}).value();
  const std::shared_ptr<MemtableLayers> layers_ =
      std::make_shared<MemtableLayers>(raft::Position(), 1 << 30);
  const RecordCache cache_{0};
  const StateReader reader_{*engine_, layers_, cache_};
  ChangeLog changes_{0, 0};
  StateApplier applier_{reader_, *layers_, changes_, std::nullopt, {}, [](std::uint64_t) {}};
  std::unique_ptr<Defragmenter> defragmenter_;
  Defragmenter::Clock::time_point now_;
  std::uint64_t loaded_bytes_ = 0;
};

INSTANTIATE_TEST_SUITE_P(Formats, Defragment, testing::Bool());

TEST_P(Defragment, ARequestFreesUnflushedDeletesOnce) {
  DeleteImages(0, 30);
  EXPECT_EQ(RunForAMinute().skipped, 0);
  EXPECT_EQ(Request().rewritten, 1);
  ExpectFreed(30);
  EXPECT_EQ(DatabaseView(engine_, layers_).Scan("", "", 1'000, 1 << 30, false).value().count, 170);
  EXPECT_EQ(Request().rewritten, 0);
  Restart();
  EXPECT_EQ(Request().rewritten, 0);
}

TEST_P(Defragment, SmallAmountsOfGarbageStayUntilTheyAddUp) {
  DeleteImages(0, 8);
  EXPECT_EQ(Request().rewritten, 0);
  Restart();
  for (int i = 8; i < 16; ++i) Apply(PutEntry(next(), Image(i), "overwritten"));
  EXPECT_EQ(Request().rewritten, 1);
  ExpectFreed(16);
}

TEST_P(Defragment, ManyRequestsShareOnePass) {
  const int one_pass = Request().skipped;
  for (int i = 0; i < 300; ++i) defragmenter_->Request();
  EXPECT_EQ(RunForAMinute().skipped, one_pass);
}

TEST_P(Defragment, ARequestWaitsForTheRemovalOfCompactedHistory) {
  Execute([](wire::Command& command) { command.mutable_change_history()->set_enable(""); });
  DeleteImages(0, 50);
  Apply(PutEntry(next(), "other", "short"));
  Execute([](wire::Command& command) { command.mutable_compact_history(); });
  EXPECT_EQ(Request().rewritten, 0);
  Execute([](wire::Command& command) { command.mutable_maintain_history(); });
  RunForAMinute();
  ExpectFreed(50);
}

TEST_P(Defragment, OnlyOlderViewsPostponeAPass) {
  auto older = std::make_unique<DatabaseView>(engine_, layers_);
  DeleteImages(0, 50);
  EXPECT_EQ(Request().rewritten, 0);
  EXPECT_TRUE(older->Get(Image(0)).value());
  const DatabaseView newer(engine_, layers_);
  older.reset();
  RunForAMinute();
  ExpectFreed(50);
}

TEST_P(Defragment, AFullDatabaseIsMeasuredAgainOnlyAfterDeletes) {
  EXPECT_EQ(RunForAMinute(/*full=*/true).rewritten, 0);
  for (const int deleted : {20, 40}) {
    Flush();
    EXPECT_EQ(RunForAMinute(/*full=*/true).skipped, 0);
    DeleteImages(deleted - 20, deleted);
    Flush();
    EXPECT_EQ(RunForAMinute(/*full=*/true).rewritten, 1);
    ExpectFreed(deleted);
  }
}

TEST_P(Defragment, TheDisksReserveIsUsedOnlyOnceWritesAreRejected) {
  Restart(/*min_free_bytes=*/std::uint64_t{1} << 60);
  DeleteImages(0, 50);
  EXPECT_EQ(Request().rewritten, 0);
  RunForAMinute(/*full=*/true);
  ExpectFreed(50);
}

TEST_P(Defragment, AShutdownEndsTheMeasuring) {
  DeleteImages(0, 50);
  defragmenter_->Request();
  std::stop_source shutdown;
  shutdown.request_stop();
  EXPECT_EQ(RunForAMinute(/*full=*/false, shutdown.get_token()).rewritten, 0);
}

}  // namespace
}  // namespace quorate::storage::defragment_test
