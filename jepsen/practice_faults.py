"""The faults of ./run practice, and the findings with which `quorate doctor` must report them."""

import contextlib
import dataclasses
import os
import shlex
import signal
import subprocess
import threading
import time
from typing import Callable, Iterator, Sequence

import nemesis
import wire
from cluster import BIN, Cluster, ClusterError, Node, free_ports, tls_environment
from nemesis.clocks import offset
from processes import DIE_WITH_PARENT, spawn

NEW_MEMBER = 4
TENANTS = ("shop", "reports")  # the users of a fault with `has_users`, each with its name as its prefix


@dataclasses.dataclass(frozen=True)
class Fault:
    description: str
    # Takes the cluster, its leader and a follower. Returns the ids of the nodes that a finding may name.
    inject: Callable[[Cluster, Node, Node], set[int]]
    findings: tuple[str, ...]  # any one of these names the fault. Incidents are in lower case.
    also: tuple[str, ...] = ()  # other findings that are true of these nodes
    traits: str = ""  # words that practice_score.CONFLICTS refers to
    needs: str = ""  # a nemesis that must be prepared
    has_users: bool = False  # the cluster needs TLS and access control


def start_process(cluster: Cluster, command: list[str], user: str = "") -> subprocess.Popen[bytes]:
    """Starts a command, as `user` or as the default client. Its process group is killed when the cluster stops."""
    credentials = tls_environment(cluster.directory / "certs", user) if user else cluster.environment
    process = spawn(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env={**os.environ, **credentials})

    def end() -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.kill()  # in a simulation, it has no group of its own
        process.wait()

    cluster.at_stop.append(end)
    return process


def start_cli(cluster: Cluster, *arguments: str) -> subprocess.Popen[bytes]:
    """Starts `quorate` against the cluster."""
    return start_process(
        cluster, [*DIE_WITH_PARENT, str(BIN / "quorate"), "--endpoints", cluster.endpoints(), *arguments]
    )


def repeat(cluster: Cluster, interval: float, action: Callable[[], None]) -> None:
    """Runs `action` now and after every interval, until the cluster stops."""
    stopped = threading.Event()

    def loop() -> None:
        action()
        while not stopped.wait(interval):
            action()

    thread = threading.Thread(target=loop, daemon=True)
    thread.start()
    cluster.at_stop += [thread.join, stopped.set]


def crash(node: Node) -> None:
    node.kill()
    time.sleep(1.2)
    node.start()


def all_ids(cluster: Cluster) -> set[int]:
    return {node.id for node in cluster}


def slow_disk(_: Cluster, leader: Node, __: Node) -> set[int]:
    getattr(leader, "hook").slow_syncs(0.06)  # of nemesis.prepare()
    return {leader.id}


def slow_link(cluster: Cluster, leader: Node, follower: Node) -> set[int]:
    for one, other in ((leader, follower), (follower, leader)):
        cluster.network.slow(one.id, other.id, 30)
    return {leader.id, follower.id}


def one_way_link(cluster: Cluster, leader: Node, follower: Node) -> set[int]:
    cluster.network.blackhole(leader.id, follower.id)
    return {leader.id, follower.id}


def lossy_link(cluster: Cluster, leader: Node, follower: Node) -> set[int]:
    cluster.network.lossy(leader.id, follower.id, 0.2)
    return {leader.id, follower.id}


def cut_link(cluster: Cluster, leader: Node, follower: Node) -> set[int]:
    cluster.network.partition([leader.id], [follower.id])
    return {leader.id, follower.id}


def isolated_node(cluster: Cluster, _: Node, follower: Node) -> set[int]:
    cluster.network.partition([follower.id], all_ids(cluster) - {follower.id})
    return {follower.id}


def isolated_leader(cluster: Cluster, leader: Node, follower: Node) -> set[int]:
    return isolated_node(cluster, follower, leader)


def hot_client(cluster: Cluster, _: Node, __: Node) -> set[int]:
    start_cli(cluster, "bench", "--workload", "incr", "--keys", "1", "--clients", "128", "--duration", "1h")
    return set()


def huge_scan(cluster: Cluster, _: Node, __: Node) -> set[int]:
    start_cli(cluster, "bench", "--keys", "50000", "--value-size", "1KiB", "--preload", "--duration", "1ms").wait()
    scan = f"while :; do {BIN / 'quorate'} --endpoints {cluster.endpoints()} --deadline 1m scan; done"
    start_process(cluster, DIE_WITH_PARENT + ["sh", "-c", scan])
    return set()


def large_values(cluster: Cluster, _: Node, __: Node) -> set[int]:
    start_cli(
        cluster,
        "bench",
        "--workload",
        "put",
        "--keys",
        "100",
        "--value-size",
        "1MiB",
        "--clients",
        "4",
        "--duration",
        "1h",
    )
    return set()


def repeat_commands(cluster: Cluster, user: str, commands: str) -> None:
    """Runs shell commands as the user until the cluster stops. They call the CLI as `quorate`."""
    cli = shlex.join([str(BIN / "quorate"), "--endpoints", cluster.endpoints()])
    script = f'quorate() {{ {cli} "$@"; }}; while :; do {commands}; done'
    start_process(cluster, [*DIE_WITH_PARENT, "sh", "-c", script], user)


def user_timeouts(cluster: Cluster, _: Node, __: Node) -> set[int]:
    """Another user keeps replacing a large range. Every write waits for its delete, but only shop's deadline is short."""
    rows = cluster.directory / "report.tsv"
    rows.write_text("".join(f"reports/{number:05}/{'row' * 30}\t1\n" for number in range(95_000)), encoding="ascii")
    cluster.enable_history("reports/", retention="1m")
    delete = "printf 'then\\ndel --prefix reports/\\n' | quorate --deadline 1m txn -"
    replace = f"quorate import {shlex.quote(str(rows))}; {delete}"
    repeat_commands(cluster, "reports", f"{replace}; sleep 3")
    repeat_commands(cluster, "shop", "quorate --deadline 120ms put shop/cart 1; sleep 0.05")
    return set()


def contention(cluster: Cluster, _: Node, __: Node) -> set[int]:
    """In each round, 32 writers have read the same revision, and only one of them can replace it."""

    def compete() -> None:
        leader = cluster.leader_id()
        if not leader:
            return
        with contextlib.suppress(wire.NotSent, wire.Lost), wire.Connection(cluster[leader].address) as connection:
            command = wire.compare_command(b"stock/apples", b"1", connection.get(b"stock/apples").mod_index)
            connection.call_many([(wire.WRITE, b"", command)] * 32)

    repeat(cluster, 0.05, compete)
    return set()


def paused_node(_: Cluster, __: Node, follower: Node) -> set[int]:
    follower.pause()
    return {follower.id}


def short_pauses(cluster: Cluster, _: Node, follower: Node) -> set[int]:
    def pause() -> None:
        follower.pause()
        time.sleep(0.3)
        follower.resume()

    repeat(cluster, 2, pause)
    return {follower.id}


def paused_leader(cluster: Cluster, leader: Node, follower: Node) -> set[int]:
    return short_pauses(cluster, follower, leader)


def killed_node(_: Cluster, __: Node, follower: Node) -> set[int]:
    follower.kill()
    return {follower.id}


def crash_loop(cluster: Cluster, _: Node, follower: Node) -> set[int]:
    repeat(cluster, 3.8, lambda: crash(follower))
    return {follower.id}


def leader_crashes(cluster: Cluster, _: Node, __: Node) -> set[int]:
    def crash_leader() -> None:
        if leader := cluster.leader_id():
            crash(cluster[leader])

    repeat(cluster, 3.8, crash_leader)
    return all_ids(cluster)


def leader_changes(cluster: Cluster, _: Node, __: Node) -> set[int]:
    def move() -> None:
        cluster.quorate("leader", "move")

    repeat(cluster, 4, move)
    return set()


def rolling_restart(cluster: Cluster, _: Node, __: Node) -> set[int]:
    for node in cluster:
        node.terminate()
        node.start()
        cluster.wait_ready()
    return all_ids(cluster)


def paused_majority(cluster: Cluster, leader: Node, follower: Node) -> set[int]:
    leader.pause()
    follower.pause()
    time.sleep(6)
    leader.resume()
    follower.resume()
    cluster.wait_ready()
    return {leader.id, follower.id}


def power_failure(cluster: Cluster, _: Node, __: Node) -> set[int]:
    for node in cluster:
        node.kill()
    time.sleep(4)
    for node in cluster:
        node.start()
    cluster.wait_ready()
    return all_ids(cluster)


def frozen(cluster: Cluster, _: Node, __: Node) -> set[int]:
    code, _out, error = cluster.quorate("freeze", "on")
    if code != 0:
        raise ClusterError(f"`quorate freeze on` failed: {error.decode()}")
    return set()


def never_started(cluster: Cluster, leader: Node, _: Node) -> set[int]:
    adding = start_cli(cluster, "member", "add", f"{NEW_MEMBER}=127.0.0.1:{free_ports(1)[0]}")
    while adding.poll() is None and NEW_MEMBER not in [peer["id"] for peer in leader.says("peers") or []]:
        time.sleep(0.1)
    adding.kill()
    return {NEW_MEMBER}


def wrong_clock(_: Cluster, __: Node, follower: Node) -> set[int]:
    offset(follower).write_text("+3\n", encoding="ascii")
    return {follower.id}


# A pair is injected in this order, so the faults that need a working cluster come first.
FAULTS = {
    "rolling-restart": Fault("all nodes were restarted cleanly, one at a time", rolling_restart, ("restart",)),
    "power-failure": Fault("all nodes were killed, and started 4 s later", power_failure, ("outage",)),
    "paused-majority": Fault("two nodes were paused for 6 s", paused_majority, ("outage",), ("STOOD STILL",)),
    "never-started": Fault("a member was added and never started", never_started, ("NEVER STARTED",)),
    # The client that first writes the keys to scan is a heavy load too.
    "huge-scan": Fault(
        "a client scans all keys repeatedly", huge_scan, ("HUGE SCAN",), ("LARGE VALUES", "HOT CLIENT"), "load"
    ),
    "user-timeouts": Fault(
        "some writes of the user shop time out, and nobody else has errors",
        user_timeouts,
        ("DELAYS OTHERS",),
        ("LARGE VALUES", "HOT CLIENT"),
        "load writes tls",
        has_users=True,
    ),
    "frozen": Fault("the cluster is frozen", frozen, ("FROZEN",), traits="frozen"),
    "hot-client": Fault(
        "a client increments one key at full speed", hot_client, ("HOT CLIENT", "HOT KEY"), traits="load writes"
    ),
    "contention": Fault(
        "many writers read and replace one key", contention, ("CONTENTION",), ("HOT CLIENT", "HOT KEY"), "load writes"
    ),
    "large-values": Fault("a client writes 1 MB values", large_values, ("LARGE VALUES",), traits="load writes"),
    "slow-disk": Fault(
        "each fsync on the leader takes 60 ms longer",
        slow_disk,
        ("SLOW DISK",),
        traits="writes disk",
        needs="slow-syncs",
    ),
    "wrong-clock": Fault("a follower's wall clock is 3 s ahead", wrong_clock, ("CLOCK",), needs="clock-jump"),
    "slow-link": Fault(
        "30 ms of latency each way between the leader and a follower", slow_link, ("SLOW LINK",), traits="link"
    ),
    "lossy-link": Fault(
        "20% of the leader's messages to a follower are lost", lossy_link, ("LOSSY LINK",), traits="link"
    ),
    "one-way-link": Fault(
        "all of the leader's messages to a follower are lost", one_way_link, ("ONE-WAY",), traits="link cut"
    ),
    "cut-link": Fault("the leader and a follower cannot reach each other", cut_link, ("NO LINK",), traits="link cut"),
    "isolated-node": Fault("a follower can reach no other node", isolated_node, ("ISOLATED",), traits="cut isolated"),
    "isolated-leader": Fault(
        "the leader can reach no other node", isolated_leader, ("ISOLATED",), traits="cut isolated leader"
    ),
    "short-pauses": Fault("a follower is paused for 300 ms every 2 s", short_pauses, ("STOOD STILL",), traits="pauses"),
    "paused-leader": Fault(
        "the leader is paused for 300 ms every 2 s", paused_leader, ("STOOD STILL",), traits="pauses"
    ),
    "paused-node": Fault("a follower is paused (SIGSTOP)", paused_node, ("SILENT",), traits="down"),
    "killed-node": Fault("a follower is killed", killed_node, ("DOWN",), traits="down"),
    "crash-loop": Fault("a follower is killed every 5 s", crash_loop, ("CRASH LOOP",), ("DOWN",), "crashes"),
    "leader-crashes": Fault(
        "the current leader is killed every 5 s", leader_crashes, ("CRASH LOOP",), ("DOWN",), "crashes roams"
    ),
    "leader-changes": Fault("leadership moves every 4 s", leader_changes, ("UNREST",), traits="elections"),
}


def add_users(cluster: Cluster) -> None:
    """Afterwards, Cluster.quorate() runs as an administrator."""
    for user in TENANTS:
        cluster.administer("role", "set", user, "--grant", f"read,write:{user}/")
        cluster.administer("user", "set", user, "--roles", user)
    cluster.restrict()
    cluster.environment = cluster.operator


@contextlib.contextmanager
def loaded_cluster(faults: Sequence[Fault], rate: int) -> Iterator[Cluster]:
    """A running cluster in which these faults can be injected, with a client that sends `rate` requests a second."""
    # Otherwise a slow leader would transfer leadership, which would hide the fault.
    cluster = Cluster(3, network="proxy", flags=("--hand-over-when-slow", "off"))
    has_users = any(fault.has_users for fault in faults)
    try:
        nemesis.prepare(cluster, [fault.needs for fault in faults if fault.needs])
        if has_users:
            cluster.secure("--clients", ",".join(("client", *TENANTS)))
        with cluster:
            cluster.wait_ready()
            if has_users:
                add_users(cluster)
            start_cli(
                cluster, "bench", "--workload", "ycsb-a", "--keys", "1000", "--rate", str(rate), "--duration", "1h"
            )
            yield cluster
    finally:
        cluster.stop()
