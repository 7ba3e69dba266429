"""A member is the process at its address: copies are rejected, and changed addresses are followed or reported."""

import copy
import re
import shutil
import socket
import subprocess
import threading
import time
import unittest

from cluster import BIN, free_ports, wait_until
from support import Cluster


class Identity(unittest.TestCase):
    def start(self, size, secure=False):
        self.cluster = Cluster(size)
        if secure:
            self.cluster.secure()
        self.enterContext(self.cluster).wait_ready()
        return self.cluster

    def beside(self, node, name):
        """A node with the same settings, but its own ports and files."""
        other = copy.copy(node)
        other.client_port, other.peer_port, other.http_port = free_ports(3)
        other.data_dir, other.log_path = self.cluster.directory / name, self.cluster.directory / f"{name}.log"
        other.flags, other.process = [*node.flags, "--peer-addr", f"127.0.0.1:{other.peer_port}"], None
        self.addCleanup(other.kill)
        return other

    def succeed(self, *words):
        wait_until(lambda: self.cluster.quorate(*words)[0] == 0, 60, self.cluster.logs)

    def wait_for_doctor(self, pattern):
        def doctor():
            return " ".join(self.cluster.quorate("doctor")[1].decode().split())

        wait_until(lambda: re.search(pattern, doctor()), 60, doctor)

    def test_the_ipv6_wildcard_falls_back_to_ipv4(self):
        """The simulator's kernel has no IPv6."""
        cluster = Cluster(2)
        for node in cluster:
            node.flags += ["--peer-addr", f"[::]:{node.peer_port}"]
        self.enterContext(cluster).wait_ready()

    def test_a_copy_with_a_valid_certificate_changes_nothing(self):
        cluster = self.start(3, secure=True)
        original, stranger = cluster[3], self.beside(cluster[3], "copy")
        original.kill()
        shutil.copytree(original.data_dir, stranger.data_dir)
        stranger.start()
        stranger.wait_logged("cannot reach node 3 .* restore a backup")
        original.start()
        stranger.wait_logged("another process answers as node 3 .* restore a backup")
        cluster.wait_ready()
        address = f"127.0.0.1:{stranger.peer_port}"
        cluster[1].wait_logged(address)
        self.wait_for_doctor(f"STRANGER .*{address}")
        self.assertNotIn(stranger.endpoint, cluster.quorate("--json", "member", "list")[1].decode())
        self.assertEqual(stranger.says("leader"), 0)

    def test_a_member_without_a_leader_ignores_copies_that_were_moved(self):
        cluster = self.start(3)
        copies = [self.beside(node, f"copy{node.id}") for node in cluster]
        for node, other in zip(cluster, copies):
            node.kill()
            shutil.copytree(node.data_dir, other.data_dir)
            other.members = ",".join(f"{each.id}=127.0.0.1:{each.peer_port}" for each in copies)
        for other in copies:
            other.start()
        wait_until(lambda: all(other.ready() for other in copies), 60, copies[0].log_tail)
        for other in copies[:2]:
            other.wait_logged("connected to peer.*peer.{1,3}3")
            move = [BIN / "quorate", "--endpoints", other.endpoint, "member", "move", str(other.id), other.flags[-1]]
            wait_until(lambda move=move: subprocess.run(move, capture_output=True).returncode == 0, 60, other.log_tail)
        copies[2].kill()
        cluster[3].start()
        cluster[3].wait_logged("rejected: .*rolled back")
        self.assertEqual(cluster[3].says("leader"), 0)
        cluster[1].start()
        cluster[2].start()
        cluster.wait_ready()

    def test_a_member_that_was_down_finds_the_moved_members(self):
        cluster = self.start(3)
        cluster[3].kill()
        for node in cluster[1], cluster[2]:
            address = f"127.0.0.1:{free_ports(1)[0]}"
            self.succeed("put", "k", address)
            self.succeed("member", "move", node.id, address, "--force")
            node.kill()
            node.flags += ["--peer-addr", address]
            node.start()
        cluster[3].start()
        cluster.wait_ready()

    def test_a_member_that_was_down_accepts_a_new_leader_whose_addition_was_compacted(self):
        flags = ["--segment-bytes", "4KiB", "--log-retain", "0", "--log-max", "16KiB", "--memtable-bytes", "64KiB"]
        self.cluster = cluster = self.enterContext(Cluster(3, flags=flags))
        cluster.wait_ready()
        cluster[3].kill()
        new = self.beside(cluster[1], "new")
        new.id, new.members = 9, f"9=127.0.0.1:{new.peer_port}"
        new.flags += ["--join", cluster[1].peer_address]
        new.start()
        self.succeed("member", "add", new.members)
        for number in range(30):
            self.succeed("put", f"k{number}", "v" * 20_000)
        wait_until(lambda: new.says("log_first_index") > 20, 60, new.log_tail)
        new.kill()
        new.start()
        wait_until(new.ready, 60, new.log_tail)
        self.succeed("leader", "move", new.id)
        cluster[3].start()
        wait_until(cluster[3].ready, 60, cluster[3].log_tail)
        self.assertEqual(cluster[3].says("leader"), new.id)

    def join_after_renumbering(self, size):
        cluster = self.start(size)
        addresses = {node.id: f"127.0.0.1:{port}" for node, port in zip(cluster, free_ports(size))}
        for node in cluster:
            node.kill()
            node.members = ",".join(f"{member}={address}" for member, address in addresses.items())
        for node in cluster:
            node.start()
        cluster.wait_ready()
        if size > 1:
            self.wait_for_doctor(f"OLD ADDRESS .*member move 1 {addresses[1]}")

        new = self.beside(cluster[1], "new")
        new.id, new.members = 9, f"9=127.0.0.1:{new.peer_port}"
        new.flags += ["--join", addresses[1]]
        new.start()
        output = cluster.directory / "add.log"
        with open(output, "wb") as log:
            adding = self.enterContext(
                subprocess.Popen(
                    [BIN / "quorate", "--endpoints", cluster.endpoints(), "member", "add", new.members],
                    stdout=log,
                    stderr=log,
                )
            )
        self.addCleanup(adding.kill)
        wait_until(lambda: "cannot join" in output.read_text(), 60, output.read_text)
        self.wait_for_doctor("PEER REJECTED")
        for command in set(re.findall(r"quorate (member move \d+ [\d.:]+(?: --force)?)", output.read_text())):
            self.succeed(*command.split())
        self.assertEqual(adding.wait(60), 0, output.read_text())

    def test_the_commands_that_member_add_names_let_a_node_join_two(self):
        self.join_after_renumbering(2)

    def test_the_command_that_member_add_names_lets_a_node_join_one(self):
        self.join_after_renumbering(1)

    def test_a_cluster_forms_although_each_tls_handshake_takes_over_a_second(self):
        cluster = Cluster(2)
        cluster.secure()
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        cluster[1].routes = {2: f"127.0.0.1:{listener.getsockname()[1]}"}
        in_background(accept_late, listener, cluster[2].peer_port)
        self.enterContext(cluster).wait_ready(60)


def in_background(function, *arguments):
    def run():
        try:
            function(*arguments)
        except OSError:
            pass  # One side has closed its connection.

    threading.Thread(target=run, daemon=True).start()


def accept_late(listener, port):
    def forward(source, target):
        while data := source.recv(65536):
            target.sendall(data)
        target.shutdown(socket.SHUT_RDWR)

    def relay(caller):
        time.sleep(1.3)
        with caller, socket.create_connection(("127.0.0.1", port)) as callee:
            in_background(forward, callee, caller)
            forward(caller, callee)

    while True:
        in_background(relay, listener.accept()[0])


if __name__ == "__main__":
    unittest.main()
