"""Processes that have a member's ID, flags and certificate, but are no members of the cluster under test."""

import shutil
import socket
from collections.abc import Iterable

from cluster import Cluster, Node, free_ports

MACHINE_OFFSET = 100  # above all node IDs, so that a simulation applies no fault of a member to its stranger


class Strangers:
    """One stopped node for each member, with its own ports and directory. Without routes, it dials the members directly."""

    def __init__(self, cluster: Cluster, label: str) -> None:
        self._label, self._directory = label, cluster.directory / label
        self._claims: list[socket.socket] = []
        self._directory.mkdir()
        ports = free_ports(3 * len(cluster.nodes), self._claims)
        self.nodes = {member.id: self._imitate(member, ports[3 * i : 3 * i + 3]) for i, member in enumerate(cluster)}

    def _imitate(self, member: Node, ports: list[int]) -> Node:
        node = Node(member.id, self._directory, ports, member.members, member.flags)
        node.binary, node.host, node.namespace, node.tls = member.binary, member.host, member.namespace, member.tls
        node.machine = MACHINE_OFFSET + member.id
        node.log_path = member.log_path.with_name(f"{self._label}{member.id}.log")
        listen_at(node, node.peer_port)
        use_small_segments(node)
        return node

    def remove(self) -> None:
        for node in self.nodes.values():
            node.kill()
        for claim in self._claims:
            claim.close()
        shutil.rmtree(self._directory)


def listen_at(node: Node, peer_port: int) -> None:
    """From its next start, whichever address its --cluster names."""
    node.peer_port = peer_port
    node.environment["QUORATE_PEER_ADDR"] = node.peer_address


def use_small_segments(node: Node) -> None:
    """Segments of the default size take long to create and to copy. A flag overrides this."""
    node.environment["QUORATE_SEGMENT_BYTES"] = "1MiB"


def member_list(nodes: Iterable[Node]) -> str:
    """Returns the value of --cluster."""
    return ",".join(f"{node.id}={node.peer_address}" for node in nodes)


def copy_volume(member: Node, copy: Node) -> bool:
    """Takes a crash-consistent snapshot. Returns False if another fault has left the member without readable data."""
    was_paused = member.paused
    member.pause()
    try:
        shutil.copytree(member.files, copy.files)
    except OSError:
        return False
    finally:
        if not was_paused:
            member.resume()
    return bool((copy.files / "IDENTITY").exists())
