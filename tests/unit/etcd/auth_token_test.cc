#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "client/common/scratch_directory.h"
#include "client/tls/credentials.h"
#include "src/etcd_api/auth/token.h"
#include "src/etcd_api/auth/token_authority.h"
#include "src/format/base64.h"
#include "tools/auth/certificate_authority.h"

namespace quorate::etcd_api::auth_token_test {

using namespace std::chrono_literals;

struct TestCa {
  std::shared_ptr<const tls::Credentials> Issue(const std::string& name,
                                                const tls::Identity& identity) const {
    const std::string path = authority.Issue(name, identity, {}, 1000h).value();
    return tls::Credentials::Load(
               {directory->path() + "/authority.crt", path + ".crt", path + ".key"})
        .value();
  }

  std::unique_ptr<ScratchDirectory> directory = ScratchDirectory::Create("tokens").value();
  bool created = false;
  tools::CertificateAuthority authority =
      tools::CertificateAuthority::OpenOrCreate(directory->path(), "test", created).value();
};

struct Holder {
  Holder(const TestCa& ca, const std::string& name, const tls::Identity& identity)
      : credentials(ca.Issue(name, identity)) {
    node.token_ttl = 1h;
    node.credentials = [this] { return credentials; };
  }
  std::string Issue(const std::string& user = "anna", const std::string& key = "key") {
    return tokens.Issue(user, key, tls::Now()).value_or("");
  }
  bool Accepts(const std::string& token, const std::string& key = "key",
               tls::Date now = tls::Now()) {
    const auto claims = ParseToken(token);
    return claims && tokens.IsValid(token, *claims, key, now);
  }

  std::shared_ptr<const tls::Credentials> credentials;
  boost::asio::io_context loop;
  Node node{.loop = loop, .term = {}, .client_options = {}};
  TokenAuthority tokens{node};
};

class AuthToken : public ::testing::Test {
 protected:
  TestCa ca_;
  Holder issuer_{ca_, "member1", {"test", 1}};
  Holder verifier_{ca_, "member2", {"test", 2}};
};

TEST_F(AuthToken, IsValidWithItsKeyUntilItExpires) {
  const std::string user = std::string(120, 'a') + " \u00e9:@.1";
  const std::string token = issuer_.Issue(user);
  const TokenClaims claims = ParseToken(token).value_or(TokenClaims{});
  EXPECT_EQ(claims.user, user);
  EXPECT_TRUE(verifier_.Accepts(token, "key", claims.expiry - 1s));
  EXPECT_FALSE(verifier_.Accepts(token, "key", claims.expiry));
  EXPECT_FALSE(verifier_.Accepts(token, "other key"));
  EXPECT_FALSE(verifier_.Accepts(issuer_.Issue(user, ""), ""));
}

TEST_F(AuthToken, LastsAsLongAsTheIssuersCertificateWithoutATtl) {
  issuer_.node.token_ttl = 0s;
  const std::string token = issuer_.Issue();
  EXPECT_TRUE(verifier_.Accepts(token, "key", tls::Now() + 990h));
  EXPECT_FALSE(verifier_.Accepts(token, "key", tls::Now() + 1010h));
}

TEST_F(AuthToken, IsInvalidAfterAnyChange) {
  const std::string token = issuer_.Issue();
  ASSERT_TRUE(verifier_.Accepts(token));
  for (std::size_t i = 0; i < token.size(); ++i) {
    std::string changed = token;
    changed[i] = changed[i] == '9' ? '8' : '9';
    EXPECT_FALSE(verifier_.Accepts(changed)) << changed;
    EXPECT_FALSE(verifier_.Accepts(token.substr(0, i))) << i;
  }
  for (const char* text : {"anna.99999999999999999999.x", "..", "v2:", "v2:.1.x", "v2:!.1.x.x"}) {
    EXPECT_FALSE(ParseToken(text)) << text;
  }
}

TEST_F(AuthToken, TheKeyOfTheMacDoesNotSuffice) {
  const std::string token = issuer_.Issue();
  const TokenClaims real = ParseToken(token).value_or(TokenClaims{});
  ASSERT_TRUE(verifier_.Accepts(FormatToken(real, "key")));
  EXPECT_FALSE(verifier_.Accepts(FormatToken({"root", real.expiry, real.signature}, "key")));
  EXPECT_FALSE(verifier_.Accepts(FormatToken({"anna", real.expiry + 1s, real.signature}, "key")));
  EXPECT_FALSE(verifier_.Accepts(FormatToken(real, "next key"), "next key"));
  const std::string signature = DecodeBase64(real.signature).value_or("");
  for (std::size_t size = 0; size < signature.size(); ++size) {
    const std::string part = EncodeBase64(signature.substr(0, size));
    EXPECT_FALSE(verifier_.Accepts(FormatToken({"anna", real.expiry, part}, "key"))) << size;
  }
}

TEST_F(AuthToken, OnlyMembersOfTheClusterCanSign) {
  EXPECT_TRUE(verifier_.Accepts(Holder(ca_, "member3", {"test", 3}).Issue()));
  EXPECT_FALSE(verifier_.Accepts(Holder(ca_, "client", {"test", 0, "anna"}).Issue()));
  EXPECT_FALSE(verifier_.Accepts(Holder(ca_, "foreign", {"other", 1}).Issue()));
  EXPECT_FALSE(verifier_.Accepts(Holder(TestCa(), "member1", {"test", 1}).Issue()));
}

TEST_F(AuthToken, OutlastsARenewalButNotARevocation) {
  const std::string token = issuer_.Issue();
  issuer_.credentials = ca_.Issue("renewed", {"test", 1});
  EXPECT_TRUE(issuer_.Accepts(token));
  EXPECT_TRUE(verifier_.Accepts(token));
  ASSERT_EQ(ca_.authority.Revoke({"member1"}), "");
  verifier_.credentials = ca_.Issue("member2", {"test", 2});
  EXPECT_FALSE(verifier_.Accepts(token));
  EXPECT_FALSE(verifier_.Accepts(issuer_.Issue())) << "the renewed certificate is revoked too";
  issuer_.credentials = ca_.Issue("later", {"test", 1});
  EXPECT_TRUE(verifier_.Accepts(issuer_.Issue()));
}

TEST_F(AuthToken, IsUnsignedOnlyWithoutTls) {
  issuer_.credentials = nullptr;
  const std::string token = issuer_.Issue("an.na");
  EXPECT_TRUE(token.starts_with("an.na."));
  EXPECT_TRUE(issuer_.Accepts(token));
  EXPECT_FALSE(verifier_.Accepts(token));
}

}  // namespace quorate::etcd_api::auth_token_test
