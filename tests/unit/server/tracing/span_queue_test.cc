// The span queue when the collector accepts spans, rejects them or is unreachable.
#include "src/server/tracing/span_queue.h"

#include <gtest/gtest.h>

#include "src/server/tracing/collector_url.h"
#include "src/server/tracing/retry_after.h"

namespace quorate::server::span_queue_test {
namespace {

using std::chrono::seconds;

class Queue : public ::testing::Test {
 protected:
  void Add(std::size_t spans) {
    Spans added;
    for (std::size_t i = 0; i < spans; ++i) added.Add()->set_name("one");
    queue_.Add(added);
    EXPECT_TRUE(added.empty());
  }
  // Of the request that is due; nothing: none is.
  std::optional<int> Due(seconds now) {
    const std::string* body = queue_.NextRequestBody(now);
    if (body == nullptr) return std::nullopt;
    otlp::Traces traces;
    EXPECT_TRUE(traces.ParseFromString(*body));
    EXPECT_EQ(traces.from(0).resource().attributes(0).key(), "service.name");
    return traces.from(0).from(0).spans_size();
  }
  bool Answer(unsigned status, seconds now, std::optional<raft::Duration> retry_after = {},
              const std::string& body = "") {
    return queue_.OnResponse({.status = status, .retry_after = retry_after, .body = body}, now);
  }
  std::uint64_t Count(SpanOutcome fate) const { return counts_[static_cast<std::size_t>(fate)]; }

  static otlp::Resource Node() {
    otlp::Resource resource;
    resource.add_attributes()->set_key("service.name");
    return resource;
  }

  SpanCounts counts_{};
  SpanQueue queue_{Node(), counts_};
};

TEST_F(Queue, SendsWhatHasComeTogether) {
  EXPECT_EQ(Due(seconds(1)), std::nullopt);
  Add(3);
  Add(4);
  EXPECT_EQ(Due(seconds(1)), 7);
  Add(2);
  EXPECT_EQ(Due(seconds(1)), 7) << "until it is answered";
  EXPECT_TRUE(Answer(200, seconds(2)));
  EXPECT_EQ(Due(seconds(2)), 2);
  EXPECT_TRUE(Answer(200, seconds(2)));
  EXPECT_EQ(Due(seconds(2)), std::nullopt);
  EXPECT_EQ(Count(SpanOutcome::kExported), 9U);
}

TEST_F(Queue, TakesARequestWholeOrNotAtAll) {
  Add(SpanQueue::kMaxSpans - 1);
  Add(2);
  EXPECT_EQ(Count(SpanOutcome::kQueueFull), 2U);
  Add(1);
  EXPECT_EQ(Count(SpanOutcome::kQueueFull), 2U);
  EXPECT_EQ(Due(seconds(1)), static_cast<int>(SpanQueue::kMaxSpans));
}

TEST_F(Queue, WaitsAsLongAsTheCollectorWishes) {
  Add(1);
  ASSERT_EQ(Due(seconds(1)), 1);
  EXPECT_FALSE(Answer(503, seconds(1), seconds(7)));
  EXPECT_EQ(Due(seconds(7)), std::nullopt);
  EXPECT_EQ(Due(seconds(8)), 1);
  EXPECT_TRUE(Answer(200, seconds(8)));
}

TEST_F(Queue, GivesUpOnACollectorThatIsGone) {
  Add(5);
  int tries = 0;
  for (seconds now(0); now < seconds(200) && Count(SpanOutcome::kUnreachable) == 0; ++now) {
    if (!Due(now)) continue;
    ++tries;
    Answer(0, now);
  }
  EXPECT_EQ(Count(SpanOutcome::kUnreachable), 5U);
  EXPECT_GT(tries, 3);
  EXPECT_LT(tries, 10);
}

TEST_F(Queue, DropsWhatIsRefused) {
  Add(5);
  ASSERT_EQ(Due(seconds(1)), 5);
  EXPECT_FALSE(Answer(400, seconds(1)));
  EXPECT_EQ(Count(SpanOutcome::kRejected), 5U);
  Add(5);
  ASSERT_EQ(Due(seconds(1)), 5);
  otlp::Answer partly;
  partly.mutable_partly()->set_rejected_spans(2);
  EXPECT_TRUE(Answer(200, seconds(1), {}, partly.SerializeAsString()));
  EXPECT_EQ(Count(SpanOutcome::kRejected), 7U);
  EXPECT_EQ(Count(SpanOutcome::kExported), 3U);
}

TEST(RetryAfter, AcceptsSecondsAndEveryDateFormat) {
  constexpr std::time_t kNow = 1'700'000'000;  // 14 November 2023, 22:13:20
  for (const char* value : {"30", "Tue, 14 Nov 2023 22:13:50 GMT",
                            "Tuesday, 14-Nov-23 22:13:50 GMT", "Tue Nov 14 22:13:50 2023"}) {
    EXPECT_EQ(ParseRetryAfter(value, "", kNow), seconds(30)) << value;
  }
  EXPECT_EQ(ParseRetryAfter("Wed Nov  1 00:00:00 2023", "", kNow), seconds(0));
  for (const char* wrong : {"", "-1", "soon", "Tue, 14 Nov 2023 22:13:50 GMT x"}) {
    EXPECT_EQ(ParseRetryAfter(wrong, "", kNow), std::nullopt) << wrong;
  }
}

TEST(RetryAfter, CountsFromTheCollectorsClock) {
  EXPECT_EQ(ParseRetryAfter("Tue, 14 Nov 2023 22:13:50 GMT", "Tue, 14 Nov 2023 22:13:45 GMT", 0),
            seconds(5));
}

TEST(CollectorUrl, IsReadAsOperatorsWriteIt) {
  EXPECT_EQ(ParseCollectorUrl("http://jaeger:4318")->path, "/v1/traces");
  EXPECT_EQ(ParseCollectorUrl("http://jaeger:4318/")->path, "/v1/traces");
  EXPECT_EQ(ParseCollectorUrl("http://[::1]:80/a/b?c=d")->path, "/a/b?c=d");
  EXPECT_EQ(ParseCollectorUrl("http://[::1]:80/a/b")->address.host, "::1");
  EXPECT_NE(ParseCollectorUrl("https://jaeger:4318").error().find("uses HTTPS"), std::string::npos);
  EXPECT_EQ(ParseCollectorUrl("http://jaeger")->address, (HostPort{"jaeger", 80}));
  EXPECT_EQ(ParseCollectorUrl("http://[::1]/a:b")->address, (HostPort{"::1", 80}));
  for (const char* wrong :
       {"", "jaeger:4318", "http://", "http://jaeger:", "http://jaeger?a", "http://::1",
        "http://:4318", "http://a:1/b c", "http://a:1/b\r\nX: y"}) {
    EXPECT_FALSE(ParseCollectorUrl(wrong)) << wrong;
  }
}

}  // namespace
}  // namespace quorate::server::span_queue_test
