// The etcd release that the port reports. Kubernetes trusts progress notifications from 3.5.13 on,
// kubeadm requires a recent patch release, a client may demand the minor release before its own,
// and Patroni cannot parse a suffix.
#pragma once

#include <string>
#include <string_view>

namespace quorate::etcd_api {

inline constexpr std::string_view kEtcdVersion = "3.6.14";  // the default of --etcd-version

// Returns "3.5.0" for "3.5.30".
inline std::string ClusterVersionOf(std::string_view version) {
  return std::string(version.substr(0, version.rfind('.'))) + ".0";
}

}  // namespace quorate::etcd_api
