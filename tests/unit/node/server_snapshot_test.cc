// Snapshots on their way between nodes: networks that lose, repeat and reorder, nodes that stop,
// disks that fill up, and bytes that are not what they should be.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "tests/unit/node/snapshot_transfer_world.h"

namespace quorate::server::server_snapshot_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using storage::ErrorCode;
using storage::Manifest;

// Names what differs: the contents are too long to print.
void ExpectSame(const FileContents& got, const FileContents& wanted) {
  for (const auto& [name, text] : wanted) {
    const auto found = got.find(name);
    if (found == got.end()) {
      ADD_FAILURE() << name << " is missing";
    } else {
      EXPECT_TRUE(found->second == text) << name << " differs";
    }
  }
  for (const auto& [name, text] : got) EXPECT_TRUE(wanted.contains(name)) << name;
}

SnapshotOptions Fast() {
  SnapshotOptions options;
  options.rate = 1 << 30;
  return options;
}

std::uint64_t BytesAsked(const std::vector<SnapshotRequest>& requests) {
  std::uint64_t sum = 0;
  for (const SnapshotRequest& request : requests) {
    if (request.file != kManifestFile) sum += request.bytes;
  }
  return sum;
}

// Node 1 keeps a snapshot, node 2 fetches it.
struct Pair : Scenario {
  explicit Pair(std::uint64_t seed = 1, const SnapshotOptions& options = Fast())
      : Scenario(seed, options), source(Add(1)), target(Add(2)) {}

  Manifest Keep(const FileContents& contents, std::uint64_t id = 77) {
    const auto taken = Take(source, contents, kAt, id);
    EXPECT_TRUE(taken) << taken.error().message;
    return taken.value_or(Manifest{});
  }
  bool Arrives(raft::Duration limit = seconds(600)) {
    return RunUntil([this] { return target.ready.has_value(); }, limit);
  }
  bool Received(std::uint64_t bytes) {
    return RunUntil([this, bytes] {
      const auto progress = target.receiver().progress();
      return progress && progress->received >= bytes;
    });
  }

  Node& source;
  Node& target;
};

TEST(SnapshotTransfer, ArrivesWholeAndDurable) {
  Pair pair;
  const Manifest manifest = pair.Keep(SomeFiles());
  EXPECT_EQ(pair.source.sender().kept_bytes(), manifest.bytes());
  pair.OfferFrom(1, pair.target, manifest);
  ASSERT_TRUE(pair.Arrives());
  EXPECT_EQ(*pair.target.ready, manifest);
  EXPECT_TRUE(pair.target.receiver().progress()->verifying);
  EXPECT_EQ(pair.target.files().Written(pair.target.directory().incoming_manifest_path()),
            manifest.Encode());
  ASSERT_TRUE(pair.target.directory().SwitchDatabase(kAt));
  pair.target.files().PowerCutLosingAll();
  ExpectSame(pair.target.Database(), SomeFiles());
  EXPECT_TRUE(pair.target.problems.empty()) << pair.target.problems.front();
  EXPECT_EQ(BytesAsked(pair.target.requests[1]), manifest.bytes());
}

TEST(SnapshotTransfer, FinishedForgetsTheFilesAndTakesTheNextOffer) {
  Pair pair;
  pair.OfferFrom(1, pair.target, pair.Keep(SomeFiles()));
  ASSERT_TRUE(pair.Arrives());
  pair.StopOffers();
  pair.target.ready.reset();
  pair.target.receiver().Finished(/*useless=*/false);
  EXPECT_TRUE(pair.target.receiver().busy());
  EXPECT_TRUE(pair.RunUntil([&] { return !pair.target.receiver().busy(); }));
  EXPECT_FALSE(pair.target.receiver().progress());
  EXPECT_TRUE(pair.target.Incoming().empty());
  EXPECT_FALSE(*pair.target.files().Exists(pair.target.directory().incoming_manifest_path()));

  pair.OfferFrom(1, pair.target, pair.Keep(SomeFiles(9), 78));
  ASSERT_TRUE(pair.Arrives());
  ExpectSame(pair.target.Incoming(), SomeFiles(9));
}

TEST(SnapshotTransfer, AManifestOfSeveralPieces) {
  Pair pair;
  FileContents many;
  for (int i = 0; i < 6000; ++i) {
    many[std::to_string(100'000 + i) + std::string(50, 'x') + ".sst"] = std::to_string(i);
  }
  const Manifest manifest = pair.Keep(many);
  ASSERT_GT(manifest.Encode().size(), kSnapshotChunkBytes);
  pair.world.network.lost_percent = 1;
  pair.OfferFrom(1, pair.target, manifest);
  ASSERT_TRUE(pair.Arrives());
  ExpectSame(pair.target.Incoming(), many);
}

TEST(SnapshotTransfer, KeepsToTheRate) {
  SnapshotOptions options;
  options.rate = 1 << 20;
  Pair pair(1, options);
  const Manifest manifest = pair.Keep(SomeFiles());
  pair.OfferFrom(1, pair.target, manifest);
  const raft::Time start = pair.world.now();
  ASSERT_TRUE(pair.Arrives());
  const raft::Duration took = pair.world.now() - start;
  const double expected = static_cast<double>(manifest.bytes()) / (1 << 20) * 1e6;
  EXPECT_GT(static_cast<double>(took.count()), expected * 0.8);
  EXPECT_LT(static_cast<double>(took.count()), expected * 1.5);
}

// A stall is a piece that does not come, not a low rate.
TEST(SnapshotTransfer, ASlowLinkIsNoStall) {
  for (const std::uint64_t rate : {6 << 10, 20 << 10, 100 << 10}) {
    SCOPED_TRACE(rate);
    Pair pair;
    pair.world.network.bytes_per_second = rate;
    const Manifest manifest = pair.Keep(SomeFiles());
    pair.OfferFrom(1, pair.target, manifest);
    const raft::Time start = pair.world.now();
    ASSERT_TRUE(pair.Arrives());
    ExpectSame(pair.target.Incoming(), SomeFiles());
    EXPECT_TRUE(pair.target.problems.empty()) << pair.target.problems.front();
    EXPECT_LT(pair.world.now() - start, TimeFor(manifest.bytes(), rate) * 3 / 2);
  }
}

TEST(SnapshotTransfer, ALinkThatBecomesSlowIsNoStall) {
  Pair pair;
  const Manifest manifest = pair.Keep(SomeFiles());
  pair.OfferFrom(1, pair.target, manifest);
  ASSERT_TRUE(pair.Received(manifest.bytes() / 2));
  pair.world.network.bytes_per_second = 10 << 10;
  ASSERT_TRUE(pair.Arrives());
  ExpectSame(pair.target.Incoming(), SomeFiles());
}

TEST(SnapshotTransfer, AtALowRateNoOtherOfferIsTaken) {
  SnapshotOptions options;
  options.rate = 64 << 10;
  Pair pair(1, options);
  Node& other = pair.Add(3);
  pair.OfferFrom(1, pair.target, pair.Keep(SomeFiles()));
  pair.OfferFrom(3, pair.target, *pair.Take(other, SomeFiles(4), {120, 4}, 99));
  ASSERT_TRUE(pair.Arrives());
  EXPECT_EQ(pair.target.ready->id, 77U);
  ExpectSame(pair.target.Incoming(), SomeFiles());
}

TEST(SnapshotTransfer, WhatThePresentDatabaseHasIsNotFetched) {
  Pair pair;
  const FileContents files = SomeFiles();
  const auto& [name, table] = *std::next(files.begin());
  ASSERT_TRUE(pair.target.files().CreateDirectory(pair.target.directory().database_path()));
  const auto present = pair.target.files().Open(
      pair.target.directory().database_path() + "/" + name, storage::OpenMode::kCreate);
  ASSERT_TRUE(present) << present.error().message;
  ASSERT_TRUE((*present)->Write(0, table));
  const Manifest manifest = pair.Keep(files);
  pair.OfferFrom(1, pair.target, manifest);
  ASSERT_TRUE(pair.Arrives());
  ExpectSame(pair.target.Incoming(), files);
  EXPECT_EQ(BytesAsked(pair.target.requests[1]),
            manifest.bytes() - table.size() + storage::kTableEndBytes);
}

TEST(SnapshotTransfer, AsksForNoMoreThanTheWindow) {
  using Place = std::pair<std::uint64_t, std::uint64_t>;
  SnapshotOptions options = Fast();
  options.max_window = options.window;
  Pair pair(1, options);
  pair.world.network.slowest = milliseconds(50);
  std::set<Place> arrived;
  std::size_t most = 0;
  pair.world.filter = [&](raft::NodeId, raft::NodeId, SnapshotMessage& message) {
    std::set<Place> asked;
    for (const SnapshotRequest& request : pair.target.requests[1]) {
      if (request.file != kManifestFile) asked.insert({request.file, request.offset});
    }
    most = std::max(most, asked.size() - arrived.size());
    const auto* reply = std::get_if<SnapshotReply>(&message);
    if (reply != nullptr && reply->file != kManifestFile) {
      arrived.insert({reply->file, reply->offset});
    }
    return true;
  };
  pair.OfferFrom(1, pair.target, pair.Keep(SomeFiles()));
  ASSERT_TRUE(pair.Arrives());
  EXPECT_EQ(most, Fast().window);
}

// A large snapshot over a long link. Times are virtual.
struct DistantPair : Pair {
  static constexpr std::uint64_t kBytes = 48 << 20;

  explicit DistantPair(raft::Duration round_trip) : Pair(1, SnapshotOptions{}) {
    world.network.distance = round_trip / 2;
    world.filter = [this](raft::NodeId, raft::NodeId, SnapshotMessage& message) {
      auto* reply = std::get_if<SnapshotReply>(&message);
      if (reply == nullptr) return true;
      if (senders_window != 0) reply->window = senders_window;
      most_in_flight = std::max(most_in_flight, target.requests[1].size() - replies++);
      most_bytes_in_flight = std::max(most_bytes_in_flight, BytesAsked(target.requests[1]) - bytes);
      if (reply->file != kManifestFile) bytes += reply->data.size();
      return world.now() >= broken_until;
    };
    OfferFrom(1, target, Keep({{"000001.sst", std::string(kBytes, 'x')}}));
  }

  std::uint64_t senders_window = 0;  // 0: the real one
  raft::Time broken_until{0};
  std::size_t replies = 0;
  std::uint64_t bytes = 0;
  std::size_t most_in_flight = 0;
  std::uint64_t most_bytes_in_flight = 0;
};

TEST(SnapshotTransfer, ALongLinkReachesTheRate) {
  for (const milliseconds round_trip : {milliseconds(140), milliseconds(300)}) {
    DistantPair pair(round_trip);
    EXPECT_TRUE(
        pair.Arrives(TimeFor(DistantPair::kBytes, SnapshotOptions{}.rate) + 12 * round_trip));
    EXPECT_LE(pair.most_in_flight, kMaxSnapshotWindow);
  }
}

TEST(SnapshotTransfer, ASenderGetsNoMoreRequestsThanItAccepts) {
  DistantPair pair(milliseconds(140));
  pair.senders_window = 8;
  ASSERT_TRUE(pair.Arrives());
  EXPECT_EQ(pair.most_in_flight, 8U);
}

TEST(SnapshotTransfer, ANarrowLinkGetsAShortQueue) {
  DistantPair pair(milliseconds(140));
  pair.world.network.bytes_per_second = 4 << 20;
  ASSERT_TRUE(pair.Received(DistantPair::kBytes / 2));
  pair.most_bytes_in_flight = 0;
  ASSERT_TRUE(pair.Arrives(seconds(7)));
  EXPECT_LE(pair.most_bytes_in_flight, 6U << 20);
}

TEST(SnapshotTransfer, ALostWindowIsRequestedAgainAsAWhole) {
  DistantPair pair(milliseconds(140));
  ASSERT_TRUE(pair.Received(DistantPair::kBytes - (6 << 20)));
  pair.broken_until = pair.world.now() + milliseconds(500);
  EXPECT_TRUE(pair.Arrives(seconds(3)));
}

TEST(SnapshotTransfer, LossRepetitionAndDisorder) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    Pair pair(seed);
    pair.world.network = {static_cast<int>(seed % 4) * 10, static_cast<int>(seed % 3) * 20,
                          milliseconds(1 + seed * 40)};
    const Manifest manifest = pair.Keep(SomeFiles(seed));
    pair.OfferFrom(1, pair.target, manifest);
    ASSERT_TRUE(pair.Arrives());
    ExpectSame(pair.target.Incoming(), SomeFiles(seed));
  }
}

TEST(SnapshotTransfer, ARestartGoesOnWhereItStopped) {
  Pair pair;
  const Manifest manifest = pair.Keep(SomeFiles());
  pair.OfferFrom(1, pair.target, manifest);
  const std::uint64_t half = manifest.bytes() / 2;
  ASSERT_TRUE(pair.Received(half));
  pair.target.Stop();
  pair.target.files().Kill();
  pair.target.requests.clear();
  pair.RunFor(seconds(1));
  pair.target.Start();
  ASSERT_TRUE(pair.Arrives());
  ExpectSame(pair.target.Incoming(), SomeFiles());
  EXPECT_LE(BytesAsked(pair.target.requests[1]), manifest.bytes() - half);
}

TEST(SnapshotTransfer, PowerCutsAtAnyTime) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    Pair pair(seed);
    std::mt19937_64 random(seed);
    const Manifest manifest = pair.Keep(SomeFiles(seed));
    pair.OfferFrom(1, pair.target, manifest);
    for (int cut = 0; cut < 5 && !pair.target.ready; ++cut) {
      const raft::Duration wait(static_cast<std::int64_t>(random() % 20'000));
      pair.RunUntil([&] { return pair.target.ready.has_value(); }, wait);
      if (pair.target.ready) break;
      pair.target.Stop();
      pair.target.files().PowerCut(random);
      pair.target.Start();
    }
    ASSERT_TRUE(pair.Arrives());
    ASSERT_TRUE(pair.target.directory().SwitchDatabase(kAt));
    pair.target.files().PowerCutLosingAll();
    ExpectSame(pair.target.Database(), SomeFiles(seed));
    EXPECT_EQ(pair.target.fatal, "");
  }
}

TEST(SnapshotTransfer, AnotherClustersSnapshotIsRefusedOnce) {
  Scenario scenario(1, Fast());
  Node& stranger = scenario.Add(1, 0xdef);
  Node& target = scenario.Add(2);
  scenario.OfferFrom(1, target, *scenario.Take(stranger, SomeFiles(), kAt, 77));
  scenario.RunFor(seconds(30));
  EXPECT_FALSE(target.ready);
  ASSERT_EQ(target.problems.size(), 1U);
  EXPECT_NE(target.problems[0].find("another cluster"), std::string::npos) << target.problems[0];
  EXPECT_EQ(target.requests[1].size(), 1U);
  EXPECT_TRUE(target.Incoming().empty());
}

TEST(SnapshotTransfer, ManifestsThatCannotBeAreRefused) {
  const Manifest good = [] {
    Pair pair;
    return pair.Keep(SomeFiles());
  }();
  Manifest elsewhere = good;
  elsewhere.mark.position.index += 1;
  const std::string damaged = [&] {
    std::string text = good.Encode();
    text[text.size() / 2] ^= 1;
    return text;
  }();
  for (const std::string& text : {damaged, elsewhere.Encode(), std::string("short")}) {
    Pair pair;
    pair.world.filter = [&](raft::NodeId, raft::NodeId, SnapshotMessage& message) {
      if (auto* reply = std::get_if<SnapshotReply>(&message)) {
        reply->total = text.size();
        reply->data = Bytes::Copy(text);
      }
      return true;
    };
    pair.OfferFrom(1, pair.target, pair.Keep(SomeFiles()));
    pair.RunFor(seconds(30));
    EXPECT_FALSE(pair.target.ready);
    ASSERT_EQ(pair.target.problems.size(), 1U);
    EXPECT_NE(pair.target.problems[0].find("rejected"), std::string::npos);
    EXPECT_TRUE(pair.target.Incoming().empty());
  }
}

TEST(SnapshotTransfer, AManifestWithoutEndIsRefused) {
  Pair pair;
  pair.world.filter = [](raft::NodeId, raft::NodeId, SnapshotMessage& message) {
    if (auto* reply = std::get_if<SnapshotReply>(&message)) reply->total = UINT64_MAX;
    return true;
  };
  pair.OfferFrom(1, pair.target, pair.Keep(SomeFiles()));
  pair.RunFor(seconds(5));
  ASSERT_EQ(pair.target.problems.size(), 1U);
  EXPECT_NE(pair.target.problems[0].find("limit"), std::string::npos) << pair.target.problems[0];
}

TEST(SnapshotTransfer, DamageOnTheWayIsFetchedAgain) {
  Pair pair;
  bool damaged = false;
  pair.world.filter = [&](raft::NodeId, raft::NodeId, SnapshotMessage& message) {
    auto* reply = std::get_if<SnapshotReply>(&message);
    if (reply == nullptr || reply->file != 1 || reply->offset == 0 || damaged) return true;
    damaged = true;
    std::string text(reply->data.view());
    text[17] ^= 4;
    reply->data = Bytes::Copy(text);
    return true;
  };
  const Manifest manifest = pair.Keep(SomeFiles());
  pair.OfferFrom(1, pair.target, manifest);
  ASSERT_TRUE(pair.Arrives());
  EXPECT_TRUE(damaged);
  ExpectSame(pair.target.Incoming(), SomeFiles());
  EXPECT_EQ(BytesAsked(pair.target.requests[1]), manifest.bytes() + manifest.files[1].bytes);
}

TEST(SnapshotTransfer, ADamagedSourceIsRefusedAndAnotherTaken) {
  Pair pair;
  const Manifest manifest = pair.Keep(SomeFiles());
  std::string& file = pair.source.files().Written(pair.source.directory().snapshots_path() +
                                                  "/000000000000004d/100002.sst");
  file[100] ^= 1;
  pair.OfferFrom(1, pair.target, manifest);
  pair.RunFor(seconds(60));
  EXPECT_FALSE(pair.target.ready);
  EXPECT_EQ(BytesAsked(pair.target.requests[1]), manifest.bytes() + 2 * manifest.files[0].bytes);
  EXPECT_NE(pair.target.problems.back().find("checksum"), std::string::npos);
  EXPECT_LE(pair.target.problems.size(), 3U);

  pair.StopOffers();
  pair.OfferFrom(1, pair.target, pair.Keep(SomeFiles(5), 78));
  ASSERT_TRUE(pair.Arrives());
  ExpectSame(pair.target.Incoming(), SomeFiles(5));
}

TEST(SnapshotTransfer, ASourceThatVanishesIsReplacedByAnother) {
  Pair pair;
  Node& other = pair.Add(3);
  const Manifest manifest = pair.Keep(SomeFiles());
  pair.OfferFrom(1, pair.target, manifest);
  const std::uint64_t half = manifest.bytes() / 2;
  ASSERT_TRUE(pair.Received(half));
  pair.source.Stop();
  pair.RunFor(seconds(30));
  EXPECT_FALSE(pair.target.receiver().progress());
  EXPECT_EQ(pair.target.receiver().NextDeadline(), raft::Time::max());
  EXPECT_EQ(pair.target.problems.size(), 1U);

  const auto again = pair.Take(other, SomeFiles(), kAt, 99);
  ASSERT_TRUE(again);
  pair.OfferFrom(3, pair.target, *again);
  ASSERT_TRUE(pair.Arrives());
  EXPECT_EQ(pair.target.ready->id, 99U);
  ExpectSame(pair.target.Incoming(), SomeFiles());
  EXPECT_LE(BytesAsked(pair.target.requests[3]), manifest.bytes() - half);
}

TEST(SnapshotTransfer, AnotherOfferIsTakenAsSoonAsNothingMoves) {
  Pair pair;
  Node& other = pair.Add(3);
  const Manifest manifest = pair.Keep(SomeFiles());
  const auto second = pair.Take(other, SomeFiles(4), {120, 4}, 99);
  ASSERT_TRUE(second);
  pair.OfferFrom(1, pair.target, manifest);
  ASSERT_TRUE(pair.Received(1));
  pair.OfferFrom(3, pair.target, *second);
  pair.RunFor(milliseconds(1));
  EXPECT_EQ(pair.target.receiver().progress()->from, 1U) << "that one moves on";
  pair.source.Stop();
  ASSERT_TRUE(pair.Arrives(seconds(5)));
  EXPECT_EQ(pair.target.ready->id, 99U);
  ExpectSame(pair.target.Incoming(), SomeFiles(4));
}

TEST(SnapshotTransfer, WhatIsNoLongerKeptIsGivenUpAtOnce) {
  Pair pair;
  Manifest forgotten = pair.Keep(SomeFiles());
  forgotten.id = 1;
  pair.OfferFrom(1, pair.target, forgotten);
  pair.RunFor(milliseconds(50));
  EXPECT_FALSE(pair.target.receiver().progress());
  EXPECT_EQ(pair.target.problems.size(), 1U);
  pair.RunFor(seconds(5));
  EXPECT_EQ(pair.target.problems.size(), 1U) << "the same problem is reported once";
}

// With a piece on its way to the disk, whose end is of no interest to the next attempt.
TEST(SnapshotTransfer, GivenUpAtAnyMoment) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    Pair pair(seed);
    const Manifest manifest = pair.Keep(SomeFiles(seed));
    pair.OfferFrom(1, pair.target, manifest);
    for (int i = 0; i < 10 && !pair.target.ready; ++i) {
      const raft::Duration wait(static_cast<std::int64_t>(pair.world.Random(5'000)));
      pair.RunUntil([&] { return pair.target.ready.has_value(); }, wait);
      if (pair.target.ready) break;
      pair.target.receiver().OnReply(1, {manifest.id, 0, 0, /*gone=*/true, 0, {}});
      pair.target.receiver().OnOffer(1, manifest.id, kAt);
    }
    ASSERT_TRUE(pair.Arrives());
    ExpectSame(pair.target.Incoming(), SomeFiles(seed));
  }
}

void FillDiskHalfWay(Pair& pair, Manifest& manifest) {
  manifest = pair.Keep(SomeFiles());
  pair.OfferFrom(1, pair.target, manifest);
  ASSERT_TRUE(pair.Received(manifest.bytes() / 2));
  pair.target.files().SetFull(true);
}

TEST(SnapshotTransfer, AFullDiskWaitsForRoomAndLosesNothing) {
  Pair pair;
  Manifest manifest;
  ASSERT_NO_FATAL_FAILURE(FillDiskHalfWay(pair, manifest));
  const std::uint64_t half = manifest.bytes() / 2;
  pair.RunFor(seconds(10));
  EXPECT_FALSE(pair.target.ready);
  EXPECT_EQ(pair.target.fatal, "");
  ASSERT_EQ(pair.target.problems.size(), 1U);
  EXPECT_NE(pair.target.problems[0].find("not enough disk space"), std::string::npos);
  const std::size_t attempts =
      std::count_if(pair.target.requests[1].begin(), pair.target.requests[1].end(),
                    [](const SnapshotRequest& request) { return request.file == kManifestFile; });
  EXPECT_LE(attempts, 12U);

  pair.target.requests.clear();
  pair.target.files().SetFull(false);
  ASSERT_TRUE(pair.Arrives());
  ExpectSame(pair.target.Incoming(), SomeFiles());
  EXPECT_LE(BytesAsked(pair.target.requests[1]), manifest.bytes() - half);
}

// Half of it would only keep the disk full.
TEST(SnapshotTransfer, WhatDoesNotFitIsNotBegunAndNotKept) {
  SnapshotOptions options = Fast();
  options.window = 1;  // so that no more than a piece comes on top of that half
  Pair pair(1, options);
  Manifest manifest;
  ASSERT_NO_FATAL_FAILURE(FillDiskHalfWay(pair, manifest));
  const std::uint64_t half = manifest.bytes() / 2;
  pair.target.files().SetFreeBytes(half / 2);
  pair.RunFor(seconds(3));
  EXPECT_TRUE(pair.target.Incoming().empty());
  pair.target.requests.clear();
  pair.target.files().SetFull(false);
  pair.RunFor(seconds(3));
  EXPECT_TRUE(pair.target.Incoming().empty());
  EXPECT_FALSE(pair.target.ready);
  pair.target.files().SetFreeBytes(manifest.bytes());
  ASSERT_TRUE(pair.Arrives());
  ExpectSame(pair.target.Incoming(), SomeFiles());
}

TEST(SnapshotTransfer, ADiskThatFailsEndsTheNode) {
  Pair pair;
  pair.OfferFrom(1, pair.target, pair.Keep(SomeFiles()));
  ASSERT_TRUE(pair.Received(1));
  pair.target.files().FailNextSync();
  EXPECT_TRUE(pair.RunUntil([&] { return !pair.target.fatal.empty(); }));
  EXPECT_FALSE(pair.target.ready);
}

TEST(SnapshotTransfer, RepliesThatNobodyAskedForAreIgnored) {
  Pair pair;
  const Manifest manifest = pair.Keep(SomeFiles());
  pair.OfferFrom(1, pair.target, manifest);
  const auto forge = [&] {
    const Bytes junk = Bytes::Copy(std::string(kSnapshotChunkBytes, 'j'));
    SnapshotReceiver& receiver = pair.target.receiver();
    for (std::uint64_t file : {std::uint64_t{0}, std::uint64_t{1}, std::uint64_t{99}}) {
      for (std::uint64_t piece = 0; piece < 7; ++piece) {
        const std::uint64_t offset = piece * kSnapshotChunkBytes;
        const std::uint64_t total = file < 2 ? manifest.files[file].bytes : 0;
        receiver.OnReply(3, {77, file, offset, false, total, junk});
        receiver.OnReply(1, {78, file, offset, false, total, junk});
        receiver.OnReply(1, {77, file, offset + 1, false, total, junk});
        receiver.OnReply(1, {77, file, offset, false, total + 1, junk});
        receiver.OnReply(1, {77, file, offset, false, total, Bytes::Copy("too short")});
        receiver.OnReply(3, {77, file, offset, true, total, {}});
      }
    }
  };
  while (!pair.target.ready) {
    forge();
    pair.RunFor(milliseconds(1));
    ASSERT_LT(pair.world.now(), raft::Time(seconds(60)));
  }
  ExpectSame(pair.target.Incoming(), SomeFiles());
  EXPECT_EQ(BytesAsked(pair.target.requests[1]), manifest.bytes());
}

}  // namespace
}  // namespace quorate::server::server_snapshot_test
