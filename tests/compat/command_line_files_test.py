"""The commands, flags, exit codes and JSON fields that inspect, convert and restore stored data."""

import os
import shlex
import shutil
import unittest

from cluster import Cluster
from command_line_support import Programs
from support import OTHER, USAGE

LOG = """
segments name sequence total log first last hard_state term vote terms configuration incarnation feature_version established
voters members address tail state end entries index kind bytes segment offset
"""


class OneNode(Programs):
    """What is done with the files of a node, and a new cluster from its backup."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(1)
        cls.addClassCleanup(cls.cluster.stop)
        cls.cluster.__enter__()
        cls.cluster.wait_ready()

    def test_convert(self):
        directory = self.cluster.directory / "etcd"
        shutil.unpack_archive(os.path.join(os.path.dirname(__file__), "etcd-3.5.tar.xz"), directory)
        self.program("quorate-convert", f"{directory}/data {directory}/backup -v")
        self.program("quorate-convert", f"{directory}/data {directory}/backup", USAGE)
        self.program(
            "quorate-convert",
            f"{directory}/snapshot.db {directory}/backup --force --verbose --cluster-id 7 --json"
            " --accept-corrupt-alarm --accept-missing-writes --accept-v2-loss",
            fields="backup bytes cluster revision term floor changes keys leases users roles access_control"
            " abort_bump warnings problems error",
        )

    def test_export_skip_damaged(self) -> None:
        self.quorate("put saved v")
        self.quorate("export saved --skip-damaged --omit-attached --drop-ttls", says="\nsaved\tv\n")
        summary = self.cluster.quorate("--json", "export", "--skip-damaged")[2].decode()
        self.check_fields(summary, "node index confirmed omitted_entries lost_ranges written leases_as_ttls")
        self.quorate("export --help", says="9 --skip-damaged")

    def test_inspect(self):
        node, directory = self.cluster[1], self.cluster[1].data_dir
        backup = self.cluster.directory / "backup"
        self.quorate("put k v")
        self.quorate("snapshot")
        self.quorate(f"backup {backup}")
        self.inspect(
            f"--json backup {backup} --test-restore",
            fields="backup cluster index keys data_bytes leases users roles access_control restorable",
        )
        self.inspect("--help")
        self.inspect("", USAGE)
        self.inspect("nonsense", USAGE)
        self.inspect(f"identity {directory}-none", USAGE)
        for command in ("log", "snapshot", "backup"):
            self.inspect(f"{command} --help")
        self.inspect(
            f"--json identity {directory}",
            fields="directory in_use identity cluster node uuid restored_from format current database generation"
            " installed",
        )

        self.assertEqual(node.terminate(), 0)
        self.inspect(f"log {directory}", says="last:")
        self.inspect(f"--json log {directory} --entries 1..3 --limit 2", fields=LOG)
        self.inspect(
            f"--json snapshot {directory} --verify",
            fields="database path files position verified kept_snapshots incoming_snapshot",
        )
        self.inspect(
            f"--json backup {backup} --verify",
            fields="backup file_bytes id cluster position configuration files verified",
        )
        self.restore(backup)

    def restore(self, backup):
        short = self.cluster.directory / "short"
        short.write_bytes(backup.read_bytes()[:-20])  # A backup of one key has only a few hundred bytes.
        self.inspect(f"backup {short} --verify", 1)
        node = self.cluster[1]
        node.data_dir = self.cluster.directory / "restored"
        self.quorated(shlex.join(node.command("--bootstrap", "--restore", str(short))[1:]), OTHER)
        node.flags += ["--restore", str(backup)]
        node.start(bootstrap=True)
        self.cluster.wait_ready()
        self.quorate("get k", prints="v")


if __name__ == "__main__":
    unittest.main()
