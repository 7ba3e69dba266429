"""A reload and a restart of the process keep the inputs that can be read only once."""

import random
import signal
import unittest
from pathlib import Path
from unittest import mock

from cluster import Node, wait_until
from corruption_support import PATIENCE
from nemesis import _damage
from support import OK, Cluster, ClusterTest

VALUE = random.Random(1).randbytes(1000)  # incompressible, so that it can be found in a table
ZONE = "piped-zone"
# Scripts that start the server "$@". The file $D/settings sets the zone.
STARTS = {
    "a pipe as -": 'exec "$@" --config - < <(cat $D/settings)',
    "a file as -": 'exec "$@" --config - < $D/settings',
    "/dev/stdin": 'exec "$@" --config /dev/stdin < <(cat $D/settings)',
    "process substitution": 'exec "$@" --config <(cat $D/settings) --log-file >(cat)',
    "a FIFO": 'mkfifo $D/fifo; (cat $D/settings > $D/fifo; rm $D/fifo) & QUORATED_CONFIG=$D/fifo exec "$@"',
    "a descriptor": 'exec "$@" --config /dev/fd/3 3< $D/settings',
    "certificates": 'exec "$@" --config $D/settings --tls mixed --tls-authority <(cat $D/certs/authority.crt) '
    "--tls-certificate <(cat $D/certs/member1.crt) --tls-key <(cat $D/certs/member1.key)",
}


class PipedInputs(ClusterTest):
    @classmethod
    def setUpClass(cls) -> None:
        """Each start has its own cluster."""

    def restart_with(self, node: Node, script: str) -> None:
        directory = self.cluster.directory
        (directory / "settings").write_text(f"zone = {ZONE}\n")
        self.expect(OK, "certs", "create", directory / "certs", "--hosts", "127.0.0.1")
        self.assertEqual(node.terminate(), 0)
        command = ["bash", "-c", f"D={directory}; {script}", "bash", *node.command()]
        with mock.patch.object(node, "command", return_value=command):
            node.start()
        self.cluster.wait_ready()

    def fail_one_read(self, node: Node) -> None:
        part = VALUE[500:532]
        (table,) = (path for path in node.files.glob("db-*/*.sst") if part in path.read_bytes())
        node.read_faults.fail_at(table, table.read_bytes().index(part), once=True)
        self.quorate("append", "k", "!")
        node.wait_logged("restarting the process")

    def test_each_input_survives(self) -> None:
        for name, script in STARTS.items():
            self.cluster = Cluster(1, flags=("--verify-interval", "0s", "--cache-bytes", "0"))
            _damage.prepare(self.cluster)
            with self.subTest(name), self.cluster:
                self.cluster.wait_ready()
                node = self.cluster[1]
                self.expect(OK, "put", "k", "--stdin", stdin=VALUE)
                self.restart_with(node, script)
                node.signal(signal.SIGHUP)
                node.wait_logged("SIGHUP: no settings changed")
                self.fail_one_read(node)
                wait_until(lambda: self.quorate("put", "later", "v")[0] == OK, PATIENCE, self.cluster.logs)
                self.assertEqual(node.says("zone"), ZONE)
                for visible in "cmdline", "environ":
                    self.assertNotIn(ZONE.encode(), Path(f"/proc/{node.process.pid}/{visible}").read_bytes())


if __name__ == "__main__":
    unittest.main()
