"""Starts a single etcd and a Quorate cluster, and connects to them."""

import contextlib
import random
import re
import shutil
import subprocess
import time
from argparse import Namespace
from collections.abc import Iterator

from cluster import Cluster
from differential.calls import Address, Endpoint, Failure, Fields, is_unavailable
from differential.comparison import Difference
from perf.peers import Etcd

OLDEST_ETCD = (3, 5)
PATIENCE = 30  # seconds for anything that must happen eventually
# Small enough that a paused follower needs a snapshot, and that watches continue from history.
SMALL_BUFFERS = (
    "--log-retain 0 --log-max 256KiB --segment-bytes 64KiB --memtable-bytes 256KiB --watch-bytes 256KiB".split()
)


def why_unavailable() -> str | None:
    need = f"needs etcd {OLDEST_ETCD[0]}.{OLDEST_ETCD[1]} or later on the PATH"
    if not shutil.which("etcd"):
        return need
    output = subprocess.run(["etcd", "--version"], capture_output=True, text=True, check=False).stdout
    version = re.search(r"etcd Version: (\d+)\.(\d+)\S*", output)
    if version and (int(version[1]), int(version[2])) >= OLDEST_ETCD:
        return None
    return f"{need}, and found {version[0] if version else 'an unknown version'}"


def attempts(failure: str) -> Iterator[None]:
    """Paces a loop, and raises Difference if it does not end in time."""
    deadline = time.monotonic() + PATIENCE
    while time.monotonic() < deadline:
        yield
        time.sleep(0.02)
    raise Difference(f"{failure} after {PATIENCE} s")


class SingleEtcd(Etcd):
    size = 1
    extra_flags = ("--unsafe-no-fsync",)


class Stores:
    def __init__(self, cluster: Cluster, etcd: Address, chance: random.Random) -> None:
        self.cluster, self._chance = cluster, chance
        self.etcd = Endpoint(etcd)
        self.nodes = {node.id: Endpoint(node.etcd_address) for node in cluster}
        self.faulty: int | None = None  # the node that is down or cut off
        # The nodes that have had a fault, the latest last. Each may have restarted or installed a snapshot since the last
        # Compact, which it then does not remember.
        self.forgetful: list[int] = []

    def note_fault(self, node: int) -> None:
        self.faulty = node
        self.forgetful.append(node)

    def note_compaction(self) -> None:
        """The node of the latest fault may not have caught up yet."""
        del self.forgetful[:-1]

    def healthy_node(self) -> int:
        faulty = self.faulty
        return self._chance.choice([node for node in self.nodes if node != faulty])

    def ask_quorate(self, method: str, request: Fields) -> Fields:
        """For calls that may be repeated and must succeed."""
        for _ in attempts(f"{method} is still unavailable"):
            reply = self.nodes[self.healthy_node()].call(method, request)
            if not is_unavailable(reply):
                break
        if isinstance(reply, Failure):
            raise Difference(f"{method} fails", request=request, quorate=reply)
        return reply

    def ask_etcd(self, method: str, request: Fields) -> Fields:
        reply = self.etcd.call(method, request)
        if isinstance(reply, Failure):
            raise Difference(f"{method} fails in etcd", request=request, etcd=reply)
        return reply

    def lease_ids(self) -> tuple[set[int], set[int]]:
        """Returns those of Quorate and those of etcd."""
        ours, theirs = (
            {lease["ID"] for lease in ask("LeaseLeases", {}).get("leases", [])}
            for ask in (self.ask_quorate, self.ask_etcd)
        )
        return ours, theirs

    def close(self) -> None:
        for endpoint in (self.etcd, *self.nodes.values()):
            endpoint.close()


@contextlib.contextmanager
def start_stores(prefix: str, chance: random.Random, bug: str, size: int = 3) -> Iterator[Stores]:
    with contextlib.ExitStack() as stack:
        cluster = Cluster(size, flags=SMALL_BUFFERS, network="proxy")
        cluster.serve_etcd()
        for node in cluster:
            node.plant(bug)
        stack.enter_context(cluster)
        etcd = SingleEtcd(Namespace(dir=None))
        stack.callback(etcd.stop)
        etcd.start()
        cluster.wait_ready()
        cluster.enable_history(prefix)
        for node in cluster:  # A strong read waits until the node has applied the command.
            cluster.quorate("history", "status", ids=(node.id,))
        yield stack.enter_context(contextlib.closing(Stores(cluster, ("127.0.0.1", etcd.ports[0]), chance)))
