"""Names with several addresses, and both address families. The tests run with their own network and /etc/hosts."""

import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import unittest

from cluster import BIN, ROOT, free_ports, wait_until
from collector import Collector
from support import OK, Cluster

ISOLATE = ["unshare", "--map-root-user", "--net", "--mount"]
ISOLATED = "ADDRESSES_TEST_IS_ISOLATED"
IPV6 = pathlib.Path("/proc/sys/net/ipv6")
TRY_AGAIN = 75


def accepts(host, port):
    try:
        socket.create_connection((host, port), 10).close()
    except ConnectionRefusedError:
        return False
    return True


@unittest.skipUnless(ISOLATED in os.environ, "SKIPPED: this user cannot create a network namespace")
@unittest.skipUnless(shutil.which("ip"), "SKIPPED: needs ip")
class Addresses(unittest.TestCase):
    def setUp(self):
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.hosts = self.mount_over("/etc/hosts", "")
        self.mount_over("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n")
        self.mount_over("/etc/host.conf", "multi on\n")

    def mount_over(self, path, text):
        own = self.directory / pathlib.Path(path).name
        own.write_text(text)
        subprocess.run(["mount", "--bind", own, path], check=True)
        self.addCleanup(subprocess.run, ["umount", path], check=True)
        return own

    def publish(self, name, *addresses):
        self.hosts.write_text("".join(f"{address} {name}\n" for address in addresses))

    def set_ipv6(self, setting):
        if not IPV6.exists():
            self.skipTest("SKIPPED: needs IPv6")
        (IPV6 / setting).write_text("1")
        self.addCleanup((IPV6 / setting).write_text, "0")

    def listening_on(self, host):
        """Returns a node that is not started yet and listens on `host`, and its four ports."""
        cluster = Cluster(1)
        self.addCleanup(cluster.stop)
        node = cluster[1]
        node.etcd_port = free_ports(1)[0]
        node.host, node.reached_at = host, node.endpoint
        node.flags += ["--peer-addr", node.peer_address]
        return node, (node.client_port, node.peer_port, node.http_port, node.etcd_port)

    def serve(self, node, ports):
        node.start(bootstrap=True)
        node.host = "127.0.0.1"
        wait_until(lambda: node.ready() and all(accepts(node.host, port) for port in ports), 30, node.log_tail)

    def test_every_port_listens_on_all_local_addresses_of_a_name(self):
        self.publish("own", "192.0.2.1", "127.0.0.2", "fe80::1", "127.0.0.1", "127.0.0.2")
        node, ports = self.listening_on("own")
        self.serve(node, ports)
        for port in ports:
            self.assertEqual((accepts("127.0.0.2", port), accepts("127.0.0.3", port)), (True, False))

    def test_a_name_is_exposed_if_any_of_its_addresses_is(self):
        subprocess.run(["ip", "address", "replace", "192.0.2.2/32", "dev", "lo"], check=True)
        self.publish("own", "127.0.0.1", "192.0.2.2")
        node, _ = self.listening_on("own")
        done = subprocess.run(node.command("--bootstrap"), capture_output=True, timeout=30, check=False)
        self.assertIn(b"insecure settings", done.stderr)

    def test_an_address_that_may_still_appear_or_become_free_is_retried(self):
        for addresses in ((), ("192.0.2.1",), ("192.0.2.1", "fe80::1"), ("127.0.0.1", "127.0.0.2")):
            self.publish("own", *addresses)
            node, _ = self.listening_on("own")
            with self.subTest(addresses), socket.create_server(("127.0.0.2", node.http_port)):
                done = subprocess.run(node.command("--bootstrap"), capture_output=True, timeout=30, check=False)
                self.assertEqual(done.returncode, TRY_AGAIN, done.stderr)

    def test_the_ipv6_wildcard_serves_both_families_without_mapped_addresses(self):
        self.set_ipv6("bindv6only")
        node, ports = self.listening_on("[::]")
        node.flags += ["--log-level", "debug"]
        self.serve(node, ports)
        self.assertTrue(all(accepts("::1", port) for port in ports))
        subprocess.run([BIN / "quorate", "--endpoints", node.endpoint, "put", "k", "v"], check=True, timeout=30)
        self.assertEqual(node.http("/v1/keys/k")[0], 200)
        node.wait_logged("remote=127.0.0.1:")
        self.assertNotIn("::ffff:", node.log_text())

    def test_the_ipv4_wildcard_serves_only_ipv4(self):
        self.set_ipv6("bindv6only")
        node, ports = self.listening_on("0.0.0.0")
        self.serve(node, ports)
        self.assertFalse(any(accepts("::1", port) for port in ports))

    def test_the_ipv6_wildcard_passes_the_health_check_of_a_container_without_ipv6(self):
        self.set_ipv6("conf/lo/disable_ipv6")
        node, _ = self.listening_on("[::]")
        command = node.command("--bootstrap", "--insecure")
        # The check looks for the only quorated in its PID namespace.
        script = 'check=$1; shift; "$@" & until bash "$check"; do sleep 0.2; done'
        alone = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", script, "sh"]
        check = ROOT / "ops/container/quorate-healthcheck"
        subprocess.run([*alone, check, *command], check=True, capture_output=True, timeout=60)

    def test_traces_reach_the_collector_behind_another_service_of_its_name(self):
        collector = self.enterContext(Collector())
        port = collector.server.server_address[1]
        other = self.enterContext(Collector(("127.0.0.2", port)))
        self.publish("collector", "127.0.0.2", "127.0.0.1")
        if socket.getaddrinfo("collector", port)[0][4][0] == "127.0.0.1":
            collector, other = other, collector
        other.status = 503
        flags = ("--otlp-endpoint", f"http://collector:{port}", "--trace-sample", "1")
        cluster = self.enterContext(Cluster(1, flags=flags))
        cluster.wait_ready()
        wait_until(lambda: cluster.quorate("put", "k", "v")[0] == OK and collector.spans, 60, cluster.logs, 0.5)
        self.assertTrue(other.requests)

    def test_a_node_joins_through_a_name_that_lists_it_first(self):
        self.publish("service", "127.0.0.1", "127.0.0.2")
        cluster = Cluster(1)
        first = cluster[1]
        first.members = f"1=127.0.0.2:{first.peer_port}"
        self.enterContext(cluster).wait_ready()
        client_port, http_port = free_ports(2)
        address = f"127.0.0.1:{first.peer_port}"
        new = cluster.make_node(2, cluster.directory, (client_port, first.peer_port, http_port), f"2={address}", ())
        self.addCleanup(new.kill)
        new.flags += ["--join", f"service:{first.peer_port}"]
        new.start()
        new.wait_logged("is not a member yet")
        self.assertEqual(cluster.quorate("member", "add", f"2={address}", timeout=60)[0], OK)

    def test_an_outdated_name_advises_no_move(self):
        cluster = self.named_cluster()
        node = cluster[3]
        node.kill()
        self.publish("third", "127.0.0.2")
        node.flags += ["--peer-addr", node.peer_address]
        node.start()
        node.wait_logged("cannot reach node 3")
        self.assertNotIn("member move", cluster.logs() + node.log_text() + cluster.quorate("doctor")[1].decode())
        self.publish("third", "127.0.0.1")
        cluster.wait_ready()

    def test_a_recorded_name_is_outdated_only_if_it_leads_elsewhere(self):
        cluster = self.named_cluster()
        # Node 3 restarts first. A node that finds it down also tries the recorded name, and may stay connected there.
        for node in cluster[3], cluster[2], cluster[1]:
            node.kill()
            node.members = node.members.replace("third", "127.0.0.1")
            node.start()
            cluster.wait_ready()
        time.sleep(3)  # The nodes sample their links once a second.
        self.assertNotIn(b"OLD ADDRESS", cluster.quorate("doctor")[1])
        self.publish("third", "127.0.0.2")
        wait_until(lambda: b"OLD ADDRESS" in cluster.quorate("doctor")[1], 60, cluster.logs, 1)

    def named_cluster(self):
        self.publish("third", "127.0.0.1")
        cluster = Cluster(3)
        for node in cluster:
            node.members = node.members.replace("3=127.0.0.1", "3=third")
        self.enterContext(cluster).wait_ready()
        return cluster


if __name__ == "__main__":
    if ISOLATED not in os.environ and subprocess.run([*ISOLATE, "true"], check=False).returncode == 0:
        os.execvpe(ISOLATE[0], [*ISOLATE, sys.executable, "-B", *sys.argv], {**os.environ, ISOLATED: "1"})
    unittest.main(verbosity=2)
