// What a revocation, or the removal of a CA, does to open connections.
// Real time: these tests need the kernel's sockets.
#include <filesystem>
#include <fstream>
#include <initializer_list>
#include <string>

#include "client/net/tls_dialer.h"
#include "tests/unit/client/tls/tls_test_util.h"

namespace quorate::tls::tls_test {
namespace {

using SharedCredentials = std::shared_ptr<const Credentials>;

// Both ends of a connection. Neither has begun its handshake.
struct Link {
  Link(const SharedCredentials& client, const SharedCredentials& server)
      : dials(Stream::Dialled(std::move(sockets.dialled), client, {})),
        accepts(Stream::Accepted(std::move(sockets.accepted), server, ClientAuth::kRequired, {})) {}

  void Handshake() {
    for (Stream* end : {&dials, &accepts}) end->AsyncHandshake([](const error_code&) {});
    io.run_for(kHangLimit);
  }

  boost::asio::io_context io;
  Sockets sockets{io};
  Stream dials;
  Stream accepts;
};

std::string WriteError(Stream& stream) {
  error_code error;
  stream.write_some(kHello.data(), kHello.size(), error);
  return error ? stream.DescribeError(error) : "";
}

TEST(RevocationWatch, ALoadedRevocationBreaksOpenConnectionsInBothDirections) {
  const Certificates prod("prod");
  const Files revoked = prod.Member(1);
  const Files node = prod.Member(2);
  const auto credentials = ReloadableCredentials::Open(node).value();
  Link inbound(Load(revoked), credentials->Get());
  Link outbound(credentials->Get(), Load(revoked));
  Link other(Load(prod.Client()), credentials->Get());
  for (Link* link : {&inbound, &outbound, &other}) link->Handshake();
  prod.Revoke(revoked);
  EXPECT_EQ(WriteError(inbound.dials), "");
  EXPECT_EQ(WriteError(outbound.accepts), "");
  ASSERT_TRUE(credentials->Reload().value());
  for (Stream* end : {&inbound.accepts, &outbound.dials}) {
    std::string heard(kHello.size(), ' ');
    error_code error;
    EXPECT_EQ(end->read_some(heard.data(), heard.size(), error), 0U) << "it had arrived before";
    EXPECT_EQ(WriteError(*end), "its certificate has been revoked");
  }
  EXPECT_EQ(WriteError(other.accepts), "");
  EXPECT_EQ(WriteError(other.dials), "");
}

TEST(RevocationWatch, ALoadedRevocationFailsAHandshakeThatBeganBeforeIt) {
  const Certificates prod("prod");
  const Files revoked = prod.Client();
  const Files node = prod.Member(1);
  const auto credentials = ReloadableCredentials::Open(node).value();
  Link link(Load(revoked), credentials->Get());
  prod.Revoke(revoked);
  ASSERT_TRUE(credentials->Reload().value());
  link.Handshake();
  EXPECT_FALSE(link.accepts.ready());
  EXPECT_EQ(link.accepts.DescribeError({}), "its certificate has been revoked");
}

TEST(RevocationWatch, ANodeWhoseOwnCertificateIsRevokedAppliesTheOtherRevocations) {
  const Certificates prod("prod");
  const Files revoked = prod.Client();
  const Files node = prod.Member(1);
  const auto credentials = ReloadableCredentials::Open(node).value();
  Link open(Load(revoked), credentials->Get());
  Link other(Load(prod.Client()), credentials->Get());
  Link later(Load(revoked), credentials->Get());
  for (Link* link : {&open, &other}) link->Handshake();
  prod.Revoke(revoked);
  prod.Revoke(node);
  ASSERT_FALSE(credentials->Reload());
  EXPECT_EQ(WriteError(other.accepts), "");
  EXPECT_EQ(WriteError(open.accepts), "its certificate has been revoked");
  later.Handshake();
  EXPECT_FALSE(later.accepts.ready());
}

// A member whose CA file also has the CA of `other`, with one open connection for each CA.
class TwoAuthorities : public ::testing::Test {
 protected:
  TwoAuthorities() {
    of_own_.Handshake();
    of_other_.Handshake();
  }

  std::string WriteCaFile(std::initializer_list<const Certificates*> authorities,
                          const std::string& suffix = "") const {
    std::string path = own_.directory() + "/trusted";
    std::ofstream file(path);
    for (const Certificates* one : authorities) file << std::ifstream(one->Nobody().ca).rdbuf();
    file << suffix;
    return path;
  }
  static Files Trusting(Files files, const std::string& ca) {
    files.ca = ca;
    return files;
  }
  // Also checks that a new handshake gets the same verdict.
  std::string Verdict(Link& open, const Files& client) const {
    Link later(Load(client), credentials_->Get());
    later.Handshake();
    std::string verdict = WriteError(open.accepts);
    EXPECT_EQ(later.accepts.ready() ? "" : later.accepts.DescribeError({}), verdict);
    return verdict;
  }
  std::string OwnVerdict() { return Verdict(of_own_, own_client_); }
  std::string OtherVerdict() { return Verdict(of_other_, other_client_); }

  const std::string untrusted_ = "its certificate is signed by an untrusted CA (CN=Quorate prod)";
  const std::string revoked_ = "its certificate has been revoked";
  const Certificates own_{"prod"};
  const Certificates other_{"prod"};
  const Files own_client_ = own_.Client();
  const Files other_client_ = Trusting(other_.Client(), own_.Nobody().ca);
  const Files node_ = Trusting(own_.Member(1), WriteCaFile({&own_, &other_}));
  const std::shared_ptr<ReloadableCredentials> credentials_ =
      ReloadableCredentials::Open(node_).value();
  Link of_own_{Load(own_client_), credentials_->Get()};
  Link of_other_{Load(other_client_), credentials_->Get()};
};

TEST_F(TwoAuthorities, AReloadBreaksTheConnectionsOfARemovedAuthority) {
  WriteCaFile({&own_});
  ASSERT_TRUE(credentials_->Reload().value());
  EXPECT_EQ(OwnVerdict(), "");
  EXPECT_EQ(OtherVerdict(), untrusted_);
}

TEST_F(TwoAuthorities, AFileWithoutTheNodesOwnCaOnlyAddsItsLists) {
  other_.Revoke(other_client_);
  WriteCaFile({&other_});
  EXPECT_FALSE(credentials_->Reload());
  EXPECT_EQ(OwnVerdict(), "");
  EXPECT_EQ(OtherVerdict(), revoked_);
  const auto kept = credentials_->Get();
  EXPECT_FALSE(credentials_->Reload());
  EXPECT_EQ(credentials_->Get(), kept) << "a retry checks no connection again";
}

TEST_F(TwoAuthorities, TheCaFileAppliesWithoutAUsableKey) {
  std::filesystem::remove(node_.key);
  WriteCaFile({&own_});
  EXPECT_FALSE(credentials_->Reload());
  EXPECT_EQ(OwnVerdict(), "");
  EXPECT_EQ(OtherVerdict(), untrusted_);

  std::filesystem::copy_file(own_client_.key, node_.key);
  own_.Revoke(own_client_);
  WriteCaFile({&own_});
  EXPECT_FALSE(credentials_->Reload());
  EXPECT_EQ(OwnVerdict(), revoked_);
}

TEST_F(TwoAuthorities, ADamagedPartWithdrawsNothing) {
  WriteCaFile({&own_}, "-----BEGIN CERTIFICATE-----\nMIIB");
  ASSERT_TRUE(credentials_->Reload().value());
  EXPECT_EQ(OtherVerdict(), "");

  other_.Revoke(other_client_);
  WriteCaFile({&own_, &other_});
  ASSERT_TRUE(credentials_->Reload().value());
  std::filesystem::resize_file(node_.ca, std::filesystem::file_size(node_.ca) - 100);
  ASSERT_TRUE(credentials_->Reload().value());
  EXPECT_EQ(credentials_->Get()->authority().unusable.size(), 1U);
  EXPECT_EQ(OtherVerdict(), revoked_);
}

TEST_F(TwoAuthorities, ACommentedOutCertificateKeepsNoAuthority) {
  WriteCaFile({&own_}, "#-----BEGIN CERTIFICATE-----\nMI" + std::string(62, 'A') +
                           "\n#-----END CERTIFICATE-----\n");
  ASSERT_TRUE(credentials_->Reload().value());
  EXPECT_EQ(credentials_->Get()->authority().unusable.size(), 1U);
  EXPECT_EQ(OtherVerdict(), untrusted_);
}

TEST_F(TwoAuthorities, ANodesOwnClientsFollowItsReloads) {
  LendCredentials(node_, credentials_);
  const internal::TlsDialer dialer(Tls{.authority = node_.ca,
                                       .certificate = node_.certificate,
                                       .key = node_.key,
                                       .name = "quorate://prod"});
  const Files peer = own_.Member(2);
  Link link(credentials_->Get(), Load(peer));
  Sockets sockets(link.io);
  link.dials = dialer.Dial(std::move(sockets.dialled), "");
  link.accepts =
      Stream::Accepted(std::move(sockets.accepted), Load(peer), ClientAuth::kRequired, {});
  link.Handshake();
  EXPECT_EQ(WriteError(link.dials), "");
  own_.Revoke(peer);
  WriteCaFile({&own_});
  ASSERT_TRUE(credentials_->Reload().value());
  EXPECT_EQ(WriteError(link.dials), revoked_);
}

}  // namespace
}  // namespace quorate::tls::tls_test
