"""The kinds of bursts. Each prepares what it needs, starts its traffic in the background, and returns a description."""

import base64
import contextlib
from collections.abc import Callable

from harness.neighbours import gateway_requests as gateway, native_requests as native, settings, stock as own
from harness.neighbours.channels import NativeChannel
from harness.neighbours.gateway_requests import Generators, etcd, etcd_range, http
from harness.neighbours.settings import DEVICE, GUEST, LODGER, MIB
from harness.neighbours.stock import BIG, JOBS, MANY, OWN, Request, SCRATCH, SECOND, Stock
from harness.neighbours.traffic import BYTES_PER_SECOND, Traffic

GENERATORS: dict[str, Generators] = {
    "native": native.GENERATORS,
    "http": gateway.HTTP_GENERATORS,
    "etcd": gateway.etcd_generators("etcd"),
    "json": gateway.etcd_generators("json"),
}
ADMINISTRATIVE = native.ADMINISTRATIVE | gateway.ADMINISTRATIVE
LISTED_IDS = 16  # the most leases of others that one burst uses
GUESSED_SESSIONS = 1000
DELETED_KEYS = 30_000
WRONG_PASSWORDS = 10  # the limit per minute


def operation_names(port: str, access_control: bool) -> list[str]:
    return [name for name in GENERATORS[port] if access_control or name not in ADMINISTRATIVE]


class Burst:
    def __init__(self, name: str, traffic: Traffic, stock: Stock) -> None:
        self.port, _, self._kind = name.partition("-")
        self.traffic, self.stock, self.chance = traffic, stock, stock.chance

    def start(self) -> str:
        """Raises OSError if the cluster is unavailable."""
        self.traffic.find_leader()
        self._learn_ids()
        kind: Callable[[], str] = getattr(self, f"_{self._kind.replace('-', '_')}")
        return f"{kind()}, at node {self.traffic.node['id']}"

    def _learn_ids(self) -> None:
        channel = self.traffic.native()
        header, _ = channel.call(native.write("open_session", {"ttl_us": 10 * SECOND}), "WriteResult")
        if not header.error:
            self.stock.sessions = [header.mod_index]
        _, status = channel.call(native.read("status"), "NodeStatus")
        self.stock.index = status.applied
        if self.stock.access_control:
            self.stock.leases += self._list_foreign_leases(channel)[:LISTED_IDS]
            self.stock.sessions += range(1, min(status.applied, GUESSED_SESSIONS))  # A session's ID is a log index.
        self.traffic.close(channel)

    def _list_foreign_leases(self, channel: NativeChannel) -> list[int]:
        _, page = channel.call(native.read("leases"), "LeasePage")
        return [lease.id for lease in page.leases if lease.owner != GUEST]

    def _any_node(self) -> None:
        """Followers serve reads, watches and the requests of the other ports."""
        self.traffic.node = self.chance.choice((self.traffic.node, *self.traffic.nodes))

    def _requests(self, name: str) -> list[Request]:
        return list(GENERATORS[self.port][name](self.stock))

    # Every operation.

    def _operations(self) -> str:
        names = operation_names(self.port, self.stock.access_control)
        for name in self.chance.sample(names, len(names)):
            # 8 is the limit on scan pages. At that depth, the guessed sessions would take hundreds of round trips.
            self.traffic.in_order(
                self.port, self._requests(name), depth=GUESSED_SESSIONS if name.endswith("_session") else 8
            )
        return f"each form of {len(names)} operations once"

    def _flood(self) -> str:
        names = self.chance.sample(operation_names(self.port, self.stock.access_control), 3)
        connections, depth = self.chance.choice(((1, 1000), (4, 100), (32, 8)))
        for name in names:
            # Without users, the cluster cannot keep some of its sessions for others.
            limited = name == "open_session" and not self.stock.access_control
            self.traffic.flood(
                self.port,
                self._requests(name),
                connections,
                self.stock.scaled(depth),
                most=own.SESSIONS // 2 if limited else 1 << 60,
                share=len(names),
            )
        return f"{', '.join(names)}, each on {connections} connections"

    def _scrapes(self) -> str:
        scrape, connections = http("GET /metrics", "/metrics"), self.stock.scaled(200)
        self.traffic.park(self.port, [[scrape] * 100] * connections)
        self.traffic.flood(self.port, [scrape], connections, 1)
        return f"{connections} connections repeat scrapes, and as many never read theirs"

    # Commands whose size does not reveal their work.

    def _overruns(self) -> str:
        deleted = [f"{JOBS}{number:06}" for number in range(self.stock.scaled(DELETED_KEYS))]
        self.traffic.in_order("native", native.fill(deleted, b""))
        self.traffic.in_order("native", [native.range_write([{"delete": {"range": own.bounds(JOBS)}}])])
        connections, depth = self.chance.choice(((1, 600), (4, 150), (32, 20)))
        cheap, *kinds = self._native_overruns() if self.port == "native" else self._etcd_overruns()
        for requests in kinds:
            self.traffic.flood(self.port, cheap + requests, connections, self.stock.scaled(depth), share=len(kinds))
        return f"short commands on large values, long ranges and {len(deleted)} deleted keys, each on {connections} connections"

    def _mixed_costs(self) -> str:
        connections, depth = self.chance.choice(((1, 600), (4, 150)))
        cheap = [native.write("increment", {"key": f"{SCRATCH}counter", "by": 1})] * self.chance.choice((9, 49))
        requests = [
            request
            for key in self.stock.big_keys(own.BIG_KEYS)
            for request in (*cheap, native.write("append", {"key": key, "value": b""}))
        ]
        self.traffic.flood(self.port, requests, connections, self.stock.scaled(depth))
        return f"an append to a large value after every {len(cheap)} increments, on {connections} connections"

    def _native_overruns(self) -> list[list[Request]]:
        """Returns cheap commands, and those on large values, on a long range and on deleted keys."""
        return [
            [native.write("put", {"key": f"{SCRATCH}cheap"})],
            [native.write("cas", {"key": key, "expected_value": b"x"}) for key in self.stock.big_keys(own.BIG_KEYS)],
            [native.range_write([{"read": {"range": own.bounds(MANY), "count_only": True}}])],
            [
                native.range_write([], [{"range": own.bounds(JOBS), "count": 0}]),
                native.write("delete_range", {**own.bounds(JOBS), "max_keys": 1}),
            ],
        ]

    def _etcd_overruns(self) -> list[list[Request]]:
        put = {"key": gateway.etcd_key(f"{SCRATCH}cheap")}

        def put_if(**comparison: object) -> Request:
            return etcd(self.port, "Txn", {"compare": [comparison], "success": [{"request_put": put}]})

        return [
            [etcd(self.port, "Put", put)],
            [
                put_if(key=gateway.etcd_key(key), target="VALUE", value=b"x")
                for key in self.stock.big_keys(own.BIG_KEYS)
            ],
            [put_if(**etcd_range(MANY), target="VERSION", result="GREATER", version=0)],
            [put_if(**etcd_range(JOBS), target="VERSION", version=0), etcd(self.port, "DeleteRange", etcd_range(JOBS))],
        ]

    # Cached results.

    def _reported_results(self) -> str:
        """Large results borrow the most space. Small ones, which still have their own rows, allow the most reports."""
        large, small = self.stock.big_keys(own.RECEIVED_RESULTS), [f"{SCRATCH}result"] * own.RECEIVED_RESULTS
        self.traffic.in_order("native", [native.write("put", {"key": small[0], "value": self.stock.value(100)})])

        def work(keys: list[str]) -> None:
            with contextlib.suppress(OSError):
                channel = self.traffic.native()
                channel.socket.bytes_per_second = BYTES_PER_SECOND
                while self.traffic.pause(0.05):
                    self._cache_and_report(channel, keys)

        for keys in large, small, small, small:
            self.traffic.spawn(work, keys)
        return f"sessions cache {len(large)} large or {len(small)} small results, and report them at once"

    def _cache_and_report(self, channel: NativeChannel, keys: list[str]) -> None:
        header, _ = channel.call(native.write("open_session", {"ttl_us": 10 * SECOND}), "WriteResult")
        session = header.mod_index or own.NO_SESSION
        seqs = range(len(keys), 0, -1)  # The oldest write comes last, and so bypasses the limits of a full session.
        self.traffic.exchange(
            channel,
            [
                native.write(
                    "transaction",
                    {"then": [{"get": key}]},
                    session={"id": session, "seq": seq, "reports_received": True},
                )
                for seq, key in zip(seqs, keys)
            ],
        )
        self.traffic.exchange(channel, [native.write("keep_session", {"id": session, "received": seqs})])

    # Clients that do not read.

    def _large_read(self) -> list[Request]:
        """What one connection sends to be owed a large reply."""
        if self.port == "native":
            return [native.read("get", key, freshness={}) for key in self.stock.big_keys(own.BIG_KEYS)]
        if self.port == "http":
            return [http("GET /v1/keys", f"/v1/keys?prefix={BIG}")]
        methods = ("Range", "RangeStream") if self.port == "etcd" else ("Range",)
        return [etcd(self.port, method, etcd_range(BIG)) for method in methods]

    def _slow_readers(self) -> str:
        self._any_node()
        connections, rate = self.chance.choice((4, 8, 24)), self.chance.choice((250_000, 1_000_000))
        requests = self._large_read()
        self.traffic.flood(self.port, requests, connections, len(requests), read_rate=rate)
        self.traffic.await_replies(connections)
        return f"{connections} connections read {self.stock.scaled(own.BIG_KEYS)} MB each at {rate // 1000} kB/s"

    def _stalled_readers(self) -> str:
        self._any_node()
        connections = self.stock.scaled(self.chance.choice((8, 64, 200)))
        self.traffic.park(self.port, [self._large_read()] * connections)
        return f"{connections} connections are owed {self.stock.scaled(own.BIG_KEYS)} MB each"

    def _partial_requests(self) -> str:
        self._any_node()
        key, value = f"{SCRATCH}a", self.stock.value()
        if self.port == "native":
            request = native.write("put", {"key": key, "value": value})
        elif self.port == "http":
            request = http("PUT /v1/keys/{key}", f"/v1/keys/{key}", value)
        else:
            request = etcd(self.port, "Put", {"key": gateway.etcd_key(key), "value": value})
        total = self.stock.scaled(400)
        each = self.chance.choice((1, 20)) if self.port == "etcd" else 1
        self.traffic.park(self.port, [[request] * each] * max(1, total // each), complete=False)
        return f"{total} requests of {len(request.data) // MIB} MiB without their last byte"

    # Watches.

    def _watches(self, prefixes: list[str], after: int, previous: bool) -> list[Request]:
        """What one connection sends. HTTP has one watch per connection."""
        if self.port == "native":
            return [native.watch(prefix, own.end_of(prefix), after) for prefix in prefixes]
        if self.port == "http":
            return [
                http("GET /v1/watch", f"/v1/watch?prefix={prefixes[0]}&from={after}{'&return-previous' * previous}")
            ]
        return [
            etcd(
                self.port,
                "Watch",
                *(
                    {"create_request": {**etcd_range(prefix), "start_revision": after + 1, "prev_kv": previous}}
                    for prefix in prefixes
                ),
            )
        ]

    def _idle_watches(self) -> str:
        shapes = {
            "native": ((1, 40_000), (40, 1000)),
            "etcd": ((1, 20_000), (20, 1000)),
            "http": ((1000, 1),),
            "json": ((200, 90),),
        }
        connections, each = self.chance.choice(shapes[self.port])
        distinct = min(each, 1000)
        requests = self._watches([own.long_key(OWN, number) for number in range(distinct)], self.stock.index, False)
        repeats = self.stock.scaled(each // distinct)
        connections = self.stock.scaled(connections)
        self.traffic.park(self.port, [requests * repeats] * connections)
        return f"{connections} connections with {distinct * repeats} idle watches of the longest keys each"

    def _lagging_watches(self) -> str:
        keys, size = self.chance.choice(((50_000, 1000), (5000, 10_000)))
        keys = self.stock.scaled(keys)
        self.traffic.in_order(
            "native", native.fill([f"{JOBS}{number:06}" for number in range(keys)], self.stock.value(size))
        )
        header, _ = self.traffic.native().call(
            native.range_write([{"delete": {"range": own.bounds(JOBS)}}]), "WriteResult"
        )
        self._any_node()
        connections, previous = self.chance.choice((16, 48)), self.chance.random() < 0.3
        after = header.mod_index - 1 if header.mod_index else self.stock.index
        requests = self._watches([JOBS] * (32 if self.port == "native" else 1), after, previous)
        self.traffic.park(self.port, [requests] * connections)
        return f"{connections} connections watch one delete of {keys} values of {size} bytes, and do not read"

    # IDs of leases.

    def _predicted_ids(self) -> str:
        """Takes the IDs that follow one which the cluster chose, up to the user's limit, and then lets the cluster choose."""
        count, automatic = self.stock.scaled(own.USER_LEASES), native.write("grant_lease", {"ttl_us": SECOND})
        _, result = self.traffic.native().call(automatic, "WriteResult")
        first = (result.lease or 1 << 62) + count  # Each of the grants advances the log by one.
        self.traffic.in_order(
            "native",
            (native.write("grant_lease", {"id": first + number, "ttl_us": 20 * SECOND}) for number in range(count)),
        )
        self.traffic.flood("native", [automatic], 1, 500)
        return f"{count} leases with the next IDs, and then grants without an ID"

    def _lease_churn(self) -> str:
        """The second user's lease has many keys that go away. The first user then sends every request that takes its ID."""
        prefix, count = f"{LODGER}/{self.stock.index}/", self.stock.scaled(95_000)
        _, result = self.traffic.native(LODGER).call(
            native.write("grant_lease", {"ttl_us": 20 * SECOND}), "WriteResult"
        )
        lease = result.lease or own.SPARE_LEASE
        keys = [f"{prefix}{number:06}" for number in range(count)]
        removal, removals = self.chance.choice(
            (
                (
                    "range deletes",
                    [native.write("delete_range", {**own.bounds(prefix), "max_keys": 1000})] * (count // 1000 + 1),
                ),
                ("plain puts", (native.write("put", {"key": key}) for key in keys)),
            )
        )
        self.traffic.in_order("native", native.fill([*keys, f"{LODGER}/stays/{lease}"], b"", lease), LODGER, depth=2)
        self.traffic.in_order("native", removals, LODGER, depth=2000 if removal == "plain puts" else 2)
        for request in native.lease_requests(lease)[0 if self.stock.access_control else 2 :]:
            self.traffic.flood("native", [request], 1, 100, share=5)
        return f"every lease request for a lease that lost {count} keys through {removal}"

    def _listed_ids(self) -> str:
        def work() -> None:
            seen: set[int] = set()
            with contextlib.suppress(OSError):
                channel = self.traffic.native()
                while self.traffic.pause(0.05):
                    listed = self._list_foreign_leases(channel) if self.stock.access_control else []
                    _, own_lease = channel.call(native.write("grant_lease", {"ttl_us": SECOND}), "WriteResult")
                    # The cluster's recent choices may be just below this one, even if they cannot be listed.
                    guessed = range(own_lease.lease - 32, own_lease.lease) if self.stock.access_control else ()
                    for lease in {*listed, *guessed, own_lease.lease} - seen if own_lease.lease else listed:
                        seen.add(lease)
                        requests = native.lease_requests(lease)
                        if lease not in listed or self.chance.random() < 0.5:
                            requests = [request for request in requests if request.name != "grant_lease"]
                        self.traffic.exchange(channel, requests[self.chance.choice((0, 0, 1)) :])

        self.traffic.spawn(work)
        return "every lease request for each new lease"

    # Passwords.

    def _old_password(self) -> str:
        """Like an outdated instance of each application, at the same address as the current one."""

        def work(user: str) -> None:
            while self.traffic.pause(0.05):
                with contextlib.suppress(OSError):
                    self._log_in(user, settings.password(user, old=True))

        for user in (settings.SHOP, settings.SENSOR, GUEST):
            for _ in range(self.stock.scaled(WRONG_PASSWORDS)):
                self._log_in(user, settings.password(user, old=True))
            self.traffic.spawn(work, user)
        return "logins with the old password of each user"

    def _log_in(self, user: str, password: str) -> None:
        if self.port == "native":
            channel = self.traffic.native(DEVICE, user, password)
            self.traffic.count("hello", channel.hello.error.code if channel.hello.error else "OK")
            self.traffic.close(channel)
        elif self.port == "http":
            header = f"Authorization: Basic {base64.b64encode(f'{user}:{password}'.encode()).decode()}\r\n"
            self.traffic.in_order("http", [http("GET /v1/history", "/v1/history", header=header)], DEVICE)
        else:
            self.traffic.in_order(
                self.port, [etcd(self.port, "Authenticate", {"name": user, "password": password})], DEVICE
            )
