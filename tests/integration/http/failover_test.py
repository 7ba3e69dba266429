"""What a client of /v1/ needs during an outage: the other members' addresses, and the step of its SLA that was met."""

import json
import unittest
from urllib.parse import urlencode

from cluster import wait_until
from net import namespaces
from support import Cluster


def members_at(node):
    status, body = node.http("/v1/members", timeout=30)
    return json.loads(body)["members"] if status == 200 else []


def headers_of(node, path, sent=None, **parameters):
    connection = node.connection(60)
    try:
        connection.request("GET", path + urlencode({"deadline": "30s", **parameters}), headers=sent or {})
        reply = connection.getresponse()
        return reply.status, reply.headers
    finally:
        connection.close()


class Failover(unittest.TestCase):
    def start(self, cluster):
        self.enterContext(cluster).wait_ready()
        return cluster

    def await_urls(self, node, urls):
        wait_until(
            lambda: [member["http_url"] for member in members_at(node)] == urls, 30, lambda: str(members_at(node))
        )

    def test_the_members_and_the_step_with_and_without_a_quorum(self):
        cluster = self.start(Cluster(3))
        urls = [f"http://{node.http_endpoint}" for node in cluster]
        for node in cluster:
            self.await_urls(node, urls)
        cluster.administer("put", "motd", "hello")
        survivor = cluster[cluster.leader().id % 3 + 1]
        etag = headers_of(survivor, f"/v1/keys/motd?node={survivor.id}&")[1]["ETag"]
        requests = (
            ("/v1/keys/motd?", None, 200),
            ("/v1/keys/motd?", {"If-None-Match": etag}, 304),
            ("/v1/keys/none?", None, 404),
            ("/v1/keys?key=motd&key=none&", None, 200),
        )
        for path, sent, expected in requests:
            self.assertNotIn("Quorate-Rung", headers_of(survivor, path, sent)[1])
            status, headers = headers_of(survivor, path, sent, sla="strong@20s > eventual")
            self.assertEqual((status, headers["Quorate-Rung"], headers["Quorate-Misses"]), (expected, "strong", None))

        for node in cluster:
            if node is not survivor:
                node.kill()
        for path, sent, expected in requests:
            status, headers = headers_of(survivor, path, sent, sla="strong@50ms > bounded:1us@50ms > bounded:1h")
            self.assertEqual((status, headers["Quorate-Rung"]), (expected, "bounded:1h"))
            self.assertRegex(headers["Quorate-Misses"], "^[A-Z_]+, [A-Z_]+$")
        connected = [node is survivor for node in cluster]
        wait_until(lambda: [member["connected"] for member in members_at(survivor)] == connected, 30, cluster.logs)
        self.await_urls(survivor, urls)

    def test_the_list_follows_tls_new_addresses_and_removals(self):
        cluster = Cluster(3)
        cluster.secure()
        one, two, three = self.start(cluster)
        urls = [f"https://{node.http_endpoint}" for node in cluster]
        self.await_urls(one, urls)
        two.terminate()
        two.flags = [*two.flags, "--advertise-http-addr", "kv.example:443"]
        two.start()
        urls[1] = "https://kv.example:443"
        self.await_urls(one, urls)
        cluster.wait_ready()
        self.assertEqual(headers_of(two, "/v1/members?", {"Host": "kv.example"})[0], 200)
        cluster.administer("member", "remove", str(three.id))
        self.await_urls(one, urls[:2])

    @unittest.skipIf(namespaces.unavailable(), f"SKIPPED: {namespaces.unavailable()}")
    def test_a_member_that_serves_only_its_own_machine_has_no_url(self):
        cluster = Cluster(3, network="namespaces")
        one, two, three = cluster
        for node in one, two:
            node.flags = [*node.flags, "--http-api"]
        self.start(cluster)
        self.await_urls(one, [f"http://{one.http_endpoint}", f"http://{two.http_endpoint}", None])
        self.assertEqual(three.http("/v1/members", timeout=30)[0], 403)


if __name__ == "__main__":
    unittest.main()
