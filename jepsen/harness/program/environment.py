"""The program's variables: those of `quorate test` (tools/app_test/program.cc), its history file and its certificates."""

import os
from collections.abc import Iterable
from pathlib import Path

from cluster import Cluster
from harness.program.command import search_path

# These would make a client address another cluster, or use its credentials.
FOREIGN_SETTINGS = (
    *("QUORATE_TLS_", "QUORATE_USER=", "QUORATE_SECRET", "QUORATE_CLUSTER_ID=", "QUORATE_NODE=", "QUORATE_ROUTE="),
    *("QUORATE_CONFIG=", "QUORATE_FAULT_SEED=", "ETCDCTL_CACERT=", "ETCDCTL_CERT=", "ETCDCTL_KEY="),
    *("ETCDCTL_USER=", "ETCDCTL_PASSWORD=", "ETCDCTL_DISCOVERY_SRV="),
)
ETCD_NAMES = {
    "ETCDCTL_CACERT": "QUORATE_TLS_AUTHORITY",
    "ETCDCTL_CERT": "QUORATE_TLS_CERTIFICATE",
    "ETCDCTL_KEY": "QUORATE_TLS_KEY",
}


def variables(cluster: Cluster, relays: dict[str, str], history: Path) -> dict[str, str]:
    """`relays` has the address that the program uses for each address of a node."""
    inherited = {name: value for name, value in os.environ.items() if not f"{name}=".startswith(FOREIGN_SETTINGS)}
    own = {
        **_addresses(cluster, relays),
        **cluster.environment,
        **{name: cluster.environment[native] for name, native in ETCD_NAMES.items()},
        **dict.fromkeys(("no_proxy", "NO_PROXY"), _without_proxy(cluster)),
        "QUORATE_HISTORY": str(history),
        "PATH": search_path(),
        "PYTHONUNBUFFERED": "1",  # The report shows each line at the time of its arrival.
    }
    return inherited | {name: value for name, value in own.items() if value}


def _addresses(cluster: Cluster, relays: dict[str, str]) -> dict[str, str]:
    def listed(addresses: Iterable[str]) -> str:
        return ",".join(relays[address] for address in addresses)

    http = listed(node.http_endpoint for node in cluster)
    return {
        "QUORATE_ENDPOINTS": listed(node.endpoint for node in cluster),
        "QUORATE_HTTP": http.partition(",")[0],
        "QUORATE_HTTP_ENDPOINTS": http,
        "ETCDCTL_ENDPOINTS": listed(node.etcd_endpoint for node in cluster),
        "QUORATE_ROUTE": ",".join(f"{node.endpoint}={relays[node.endpoint]}" for node in cluster.all_nodes),
    }


def _without_proxy(cluster: Cluster) -> str:
    given = os.environ.get("no_proxy") or os.environ.get("NO_PROXY")
    hosts = dict.fromkeys([given, "127.0.0.1", *(node.host for node in cluster.all_nodes)])
    return "*" if given == "*" else ",".join(filter(None, hosts))
