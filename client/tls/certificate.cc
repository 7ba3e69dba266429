#include "client/tls/certificate.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <ctime>
#include <format>
#include <memory>
#include <utility>

#include "client/common/user_name.h"

namespace quorate::tls {
namespace {

constexpr std::string_view kScheme = "quorate://";
constexpr std::string_view kMember = "member";
constexpr std::string_view kClient = "client";
constexpr std::size_t kMaxNameBytes = 64;

template <typename Print>
std::string PrintToString(Print print) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> out(BIO_new(BIO_s_mem()), &BIO_free);
  print(out.get());
  char* data = nullptr;
  const long size = BIO_get_mem_data(out.get(), &data);
  return {data, static_cast<std::size_t>(size)};
}

std::string Text(const X509_NAME* name) {
  return PrintToString([name](BIO* out) { X509_NAME_print_ex(out, name, 0, XN_FLAG_RFC2253); });
}

std::string Hexadecimal(const ASN1_INTEGER* number) {
  return PrintToString([number](BIO* out) { i2a_ASN1_INTEGER(out, number); });
}

std::string_view Text(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
          static_cast<std::size_t>(ASN1_STRING_length(text))};
}

std::string AddressText(const ASN1_OCTET_STRING* bytes) {
  const std::string_view raw = Text(bytes);
  char text[INET6_ADDRSTRLEN] = "";
  if (raw.size() == 4 || raw.size() == 16) {
    ::inet_ntop(raw.size() == 4 ? AF_INET : AF_INET6, raw.data(), text, sizeof text);
  }
  return text;
}

Date TimeOf(const ASN1_TIME* time) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return {};
  const std::chrono::sys_days day =
      std::chrono::year(parts.tm_year + 1900) / (parts.tm_mon + 1) / parts.tm_mday;
  return day + std::chrono::hours(parts.tm_hour) + std::chrono::minutes(parts.tm_min) +
         std::chrono::seconds(parts.tm_sec);
}

std::string JoinHosts(const std::vector<std::string>& hosts) {
  std::string text;
  for (const std::string& host : hosts) text.append(text.empty() ? "" : ", ").append(host);
  return text.empty() ? "no host" : text;
}

// Some certificates have the final dot in their names.
bool MatchesHost(X509& certificate, const std::string& host) {
  const auto has_name = [&certificate](const std::string& name) {
    return X509_check_host(&certificate, name.data(), name.size(), 0, nullptr) == 1;
  };
  const std::string name = WithoutFinalDot(host);
  return X509_check_ip_asc(&certificate, host.c_str(), 0) == 1 || has_name(name) ||
         has_name(name + '.');
}

}  // namespace

Date Now() {
  return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

bool IsValidName(std::string_view text) {
  return !text.empty() && text.size() <= kMaxNameBytes && std::ranges::all_of(text, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '-' || c == '_';
  });
}

std::string Identity::ToString() const {
  const std::string path = member != 0 ? "/member/" + std::to_string(member) : "/client/" + client;
  return std::string(kScheme).append(cluster).append(path);
}

std::optional<Identity> Identity::Parse(std::string_view uri) {
  if (!uri.starts_with(kScheme)) return std::nullopt;
  uri.remove_prefix(kScheme.size());
  const std::size_t first = uri.find('/');
  const std::size_t second = uri.find('/', std::min(first, uri.size() - 1) + 1);
  if (first == std::string_view::npos || second == std::string_view::npos) return std::nullopt;
  const std::string_view kind = uri.substr(first + 1, second - first - 1);
  const std::string_view name = uri.substr(second + 1);
  Identity identity{.cluster = std::string(uri.substr(0, first))};
  if (!IsValidName(identity.cluster) || !IsValidName(name)) return std::nullopt;
  if (kind == kClient) {
    identity.client = name;
    return identity;
  }
  const auto [end, error] =
      std::from_chars(name.data(), name.data() + name.size(), identity.member);
  const bool valid_id =
      error == std::errc() && end == name.data() + name.size() && identity.member != 0;
  if (kind != kMember || !valid_id) return std::nullopt;
  return identity;
}

VerifyPolicy VerifyPolicy::FromServerName(const std::string& name) {
  if (name.starts_with(kScheme)) return {.cluster = name.substr(kScheme.size())};
  return {.host = name};
}

Certificate Describe(const X509& certificate) {
  Certificate out{.subject = Text(X509_get_subject_name(&certificate)),
                  .issuer = Text(X509_get_issuer_name(&certificate)),
                  .serial = Hexadecimal(X509_get0_serialNumber(&certificate)),
                  .hosts = {},
                  .identity = std::nullopt,
                  .not_before = TimeOf(X509_get0_notBefore(&certificate)),
                  .not_after = TimeOf(X509_get0_notAfter(&certificate)),
                  .is_ca = X509_check_ca(const_cast<X509*>(&certificate)) == 1};
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)),
      &GENERAL_NAMES_free);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type == GEN_DNS) out.hosts.emplace_back(Text(name->d.dNSName));
    if (name->type == GEN_IPADD) out.hosts.push_back(AddressText(name->d.iPAddress));
    if (name->type == GEN_URI && !out.identity) {
      out.identity = Identity::Parse(Text(name->d.uniformResourceIdentifier));
    }
  }
  return out;
}

RevocationList Describe(X509_CRL& list) {
  RevocationList out{.issuer = Text(X509_CRL_get_issuer(&list)), .entries = {}};
  if (const ASN1_TIME* next = X509_CRL_get0_nextUpdate(&list)) out.next_update = TimeOf(next);
  const STACK_OF(X509_REVOKED)* const entries = X509_CRL_get_REVOKED(&list);
  for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i) {
    const X509_REVOKED* const entry = sk_X509_REVOKED_value(entries, i);
    out.entries.push_back({.serial = Hexadecimal(X509_REVOKED_get0_serialNumber(entry)),
                           .revoked_at = TimeOf(X509_REVOKED_get0_revocationDate(entry))});
  }
  return out;
}

std::optional<Identity> CommonNameIdentity(const X509& certificate) {
  const X509_NAME* const subject = X509_get_subject_name(&certificate);
  for (int i = X509_NAME_entry_count(subject) - 1; i >= 0; --i) {
    const X509_NAME_ENTRY* const entry = X509_NAME_get_entry(subject, i);
    if (OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry)) != NID_commonName) continue;
    unsigned char* utf8 = nullptr;
    const int size = ASN1_STRING_to_UTF8(&utf8, X509_NAME_ENTRY_get_data(entry));
    std::string name(utf8, utf8 + std::max(size, 0));
    OPENSSL_free(utf8);
    if (!IsValidUserName(name)) break;
    return Identity{.cluster = "", .client = std::move(name)};
  }
  return std::nullopt;
}

std::string WithoutFinalDot(std::string host) {
  if (host.size() > 1 && host.back() == '.') host.pop_back();
  return host;
}

Validation<> ValidateCertificate(X509& certificate, const VerifyPolicy& policy) {
  if (!policy.host.empty() && !MatchesHost(certificate, policy.host)) {
    return std::unexpected("is valid for " + JoinHosts(Describe(certificate).hosts) + ", not for " +
                           policy.host);
  }
  if (policy.cluster.empty()) return {};
  const auto identity = Describe(certificate).identity;
  if (!identity || (identity->member == 0 && !policy.allow_clients)) {
    return std::unexpected((policy.allow_clients
                                ? "is not a member or client certificate: it identifies "
                                : "is not a member certificate: it identifies ") +
                           (identity ? identity->ToString() : "no cluster member or client"));
  }
  if (identity->cluster != policy.cluster) {
    return std::unexpected("belongs to cluster " + identity->cluster + ", not to " +
                           policy.cluster);
  }
  if (policy.member == 0 || identity->member == policy.member) return {};
  return std::unexpected("belongs to member " + std::to_string(identity->member) +
                         ", not to member " + std::to_string(policy.member));
}

namespace {

bool IsSignedByItself(const X509* certificate) {
  if (certificate == nullptr) return true;
  const std::unique_ptr<X509, decltype(&X509_free)> copy(X509_dup(certificate), &X509_free);
  ERR_set_mark();
  const bool matches = X509_verify(copy.get(), X509_get0_pubkey(certificate)) == 1;
  ERR_pop_to_mark();
  return matches;
}

// Any of those that the certificate has may be the cause.
std::string NameUsageExtensions(const X509* certificate) {
  std::string names;
  for (const int extension : {NID_ext_key_usage, NID_key_usage, NID_netscape_cert_type}) {
    if (certificate == nullptr || X509_get_ext_by_NID(certificate, extension, -1) < 0) continue;
    names.append(names.empty() ? "" : " or ").append(OBJ_nid2sn(extension));
  }
  return names;
}

}  // namespace

std::string DescribeVerifyError(const X509* certificate, int verify_error) {
  const Certificate described = certificate != nullptr ? Describe(*certificate) : Certificate{};
  switch (verify_error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return "has expired: it was valid until " + FormatDate(described.not_after);
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return "is not valid before " + FormatDate(described.not_before) +
             " (check the system clock)";
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
      return IsSignedByItself(certificate) ? "is self-signed and not issued by a trusted CA"
                                           : "has the subject of its issuer (" + described.issuer +
                                                 "), and no trusted CA is known to have signed it";
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
      return "is signed by an untrusted CA (" + described.issuer + ")";
    case X509_V_ERR_CERT_REVOKED:
      return "has been revoked";
    case X509_V_ERR_INVALID_PURPOSE:
      return "is not valid for this side of the connection (" + NameUsageExtensions(certificate) +
             ")";
    default:
      return std::string("is not good for this connection: ") +
             X509_verify_cert_error_string(verify_error);
  }
}

std::string FormatDate(Date at) {
  // %Y would pad a year before 1000 with zeros.
  const std::chrono::year_month_day day(std::chrono::floor<std::chrono::days>(at));
  return std::format("{}-{:%m-%d %H:%M} UTC", static_cast<int>(day.year()), at);
}

}  // namespace quorate::tls
