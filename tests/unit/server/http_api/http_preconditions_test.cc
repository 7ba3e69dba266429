// The syntax of If-Match and If-None-Match.
#include <gtest/gtest.h>

#include "src/http_api/parsing/preconditions.h"

namespace quorate::http_api::http_preconditions_test {
namespace {

using Revisions = std::vector<std::uint64_t>;

// Returns nullopt if a PUT with these values of one header is rejected.
std::optional<Revisions> RevisionsIn(std::string_view header,
                                     const std::vector<std::string_view>& values) {
  HttpRequest request;
  request.method = "PUT";
  for (const std::string_view value : values) request.headers.emplace_back(header, value);
  const auto parsed = ParsePreconditions(request);
  if (!parsed) return std::nullopt;
  return parsed->match.value_or(parsed->none_match.value_or(ETagList{})).revisions;
}

TEST(Preconditions, JoinListsAndRepeatedHeaders) {
  EXPECT_EQ(RevisionsIn("if-match", {R"("1" , ,"2",)", "3"}), (Revisions{1, 2, 3}));
}

TEST(Preconditions, IgnoreTheWeakPrefix) {
  EXPECT_EQ(RevisionsIn("If-Match", {R"(W/"1", "2")"}), (Revisions{1, 2}));
  EXPECT_EQ(RevisionsIn("If-None-Match", {R"(W/"1", "2")"}), (Revisions{1, 2}));
}

TEST(Preconditions, NeverMatchForeignETags) {
  EXPECT_EQ(RevisionsIn("If-Match", {R"("a,1", "01", "", "*", "99999999999999999999")"}),
            Revisions{});
}

TEST(Preconditions, RejectMalformedAndOverlongLists) {
  for (const char* header : {"If-Match", "If-None-Match"}) {
    for (const char* wrong : {"", ",", "one", "\"1", "W/", R"("1" "2")", R"(*, "1")", "-1"}) {
      EXPECT_EQ(RevisionsIn(header, {wrong}), std::nullopt) << header << ": " << wrong;
    }
    EXPECT_NE(RevisionsIn(header, std::vector<std::string_view>(kMaxETags, "1")), std::nullopt);
    EXPECT_EQ(RevisionsIn(header, std::vector<std::string_view>(kMaxETags + 1, "1")), std::nullopt);
  }
}

}  // namespace
}  // namespace quorate::http_api::http_preconditions_test
