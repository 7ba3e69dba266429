// Pages of scans: their encoding, compared with the generated Protobuf code, and their sizes.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "client/net/page_codec.h"
#include "src/server/protocol/reply_body.h"
#include "src/server/protocol/scan_page_writer.h"
#include "storage/state/state_machine.h"
#include "tests/unit/server/server_test_util.h"

namespace quorate::server::scan_page_test {
namespace {

constexpr std::uint64_t kClockUs = 1'000;

// Sizes and numbers on both sides of the boundaries of varints.
wire::ScanPage Example() {
  wire::ScanPage page;
  for (const std::uint64_t size : {0U, 1U, 100U, 127U, 128U, 16'383U, 16'384U}) {
    wire::ScanPage::Item& item = *page.add_items();
    item.set_key(std::string(1 + size % 200, '\xff'));
    item.set_value(std::string(size, '\0'));
    item.set_mod_index(size == 1 ? ~std::uint64_t{0} : size + 1);
    if (size % 2 == 0) item.set_ttl_us(size == 0 ? wire::kMaxKeyTtlUs : size * 1000);
    if (item.has_ttl_us()) item.set_deadline_us(kClockUs + item.ttl_us());
    item.set_attached(size % 3 == 1);
    item.set_create_index(size == 1 ? ~std::uint64_t{0} : size);
    item.set_version(item.create_index());
    item.set_lease(size < 128 ? item.create_index() : 0);
  }
  page.set_count(7);
  page.set_cursor(300);
  page.set_marks_attached(true);
  return page;
}

TEST(ScanPageWriter, IsReadByTheGeneratedParser) {
  const wire::ScanPage expected = Example();
  ScanPageWriter writer;
  writer.Reserve(100);
  EXPECT_EQ(writer.bytes(), 0U);
  for (const wire::ScanPage::Item& item : expected.items()) {
    const std::size_t before = writer.bytes();
    writer.Add(item.key(),
               {.mod_index = item.mod_index(),
                .owner = item.attached() ? 9U : 0U,
                .deadline_us = item.deadline_us(),
                .create_index = item.create_index(),
                .version = item.version(),
                .lease = item.lease()},
               item.value());
    EXPECT_LE(writer.bytes() - before,
              item.key().size() + item.value().size() + ScanPageWriter::kItemOverhead);
  }
  wire::ScanPage parsed;
  const ReplyBody body = std::move(writer).Finish(
      7, 300, [](std::uint64_t deadline_us) { return deadline_us - kClockUs; });
  ASSERT_TRUE(parsed.ParseFromString(std::string(body.view())));
  EXPECT_EQ(parsed.SerializeAsString(), expected.SerializeAsString());
}

constexpr std::size_t kLongBody = 100'000;

ReplyBody BodyOf(std::size_t bytes) {
  return {.buffer = std::string(ReplyBody::kHeadroom + bytes, 'b'),
          .headroom = ReplyBody::kHeadroom};
}

void ExpectFramedInPlace(const wire::ReplyHeader& header) {
  ReplyBody body = BodyOf(kLongBody);
  const char* const address = body.view().data();
  ASSERT_TRUE(FrameInPlace(body, wire::FrameType::kScan, 9, header));
  wire::Frame frame;
  std::size_t needed = 0;
  ASSERT_EQ(wire::ParseFrame(body.buffer, wire::kMaxClientFrameBytes, frame, needed),
            wire::FrameStatus::kComplete);
  EXPECT_EQ(frame.type, wire::FrameType::kScan);
  EXPECT_EQ(frame.flags, wire::kFlagReply);
  EXPECT_EQ(frame.request_id, 9U);
  EXPECT_TRUE(frame.body.data() == address && frame.body == std::string(kLongBody, 'b'));
  wire::ReplyHeader parsed;
  ASSERT_TRUE(parsed.ParseFromString(std::string(frame.header)));
  EXPECT_EQ(parsed.SerializeAsString(), header.SerializeAsString());
}

TEST(FrameInPlace, KeepsTheHeaderAndTheBodyWithEvenAndOddGaps) {
  for (std::size_t size = 0; size <= 125; ++size) {
    SCOPED_TRACE(size);
    wire::ReplyHeader header;
    header.set_found(size % 3 == 0);
    header.mutable_error()->set_message(std::string(size, 'm'));
    ExpectFramedInPlace(header);
  }
}

TEST(FrameInPlace, LeavesShortBodiesSparseBuffersAndLongHeadersAlone) {
  const auto is_left_alone = [](ReplyBody body, const wire::ReplyHeader& header) {
    const std::string before = body.buffer;
    return !FrameInPlace(body, wire::FrameType::kScan, 9, header) && body.buffer == before;
  };
  wire::ReplyHeader header;
  EXPECT_TRUE(is_left_alone(BodyOf(1'000), header));
  ReplyBody sparse = BodyOf(kLongBody);
  sparse.buffer.reserve(2 * kLongBody);
  EXPECT_TRUE(is_left_alone(std::move(sparse), header));
  header.mutable_error()->set_message(std::string(ReplyBody::kHeadroom, 'm'));
  EXPECT_TRUE(is_left_alone(BodyOf(kLongBody), header));
}

TEST(DecodeScanPage, ReadsTheGeneratedEncodingAndSkipsUnknownFields) {
  const wire::ScanPage sent = Example();
  // Field 15 as a varint, as bytes, and with 32 and 64 bits.
  const std::string body = sent.SerializeAsString() + "\x78\x01\x7a\x02__\x7d____\x79________";
  ScanPage page;
  ASSERT_TRUE(internal::DecodeScanPage(body, page));
  EXPECT_EQ(page.count, 7U);
  EXPECT_EQ(page.next.id, 300U);
  EXPECT_TRUE(page.marks_attached);
  ASSERT_EQ(page.items.size(), 7U);
  auto item = page.items.begin();
  for (const wire::ScanPage::Item& expected : sent.items()) {
    EXPECT_EQ(item->key, expected.key());
    EXPECT_EQ(item->value, expected.value());
    EXPECT_EQ(item->revision, expected.mod_index());
    EXPECT_EQ(item->ttl.has_value(), expected.has_ttl_us());
    EXPECT_EQ(item->ttl.value_or(std::chrono::milliseconds(0)).count(), expected.ttl_us() / 1000);
    EXPECT_EQ(item->attached, expected.attached());
    ++item;
  }
}

TEST(DecodeScanPage, RejectsTruncatedPagesAsTheGeneratedParserDoes) {
  const std::string body = Example().SerializeAsString();
  for (std::size_t size = 0; size < 1000; ++size) {
    const std::string part = body.substr(0, size);
    ScanPage page;
    ASSERT_EQ(internal::DecodeScanPage(part, page), wire::ScanPage().ParseFromString(part)) << size;
  }
}

class ScanPages : public SingleServerTest {
 protected:
  static constexpr int kKeys = 1'000;

  static void Fill(RawClient& client) {
    wire::Command command;
    for (int i = 0; i < kKeys; ++i) {
      command.mutable_put()->set_key("page/" + std::to_string(i));
      command.mutable_put()->set_value("value");
      std::string frame;
      wire::AppendFrame(frame, wire::FrameType::kWrite, 0, 1000 + i, wire::RequestHeader(),
                        command.SerializeAsString());
      ASSERT_TRUE(client.SendBytes(frame));
    }
    for (int i = 0; i < kKeys; ++i) ASSERT_TRUE(client.Receive());
  }

  // Returns the number of keys in each page, all of which must have `value`.
  static std::vector<std::uint64_t> Sizes(RawClient& client, wire::ScanRequest request,
                                          const std::string& value = "value") {
    request.set_first("page/");
    request.set_last("page0");
    std::vector<std::uint64_t> sizes;
    do {
      std::string body;
      EXPECT_FALSE(client.Call(wire::FrameType::kScan, request, {}, &body).has_error());
      wire::ScanPage page;
      EXPECT_TRUE(page.ParseFromString(body));
      for (const wire::ScanPage::Item& item : page.items()) EXPECT_EQ(item.value(), value);
      sizes.push_back(page.count());
      request.Clear();
      request.set_cursor(page.cursor());
    } while (request.cursor() != 0);
    return sizes;
  }
};

TEST_F(ScanPages, FollowTheRequest) {
  using Counts = std::vector<std::uint64_t>;
  Start();
  RawClient client(port());
  client.Hello();
  Fill(client);
  wire::ScanRequest request;
  EXPECT_EQ(Sizes(client, request), (Counts{256, 512, 232}));
  request.set_max_items(400);
  EXPECT_EQ(Sizes(client, request), (Counts{400, 400, 200}));
  request.set_keys_only(true);
  request.set_limit(401);
  EXPECT_EQ(Sizes(client, request, ""), (Counts{400, 1}));
  request.set_count_only(true);
  request.set_limit(400);
  // More scans than a connection may leave open.
  for (int i = 0; i < 20; ++i) EXPECT_EQ(Sizes(client, request), Counts{400});
}

}  // namespace
}  // namespace quorate::server::scan_page_test
