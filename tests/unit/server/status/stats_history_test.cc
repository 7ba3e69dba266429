// Tests the size limit of the /history document.
#include "src/server/status/stats_history.h"

#include <gtest/gtest.h>

#include <memory>
#include <nlohmann/json.hpp>

#include "src/server/net/client_certificates.h"

namespace quorate::server::stats_history_test {
namespace {

TEST(HistoryDocument, OmitsTheOldestSamplesToStayWithinItsLimit) {
  const auto metrics = std::make_unique<Metrics>();
  const PeerProber prober;
  RequestLog::TopLoad loads;
  wire::NodeStatus status;
  StatsHistory history;
  for (std::uint64_t term = 1; term <= 5; ++term) {
    status.set_term(term);
    history.Record({*metrics, status, prober, loads});
  }
  const auto text = [&](std::size_t seconds, std::size_t max_bytes) {
    return history.ToJson(seconds, raft::Time(0), "[]", max_bytes);
  };
  const std::string whole = text(600, std::string::npos);
  EXPECT_EQ(nlohmann::json::parse(whole).at("seconds").size(), 5U);
  EXPECT_EQ(nlohmann::json::parse(text(2, std::string::npos)).at("seconds").size(), 2U);

  const std::string cut = text(600, whole.size() - 1);
  EXPECT_LT(cut.size(), whole.size());
  const nlohmann::json seconds = nlohmann::json::parse(cut).at("seconds");
  ASSERT_EQ(seconds.size(), 4U);
  EXPECT_EQ(seconds.back().at("term").get<int>(), 5);
}

tls::Certificate ClientCertificate(const std::string& name, int expires) {
  tls::Certificate certificate;
  certificate.subject = name;
  certificate.not_after = tls::Date(std::chrono::seconds(expires));
  certificate.not_before = certificate.not_after - std::chrono::days(365);
  return certificate;
}

TEST(ClientCertificates, KeepsThoseThatExpireFirst) {
  ClientCertificates seen;
  for (int i = 1; i <= 1'100; ++i) {
    seen.Record(ClientCertificate(std::to_string(i), i), "host", "etcd", raft::Time(i));
  }
  seen.Record(ClientCertificate("urgent", 0), "host", "etcd", raft::Time(2'000));
  const auto uses = seen.Report(raft::Time(2'000));
  ASSERT_EQ(uses.size(), 2 * ClientCertificates::kMaxReported);
  EXPECT_EQ(uses.front().name, "urgent");
  EXPECT_EQ(uses[ClientCertificates::kMaxReported].name, "1023") << "the newest that was kept";
}

TEST(ClientCertificates, ForgetsUnusedAndReplacedOnes) {
  ClientCertificates seen;
  const auto open = seen.Record(ClientCertificate("shop", 1), "a", "client", {});
  seen.Record(ClientCertificate("shop", 2), "a", "client", {});
  seen.Record(ClientCertificate("shop", 3), "b", "client", {});
  EXPECT_EQ(seen.Report({}).size(), 3U) << "another host replaces nothing";
  seen.Record(ClientCertificate("shop", 3), "a", "client", {});
  EXPECT_EQ(seen.Report(std::chrono::hours(25)).size(), 2U);
  const auto uses = seen.Report(std::chrono::hours(27));
  ASSERT_EQ(uses.size(), 1U);
  EXPECT_EQ(uses.front().connections, 1);
}

}  // namespace
}  // namespace quorate::server::stats_history_test
