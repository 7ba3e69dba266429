// The host names under which a node answers HTTP requests.
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "src/gateway/access/host_names.h"

namespace quorate::gateway::http_hosts_test {
namespace {

TEST(HttpHosts, AWildcardStandsForOneLabel) {
  const std::set<std::string> names = {"*.kv.example"};
  const CertificateNames certificate = [] { return std::vector<std::string>{"*.KV.example"}; };
  for (const char* host : {"a.kv.example", "A.Kv.Example:443", "a.kv.example.:80"}) {
    EXPECT_TRUE(IsAllowedHost(host, names, nullptr)) << host;
    EXPECT_TRUE(IsAllowedHost(host, {}, certificate)) << host;
  }
  for (const char* host :
       {"kv.example", ".kv.example", "a.b.kv.example", "akv.example", "a.kv.example.org"}) {
    EXPECT_FALSE(IsAllowedHost(host, names, certificate)) << host;
  }
}

TEST(HttpHosts, OnlyTheSettingCanAllowEveryName) {
  EXPECT_TRUE(IsAllowedHost("any.example", {"*"}, nullptr));
  EXPECT_FALSE(IsAllowedHost("any", {}, [] { return std::vector<std::string>{"*"}; }));
}

TEST(HttpHosts, ParsesAListOfNames) {
  EXPECT_EQ(ParseHostNames("KV.example., *.kv.example,my_pool"),
            (std::set<std::string>{"kv.example", "*.kv.example", "my_pool"}));
  EXPECT_EQ(ParseHostNames(""), std::set<std::string>());
  for (const char* text : {"kv.example:80", "http://kv.example", "a b", "a.*.example", "*kv",
                           "a..b", ".example", "*."}) {
    EXPECT_FALSE(ParseHostNames(text)) << text;
  }
}

}  // namespace
}  // namespace quorate::gateway::http_hosts_test
