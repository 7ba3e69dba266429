"""The default: every directed link between two nodes goes through quorate-proxy (tools/proxy/). Needs no root."""

import json
import subprocess
import threading

from installation import REBUILD
from net import CLIENTS, OK, Network, NetworkError
from processes import BIN, DIE_WITH_PARENT, spawn

TLS_KINDS = ("cut", "slow", "reset", "narrow", "mtu", "silent")  # the others lose whole frames


def unavailable():
    return None if (BIN / "quorate-proxy").exists() else f"{BIN / 'quorate-proxy'} is not built: {REBUILD}"


class Proxy:
    """One process, and the conversation with it."""

    def __init__(self):
        self._lock = threading.Lock()
        self.process = spawn(DIE_WITH_PARENT + [str(BIN / "quorate-proxy")], stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def ask(self, do, **arguments):
        with self._lock:
            try:
                self.process.stdin.write(json.dumps({"do": do, **arguments}).encode() + b"\n")
                self.process.stdin.flush()
                line = self.process.stdout.readline()
            except (OSError, ValueError) as error:
                raise NetworkError(f"lost the connection to the proxy: {error}") from None
        if not line:
            raise NetworkError(f"the proxy exited with code {self.process.wait()}")
        answer = json.loads(line)
        if not answer["ok"]:
            raise NetworkError(answer["error"])
        return answer.get("links")

    def open(self, links, seed=0):
        """{name: target} or {name: (listen, target)}, addresses as host:port; returns {name: address}."""
        pairs = {name: what if isinstance(what, tuple) else ("127.0.0.1:0", what) for name, what in links.items()}
        return self.ask("open", seed=seed,
                        links=[{"name": name, "listen": listen, "target": target} for name, (listen, target) in pairs.items()])

    def close(self):
        if self.process.stdin and not self.process.stdin.closed:
            try:
                self.process.stdin.close()
            except OSError:
                pass
        try:
            self.process.wait(2)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self.process.stdout.close()


def name(a, b):
    return f"{a}>{b}"


def client_port_name(a, b):
    return name(a, f"client port of {b}")


class ProxyNetwork(Network):
    unavailable = staticmethod(unavailable)
    backend = "proxy"
    kinds = ("cut", "blackhole", "slow", "lossy", "reset", "narrow", "mtu", "silent")

    def __init__(self, seed=0, clients=False):
        super().__init__()
        self.seed, self.clients = seed, clients
        self.proxy = None

    def _build(self, cluster):
        self.proxy = Proxy()
        if self.clients:
            self._conditions |= {pair: OK for node in self.nodes for pair in ((CLIENTS, node), (node, CLIENTS))}
        ports = {node.id: (node.peer_port, node.client_port) for node in cluster}
        targets = {name(a, b): f"127.0.0.1:{ports[b][a == CLIENTS]}" for a, b in self._conditions if b != CLIENTS}
        addresses = self.proxy.open(targets, self.seed)
        for node in cluster:
            node.routes = {other: addresses[name(node.id, other)] for other in self.nodes if other != node.id}
            if self.clients:
                node.reached_at = addresses[name(CLIENTS, node.id)]
        if self.placement:
            self._place(cluster)

    def _place(self, cluster):
        """Starts the steady delays, and gives the clients of each region a link to every node outside it."""
        self._apply(self._conditions)
        for node in cluster:
            node.environment |= self.placement.environment(node.id)
        for region in self.placement.profile.regions:
            distant = {name(f"clients in {region}", node.id): node for node in cluster if self.placement.region_of(node.id) != region}
            addresses = self.proxy.open({link: node.endpoint for link, node in distant.items()}, self.seed) if distant else {}
            for link, node in distant.items():
                delay = direction(OK, self.placement.round_trip_ms(region, node.id) / 2)
                self.proxy.ask("set", links={link: {"forward": delay, "backward": delay}})
            self.client_routes[region] = ",".join(f"{node.endpoint}={addresses[link]}" for link, node in distant.items())

    def _steady_ms(self, a, b):
        """The one-way delay of a healthy link."""
        if not self.placement or CLIENTS in (a, b):
            return 0
        return self.placement.round_trip_ms(self.placement.region_of(a), b) / 2

    def _apply(self, changed):
        links = set()
        for a, b in changed:
            links |= {(a, b), (b, a)} - {(node, CLIENTS) for node in self.nodes}
        self.proxy.ask("set", links={name(*link): self._faults(*link) for link in links})
        for (a, b), condition in changed.items():
            if condition.kind == "silent" and b != CLIENTS:
                self.proxy.ask("silence", links=[name(a, b)], acknowledge=condition.acknowledged)

    def _faults(self, a, b):
        """Of the connections that a opens to b: they carry what a sends, and b's greeting and answers to pings (to clients: all
        that b answers)."""
        there, back = self._conditions[a, b], self._conditions[b, a]
        steady = self._steady_ms(a, b)
        faults = {"refuse": there.kind == "cut", "forward": direction(there, steady)}
        if a == CLIENTS:
            faults["refuse"] |= back.kind == "cut"
            faults["backward"] = direction(back)
        else:
            faults["backward"] = direction(back if back.kind in ("blackhole", "slow", "narrow", "mtu") else OK, steady)
            faults["forward"]["only_peer_frames"] = faults["backward"]["only_peer_frames"] = True
        return faults

    def carry_client_ports(self, cluster):
        for node in cluster:
            links = {client_port_name(node.id, other.id): other.endpoint for other in cluster if other is not node}
            addresses = self.proxy.open(links, self.seed)
            node.environment["QUORATE_HTTP_API_ROUTE"] = ",".join(f"{to}={addresses[link]}" for link, to in links.items())

    def block_client_ports(self, targets, silently=False):
        blocked = {"forward": {"flow": "stall"}, "backward": {"flow": "stall"}} if silently else {"refuse": True}
        self.proxy.ask("set", links={client_port_name(a, b): blocked if b in targets else {}
                                     for a in self.nodes for b in self.nodes if a != b})

    def hide_frames(self):
        self.kinds = TLS_KINDS

    def reset(self, a, b):
        self.proxy.ask("reset", links=[name(a, b)])

    def carried_bytes(self, a, b):
        counters = self.counters()
        return sum(counters[link][way]["bytes"] for link, way in ((name(a, b), "forward"), (name(b, a), "backward")) if link in counters)

    def counters(self):
        """What each link has seen: {"1>2": {...}}, as tools/proxy/faults.h names it."""
        return self.proxy.ask("counters")

    def stop(self):
        if self.proxy:
            self.proxy.close()


def direction(condition, steady_ms=0):
    return {"flow": "vanish" if condition.kind == "blackhole" else "pass",
            "delay_us": int((steady_ms + condition.ms) * 1000), "jitter_us": int(condition.jitter * 1000),
            "bytes_per_second": int(condition.bytes_per_second),
            **({"max_packet": condition.max_packet} if condition.max_packet else {}),
            "drop": condition.share, "duplicate": condition.duplicate, "reorder": condition.reorder}
