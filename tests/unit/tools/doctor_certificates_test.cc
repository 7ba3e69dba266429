// Tests the rules of `quorate doctor` for expiring certificates.
#include <gtest/gtest.h>

#include <algorithm>

#include "src/diagnosis/diagnosis.h"

namespace quorate::diagnosis::doctor_certificates_test {
namespace {

bool Reports(Kind kind, const Json& sample, const Json& clients = Json::array()) {
  NodeStatus status;
  status.id = 1;
  NodeDocument node{{1, "node1", status}, {}, {}};
  node.document["seconds"].push_back(sample);
  node.document["client_certificates"] = clients;
  return std::ranges::count(Diagnose({NodeHistory(node)}), kind, &Finding::kind) > 0;
}

// All times are in hours.
bool ReportsClient(int lifetime, int left, int since_handshake) {
  Json use = Json::parse(R"({"name": "shop", "serial": "1", "etcd_authority": false, "expires": 1,
                             "from": "host", "port": "client", "connections": 1})");
  use["seconds_left"] = left * 3600;
  use["first_ms_ago"] = use["last_ms_ago"] = since_handshake * 3.6e6;
  use["lifetime_seconds"] = lifetime * 3600;
  return Reports(Kind::kClientCert, Json::object(), Json::array({use}));
}

TEST(DoctorCertificates, FollowsTheWarningPeriodOfTheNode) {
  for (const char* field : {"certificate_days", "authority_days"}) {
    EXPECT_FALSE(Reports(Kind::kCertificate, {{field, 1}, {"expiring", Json::object()}}));
    EXPECT_TRUE(Reports(Kind::kCertificate, {{field, 1}, {"expiring", {{field, 9}}}}));
  }
}

TEST(DoctorCertificates, ReportsAnUnusablePartOfTheCaFile) {
  EXPECT_TRUE(Reports(Kind::kCertificate, {{"authority_errors", Json::array({"ca.crt: line 3"})}}));
}

TEST(DoctorCertificates, AConnectionMayOutlastAShortLivedCertificate) {
  EXPECT_FALSE(ReportsClient(24, 7, 0));
  EXPECT_TRUE(ReportsClient(24, 5, 0));
  EXPECT_FALSE(ReportsClient(24, -10, 30));
  EXPECT_TRUE(ReportsClient(90 * 24, 5, 80 * 24));
}

}  // namespace
}  // namespace quorate::diagnosis::doctor_certificates_test
