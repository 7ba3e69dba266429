"""Places the clients at several sites, so that a fault can cut off some of them while the others continue.

A site reaches each node through a relay of its own, in front of any kind of network. Faults of CLIENTS therefore hit all
sites. The harness's own commands are at no site.
"""

from collections.abc import Iterable
from typing import Any

from net.proxy import Proxy

Address = tuple[str, int]
State = dict[str, Any]  # of a link of quorate-proxy

OPEN: State = {}
CUT: State = {"refuse": True}
# Stalled data arrives after the fault, as with TCP's retransmissions.
REPLIES_STALLED: State = {"backward": {"flow": "stall"}}
STALLED: State = {"forward": {"flow": "stall"}, **REPLIES_STALLED}


class Sites:
    """There are two sites, or one for each region of a profile."""

    def __init__(self, cluster: Any) -> None:
        """The nodes must have their ports already."""
        self._proxy = Proxy()
        cluster.at_stop.append(self._proxy.close)
        self._endpoints = {
            node.id: [node.endpoint, node.http_endpoint, *([node.etcd_endpoint] if node.etcd_port else [])]
            for node in cluster.all_nodes
        }
        regions = cluster.network.client_routes or {"A": "", "B": ""}
        self._relays = {site: self._open(site, routes) for site, routes in regions.items()}
        self.names: list[str] = list(regions)

    def routes(self) -> dict[str, str]:
        """Returns the address map of each site, as for quorate --route."""
        return {site: ",".join(map("=".join, relays.items())) for site, relays in self._relays.items()}

    def address_from(self, client: int, address: Address) -> Address:
        """Clients take the sites in turn."""
        host, port = self._relays[self.names[client % len(self.names)]][f"{address[0]}:{address[1]}"].split(":")
        return host, int(port)

    def set(self, site: str, nodes: Iterable[int], state: State) -> None:
        self._proxy.ask("set", links=dict.fromkeys(self._links(site, nodes), state))

    def reset(self, site: str, node: int) -> None:
        self._proxy.ask("reset", links=self._links(site, [node]))

    def heal(self) -> None:
        for site in self.names:
            self.set(site, self._endpoints, OPEN)

    def _open(self, site: str, routes: str) -> dict[str, str]:
        delayed = dict(route.split("=") for route in routes.split(",") if route)
        targets = [endpoint for endpoints in self._endpoints.values() for endpoint in endpoints]
        relays = self._proxy.open({f"{site}>{target}": delayed.get(target, target) for target in targets})
        return {target: relays[f"{site}>{target}"] for target in targets}

    def _links(self, site: str, nodes: Iterable[int]) -> list[str]:
        return [f"{site}>{endpoint}" for node in nodes for endpoint in self._endpoints[node]]


def place_clients(cluster: Any) -> None:
    cluster.network.sites = Sites(cluster)
    cluster.network.client_routes = cluster.network.sites.routes()
