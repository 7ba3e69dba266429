"""Networks in which only some ports or address families work, and what the health checks say about them."""

import base64
import http.client
import json
import socket
import ssl
import unittest

import wire
from cluster import Node, free_ports, wait_until
from support import Cluster

PATIENCE = 30  # seconds


def request(node, port, method, path, body=None, tls=None):
    host = node.host.strip("[]")
    connection = (
        http.client.HTTPSConnection(host, port, timeout=PATIENCE, context=tls)
        if tls
        else http.client.HTTPConnection(host, port, timeout=PATIENCE)
    )
    try:
        connection.request(method, path, body)
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


def etcd_put(node, tls=None):
    key = base64.b64encode(b"key").decode()
    return request(node, node.etcd_port, "POST", "/v3/kv/put", json.dumps({"key": key, "value": key}), tls)


def context_of(certs, user):
    context = ssl.create_default_context(cafile=certs / "authority.crt")
    context.load_cert_chain(certs / f"{user}.crt", certs / f"{user}.key")
    return context


def followers(cluster):
    leader = cluster.leader()
    return [node for node in cluster if node is not leader]


class Case(unittest.TestCase):
    def start(self, cluster):
        self.addCleanup(cluster.stop)
        for node in cluster:
            node.start(bootstrap=True)
        cluster.wait_ready()


class Forwarding(Case):
    def test_followers_need_no_client_port_of_the_leader_and_permissions_apply(self):
        cluster = Cluster(flags=["--http-api"])
        certs = cluster.secure()
        cluster.certify("--clients", "stranger")
        cluster.serve_etcd()
        closed = f"127.0.0.1:{free_ports(1)[0]}"
        for node in cluster:
            node.flags += ["--advertise-client-addr", closed]
        self.start(cluster)
        cluster.enable_history("")
        cluster.restrict()
        for node in followers(cluster):
            for user, allowed in (("client", True), ("stranger", False)):
                tls = context_of(certs, user)
                for code, body in (request(node, node.http_port, "PUT", "/v1/keys/a", "1", tls), etcd_put(node, tls)):
                    self.assertIn(code, (200, 201) if allowed else (400, 401, 403), body)
            self.assertEqual(request(node, node.etcd_port, "GET", "/health", tls=node.tls)[0], 200)

    def test_doctor_names_the_members_that_it_cannot_examine(self):
        cluster = Cluster()
        for node in cluster:  # as when all nodes listen on the same loopback address of their own machines
            node.flags = ["--advertise-client-addr", cluster[1].endpoint]
        self.start(cluster)
        code, output, _ = cluster.quorate("doctor", ids=[1])
        self.assertEqual(code, 1, output)
        self.assertIn(b"UNCHECKED nodes 2 and 3", output)
        self.assertNotIn(b"healthy", output)

    def test_the_peer_port_serves_no_ordinary_client(self):
        cluster = Cluster(1)
        self.start(cluster)
        cluster[1].reached_at = f"127.0.0.1:{cluster[1].peer_port}"
        code, _, error = cluster.quorate("get", "a")
        self.assertNotEqual(code, 0)
        self.assertIn(b"client port", error)

    def test_a_follower_is_not_ready_while_the_leader_rejects_its_connections(self):
        cluster = Cluster(flags=["--http-api", "--max-connections", "24"])
        cluster.serve_etcd()
        self.start(cluster)
        cluster.enable_history("")
        leader, follower = cluster.leader(), followers(cluster)[0]
        follower.kill()
        hogs = []
        self.addCleanup(lambda: [hog.close() for hog in hogs])

        def is_full():
            try:
                hogs.append(wire.Connection(leader.address))
            except wire.NotSent:
                return True
            return False

        wait_until(is_full, PATIENCE, "the connection limit", 0)
        follower.start()
        wait_until(lambda: follower.says("applied"), PATIENCE, cluster.logs)
        for port, path in ((follower.http_port, "/readyz"), (follower.etcd_port, "/health")):

            def names_the_cause():
                code, body = request(follower, port, "GET", path)
                return code == 503 and f"127.0.0.1:{leader.peer_port}" in body and "--max-connections" in body

            wait_until(names_the_cause, PATIENCE, lambda: f"{path}: {request(follower, port, 'GET', path)}")
        while hogs:
            hogs.pop().close()
        cluster.wait_ready()
        self.assertEqual(etcd_put(follower)[0], 200)

    def kill_all_but_a_follower(self, cluster):
        """Returns the dead leader, and a follower that starts no election. The third node keeps the quorum during the restart."""
        self.start(cluster)
        follower = followers(cluster)[0]
        follower.kill()
        follower.flags = [*follower.flags, "--election-timeout", "60s"]
        follower.start()
        cluster.wait_ready()
        leader = cluster.leader()
        leader.kill()
        next(node for node in cluster if node not in (leader, follower)).kill()
        return leader, follower

    def test_a_follower_is_not_ready_when_its_leader_has_restarted_as_a_follower(self):
        cluster = Cluster(flags=["--http-api"])
        leader, follower = self.kill_all_but_a_follower(cluster)
        leader.start()
        wait_until(
            lambda: "no longer the leader" in request(follower, follower.http_port, "GET", "/readyz")[1],
            PATIENCE,
            cluster.logs,
        )

    def test_a_follower_is_not_ready_while_it_waits_for_a_silent_leader(self):
        cluster = Cluster()
        _, follower = self.kill_all_but_a_follower(cluster)
        wait_until(
            lambda: "has been silent" in request(follower, follower.http_port, "GET", "/readyz")[1],
            PATIENCE,
            cluster.logs,
        )


class Console(Case):
    def test_a_cut_off_node_shows_nothing_to_a_revoked_administrator(self):
        cluster = Cluster(network="proxy")
        certs = cluster.secure()
        cluster.certify("--clients", "former")
        self.start(cluster)
        cluster.restrict()
        cluster.administer("user", "set", "former", "--roles", "operators")
        node, tls = followers(cluster)[0], context_of(certs, "former")

        def overview():
            return json.loads(request(node, node.http_port, "GET", "/cluster", tls=tls)[1])

        wait_until(lambda: overview()["visibility"] == "all", PATIENCE, "the full overview")
        cluster.network.partition([node.id], [other.id for other in cluster if other is not node])
        cluster.administer("user", "set", "former", "--roles", "clients")
        wait_until(lambda: overview()["visibility"] == "status", PATIENCE, "the reduced overview")
        self.assertNotIn("requests", overview())


class Ipv6Cluster(Cluster):
    def make_node(self, *what):
        node = Node(*what)
        node.host = "[::1]"
        return node


class Ipv6Only(Case):
    def setUp(self):
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError:
            self.skipTest("this machine has no IPv6 loopback address")

    def test_every_port_works(self):
        cluster = Ipv6Cluster(flags=["--http-api"])
        cluster.serve_etcd()
        self.start(cluster)
        cluster.enable_history("")
        for node in cluster:
            self.assertEqual(cluster.quorate("put", "a", "1", ids=[node.id])[0], 0)
            self.assertEqual(request(node, node.http_port, "PUT", "/v1/keys/a", "2")[0], 200)
            self.assertEqual(etcd_put(node)[0], 200)
        self.assertEqual(cluster.quorate("verify")[0], 0)


if __name__ == "__main__":
    unittest.main()
