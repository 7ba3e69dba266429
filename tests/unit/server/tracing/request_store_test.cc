#include "src/server/tracing/request_store.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "src/server/tracing/blocker_log.h"

namespace quorate::server::request_store_test {
namespace {

using std::chrono::milliseconds;

class Store : public ::testing::Test {
 protected:
  static RequestRecord Record(const std::string& user, const std::string& id,
                              std::string_view key = "k", milliseconds took = milliseconds(30)) {
    return {.at = {},
            .request_id = id,
            .user = user,
            .operation = &OperationOf(wire::FrameType::kGet),
            .key = KeyPrefix(key),
            .took = took};
  }
  void Add(const RequestRecord& record) { store_.AddNotable(record.user, record); }
  // The filter takes the same way as from `quorate trace`.
  std::string Ids(const RequestFilter& filter, const TraceViewer& viewer = std::nullopt) {
    std::string ids;
    for (const auto& one :
         store_.Find(ParseRequestFilter(DocumentNameOf(filter)).value(), viewer)) {
      ids += one.at("request_id").get<std::string>() + " ";
    }
    return ids;
  }

  RequestStore store_;
};

TEST_F(Store, FiltersByUserPrefixAndDuration) {
  const std::string binary("a:\xff\0/", 5);
  const std::string long_key(40, 'x');
  Add(Record("shop", "1", binary + "cart", milliseconds(500)));
  Add(Record("mail", "2", "a:b"));
  Add(Record("shop", "3", long_key));
  EXPECT_EQ(Ids({}), "3 2 1 ");
  EXPECT_EQ(Ids({.user = "shop"}), "3 1 ");
  EXPECT_EQ(Ids({.user = "sho"}), "");
  EXPECT_EQ(Ids({.key_prefix = "a:"}), "2 1 ");
  EXPECT_EQ(Ids({.key_prefix = binary}), "1 ");
  EXPECT_EQ(Ids({.key_prefix = long_key}), "3 ");
  EXPECT_EQ(Ids({.min_duration = milliseconds(500)}), "1 ");
  EXPECT_EQ(Ids({.user = "mail", .min_duration = milliseconds(31)}), "");
}

TEST(RequestFilter, RejectsOtherNames) {
  for (const char* name : {"request", "requestsx", "requests?", "requests?1:", "requests?x::",
                           "requests?1:!:", "requests?1:::", "requests?99999999999999999999::"}) {
    EXPECT_FALSE(ParseRequestFilter(name)) << name;
  }
}

TEST_F(Store, AViewerGetsOnlyItsOwnRecordsOfEachKind) {
  for (const char* user : {"shop", "mail", ""}) {
    Add(Record(user, "same"));
    store_.AddFirst(Record(user, "same"));
    store_.AddSample(Record(user, "same"));
    gateway::CallReport report{.port = "http", .operation = "get"};
    report.request_id.Assign("same");
    report.user.Assign(user);
    store_.AddCall({report, {}});
  }
  EXPECT_EQ(store_.Find({.id = "same"}, std::nullopt).size(), 12U);
  const auto own = store_.Find({.id = "same"}, "shop");
  EXPECT_EQ(own.size(), 4U);
  for (const auto& record : own) EXPECT_EQ(record.at("user"), "shop");
  EXPECT_EQ(Ids({}, "shop"), "same ");
  EXPECT_EQ(Ids({.user = "mail"}, "shop"), "");
  EXPECT_EQ(Ids({}, ""), "");
}

TEST_F(Store, AViewerLearnsNothingOfAnotherUsersBlocker) {
  const auto shown = [](const Blocker& blocker, const TraceViewer& viewer) {
    RequestRecord record = Record("shop", "1");
    record.behind = std::make_shared<const Blocker>(blocker);
    const auto json = ToJson(record, viewer);
    return json.at("behind").get<std::string>() + (json.contains("blocker") ? " with key" : "");
  };
  Blocker blocker{.activity = "scan", .user = "mail", .request_id = "7", .key = KeyPrefix("m/")};
  EXPECT_EQ(shown(blocker, std::nullopt), "scan by user mail (request 7) with key");
  EXPECT_EQ(shown(blocker, "shop"), "another user's request");
  blocker.user = "shop";
  EXPECT_EQ(shown(blocker, "shop"), "scan by user shop (request 7) with key");
  EXPECT_EQ(shown({.activity = "a flush", .is_background = true}, "shop"), "a flush");
}

TEST_F(Store, AQuietUserSurvivesBusyOnes) {
  Add(Record("quiet", "before"));
  for (std::size_t i = 0; i < 4 * RequestStore::kMaxNotable; ++i) {
    Add(Record("busy" + std::to_string(i % 3), std::to_string(i)));
    if (i == 2 * RequestStore::kMaxNotable) Add(Record("quiet", "during"));
  }
  EXPECT_EQ(Ids({.user = "quiet"}), "during before ");
  EXPECT_EQ(Ids({.id = "0"}), "");
  EXPECT_EQ(store_.Find({}, std::nullopt).size(), RequestStore::kMaxListed);
}

TEST_F(Store, ManyUsersDisplaceTheOldest) {
  for (std::size_t i = 0; i <= RequestStore::kMaxNotable; ++i) {
    Add(Record("user" + std::to_string(i), std::to_string(i)));
  }
  EXPECT_EQ(Ids({.id = "0"}), "");
  EXPECT_EQ(Ids({.id = "1"}), "1 ");
}

}  // namespace
}  // namespace quorate::server::request_store_test
