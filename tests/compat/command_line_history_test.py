"""The commands, flags and JSON fields of history and leases."""

import re
import unittest

from cluster import Cluster
from command_line_support import PROOF, Programs
from support import OK, USAGE


class HistoryAndLeases(Programs):
    """Added in release 0.5.0."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(1)
        cls.addClassCleanup(cls.cluster.stop)
        cls.cluster.__enter__()
        cls.cluster.wait_ready()

    def test_commands_and_fields(self):
        status = "enabled prefix floor retention_ms max_bytes changes bytes removed_below"
        self.quorate(
            "--json history on --prefix h/ --retention 1h --max-bytes 1GiB --yes",
            fields=f"enabled prefix floor {PROOF}",
        )
        self.quorate("--json history status", fields=status)
        self.quorate("--json lease grant 1h --id 7", fields=f"lease ttl_ms {PROOF}")
        self.quorate("put h/k v --lease 7")
        token = self.quorate("history token").strip()
        self.quorate(f"--json get h/k --read as-of:{token}", fields="create_revision version lease fresh_index")
        self.quorate(
            "--json history show h/k --after 1 --limit 1",
            fields="index key deleted value create_revision version lease",
        )
        self.quorate(
            "--json txn - --range",
            fields="results items count more previous_items",
            stdin="if\nlease h/k = 7\nthen\nget --prefix h/\nput h/k w --keep-lease --return-previous",
        )
        self.quorate(
            f"--json watch h/ --from {token} --limit 1 --previous",
            fields="previous previous_index previous_create_revision previous_version previous_lease",
        )
        self.quorate("--json status", fields=f"history {status} leases")
        self.quorate("--json lease keep-alive 7 --once", fields="lease ttl_ms")
        self.quorate("--json lease show 7 --keys", fields="lease ttl_ms remaining_ms keys key")
        self.quorate("--json lease list", fields="lease ttl_ms remaining_ms")
        for path, fields in (
            ("history", status),
            ("history/keys/h/k", "versions more floor"),
            ("leases", "leases more"),
            ("leases/7?keys", "lease ttl_ms remaining_ms keys more"),
        ):
            self.check_fields(self.cluster[1].http(f"/v1/{path}", timeout=15)[1], fields)
        self.quorate("--json lease revoke 7", fields="lease deleted")
        self.quorate("--json history compact", fields="floor")
        self.quorate("--json history off --yes", fields="enabled")
        self.assertEqual(self.cluster[1].terminate(), 0)
        log = self.inspect(f"log {self.cluster[1].data_dir} --entries 1..")
        commands = "history-on grant-lease range-transaction keep-lease revoke-lease compact-history history-off"
        self.assertEqual([name for name in commands.split() if name not in log], [])


class ReadLevels(Programs):
    def test_help_lists_exactly_the_accepted_levels(self):
        self.cluster = Cluster(1)
        self.addCleanup(self.cluster.stop)
        self.cluster.__enter__()
        self.cluster.wait_ready()
        for line in ("history on --yes", "put k v", "lease grant 1h --id 7"):
            self.quorate(line)
        token = self.quorate("history token").strip()
        for command in (
            "get k",
            "scan k",
            "export k",
            "history status",
            "history token",
            "history show k",
            "lease show 7",
            "lease list",
        ):
            offered = re.search(r"(?s)Set\s+the\s+read\s+level:(.*?)Combine", self.quorate(f"{command} --help"))[1]
            for level in ("strong", "bounded:1m", f"session:{token}", "eventual", f"as-of:{token}"):
                self.quorate(f"{command} --read {level}", OK if level.split(":")[0] in offered else USAGE)


if __name__ == "__main__":
    unittest.main()
