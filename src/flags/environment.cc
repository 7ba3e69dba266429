#include "src/flags/environment.h"

#include <algorithm>
#include <cstdlib>

#include "src/flags/configuration.h"

namespace quorate {
namespace {

constexpr std::string_view kPrefix = "QUORATE";

const std::vector<std::string>& KnownVariables() {
  static const std::vector<std::string> names = {
      // quorate
      "QUORATE_CLUSTER_ID", "QUORATE_CONFIG", "QUORATE_DEADLINE", "QUORATE_ENDPOINTS",
      "QUORATE_JSON", "QUORATE_NODE", "QUORATE_ON_UNMET", "QUORATE_READ", "QUORATE_VERBOSE",
      "QUORATE_TLS_AUTHORITY", "QUORATE_TLS_CA", "QUORATE_TLS_CERTIFICATE", "QUORATE_TLS_KEY",
      "QUORATE_TLS_NAME", "QUORATE_SECRET", "QUORATE_SECRET_FILE", "QUORATE_USER", "QUORATE_ROUTE",
      // quorated
      "QUORATED_CONFIG", "QUORATE_ADVERTISE_CLIENT_ADDR", "QUORATE_BOOTSTRAP",
      "QUORATE_CACHE_BYTES", "QUORATE_CLIENT_ADDR", "QUORATE_CLUSTER", "QUORATE_CLUSTER_NAME",
      "QUORATE_DATA_DIR", "QUORATE_DEV", "QUORATE_ELECTION_TIMEOUT", "QUORATE_HAND_OVER_WHEN_SLOW",
      "QUORATE_HEARTBEAT", "QUORATE_HOLD_FEATURE_VERSION", "QUORATE_HTTP_ADDR", "QUORATE_HTTP_API",
      "QUORATE_ID", "QUORATE_INSECURE", "QUORATE_JOIN", "QUORATE_LEASE_READS", "QUORATE_LOG_FILE",
      "QUORATE_LOG_FORMAT", "QUORATE_LOG_LEVEL", "QUORATE_LOG_MAX", "QUORATE_LOG_RETAIN",
      "QUORATE_MAX_CLIENT_BYTES", "QUORATE_MAX_CONNECTIONS", "QUORATE_MAX_DATABASE_BYTES",
      "QUORATE_MAX_IN_FLIGHT_BYTES", "QUORATE_MEMORY", "QUORATE_MEMTABLE_BYTES",
      "QUORATE_MIN_FREE_BYTES", "QUORATE_OTLP_ENDPOINT", "QUORATE_PEER_ADDR", "QUORATE_PEER_ROUTE",
      "QUORATE_RECOVER_ALONE", "QUORATE_RESTORE", "QUORATE_SEGMENT_BYTES", "QUORATE_SLOW_REQUEST",
      "QUORATE_SNAPSHOT_RATE", "QUORATE_TRACE_SAMPLE", "QUORATED_TLS", "QUORATED_TLS_AUTHORITY",
      "QUORATED_TLS_CA", "QUORATED_TLS_CERTIFICATE", "QUORATED_TLS_CLIENTS", "QUORATED_TLS_KEY",
      "QUORATE_VERIFY_INTERVAL", "QUORATE_VERIFY_RATE", "QUORATE_WATCH_BYTES",
      "QUORATE_HTTP_ALLOWED_HOSTS", "QUORATE_MAX_HTTP_STREAMS", "QUORATE_LEADER_PRIORITY",
      "QUORATE_ZONE", "QUORATE_HTTP_API_ROUTE", "QUORATE_ETCD_ADDR", "QUORATE_ADVERTISE_ETCD_ADDR",
      "QUORATE_ETCD_SERIALIZABLE", "QUORATE_ETCD_TOKEN_TTL", "QUORATE_ETCD_MAX_TXN_OPS",
      "QUORATE_MAX_ETCD_CONNECTIONS", "QUORATE_ETCD_VERSION", "QUORATE_ETCD_TLS_AUTHORITY",
      "QUORATE_ETCD_TLS_CERTIFICATE", "QUORATE_ETCD_TLS_KEY", "QUORATE_MAX_IDEMPOTENCY_BYTES",
      "QUORATE_SHORT_REVISIONS", "QUORATE_ADVERTISE_HTTP_ADDR", "QUORATE_GATEWAY_THREADS",
      // quorate::testing and `quorate test`
      "QUORATED_BINARY", "QUORATE_FAULT_SEED", "QUORATE_HTTP", "QUORATE_HTTP_ENDPOINTS",
      // Set by the partition tests for a user's program.
      "QUORATE_HISTORY",
      // Set by `quorate lock` for its child process, or used by tests.
      "QUORATE_FENCING_TOKEN", "QUORATE_BIN", "QUORATE_HOOK", "QUORATE_HANG",
      "QUORATE_LEADER_CHANGES", "QUORATE_LONG", "QUORATE_PROPERTY_SEEDS", "QUORATE_SITUATIONS"};
  return names;
}

}  // namespace

bool IsKnownVariable(std::string_view name) {
  return std::find(KnownVariables().begin(), KnownVariables().end(), name) !=
         KnownVariables().end();
}

std::string ReadVariable(std::string_view name) {
  const char* const value = std::getenv(std::string(name).c_str());
  return value == nullptr ? "" : value;
}

std::vector<std::string> MisspeltVariables(const char* const* environment) {
  std::vector<std::string> warnings;
  std::vector<std::string> suffixes;  // The common prefix must not count as similarity.
  for (const std::string& known : KnownVariables())
    suffixes.push_back(known.substr(kPrefix.size()));
  for (; *environment != nullptr; ++environment) {
    const std::string_view variable(*environment);
    const std::string name(variable.substr(0, variable.find('=')));
    if (!name.starts_with(kPrefix) || IsKnownVariable(name)) continue;
    const std::string_view closest = ClosestMatch(name.substr(kPrefix.size()), suffixes);
    if (closest.empty()) continue;
    warnings.push_back("the variable " + name + " is not used; did you mean " +
                       std::string(kPrefix).append(closest) + "?");
  }
  return warnings;
}

}  // namespace quorate
