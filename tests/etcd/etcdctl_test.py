"""Debian's etcdctl against three nodes. `./run etcd-judges` has the long checks."""

import json
import subprocess
import unittest

from etcd_support import EtcdTest


class Etcdctl(EtcdTest):
    size = 3

    def test_keys_transactions_watches_and_compaction(self):
        second, third = self.cluster[2], self.cluster[3]
        first = json.loads(self.etcdctl("put", "k/a", "one", "-w", "json"))["header"]["revision"]
        transaction = 'value("k/a") = "one"\n\nput k/a uno\nput k/b two\n\n\n'
        self.assertEqual(self.etcdctl("txn", stdin=transaction, node=second).split(), ["SUCCESS", "OK", "OK"])
        self.assertEqual(self.etcdctl("get", "k/", "--prefix", node=third).split(), ["k/a", "uno", "k/b", "two"])
        self.assertEqual(self.etcdctl("get", "k/", "--prefix", "--rev", first).split(), ["k/a", "one"])
        deleted = json.loads(self.etcdctl("del", "k/", "--prefix", "-w", "json"))
        self.assertEqual(deleted["deleted"], 2)

        expected = ["PUT", "k/a", "one", "PUT", "k/a", "uno", "DELETE", "k/a", ""]
        command = ["timeout", "60", *self.etcdctl_command("watch", "k/a", "--rev", first, node=second)]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as watch:
            lines = [watch.stdout.readline().strip() for _ in expected]
            watch.terminate()
        self.assertEqual(lines, expected)

        self.etcdctl("compaction", deleted["header"]["revision"])
        self.assertIn(
            "required revision has been compacted", self.etcdctl("get", "k/a", "--rev", first, succeeds=False)
        )

    def test_leases_and_locks(self):
        lease = self.etcdctl("lease", "grant", 3600).split()[1]
        self.etcdctl("put", "leased", "x", "--lease", lease)
        self.assertRegex(self.etcdctl("lease", "timetolive", lease, "--keys"), r"TTL\(3600s\).*leased")
        self.etcdctl("lease", "revoke", lease)
        self.assertEqual(self.etcdctl("get", "leased"), "")
        self.assertEqual(self.etcdctl("lock", "job", "echo", "held"), "held\n")

    def test_members(self):
        listed = self.etcdctl("member", "list")
        self.assertEqual(listed.count("started"), 3, listed)
        self.assertIn("3.6.14", self.etcdctl("endpoint", "status"))


if __name__ == "__main__":
    unittest.main()
