#include "tools/common/settings.h"

#include <algorithm>
#include <cstdlib>

#include "client/common/shell_word.h"
#include "src/flags/program.h"
#include "tools/common/certificate_warning.h"
#include "tools/common/cluster_id.h"
#include "tools/common/credential_files.h"
#include "tools/common/plaintext_sign_in.h"

namespace quorate::tools {

using std::chrono::microseconds;
using std::chrono::milliseconds;

namespace {

constexpr const char* kDefaultDeadlineText = "2s";

std::string CheckTraceparent(const std::string& text) {
  const char* const wrong = WhyNoTraceparent(text);
  return wrong == nullptr ? "" : Quoted(text) + " " + wrong;
}

std::string CheckPemFile(const std::string& path) {
  const Validation<> valid = ValidatePemInput(path);
  return valid ? "" : valid.error();
}

std::string JoinedByCommas(const std::vector<std::string>& items) {
  std::string text;
  for (const std::string& item : items) text += (text.empty() ? "" : ",") + item;
  return text;
}

}  // namespace

milliseconds Settings::deadline() const {
  const std::string text = deadline_text.empty() ? kDefaultDeadlineText : deadline_text;
  return std::chrono::ceil<milliseconds>(ParseDuration(text).value_or(microseconds(0)));
}

Options Settings::client_options() const {
  Options options = ToOptions();
  if (const auto wanted = ClusterId::Parse(cluster_id); wanted && !wanted->any()) {
    options.is_cluster = [id = *wanted](std::uint64_t other) { return id.Matches(other); };
  }
  options.name = "quorate-cli";
  options.timeout = deadline();
  if (json || verbose) {
    options.observer.on_call = [ids = request_ids](const CallEvent& call) { ids->Record(call); };
  }
  for (std::string* path : {&options.tls.authority, &options.tls.certificate, &options.tls.key}) {
    *path = KeepPemFile(*path);
  }
  WarnOfCertificateFiles(tls.authority, tls.certificate);
  options.traceparent = traceparent;
  // Set by programs that trace what they start, for all of it: a malformed one is their business.
  const char* const inherited = std::getenv("TRACEPARENT");
  if (traceparent.empty() && inherited != nullptr) options.traceparent = inherited;
  // A node far away needs longer for its greeting; but one that is gone must leave time for others.
  options.dial_timeout = std::clamp(options.timeout / 4, milliseconds(500), milliseconds(5000));
  options.sign_in_without_tls = NeedsPlaintextSignIn(options);
  return options;
}

BulkClient Settings::bulk_client() const {
  return {client_options(),
          deadline_text.empty() ? TimeoutScope::kTimeWithoutProgress : TimeoutScope::kTotalTime};
}

std::string Settings::ConnectionWords() const {
  const Settings defaults{};
  std::string words;
  const auto add = [&words](const std::string& flag, const std::string& value) {
    if (!value.empty()) words += " " + ShellWord(flag + "=" + value);
  };
  // A flag with the default value may have overridden the environment.
  const bool flagged = program != nullptr && program->OnCommandLine("endpoints");
  if (flagged || endpoints != defaults.endpoints) add("--endpoints", JoinedByCommas(endpoints));
  if (cluster_id != defaults.cluster_id) add("--cluster-id", cluster_id);
  add("--route", JoinedByCommas(routes));
  add("--tls-authority", tls.authority);
  add("--tls-certificate", tls.certificate);
  add("--tls-key", tls.key);
  add("--tls-name", tls.name);
  add("--user", user);
  add("--secret-file", secret_file);
  return words;
}

void AddGlobalOptions(Syntax app, Settings& settings) {
  app.Option("--endpoints", settings.endpoints,
             "Connect to these comma-separated client addresses. The other nodes are discovered "
             "from them")
      .SeparatedBy(',')
      .Transform(internal::NormalizeEndpoint, "HOST:PORT,...")
      .Environment(internal::kEndpointsVariable)
      .ShowDefault(JoinedByCommas(internal::ConnectionSettings().endpoints));
  app.Option("--route", settings.routes,
             "Connect to the address TO whenever a node's address is FROM, for example through a "
             "proxy or a tunnel: --route db1:7001=127.0.0.1:17001")
      .SeparatedBy(',')
      .Transform(internal::NormalizeRoute, "FROM=TO,...")
      .Environment(internal::kRouteVariable)
      .HiddenWhileEmpty();
  app.Option("--cluster-id", settings.cluster_id,
             "Connect only to the cluster with this id, in decimal or hexadecimal, as shown by "
             "status --json, a node's /status or quorate-inspect (0: any cluster)")
      .Transform(
          [](const std::string& text) -> Parsed<std::string> {
            if (ClusterId::Parse(Trimmed(text))) return std::string(Trimmed(text));
            return std::unexpected(Quoted(text) + " is not a valid cluster id");
          },
          "ID")
      .Environment("QUORATE_CLUSTER_ID")
      .ShowDefault();
  app.Option("--deadline", settings.deadline_text,
             "Limit the total time of each request, including connecting and retries. Unless it "
             "is set, import, export, scan and doctor limit only the time without progress")
      .Duration(milliseconds(1), kLongest)
      .Environment("QUORATE_DEADLINE")
      .ShowDefault(kDefaultDeadlineText);
  app.Option("--tls-authority", settings.tls.authority,
             "Enable TLS and verify the nodes with this CA certificate file")
      .Check(CheckPemFile, "FILE")
      .Environment(internal::kTlsAuthorityVariable)
      .HiddenWhileEmpty();
  app.Option("--tls-certificate", settings.tls.certificate,
             "Present this client certificate file for mutual TLS")
      .Check(CheckPemFile, "FILE")
      .Environment(internal::kTlsCertificateVariable)
      .HiddenWhileEmpty();
  app.Option("--tls-key", settings.tls.key,
             "Read the client certificate's private key from this file")
      .Check(CheckPemFile, "FILE")
      .Environment(internal::kTlsKeyVariable)
      .HiddenWhileEmpty();
  app.Option("--tls-name", settings.tls.name,
             "Expect this name in node certificates instead of the host name. quorate://CLUSTER "
             "accepts any member of that cluster")
      .Environment(internal::kTlsNameVariable)
      .HiddenWhileEmpty();
  app.Option("--user", settings.user,
             "Authenticate as this user, with the password from --secret-file or QUORATE_SECRET "
             "(default: the client certificate's identity)")
      .Environment(internal::kUserVariable)
      .HiddenWhileEmpty();
  AddSecretFileOption(app, "--secret-file", settings.secret_file, settings.secret_from_file,
                      "Read the password for --user from the first line of this file")
      .Environment(internal::kSecretFileVariable)
      .HiddenWhileEmpty();
  app.Option("--node", settings.node,
             "Send requests only to the node with this id, without failover (0: any node)")
      .Environment("QUORATE_NODE")
      .ShowDefault();
  app.Flag("--json", settings.json, "Print one JSON object per reply on stdout")
      .Environment("QUORATE_JSON");
  app.Flag("-v,--verbose", settings.verbose,
           "Print freshness certificates, tokens, request ids and progress on stderr")
      .Environment("QUORATE_VERBOSE");
  app.Option(
         "--traceparent", settings.traceparent,
         "Attach the nodes' spans to this W3C trace context (default: the TRACEPARENT variable)")
      .Check(CheckTraceparent, "00-TRACE-PARENT-FLAGS")
      .NotInConfig();
}

}  // namespace quorate::tools
