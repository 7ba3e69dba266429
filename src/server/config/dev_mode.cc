#include "src/server/config/dev_mode.h"

#include <format>

#include "client/common/shell_word.h"
#include "src/flags/environment.h"
#include "src/format/loopback.h"

namespace quorate::server {
namespace {

constexpr const char* kDevClientAddress = "127.0.0.1:7001";  // the CLI's first default endpoint
constexpr const char* kDevPeerAddress = "127.0.0.1:7101";

}  // namespace

Parsed<Flags> WithDevDefaults(Flags flags,
                              const std::function<std::string(const std::string&)>& source) {
  ServerOptions& options = flags.options;
  for (const char* flag : {"data-dir", "cluster", "join", "peer-route", "recover-alone"}) {
    if (options.settings.at(flag).empty()) continue;
    return std::unexpected(std::format(
        "{}: cannot be used with {}, which runs a single node in a temporary data directory. "
        "Remove this setting, or run without {} to keep the data",
        source(flag), source("dev"), source("dev")));
  }
  if (options.id == 0) options.id = 1;
  if (options.client_address.port == 0) options.client_address = *ParseHostPort(kDevClientAddress);
  if (options.peer_address.port == 0) options.peer_address = *ParseHostPort(kDevPeerAddress);
  options.cluster = {{options.id, options.peer_address}};
  options.bootstrap = true;
  return flags;
}

bool MayHaveUsersWithoutTls(const ServerOptions& options) {
  // The console is recognized by its socket, so it must dial its node directly.
  return options.dev && !options.tls.enabled() && options.http_api_routes.empty() &&
         IsLoopback(options.client_address) && IsLoopback(options.peer_address) &&
         IsLoopback(options.http_address) &&
         (!options.etcd.enabled() || IsLoopback(options.etcd.address));
}

std::string DevModeBanner(const ServerOptions& options) {
  const std::string endpoint = options.advertised_client_address.ToString();
  // These variables may point the CLI at a real cluster.
  const bool redirected =
      !ReadVariable("QUORATE_ENDPOINTS").empty() || !ReadVariable("QUORATE_CONFIG").empty();
  const std::string cli = endpoint == kDevClientAddress && !redirected
                              ? "quorate"
                              : "quorate --endpoints " + ShellWord(endpoint);
  std::string banner = std::format(
      "Quorate is ready in dev mode. The data is not kept: {0} is deleted on exit (Ctrl-C).\n"
      "Try: {1} put greeting hello && {1} get greeting, or open {2}://{3}/\n",
      options.data_dir, cli, options.tls.enabled() ? "https" : "http",
      options.http_address.ToString());
  if (options.etcd.enabled()) {
    banner += std::format("With etcd's client: etcdctl --endpoints {} put greeting hello\n",
                          ShellWord(options.etcd.url()));
  }
  return banner;
}

}  // namespace quorate::server
