#include <gtest/gtest.h>

#include <initializer_list>
#include <memory>
#include <string>

#include "client/tls/certificate.h"

namespace quorate::tls::common_name_test {

using namespace std::string_literals;

std::string UserNamedBy(std::initializer_list<std::string> names, int type = V_ASN1_UTF8STRING) {
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(X509_new(), &X509_free);
  // The entries are added in place, because X509_set_subject_name() rejects a malformed one.
  // OpenSSL 4 returns the name as const.
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast,readability-redundant-casting)
  auto* const subject = const_cast<X509_NAME*>(X509_get_subject_name(certificate.get()));
  for (const std::string& name : names) {
    EXPECT_EQ(X509_NAME_add_entry_by_NID(subject, NID_commonName, type,
                                         reinterpret_cast<const unsigned char*>(name.data()),
                                         static_cast<int>(name.size()), -1, 0),
              1);
  }
  const auto identity = CommonNameIdentity(*certificate);
  return identity ? identity->client : "(anonymous)";
}

TEST(CommonName, TheLastOneIsTheUser) {
  EXPECT_EQ(UserNamedBy({"root", "system:node a@b"}), "system:node a@b");
  EXPECT_EQ(UserNamedBy({"\0h\0i"s}, V_ASN1_BMPSTRING), "hi");
}

TEST(CommonName, AnImpossibleNameIsAnonymous) {
  EXPECT_EQ(UserNamedBy({}), "(anonymous)");
  for (const std::string& name :
       {""s, "*"s, "?"s, "root\0x"s, "*\0"s, "a\nb"s, "\xff"s, std::string(999, 'a')}) {
    EXPECT_EQ(UserNamedBy({"root", name}), "(anonymous)") << name;
  }
}

}  // namespace quorate::tls::common_name_test
