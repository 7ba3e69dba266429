// The leader's record of the ReadIndex requests of its followers.
#include "src/server/tracing/read_index_log.h"

#include <gtest/gtest.h>
#include <spdlog/sinks/ostream_sink.h>

#include <sstream>

#include "src/server/peer/peer_codec.h"
#include "src/server/protocol/service_limits.h"

namespace quorate::server::read_index_log_test {
namespace {

using raft::Time;

const wire::TraceContext kTrace{.trace_high = 1, .trace_low = 2, .span = 3, .flags = 1};

class ReadIndexLogTest : public ::testing::Test {
 protected:
  void Confirm(std::uint64_t number, const std::string& id, Time took, bool granted = true) {
    read_index_log_.OnRequest(2, number, {.request_ids = {id}, .traces = {kTrace}}, Time(0));
    read_index_log_.OnReply(2, number, granted, took);
  }
  std::string Logged() const { return out_.str(); }

  std::ostringstream out_;
  Logger log_{LogFormat::kText, spdlog::level::info, 3,
              std::make_shared<spdlog::sinks::ostream_sink_mt>(out_)};
  const ServiceLimits limits_{};
  ReadIndexLog read_index_log_{log_, limits_, nullptr};
};

TEST_F(ReadIndexLogTest, AreFoundByRequestAndByTrace) {
  Confirm(1, "abc-1", Time(300));
  Confirm(2, "abc-2", Time(300));
  ASSERT_EQ(read_index_log_.Find("abc-1").size(), 1U);
  EXPECT_EQ(read_index_log_.Find("abc-1")[0]->took, Time(300));
  EXPECT_EQ(read_index_log_.Find("abc-1")[0]->asked_by, 2U);
  EXPECT_EQ(read_index_log_.Find(FormatTraceId(kTrace)).size(), 2U);
  EXPECT_TRUE(read_index_log_.Find("abc").empty());
  EXPECT_EQ(Logged(), "");
}

TEST_F(ReadIndexLogTest, AreInTheLogIfTheyWereSlowOrRefused) {
  Confirm(1, "abc-1", Time(90'000));
  EXPECT_NE(Logged().find("request_id=abc-1"), std::string::npos) << Logged();
  Confirm(2, "abc-2", Time(100), /*granted=*/false);
  EXPECT_NE(Logged().find("request_id=abc-2"), std::string::npos) << Logged();
}

TEST_F(ReadIndexLogTest, ThoseOfACrowdDoNotPushOutSlowOnes) {
  Confirm(1, "slow", Time(90'000));
  for (std::uint64_t i = 2; i < 10'000; ++i) Confirm(i, "quick", Time(300));
  EXPECT_EQ(read_index_log_.Find("slow").size(), 1U);
  EXPECT_LT(read_index_log_.Find("quick").size(), 5'000U);
}

TEST(ReadOrigins, TravelWithTheRequestToConfirm) {
  const ReadOrigins origins{.request_ids = {"abc-1", "\xff"}, .traces = {kTrace}};
  raft::Message message;
  message.body = raft::ReadIndexRequest{77};
  PeerCodec codec;
  std::string bytes;
  codec.Encode(message, bytes, origins);
  wire::Frame frame;
  std::size_t needed = 0;
  ASSERT_EQ(wire::ParseFrame(bytes, wire::kMaxPeerFrameBytes, frame, needed),
            wire::FrameStatus::kComplete);
  const auto decoded = codec.Decode(frame);
  ASSERT_TRUE(decoded);
  EXPECT_EQ(std::get<raft::ReadIndexRequest>(decoded->body).id, 77U);
  EXPECT_EQ(codec.DecodedAskers().request_ids, origins.request_ids);
  ASSERT_EQ(codec.DecodedAskers().traces.size(), 1U);
  EXPECT_EQ(FormatTraceparent(codec.DecodedAskers().traces[0]), FormatTraceparent(kTrace));
}

}  // namespace
}  // namespace quorate::server::read_index_log_test
