"""The backup permission and the record of the last backup, through both ports."""

import json
import os
import re
import time
import unittest

import proto_schema
import wire
from cluster import tls_environment, wait_until
from etcd_client.snapshot import receive_blobs
from etcd_support import EtcdTest
from support import NOT_FOUND, OK, REFUSED, Cluster

SCHEMA = proto_schema.load("client/proto/wire.proto")
PERMISSION_DENIED, SNAPSHOT_READ = 7, 7


def update(**fields):
    return SCHEMA.encode("Command", {"update_backups": fields})


class RecordTest(EtcdTest):
    def back_up(self, *words, **options):
        return self.json("backup", "--force", self.cluster.directory / "backup", *words, **options)

    def record(self):
        return self.cluster.leader().status()["backup"]

    def metric(self, name):
        return float(re.search(rf"(?m)^quorate_backup_{name} (.*)$", self.cluster.leader().http("/metrics")[1])[1])


class Lifecycle(RecordTest):
    size, spares = 3, 1
    flags = ("--segment-bytes", "64KiB", "--log-retain", "64KiB", "--log-max", "256KiB")

    def wait_for_record(self, nodes, index):
        for node in nodes:
            wait_until(lambda node=node: (node.says("backup") or {}).get("index") == index, 30, node.log_tail)
            self.assertEqual(node.status()["backup"]["max_age_seconds"], 3600)

    def test_from_the_first_backup_to_a_restore(self):
        self.assertEqual(
            self.record(), dict(time=None, age_seconds=None, index=None, max_age_seconds=None, overdue=False)
        )
        self.check_that_the_first_backup_is_overdue()
        self.expect(OK, "freeze", "on")
        self.expect(OK, "expect-backups", "1h")
        index = self.back_up()["index"]
        self.expect(OK, "freeze", "off")
        self.wait_for_record(self.cluster, index)
        self.assertIn(f"ago), index {index}, expected every 1h\n", self.expect(OK, "status").decode())
        self.check_a_new_member(index)
        self.check_a_node_without_a_quorum(index)
        self.expect(OK, "verify")

        self.back_up()
        restored = Cluster(1)
        self.addCleanup(restored.stop)
        restored[1].start(bootstrap=True, backup=self.cluster.directory / "backup")
        self.wait_for_record(restored, index)

    def check_that_the_first_backup_is_overdue(self):
        self.expect(OK, "expect-backups", "1s")
        wait_until(lambda: self.record()["overdue"], 10, "no backup is overdue")
        self.expect(OK, "expect-backups", "1s")  # This does not restart the interval.
        self.assertEqual(
            [self.metric(name) for name in ("overdue", "max_age_seconds", "last_timestamp_seconds")], [1, 1, 0]
        )
        self.assertIn(b"last backup: none recorded, expected every 1s, OVERDUE", self.expect(OK, "status"))
        self.assertIn(b"BACKUP OVERDUE", self.quorate("doctor")[1])
        self.expect(OK, "expect-backups", "off")
        self.assertEqual(self.metric("overdue"), 0)

    def check_a_new_member(self, index):
        def log_is_compacted():
            self.expect(OK, "put", "filler", "--stdin", stdin=os.urandom(100_000))
            self.expect(OK, "snapshot")
            return self.cluster.leader().says("log_first_index") > index + 2

        wait_until(log_is_compacted, 30, self.cluster.logs)
        (spare,) = self.cluster.spares
        spare.start()
        self.expect(OK, "member", "add", f"{spare.id}={spare.host}:{spare.peer_port}", "--learner")
        self.wait_for_record([spare], index)
        self.assertGreater(spare.says("snapshots_installed"), 0)

    def check_a_node_without_a_quorum(self, index):
        for node in self.cluster:
            node.kill()
        self.cluster[1].start()
        self.wait_for_record([self.cluster[1]], index)
        self.assertFalse(self.back_up("--node", 1, "--behind-is-fine")["recorded"])
        self.cluster[2].start()
        self.cluster[3].start()
        self.cluster.wait_ready()
        self.wait_for_record(self.cluster, index)


class Streams(RecordTest):
    size = 3

    def finding(self):
        self.expect(OK, "expect-backups", "1s")
        wait_until(lambda: self.record()["overdue"], 30, "no backup is overdue")
        lines = self.quorate("--json", "doctor")[1].decode().splitlines()
        return next(line for line in lines if "BACKUP OVERDUE" in line)

    def stream(self):
        code, _, report = self.quorate("--json", "backup", "-")
        self.assertEqual((code, json.loads(report)["recorded"]), (OK, False))
        return json.loads(report)["index"]

    def test_only_a_confirmed_one_counts(self):
        self.expect(NOT_FOUND, "confirm-backup")
        self.assertNotIn("confirm-backup", self.finding())
        self.stream()
        index, sent = self.stream(), time.time()
        self.assertEqual((self.record()["index"], self.record()["unconfirmed"]["index"]), (None, index))
        for node in self.cluster:
            node.kill()
        for node in self.cluster:
            node.start()
        self.cluster.wait_ready()
        self.assertIn("quorate confirm-backup", self.finding())

        for _ in range(2):
            self.assertEqual(self.json("confirm-backup")["backup_index"], index)
            self.assertEqual(self.record()["index"], index)
            self.assertLessEqual(self.metric("last_timestamp_seconds"), sent)
        self.assertNotIn("confirm-backup", self.finding())

        # A late confirmation does not replace a newer backup.
        self.assertIn("quorate confirm-backup", self.error_of(OK, "backup", "-"))
        index = self.back_up()["index"]
        self.expect(OK, "confirm-backup")
        self.assertEqual(self.record()["index"], index)
        self.expect(OK, "verify")


class StreamsUnderAHold(Streams):
    size = 1
    flags = ("--hold-feature-version", "23")

    def test_only_a_confirmed_one_counts(self):
        index = self.stream()
        self.assertGreater(len(list(self.grpc().start("Snapshot"))), 0)
        self.assertIsNone(self.record()["index"])
        self.assertIn("quorate confirm-backup", self.finding())
        start = time.time()
        self.expect(OK, "confirm-backup")
        self.assertGreaterEqual(self.record()["index"], index)
        self.assertTrue(start <= self.metric("last_timestamp_seconds") <= time.time())


class PartialSnapshot(RecordTest):
    prefix = "etcd/"

    def is_recorded(self):
        revision = self.grpc().call("Put", key="inside").header.revision
        self.assertGreater(len(list(self.grpc().start("Snapshot"))), 0)
        self.expect(OK, "confirm-backup")
        return self.record()["index"] >= revision

    def test_a_snapshot_counts_only_if_it_has_all_keys(self):
        self.assertTrue(self.is_recorded())
        for outside in ("a", "etcd/", "etcd0", "z"):
            self.expect(OK, "put", outside, "x")
            self.assertFalse(self.is_recorded(), outside)
            self.expect(OK, "del", outside)
        self.assertTrue(self.is_recorded())


class StaleNode(RecordTest):
    size = 2

    def test_its_snapshot_has_the_time_of_its_data(self):
        leader = self.cluster.leader()
        leader.kill()
        killed, survivor = time.time(), self.cluster[3 - leader.id]
        time.sleep(0.5)
        with wire.Connection(survivor.address, timeout=20) as connection:
            (reply,) = connection.call_many(
                [(wire.SNAPSHOT, SCHEMA.encode("RequestHeader", {"behind_is_fine": True}), b"")]
            )
        self.assertTrue(killed - 60 < SCHEMA.decode("SnapshotTaken", reply.value).current_at_us / 1e6 < killed)


class Permission(RecordTest):
    tls = True

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.certify("--clients", "job")
        cls.cluster.administer("role", "set", "backups", "--backup")
        cls.cluster.administer("user", "set", "job", "--roles", "backups")
        cls.cluster.restrict()
        cls.job = {**os.environ, **tls_environment(cls.certs, "job")}

    def connect(self, user):
        connection = wire.Connection(self.cluster[1].address, timeout=20, tls=self.tls_context(user, "quorate"))
        self.addCleanup(connection.close)
        return connection

    def test_it_allows_backups_after_etcd_has_edited_the_role(self):
        administrator = self.grpc(user="operator")
        administrator.call("RoleGrantPermission", name="backups", perm={"key": "x"})
        administrator.call("RoleRevokePermission", role="backups", key="x")
        self.assertTrue(self.json("whoami", env=self.job)["roles"][0]["backup"])
        index = self.back_up(env=self.job)["index"]
        self.assertEqual(self.record()["index"], index)
        status, _, body = self.gateway(user="job").request("maintenance/snapshot", {})
        revision = int(json.loads(body.splitlines()[0])["result"]["header"]["revision"])
        self.assertEqual((status, self.record()["index"]), (200, index))
        self.expect(OK, "confirm-backup", env=self.job)
        self.etcdctl("snapshot", "save", self.cluster.directory / "s.db", user="job")
        self.assertEqual(self.record()["index"], revision)
        self.expect(OK, "confirm-backup", env=self.job)
        self.assertGreater(self.record()["index"], revision)

    def test_it_allows_nothing_else(self):
        for words in (
            "get k",
            "put k v",
            "scan",
            "freeze on",
            "expect-backups off",
            "access off",
            "verify",
            "lease grant 1m",
        ):
            self.assertIn("permission", self.error_of(REFUSED, *words.split(), env=self.job))
        for method in ("Hash", "HashKV", "Defragment", "UserList"):
            self.grpc_error(PERMISSION_DENIED, self.grpc(user="job").call, method)
        for fields in ({"current_at_us": 1}, {"sent_at_us": 1}):
            self.assertEqual(self.connect("client").write(update(**fields)).code, wire.Code.DENIED)

    def test_an_etcd_snapshot_does_not_count_by_being_read(self):
        self.grpc().call("Put", key="k", value=os.urandom(150_000))
        before = self.record()["index"]
        stream = self.grpc(user="job", window=1 << 14).start("Snapshot")
        revision = stream.receive().header.revision
        self.assertEqual(self.record()["index"], before)
        receive_blobs(stream)
        self.assertEqual((self.record()["index"], self.record()["unconfirmed"]["index"]), (before, revision))
        self.expect(OK, "confirm-backup", env=self.job)
        self.assertEqual(self.record()["index"], revision)

    def test_a_client_cannot_move_the_record_into_the_future_or_back(self):
        job, start = self.connect("job"), time.time()
        for fields in ({"current_at_us": 2**64 - 1, "now_us": 2**64 - 1}, {"current_at_us": 1, "now_us": 1}):
            self.assertTrue(job.write(update(**fields), 10_000).ok)
            self.assertTrue(start <= self.metric("last_timestamp_seconds") <= time.time())
        for fields in ({}, {"sent_at_us": 0}, {"max_age_us": 1}, {"max_age_us": 2**63}):
            self.assertEqual(job.write(update(**fields)).code, wire.Code.INVALID)

    def test_snapshots_and_chunks_are_limited(self):
        job, take = self.connect("job"), [(wire.SNAPSHOT, b"", b"")]
        wait_until(lambda: job.call_many(take)[0].code == wire.Code.OVERLOADED, 30, "snapshots are not paced")
        (reply,) = self.connect("operator").call_many(take)
        self.assertTrue(reply.ok, reply)
        chunk = SCHEMA.encode(
            "SnapshotRead", {"snapshot": SCHEMA.decode("SnapshotTaken", reply.value).id, "file": 0, "bytes": 1}
        )

        def codes(count):
            return {one.code for one in job.call_many([(SNAPSHOT_READ, chunk, b"")] * count)}

        wait_until(lambda: wire.Code.OVERLOADED in codes(1000), 30, "chunks are not limited")
        self.assertEqual(codes(48), {wire.Code.OK})
        self.assertTrue(self.back_up(env=self.job)["recorded"])


if __name__ == "__main__":
    unittest.main()
