"""Operators' mistakes with identities and addresses: copies of members, another cluster's node, and a renumbering."""

import contextlib
import itertools
import time
from collections.abc import Generator, Iterable

from cluster import Cluster, Node, free_ports
from nemesis import Fault, Intrusion, Nemesis, NemesisError
from nemesis._strangers import Strangers, copy_volume, listen_at, member_list, use_small_segments
from nemesis._turns import in_turn
from nemesis.members import CliNemesis

Steps = Generator[float, None, None]  # yields the seconds to wait
PROXY_HIDES_ADDRESSES = "the proxy's routes hide the members' addresses: use --network virtual or namespaces"


class _Copy(Nemesis):
    """The fault names no nodes, so the checkers allow no loss of availability. The copies may exit."""

    of = "copies"  # overlaps with all other kinds, so that an original may be down, restarting or cut off
    hold = (3.0, 7.0)
    strangers: Strangers | None = None

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        for node in cluster:
            use_small_segments(node)

    def originals(self) -> list[Node]:
        raise NotImplementedError

    def begin(self) -> Fault:
        self.strangers = Strangers(self.cluster, "copy")
        nodes = self.strangers.nodes
        copies = [nodes[member.id] for member in self.originals() if copy_volume(member, nodes[member.id])]
        self.turns = itertools.cycle(copies)
        if not copies:
            return Fault([], "no data directory could be copied", missed=True)
        settings = "unchanged settings"
        if self.random.random() < 0.5:  # They still find the originals' addresses in their logs.
            settings = "its own --cluster"
            for copy in copies:
                copy.members = member_list(nodes.values())
        return Fault([], f"a copy of node {', '.join(str(copy.id) for copy in copies)} starts with {settings}")

    def step(self) -> float | None:
        """Starts the copies in turn, and then restarts them, so that their start counts overtake those of the originals."""
        if (copy := next(self.turns, None)) is None:
            return None
        copy.kill()
        copy.start()
        return float(self.random.uniform(0.05, 0.5) * self.seconds)

    def end(self) -> None:
        if self.strangers:
            self.strangers.remove()


class CopyOne(_Copy):
    name = "copy-one"
    help = "a volume snapshot of one member starts on another machine, with unchanged settings or its own --cluster"

    def originals(self) -> list[Node]:
        return list(self.some(1))


class CopyAll(_Copy):
    name = "copy-all"
    help = "volume snapshots of all members start on other machines, with unchanged settings or their own --cluster"

    def originals(self) -> list[Node]:
        return list(self.some(len(self.cluster.nodes)))


class ForeignNode(CliNemesis):
    """Only the peer address changes hands, because a new client cannot know which cluster it should find at an endpoint."""

    name = "foreign-node"
    help = "a node of another cluster with the same name and --cluster takes a member's peer address, until the member returns"
    hold = (5.0, 9.0)
    needs_majority = False
    ELECTION_TIMEOUT = "200ms"  # of the other cluster, which must form and recover within the fault
    TRANSFERS = 4  # give the other cluster a higher term than most tests have reached
    strangers: Strangers | None = None

    def begin(self) -> Fault:
        self.member = self.victim()
        self.ends_at = time.monotonic() + self.seconds
        self.fault = Fault([], "another cluster with the same name and --cluster bootstraps", missed=True)
        self.work = in_turn(self.cluster, self.procedure(self.member))
        self.strangers = Strangers(self.cluster, "foreign")
        self.foreign = self.strangers.nodes
        return self.fault

    def procedure(self, node: Node) -> Steps:
        yield from self.form_other_cluster()
        intruder, dials_members = self.foreign[node.id], self.random.random() < 0.5
        self.fault.nodes, self.fault.missed = [node.id], False
        dialled = "this" if dials_members else "its own"
        self.fault.detail = f"a foreign node takes the address of node {node.id}, and dials {dialled} cluster"
        for stopped in node, *self.foreign.values():
            stopped.kill()
        listen_at(intruder, node.peer_port)
        for other in self.foreign.values():
            other.routes = self.routes(
                other, self.cluster if other is intruder and dials_members else self.foreign.values()
            )
            other.start()
        others = self.foreign.keys() - {node.id}
        yield from self.expect_rejection(
            [node.id], others if dials_members else set(), (time.monotonic() + self.ends_at) / 2
        )
        intruder.kill()
        node.start()  # The other cluster keeps dialling this address.
        yield from self.expect_rejection(others, {node.id}, self.ends_at)

    def expect_rejection(self, diallers: Iterable[int], members: set[int], until: float) -> Steps:
        """Asks the foreign nodes, because a member behind a broken link may still report its connection to a killed peer."""
        while time.monotonic() < until:
            yield 0.5
            for dialler in diallers:
                for peer in self.foreign[dialler].says("peers") or ():
                    if peer["connected"] and peer["id"] in members:
                        raise Intrusion(
                            f"node {peer['id']} accepted a connection from node {dialler} of another cluster"
                        )

    @staticmethod
    def routes(node: Node, targets: Iterable[Node]) -> dict[int, str]:
        """They stand for a name service that resolves the names in --cluster to these nodes."""
        return {other.id: other.peer_address for other in targets if other.id != node.id}

    def form_other_cluster(self) -> Steps:
        nodes = self.foreign.values()
        for node in nodes:
            node.members, node.routes = self.cluster.initial_members, self.routes(node, nodes)
            node.environment["QUORATE_ELECTION_TIMEOUT"] = self.ELECTION_TIMEOUT
            node.start(bootstrap=True)
        while not all(node.ready() for node in nodes):
            yield 0.1
        for _ in range(self.TRANSFERS if len(nodes) > 1 else 0):
            yield from self.run_command("leader", "move", endpoints=",".join(node.endpoint for node in nodes))

    def end(self) -> None:
        if not self.strangers:
            return
        self.work.close()
        self.strangers.remove()
        if not self.member.running:
            self.member.start()
        for node in self.foreign.values():
            node.note_crash()
            if node.exits:
                raise NemesisError(f"a node of the other cluster exited with {node.exits[0]}: see {node.log_path.name}")


class Renumber(CliNemesis):
    name = "renumber"
    help = (
        "all members restart at new peer addresses with an edited --cluster, one joins again, and `member move` follows"
    )
    EARLY_JOIN_STEPS = 60  # of run_command(): about 3 s, in which the recorded addresses are still outdated

    @classmethod
    def unavailable(cls, cluster: Cluster) -> str | None:
        return (
            PROXY_HIDES_ADDRESSES
            if cluster.network and cluster.network.backend == "proxy"
            else super().unavailable(cluster)
        )

    def begin(self) -> Fault:
        for node in self.cluster:
            node.kill()
        self.change_addresses()
        for node in self.cluster:
            node.start()
        self.work = self.procedure(self.victim())
        return Fault(sorted(self.cluster.nodes), f"all nodes restart with --cluster {member_list(self.cluster)}")

    def change_addresses(self) -> None:
        for node, port in zip(self.cluster, free_ports(len(self.cluster.nodes))):
            node.peer_port = port
        for node in self.cluster:
            node.members = member_list(self.cluster)
            node.routes = {
                to: f"{route.rpartition(':')[0]}:{self.cluster[to].peer_port}" for to, route in node.routes.items()
            }
        if self.network:
            self.network.update_peer_ports(self.cluster)

    def procedure(self, node: Node) -> Steps:
        while not all(member.ready() for member in self.cluster):
            yield 0.1
        if len(self.cluster.nodes) - len(self.cluster.learners) < 3:  # No directory can be spared.
            yield from self.record_addresses()
            return
        node.lists_members = False  # as in the manual, so that it depends on the addresses that the cluster sends
        self.wipe_and_restart(node)
        node.lists_members = True
        with contextlib.closing(self.run_command("member", "replace", str(node.id))) as join:
            yield from itertools.islice(join, self.EARLY_JOIN_STEPS)
            yield from self.record_addresses()
            yield from join

    def record_addresses(self) -> Steps:
        """--force is needed while only two members vote."""
        for node in self.cluster:
            yield from self.run_command("member", "move", str(node.id), node.peer_address, "--force")
