"""Snapshots and hashes. The tests that restore a snapshot run only if etcd is installed."""

import contextlib
import json
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import free_ports, wait_until
from etcd_client import GrpcClient, GrpcError, unb64
from etcd_client.snapshot import Snapshot, receive_blobs
from etcd_launcher import EtcdLauncher
from etcd_support import EtcdTest

INVALID_ARGUMENT, PERMISSION_DENIED, RESOURCE_EXHAUSTED, FAILED_PRECONDITION, OUT_OF_RANGE = 3, 7, 8, 9, 11
ALL = {"key": b"\0", "range_end": b"\0"}


def fields(records):
    return sorted(
        (one.key, hash(one.value), one.create_revision, one.mod_revision, one.version, one.lease) for one in records
    )


def watch(client, revision):
    stream = client.stream("Watch")
    stream.send(create_request={**ALL, "start_revision": revision})
    assert stream.receive().created
    return stream


class SnapshotTest(EtcdTest):
    prefix = "etcd/"

    def setUp(self):
        self.call = self.grpc().call
        self.call("DeleteRange", **ALL)
        self.directory = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.directory)

    def snapshot(self, node=None, metadata=None):
        return Snapshot(receive_blobs(self.grpc(node).start("Snapshot", metadata)))

    def fill_two_runs(self):
        for number in range(10):
            self.call("Put", key=f"big{number * 7 % 10}", value=os.urandom(1 << 20))

    def etcdutl(self, *words):
        program = "etcdutl" if shutil.which("etcdutl") else "etcdctl"
        done = subprocess.run(
            [program, "snapshot", *words], capture_output=True, text=True, timeout=60, cwd=self.directory
        )
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def restore(self, snapshot):
        """Returns a client of an etcd that runs on the snapshot."""
        if not shutil.which("etcd"):
            self.skipTest("etcd is not installed (./run setup peers)")
        ports = free_ports(2)
        member = EtcdLauncher("data", *(f"http://127.0.0.1:{port}" for port in ports))
        (self.directory / "s.db").write_bytes(snapshot.data)
        self.etcdutl("restore", "s.db", *member.identity())
        etcd = subprocess.Popen(member.command("--logger=zap", "--log-level=error"), cwd=self.directory)
        self.addCleanup(etcd.wait)
        self.addCleanup(etcd.kill)

        def is_ready():
            with contextlib.suppress(OSError, GrpcError), contextlib.closing(
                GrpcClient(("127.0.0.1", ports[0]))
            ) as probe:
                return probe.call("/grpc.health.v1.Health/Check") is not None

        wait_until(is_ready, 30, "etcd does not start")
        connection = GrpcClient(("127.0.0.1", ports[0]))
        self.addCleanup(connection.close)
        return connection


class ThreeNodes(SnapshotTest):
    size = 3

    def test_etcdctl_saves_checks_and_restores(self):
        self.call("Put", key="a", value="1")
        revision = self.call("LeaseGrant", TTL=600).header.revision
        self.etcdctl("snapshot", "save", self.directory / "s.db", node=self.cluster[3])
        self.assertGreaterEqual(json.loads(self.etcdutl("status", "s.db", "-w", "json"))["revision"], revision)
        self.etcdutl("restore", "s.db", "--data-dir=data")

    def test_writes_and_compactions_do_not_change_a_running_snapshot(self):
        self.fill_two_runs()
        self.call("Txn", success=[{"request_put": {"key": bytes([number])}} for number in range(0, 256, 3)])
        expected = self.call("Range", **ALL).kvs
        stream = self.grpc(self.cluster[2]).start("Snapshot")
        first = stream.receive()
        self.call("Compact", revision=self.call("DeleteRange", **ALL).header.revision)
        rest = receive_blobs(stream)
        snapshot = Snapshot(first.blob + rest)
        self.assertEqual((first.remaining_bytes, first.header.revision), (len(rest) - 32, snapshot.revision))
        self.assertEqual(fields(snapshot.keys().values()), fields(expected))
        self.assertEqual(list(snapshot.buckets["key"]), sorted(snapshot.buckets["key"]))

    def test_native_keys(self):
        lease = self.call("LeaseGrant", TTL=500, ID=(1 << 52) + 3600).ID
        self.call("Put", key="leased", lease=lease)
        for words in (("outside", "x"), ("etcd/", "x"), ("etcd/expiring", "x", "--ttl", "1h")):
            self.cluster.administer("put", *words)
        snapshot = self.snapshot()
        ttls = {one.id: one.ttl for one in snapshot.messages("lease", "Lease")}
        by_key = {key: ttls[record.lease] for key, record in snapshot.keys().items()}
        self.assertIn(by_key.pop(b"expiring"), range(3400, 3637))
        self.assertEqual(by_key, {b"leased": 500})

    def test_the_last_revision_keeps_its_deletions(self):
        def attempt():  # The leader's own commands take revisions too.
            self.call("Put", key="gone")
            revision, snapshot = self.call("DeleteRange", key="gone").header.revision, self.snapshot()
            return snapshot.revision == revision and snapshot

        snapshot = wait_until(attempt, 30, "no snapshot directly follows the deletion")
        self.assertEqual(list(snapshot.keys(deleted=True)), [b"gone"])
        self.assertEqual(
            [event.kv.key for event in watch(self.restore(snapshot), snapshot.revision).receive().events], [b"gone"]
        )

    def test_etcd_continues_from_a_snapshot(self):
        lease = self.call("LeaseGrant", TTL=600).ID
        for batch in range(12):
            self.call(
                "Txn",
                success=[
                    {
                        "request_put": {
                            "key": f"{number}/{batch % 10}",
                            "value": "v" * 30 * number,
                            "lease": lease * (number % 2),
                        }
                    }
                    for number in range(100)
                ],
            )
        self.call("LeaseGrant", TTL=600)
        snapshot = self.snapshot()
        etcd = self.restore(snapshot)
        listed = etcd.call("Range", **ALL)
        self.assertEqual(
            (listed.header.revision, fields(listed.kvs)), (snapshot.revision, fields(self.call("Range", **ALL).kvs))
        )
        self.assertEqual(watch(etcd, snapshot.revision - 1).receive().compact_revision, snapshot.revision)
        resumed = watch(etcd, snapshot.revision)
        etcd.call("Put", key="0/0")
        self.assertEqual([(event.kv.key, event.kv.version) for event in resumed.receive().events], [(b"0/0", 3)])
        etcd.call("LeaseRevoke", ID=lease)
        deleted = etcd.call("DeleteRange", **ALL)
        etcd.call("Compact", revision=deleted.header.revision, physical=True)
        etcd.call("Defragment")
        self.assertEqual((deleted.deleted, etcd.call("Range", **ALL).count), (500, 0))

    def test_json(self):
        self.call("Put", key="a", value=os.urandom(200_000))
        status, _, body = self.gateway().request("maintenance/snapshot", {})
        snapshot = Snapshot(b"".join(unb64(json.loads(line)["result"]["blob"]) for line in body.splitlines()))
        self.assertEqual((status, list(snapshot.keys())), (200, [b"a"]))
        for method in ("Hash", "HashKV"):
            self.assertEqual(self.gateway().call(f"maintenance/{method.lower()}")["hash"], self.call(method).hash)

    def test_hashes(self):
        def agreed(method, **request):
            hashes = {self.grpc(node).call(method, **request).hash for node in self.cluster}
            self.assertEqual(len(hashes), 1)
            return hashes.pop()

        revision = self.call("Put", key="a", value="1").header.revision
        keys, everything = agreed("HashKV"), agreed("Hash")
        self.call("LeaseGrant", TTL=600)
        self.assertNotEqual(agreed("Hash"), everything)
        self.call("Put", key="a", value="1")
        self.assertNotEqual(agreed("HashKV"), keys)
        self.call("Put", key="b")
        self.call("Compact", revision=revision)
        self.assertEqual(agreed("HashKV", revision=revision), keys)
        self.assertEqual(self.call("HashKV").compact_revision, revision)
        self.assertIn("compacted", self.grpc_error(OUT_OF_RANGE, self.call, "HashKV", revision=revision - 1).message)
        self.assertIn("future", self.grpc_error(OUT_OF_RANGE, self.call, "HashKV", revision=1 << 60).message)
        self.assertEqual(self.etcdctl("endpoint", "hashkv", "--cluster", "--rev", revision).count(f" {keys}"), 3)

    def test_cancelled_snapshots_release_their_workers_and_files(self):
        def open_files():
            count = 0
            for link in Path(f"/proc/{self.cluster[1].process.pid}/fd").iterdir():
                with contextlib.suppress(FileNotFoundError):  # The node has closed it since the listing.
                    count += "etcd-snapshot.tmp (deleted)" in os.readlink(link)
            return count

        self.fill_two_runs()
        stalled = [self.grpc().start("Snapshot") for _ in range(2)]
        for stream in stalled:
            stream.receive()
        self.assertEqual(open_files(), 2)
        waiting = self.grpc().start("Snapshot")
        for stream in stalled:
            stream.cancel()
        self.assertEqual(len(Snapshot(receive_blobs(waiting)).keys()), 10)
        wait_until(lambda: open_files() == 0, 30, "a cancelled snapshot keeps its file open")


class Degraded(SnapshotTest):
    size = 2

    def test_without_a_quorum_and_without_disk_space(self):
        self.fill_two_runs()
        expected = self.call("HashKV").hash
        self.cluster[2].kill()
        error = self.grpc_error(FAILED_PRECONDITION, self.snapshot, metadata={"grpc-timeout": "2S"})
        self.assertIn("--behind-is-fine", error.message)
        self.assertEqual(len(self.snapshot(metadata={"quorate-read": "eventual"}).keys()), 10)
        self.assertEqual(self.call("HashKV").hash, expected)

        if shutil.disk_usage(self.cluster.directory).free >= 1 << 40:
            self.skipTest("the full-disk check needs less than 1 TiB of free space")
        node = self.cluster[1]
        node.terminate()
        node.flags = [*node.flags, "--min-free-bytes", "1TiB"]
        node.start()
        self.cluster[2].start()  # A restarted node serves no reads while its log may end with an uncommitted entry.

        def is_rejected():
            try:
                self.snapshot(node, {"quorate-read": "eventual"})
            except (GrpcError, OSError) as failure:
                return getattr(failure, "code", 0) == RESOURCE_EXHAUSTED and "disk space" in failure.message

        wait_until(is_rejected, 30, "a node without space takes a snapshot")


class Users(SnapshotTest):
    tls = True

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.certify("--clients", "anna")
        cls.cluster.administer(
            "role",
            "set",
            "shop",
            "--grant",
            "read,write,watch:etcd//shop/",
            "--grant",
            "read,watch:other/",
            "--grant",
            "read:etcd/unwatched/",
        )
        cls.cluster.administer("user", "set", "anna", "--roles", "shop", "--new-secret")
        cls.cluster.restrict()

    def test_only_administrators(self):
        for method in ("Snapshot", "Hash", "HashKV"):
            self.grpc_error(PERMISSION_DENIED, self.grpc(user="anna").call, method)

    def test_users_and_roles(self):
        administrator = self.grpc(user="operator")
        administrator.call("UserAdd", name="bob", password="secret")
        administrator.call("UserGrantRole", user="bob", role="shop")
        snapshot = Snapshot(receive_blobs(administrator.start("Snapshot")))
        users = {
            user.name: (user.password[:2], user.options.no_password) for user in snapshot.messages("authUsers", "User")
        }
        self.assertEqual(
            (users[b"anna"], users[b"bob"]), ((b"", False), (b"$2", False))
        )  # Anna can get a new password.
        self.assertEqual(users[b"operator"], (b"", True))
        (shop,) = (role for role in snapshot.messages("authRoles", "Role") if role.name == b"shop")
        self.assertEqual([(one.key, one.range_end) for one in shop.permissions], [(b"/shop/", b"/shop0")])
        self.assertEqual(snapshot.buckets["auth"][b"authEnabled"], b"\1")
        etcd = self.restore(snapshot)
        self.grpc_error(INVALID_ARGUMENT, etcd.call, "Range", key="/shop/a")
        self.assertRaises(GrpcError, etcd.call, "Authenticate", name="anna", password="")
        token = {"token": etcd.call("Authenticate", name="bob", password="secret").token}
        etcd.call("Put", token, key="/shop/a")
        self.grpc_error(PERMISSION_DENIED, etcd.call, "Put", token, key="/other")


if __name__ == "__main__":
    unittest.main()
