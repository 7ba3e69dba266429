// Options::FromEnvironment().
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/common/scratch_directory.h"
#include "quorate/options.h"

namespace quorate::environment_test {
namespace {

using Variables = std::map<std::string, std::string>;  // the names lack "QUORATE_"
using Strings = std::vector<std::string>;

// Sets exactly these variables for the call.
Result<Options> ReadWith(const Variables& variables) {
  std::map<std::string, std::optional<std::string>> saved;
  for (const char* suffix : {"ENDPOINTS", "ROUTE", "TLS_AUTHORITY", "TLS_CA", "TLS_CERTIFICATE",
                             "TLS_KEY", "TLS_NAME", "USER", "SECRET", "SECRET_FILE"}) {
    const std::string name = std::string("QUORATE_") + suffix;
    const char* const value = std::getenv(name.c_str());
    saved[name] = value != nullptr ? std::optional<std::string>(value) : std::nullopt;
    ::unsetenv(name.c_str());
    if (variables.contains(suffix)) ::setenv(name.c_str(), variables.at(suffix).c_str(), 1);
  }
  Result<Options> options = Options::FromEnvironment();
  for (const auto& [name, value] : saved) {
    value ? ::setenv(name.c_str(), value->c_str(), 1) : ::unsetenv(name.c_str());
  }
  return options;
}

class Environment : public ::testing::Test {
 protected:
  std::string File(const std::string& name, const std::string& content = "") const {
    std::string path = directory_->path() + "/" + name;
    std::ofstream(path) << content;
    return path;
  }

 private:
  std::unique_ptr<ScratchDirectory> directory_ = ScratchDirectory::Create("environment").value();
};

TEST_F(Environment, UnsetAndEmptyVariablesGiveTheLocalCluster) {
  const Variables empty = {{"ENDPOINTS", ""}, {"TLS_CA", ""}, {"USER", ""}, {"SECRET_FILE", ""}};
  for (const Variables& variables : {Variables(), empty}) {
    const Options options = ReadWith(variables).value();
    EXPECT_EQ(options.endpoints, Strings({"127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"}));
    EXPECT_EQ(options.tls.authority, "");
    EXPECT_EQ(options.sign_in.user, "");
  }
}

TEST_F(Environment, EachVariableSetsItsOption) {
  const Variables variables = {{"ENDPOINTS", " a:1, [::1]:2,"},
                               {"ROUTE", "a:1=b:2,c:3=d:4"},
                               {"TLS_AUTHORITY", File("ca")},
                               {"TLS_CERTIFICATE", File("crt")},
                               {"TLS_KEY", File("key")},
                               {"TLS_NAME", "quorate://shop"},
                               {"USER", "anna"},
                               {"SECRET", " pass word "}};
  const Options options = ReadWith(variables).value();
  EXPECT_EQ(options.endpoints, Strings({"a:1", "[::1]:2"}));
  EXPECT_EQ(options.routes, Variables({{"a:1", "b:2"}, {"c:3", "d:4"}}));
  EXPECT_EQ(options.tls.authority, File("ca"));
  EXPECT_EQ(options.tls.certificate, File("crt"));
  EXPECT_EQ(options.tls.key, File("key"));
  EXPECT_EQ(options.tls.name, "quorate://shop");
  EXPECT_EQ(options.sign_in.user, "anna");
  EXPECT_EQ(options.sign_in.secret, " pass word ");
  EXPECT_EQ(ReadWith({{"TLS_CA", File("ca")}}).value().tls.authority, File("ca"));
}

TEST_F(Environment, ThePasswordFileWinsAndAPasswordNeedsAUser) {
  const std::string file = File("secret", "first \r\nsecond\n");
  const auto both = ReadWith({{"USER", "anna"}, {"SECRET", "other"}, {"SECRET_FILE", file}});
  EXPECT_EQ(both.value().sign_in.secret, "first");
  EXPECT_EQ(ReadWith({{"SECRET", "other"}}).value().sign_in.secret, "");
}

TEST_F(Environment, AnErrorNamesItsVariableAndShowsNoSecret) {
  const std::string pem = File("pem");
  const std::string long_secret = "hidden" + std::string(251, 'x');
  const std::vector<std::pair<std::string, Variables>> cases = {
      {"ENDPOINTS: 'b' is not host:port", {{"ENDPOINTS", "a:1,b"}}},
      {"ENDPOINTS: all items", {{"ENDPOINTS", " , "}}},
      {"ROUTE: 'a:1' is not a route", {{"ROUTE", "a:1"}}},
      {"TLS_AUTHORITY: '/missing' cannot be read", {{"TLS_AUTHORITY", "/missing"}}},
      {"TLS_CA: '/missing' cannot be read", {{"TLS_CA", "/missing"}}},
      {"TLS_CA: this is an alias", {{"TLS_AUTHORITY", pem}, {"TLS_CA", File("other")}}},
      {"TLS_KEY: not set", {{"TLS_CA", pem}, {"TLS_CERTIFICATE", pem}}},
      {"TLS_CERTIFICATE: not set", {{"TLS_CA", pem}, {"TLS_KEY", pem}}},
      {"TLS_KEY: expected the name of a file", {{"TLS_KEY", "-----BEGIN hidden"}}},
      {"TLS_AUTHORITY: not set", {{"TLS_CERTIFICATE", pem}, {"TLS_KEY", pem}}},
      {"TLS_AUTHORITY: not set", {{"TLS_NAME", "db"}}},
      {"USER: '*' is not valid", {{"USER", "*"}}},
      {"SECRET: a password is limited", {{"USER", "anna"}, {"SECRET", long_secret}}},
      {"SECRET_FILE: the first line", {{"SECRET_FILE", File("long", long_secret)}}},
      {"SECRET_FILE: the first line", {{"SECRET_FILE", "/dev/zero"}}},
      {"SECRET_FILE: / cannot be read", {{"SECRET_FILE", "/"}}},
      {"SECRET_FILE: /missing cannot be read", {{"SECRET_FILE", "/missing"}}}};
  for (const auto& [message, variables] : cases) {
    const Result<Options> options = ReadWith(variables);
    ASSERT_FALSE(options) << message;
    EXPECT_EQ(options.error().code, ErrorCode::kInvalid);
    EXPECT_TRUE(options.error().detail.starts_with("QUORATE_" + message)) << options.error();
    EXPECT_FALSE(options.error().detail.contains("hidden")) << options.error();
  }
}

}  // namespace
}  // namespace quorate::environment_test
