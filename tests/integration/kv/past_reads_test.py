"""History, range transactions and leases on real nodes: replies, limits, permissions, partitions, restarts and restores."""

import ssl
import unittest

import history_wire as h
from cluster import wait_until
from metrics_support import total
from nemesis import _hook
from support import Cluster
from wire import Code, Token, decode, delete_command, first


class NodesTest(unittest.TestCase):
    def cluster(self, size, *flags, **options):
        cluster = Cluster(size, flags=("--segment-bytes", "4MiB", *flags), **options)
        self.addCleanup(cluster.stop)
        return cluster

    def start(self, cluster):
        cluster.__enter__()
        cluster.wait_ready()
        return cluster

    def connect(self, node, tls=None):
        client = h.Client(node, tls)
        self.addCleanup(client.close)
        return client

    def enable(self, cluster, command=h.history_on(b"h/"), tls=None):
        """Returns a client of the leader, once the cluster has executed the command."""
        client = self.connect(cluster.leader(), tls)
        wait_until(lambda: client.attempt(command).code == Code.OK, 20, cluster.logs)
        return client

    def expect(self, reply, code, text=""):
        self.assertEqual(reply.code, code, reply.message)
        self.assertIn(text, reply.message)


class OneNode(NodesTest):
    def setUp(self):
        self.nodes = self.start(self.cluster(1))
        self.client = self.enable(self.nodes)

    def test_every_read_sees_the_state_at_its_index(self):
        client, state, states = self.client, {}, {}
        for key, value in (
            (b"h/a", b"1"),
            (b"h/b", b"2"),
            (b"h/a", b"3"),
            (b"h/b", None),
            (b"h/c", b"4"),
            (b"h/b", b"5"),
        ):
            index = client.commit(delete_command(key) if value is None else h.put(key, value))
            _, created, version, _ = state.pop(key, (b"", index, 0, 0))
            if value is not None:
                state[key] = (value, created, version + 1, 0)
            states[index] = dict(state)
            if value == b"3":  # the earlier versions are then in the database's files, and the later ones in memory
                self.nodes[1].terminate()
                self.nodes[1].start()
                self.nodes.wait_ready()
                client = self.connect(self.nodes[1])
        keys = [b"h/a", b"h/b", b"h/c"]
        for index, expected in states.items():
            level = h.as_of(index)
            self.assertEqual([client.read(key, level).record for key in keys], [expected.get(key) for key in keys])
            self.assertEqual(client.scan(b"h/", b"h0", level, max_items=1), expected)
            replies = [client.read_keys(keys, level), client.read_keys(keys + [b"h/%d" % n for n in range(40)], level)]
            self.assertEqual([reply.records for reply in replies], [expected, expected])
            for reply in (*replies, client.read(b"h/a", level), *client.pages(b"h/", b"h0", level, max_items=1)):
                certificate = reply.part(2)
                self.assertEqual((reply.index, first(certificate, 6), 5 in certificate), (index, h.AS_OF_BASIS, False))
                self.assertGreaterEqual(first(certificate, 7), max(states))
        self.assertEqual(client.scan(b"", b""), state)
        self.assertEqual([value for _, value in client.versions(b"h/b", max_versions=1)], [b"2", None, b"5"])
        client.commit(h.put(b"plain", b"v"))
        self.assertEqual(
            [
                client.read(b"plain").record,
                client.read_keys([b"plain"]).records[b"plain"],
                client.scan(b"", b"")[b"plain"],
            ],
            [(b"v", 0, 0, 0)] * 3,
        )
        self.assertGreater(total(self.nodes[1], "quorate_reads_total", level="as-of"), 0)
        self.assertEqual(total(self.nodes[1], "quorate_history_changes"), 6)

    def test_errors_say_what_to_do(self):
        client = self.client
        old, _, new = (client.commit(h.put(key, b"v")) for key in (b"h/a", b"h/b", b"h/c"))
        level = h.as_of(old)
        for reply in (
            client.read(b"x", level),
            client.read_keys([b"h/a", b"x"], level),
            next(client.pages(b"h/", b"", level)),
            client.history(b"x"),
            client.attempt(h.transaction(h.read_operation(b"x", index=old))),
        ):
            self.expect(reply, Code.INVALID, "outside the prefix")
        for reply in (
            client.read(b"h/a", h.as_of(0)),
            client.read(b"h/a", h.STRONG + level),
            client.history(level=level),
            client.leases(level=level),
        ):
            self.expect(reply, Code.INVALID)
        self.expect(client.read(b"h/a", h.as_of(new + 10**6)), Code.FUTURE_TOKEN)
        self.expect(client.read(b"h/a", h.as_of(Token(incarnation=1, index=old))), Code.DIVERGED, "as-of token")
        self.expect(client.attempt(h.compact(new, incarnation=1)), Code.DIVERGED)
        self.expect(client.attempt(h.compact(new + 10**6)), Code.FUTURE_TOKEN)
        self.expect(client.attempt(h.history_on(b"x/")), Code.INVALID, "quorate history off")
        self.expect(client.attempt(h.transaction(h.put_operation(b"h/none", keep_value=True))), Code.KEY_NOT_FOUND)

        open_scan = client.pages(b"h/", b"h0", h.as_of(new - 1), max_items=1)
        next(open_scan)
        client.commit(h.compact(new))
        self.assertEqual([key for page in open_scan for key in page.records], [b"h/b"])
        for reply in (
            client.read(b"h/a", level),
            client.read_keys([b"h/a"], level),
            next(client.pages(b"h/", b"h0", level)),
        ):
            self.assertEqual((reply.code, reply.have_and_want), (Code.COMPACTED, (new, old)))
        self.expect(client.attempt(h.compact(old)), Code.COMPACTED)
        self.assertEqual(total(self.nodes[1], "quorate_rejections_total", cause="compacted"), 3)
        self.assertEqual(client.read(b"h/c", h.as_of(new)).body, b"v")
        client.commit(h.history_off())
        self.expect(client.read(b"h/c", h.as_of(new)), Code.INVALID, "quorate history on")
        self.expect(client.history(), Code.OK)

    def test_a_scan_keeps_the_history_setting_of_its_first_page(self):
        self.client.commit(h.put(b"h/a", b"1"))
        created = self.client.commit(h.put(b"h/b", b"2"))
        open_scan = self.client.pages(b"h/", b"h0", max_items=1)
        next(open_scan)
        self.client.commit(h.history_off())
        self.assertEqual(next(open_scan).records, {b"h/b": (b"2", created, 1, 0)})

    def test_large_values_and_many_absent_keys_fit_their_pages(self):
        client, values = self.client, {b"h/a": b"a" * (511 << 10), b"h/b": b"b" * (1535 << 10), b"h/c": b"c"}
        index = max(client.commit(h.transaction(h.put_operation(key, value))) for key, value in values.items())

        def check(level):
            self.assertTrue(client.read(b"h/b", level).body == values[b"h/b"])
            self.assertTrue({key: record[0] for key, record in client.scan(b"h/", b"h0", level).items()} == values)
            self.assertEqual(list(client.read_keys([b"h/c", b"h/b"], level).records), [b"h/c", b"h/b"])
            self.expect(client.read_keys([b"h/a", b"h/b"], level), Code.TOO_LARGE)

        check(h.STRONG)
        self.expect(client.attempt(h.transaction(h.read_operation(b"h/", b"h0"))), Code.TOO_LARGE, str(1920 << 10))
        client.commit(h.transaction(h.put_operation(b"h/b", keep_value=True)))
        client.commit(h.transaction(h.delete_operation(b"h/", b"h0")))
        check(h.as_of(index))
        self.assertEqual([len(value or b"") for _, value in client.versions(b"h/b")], [1535 << 10, 1535 << 10, 0])

        client.commit(h.transaction(*(h.put_operation(b"h/bb%d" % n) for n in range(3000))))
        self.assertEqual([list(page.records) for page in client.pages(b"h/bb", b"h0", h.as_of(index))], [[], [b"h/c"]])
        for number in range(4):
            client.commit(h.transaction(h.put_operation(b"h/d%d" % number, values[b"h/b"])))
        self.assertEqual([list(page.records) for page in client.pages(b"h/c", b"h0", h.as_of(index))], [[b"h/c"], []])

    def test_a_page_continues_over_more_deleted_keys_than_one_job_skips(self):
        client, large = self.client, b"v" * 500_000  # more than the memory that is reserved for a page of one key
        for batch in range(10):
            client.commit(h.transaction(*(h.put_operation(b"h/%d/%04d" % (batch, n)) for n in range(2000))))
        client.commit(h.put(b"h/last", large))
        level = h.as_of(client.commit(h.transaction(h.delete_operation(b"h/0", b"h/a"))))
        for restarted in (False, True):  # the deletions are in the memtable, and then in files
            if restarted:
                self.nodes[1].terminate()
                self.nodes[1].start()
                self.nodes.wait_ready()
                client = self.connect(self.nodes[1])
            self.assertEqual(list(next(client.pages(b"h/", b"h0", max_items=1)).records), [b"h/last"])
            self.assertEqual(list(client.scan(b"h/", b"h0", level)), [b"h/last"])
            self.assertEqual(client.read(b"h/last").body, large)

    def test_leases_expire_and_can_be_kept_alive_in_a_frozen_cluster(self):
        client = self.client
        client.commit(h.grant(7))
        self.expect(client.attempt(h.grant(7)), Code.LEASE_EXISTS)
        client.commit(h.put(b"plain", b"v", lease=7))
        self.assertEqual([client.read(b"plain").record, client.scan(b"", b"")[b"plain"]], [(b"v", 0, 0, 7)] * 2)
        self.assertEqual(decode(client.leases(7).body)[2], [b"plain"])
        client.commit(h.grant(9, ttl_us=10**6))
        wait_until(lambda: total(self.nodes[1], "quorate_expired_leases_total") == 1, 20, self.nodes.logs, interval=0.3)
        self.assertEqual(total(self.nodes[1], "quorate_leases"), 1)
        wait_until(lambda: self.nodes.quorate("freeze", "on")[0] == 0, 20, self.nodes.logs)
        client.commit(h.keep(7))
        for command in (h.grant(8), h.revoke(7), h.compact(), h.transaction(h.put_operation(b"k"))):
            self.expect(client.attempt(command), Code.FROZEN)
        self.assertEqual(self.nodes.quorate("freeze", "off")[0], 0)
        client.commit(h.revoke(7))
        self.assertIsNone(client.read(b"plain").record)
        for reply in (client.attempt(h.keep(7)), client.leases(7), client.attempt(h.put(b"k", b"", lease=7))):
            self.expect(reply, Code.LEASE_NOT_FOUND, "lease 7")

    def test_a_restore_raises_the_floor_and_a_full_database_can_be_shrunk(self):
        self.client.commit(h.grant(7))
        created = self.client.commit(h.put(b"h/a", b"1"))
        index = self.client.commit(h.put(b"h/a", b"2", lease=7))
        backup = self.nodes.directory / "backup"
        self.assertEqual(self.nodes.quorate("backup", backup)[0], 0)
        restored = self.cluster(1, "--restore", str(backup), "--max-database-bytes", "1")
        token = Token(self.client.cluster_id, self.client.incarnation, 0, index)
        _hook.prepare(restored)
        restored[1].hook.slow_syncs(0.2)
        restored[1].start(bootstrap=True)
        wait_until(lambda: restored[1].says("id"), 30, restored.logs)
        self.expect(self.connect(restored[1]).read(b"h/a", h.as_of(token)), Code.DIVERGED)  # before the first commit
        restored[1].hook.slow_syncs(0)
        restored.wait_ready()
        client = self.connect(restored[1])
        self.expect(client.read(b"h/a", h.as_of(token)), Code.DIVERGED)
        floor = client.floor()
        self.assertGreater(floor, index + 1000)
        self.assertEqual(client.read(b"h/a", h.as_of(index)).have_and_want, (floor, index))
        self.assertEqual(client.read(b"h/a", h.as_of(floor)).record, (b"2", created, 2, 7))

        wait_until(
            lambda: client.attempt(h.transaction(h.put_operation(b"k"))).code == Code.DISK_FULL, 20, restored.logs
        )
        self.expect(client.attempt(h.grant()), Code.DISK_FULL, "quorate history compact")
        for command in (
            h.keep(7),
            h.revoke(7),
            h.transaction(h.delete_operation(b"h/", b"h0")),
            h.compact(),
            h.history_on(b"h/", retention_us=10**6),
            h.history_off(),
        ):
            client.commit(command)
        wait_until(lambda: total(restored[1], "quorate_history_changes") == 0, 20, restored.logs)
        self.assertEqual(total(restored[1], "quorate_history_removal_backlog_entries"), 0)


class Permissions(NodesTest):
    def test_the_current_permissions_decide(self):
        cluster = self.cluster(1)
        certs = cluster.secure()
        self.start(cluster)
        admin = self.enable(cluster, tls=cluster[1].tls)
        admin.commit(h.grant(1))
        admin.commit(h.put(b"h/theirs/a", b"secret", lease=1))
        level = h.as_of(admin.commit(h.put(b"h/mine/a", b"v")))
        cluster.restrict()
        context = ssl.create_default_context(cafile=certs / "authority.crt")
        context.load_cert_chain(certs / "client.crt", certs / "client.key")
        user = self.connect(cluster[1], context)
        self.assertEqual(user.read(b"h/theirs/a", level).body, b"secret")
        self.assertEqual(
            cluster.quorate("role", "set", "clients", "--grant", "read,write:h/mine/", env=cluster.operator)[0], 0
        )

        for reply in (
            user.read(b"h/theirs/a", level),
            user.read_keys([b"h/mine/a", b"h/theirs/a"], level),
            next(user.pages(b"h/", b"h0", level)),
            user.history(b"h/theirs/a"),
        ):
            self.expect(reply, Code.DENIED)
        shown = user.leases(1)  # A reader sees the TTL, but neither owner nor keys.
        self.expect(shown, Code.OK)
        self.assertEqual([word in shown.body for word in (b"operator", b"theirs")], [False, False])
        for command in (
            h.history_on(b"h/"),
            h.history_off(),
            h.compact(),
            h.keep(1),
            h.revoke(1),
            h.put(b"h/mine/b", b"", lease=1),
            h.transaction(h.read_operation(b"h/", b"h0")),
            h.transaction(h.put_operation(b"h/mine/b"), h.delete_operation(b"h/t", b"h/u")),
        ):
            self.expect(user.attempt(command), Code.DENIED)
        self.assertEqual(list(user.scan(b"h/mine/", b"h/mine0", level)), [b"h/mine/a"])
        self.assertEqual(len(user.versions(b"h/mine/a")), 1)
        self.assertEqual(user.floor(), admin.floor())
        user.commit(h.grant(2))
        self.assertEqual((user.lease_ids(), admin.lease_ids()), ([2], [1, 2]))

    def test_reads_count_what_they_visit_against_the_quota(self):
        cluster = self.cluster(1)
        certs = cluster.secure()
        self.start(cluster)
        admin = self.enable(cluster, tls=cluster[1].tls)
        level = h.as_of(admin.commit(h.put(b"other", b"")))
        admin.commit(h.put(b"h/later", b"v" * 200_000))
        cluster.restrict()
        cluster.administer("user", "set", "client", "--roles", "clients", "--limits", "bytes=50KiB")
        context = ssl.create_default_context(cafile=certs / "authority.crt")
        context.load_cert_chain(certs / "client.crt", certs / "client.key")
        user = self.connect(cluster[1], context)
        # These writes come last, because the compaction after the next flush removes their tombstones.
        admin.commit(h.transaction(*(h.put_operation(b"deleted/%d" % n) for n in range(4000))))
        admin.commit(h.transaction(h.delete_operation(b"deleted/", b"deleted0")))
        # The first two return nothing. All requests together are too small to reach the quota.
        for read in (
            lambda: next(user.pages(b"deleted/", b"deleted0")),
            lambda: next(user.pages(b"h/", b"h0", level)),
            lambda: user.read_keys([b"h/later"]),
            lambda: user.history(b"h/later"),
        ):
            wait_until(lambda: user.read(b"other").code == Code.OK, 20, "the quota does not recover")
            self.assertIn(Code.OVERLOADED, [read().code for _ in range(10)])


class ThreeNodes(NodesTest):
    def test_a_node_answers_without_a_quorum_also_after_a_restart(self):
        cluster = self.start(self.cluster(3, "--election-timeout", "2s", network="proxy"))
        writer = self.enable(cluster)
        leader = cluster.leader()
        follower = next(node for node in cluster if node is not leader)
        old, new = (writer.commit(h.put(b"h/a", value)) for value in (b"old", b"new"))
        reader = self.connect(follower)
        self.assertEqual(reader.read(b"h/a", h.as_of(new)).body, b"new")

        # The follower's log gets an entry that it cannot know to be committed, so it has not caught up after its restart.
        third = next(node for node in cluster if node not in (leader, follower))
        cluster.network.blackhole(follower.id, leader.id)
        third.kill()
        last = leader.status()["last_index"]  # the follower may still lack a committed entry
        writer.send_write(h.put(b"h/a", b"uncommitted"))
        wait_until(lambda: (follower.says("durable_index") or 0) > last, 20, cluster.logs)
        cluster.network.partition([follower.id], [leader.id, third.id])

        def check(client):
            self.assertEqual([client.read(b"h/a", h.as_of(index)).body for index in (old, new)], [b"old", b"new"])
            self.assertEqual(client.scan(b"h/", b"h0", h.as_of(old))[b"h/a"][0], b"old")
            self.expect(client.read(b"h/a", h.as_of(last + 1, refuse=True)), Code.NOT_CAUGHT_UP)

        check(reader)
        follower.terminate()
        follower.start()
        wait_until(follower.status, 20, cluster.logs)
        reader = self.connect(follower)
        self.expect(reader.read(b"h/a", h.EVENTUAL), Code.NOT_CAUGHT_UP)
        check(reader)


if __name__ == "__main__":
    unittest.main()
