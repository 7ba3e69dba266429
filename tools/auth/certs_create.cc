#include "tools/auth/certs_create.h"

#include <arpa/inet.h>
#include <sys/stat.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <iostream>
#include <map>
#include <utility>

#include "tools/auth/authority_lock.h"
#include "tools/auth/certificate_authority.h"
#include "tools/auth/issued_certificates.h"
#include "tools/common/output.h"

namespace quorate::tools {
namespace {

struct CertificateRequest {
  tls::Identity role;
  std::vector<std::string> hosts{};
  bool id_from_position = false;

  std::string name() const { return CertificateNameOf(role); }
};
using CertificateRequests = std::vector<CertificateRequest>;

bool IsHost(const std::string& text) {
  if (text.find(':') != std::string::npos) {
    in6_addr address{};
    return ::inet_pton(AF_INET6, text.c_str(), &address) == 1;
  }
  const bool ok = std::ranges::all_of(text, [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '.' || c == '-' || c == '_';
  });
  return ok && !text.empty() && text.size() <= 253;
}

// Parses the host names of one member: "10.0.0.1", "10.0.0.1+db1.example" or "4=10.0.0.4".
Parsed<CertificateRequest> ParseMemberHosts(const std::string& text, std::uint64_t default_id) {
  CertificateRequest member{.role = {.cluster = "", .member = default_id}};
  std::size_t begin = text.find('=') + 1;  // 0 if there is none
  member.id_from_position = begin == 0;
  if (begin > 0) {
    const auto id = ParseInteger<std::uint64_t>(text.substr(0, begin - 1), 1);
    if (!id) return std::unexpected(id.error());
    member.role.member = *id;
  }
  while (begin <= text.size()) {
    const std::size_t end = std::min(text.find('+', begin), text.size());
    std::string host = text.substr(begin, end - begin);
    if (!IsHost(host))
      return std::unexpected(Quoted(text) +
                             " is not a host name or IP address (do not include a port)");
    member.hosts.push_back(std::move(host));
    begin = end + 1;
  }
  return member;
}

// Leaves the cluster of each role empty.
Parsed<CertificateRequests> ParseCertificateRequests(const CertsCreateArguments& arguments) {
  CertificateRequests requests;
  for (const std::string& text : arguments.hosts) {
    auto member = ParseMemberHosts(text, requests.size() + 1);
    if (!member) return std::unexpected("--hosts: " + member.error());
    requests.push_back(*std::move(member));
  }
  for (const std::string& name : arguments.clients) {
    if (!tls::IsValidName(name) || name.starts_with("member") || name == "authority") {
      return std::unexpected(
          "--clients: " + Quoted(name) +
          " is not a valid client name: use at most 64 letters, digits, '.', '-' and "
          "'_'. 'authority' and names that start with 'member' are reserved");
    }
    requests.push_back({.role = {.cluster = "", .client = name}});
  }
  return requests;
}

// Clients on a member's own machine connect through the added hosts.
std::vector<std::string> WithLocalHosts(const CertificateRequest& request) {
  std::vector<std::string> hosts = request.hosts;
  if (request.role.member == 0) return hosts;
  for (const char* local : {"localhost", "127.0.0.1", "::1"}) {
    if (std::ranges::count(hosts, local) == 0) hosts.emplace_back(local);
  }
  return hosts;
}

class CertificateIssuer {
 public:
  CertificateIssuer(const CertsCreateArguments& arguments, const CertificateAuthority& authority)
      : arguments_(arguments), authority_(authority) {
    std::error_code ignored;
    for (const auto& file : std::filesystem::directory_iterator(arguments.directory, ignored)) {
      const std::string name = file.path().stem();
      if (file.path().extension() == ".crt" && file.is_regular_file(ignored) &&
          name != "authority") {
        existing_.emplace(name, authority.Describe(name));
      }
    }
  }

  // Validates all requests before it writes a file.
  ExitCode Run(const CertificateRequests& requests) const {
    for (const CertificateRequest& request : requests) {
      const auto valid = ValidateRenewal(request);
      if (!valid) return PrintError(valid.error()), kExitUsage;
    }
    for (const CertificateRequest& request : requests) {
      const auto done = IssueOrRenew(request);
      if (!done) return PrintError(done.error()), kExitOther;
    }
    if (arguments_.renew) PrintSkipped(requests);
    return kExitOk;
  }

 private:
  std::string PathOf(const std::string& name) const {
    return arguments_.directory + "/" + name + ".crt";
  }

  bool IsRenewal(const CertificateRequest& request) const {
    return arguments_.renew && existing_.contains(request.name());
  }

  Validation<> ValidateRenewal(const CertificateRequest& request) const {
    if (!IsRenewal(request)) return {};
    const auto& old = existing_.at(request.name());
    const std::string advice =
        ". To issue a new certificate, delete the file and list all of its names";
    if (!old) return std::unexpected(old.error() + advice);
    if (old->identity && !arguments_.cluster.empty() &&
        old->identity->cluster != arguments_.cluster) {
      return std::unexpected("--cluster: " + PathOf(request.name()) + " belongs to cluster " +
                             Quoted(old->identity->cluster) + advice);
    }
    return request.id_from_position ? ValidatePosition(request, *old) : Validation<>();
  }

  // A partial or reordered --hosts would give one member the hosts of another.
  Validation<> ValidatePosition(const CertificateRequest& request,
                                const tls::Certificate& old) const {
    const std::string& host = request.hosts.front();
    if (std::ranges::count(old.hosts, host) > 0) return {};
    for (const auto& [name, other] : existing_) {
      if (!other || !other->identity || std::ranges::count(other->hosts, host) == 0) continue;
      return std::unexpected("--hosts: " + Quoted(host) + " is in " + PathOf(name) +
                             ", but its position selects " + request.name() +
                             ". Give the member's id, as in " +
                             std::to_string(other->identity->member).append("=").append(host));
    }
    return {};
  }

  Validation<> IssueOrRenew(const CertificateRequest& request) const {
    const std::string name = request.name();
    if (!arguments_.renew && std::filesystem::exists(PathOf(name))) {
      std::println(std::cout, "{} already exists (use --renew to replace it)", PathOf(name));
      return {};
    }
    const bool renewal = IsRenewal(request);
    const tls::Identity role =
        renewal ? existing_.at(name)->identity.value_or(request.role) : request.role;
    const std::chrono::days validity(arguments_.days);
    const auto written = renewal ? authority_.Renew(name, role, request.hosts, validity)
                                 : authority_.Issue(name, role, WithLocalHosts(request), validity);
    if (!written) return std::unexpected(written.error());
    std::println(std::cout, "{}, {}.key: {}, valid for {} days", PathOf(name), name,
                 role.ToString(), arguments_.days);
    return {};
  }

  void PrintSkipped(const CertificateRequests& requests) const {
    for (const auto& [name, old] : existing_) {
      if (std::ranges::count(requests, name, &CertificateRequest::name) > 0) continue;
      if (old && old->is_ca) continue;
      std::println(std::cout, "{} skipped (name it in {} to renew it)", PathOf(name),
                   name.starts_with("member") ? "--hosts" : "--clients");
    }
  }

  const CertsCreateArguments& arguments_;
  const CertificateAuthority& authority_;
  std::map<std::string, Parsed<tls::Certificate>> existing_;  // before this run, by name
};

}  // namespace

ExitCode CreateCertificates(const CertsCreateArguments& arguments) {
  if (arguments.directory.empty()) return PrintError("the directory name is empty"), kExitOther;
  auto requests = ParseCertificateRequests(arguments);
  if (!requests) return PrintError(requests.error()), kExitUsage;
  std::string cluster = arguments.cluster.empty() ? kDefaultClusterName : arguments.cluster;
  if (!tls::IsValidName(cluster)) {
    return PrintError("--cluster: " + Quoted(arguments.cluster) +
                      " is not a valid name: use at most 64 letters, digits, '.', '-' and '_'"),
           kExitUsage;
  }
  // Errors are left to the first write, because a read-only directory may already have all files.
  ::mkdir(arguments.directory.c_str(), 0700);
  const AuthorityLock lock(arguments.directory);
  bool created = false;
  const auto authority = CertificateAuthority::OpenOrCreate(arguments.directory, cluster, created);
  if (!authority) return PrintError(authority.error()), kExitOther;
  if (const std::string ca_cluster = authority->cluster(); !ca_cluster.empty()) {
    if (!arguments.cluster.empty() && ca_cluster != cluster) {
      return PrintError("--cluster: the CA in " + arguments.directory + " belongs to cluster " +
                        Quoted(ca_cluster) + ". Use a separate directory for each cluster"),
             kExitUsage;
    }
    cluster = ca_cluster;
  }
  for (const std::string& error :
       {authority->ExportCertificates(), authority->RecordExistingCertificates()}) {
    if (error.empty()) continue;
    PrintError(error);
    if (lock.error().empty()) return kExitOther;  // the directory is not read-only
  }
  if (created) {
    std::println(
        std::cout,
        "{}/authority.crt: CA certificate for all nodes and Quorate clients. Other programs use "
        "authority.pem. Do not copy authority.key to the nodes",
        arguments.directory);
  }
  if (arguments.clients.empty()) {
    requests->push_back({.role = {.cluster = "", .client = kDefaultClientName}});
  }
  for (CertificateRequest& request : *requests) request.role.cluster = cluster;
  return CertificateIssuer(arguments, *authority).Run(*requests);
}

}  // namespace quorate::tools
