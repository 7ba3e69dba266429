// quorate certs: creates, revokes and prints the TLS certificates of a cluster.
#include <cstdio>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "tools/auth/authority_lock.h"
#include "tools/auth/certificate_authority.h"
#include "tools/auth/certs_create.h"
#include "tools/auth/pem_files.h"
#include "tools/common/command.h"
#include "tools/common/output.h"

namespace quorate::tools {
namespace {

using Days = std::chrono::duration<int, std::ratio<86400>>;

struct CertsArguments {
  CertsCreateArguments create;
  std::string directory;
  std::vector<std::string> revoked;
  std::string file;
};

ExitCode Revoke(const CertsArguments& arguments) {
  const auto authority = CertificateAuthority::Load(arguments.directory);
  const std::string error = authority ? authority->Revoke(arguments.revoked) : authority.error();
  if (!error.empty()) return PrintError(error), kExitOther;
  std::println(
      std::cout,
      "{}/authority.crt now includes the revocation list: copy it to all nodes and Quorate "
      "clients. Other programs use authority.pem",
      arguments.directory);
  const AuthorityLock lock(arguments.directory);
  const std::string export_error = authority->ExportCertificates();
  if (!export_error.empty()) return PrintError(export_error), kExitOther;
  return kExitOk;
}

std::int64_t UnixSeconds(tls::Date at) {
  return at.time_since_epoch().count();
}

Json AsJson(const tls::Certificate& certificate) {
  return {{"subject", certificate.subject},
          {"issuer", certificate.issuer},
          {"role", certificate.identity ? Json(certificate.identity->ToString()) : Json()},
          {"hosts", certificate.hosts},
          {"serial", certificate.serial},
          {"begins", UnixSeconds(certificate.not_before)},
          {"ends", UnixSeconds(certificate.not_after)}};
}

Json AsJson(const tls::RevocationList& list) {
  Json revoked = Json::array();
  for (const auto& entry : list.entries) {
    revoked.push_back({{"serial", entry.serial}, {"since", UnixSeconds(entry.revoked_at)}});
  }
  return {{"issuer", list.issuer}, {"revoked", std::move(revoked)}};
}

void Print(const tls::Certificate& certificate) {
  std::string hosts;
  for (const std::string& host : certificate.hosts) hosts += " " + host;
  hosts = hosts.substr(0, hosts.find('\0'));  // A malformed name may contain a zero byte.
  const auto left = std::chrono::duration_cast<Days>(certificate.not_after - tls::Now());
  std::println(std::cout,
               "{}{}{}\n  signed by  {}\n  serial     {}\n  valid      {} to {} ({} days left)",
               certificate.identity ? certificate.identity->ToString() : certificate.subject,
               certificate.is_ca ? " (CA)" : "", hosts.empty() ? "" : "\n  hosts     " + hosts,
               certificate.issuer, certificate.serial, tls::FormatDate(certificate.not_before),
               tls::FormatDate(certificate.not_after), left.count());
}

void Print(const tls::RevocationList& list) {
  std::println(std::cout, "revoked by {}", list.issuer);
  for (const auto& entry : list.entries) {
    std::println(std::cout, "  serial     {}, since {}", entry.serial,
                 tls::FormatDate(entry.revoked_at));
  }
}

ExitCode ShowCertificates(const Settings& settings, const std::string& path) {
  const auto file = ReadCertificates(path);
  if (!file) return PrintError(file.error()), kExitOther;
  bool ok = !file->certificates.empty() && file->unusable.empty();
  for (const tls::SharedCertificate& certificate : file->certificates) {
    const tls::Certificate info = tls::Describe(*certificate);
    settings.json ? PrintJson(AsJson(info)) : Print(info);
    ok = ok && info.not_after > tls::Now();
  }
  for (const tls::SharedList& list : file->lists) {
    const tls::RevocationList info = tls::Describe(*list);
    settings.json ? PrintJson(AsJson(info)) : Print(info);
  }
  PrintUnusableParts(path, *file);
  if (file->certificates.empty()) PrintError(path + " contains no PEM certificate");
  return ok ? kExitOk : kExitOther;
}

}  // namespace

std::vector<Command> AddCerts(Syntax app) {
  const auto arguments = std::make_shared<CertsArguments>();
  Syntax certs = app.Subcommand("certs", "Create, revoke and inspect TLS certificates");
  certs.Footer(
      "Examples:\n"
      "  quorate certs create certs --cluster prod --hosts 10.0.0.1,10.0.0.2,10.0.0.3\n"
      "  quorate certs show certs/member1.crt\n"
      "  quorate certs revoke certs client");
  Syntax create =
      certs.Subcommand("create", "Create a CA and issue member and client certificates");
  create
      .Option("directory", arguments->create.directory,
              "Output directory, created with owner-only access if it is missing")
      .Required()
      .NotInConfig();
  create
      .Option("--cluster", arguments->create.cluster,
              "Set the cluster name in the certificates. An existing CA supplies its own")
      .ShowDefault(kDefaultClusterName)
      .NotInConfig();
  create
      .Option(
          "--hosts", arguments->create.hosts,
          "Issue certificates for members 1, 2, 3... with these host names or IP addresses. Join "
          "one member's names with +, and select an id with ID=, as in 4=10.0.0.4+db4.example")
      .SeparatedBy(',')
      .NotInConfig();
  create
      .Option("--clients", arguments->create.clients,
              "Issue client certificates for these user names")
      .SeparatedBy(',')
      .ShowDefault(kDefaultClientName)
      .NotInConfig();
  create.Option("--days", arguments->create.days, "Set the validity period in days")
      .Between(1, 3650)
      .ShowDefault()
      .NotInConfig();
  create
      .Flag("--renew", arguments->create.renew,
            "Renew the certificates that --hosts and --clients name. Each keeps its identity and "
            "host names")
      .NotInConfig();
  create.Footer(
      "An existing CA and existing certificates are kept, so use the same directory to add "
      "members\n"
      "and clients later. Nodes and Quorate clients trust authority.crt. Other programs trust\n"
      "authority.pem, which has the same certificates but never a revocation list.\n"
      "Examples:\n"
      "  quorate certs create certs --cluster prod --hosts 10.0.0.1,10.0.0.2,10.0.0.3\n"
      "  quorate certs create certs --cluster prod --hosts 4=10.0.0.4 --clients backup,shop");
  Syntax revoke = certs.Subcommand("revoke", "Revoke certificates before they expire");
  revoke.Option("directory", arguments->directory, "Directory written by `certs create`")
      .Required()
      .NotInConfig();
  revoke.Option("name", arguments->revoked, "Certificate file names, without .crt")
      .Required()
      .NotInConfig();
  revoke.Footer(
      "Every certificate that the CA has issued for a name is revoked, even if its file is gone.\n"
      "The revocation list is stored in authority.crt, after the CA certificate.\n"
      "Examples:\n"
      "  quorate certs revoke certs shop member4");
  Syntax show = certs.Subcommand("show", "Show the certificates and revocation lists in a file");
  show.Option("file", arguments->file, "PEM file").Required().NotInConfig();
  show.Footer(
      "Exit codes: 0 success, 1 an expired certificate, an unusable part or no certificate.\n"
      "Examples:\n"
      "  quorate certs show certs/member1.crt\n"
      "  quorate certs show certs/authority.crt --json");
  return {{.syntax = create,
           .run = [arguments](const Settings&,
                              Interrupt&) { return CreateCertificates(arguments->create); }},
          {.syntax = revoke,
           .run = [arguments](const Settings&, Interrupt&) { return Revoke(*arguments); }},
          {.syntax = show,
           .run = [arguments](const Settings& settings,
                              Interrupt&) { return ShowCertificates(settings, arguments->file); }},
          {.syntax = certs, .run = [certs](const Settings&, Interrupt&) {
             std::fputs(certs.Help().c_str(), stderr);
             return kExitUsage;
           }}};
}

}  // namespace quorate::tools
