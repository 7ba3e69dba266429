// What a revocation, or the removal of a CA, does to open connections.
// Real time: these tests need the kernel's sockets.
#include <fstream>
#include <string>

#include "tests/unit/client/tls/tls_test_util.h"

namespace quorate::tls::tls_test {
namespace {

// Both ends of a connection. Neither has begun its handshake.
struct Link {
  Link(const Files& client, const Files& server)
      : dials(Stream::Dialled(std::move(sockets.dialled), Load(client), {})),
        accepts(Stream::Accepted(std::move(sockets.accepted), Load(server), ClientAuth::kRequired,
                                 {})) {}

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
  Link inbound(revoked, node);
  Link outbound(node, revoked);
  Link other(prod.Client(), node);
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
  Link link(revoked, node);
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
  Link open(revoked, node);
  Link other(prod.Client(), node);
  Link later(revoked, node);
  for (Link* link : {&open, &other}) link->Handshake();
  prod.Revoke(revoked);
  prod.Revoke(node);
  ASSERT_FALSE(credentials->Reload());
  EXPECT_EQ(WriteError(other.accepts), "");
  EXPECT_EQ(WriteError(open.accepts), "its certificate has been revoked");
  later.Handshake();
  EXPECT_FALSE(later.accepts.ready());
}

TEST(RevocationWatch, AReloadBreaksTheConnectionsOfARemovedAuthority) {
  const Certificates old("prod");
  const Certificates next("prod");
  Files node = next.Member(1);
  node.ca = old.directory() + "/trusted";
  const auto trust = [&node](std::initializer_list<const Certificates*> authorities) {
    std::ofstream file(node.ca);
    for (const Certificates* one : authorities) file << std::ifstream(one->Nobody().ca).rdbuf();
  };
  trust({&old, &next});
  const auto credentials = ReloadableCredentials::Open(node).value();
  Files outdated = old.Client();
  outdated.ca = next.Nobody().ca;
  Link of_old(outdated, node);
  Link of_next(next.Client(), node);
  for (Link* link : {&of_old, &of_next}) link->Handshake();

  trust({&old});  // The node rejects this file, because it lacks the node's own CA.
  EXPECT_FALSE(credentials->Reload());
  const auto of_gateway = ReloadableCredentials::Open(node).value();
  EXPECT_EQ(WriteError(of_next.accepts), "");
  EXPECT_EQ(WriteError(of_old.accepts), "");

  trust({&next});
  ASSERT_TRUE(credentials->Reload().value());
  EXPECT_EQ(WriteError(of_next.accepts), "");
  EXPECT_EQ(WriteError(of_old.accepts),
            "its certificate is signed by a CA that is no longer trusted");
}

}  // namespace
}  // namespace quorate::tls::tls_test
