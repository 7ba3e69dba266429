#include "quorate/printing.h"

#include <gtest/gtest.h>

#include <chrono>
#include <format>
#include <iomanip>
#include <sstream>
#include <string>

#include "quorate/client.h"

namespace quorate::printing_test {
namespace {

using std::chrono::microseconds;

template <typename T>
void ExpectPrinted(const T& value, const std::string& text) {
  EXPECT_EQ((std::ostringstream() << value).str(), text);
  EXPECT_EQ(std::format("{}", value), text);
}

TEST(Printing, StreamsAndFormatGiveTheTextOfToString) {
  Error error;
  error.code = ErrorCode::kNoLeader;
  error.detail = "{} and %s stay";
  ExpectPrinted(error, "NO_LEADER: {} and %s stay");
  ExpectPrinted(error.code, "NO_LEADER");
  ExpectPrinted(error.error_class, "final");
  ExpectPrinted(StaleBy(microseconds(200'000)), "bounded:200ms");
  ExpectPrinted(ParseSla("strong@20ms > eventual").value(), "strong@20ms > eventual");
  const Token token{.cluster_id = 1, .incarnation = 2, .term = 3, .index = 4};
  ExpectPrinted(token, ToString(token));
  ExpectPrinted(Certificate{.node = 2, .term = 1, .applied_index = 9, .basis = Basis::kCommit},
                "index 9, term 1, node 2, committed");
  ExpectPrinted(Basis::kAnchor, "anchor");
  ExpectPrinted(Decision::kConfirmed, "confirmed");
  ExpectPrinted(MemberRole::kVoter, "voter");
}

TEST(Printing, AWidthAppliesToTheWholeText) {
  EXPECT_EQ((std::ostringstream() << std::setw(8) << kStrong << '|').str(), "  strong|");
  EXPECT_EQ(std::format("{:>8}|", kStrong), "  strong|");
}

TEST(Printing, TheFieldsOfBuildersAreFormattedAsStrings) {
  EXPECT_EQ(std::format("{} {}", RangePut{"key"}.key, WithValue{"value"}.value), "key value");
}

TEST(Printing, TheAgeOfACertificateIsRoundedUp) {
  const auto printed = [](int age) {
    return ToString(Certificate{.age = microseconds(age), .basis = Basis::kAnchor});
  };
  EXPECT_TRUE(printed(1).ends_with("at most 0.1 ms old (anchor)"));
  EXPECT_TRUE(printed(9'901).ends_with("at most 10.0 ms old (anchor)"));
  EXPECT_TRUE(printed(10'000).ends_with("at most 10 ms old (anchor)"));
  EXPECT_TRUE(printed(10'001).ends_with("at most 11 ms old (anchor)"));
}

}  // namespace
}  // namespace quorate::printing_test
