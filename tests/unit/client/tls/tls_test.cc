// Plaintext and TLS streams, and which certificates each side accepts.
// Real time: these tests need the kernel's sockets.
#include <openssl/pem.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <filesystem>
#include <fstream>
#include <string>

#include "client/tls/stream.h"
#include "gtest/gtest.h"
#include "tests/unit/client/tls/tls_test_util.h"

namespace quorate::tls::tls_test {
namespace {

// One end: begins, sends its hello, and reads the other's.
struct End {
  explicit End(Stream made) : stream(std::move(made)) {}

  void Run() {
    stream.AsyncHandshake([this](const error_code& error) {
      if (error) return Fail(error);
      boost::asio::async_write(stream, boost::asio::buffer(kHello),
                               [this](const error_code& failed, std::size_t) {
                                 if (failed) Fail(failed);
                               });
      boost::asio::async_read(stream, boost::asio::buffer(heard),
                              [this](const error_code& failed, std::size_t) {
                                failed ? Fail(failed) : stream.Close();
                              });
    });
  }
  void Fail(const error_code& error) {
    if (trouble.empty()) trouble = stream.DescribeError(error);
    stream.ShutdownSend();
  }

  Stream stream;
  std::string heard = std::string(kHello.size(), ' ');
  std::string trouble;
};

struct Meeting {
  std::string client;  // its trouble; empty: it has heard the other
  std::string server;
};

Meeting Meet(const Files& client, const VerifyPolicy& server_is, const Files& server,
             const VerifyPolicy& client_is = {}, ClientAuth proof = ClientAuth::kRequired) {
  boost::asio::io_context io;
  Sockets sockets(io);
  End dials(Stream::Dialled(std::move(sockets.dialled), Load(client), server_is));
  End accepts(Stream::Accepted(std::move(sockets.accepted), Load(server), proof, client_is));
  dials.Run();
  accepts.Run();
  io.run_for(kHangLimit);
  EXPECT_EQ(dials.heard == kHello, dials.trouble.empty());
  EXPECT_EQ(accepts.heard == kHello, accepts.trouble.empty());
  return {dials.trouble, accepts.trouble};
}

// As if the next list had been due yesterday.
void LetListGetOld(const std::string& authority) {
  using File = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;
  File file(std::fopen((authority + ".crt").c_str(), "r"), &std::fclose);
  const File key_file(std::fopen((authority + ".key").c_str(), "r"), &std::fclose);
  X509* const certificate = PEM_read_X509(file.get(), nullptr, nullptr, nullptr);
  X509_CRL* const list = PEM_read_X509_CRL(file.get(), nullptr, nullptr, nullptr);
  EVP_PKEY* const key = PEM_read_PrivateKey(key_file.get(), nullptr, nullptr, nullptr);
  ASN1_TIME* const yesterday = X509_gmtime_adj(nullptr, -86400);
  X509_CRL_set1_nextUpdate(list, yesterday);
  X509_CRL_sign(list, key, EVP_sha256());
  file.reset(std::fopen((authority + ".crt").c_str(), "w"));
  PEM_write_X509(file.get(), certificate);
  PEM_write_X509_CRL(file.get(), list);
  ASN1_TIME_free(yesterday);
  EVP_PKEY_free(key);
  X509_CRL_free(list);
  X509_free(certificate);
}

bool Has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}
#define EXPECT_HAS(text, part) EXPECT_TRUE(Has(text, part)) << (text)

TEST(Tls, RolesAreReadAsTheyAreWritten) {
  for (const std::string uri : {"quorate://prod/member/3", "quorate://a.b-c_D/client/shop"}) {
    const auto role = Identity::Parse(uri);
    ASSERT_TRUE(role) << uri;
    EXPECT_EQ(role->ToString(), uri);
  }
  for (const std::string bad :
       {"", "quorate://", "quorate://prod", "quorate://prod/member", "quorate://prod/member/",
        "quorate://prod/member/0", "quorate://prod/member/3x", "quorate://prod/member/3/4",
        "quorate:///member/3", "quorate://prod/king/3", "https://prod/member/3",
        "quorate://prod/member/99999999999999999999"}) {
    EXPECT_FALSE(Identity::Parse(bad)) << bad;
  }
}

TEST(Tls, MembersMeet) {
  const Certificates prod("prod");
  const Meeting met =
      Meet(prod.Member(1), {.cluster = "prod", .member = 2}, prod.Member(2), {.cluster = "prod"});
  EXPECT_EQ(met.client, "");
  EXPECT_EQ(met.server, "");
}

TEST(Tls, AClientMeetsANodeByItsHost) {
  const Certificates prod("prod");
  EXPECT_EQ(Meet(prod.Client(), {.host = "127.0.0.1"}, prod.Member(2)).client, "");
  EXPECT_EQ(Meet(prod.Client(), VerifyPolicy::FromServerName("db.example"), prod.Member(2)).client,
            "");
  EXPECT_EQ(
      Meet(prod.Client(), VerifyPolicy::FromServerName("quorate://prod"), prod.Member(2)).client,
      "");
  const Meeting wrong = Meet(prod.Client(), {.host = "10.0.0.1"}, prod.Member(2));
  EXPECT_HAS(wrong.client, "its certificate is valid for 127.0.0.1, db.example, not for 10.0.0.1");
  EXPECT_HAS(wrong.server, "the peer rejected the local certificate");
}

TEST(Tls, OneFinalDotOfAHostIsIgnored) {
  const Certificates prod("prod");
  EXPECT_EQ(Meet(prod.Client(), {.host = "db.example."}, prod.Member(1)).client, "");
  for (const char* host : {"db.example..", "db.", "."}) {
    EXPECT_HAS(Meet(prod.Client(), {.host = host}, prod.Member(1)).client, "not for");
  }
  boost::asio::io_context io;
  Sockets sockets(io);
  Stream dials =
      Stream::Dialled(std::move(sockets.dialled), Load(prod.Client()), {.host = "db.example."});
  dials.Handshake();
  std::string hello(1 << 16, ' ');
  hello.resize(sockets.accepted.read_some(boost::asio::buffer(hello)));
  EXPECT_TRUE(Has(hello, std::string("\0\x0a", 2) + "db.example")) << "SNI, after its length";
}

TEST(Tls, WhoIsNoMemberIsNotTakenForOne) {
  const Certificates prod("prod");
  const VerifyPolicy members{.cluster = "prod"};
  EXPECT_HAS(Meet(prod.Client(), {}, prod.Member(2), members).server,
             "is not a member certificate");
  EXPECT_HAS(Meet(prod.MemberOf("test"), {}, prod.Member(2), members).server,
             "belongs to cluster test, not to prod");
  EXPECT_HAS(Meet(prod.Member(1), {.cluster = "prod", .member = 3}, prod.Member(2), members).client,
             "belongs to member 2, not to member 3");
  const VerifyPolicy all{.cluster = "prod", .allow_clients = true};
  EXPECT_EQ(Meet(prod.Client(), {}, prod.Member(2), all).server, "");
  EXPECT_EQ(Meet(prod.Member(1), {}, prod.Member(2), all).server, "");
  EXPECT_HAS(Meet(prod.MemberOf("test"), {}, prod.Member(2), all).server,
             "belongs to cluster test, not to prod");
  // And a client's certificate is no node's.
  EXPECT_HAS(Meet(prod.Client(), {}, prod.Client()).client, "is not valid for this side");
}

TEST(Tls, EachSideSaysWhoseCertificateWasRefusedAndWhy) {
  const Certificates prod("prod");
  const Certificates other("prod");  // the same name makes no difference
  const Meeting expired = Meet(prod.Member(1, std::chrono::hours(0)), {}, prod.Member(2));
  EXPECT_HAS(expired.server, "its certificate has expired: it was valid until 20");
  EXPECT_HAS(expired.client, "rejected the local certificate: it has expired");

  Files stranger = other.Member(1);
  stranger.ca = prod.Nobody().ca;  // it trusts, and is not trusted
  const Meeting foreign = Meet(stranger, {}, prod.Member(2));
  EXPECT_HAS(foreign.server, "its certificate is signed by an untrusted CA");
  EXPECT_HAS(foreign.client, "the peer does not trust its CA");

  const Meeting without = Meet(prod.Nobody(), {}, prod.Member(2));
  EXPECT_HAS(without.server, "did not present the required certificate");
  EXPECT_HAS(without.client, "requires a client certificate (mutual TLS), but none is configured");
  EXPECT_EQ(Meet(prod.Nobody(), {}, prod.Member(2), {}, ClientAuth::kOptional).client, "");
}

TEST(Tls, WhoIsRevokedIsRefusedByBothSides) {
  const Certificates prod("prod");
  const Files client = prod.Client();
  const Files member = prod.Member(1);
  prod.Revoke(client);
  EXPECT_EQ(Meet(prod.Client(), {}, member).client, "");
  prod.Revoke(member);
  prod.Revoke(member);

  const Meeting met = Meet(client, {}, prod.Member(2));
  EXPECT_EQ(met.server, "its certificate has been revoked");
  EXPECT_EQ(met.client, "the peer rejected the local certificate: it has been revoked");
  EXPECT_EQ(Meet(prod.Client(), {}, member).client, "its certificate has been revoked");
  EXPECT_EQ(Meet(prod.Client(), {}, prod.Member(2)).client, "");
}

// The authorities have the same name, as during a change from one to the other.
TEST(Tls, AnAuthorityNeedsNoListBesideOneThatHasOne) {
  const Certificates old("prod");
  const Certificates next("prod");
  const Files revoked = old.Client();
  old.Revoke(revoked);
  const std::string both = old.directory() + "/both";
  std::ofstream(both) << std::ifstream(old.Nobody().ca).rdbuf()
                      << std::ifstream(next.Nobody().ca).rdbuf();
  const auto trusting_both = [&both](Files files) {
    files.ca = both;
    return files;
  };
  const Files node = trusting_both(next.Member(1));
  EXPECT_EQ(Meet(trusting_both(next.Client()), {}, node).client, "");
  EXPECT_EQ(Meet(trusting_both(old.Client()), {}, node).client, "");
  EXPECT_EQ(Meet(trusting_both(revoked), {}, node).server, "its certificate has been revoked");
}

TEST(Tls, AListThatIsOutOfDateStillHolds) {
  const Certificates prod("prod");
  const Files revoked = prod.Client();
  prod.Revoke(revoked);
  LetListGetOld(prod.directory() + "/authority");
  EXPECT_EQ(Meet(prod.Client(), {}, prod.Member(1)).client, "");
  EXPECT_EQ(Meet(revoked, {}, prod.Member(1)).server, "its certificate has been revoked");
}

TEST(Tls, OnlyWhatTheAuthorityHasSignedCanBeRevoked) {
  const Certificates prod("prod");
  const Certificates other("prod");
  std::filesystem::copy(other.Client().certificate, prod.directory() + "/foreign.crt");
  const auto authority = CertificateAuthority::Load(prod.directory());
  ASSERT_TRUE(authority);
  for (const char* name : {"authority", "foreign"}) {
    EXPECT_HAS(authority->Revoke({name}),
               "is not a member or client certificate signed by this CA");
  }
  EXPECT_HAS(authority->Revoke({"nobody"}), "nobody.crt: No such file");
  EXPECT_FALSE(CertificateAuthority::Load(prod.directory() + "/none"));
}

TEST(Tls, APortTakesPlainConnectionsAsWell) {
  const Certificates prod("prod");
  boost::asio::io_context io;
  Sockets sockets(io);
  End dials(Stream(std::move(sockets.dialled)));
  End accepts(Stream::Accepted(std::move(sockets.accepted), Load(prod.Member(1)),
                               ClientAuth::kRequired, {}));
  dials.Run();
  accepts.Run();
  io.run_for(kHangLimit);
  EXPECT_EQ(accepts.heard, kHello);
  EXPECT_FALSE(accepts.stream.secure());
}

TEST(Tls, WhoSpeaksNoTlsIsToldApart) {
  const Certificates prod("prod");
  for (const std::string& answer :
       {std::string("\x20\0\0\0\x01 a frame of ours", 20), std::string()}) {
    boost::asio::io_context io;
    Sockets sockets(io);
    End dials(Stream::Dialled(std::move(sockets.dialled), Load(prod.Member(1)), {}));
    dials.Run();
    boost::asio::write(sockets.accepted, boost::asio::buffer(answer));
    sockets.accepted.shutdown(Tcp::socket::shutdown_send);
    io.run_for(kHangLimit);
    EXPECT_HAS(dials.trouble, "using TLS");
    EXPECT_TRUE(dials.stream.peer_is_plaintext());
  }
}

// The kind of a connection is told by its first three bytes, which may come apart.
TEST(Tls, FirstBytesMayComeSlowly) {
  const Certificates prod("prod");
  boost::asio::io_context io;
  for (const std::string& first : {std::string("\x16\x03\x01", 3), std::string("\x16\x03\0", 3)}) {
    Sockets sockets(io);
    Stream accepts = Stream::Accepted(std::move(sockets.accepted), Load(prod.Member(1)),
                                      ClientAuth::kRequired, {});
    for (const std::string& part : {first.substr(0, 1), first.substr(1)}) {
      EXPECT_EQ(accepts.Handshake(), Stream::HandshakeStatus::kWantsRead);
      boost::asio::write(sockets.dialled, boost::asio::buffer(part));
    }
    const auto step = accepts.Handshake();
    EXPECT_EQ(step, first.back() == 0 ? Stream::HandshakeStatus::kDone
                                      : Stream::HandshakeStatus::kWantsRead);
    EXPECT_EQ(accepts.secure(), first.back() != 0);
  }
}

TEST(Tls, MuchArrivesWhole) {
  const Certificates prod("prod");
  boost::asio::io_context io;
  Sockets sockets(io);
  Stream dials = Stream::Dialled(std::move(sockets.dialled), Load(prod.Member(1)), {});
  Stream accepts = Stream::Accepted(std::move(sockets.accepted), Load(prod.Member(2)),
                                    ClientAuth::kRequired, {});
  std::string sent(5 << 20, ' ');
  for (std::size_t i = 0; i < sent.size(); ++i) sent[i] = static_cast<char>(i * 7 / 5);
  std::string received(sent.size(), ' ');
  dials.AsyncHandshake([&](const error_code&) {
    boost::asio::async_write(dials, boost::asio::buffer(sent),
                             [](const error_code& failed, std::size_t) { EXPECT_FALSE(failed); });
  });
  accepts.AsyncHandshake([&](const error_code&) {
    boost::asio::async_read(accepts, boost::asio::buffer(received),
                            [](const error_code& failed, std::size_t) { EXPECT_FALSE(failed); });
  });
  io.run_for(kHangLimit);
  EXPECT_TRUE(received == sent);
}

// Between the two ends somebody passes on as many bytes as he likes.
TEST(Tls, APartOfARecordIsSeen) {
  const Certificates prod("prod");
  boost::asio::io_context io;
  Sockets left(io);
  Sockets right(io);
  Stream dials = Stream::Dialled(std::move(left.dialled), Load(prod.Member(1)), {});
  Stream accepts =
      Stream::Accepted(std::move(right.accepted), Load(prod.Member(2)), ClientAuth::kRequired, {});
  const auto pass = [](Tcp::socket& from, Tcp::socket& to) {
    std::string bytes(from.available(), ' ');
    boost::asio::read(from, boost::asio::buffer(bytes));
    boost::asio::write(to, boost::asio::buffer(bytes));
  };
  for (int i = 0; i < 1000 && !(dials.ready() && accepts.ready()); ++i) {
    dials.Handshake();
    pass(left.accepted, right.dialled);
    accepts.Handshake();
    pass(right.dialled, left.accepted);
  }
  ASSERT_TRUE(dials.ready() && accepts.ready());

  error_code error;
  std::string heard(100, ' ');
  EXPECT_EQ(accepts.read_some(heard.data(), heard.size(), error), 0U);
  EXPECT_FALSE(accepts.has_partial_record());
  dials.write_some(kHello.data(), kHello.size(), error);
  left.accepted.wait(Tcp::socket::wait_read);
  std::string record(left.accepted.available(), ' ');
  boost::asio::read(left.accepted, boost::asio::buffer(record));
  for (std::size_t i = 0; i < record.size(); ++i) {
    boost::asio::write(right.dialled, boost::asio::buffer(&record[i], 1));
    accepts.socket().wait(Tcp::socket::wait_read);
    const std::size_t bytes = accepts.read_some(heard.data(), heard.size(), error);
    const bool last = i + 1 == record.size();
    EXPECT_EQ(bytes, last ? kHello.size() : 0U);
    EXPECT_EQ(accepts.has_partial_record(), !last) << i;
  }
}

TEST(Tls, NewFilesAreTakenOverAndBrokenOnesAreNot) {
  const Certificates prod("prod");
  const Files files = prod.Member(1);
  const auto kept = ReloadableCredentials::Open(files);
  ASSERT_TRUE(kept);
  const auto first = (*kept)->Get();
  EXPECT_FALSE(*(*kept)->ReloadIfStable());

  const Files renewed = prod.Member(1, 100 * kDay);
  const auto replace = [](const std::string& with, const std::string& what) {
    std::filesystem::copy_file(with, what, std::filesystem::copy_options::overwrite_existing);
  };
  replace(renewed.certificate, files.certificate);
  EXPECT_FALSE(*(*kept)->ReloadIfStable());  // it may still be being written
  const auto half = (*kept)->ReloadIfStable();
  ASSERT_FALSE(half);  // the key is still the old one
  EXPECT_HAS(half.error(), files.key);
  EXPECT_TRUE(*(*kept)->ReloadIfStable() == false) << "told once";
  EXPECT_EQ((*kept)->Get(), first);

  replace(renewed.key, files.key);
  EXPECT_FALSE(*(*kept)->ReloadIfStable());
  EXPECT_TRUE(*(*kept)->ReloadIfStable());
  EXPECT_GT((*kept)->Get()->own_certificate()->not_after, first->own_certificate()->not_after);
}

TEST(Tls, AMemberKeepsItsCertificateWhenTheNewOneWouldCutItOff) {
  const Certificates prod("prod");
  const Certificates other("prod");
  const Files files = prod.Member(1);
  const auto kept = ReloadableCredentials::Open(files);
  ASSERT_TRUE(kept);
  const auto first = (*kept)->Get();
  const auto take = [&](const Files& from) {
    for (const auto& [with, what] :
         {std::pair(from.certificate, files.certificate), std::pair(from.key, files.key)}) {
      std::filesystem::copy_file(with, what, std::filesystem::copy_options::overwrite_existing);
    }
    EXPECT_FALSE(*(*kept)->ReloadIfStable());
    const auto looked = (*kept)->ReloadIfStable();
    return looked ? std::string() : looked.error();
  };
  EXPECT_HAS(take(prod.Member(2)), "the certificate belongs to member 2, not to member 1");
  EXPECT_HAS(take(prod.Member(1, std::chrono::hours(0))),
             "the certificate has expired: it was valid until 20");
  EXPECT_HAS(take(other.Member(1)), "the certificate is signed by an untrusted CA");
  EXPECT_HAS(take(prod.MemberOf("test")), "the certificate belongs to cluster test, not to prod");
  EXPECT_HAS(take(prod.Client()), "the certificate is not valid for this side");
  const Files revoked = prod.Member(1);
  prod.Revoke(revoked);
  EXPECT_HAS(take(revoked), "the certificate has been revoked");
  EXPECT_EQ((*kept)->Get()->own_certificate()->serial, first->own_certificate()->serial);
  EXPECT_EQ(take(prod.Member(1)), "");
  EXPECT_NE((*kept)->Get()->own_certificate()->serial, first->own_certificate()->serial);
}

TEST(Tls, FilesAreForNobodyElseToRead) {
  const Certificates prod("prod");
  static_cast<void>(prod.Member(1));
  int files = 0;
  for (const auto& entry : std::filesystem::directory_iterator(prod.directory())) {
    const auto others = std::filesystem::perms::group_all | std::filesystem::perms::others_all;
    EXPECT_EQ(entry.status().permissions() & others, std::filesystem::perms::none) << entry.path();
    ++files;
  }
  EXPECT_EQ(files, 5);
}

TEST(Tls, WrongFilesAreNamed) {
  const Certificates prod("prod");
  Files files = prod.Member(1);
  files.key = prod.Member(2).key;
  EXPECT_HAS(Credentials::Load(files).error(), files.key);
  EXPECT_HAS(Credentials::Load({.ca = "/nonexistent"}).error(), "/nonexistent: ");
  const std::string text = prod.directory() + "/text";
  std::ofstream(text) << "no certificate";
  EXPECT_HAS(Credentials::Load({.ca = text}).error(), text + ": ");
}

}  // namespace
}  // namespace quorate::tls::tls_test
