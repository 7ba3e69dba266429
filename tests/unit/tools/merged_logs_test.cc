#include "tools/trace/merged_logs.h"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <format>
#include <regex>
#include <string>
#include <utility>

#include "tools/trace/clock_offsets.h"

namespace quorate::tools::merged_logs_test {
namespace {

struct Merged {
  std::string text;
  std::vector<std::string> notes;
};

LogFile FileWith(const std::string& text) {
  const int descriptor = memfd_create("log", 0);
  EXPECT_EQ(write(descriptor, text.data(), text.size()), std::ssize(text));
  auto file = LogFile::Open(std::format("/proc/self/fd/{}", descriptor));
  close(descriptor);
  return std::move(file).value();
}

Merged Merge(const std::vector<std::string>& texts) {
  std::vector<LogFile> files;
  std::vector<LogIndex> logs;
  for (const std::string& text : texts) {
    files.push_back(FileWith(text));
    logs.push_back(IndexLog(files.back()).value());
  }
  EstimateClockOffsets(logs);
  Merged merged{.text = "", .notes = DescribeClockOffsets(logs)};
  MergeLogs(files, logs, [&](std::string_view text) { merged.text += text; });
  for (std::string& note : merged.notes) note.resize(note.find(':'));
  return merged;
}

TEST(MergedLogs, WithoutMeasurementsAreOrderedByElections) {
  const Merged merged =
      Merge({"2026-12-20T08:00:00.000Z info    node=1 term=1 role role=leader leader=1\n"
             "2026-12-20T08:00:05.000Z warn    node=1 term=1 first\n"
             "2026-12-20T08:00:09.010Z info    node=1 term=2 role role=follower leader=2\n",
             "2026-12-20T08:00:00.010Z info    node=2 term=1 role role=follower leader=1\n"
             "2026-12-20T08:00:07.000Z warn    node=2 term=1 third\n"
             "2026-12-20T08:00:09.000Z info    node=2 term=2 role role=leader leader=2\n",
             // 37 s ahead, and in the other format
             "{\"time\":\"2026-12-20T08:00:37.012Z\",\"level\":\"info\",\"node\":3,\"term\":1,"
             "\"message\":\"role\",\"leader\":1}\n"
             "{\"time\":\"2026-12-20T08:00:43.000Z\",\"level\":\"info\",\"node\":3,\"term\":1,"
             "\"message\":\"second\"}\n"
             "a line of something else\n"});
  EXPECT_EQ(merged.notes, std::vector<std::string>{"the clock of node 3 was 37002 ms ahead"});
  EXPECT_TRUE(
      std::regex_search(merged.text, std::regex("first\n.*second.*\n.*something.*\n.*third")))
      << merged.text;
}

TEST(MergedLogs, KeepEveryByteAndEndEachFileWithALineBreak) {
  const std::string line = "2026-12-20T08:00:00.000Z info node=1 ";
  // The second timestamp is where the second piece of a long line begins.
  const std::string first = "\n\nx\n" + line + std::string((64 << 10) - line.size(), 'a') +
                            "2027-12-20T08:00:00.000Z" + std::string(200'000, '\n') + "end";
  const std::string second = "2026-12-20T08:00:01.000Z info node=2 ready\r\n";
  EXPECT_TRUE(Merge({second, "", first}).text == first + "\n" + second);
}

TEST(MergedLogs, AMarkInAUsersTextIsIgnored) {
  const std::string line = "2026-12-20T08:00:00.000Z warn node=1 term=1 slow ";
  EXPECT_TRUE(ParseLogLine(line + "key=k run=7 uptime_ms=5\n").mark);
  EXPECT_FALSE(ParseLogLine(line + "key=\"k run=7 uptime_ms=5\"\n").mark);
  EXPECT_FALSE(ParseLogLine(line + "key=\"k run=7 uptime_ms=5 clock_step_ms=9\" a=1\n").mark);
}

// Writes logs as three nodes do, of which node 2 uses JSON. Times are in milliseconds.
class MergedClusterLogs : public ::testing::Test {
 protected:
  struct Node {
    std::int64_t ahead = 0;  // of its wall clock
    std::int64_t run = 0;
    std::int64_t started = 0;
    std::int64_t step = 0;  // since its last line
    std::vector<std::string> files{""};
  };

  MergedClusterLogs() {
    for (const int id : {1, 2, 3}) Restart(id, 0);
    Measure();
    Events();
  }

  Node& At(int id) { return nodes_.at(static_cast<std::size_t>(id - 1)); }
  void Log(int id, const std::string& message, bool marked = false,
           std::vector<std::pair<std::string, std::int64_t>> fields = {}) {
    Node& node = At(id);
    now_ += 10;
    if (marked || node.step != 0) {
      fields.insert(fields.end(), {{"run", node.run}, {"uptime_ms", now_ - node.started}});
    }
    if (node.step != 0) fields.emplace_back("clock_step_ms", std::exchange(node.step, 0));
    const std::chrono::sys_time<std::chrono::milliseconds> time{
        std::chrono::milliseconds(now_ + node.ahead)};
    std::string& file = node.files.back();
    file += id == 2 ? std::format(R"({{"time":"{:%FT%T}Z","node":2,"message":"{}")", time, message)
                    : std::format("{:%FT%T}Z info node={} {}", time, id, message);
    for (const auto& [name, value] : fields) {
      file += id == 2 ? std::format(",\"{}\":{}", name, value) : std::format(" {}={}", name, value);
    }
    file += id == 2 ? "}\n" : "\n";
  }
  void Restart(int id, std::int64_t ahead) {
    At(id) = {ahead, ++runs_, now_, 0, At(id).files};
    Log(id, std::format("event {}", events_++), /*marked=*/true);
  }
  void Step(int id, std::int64_t step) {
    At(id).ahead += step;
    At(id).step += step;
  }
  void Measure() {
    for (const int id : {1, 2, 3}) {
      for (const int peer : {id % 3 + 1, (id + 1) % 3 + 1}) {
        Log(id, "peer clock", /*marked=*/true,
            {{"peer", peer},
             {"ahead_ms", At(peer).ahead - At(id).ahead},
             {"within_ms", 1},
             {"peer_run", At(peer).run},
             {"older_ms", At(id).started - At(peer).started}});
      }
    }
  }
  void Events() {
    for (const int id : {3, 1, 2, 1, 3, 2}) Log(id, std::format("event {}", events_++));
    now_ += 1000;
  }
  void Rotate() {
    for (Node& node : nodes_) node.files.emplace_back();
  }
  void DeleteOldFiles() {
    for (Node& node : nodes_) node.files = {""};
    events_ = 0;
  }

  // Passes the newest file first, as a shell's pattern does. Returns the notes.
  std::vector<std::string> ExpectOrder() {
    std::vector<std::string> files;
    for (const Node& node : nodes_)
      files.insert(files.end(), node.files.rbegin(), node.files.rend());
    const Merged merged = Merge(files);
    int next = 0;
    for (std::size_t at = 0; (at = merged.text.find("event ", at)) != std::string::npos; ++at) {
      if (std::stoi(merged.text.substr(at + 6, 9)) != next) break;
      ++next;
    }
    EXPECT_EQ(next, events_) << merged.text;
    return merged.notes;
  }

  std::array<Node, 3> nodes_;
  std::int64_t now_ = 1'800'000'000'000;
  std::int64_t runs_ = 0;
  int events_ = 0;
};

using Notes = std::vector<std::string>;

TEST_F(MergedClusterLogs, RightClocksNeedNoCorrection) {
  EXPECT_EQ(ExpectOrder(), Notes{});
}

TEST_F(MergedClusterLogs, AStepAppliesBeforeAnyPeerHasMeasuredIt) {
  Step(1, 90'000);
  Events();
  Step(2, -3'600'000);
  Events();
  Step(1, -90'500);
  Events();
  EXPECT_EQ(ExpectOrder(), (Notes{"the clock of node 1 was 90000 ms ahead",
                                  "the clock of node 1 was 500 ms behind",
                                  "the clock of node 2 was 3600000 ms behind"}));
}

TEST_F(MergedClusterLogs, ARestartWithAnotherClockIsCorrectedFromItsFirstLine) {
  for (const std::int64_t ahead : {90'000, -90'000, 0}) {
    Restart(3, ahead);
    Events();
    Measure();
  }
  EXPECT_EQ(ExpectOrder(), (Notes{"the clock of node 3 was 90000 ms ahead",
                                  "the clock of node 3 was 90000 ms behind"}));
}

TEST_F(MergedClusterLogs, ARunThatMetNoPeerKeepsTheNodesOffset) {
  Step(1, -50'000);
  Events();
  for (int i = 0; i < 3; ++i) {
    Restart(1, -50'000);
    Events();
  }
  EXPECT_EQ(ExpectOrder(), Notes{"the clock of node 1 was 50000 ms behind"});
}

TEST_F(MergedClusterLogs, AllClocksMayBeSetBackWhileRunningOrStopped) {
  for (const int id : {1, 2, 3}) {
    Step(id, -60'000);
    Events();
  }
  for (const std::int64_t ahead : {-60'000, -600'000}) {
    for (const int id : {1, 2, 3}) Restart(id, ahead);
    Measure();
    Events();
  }
  ExpectOrder();
}

TEST_F(MergedClusterLogs, FilesMayBeCutAnywhere) {
  Step(3, -20'000);
  Events();
  for (int i = 0; i < 2; ++i) {
    Rotate();
    Events();
  }
  Rotate();
  Step(2, 20'000);
  Events();
  ExpectOrder();
}

TEST_F(MergedClusterLogs, AnExcerptNeedsOnlyALaterMeasurement) {
  Step(3, 90'000);
  Events();
  DeleteOldFiles();
  Events();
  Rotate();
  Events();
  Measure();
  EXPECT_EQ(ExpectOrder(), Notes{"the clock of node 3 was 90000 ms ahead"});
}

TEST_F(MergedClusterLogs, AnExcerptMayBeginBeforeARestart) {
  DeleteOldFiles();
  Events();
  Restart(3, -90'000);
  Events();
  Measure();
  EXPECT_EQ(ExpectOrder(), Notes{"the clock of node 3 was 90000 ms behind"});
}

TEST_F(MergedClusterLogs, ADriftingNodeIsFollowedAndNamedAlone) {
  for (int i = 0; i < 100; ++i) {
    now_ += 600'000;
    At(1).ahead += 8;
    At(1).started -= 8;
    Measure();
    Events();
  }
  Restart(2, 0);
  Events();
  Measure();
  const Notes notes = ExpectOrder();
  EXPECT_FALSE(notes.empty());
  for (const std::string& note : notes) EXPECT_TRUE(note.contains("node 1 was")) << note;
}

TEST_F(MergedClusterLogs, AClockThatKeepsJumpingGetsFewNotes) {
  for (int i = 0; i < 50; ++i) {
    Step(2, 1000);
    Events();
  }
  const Notes notes = ExpectOrder();
  ASSERT_EQ(notes.size(), 6U);
  EXPECT_EQ(notes.back(), "the clock of node 2 had further offsets");
}

}  // namespace
}  // namespace quorate::tools::merged_logs_test
