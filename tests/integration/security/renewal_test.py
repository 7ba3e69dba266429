"""What `certs create --renew` keeps, and how a node reports a certificate that has lost its host."""

import json
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import BIN, wait_until
from support import Cluster


class Renewal(unittest.TestCase):
    def setUp(self) -> None:
        self.certs = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.create("--cluster prod --hosts 10.0.0.1+db1.example+fd00::1,10.0.0.2 --clients client,shop")
        self.before = self.files()

    def create(self, words: str, succeeds: bool = True) -> str:
        done = subprocess.run(
            [BIN / "quorate", "certs", "create", self.certs, *words.split()],
            capture_output=True,
            text=True,
            timeout=30,
            check=False,
        )
        self.assertEqual(done.returncode == 0, succeeds, done.stderr)
        return done.stdout + done.stderr

    def files(self) -> dict[str, bytes]:
        return {file.stem: file.read_bytes() for file in self.certs.glob("*.crt")}

    def changed(self) -> set[str]:
        return {name for name, data in self.files().items() if data != self.before.get(name)}

    def names(self) -> list[str]:
        shown = json.loads(
            subprocess.check_output([BIN / "quorate", "certs", "show", self.certs / "member1.crt", "--json"])
        )
        return [shown["subject"], shown["role"], *shown["hosts"]]

    def test_keeps_names_and_adds_new_ones(self) -> None:
        names = self.names()
        self.create("--renew --hosts 10.0.0.1+fd00:0::1+new.example")
        self.assertEqual(self.names(), [*names, "new.example"])

    def test_keeps_the_identity_under_another_ca(self) -> None:
        names = self.names()
        for file in self.certs.glob("authority.*"):
            file.unlink()
        self.create("--renew --hosts 10.0.0.1")
        self.assertIn("member1", self.changed())
        self.assertEqual(self.names(), names)

    def test_lists_those_that_were_not_named(self) -> None:
        output = self.create("--renew --hosts 2=10.0.0.2 --clients shop")
        self.assertEqual(self.changed(), {"member2", "shop"})
        for name in ("member1", "client"):
            self.assertIn(f"{name}.crt skipped", output)
        self.create("--renew --hosts 2=10.0.0.2")  # Existing scripts rely on the default of --clients.
        self.assertEqual(self.changed(), {"member2", "shop", "client"})

    def test_rejects_a_host_in_the_position_of_another_member(self) -> None:
        self.assertIn("2=10.0.0.2", self.create("--renew --hosts 10.0.0.2", succeeds=False))
        self.assertEqual(self.changed(), set())

    def test_renews_nothing_if_a_certificate_is_unreadable(self) -> None:
        (self.certs / "member2.crt").write_text("damaged")
        self.assertIn("member2.crt", self.create("--renew --hosts 10.0.0.1,10.0.0.2", succeeds=False))
        self.assertEqual(self.changed(), {"member2"})


class LostHost(unittest.TestCase):
    def test_is_reported_until_the_host_is_back(self) -> None:
        cluster = Cluster(1)
        self.addCleanup(cluster.stop)
        cluster.serve_etcd()
        node = cluster[1]
        node.flags = [*node.flags, "--advertise-etcd-addr", "db1.example:2379"]
        certs = cluster.certify("--hosts", f"{node.host}+db1.example")
        cluster.secure()
        cluster.__enter__().wait_ready()

        def reported() -> bool:
            return b"lacks the advertised host db1.example" in cluster.quorate("doctor")[1]

        (certs / "member1.crt").unlink()
        cluster.certify("--hosts", node.host)
        node.signal(signal.SIGHUP)
        node.wait_logged("lacks a host that this node advertises")
        wait_until(reported, 30, cluster.logs)
        cluster.certify("--hosts", "1=db1.example", "--renew")
        node.signal(signal.SIGHUP)
        wait_until(lambda: not reported(), 30, cluster.logs)


if __name__ == "__main__":
    unittest.main()
