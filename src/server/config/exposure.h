// The rule that keeps a node closed to other machines unless its operator sets --insecure.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "client/common/address.h"
#include "client/common/validation.h"
#include "src/server/net/transport_security.h"

namespace quorate::storage {
struct AccessPolicy;
}

namespace quorate::server {

class Logger;
struct ServerOptions;

// A port is closed if it is on loopback, demands a client certificate, or has TLS while access
// control is on. So is an HTTP port without --http-api, which gives other machines no data.
// In all methods, `access` is null if access control was never configured.
class Exposure {
 public:
  using Port = TransportSecurity::Port;
  // Whether other machines can connect to a port that listens on this address.
  using IsReachable = std::function<bool(Port, const HostPort&)>;

  Exposure() = default;
  Exposure(const ServerOptions& options, const IsReachable& is_reachable);

  // The exposure that this node would have after a restart with `options`. An address that is not
  // bound now is judged by its text.
  Exposure After(const ServerOptions& options) const;

  // Fails if a port is open whatever the data says, unless --insecure is set.
  Validation<> Validate() const;
  // True if the port must deny callers without a certificate while access control is off.
  bool ReliesOnAccessControl(Port port) const;
  // True if anyone who reaches the ports may read and write all keys.
  bool IsOpenToAll(const storage::AccessPolicy* access) const;
  // Warns of the ports that are open, or that wait for access control.
  void LogWarning(const storage::AccessPolicy* access, const Logger& log) const;

 private:
  enum class State : std::uint8_t { kClosed, kNeedsAccessControl, kOpen };
  struct Entry {
    Port port;
    const char* flag;
    HostPort address;
    bool reachable = false;
    State state = State::kClosed;
  };

  static State StateIfReachable(Port port, const ServerOptions& options);
  bool Has(Port port, State state) const;
  // The flags and addresses of the ports in this state. Empty if there is none.
  std::string Describe(State state) const;
  std::string Advice() const;

  std::vector<Entry> ports_;
  bool insecure_ = false;
  bool mixed_ = false;         // --tls mixed
  bool own_etcd_tls_ = false;  // --etcd-tls-certificate
};

}  // namespace quorate::server
