"""`jepsen/run test --endpoints`: tests of a running cluster that has other users and unknown faults."""

import json
import os
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import wait_until
from harness import HarnessError, INTERRUPTED, UNAVAILABLE, USAGE, VALID, plan, remote_prefix
from processes import ROOT
from report import observed
from report.history import read_history
from support import Cluster

SECOND = 1_000_000


class Running(unittest.TestCase):
    def enter(self, context):
        self.addCleanup(context.__exit__, None, None, None)
        return context.__enter__()

    def start(self, cluster, *words, ids=()):
        self.out = Path(self.enter(tempfile.TemporaryDirectory(prefix="quorate-endpoints-")))
        command = [
            ROOT / "jepsen" / "run",
            "test",
            "--endpoints",
            cluster.endpoints(*ids),
            "--out",
            self.out,
            "--rate",
            "150",
            "--clients",
            "8",
            *words,
        ]
        self.process = self.enter(
            subprocess.Popen(
                command,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
                env={**os.environ, **cluster.environment},
                start_new_session=True,
            )
        )
        self.addCleanup(self.process.kill)

    def history(self):
        path = self.out / "history.jsonl"
        return [json.loads(line) for line in path.read_bytes().split(b"\n")[:-1]] if path.exists() else []

    def await_lines(self, count, matches):
        return wait_until(
            lambda: (lines := list(filter(matches, self.history())))[count - 1 :] and lines,
            60,
            "the history lacks the expected lines",
            interval=0.3,
        )

    def interrupt(self):
        """Like Ctrl-C in a terminal."""
        os.killpg(self.process.pid, signal.SIGINT)

    def finish(self, code):
        output = self.process.communicate(timeout=120)[0]
        self.assertEqual(self.process.returncode, code, output)
        return output

    def results(self):
        return json.loads((self.out / "results.json").read_text("utf-8"))


class BesideAnotherWriter(Running):
    def setUp(self):
        self.written = set()

    def write(self, cluster):
        """Uses the names that the workload has in a cluster of its own, and names next to its prefix."""
        for key in (f"r{len(self.written)}", f"{remote_prefix.NAME}{len(self.written)}/r0"):
            cluster.administer("put", key, "foreign")
            self.written.add(key)

    def assert_only_foreign_keys(self, cluster):
        self.assertEqual(
            cluster.quorate("scan")[1].decode().splitlines(), [f"{key}\tforeign" for key in sorted(self.written)]
        )

    def test_a_leader_kill_is_valid_and_reported(self):
        cluster = self.enter(Cluster(3))
        cluster.wait_ready()
        self.write(cluster)
        old = cluster.leader()
        self.start(cluster, "-w", "register", "--time", "200", ids=[old.id])
        self.await_lines(1, lambda line: "sample" in line)
        self.await_lines(40, lambda line: line.get("type") == "ok")
        self.write(cluster)
        old.kill()
        term = cluster.wait_another_leader(old).says("term")
        self.write(cluster)
        self.await_lines(30, lambda line: line.get("certificate", {}).get("term", 0) >= term)
        self.await_lines(10, lambda line: line.get("type") == "fail")
        self.interrupt()
        output = self.finish(INTERRUPTED)
        self.assertIs(self.results()["valid"], True, output)
        self.assert_only_foreign_keys(cluster)
        seen = self.results()["observed"]
        self.assertGreaterEqual(seen["elections"][-1]["term"], term)
        self.assertIn((old.id, False), [(one["node"], one["recovered"]) for one in seen["unreachable"]])
        self.assertEqual(set(seen["unavailable"]), {"strong", "bounded", "session", "eventual", "writes"})
        for name in ("Availability after faults", "Replica convergence", "Durability"):
            self.assertRegex(output, f"{name} +NOT CHECKED")
        for text in (output, (self.out / "report.html").read_text("utf-8")):
            self.assertIn(f"node {old.id} was unreachable", text)

    def test_a_stale_read_is_caught(self):
        cluster = self.enter(Cluster(3, network="proxy"))
        cluster.wait_ready()
        buggy = cluster[1]
        buggy.kill()
        buggy.flags += ["--election-timeout", "60s"]  # so it keeps leading when it is cut off
        buggy.plant("unconfirmed-read")
        buggy.start()
        cluster.wait_ready()
        self.start(cluster, "-w", "register", "--read", "strong", "--time", "200")
        self.await_lines(40, lambda line: line.get("type") == "ok")
        self.write(cluster)
        cluster.administer("leader", "move", "1")
        wait_until(lambda: cluster.quorate("get", "r0", "--node", 1)[0] == 0, 30, "the new leader serves no read")
        term = buggy.says("term")
        cluster.network.partition([1], [2, 3])
        newer = self.await_lines(1, lambda line: line.get("certificate", {}).get("entry_term", 0) > term)[0]
        self.await_lines(
            1, lambda line: line.get("certificate", {}).get("node") == 1 and line["invoked"] > newer["returned"]
        )
        cluster.network.heal()
        self.write(cluster)
        self.interrupt()
        self.finish(INTERRUPTED)
        self.assertIs(self.results()["valid"], False)
        self.assertIn("stale-read", [one.get("cause") for one in self.results()["violations"]])
        self.assert_only_foreign_keys(cluster)


class AsARestrictedUser(Running):
    def test_every_workload_stays_under_its_prefix(self):
        cluster = Cluster(1)
        cluster.secure()
        self.enter(cluster).wait_ready()
        cluster.restrict()
        cluster.administer("role", "set", "clients", "--grant", "read:a/", "--grant", "read,write,watch:team/")
        for words, code, message in (
            (("-w", "transact"), UNAVAILABLE, "needs history"),
            (("-w", "set", "--prefix", "a/"), UNAVAILABLE, "--grant read,write:a/"),
            (("-w", "set", "-n", "kill"), USAGE, "cannot be injected"),
        ):
            self.start(cluster, *words)
            self.assertIn(message, self.finish(code))
        cluster.enable_history("team/past/")
        for name in sorted(
            one.name for one in plan.workloads().values() if not (one.has_own_clients or one.expected_invalid)
        ):
            with self.subTest(name):
                self.start(
                    cluster, "-w", name, "--time", "1", "--timeout", "5s", "--clients", "3", "--read", "strong-local"
                )
                self.finish(VALID)
                self.assertEqual(cluster.quorate("scan", "--prefix", "team/", "--count")[1], b"0\n")
                self.assertNotIn("DENIED", cluster[1].log_text())


class Prefixes(unittest.TestCase):
    def test_the_parent_has_all_permissions(self):
        def grant(*permissions, **keys):
            return {name: name in permissions for name in ("read", "write", "watch")} | keys

        access = {
            "enforced": True,
            "administers": False,
            "roles": [
                {"grants": [grant("read", prefix=""), grant("write", prefix="long/")]},
                {
                    "grants": [],
                    "ranges": [
                        grant("write", key="k"),
                        grant("write", first="b", last="ba"),
                        grant("write", "watch", first="longer/", last="longer0"),
                    ],
                },
            ],
        }
        self.assertRegex(remote_prefix.choose(access, ["read", "write"], None), "^long/quorate-test-")
        self.assertRegex(remote_prefix.choose(access, ["write", "watch"], None), "^longer/quorate-test-")
        self.assertRegex(remote_prefix.choose(access, ["write"], "long/x/"), "^long/x/quorate-test-")
        self.assertRaises(HarnessError, remote_prefix.choose, access, ["write"], None, "other/")
        self.assertNotEqual(remote_prefix.choose({}, ["read"], None), remote_prefix.choose({}, ["read"], None))


class Outages(unittest.TestCase):
    def outages(self, failing, latency=1000, **fields):
        """Of one read in each of ten seconds."""
        with tempfile.NamedTemporaryFile("w") as file:
            for i in range(10):
                print(
                    json.dumps(
                        {
                            "op": i,
                            "client": 0,
                            "f": "read",
                            "level": "bounded",
                            "type": "fail" if i in failing else "ok",
                            "invoked": i * SECOND,
                            "returned": i * SECOND + latency,
                            **fields,
                        }
                    ),
                    file=file,
                    flush=True,
                )
            found = observed.of(read_history(file.name))["unavailable"]["bounded"]
        return [(one["at"] // SECOND, one["until"] // SECOND, one["recovered"]) for one in found]

    def test_an_outage_spans_the_failures_between_successes(self):
        self.assertEqual(self.outages({2, 3, 8, 9}), [(2, 3, True), (8, 9, False)])

    def test_one_failed_node_an_impatient_read_and_distance_are_no_outages(self):
        self.assertEqual(self.outages({2, 3}, node=1), [])
        self.assertEqual(self.outages({2, 3}, on_unmet="refuse"), [])
        self.assertEqual(self.outages((), latency=SECOND // 2), [])


if __name__ == "__main__":
    unittest.main()
