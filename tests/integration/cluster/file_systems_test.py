"""On a limited file system, a node either does all its work or refuses to start."""

import errno
import os
import random
import shutil
import subprocess
import unittest

from cluster import BIN, Node, wait_until
from support import OK, Cluster

LIBRARY = BIN / "limited-file-system.so"
SMALL_FILES = "--memtable-bytes 4MiB --segment-bytes 1MiB --log-retain 1MiB --log-max 4MiB".split()
PERMANENT_FAILURE = 1


class FileSystems(unittest.TestCase):
    def create(self, size: int, **errors: int) -> None:
        """`errors` has the errno of each operation that fails."""
        self.cluster = Cluster(size, flags=SMALL_FILES)
        self.addCleanup(self.cluster.stop)
        for node in self.cluster:
            node.preload(LIBRARY)
            node.environment |= {f"FAIL_{name.upper()}": str(error) for name, error in errors.items()}

    def start(self) -> None:
        self.cluster.__enter__()
        self.cluster.wait_ready()
        self.cluster.check_preloads()

    def quorate(self, *words: object, stdin: bytes = b"") -> bytes:
        code, output, error = self.cluster.quorate("--deadline", "30s", *words, stdin=stdin, timeout=120)
        self.assertEqual(code, OK, error.decode() + self.cluster.logs())
        return bytes(output)

    def write_tables(self) -> None:
        """The values are hard to compress, so that each table is synced in several ranges."""
        lines = "".join(f"key{number}\t{random.randbytes(50_000).hex()}\n" for number in range(120))
        self.quorate("import", "-", "--format", "lines", stdin=lines.encode())

    def back_up(self) -> None:
        self.quorate("backup", self.cluster[1].data_dir.parent / "test.backup")

    def install_snapshot(self, stopped: Node) -> None:
        self.write_tables()
        running = self.cluster.running()
        wait_until(lambda: all((node.says("log_first_index") or 0) > 20 for node in running), 60, self.cluster.logs)
        stopped.start()
        stopped.wait_logged("installed a snapshot")
        self.assertEqual(self.quorate("--node", stopped.id, "get", "key7"), self.quorate("get", "key7"))

    def refusal(self, *wrapper: str) -> str:
        node = self.cluster[1]
        done = subprocess.run(
            [*wrapper, *node.command("--bootstrap")],
            env=os.environ | node.environment,
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        self.assertEqual(done.returncode, PERMANENT_FAILURE, done.stderr)
        return done.stderr

    def test_flushes_backups_and_restarts_need_no_optional_operation(self) -> None:
        for error in errno.EPERM, errno.EACCES, errno.ENOSYS, errno.EINVAL, errno.EOPNOTSUPP:
            with self.subTest(error=errno.errorcode[error]):
                self.create(1, link=error, fallocate=error, sync_range=error)
                self.start()
                self.write_tables()
                self.back_up()
                self.assertEqual(self.cluster[1].terminate(), 0)
                self.cluster[1].start()
                self.cluster.wait_ready()
                self.assertEqual(self.quorate("scan", "key", "--count").strip(), b"120")
                self.cluster.stop()

    def test_a_follower_installs_a_snapshot_without_hard_links(self) -> None:
        self.create(3, link=errno.EPERM)
        self.start()
        self.cluster[3].kill()
        self.install_snapshot(self.cluster[3])

    def test_a_snapshot_replaces_a_database_behind_a_symbolic_link(self) -> None:
        self.create(3)
        self.start()
        node = self.cluster[3]
        node.kill()
        database = node.data_dir / "db-00000001"
        database.symlink_to(shutil.move(database, node.data_dir.parent / "other-disk"))
        self.install_snapshot(node)
        node.kill()
        node.start()
        self.cluster.wait_ready()
        self.assertFalse(database.is_symlink())

    def test_a_node_that_could_take_no_snapshot_does_not_start(self) -> None:
        for operation, text in ("rename_directory", "rename directories"), ("rmdir", "remove directories"):
            with self.subTest(operation=operation):
                self.create(1, **{operation: errno.EPERM})
                self.assertRegex(self.refusal(), f"{text} in .*Operation not permitted.*ext4")
                self.cluster[1].environment.clear()
                self.cluster[1].start()
                self.cluster.wait_ready()
                self.assertEqual(os.listdir(self.cluster[1].data_dir / "snapshots"), [])

    def test_a_read_only_subdirectory_is_named(self) -> None:
        # In a new user namespace, even root is subject to permissions.
        if subprocess.run(["unshare", "--user", "true"], check=False).returncode != 0:
            self.skipTest("SKIPPED: this user cannot create a user namespace")
        self.create(1)
        self.start()
        self.cluster[1].kill()
        for name in "log", "snapshots":
            directory = self.cluster[1].data_dir / name
            directory.chmod(0o550)
            self.assertRegex(self.refusal("unshare", "--user"), f"/{name}, but cannot: Permission denied.*owner")
            directory.chmod(0o750)

    def test_a_low_file_size_limit_is_named_before_anything_is_written(self) -> None:
        self.create(1)
        self.assertIn("ulimit -f unlimited", self.refusal("prlimit", f"--fsize={32 << 20}"))
        self.assertFalse((self.cluster[1].data_dir / "IDENTITY").exists())

    def test_a_full_disk_does_not_fail_the_check(self) -> None:
        self.create(1, rename_directory=errno.ENOSPC)
        self.start()
        self.assertEqual(os.listdir(self.cluster[1].data_dir / "snapshots"), [])

    def test_the_remains_of_an_interrupted_check_are_removed(self) -> None:
        self.create(1)
        self.start()
        node = self.cluster[1]
        node.kill()
        for name in "trial", "trial.tmp":
            (node.data_dir / "snapshots" / name).mkdir()
        node.start()
        self.cluster.wait_ready()
        self.assertEqual(os.listdir(node.data_dir / "snapshots"), [])


if __name__ == "__main__":
    unittest.main()
