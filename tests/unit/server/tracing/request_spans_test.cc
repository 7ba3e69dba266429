#include "src/server/tracing/request_spans.h"

#include <gtest/gtest.h>

#include "client/proto/wire.pb.h"

namespace quorate::server::request_spans_test {
namespace {

using raft::Time;

class Caller : public Client {
  void Close(const wire::Error&) override {}
};

// What is counted as dropped without being made.
TEST(RequestSpans, AreAsManyAsWereCounted) {
  Request request;
  request.client = std::make_shared<Caller>();
  request.received = Time(100);
  std::mt19937_64 random(1);
  const wire::Error error;
  for (const auto frame : {wire::FrameType::kGet, wire::FrameType::kWrite}) {
    request.operation = &OperationOf(frame);
    for (int step = 0; step < 4; ++step) {
      Milestones milestones;
      if (step > 0) milestones.proposed = Time(110);
      if (step > 1) milestones.synced = Time(120);
      if (step > 2) milestones.committed = Time(130);
      Stages stages;
      if (step % 2 == 0) stages[Stage::kGlobal] = stages[Stage::kMemory] = Time(5);
      if (step % 3 == 0) stages[Stage::kStall] = Time(5);
      if (step > 0) stages[Stage::kConfirm] = Time(20);
      if (step > 1) stages[Stage::kApply] = Time(20);
      const CompletedRequest completed{request, milestones, stages, Time(200),
                                       step < 3 ? &error : nullptr};
      Spans spans;
      SpanBuilder builder({.trace_high = 1, .trace_low = 1, .span = 1}, std::chrono::nanoseconds(0),
                          random, spans);
      AddSpans(completed, 0, 1, 1, builder);
      EXPECT_EQ(CountSpans(completed), static_cast<std::size_t>(spans.size())) << step;
    }
  }
}

}  // namespace
}  // namespace quorate::server::request_spans_test
