"""The idempotency keys of Transact, on the wire: after a crash and a snapshot, without permission, and at the limit."""

import random
import ssl
import unittest

import proto_schema
import wire
from cluster import wait_until
from support import Cluster
from wire import Code

SCHEMA = proto_schema.load("client/proto/wire.proto")
TIMEOUT = 90


def commit(node, key, counter=None, tls=None):
    """Increments the counter. Without one, it only asks whether the key is used."""
    then = [{"put": {"key": counter, "update": "INCREMENT", "by": 1}}] if counter else []
    command = {"range_transaction": {"then": then}, "idempotency": {"key": key, "commit_only": True}}
    with wire.Connection(node.address, 60, tls=tls) as connection:
        return connection.write(SCHEMA.encode("Command", command), 30_000)


class CommitKeys(unittest.TestCase):
    def assert_repeats(self, cluster, first):
        for counter in (None, "n"):
            reply = wait_until(
                lambda counter=counter: (one := commit(cluster.leader(), "once", counter)).ok and one,
                TIMEOUT,
                cluster.logs,
            )
            self.assertEqual((reply.repeated, reply.mod_index), (True, first.mod_index))
        self.assertEqual(cluster.quorate("get", "n")[1].strip(), b"1")

    def test_a_commit_is_known_after_a_snapshot_and_a_crash(self):
        cluster = Cluster(3, flags=("--segment-bytes", "64KiB", "--log-retain", "128KiB", "--log-max", "1MiB"))
        self.enterContext(cluster).wait_ready()
        late = next(node for node in cluster if node is not cluster.leader())
        late.kill()
        first = wait_until(lambda: (one := commit(cluster.leader(), "once", "n")).ok and one, TIMEOUT, cluster.logs)
        lines = "".join(f"{number}\t{random.randbytes(100).hex()}\n" for number in range(8000))
        self.assertEqual(cluster.quorate("import", "-", "--format", "lines", stdin=lines.encode())[0], 0)
        wait_until(
            lambda: all((node.says("log_first_index") or 0) > first.mod_index for node in cluster.running()),
            TIMEOUT,
            "the logs are not compacted",
        )
        late.start()
        wait_until(lambda: late.says("snapshots_installed"), TIMEOUT, "no snapshot is installed")
        wait_until(lambda: cluster.quorate("leader", "move", late.id)[0] == 0, TIMEOUT, cluster.logs)
        self.assert_repeats(cluster, first)

        for node in cluster:
            node.kill()
        for node in cluster:
            node.start()
        cluster.wait_ready()
        self.assert_repeats(cluster, first)
        self.assertEqual(cluster.quorate("verify")[0], 0)

    def test_a_denied_commit_leaves_the_key_unused_and_a_key_belongs_to_its_user(self):
        cluster = Cluster(1)
        cluster.secure()
        certs = cluster.certify("--clients", "limited,stranger")
        self.enterContext(cluster).wait_ready()
        cluster.restrict()
        cluster.administer("role", "set", "own", "--grant", "read,write:own/")
        cluster.administer("user", "set", "limited", "--roles", "own")

        def commit_as(user, counter=None):
            context = ssl.create_default_context(cafile=certs / "authority.crt")
            context.load_cert_chain(certs / f"{user}.crt", certs / f"{user}.key")
            reply = commit(cluster[1], "once", counter, context)
            return reply.code, reply.repeated

        self.assertEqual(commit_as("client", "n"), (Code.OK, False))
        self.assertEqual(commit_as("stranger"), (Code.DENIED, False))
        self.assertEqual(commit_as("limited"), (Code.OK, False))
        self.assertEqual(commit_as("limited", "n"), (Code.DENIED, False))
        self.assertEqual(commit_as("limited", "own/n"), (Code.OK, False))
        self.assertEqual(commit_as("limited"), (Code.OK, True))

    def test_asking_needs_no_room_for_a_result(self):
        cluster = self.enterContext(Cluster(1, flags=["--max-idempotency-bytes", "2KiB"]))
        cluster.wait_ready()
        codes = [commit(cluster[1], f"key-{number}", "n").code for number in range(40)]
        self.assertEqual((codes[0], codes[-1]), (Code.OK, Code.TOO_MANY))
        replies = [commit(cluster[1], key) for key in ("key-0", "key-39")]
        self.assertEqual([(reply.code, reply.repeated) for reply in replies], [(Code.OK, True), (Code.OK, False)])


if __name__ == "__main__":
    unittest.main()
