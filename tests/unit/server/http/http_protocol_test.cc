// HTTP/1.x framing: the request parser and the reply format.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>

#include "src/server/http/reply_format.h"
#include "src/server/http/request_parser.h"
#include "src/server/http/swept_pace.h"

namespace quorate::server::http_protocol_test {
namespace {

class HttpParsing : public testing::Test {
 protected:
  // Feeds the request byte by byte. Returns the status of a rejection, 0 for a complete request,
  // and 1 if more input is needed.
  unsigned Feed(std::string_view text) {
    parser_.Reset();
    for (const char byte : text) {
      *static_cast<char*>(parser_.Prepare().data()) = byte;
      parser_.Commit(1);
      const auto progress = parser_.Parse(request_);
      if (!progress) return progress.error().status;
    }
    return parser_.done() ? 0 : 1;
  }

  HttpRequestParser parser_;
  HttpRequest request_;
};

TEST_F(HttpParsing, RejectsEncodingsAndClosesTheConnection) {
  const std::pair<const char*, unsigned> cases[] = {
      {"Transfer-Encoding: gzip", 400},
      {"Transfer-Encoding: identity\r\nContent-Length: 1", 400},
      {"Transfer-Encoding:", 400},
      {"Transfer-Encoding: chunked, gzip", 400},
      {"Transfer-Encoding: gzip, chunked", 501},
      {"Transfer-Encoding: gzip\r\nTransfer-Encoding: chunked", 501},
      {"Content-Encoding: gzip\r\nContent-Length: 1", 415},
      {"Content-Encoding: identity\r\nContent-Encoding: br\r\nContent-Length: 0", 415},
      {"Expect: something\r\nContent-Length: 1", 417},
      {"Host: a\r\nHost: b", 400}};
  for (const auto& [fields, status] : cases) {
    EXPECT_EQ(Feed(std::string("PUT /k HTTP/1.1\r\n") + fields + "\r\n\r\n"), status) << fields;
    EXPECT_FALSE(parser_.keep_alive()) << fields;
  }
  EXPECT_EQ(Feed("PUT /k HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n"), 400U);
}

TEST_F(HttpParsing, AcceptsHarmlessEncodingHeaders) {
  EXPECT_EQ(Feed("GET /k HTTP/1.1\r\nContent-Encoding: gzip\r\n\r\n"), 0U);
  EXPECT_EQ(Feed("PUT /k HTTP/1.1\r\nContent-Encoding: Identity\r\nContent-Length: 1\r\n\r\nx"),
            0U);
  EXPECT_EQ(request_.body, "x");
}

TEST_F(HttpParsing, TrailersAreNotHeaders) {
  ASSERT_EQ(Feed("PUT /k HTTP/1.1\r\nTransfer-Encoding: Chunked\r\n\r\n"
                 "2\r\nab\r\n0\r\nIf-Match: *\r\n\r\n"),
            0U);
  EXPECT_EQ(request_.body, "ab");
  EXPECT_EQ(request_.target, "/k");
  EXPECT_EQ(request_.HeaderCount("If-Match"), 0U);
}

TEST_F(HttpParsing, AnAbsoluteTargetReplacesTheHost) {
  ASSERT_EQ(Feed("GET HTTP://kv.example:80/v1/keys/a://b?x HTTP/1.1\r\nHost: localhost\r\n\r\n"),
            0U);
  EXPECT_EQ(request_.target, "/v1/keys/a://b?x");
  EXPECT_EQ(request_.Header("Host"), "kv.example:80");
  ASSERT_EQ(Feed("GET http://kv.example HTTP/1.1\r\n\r\n"), 0U);
  EXPECT_EQ(request_.target, "/");
  EXPECT_EQ(Feed("GET http:///log HTTP/1.1\r\n\r\n"), 400U);
  EXPECT_EQ(Feed("GET http://localhost:1@kv.example/log HTTP/1.1\r\n\r\n"), 400U);
}

TEST_F(HttpParsing, OnlyHttp11GetsAnInterimReply) {
  ASSERT_EQ(Feed("PUT /k HTTP/1.1\r\nExpect: 100-Continue\r\nContent-Length: 1\r\n\r\n"), 1U);
  EXPECT_TRUE(parser_.expects_continue());
  ASSERT_EQ(Feed("PUT /k HTTP/1.0\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n"), 1U);
  EXPECT_FALSE(parser_.expects_continue());
}

// Returns the number of sweeps, up to 100, that a reader survives while memory is scarce.
std::uint64_t SweepsUntilStall(std::uint64_t bytes_per_second, std::uint64_t step) {
  SweptPace pace;
  SweptPace::TimePoint now(std::chrono::hours(1));
  std::uint64_t sweeps = 0;
  for (; sweeps < 100; ++sweeps, now += std::chrono::seconds(1)) {
    pace.OnBacklog((sweeps + 2) * bytes_per_second / step * step, now);
    if (pace.HasStalled(now)) break;
  }
  return sweeps;
}

TEST(HttpReaders, StallOnlyIfTheyStopOrTrickle) {
  EXPECT_EQ(SweepsUntilStall(0, 1), 2U);
  EXPECT_EQ(SweepsUntilStall(1'000, 1), 2U);
  EXPECT_EQ(SweepsUntilStall(20'000, 1), 100U);
  EXPECT_EQ(SweepsUntilStall(20'000, 64 << 10), 100U);
}

TEST(HttpReplyFormat, RepliesHaveADate) {
  EXPECT_EQ(FormatHttpDate(1'700'000'030), "Tue, 14 Nov 2023 22:13:50 GMT");
  std::string head;
  AppendReplyHead(head, {}, /*chunked=*/false, /*keep_alive=*/true);
  EXPECT_NE(head.find("\r\nDate: "), std::string::npos);
}

}  // namespace
}  // namespace quorate::server::http_protocol_test
