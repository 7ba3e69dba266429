#include "client/proto/trace_context.h"

#include <gtest/gtest.h>

namespace quorate::wire::trace_context_test {
namespace {

const std::string kTrace = "0af7651916cd43dd8448eb211c80319c";
const std::string kParent = "b7ad6b7169203331";
const std::string kGood = "00-" + kTrace + "-" + kParent + "-01";

bool Parses(const std::string& text) {
  TraceContext context;
  const bool good = ParseTraceparent(text, context) == nullptr;
  EXPECT_EQ(good, static_cast<bool>(context)) << text;
  return good;
}

TEST(TraceContext, IsReadAndWritten) {
  TraceContext context;
  ASSERT_EQ(ParseTraceparent(kGood, context), nullptr);
  EXPECT_TRUE(context.sampled());
  EXPECT_EQ(FormatTraceId(context), kTrace);
  EXPECT_EQ(FormatSpanId(context.span), kParent);
  EXPECT_EQ(FormatTraceparent(context), kGood);
}

TEST(TraceContext, KnowsWhoIsNotSampled) {
  TraceContext context;
  ASSERT_EQ(ParseTraceparent("00-" + kTrace + "-" + kParent + "-02", context), nullptr);
  EXPECT_FALSE(context.sampled());
  ASSERT_EQ(ParseTraceparent("00-" + kTrace + "-" + kParent + "-ff", context), nullptr);
  EXPECT_TRUE(context.sampled());
  EXPECT_EQ(FormatTraceparent(context).substr(53), "03") << "flags without a meaning stay behind";
}

TEST(TraceContext, RefusesWhatIsNone) {
  EXPECT_FALSE(Parses(""));
  EXPECT_FALSE(Parses(kGood.substr(0, 54)));
  EXPECT_FALSE(Parses(kGood + "0"));
  EXPECT_FALSE(Parses(kGood + "-00")) << "version 00 ends there";
  EXPECT_FALSE(Parses("00-" + std::string("0AF7651916CD43DD8448EB211C80319C-") + kParent + "-01"));
  EXPECT_FALSE(Parses("ff-" + kTrace + "-" + kParent + "-01"));
  EXPECT_FALSE(Parses("00-" + std::string(32, '0') + "-" + kParent + "-01"));
  EXPECT_FALSE(Parses("00-" + kTrace + "-" + std::string(16, '0') + "-01"));
  EXPECT_FALSE(Parses("00_" + kTrace + "-" + kParent + "-01"));
  EXPECT_FALSE(Parses("00-" + kTrace + "-" + kParent + "-0x"));
  EXPECT_FALSE(Parses(std::string(55, '\0')));
}

TEST(TraceContext, ReadsLaterVersionsAsFarAsItKnowsThem) {
  EXPECT_TRUE(Parses("01-" + kTrace + "-" + kParent + "-01"));
  EXPECT_TRUE(Parses("fe-" + kTrace + "-" + kParent + "-01-and-more"));
  EXPECT_FALSE(Parses("01-" + kTrace + "-" + kParent + "-01and-more"));
}

}  // namespace
}  // namespace quorate::wire::trace_context_test
