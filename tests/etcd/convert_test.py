"""quorate-convert, and clusters that are restored from its backups. The real files come from tests/compat/make_etcd_data.py."""

import fcntl
import gzip
import json
import os
import shutil
import struct
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import wait_until
from etcd_builder import STORED, EtcdBuilder, revision_key, snap_file, wal_segment, with_trailer
from etcd_client import b64
from etcd_support import EtcdTest
from nemesis import _tables
from processes import BIN, ROOT
from support import Cluster

FAILED, USAGE = 1, 2
DENIED, OUT_OF_RANGE = 7, 11
ALL = {"key": b"\0", "range_end": b"\0"}
FIELDS = ("key", "value", "create_revision", "mod_revision", "version", "lease")
MAX_KEY, MAX_VALUE = 4096, 1536 << 10


class Conversion(EtcdTest):
    @classmethod
    def setUpClass(cls):
        """Each test restores its own cluster."""

    def setUp(self):
        self.directory = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.directory)
        self.backup = self.directory / "out/backup"
        self.backup.parent.mkdir()

    def run_converter(self, code, *words, stdin=b""):
        done = subprocess.run([BIN / "quorate-convert", *words], input=stdin, capture_output=True, timeout=120)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return (done.stdout + done.stderr).decode()

    def convert(self, source, *flags, code=0):
        """`source` is a path, or bytes for stdin. Only a success may leave a file."""
        self.backup.unlink(missing_ok=True)
        path, stdin = ("-", source) if isinstance(source, bytes) else (source, b"")
        report = json.loads(self.run_converter(code, "--json", path, self.backup, *flags, stdin=stdin))
        self.assertEqual(list(self.backup.parent.iterdir()), [] if code else [self.backup])
        return report

    def check_missing_writes(self, source, reason):
        """Returns the report of the conversion that accepts the loss."""
        error = self.convert(source, code=FAILED)["error"]
        self.assertRegex(error, f"may lack acknowledged writes: .*{reason}.*--accept-missing-writes")
        report = self.convert(source, "--accept-missing-writes")
        self.assertIn(reason, report["warnings"][0])
        return report

    def restore(self, size=1):
        self.cluster = Cluster(size, flags=("--restore", str(self.backup)))
        self.addCleanup(self.cluster.stop)
        self.cluster.serve_etcd()
        self.certs = self.cluster.secure() if self.tls else None
        self.cluster.__enter__()
        self.cluster.wait_ready()
        return self.grpc()

    def unpack(self, version):
        directory = self.directory / version
        shutil.unpack_archive(ROOT / f"tests/compat/etcd-{version}.tar.xz", directory)
        return directory, json.loads((directory / "expected.json").read_text())

    def watch(self, start, node=None, **fields):
        stream = self.grpc(node).stream("Watch")
        stream.send(create_request={**(fields or ALL), "start_revision": start, "prev_kv": True})
        self.assertTrue(stream.receive().created)
        return stream

    def events(self, stream, through):
        events = []
        while not events or events[-1].kv.mod_revision < through:
            response = stream.receive()
            self.assertFalse(response.canceled, response)
            events += response.events
        return [
            (event.type, event.kv.key, event.kv.mod_revision, event.prev_kv and event.prev_kv.value) for event in events
        ]

    def check_keys(self, client, etcd):
        stored = {pair.key: {name: pair.field(name) for name in FIELDS} for pair in client.call("Range", **ALL).kvs}
        self.assertTrue(
            stored == etcd.current,
            sorted(key for key in stored | etcd.current if stored.get(key) != etcd.current.get(key)),
        )


class RealFiles(Conversion):
    tls = True

    def test_every_form_of_input(self):
        for version in ("3.4", "3.5"):
            directory, expected = self.unpack(version)
            wanted = {
                "cluster": f"{expected['header']['cluster_id']:016x}",
                "revision": 7,
                "floor": 4,
                "changes": 4,
                "keys": 3,
                "leases": 1,
                "users": 3,
                "roles": 2,
                "access_control": True,
                "backup": str(self.backup),
                "error": None,
            }
            for name in ("snapshot.db", "data", "data/member/snap/db"):
                with self.subTest(version=version, name=name):
                    report = self.convert(directory / name)
                    self.assertEqual({field: report[field] for field in wanted}, wanted)
                    if (version, name) != ("3.4", "snapshot.db"):  # That file has no term.
                        self.assertGreaterEqual(report["term"], expected["header"]["raft_term"])
                    self.assertEqual(report["bytes"], self.backup.stat().st_size)
                    self.assertEqual("--cluster-id" in str(report["warnings"]), name == "snapshot.db")

    def test_keys_passwords_and_permissions(self):
        directory, expected = self.unpack("3.5")
        self.convert(directory / "data")
        client = self.restore()  # Its certificate names an administrator without a password.
        self.assertEqual(
            [{**pair, "key": b64(pair.key), "value": b64(pair.value)} for pair in client.call("Range", **ALL).kvs],
            expected["kvs"],
        )
        app = {"token": client.call("Authenticate", name="app", password="word").token}
        lease = client.call("Range", app, key="app/leased").kvs[0].lease
        self.assertEqual(client.call("LeaseKeepAlive", app, ID=lease).TTL, 600)
        client.call("Put", app, key="app/new", lease=lease)
        client.call("Range", app, key="single")
        self.grpc_error(DENIED, client.call, "Range", app, key="single2")
        self.grpc_error(DENIED, client.call, "Put", app, key="single")

    def test_files_of_etcd_3_6_and_3_7(self):
        shutil.unpack_archive(ROOT / "tests/compat/etcd-3.6-3.7.tar.xz", self.directory)
        for version in ("3.6.14", "3.7.1"):
            self.convert(self.directory / f"etcd-{version}.db")
            pairs = self.restore().call("Range", **ALL).kvs
            expected = json.loads((self.directory / f"etcd-{version}.json").read_text())["kvs"]
            self.assertEqual([{**pair, "key": b64(pair.key), "value": b64(pair.value)} for pair in pairs], expected)

    def test_a_grant_with_an_empty_key_allows_nothing(self):
        etcd = EtcdBuilder()
        etcd.put(b"secret")
        permissions = [{"type": "READWRITE", "key": b"", "range_end": end} for end in (b"", b"\0", b"z")]
        etcd.buckets.update(
            auth={b"authEnabled": b"\1"},
            authRoles={b"app": STORED.encode("Role", {"name": "app", "permissions": permissions})},
            authUsers={
                b"client": STORED.encode("User", {"name": "client", "roles": ["app"]}),
                b"root": STORED.encode("User", {"name": "root", "roles": ["root"]}),
            },
        )
        self.assertEqual(str(self.convert(etcd.encode())["warnings"]).count("allows nothing"), 3)
        client = self.restore()
        for method in ("Range", "Put", "DeleteRange"):
            self.grpc_error(DENIED, client.call, method, key="secret")

    def test_users_need_member_certificates(self):
        self.convert(self.unpack("3.5")[0] / "data")
        cluster = Cluster(1, flags=("--restore", str(self.backup)))
        self.addCleanup(cluster.stop)
        done = subprocess.run(cluster[1].command("--bootstrap"), capture_output=True, text=True, timeout=60)
        self.assertEqual((done.returncode, "--tls-certificate" in done.stderr), (FAILED, True), done.stderr)
        cluster.secure()
        cluster.__enter__().wait_ready()

    def test_a_locked_database(self):
        data = self.unpack("3.5")[0] / "data"
        with open(data / "member/snap/db") as database:
            fcntl.flock(database, fcntl.LOCK_EX)
            self.assertIn("running etcd", self.convert(data, code=FAILED)["error"])

    def test_a_database_behind_its_log(self):
        for version, meta, leftover in (("3.4", {}, "0.tmp"), ("3.5", {b"term": struct.pack(">Q", 2)}, "other")):
            data, etcd = self.unpack(version)[0] / "data", EtcdBuilder()
            etcd.buckets["meta"] = {b"consistent_index": struct.pack(">Q", 6), **meta}
            (data / "member/snap/db").write_bytes(etcd.encode())
            (data / "member/wal" / leftover).touch()
            self.check_missing_writes(data, "behind etcd's write-ahead log")

    def test_the_only_member_needs_no_clean_stop_and_its_database_can_be_copied(self):
        for version in ("3.4", "3.5"):
            data = self.unpack(version)[0] / "data"
            self.assertEqual(self.convert((data / "member/snap/db").read_bytes())["revision"], 7)
        (data / "member/wal/0.tmp").touch()
        self.assertEqual(self.convert(data)["revision"], 7)

    def test_a_missing_or_linked_log(self):
        member = self.unpack("3.5")[0] / "data/member"
        wal, snap = ((member / name).rename(self.directory / f"other-{name}") for name in ("wal", "snap"))
        (member / "snap").symlink_to(snap)
        for source in (member.parent, member, member / "snap", member / "snap/./db"):
            self.check_missing_writes(source, "no readable log")
        (member / "wal").symlink_to(wal)
        self.convert(member.parent)
        segment = next(wal.glob("*.wal"))
        whole = segment.read_bytes()
        for damaged, reason in (
            (whole[:1001], "damaged"),
            (whole.replace(b"gone", b"lost"), "damaged"),
            (b"", "no readable log"),
        ):
            segment.write_bytes(damaged)
            self.check_missing_writes(member.parent, reason)


class Directories(Conversion):
    """The directories of member 1 of three, whose database has applied index 9."""

    def member(self, *records, removed=(), crashed=False):
        data, etcd = Path(tempfile.mkdtemp(dir=self.directory)), EtcdBuilder()
        etcd.buckets["meta"] = {b"consistent_index": struct.pack(">Q", 9), b"term": struct.pack(">Q", 2)}
        etcd.buckets["members"] = {name: b"{}" for name in (b"1", b"7", b"a")}
        etcd.buckets["members_removed"] = {name: b"removed" for name in removed}
        log = wal_segment(("METADATA", "WalMetadata", {"member_id": 1, "cluster_id": 5}), *records)
        files = {"snap/db": etcd.encode(), f"wal/{0:016x}-{0:016x}.wal": log, **({"wal/0.tmp": b""} if crashed else {})}
        for path, content in files.items():
            (data / "member" / path).parent.mkdir(parents=True, exist_ok=True)
            (data / "member" / path).write_bytes(content)
        return data

    def voted(self, term, member, commit=9):
        return "STATE", "WalState", {"term": term, "vote": member, "commit": commit}

    def entry(self, index=9):
        return "ENTRY", "WalEntry", {"term": 2, "index": index, "data": b"request"}


class LastLeader(Directories):
    def test_a_leader_that_has_lost_its_majority_and_has_uncommitted_requests(self):
        led = self.voted(2, 1), self.entry()
        for later in ((), (self.voted(3, 1),), (self.entry(10), self.entry(11), self.voted(3, 1))):
            self.assertEqual(self.convert(self.member(*led, *later, removed=[b"b"]))["warnings"], [])

    def test_followers(self):
        for name, records in {
            "it voted for the leader": (self.voted(2, 7), self.entry()),
            "it has uncommitted requests": (self.voted(2, 7), self.entry(), self.entry(10)),
            "it has campaigned alone": (self.voted(2, 7), self.entry(), self.voted(3, 1)),
            "it has transferred its leadership": (self.voted(2, 1), self.entry(), self.voted(3, 7)),
            "it has only received a snapshot": (self.voted(2, 0), ("SNAPSHOT", "WalSnapshot", {"index": 9})),
        }.items():
            with self.subTest(name):
                self.check_missing_writes(self.member(*records), "was a follower")

    def test_leaders_that_may_lack_writes(self):
        led = self.voted(2, 1), self.entry()
        self.check_missing_writes(self.member(*led, removed=[b"1"]), "removed")
        self.check_missing_writes(self.member(*led, crashed=True), "crash")
        self.check_missing_writes(self.member(*led, self.entry(10), self.voted(2, 1, commit=10)), "behind")
        self.check_missing_writes(self.member(self.voted(2, 1), self.entry(8)), "damaged")

    def test_only_a_snapshot_needs_no_log(self):
        database = (self.member() / "member/snap/db").read_bytes()
        self.check_missing_writes(database, "without the log")
        self.convert(with_trailer(database))


class V2Keys(Directories):
    def request(self, index, method, path="/1/dir/key", **fields):
        data = STORED.encode("V2Request", {"method": method, "path": path, **fields})
        return "ENTRY", "WalEntry", {"term": 2, "index": index, "data": data}

    def directory_with(self, *requests, snap=None, later=()):
        data = self.member(self.voted(2, 1), *requests, self.entry(), *later)
        if snap is not None:
            (data / f"member/snap/{1:016x}-{1:016x}.snap").write_bytes(snap_file(1, "/1/former"))
            (data / f"member/snap/{2:016x}-{4:016x}.snap").write_bytes(snap)
        return data

    def test_they_prevent_the_conversion(self):
        put = self.request(5, "PUT")
        for name, data in {
            "put": self.directory_with(put),
            "posted": self.directory_with(self.request(5, "POST", "/1/dir")),
            "in a snap file": self.directory_with(snap=snap_file(4, "/1/dir/key")),
            "deleted conditionally": self.directory_with(put, self.request(6, "DELETE", prev_value="other")),
            "deleted without a commit": self.directory_with(put, later=[self.request(10, "DELETE")]),
            "deleted by a replaced entry": self.directory_with(put, self.request(7, "DELETE"), self.entry(6)),
            "beside a deleted directory": self.directory_with(put, self.request(6, "DELETE", "/1/di", recursive=True)),
            "not expired": self.directory_with(self.request(5, "PUT", expiration=9), self.request(6, "SYNC", time=8)),
        }.items():
            with self.subTest(name):
                self.assertRegex(self.convert(data, code=FAILED)["problems"][0], "v2 API.*'/dir/.*--accept-v2-loss")
        self.assertIn("v2 API", self.convert(self.directory_with(put), "--accept-v2-loss")["warnings"][0])

    def test_a_damaged_snap_file_may_have_them(self):
        data = self.directory_with(snap=snap_file(4, "/0/version").replace(b"version", b"VERSION"))
        self.assertRegex(self.convert(data, code=FAILED)["problems"][0], "may have keys of its v2 API.*damaged")

    def test_former_keys_and_members_do_not_count(self):
        put, snap = self.request(3, "PUT"), snap_file(4, "/1/dir/key")
        for name, data in {
            "members": self.directory_with(self.request(5, "PUT", "/0/version"), snap=snap_file(4, "/0/members/1")),
            "deleted": self.directory_with(put, self.request(5, "DELETE")),
            "deleted before the snap file": self.directory_with(put, snap=snap_file(4)),
            "directory deleted": self.directory_with(self.request(5, "DELETE", "/1/dir", recursive=True), snap=snap),
            "expired": self.directory_with(self.request(5, "PUT", expiration=8), self.request(6, "SYNC", time=9)),
        }.items():
            with self.subTest(name):
                self.assertEqual(self.convert(data)["warnings"], [])


class RestoredCluster(Conversion):
    def check_shared_stream(self, starts, served, events):
        """Only the watches from `served` get events, although those of one stream can share pages."""
        stream = self.grpc().stream("Watch")
        for _ in range(2):
            for start in starts:
                stream.send(create_request={**ALL, "start_revision": start})
            responses = [stream.receive() for _ in range(2 * len(starts))]
            answers = sorted(
                (one.watch_id, len(one.events), one.compact_revision > 0) for one in responses if not one.created
            )
            self.assertEqual(
                [answer[1:] for answer in answers],
                [(events, False) if start == served else (0, True) for start in starts],
            )

    def test_watches_resume_or_are_compacted(self):
        etcd = EtcdBuilder()
        for key, value in ((b"lock", b"0"), (b"a", b"1"), (b"a", b"2"), (b"z", b"3")):
            etcd.put(key, value)
        last = etcd.delete(b"a", sub=1)
        etcd.buckets["meta"] = {b"finishedCompactRev": revision_key(2), b"scheduledCompactRev": revision_key(3)}
        self.convert(with_trailer(etcd.encode()))
        client = self.restore(size=2)
        swapped = client.call(
            "Txn",
            compare=[{"key": "lock", "target": "MOD", "mod_revision": 2}],
            success=[{"request_delete_range": {"key": "lock"}}],
        )
        now = swapped.header.revision
        self.assertTrue(swapped.succeeded)
        self.assertTrue(10**9 < now < 10**14, now)
        changes = [
            ("PUT", b"a", 3, None),
            ("PUT", b"a", 4, b"1"),
            ("PUT", b"z", 5, None),
            ("DELETE", b"a", 5, b"2"),
            ("DELETE", b"lock", now, b"0"),
        ]

        def check(node):
            self.assertEqual(self.events(self.watch(3, node), now), changes)
            self.assertEqual(self.events(self.watch(last + 1, node), now), changes[-1:])
            self.assertEqual(self.events(self.watch(3, node, key="lock"), now), changes[-1:])
            self.assertEqual(self.watch(2, node).receive().compact_revision, 3)
            # This watcher has seen a write that etcd took after the snapshot.
            floor = self.watch(last + 2, node, key="quiet").receive().compact_revision
            self.assertTrue(last + 2 < floor <= now, floor)
            self.assertEqual(self.events(self.watch(floor, node), now), changes[-1:])
            call = self.grpc(node).call
            self.assertEqual([pair.value for pair in call("Range", **ALL, revision=4).kvs], [b"2", b"0"])
            for read in ({"key": "z", "revision": last + 1}, {**ALL, "revision": last + 1}):
                self.grpc_error(OUT_OF_RANGE, call, "Range", **read)
                self.grpc_error(
                    OUT_OF_RANGE, call, "Txn", success=[{"request_range": read}, {"request_put": {"key": "x"}}]
                )

        check(self.cluster[1])
        for starts in ((3, last + 2), (last + 2, 3)):
            self.check_shared_stream(starts * 4, served=3, events=len(changes))
        self.cluster[1].terminate()
        self.cluster[2].kill()
        for node in self.cluster:
            node.start(bootstrap=True)
        self.cluster.wait_ready()
        for node in self.cluster:
            check(node)
        self.assertEqual(self.cluster.quorate("verify")[0], 0)
        self.cluster.administer("backup", "--force", self.backup)
        self.restore()
        self.assertGreater(self.watch(last + 1).receive().compact_revision, now)

    def test_a_new_member_receives_the_converted_history(self):
        etcd, cluster_id = EtcdBuilder(), 2**64 - 3
        etcd.put(b"a", b"1")
        last = etcd.delete(b"a")
        self.convert(etcd.encode(), "--cluster-id", str(cluster_id))
        self.restore(size=3)
        node = next(node for node in self.cluster if node is not self.cluster.leader())
        node.kill()
        shutil.rmtree(node.files)
        node.joins, node.flags = True, [flag for flag in node.flags if flag not in ("--restore", str(self.backup))]
        node.start()
        self.cluster.administer("member", "replace", str(node.id))
        self.cluster.wait_ready()
        self.assertEqual(self.grpc(node).call("Range", key="a").header.cluster_id, cluster_id)
        self.assertEqual(self.events(self.watch(2, node), last), [("PUT", b"a", 2, None), ("DELETE", b"a", last, b"1")])
        self.assertGreater(self.watch(last + 2, node).receive().compact_revision, last + 2)
        self.assertEqual(self.cluster.quorate("verify")[0], 0)

    def test_leases_and_the_removal_of_history(self):
        etcd = EtcdBuilder()
        for lease, ttl in ((-5, 600), (1, 1), (2**63 - 1, 9 * 10**9)):
            etcd.grant(lease, ttl)
            etcd.put(b"moved", lease=lease)
            etcd.put(b"%d" % lease, lease=lease)
        etcd.put(b"orphan", lease=99)
        self.assertIn("'orphan'", str(self.convert(etcd.encode())["warnings"]))
        client = self.restore()
        wait_until(lambda: not client.call("Range", key="1").kvs, 30, "the lease does not expire")
        lease = client.call("LeaseTimeToLive", ID=-5, keys=True)
        self.assertEqual((lease.grantedTTL, lease.field("keys")), (600, [b"-5"]))
        client.call("LeaseRevoke", ID=-5)
        del etcd.current[b"1"], etcd.current[b"-5"]
        etcd.current[b"orphan"]["lease"] = 0
        self.check_keys(client, etcd)
        client.call("Compact", revision=client.call("LeaseGrant", TTL=600).header.revision)

        def is_empty():
            status = json.loads(self.cluster.quorate("--json", "history", "status")[1])
            return status["changes"] == status["bytes"] == 0

        wait_until(is_empty, 30, "converted history remains")

    def test_long_values_are_stored_separately_while_they_are_needed(self):
        etcd, size = EtcdBuilder(), 100_000
        compacted, past, current, replaced, last, deleted, orphan = (os.urandom(size) for _ in range(7))
        etcd.put(b"z", compacted)
        etcd.put(b"z", past)
        floor = etcd.put(b"short")
        etcd.buckets["meta"][b"finishedCompactRev"] = revision_key(floor)
        changes = [
            ("PUT", b"z", etcd.put(b"z", current), past),
            ("PUT", b"twice", etcd.put(b"twice", replaced), None),
        ]
        etcd.put(b"twice", last, sub=1)
        changes += [
            ("PUT", b"gone", etcd.put(b"gone", deleted), None),
            ("DELETE", b"gone", etcd.delete(b"gone"), deleted),
            ("PUT", b"orphan", etcd.put(b"orphan", orphan, lease=99), None),
        ]
        etcd.current[b"orphan"]["lease"] = 0
        self.assertEqual(self.convert(etcd.encode())["bytes"] // size, 5)
        subprocess.run([BIN / "quorate-inspect", "backup", self.backup, "--verify"], check=True, capture_output=True)
        client = self.restore(size=2)

        def separate_values():
            tables = _tables.tables_in(self.cluster[1].files)
            return sum(table.blocks["footer"].stop for table in tables if table.family == "values") // size

        def compact(revision, remaining):
            client.call("Compact", revision=revision)
            self.check_keys(client, etcd)  # After this strong read, node 1 has applied the compaction.
            client.call("Defragment")
            wait_until(lambda: separate_values() == remaining, 60, separate_values, interval=0.2)
            self.check_keys(client, etcd)
            self.assertEqual(self.cluster.quorate("verify")[0], 0)

        self.assertEqual(separate_values(), 5)
        self.assertTrue(self.events(self.watch(floor + 1), etcd.revision) == changes)
        compact(floor + 2, remaining=4)
        self.assertTrue(self.events(self.watch(floor + 2), etcd.revision) == changes[1:])
        compact(client.call("LeaseGrant", TTL=600).header.revision, remaining=3)

    def test_an_empty_store_keeps_its_identity(self):
        etcd, cluster_id = EtcdBuilder(), 2**64 - 3
        etcd.buckets["meta"] = {b"term": struct.pack(">Q", 2**50), b"storageVersion": b"3.6.0"}
        self.convert(etcd.encode(), "--cluster-id", hex(cluster_id))
        self.assertTrue(self.backup.read_bytes().startswith(b"quorate backup 2\n"))
        subprocess.run([BIN / "quorate-inspect", "backup", self.backup, "--verify"], check=True, capture_output=True)
        header = self.restore().call("Put", key="a").header
        self.assertEqual(header.cluster_id, cluster_id)
        self.assertGreater(header.raft_term, 2**50)  # far ahead of the clock
        self.assertEqual(self.gateway().call("kv/range", key=b64("a"))["header"]["cluster_id"], str(cluster_id))
        self.assertEqual(len(self.events(self.watch(1), header.revision)), 1)
        for form in (cluster_id, f"{cluster_id:x}", float(cluster_id)):
            self.assertEqual(self.cluster.quorate("--cluster-id", form, "get", "a")[0], 0)

    def test_more_data_than_one_sort_run_after_a_revision_bump(self):
        etcd = EtcdBuilder()
        etcd.put(b"k" * MAX_KEY, bytes(MAX_VALUE))
        etcd.revision = bumped = 2**51
        etcd.buckets["key"][revision_key(bumped)] = b""
        etcd.buckets["meta"][b"scheduledCompactRev"] = revision_key(bumped)
        for number in range(700):
            etcd.put(b"\xff" + bytes(number * 7 % 20), b"%5d" % number * 10_000)
        past = {key: pair["value"] for key, pair in etcd.current.items()}
        etcd.delete(b"\xff")
        etcd.put(b"\xff", b"twice in one revision", sub=1)
        self.assertEqual(self.convert(etcd.encode())["changes"], 701)
        client = self.restore()
        self.check_keys(client, etcd)
        self.assertTrue(
            {pair.key: pair.value for pair in client.call("Range", **ALL, revision=etcd.revision - 1).kvs} == past
        )
        self.assertGreater(client.call("Put", key="a").header.revision, bumped + 10**9)


class Checkpoints(Conversion):
    def test_a_lease_keeps_its_remaining_time_and_the_abort_bump_suffices(self):
        etcd = EtcdBuilder()
        etcd.buckets["lease"][struct.pack(">q", 9)] = STORED.encode(
            "Lease", {"id": 9, "ttl": 10**6, "remaining_ttl": 600}
        )
        report = self.convert(etcd.encode())
        client = self.restore()
        lease = client.call("LeaseTimeToLive", ID=9)
        self.assertEqual((lease.grantedTTL, 500 < lease.TTL <= 600), (10**6, True))
        self.assertEqual(client.call("LeaseKeepAlive", ID=9).TTL, 10**6)
        self.assertGreater(report["revision"] + report["abort_bump"], lease.header.revision + 10**10)


class UnusualInput(Conversion):
    def example(self, page_size=4096):
        """With 4 KiB pages, the leaves of the keys are pages 2 and 3, and their branch is page 4."""
        etcd = EtcdBuilder()
        for number in range(16):
            etcd.put(b"%d" % number, bytes(100))
        return etcd.encode(page_size)

    def test_page_sizes_and_a_torn_meta_page(self):
        for size, page in ((1024, 0), (16384, 1), (65536, 0)):
            data = bytearray(self.example(size))
            data[page * size : page * size + 40] = bytes(40)
            self.assertEqual(self.check_missing_writes(bytes(data), "meta page")["keys"], 16)

    def test_damage(self):
        whole = self.example()

        def changed(page, offset, byte):
            at = page * 4096 + offset
            return whole[:at] + bytes([byte]) + whole[at + 1 :]

        for text, data in (
            ("truncated", whole[:-4096]),
            ("truncated", with_trailer(whole)[:-1]),
            ("SHA-256", whole + bytes(32)),
            ("both meta pages", whole[:40]),
            ("used twice", changed(4, 24, 4)),
            ("out of range", changed(4, 24, 99)),
            ("invalid header", changed(4, 10, 1)),
            ("invalid header", changed(2, 15, 255)),
            ("invalid element", changed(2, 10, 7)),
            ("invalid element", changed(2, 31, 255)),
            ("out of order", changed(3, 151, 2)),
            ("revision 2 is invalid", changed(2, 161, 255)),
        ):
            self.assertRegex(self.convert(data, code=FAILED)["error"], "damaged: .*" + text)

    def test_wrong_files(self):
        other = EtcdBuilder()
        del other.buckets["key"]
        for text, source in (
            ("is empty", b""),
            ("gzip", gzip.compress(self.example())),
            ("quorate import", b'{"kvs":[]}'),
            ("not an etcd snapshot", other.encode()),
            ("member/snap/db", self.directory),
            ("does not exist", self.directory / "none"),
        ):
            self.assertIn(text, self.convert(source, code=USAGE)["error"])

    def test_archives(self):
        (self.backup.parent.parent / "snapshot.db").write_bytes(self.example())
        for form in ("zip", "tar"):
            archive = shutil.make_archive(self.directory / "out/archive", form, self.directory, "snapshot.db")
            data = Path(archive).read_bytes()
            Path(archive).unlink()
            self.assertIn(f"is a {form} archive", self.convert(data, code=USAGE)["error"])

    def test_a_corruption_alarm(self):
        etcd = EtcdBuilder()
        etcd.buckets["alarm"] = {STORED.encode("Alarm", {"member_id": 10, "type": "NOSPACE"}): b""}
        self.convert(etcd.encode())
        etcd.buckets["alarm"][STORED.encode("Alarm", {"member_id": 11, "type": "CORRUPT"})] = b""
        self.assertRegex(self.convert(etcd.encode(), code=FAILED)["problems"][0], "CORRUPT alarm for member 0*b,")
        self.assertIn("CORRUPT", self.convert(etcd.encode(), "--accept-corrupt-alarm")["warnings"][0])

    def test_requests_that_exceed_the_default_limits(self):
        def warnings(puts, size):
            etcd = EtcdBuilder()
            for number in range(puts):
                etcd.put(b"%d" % number, bytes(size), sub=number)
            for number in range(puts):
                etcd.delete(b"%d" % number, sub=number)
            return str(self.convert(etcd.encode(), "--cluster-id", "1")["warnings"])

        self.assertEqual(warnings(128, 1000), "[]")
        self.assertRegex(warnings(129, 1), "revision 2 is a transaction of 129 puts.*--etcd-max-txn-ops")
        self.assertIn("over 1.5 MiB", warnings(2, 1 << 20))

    def test_all_problems_are_listed(self):
        etcd = EtcdBuilder()
        etcd.put(b"\x1b" * (MAX_KEY + 1))
        etcd.put(b"large", bytes(MAX_VALUE + 1))
        etcd.buckets["authUsers"][b"odd"] = STORED.encode("User", {"name": "odd", "password": "not a hash"})
        etcd.buckets["meta"][b"storageVersion"] = b"4.0.0"
        self.assertRegex(
            "\n".join(self.convert(etcd.encode(), code=FAILED)["problems"]),
            r"^.*4\.0\.0.*\nthe key '\\x1b.*4097 bytes.*\nthe value of 'large'.*\n.*odd.*$",
        )

    def test_oversized_data_in_the_past_only_shortens_history(self):
        etcd = EtcdBuilder()
        etcd.put(b"k" * (MAX_KEY + 1))
        etcd.put(b"large", bytes(MAX_VALUE + 1))
        etcd.delete(b"k" * (MAX_KEY + 1))
        replaced = etcd.put(b"large")
        etcd.put(b"later")
        report = self.convert(etcd.encode())
        self.assertEqual((report["keys"], report["floor"], report["changes"]), (2, replaced + 1, 1))

    def test_nothing_is_overwritten_by_accident(self):
        source = self.directory / "db"
        source.write_bytes(self.example())
        self.backup.write_bytes(b"old")
        self.assertIn("--force", self.run_converter(USAGE, source, self.backup))
        self.run_converter(FAILED, "--force", "-", self.backup, stdin=self.example()[:-1])
        self.assertEqual(self.backup.read_bytes(), b"old")
        self.assertIn("overwrite the input", self.run_converter(USAGE, "--force", source, source))
        self.assertIn("--restore", self.run_converter(0, "--force", "-v", source, self.backup))
        self.assertIn("already a Quorate backup", self.run_converter(USAGE, "--force", self.backup, source))


if __name__ == "__main__":
    unittest.main(verbosity=2)
