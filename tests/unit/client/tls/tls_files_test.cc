// TLS files as other CAs make them: key types, far dates, chains and revocation lists.
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/net/tls_dialer.h"
#include "client/tls/certificate_expiry.h"
#include "client/tls/credentials.h"
#include "client/tls/verification.h"
#include "gtest/gtest.h"
#include "quorate/client.h"
#include "tools/auth/certificate_authority.h"

namespace quorate::tls::tls_files_test {
namespace {

namespace fs = std::filesystem;
using Key = std::shared_ptr<EVP_PKEY>;

constexpr const char* kYear2100 = "21000101000000Z";
const Identity kMember{.cluster = "test", .member = 1};

template <typename Write>
std::string Pem(Write write) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> out(BIO_new(BIO_s_mem()), &BIO_free);
  write(out.get());
  char* data = nullptr;
  const long size = BIO_get_mem_data(out.get(), &data);
  return {data, static_cast<std::size_t>(size)};
}

std::string Pem(const Key& key) {
  return Pem([&](BIO* out) {
    PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  });
}

Key NewKey() {
  return {EVP_EC_gen("P-256"), &EVP_PKEY_free};
}

struct Issued {
  Key key;
  std::shared_ptr<X509> certificate;
  std::string pem() const {
    return Pem([this](BIO* out) { PEM_write_bio_X509(out, certificate.get()); });
  }
};

// Every certificate has the serial number 1. The name "member" makes a leaf, any other a CA.
Issued Issue(const std::string& name, const Issued* issuer, const char* ends = kYear2100,
             const Key& key = NewKey()) {
  Issued made{key, {X509_new(), &X509_free}};
  X509* const certificate = made.certificate.get();
  const Issued& signer = issuer != nullptr ? *issuer : made;
  X509_set_version(certificate, X509_VERSION_3);
  ASN1_INTEGER_set(X509_get_serialNumber(certificate), 1);
  X509_gmtime_adj(X509_getm_notBefore(certificate), -3600);
  ASN1_TIME_set_string_X509(X509_getm_notAfter(certificate), ends);
  X509_set_pubkey(certificate, key.get());
  X509_NAME* const subject = X509_NAME_new();
  X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
  X509_set_subject_name(certificate, subject);
  X509_NAME_free(subject);
  X509_set_issuer_name(certificate, X509_get_subject_name(signer.certificate.get()));
  X509V3_CTX context;
  X509V3_set_ctx(&context, signer.certificate.get(), certificate, nullptr, nullptr, 0);
  const auto extend = [&](int kind, const char* value) {
    X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, &context, kind, value);
    X509_add_ext(certificate, extension, -1);
    X509_EXTENSION_free(extension);
  };
  extend(NID_subject_key_identifier, "hash");
  if (issuer != nullptr) extend(NID_authority_key_identifier, "keyid");
  extend(NID_basic_constraints, name == "member" ? "CA:FALSE" : "CA:TRUE");
  if (name == "member") extend(NID_subject_alt_name, "URI:quorate://test/member/1");
  X509_sign(certificate, signer.key.get(), EVP_sha256());
  return made;
}

struct ListOptions {
  long serial = 1;  // the one that is revoked
  long age_seconds = 100;
  bool scoped = false;  // has a distribution point that no certificate names
};

// Without an authority key identifier, as `openssl ca -gencrl` makes it.
std::string List(const Issued& authority, const ListOptions& options = {}) {
  const std::unique_ptr<X509_CRL, decltype(&X509_CRL_free)> list(X509_CRL_new(), &X509_CRL_free);
  const std::unique_ptr<ASN1_TIME, decltype(&ASN1_TIME_free)> made(
      X509_gmtime_adj(nullptr, -options.age_seconds), &ASN1_TIME_free);
  const std::unique_ptr<ASN1_INTEGER, decltype(&ASN1_INTEGER_free)> serial(ASN1_INTEGER_new(),
                                                                           &ASN1_INTEGER_free);
  X509_CRL_set_version(list.get(), X509_CRL_VERSION_2);
  X509_CRL_set_issuer_name(list.get(), X509_get_subject_name(authority.certificate.get()));
  X509_CRL_set1_lastUpdate(list.get(), made.get());
  X509_CRL_set1_nextUpdate(list.get(), made.get());
  X509_REVOKED* const entry = X509_REVOKED_new();
  ASN1_INTEGER_set(serial.get(), options.serial);
  X509_REVOKED_set_serialNumber(entry, serial.get());
  X509_REVOKED_set_revocationDate(entry, made.get());
  X509_CRL_add0_revoked(list.get(), entry);
  if (options.scoped) {
    X509_EXTENSION* const scope = X509V3_EXT_conf_nid(
        nullptr, nullptr, NID_issuing_distribution_point, "critical,fullname:URI:urn:list");
    EXPECT_EQ(X509_CRL_add_ext(list.get(), scope, -1), 1);
    X509_EXTENSION_free(scope);
  }
  X509_CRL_sign(list.get(), authority.key.get(), EVP_sha256());
  return Pem([&](BIO* out) { PEM_write_bio_X509_CRL(out, list.get()); });
}

class TlsFiles : public ::testing::Test {
 protected:
  TlsFiles() { fs::create_directories(directory_); }
  void TearDown() override { fs::remove_all(directory_); }

  void Write(const std::string& trusted, const Issued& leaf, const std::string& chain = "") const {
    std::ofstream(files_.ca) << trusted;
    std::ofstream(files_.certificate) << leaf.pem() << chain;
    std::ofstream(files_.key) << Pem(leaf.key);
  }
  std::string RejectionReason(const std::string& trusted) const {
    Write(trusted, member_);
    const auto valid = Credentials::Load(files_).value()->ValidateForMember(kMember);
    return valid ? "" : valid.error();
  }
  Expiries Expiring() const { return FindExpiries(*Credentials::Load(files_).value()); }

  const fs::path directory_ =
      fs::path(::testing::TempDir()) / ("quorate_tls_files_" + std::to_string(::getpid()));
  const Files files_{directory_ / "ca.crt", directory_ / "own.crt", directory_ / "own.key"};
  const Issued ca_ = Issue("ca", nullptr);
  const Issued member_ = Issue("member", &ca_);
};

TEST_F(TlsFiles, AKeyOfAnotherTypeIsAnError) {
  Write(ca_.pem(), member_);
  for (const Key& key : {Key(EVP_RSA_gen(2048), &EVP_PKEY_free), NewKey(),
                         Key(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"), &EVP_PKEY_free)}) {
    std::ofstream(files_.key) << Pem(key);
    const auto loaded = Credentials::Load(files_);
    ASSERT_FALSE(loaded);
    EXPECT_TRUE(loaded.error().starts_with(files_.key)) << loaded.error();
  }
}

TEST_F(TlsFiles, ListsRejectOnlyTheCertificatesOnThem) {
  const Issued namesake = Issue("ca", nullptr);
  const std::string both = ca_.pem() + namesake.pem();
  EXPECT_EQ(RejectionReason(both + List(namesake)), "") << "the same serial number of another CA";
  EXPECT_EQ(RejectionReason(ca_.pem() + List(namesake, {.serial = 2})), "");
  EXPECT_EQ(RejectionReason(ca_.pem() + List(ca_, {.serial = 2, .scoped = true})), "");

  const std::string revoked = "has been revoked";
  EXPECT_EQ(RejectionReason(ca_.pem() + List(ca_, {.scoped = true})), revoked);
  EXPECT_EQ(RejectionReason(both + List(namesake, {.serial = 2, .age_seconds = 1}) + List(ca_)),
            revoked);
  EXPECT_EQ(RejectionReason(ca_.pem() + List(ca_, {.serial = 2, .age_seconds = 1}) + List(ca_)),
            revoked)
      << "a newer list does not hide it";
  EXPECT_EQ(RejectionReason(ca_.pem() + List(namesake)), revoked) << "its signature may be damaged";
}

TEST_F(TlsFiles, AListRevokesAllThatAnIntermediateHasIssued) {
  const Issued intermediate = Issue("intermediate", &ca_);
  const Issued namesake = Issue("ca", nullptr);
  const auto is_accepted = [&](const std::string& trusted) {
    Write(trusted, Issue("member", &intermediate), intermediate.pem());
    return Credentials::Load(files_).value()->ValidateForMember(kMember).has_value();
  };
  for (const std::string& trusted : {ca_.pem(), ca_.pem() + intermediate.pem()}) {
    EXPECT_TRUE(is_accepted(trusted + List(ca_, {.serial = 2})));
    EXPECT_TRUE(is_accepted(trusted + namesake.pem() + List(namesake)));
    EXPECT_FALSE(is_accepted(trusted + List(ca_)));
  }
}

TEST_F(TlsFiles, ExpiryIsIgnoredOnlyOnRequestAndHidesNoRevocation) {
  constexpr const char* kPast = "200101000000Z";
  const Issued root = Issue("ca", nullptr, kPast);
  const Issued expired = Issue("member", &root, kPast);
  const auto verdict = [&](const std::string& trusted, bool ignores_expiry) {
    Write(trusted, member_);
    const auto verified = VerifyChain(Credentials::Load(files_).value()->context(),
                                      {expired.certificate}, {.ignores_expiry = ignores_expiry});
    return verified ? X509_V_OK : verified.error().code;
  };
  EXPECT_EQ(verdict(root.pem(), false), X509_V_ERR_CERT_HAS_EXPIRED);
  EXPECT_EQ(verdict(root.pem(), true), X509_V_OK);
  EXPECT_EQ(verdict(root.pem() + List(root), true), X509_V_ERR_CERT_REVOKED);
  EXPECT_NE(verdict(ca_.pem(), true), X509_V_OK);
}

// Such as "1 2 0" for one certificate, two lists and no unusable part.
std::string CountParts(const std::string& bytes) {
  const CertificateFile file = ParseCertificateFile(bytes);
  return std::to_string(file.certificates.size()) + " " + std::to_string(file.lists.size()) + " " +
         std::to_string(file.unusable.size());
}

std::string DerOfList(const std::string& pem) {
  const CertificateFile file = ParseCertificateFile(pem);
  return Pem([&](BIO* out) { i2d_X509_CRL_bio(out, file.lists.at(0).get()); });
}

std::string PrefixLines(const std::string& prefix, const std::string& text) {
  std::string result;
  for (const char c : text) {
    if (result.empty() || result.back() == '\n') result += prefix;
    result += c;
  }
  return result;
}

TEST_F(TlsFiles, ListsApplyInPemAndDerAtAnyPosition) {
  const std::string ca = ca_.pem();
  const std::string pem = List(ca_);
  const std::string der = DerOfList(pem);
  EXPECT_EQ(CountParts(der + ca + der + der + pem + "a comment" + der), "1 5 0");
  EXPECT_EQ(CountParts(ca.substr(0, ca.size() - 1) + pem), "1 1 0") << "no line end";
  EXPECT_EQ(CountParts("\xef\xbb\xbf" + ca + "\xef\xbb\xbf" + ca + pem), "2 1 0");
  EXPECT_EQ(CountParts(ca + pem.substr(0, 100) + pem + der.substr(0, 40) + der), "1 2 2");
  EXPECT_EQ(RejectionReason(ca + der), "has been revoked");
  EXPECT_EQ(RejectionReason(ca.substr(0, 100) + "\n" + ca + pem), "has been revoked");
}

TEST_F(TlsFiles, CommentsAndKeysAreNoError) {
  const CertificateFile listed = ParseCertificateFile(List(ca_));
  for (const std::string& text :
       {Pem([&](BIO* out) { X509_CRL_print(out, listed.lists.at(0).get()); }),
        Pem([&](BIO* out) { X509_print(out, ca_.certificate.get()); }), Pem(ca_.key),
        PrefixLines("# ", member_.pem() + List(ca_)), std::string("0 Z\xfcrich\r\n\n"),
        std::string(64, 'A') + "\n"}) {
    EXPECT_EQ(CountParts(std::string(text).append(ca_.pem()).append(text)), "1 0 0") << text;
  }
}

TEST_F(TlsFiles, AnUnusablePartNamesItsLineAndItsConversion) {
  const std::string ca = ca_.pem();
  const std::string list = List(ca_);
  std::string utf16;
  for (const char c : list) utf16.append({c, '\0'});
  const std::vector<std::pair<std::string, std::string>> cases = {
      {Pem([&](BIO* out) { i2d_X509_bio(out, ca_.certificate.get()); }), "x509 -inform DER"},
      {DerOfList(list).substr(0, 60), "crl -inform DER"},
      {utf16, "iconv"},
      {"-----BEGIN PKCS7-----\nMAA=\n-----END PKCS7-----\n", "openssl pkcs7"},
      {list.substr(0, 100), "openssl crl -in"},
      {PrefixLines("  ", ca), "indented"},
      {list.substr(list.find('\n') + 1, 65), "base64 -d"}};
  const std::string line = "line " + std::to_string(std::ranges::count(ca, '\n') + 1) + " ";
  for (const auto& [part, command] : cases) {
    const CertificateFile file = ParseCertificateFile(std::string(ca).append(part).append(list));
    EXPECT_EQ(file.certificates.size(), 1U) << command;
    EXPECT_EQ(file.lists.size(), 1U) << command;
    ASSERT_EQ(file.unusable.size(), 1U) << command;
    const std::string& reason = file.unusable.front().reason;
    EXPECT_TRUE(reason.starts_with(line)) << reason;
    EXPECT_NE(reason.find(command), std::string::npos) << reason;
  }
}

TEST_F(TlsFiles, AClientWarnsOnceOfAnUnusablePart) {
  std::ofstream(files_.ca) << ca_.pem() << List(ca_).substr(0, 100);
  internal::TlsDialer dialer(Tls{.authority = files_.ca});
  EXPECT_TRUE(dialer.TakeWarning(Now()).value_or("").starts_with(files_.ca + ": line "));
  EXPECT_FALSE(dialer.TakeWarning(Now() + std::chrono::hours(1)));
}

TEST_F(TlsFiles, FarDatesAreReadCorrectly) {
  const Issued root = Issue("ca", nullptr, "99991231235959Z");
  Write(root.pem(), Issue("member", &root, "23000101000000Z"));
  const Expiries expiries = Expiring();
  EXPECT_EQ(FormatDate(expiries.chain), "2300-01-01 00:00 UTC");
  EXPECT_EQ(FormatDate(expiries.authorities.at(0).at), "9999-12-31 23:59 UTC");
  EXPECT_GT(expiries.authorities.at(0).at, Now());
}

TEST_F(TlsFiles, TheWholeChainAndAllTrustedCasAreMonitored) {
  const Issued intermediate = Issue("intermediate", &ca_, "20900101000000Z");
  const Issued leaf = Issue("member", &intermediate);
  Write(ca_.pem(), leaf, intermediate.pem());
  EXPECT_EQ(FormatDate(Expiring().own.at), "2100-01-01 00:00 UTC");
  EXPECT_EQ(FormatDate(Expiring().chain), "2090-01-01 00:00 UTC");
  EXPECT_EQ(Expiring().authorities.at(0).name, "CN=intermediate");
  EXPECT_FALSE(Expiring().crl);

  const std::string clients = Issue("clients", nullptr, "20800101000000Z").pem();
  const std::string reissued = Issue("ca", nullptr, "20700101000000Z", ca_.key).pem();
  Write(reissued + ca_.pem() + clients + List(ca_), leaf, intermediate.pem());
  EXPECT_EQ(FormatDate(Expiring().chain), "2090-01-01 00:00 UTC");
  EXPECT_EQ(Expiring().authorities.at(0).name, "CN=clients");
  EXPECT_LT(Expiring().crl.value().at, Now());
}

TEST_F(TlsFiles, AFailedLoadIsRetriedAndReportedOnce) {
  Write(ca_.pem(), member_);
  const auto kept = ReloadableCredentials::Open(files_).value();
  const auto first = kept->Get();
  EXPECT_FALSE(kept->Reload().value()) << "nothing has changed";
  std::ofstream(files_.ca) << "damaged";
  EXPECT_FALSE(kept->ReloadIfStable().value());
  EXPECT_FALSE(kept->ReloadIfStable().has_value());
  EXPECT_FALSE(kept->ReloadIfStable().value());
  EXPECT_FALSE(kept->Reload().has_value()) << "it is loaded again although it has not changed";
  EXPECT_EQ(kept->Get(), first);
  std::ofstream(files_.ca) << ca_.pem() << List(ca_, {.serial = 2});
  EXPECT_TRUE(kept->Reload().value()) << "without waiting for the file to settle";
  EXPECT_NE(kept->Get(), first);
}

Tls IssueClient(const fs::path& directory, int days) {
  bool made = false;
  const auto authority = tools::CertificateAuthority::OpenOrCreate(directory, "test", made);
  EXPECT_TRUE(authority->Issue("shop", {.cluster = "test", .client = "shop"}, {},
                               std::chrono::days(days) + std::chrono::hours(12)));
  return {.authority = directory / "authority.crt",
          .certificate = directory / "shop.crt",
          .key = directory / "shop.key"};
}

TEST_F(TlsFiles, AClientWarnsDailyAndFollowsReloads) {
  using namespace std::chrono_literals;
  internal::TlsDialer dialer(IssueClient(directory_, 365));
  Date now = Now();
  const auto after = [&](std::chrono::seconds time) {
    return dialer.TakeWarning(now += time).value_or("");
  };
  EXPECT_EQ(after(0s), "");
  EXPECT_NE(after(336 * 24h).find("shop.crt expires in 29 days"), std::string::npos);
  EXPECT_EQ(after(23h), "");
  EXPECT_NE(after(1h).find("expires in 28 days"), std::string::npos);
  IssueClient(directory_, 5);
  EXPECT_EQ(after(5s), "") << "the files may still be changing";
  EXPECT_NE(after(5s).find("has expired"), std::string::npos);
  IssueClient(directory_, 730);
  EXPECT_EQ(after(5s), "");
  EXPECT_EQ(after(48h), "");
}

TEST_F(TlsFiles, WarningsScaleWithTheLifetime) {
  using namespace std::chrono_literals;
  internal::TlsDialer dialer(IssueClient(directory_, 1));  // 36 hours, and backdated by one
  const Date issued = Now();
  EXPECT_FALSE(dialer.TakeWarning(issued));
  EXPECT_FALSE(dialer.TakeWarning(issued + 26h));
  EXPECT_TRUE(dialer.TakeWarning(issued + 27h));
  EXPECT_FALSE(dialer.TakeWarning(issued + 29h));
  EXPECT_TRUE(dialer.TakeWarning(issued + 30h));
}

TEST_F(TlsFiles, ANewShortLivedCertificateDoesNotHideAnExpiringOne) {
  using std::chrono::days;
  const Date now = Now();
  const std::vector<Expiry> both{{now + days(1), "daily", days(1)},
                                 {now + days(9), "yearly", days(365)}};
  EXPECT_EQ(FirstExpiring(both, now).value().name, "yearly");
  EXPECT_EQ(FirstExpiring(both, now + days(1)).value().name, "daily");
}

TEST_F(TlsFiles, TheExpiryWarningReachesTheObserverOnce) {
  std::vector<Severity> logged;
  Options options{.tls = IssueClient(directory_, -1)};
  options.observer.on_log = [&](Severity severity, std::string_view) {
    logged.push_back(severity);
  };
  Client client(options);
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(client.Get("key")) << "it has no endpoints";
  EXPECT_EQ(logged, std::vector{Severity::kWarning});
}

TEST_F(TlsFiles, RevokingKeepsTheModeOfTheAuthorityFile) {
  bool made = false;
  const auto authority = tools::CertificateAuthority::OpenOrCreate(directory_, "test", made);
  ASSERT_TRUE(authority->Issue("gone", kMember, {}, std::chrono::hours(1)));
  const fs::path file = directory_ / "authority.crt";
  ASSERT_EQ(::chmod(file.c_str(), 0644), 0);
  ASSERT_EQ(authority->Revoke({"gone"}), "");
  EXPECT_EQ(fs::status(file).permissions(), static_cast<fs::perms>(0644));
}

}  // namespace
}  // namespace quorate::tls::tls_files_test
