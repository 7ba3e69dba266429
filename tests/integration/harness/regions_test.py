"""Network profiles, `./run regions`, and a partition test across regions."""

import json
import re
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import net
from harness import USAGE, VALID
from net import profile
from net.profile import Placement
from processes import ROOT
from regions import operations, page, tables
from regions.probe import parse_sample
from regions.results import Region, Report, Round, summarize
from support import Cluster

JEPSEN = [sys.executable, str(ROOT / "jepsen" / "run")]
PATIENCE = 200  # seconds
REGIONS = profile.parse("regions")
SHORT = "x-y=10ms,x-z=20ms,y-z=30ms"


def jepsen(*arguments):
    done = subprocess.run(
        [*JEPSEN, *map(str, arguments)], capture_output=True, text=True, timeout=PATIENCE, check=False
    )
    return done.returncode, done.stdout + done.stderr


class Profiles(unittest.TestCase):
    def test_invalid_profiles_are_explained(self):
        six = ",".join(f"A-{other}=1ms" for other in "BCDEF")
        for text, message in (
            ("region", "Did you mean 'regions'"),
            ("A-B=65", "has no unit"),
            ("A-A=1ms", "two regions"),
            ("A-B=1ms,B-A=2ms", "twice"),
            ("A-B=1ms,A-C=2ms", "add B-C"),
            ("A-B=1s", "at most 500ms"),
            ("a/b-c=1ms", "letters, digits"),
            (six, "at most 5 regions"),
        ):
            with self.subTest(text), self.assertRaisesRegex(ValueError, message):
                profile.parse(text)

    def test_placement_and_limits(self):
        placement = Placement(REGIONS, 5, 2)
        self.assertEqual("".join(map(placement.region_of, placement.nodes)), "ABCABCB")
        self.assertEqual(
            [placement.nearest_majority_ms(region) for region in "ABC"], [65, 65, 80]
        )  # learners do not count
        limits = {one.name: one.limit_ms(placement, "C") for one in operations.OPERATIONS}
        self.assertEqual(
            [limits[name] for name in ("strong", "bounded-30ms", "bounded-100ms", "eventual", "put")],
            [80, 50, 0, 0, 80],
        )
        self.assertEqual(operations.OWN_WRITE.limit_ms(Placement(REGIONS, 1), "C"), 80)  # the region has no node

    def test_node_settings(self):
        self.assertEqual(Placement(REGIONS, 3).environment(1), {"QUORATE_ZONE": "A", "QUORATE_LEADER_PRIORITY": "1"})
        self.assertEqual(
            Placement(profile.parse("A-B=300ms"), 3).environment(2),
            {"QUORATE_ZONE": "B", "QUORATE_ELECTION_TIMEOUT": "900ms"},
        )

    def test_steady_delays_outlast_faults_and_cover_spares(self):
        network = net.make("proxy", placement=Placement(REGIONS, 6))
        cluster = Cluster(3, network=network, spares=3)
        self.addCleanup(cluster.stop)
        self.assertEqual(network.client_routes["A"].count("="), 4)

        def delays_after(change):
            with mock.patch.object(network.proxy, "ask", wraps=network.proxy.ask) as ask:
                change()
            link = ask.call_args.kwargs["links"]["2>6"]
            return link["forward"]["delay_us"], link["backward"]["delay_us"]

        self.assertEqual(delays_after(lambda: network.slow(2, 6, 10)), (80_000, 70_000))
        self.assertEqual(delays_after(lambda: network.lossy(6, 2, 0.5)), (80_000, 70_000))
        self.assertEqual(delays_after(network.heal), (70_000, 70_000))


class Results(unittest.TestCase):
    def test_failures_appear_in_every_format(self):
        failure, success = parse_sample("error DEADLINE: no reply\n"), parse_sample("ok 1500 2 70000 v\n")
        strong, eventual = operations.READS[0], operations.READS[-1]
        result = Round(
            1,
            "A",
            {"A": 0},
            [summarize(strong, "A", 65, [failure]), summarize(eventual, "A", 0, [failure, success])],
            ["DEADLINE: <no reply>"],
        )
        regions = [Region("A", [1], [], 65)]
        html = page.render(Report("", 2, regions, [result], ""))
        self.assertIn("DEADLINE: &lt;no reply&gt;", html)
        for output in (tables.text(regions, result), tables.markdown(regions, result), html):
            for expected in ("!failed", "!1.5", "DEADLINE"):
                self.assertIn(expected, output)


class Commands(unittest.TestCase):
    def test_regions_measures_and_keeps_the_cluster(self):
        with tempfile.TemporaryDirectory() as out, subprocess.Popen(
            [
                *JEPSEN,
                "regions",
                "--round-trips",
                SHORT,
                "--learners",
                "1",
                "--samples",
                "1",
                "--keep",
                "--json",
                "--out",
                out,
            ],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        ) as run:
            try:
                said = ""
                while "Ctrl-C" not in said and (line := run.stderr.readline()):
                    said += line
                self.assertIn("./quorate-in-z", said)
                subprocess.run(
                    [Path(out) / "quorate-in-z", "get", "x"], check=True, capture_output=True, timeout=PATIENCE
                )
                run.send_signal(signal.SIGINT)
                report = json.loads(run.stdout.read())
                self.assertEqual(run.wait(PATIENCE), VALID, said)
            finally:
                run.kill()
            self.assertEqual(list(Path(out).glob("quorate-in-*")), [])
            # A joining node obeys --peer-route even before it knows the members.
            logs = "".join(log.read_text() for log in Path(out).glob("node*.log"))
            dialled = set(re.findall(r"connected to peer peer=\d+ address=(\S+)", logs))
            self.assertTrue(dialled)
            self.assertEqual(dialled & set(re.findall(r"listening peers=(\S+)", logs)), set())
            self.assertEqual(Path(report["page"]).read_text().count("<svg"), 6)
        self.assertEqual([result["leader_region"] for result in report["rounds"]], ["x", "y"])
        for result in report["rounds"]:
            self.assertEqual(
                {one["operation"] for one in result["measurements"]}, {one.name for one in operations.OPERATIONS}
            )
            for one in result["measurements"]:
                self.assertGreaterEqual(one["min_ms"], one["limit_ms"], one)  # a faster call has bypassed the delays

    def test_a_partition_test_takes_a_profile(self):
        with tempfile.TemporaryDirectory() as out:
            code, said = jepsen(
                "test",
                "-w",
                "register",
                "-n",
                "isolate-leader",
                "--profile",
                SHORT,
                "--time",
                3,
                "--rate",
                100,
                "--timeout",
                "5s",
                "--seed",
                1,
                "--out",
                out,
            )
            self.assertEqual(code, VALID, said)
            self.assertIn(SHORT, (Path(out) / "repro.sh").read_text())

    def test_a_profile_needs_the_proxy(self):
        code, said = jepsen("test", "-w", "register", "--profile", "regions", "--network", "namespaces")
        self.assertEqual((code, "needs the proxy network" in said), (USAGE, True), said)


if __name__ == "__main__":
    unittest.main()
