"""`quorate export --skip-damaged` saves what is left when no member is intact."""

import base64
import json
import os
import unittest
from typing import Any

from cluster import tls_environment, wait_until
from corruption_support import DAMAGED, FLAGS, PATIENCE, RECORDS, damage, load, stop_applying
from nemesis import _read_faults, _tables
from support import OK, OTHER, USAGE, Cluster, ClusterTest

INCOMPLETE = 9
KEYS_PER_BLOCK = 5  # at most


class Salvage(ClusterTest):
    @classmethod
    def setUpClass(cls) -> None:
        """Each test starts its own cluster."""

    def quorate(self, *arguments: object, **options: Any) -> tuple[int, bytes, bytes]:
        """Exports to a file, because virtual time does not support a full pipe."""
        path = self.cluster.directory / "exported"
        with open(path, "wb") as file:
            code, _, error = self.cluster.quorate(*arguments, stdout=file, **options)
        return code, path.read_bytes(), error

    def start(self, cluster: Cluster) -> None:
        self.cluster = self.enterContext(cluster)
        cluster.wait_ready()
        load(cluster)

    def salvage(self, expected: dict[str, bytes], *arguments: object, **options: Any) -> Any:
        """Checks that exactly one block is missing, and returns the summary."""
        code, out, error = self.quorate(
            "--json", "export", "--skip-damaged", "--format", "jsonl", *arguments, **options
        )
        self.assertEqual(code, INCOMPLETE, error)
        saved = {
            record["key"]: record["value"].encode() if "value" in record else base64.b64decode(record["value_base64"])
            for record in map(json.loads, out.splitlines())
        }
        self.assertTrue(saved.items() <= expected.items())
        summary = json.loads(error)
        (lost,) = summary["lost_ranges"]
        named = {key for key in expected if lost["first"] <= key < lost["last"]}
        self.assertLessEqual(expected.keys() - saved.keys(), named)
        self.assertLessEqual(len(named), KEYS_PER_BLOCK)
        self.assertIn(DAMAGED, named)
        return summary

    def restart(self, node_id: int) -> None:
        node = self.cluster[node_id]
        node.kill()
        node.start()
        wait_until(node.status, PATIENCE, self.cluster.logs)

    def test_a_sole_node_starts_with_a_table_that_cannot_be_opened(self) -> None:
        self.start(Cluster(1, flags=FLAGS))
        node = self.cluster[1]
        (table,) = (one for one in _tables.tables_in(node.files) if RECORDS[DAMAGED][500:532] in one.path.read_bytes())
        intact = table.path.read_bytes()
        for kind in ("index", "properties", "metaindex", "footer"):
            self.expect(OK, "put", f"later/{kind}", "v")
            self.assertEqual(node.terminate(), 0)
            damaged = bytearray(intact)
            damaged[table.blocks[kind][-1]] ^= 1
            table.path.write_bytes(damaged)
            node.start()
            self.cluster.wait_ready()
            self.expect(OTHER, "get", DAMAGED)
            self.assertIn(f"later/{kind}".encode(), self.expect(INCOMPLETE, "export", "--skip-damaged"))

    def test_a_sole_node_before_and_after_it_stops_applying(self) -> None:
        self.start(Cluster(1, flags=FLAGS))
        for name in ("lines", "jsonl", "csv", "etcd", "consul"):
            export = "export", "k/12", "--format", name
            self.assertEqual(self.expect(OK, *export, "--skip-damaged"), self.expect(OK, *export))
        self.expect(USAGE, "export", "--skip-damaged", "--read", "as-of:5")
        self.expect(USAGE, "export", "--skip-damaged", "k" * 10_000)
        self.expect(OK, "put", DAMAGED + "/recent", "v")
        expected = {**RECORDS, DAMAGED + "/recent": b"v"}
        damage(self.cluster[1])
        self.assertIn("--skip-damaged", self.error_of(OTHER, "export"))
        self.assertEqual(self.salvage(expected)["omitted_entries"], 0)
        self.assertIn(b"/recent", self.expect(INCOMPLETE, "export", "--skip-damaged", DAMAGED))
        self.assertEqual(self.expect(OK, "export", "--skip-damaged", "k/0").count(b"\t"), 1000)

        stop_applying(self.cluster)
        self.assertRegex(
            self.error_of(INCOMPLETE, "export", "--skip-damaged"), r"(?s)after k/124\d through k/125.*omits [1-9]"
        )
        self.restart(1)
        stop_applying(self.cluster)
        summary = self.salvage(expected)
        self.assertEqual(summary["index"] + summary["omitted_entries"], self.cluster[1].says("last_index"))

    def test_an_unreadable_sector(self) -> None:
        cluster = Cluster(1, flags=FLAGS)
        _read_faults.prepare(cluster)
        self.start(cluster)
        part = RECORDS[DAMAGED][500:532]
        (table,) = (path for path in cluster[1].files.glob("db-*/*.sst") if part in path.read_bytes())
        cluster[1].read_faults.fail_at(table, table.read_bytes().index(part))
        self.salvage(RECORDS)

    def test_the_most_advanced_member_with_and_without_a_quorum(self) -> None:
        self.start(Cluster(3, flags=FLAGS))
        for node in self.cluster:
            damage(node)
        self.cluster[1].terminate()
        self.cluster.administer("put", "later", "v")
        self.cluster.administer("--node", 2, "get", "later")
        self.cluster[3].terminate()
        self.cluster[2].terminate()
        self.restart(2)
        summary = self.salvage({**RECORDS, "later": b"v"})
        self.assertEqual((summary["node"], summary["confirmed"]), (2, False))
        self.expect(INCOMPLETE, "export", "--skip-damaged", "later")
        self.restart(1)
        self.salvage({**RECORDS, "later": b"v"})

    def test_it_needs_an_administrator_or_a_member(self) -> None:
        cluster = Cluster(1, flags=FLAGS)
        certs = cluster.secure()
        self.start(cluster)
        cluster.restrict()
        damage(cluster[1])
        self.expect_denial()
        stop_applying(cluster)
        self.expect_denial()
        for name in ("operator", "member1"):
            self.salvage(RECORDS, env={**os.environ, **tls_environment(certs, name)})

    def expect_denial(self) -> None:
        code, out, error = self.quorate("export", "--skip-damaged")
        self.assertNotIn(code, (OK, INCOMPLETE))
        self.assertEqual(out, b"")
        self.assertIn(b"member's certificate", error)


if __name__ == "__main__":
    unittest.main()
