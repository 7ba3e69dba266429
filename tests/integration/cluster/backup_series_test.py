"""Unattended backups: `quorate backup --dir --keep`, the restore test, and the manual's recipe for undoing a delete."""

import fcntl
import json
import os
import pathlib
import random
import re
import resource
import shutil
import signal
import subprocess
import tempfile
import unittest

from cluster import BIN, wait_until
from manual import code_blocks
from support import INTERRUPTED, OK, OTHER, USAGE, Cluster, ClusterTest


def corrupt(file):
    data = bytearray(file.read_bytes())
    data[len(data) // 2] ^= 1
    file.write_bytes(data)


class Series(ClusterTest):
    size = 1

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.administer("expect-backups", "1h")
        for key in "ab":
            assert cls.cluster.quorate("put", key, "--stdin", stdin=random.Random(key).randbytes(1 << 20))[0] == OK

    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(dir=self.cluster.directory))

    def backup(self, *arguments):
        return pathlib.Path(self.json("backup", "--dir", self.directory, *arguments)["file"])

    def start(self, keep, **options):
        command = [
            BIN / "quorate",
            "--endpoints",
            self.cluster.endpoints(),
            "backup",
            "--dir",
            self.directory,
            f"--keep={keep}",
        ]
        process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, **options)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def files(self):
        return set(self.directory.iterdir())

    def recorded_index(self):
        return self.json("status")["backup"]["index"]

    def test_the_newest_are_kept(self):
        self.directory /= "new/nested"
        made = [self.backup() for _ in range(3)]
        self.assertRegex(made[0].name, r"^quorate-[0-9a-f]{16}-\d{8}T\d{6}Z-000001\.backup$")
        self.assertEqual(len(self.files()), 3)
        report = self.json("backup", "--dir", f"{self.directory}/", "--keep", 2)
        self.assertEqual(self.files(), {made[2], pathlib.Path(report["file"])})
        self.assertCountEqual(report["removed"], map(str, made[:2]))
        self.assertEqual((report["recorded"], report["warnings"], report["index"]), (True, [], self.recorded_index()))

    def test_a_clock_that_was_set_back_does_not_change_the_order(self):
        first = self.backup()
        future = first.rename(first.with_name(re.sub(r"-\d{8}T", "-20990101T", first.name)))
        os.utime(future, (4e9, 4e9))
        made = {self.backup("--keep", 2) for _ in range(2)}
        self.assertEqual(self.files(), made)

    def test_an_older_series_that_is_copied_back_does_not_displace_newer_backups(self):
        older = self.backup()
        older.rename(older.with_suffix(".away"))
        newer = self.backup()
        older.with_suffix(".away").rename(older.with_name(older.name.replace("-000001.", "-000009.")))
        last = self.backup("--keep", 2)
        self.assertEqual(self.files(), {newer, last})

    def test_a_clone_and_its_original_remove_only_their_own_backups(self):
        def named(report):
            return {pathlib.Path(warning.split()[0]) for warning in report["warnings"]}

        originals = [self.backup() for _ in range(4)]
        os.truncate(originals[0], 5000)
        with Cluster(1, flags=["--restore", str(originals[1])]) as clone:
            clone.wait_ready()
            reports = [
                json.loads(clone.quorate("--json", "backup", "--dir", self.directory, "--keep", 2)[1]) for _ in range(3)
            ]
        clones = {pathlib.Path(report["file"]) for report in reports[1:]}
        self.assertEqual((self.files(), named(reports[2])), ({*originals, *clones}, {*originals}))
        self.assertIn("another incarnation", reports[2]["warnings"][0])

        report = self.json("backup", "--dir", self.directory, "--keep", 2)
        self.assertEqual((self.files(), named(report)), ({*clones, originals[3], pathlib.Path(report["file"])}, clones))

    def test_a_file_of_an_unknown_incarnation_stays(self):
        unknown = self.backup()
        os.truncate(unknown, 40)
        report = self.json("backup", "--dir", self.directory, "--keep", 1)
        self.assertEqual(self.files(), {unknown, pathlib.Path(report["file"])})
        self.assertEqual([warning.split()[0] for warning in report["warnings"]], [str(unknown)])

    def test_damaged_files_do_not_displace_good_ones(self):
        good, flipped, truncated, empty = (self.backup() for _ in range(4))
        corrupt(flipped)
        os.truncate(truncated, 5000)
        os.truncate(empty, 0)
        report = self.json("backup", "--dir", self.directory, "--keep", 2)
        self.assertEqual(
            [warning.split()[0] for warning in report["warnings"]], [str(empty), str(truncated), str(flipped)]
        )
        self.assertIn(good, self.files())
        last = self.backup("--keep", 2)
        self.assertEqual(self.files(), {pathlib.Path(report["file"]), last})

    def test_other_files_stay(self):
        own, text, link, pipe, foreign = (self.backup() for _ in range(5))
        for name in ("monday.backup", "monday.backup.tmp", f"{own.name}.gz", f"{own.stem}-keep.backup"):
            shutil.copy(own, self.directory / name)
        text.write_text("notes")
        link.unlink()
        link.symlink_to("monday.backup")
        pipe.unlink()
        os.mkfifo(pipe)
        with Cluster(1) as other:
            other.wait_ready()
            theirs = json.loads(other.quorate("--json", "backup", "--dir", self.directory, "--keep", 1)[1])["file"]
        shutil.copy(theirs, foreign)
        shutil.copy(theirs, f"{theirs}.tmp")
        others = self.files() - {own}
        second = self.backup("--keep", 2)
        self.assertEqual(self.files(), others | {own, second})
        third = self.backup("--keep", 1)
        self.assertEqual(self.files(), others | {third})

    def test_concurrent_runs_take_turns(self):
        lock = os.open(self.directory, os.O_RDONLY)
        self.addCleanup(os.close, lock)
        fcntl.flock(lock, fcntl.LOCK_EX)
        runs = [self.start(keep=2) for _ in range(4)]
        for run in runs:
            self.assertIn("waiting for another backup", run.stderr.readline())
        runs[0].terminate()
        self.assertEqual((runs[0].wait(30), self.files()), (INTERRUPTED, set()))
        fcntl.flock(lock, fcntl.LOCK_UN)
        self.assertEqual([run.wait(60) for run in runs[1:]], [OK] * 3)
        self.assertCountEqual([file.stem[-6:] for file in self.files()], ["000002", "000003"])

    def test_a_killed_run_changes_nothing_and_is_cleaned_up(self):
        def kill_halfway():
            before = {self.backup("--keep", 1)}, self.recorded_index()
            run = self.start(keep=1)
            while run.poll() is None:
                if any(self.directory.glob("*.tmp")):
                    run.send_signal(signal.SIGKILL)
            return any(self.directory.glob("*.tmp")) and before

        before = wait_until(kill_halfway, 60, "every backup finished before it was killed")
        self.assertEqual((set(self.directory.glob("*.backup")), self.recorded_index()), before)
        self.assertEqual({self.backup("--keep", 1)}, self.files())

    def test_a_write_error_changes_nothing(self):
        before = {self.backup(), self.backup()}, self.recorded_index()
        run = self.start(keep=1, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, 1 << 20)))
        self.assertEqual(run.wait(30), OTHER)
        self.assertEqual((self.files(), self.recorded_index()), before)

    @unittest.skipUnless(os.geteuid() == 0, "SKIPPED: small file systems need root and mount()")
    def test_a_full_disk_changes_nothing(self):
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=5m", "tmpfs", self.directory], check=True)
        self.addCleanup(subprocess.run, ["umount", self.directory], check=True)
        first, second = self.backup(), self.backup()
        index = self.recorded_index()
        self.assertIn("full", self.error_of(OTHER, "backup", "--dir", self.directory, "--keep", 1))
        self.assertEqual((self.files(), self.recorded_index()), ({first, second}, index))
        second.rename(f"{second}.tmp")  # The space of a killed run is available to the next one.
        self.assertEqual({first, self.backup("--keep", 2)}, self.files())

    def test_wrong_arguments(self):
        file, into = self.directory / "file", ("--dir", self.directory)
        for arguments in (
            (),
            ("--dir", ""),
            (file, *into),
            (file, "--keep", 1),
            (*into, "--keep", 0),
            (*into, "--keep", -1),
            (*into, "--keep", 10_001),
            (*into, "--force"),
            (*into, "--keep", 1, "--behind-is-fine"),
        ):
            self.error_of(USAGE, "backup", *arguments)
        self.assertEqual(self.files(), set())
        file.touch()
        self.assertIn("Not a directory", self.error_of(OTHER, "backup", "--dir", file))

    def test_the_manual_undoes_a_delete(self):
        self.cluster.enable_history("shop/")
        records = (
            b"".join(b"shop/%d\t%d\n" % (number, number) for number in range(9))
            + b"shop/a\\tb\t\\xff\\n\nshop/empty\t\n"
        )
        self.expect(OK, "import", "-", "--format", "lines", stdin=records)
        expected = self.expect(OK, "export", "shop/")
        environment = {
            **os.environ,
            "PATH": f"{BIN}:{os.environ['PATH']}",
            "QUORATE_ENDPOINTS": self.cluster.endpoints(),
        }

        def follow(script):
            return subprocess.check_output(
                ["bash", "-ec", script], cwd=self.directory, env=environment, text=True, timeout=60
            )

        retain, find, compare, write = code_blocks("backup-restore.md", "Undo a mistaken delete")
        self.expect(OK, "del", "--prefix", "shop/", "--step", 4)
        self.expect(OK, "put", "shop/3", "newer")
        lease = self.expect(OK, "lease", "grant", "1h").decode().strip()
        self.expect(OK, "put", "shop/4", "leased", "--lease", lease)
        follow(retain)
        deletes = follow(find.replace("timeout 10 quorate watch", "quorate watch --limit 23")).splitlines()
        self.assertEqual(len(deletes), 11)
        expected = expected.replace(b"shop/3\t3", b"shop/3\tnewer").replace(b"shop/4\t4\n", b"")
        for _ in range(2):  # The second run finds no missing key.
            follow(compare.replace("1093", deletes[0].split()[0]) + write)
            self.assertEqual(self.expect(OK, "export", "shop/", "--omit-attached"), expected)
            self.assertEqual(self.expect(OK, "get", "shop/4").strip(), b"leased")


class RestoreTest(unittest.TestCase):
    """With the backup of a cluster that has TLS and access control."""

    @classmethod
    def setUpClass(cls):
        cluster = Cluster(1)
        cls.addClassCleanup(cluster.stop)
        cluster.secure()
        cluster.__enter__()
        cluster.wait_ready()
        cluster.restrict()
        for words in ("put a 1", "put b 22 --ttl 1h", "put c 3", "del c", "lease grant 1h"):
            cluster.administer(*words.split())
        cls.file, cls.temporary = cluster.directory / "backup", cluster.directory / "tmp"
        cls.temporary.mkdir()
        cls.made = json.loads(cluster.quorate("--json", "backup", cls.file, env={**os.environ, **cluster.operator})[1])
        cluster[1].terminate()

    def restore(self, code, *arguments, stdin=b""):
        done = subprocess.run(
            [BIN / "quorate-inspect", "backup", "--test-restore", *arguments],
            input=stdin,
            capture_output=True,
            env={**os.environ, "TMPDIR": str(self.temporary)},
            timeout=60,
            check=False,
        )
        self.assertEqual(done.returncode, code, done)
        self.assertEqual(list(self.temporary.iterdir()), [])
        return done.stdout.decode()

    def test_it_reports_the_contents(self):
        self.assertEqual(
            json.loads(self.restore(OK, self.file, "--json")),
            {
                "backup": str(self.file),
                "cluster": f"{self.made['cluster_id']:016x}",
                "index": self.made["index"],
                "keys": 2,
                "data_bytes": 5,
                "leases": 1,
                "users": 2,
                "roles": 2,
                "access_control": True,
                "restorable": True,
            },
        )
        self.assertRegex(self.restore(OK, "-", stdin=self.file.read_bytes()), r"keys: +2\n")

    def test_bad_files_fail(self):
        bad = shutil.copy(self.file, self.file.with_name("bad"))
        corrupt(bad)
        self.assertFalse(json.loads(self.restore(OTHER, bad, "--json"))["restorable"])
        self.restore(OTHER, "-", stdin=self.file.read_bytes()[:-1])
        self.restore(USAGE, __file__)
        self.restore(USAGE, self.file.with_name("absent"))

    def test_a_node_without_tls_logs_why_it_denies_reads(self):
        with Cluster(1, flags=["--restore", str(self.file)]) as cluster:
            wait_until(
                lambda: re.search("access control is on.*--tls-certificate", cluster[1].log_text()), 30, cluster.logs
            )


if __name__ == "__main__":
    unittest.main(verbosity=2)
