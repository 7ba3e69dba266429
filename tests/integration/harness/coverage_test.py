"""A verdict states what its test left out, and a test that exercised almost nothing is unknown."""

import contextlib
import io
import json
import os
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import situations
from harness import INVALID, UNKNOWN, VALID, crashes, outcome, plan, recheck, verification
from report import causes, properties, staleness
from report.history import read_history

SECOND = 1_000_000


def write(index, at=0, **fields):
    return {"f": "write", "key": "k", "value": f"v{index}", "revision": index, "invoked": at + 10 * index, **fields}


def read(index, at, **fields):
    return {
        "f": "read",
        "key": "k",
        "result": f"v{index}",
        "revision": index,
        "level": "strong",
        "invoked": at,
        "certificate": {"index": index},
        **fields,
    }


def rejected(count):
    error = {"code": "UNAVAILABLE", "class": "NOT_EXECUTED"}
    return [
        {"f": "write", "key": "k", "value": f"x{i}", "invoked": i, "type": "fail", "error": error} for i in range(count)
    ]


def fault(name, **fields):
    return {"fault": name, "id": 1, "at": 0, "until": 6 * SECOND, "nodes": [1, 2, 3], **fields}


HEALTHY = [write(1), read(1, 100)]


class CoverageTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory(prefix="quorate-coverage-")
        self.addCleanup(directory.cleanup)
        self.path = Path(directory.name)
        self.history = self.path / "history.jsonl"

    def recheck(self, *words):
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            return recheck.run(list(map(str, words))), printed.getvalue()

    def judge(self, code, operations, *more, **header):
        """Judges a history as a test does, and checks that `check` agrees."""
        lines = [
            {
                "format": "quorate-history-1",
                "workload": "register",
                "nodes": 3,
                "args": ["test", "--time", "6s"],
                **header,
            },
            *(
                {"op": i, "client": i, "type": "ok", "returned": one["invoked"] + 5, **one}
                for i, one in enumerate(operations, 1)
            ),
            *more,
            {"end": 7 * SECOND},
        ]
        self.history.write_text("".join(json.dumps(line) + "\n" for line in lines))
        self.said = []
        self.assertEqual(outcome.judge(self.path, say=self.said.append), code, self.said)
        results = json.loads((self.path / "results.json").read_text())
        self.page = (self.path / "report.html").read_text()
        again, printed = self.recheck(self.history, "--json")
        self.assertEqual((again, json.loads(printed)["coverage"]), (code, results["coverage"]))
        return results

    def assert_shown(self, text):
        for output in ("\n".join(self.said), self.page, self.recheck(self.history)[1]):
            self.assertIn(text, output)


class Verdicts(CoverageTest):
    def test_only_the_faults_that_ran_are_named(self):
        self.judge(
            VALID,
            HEALTHY,
            fault("halves"),
            fault("star", missed=True),
            fault("machine-stalled"),
            faults=["halves", "bridge", "star"],
            left_out=["lossy"],
        )
        self.assert_shown("Requested faults that did not run: bridge, star, lossy.")
        self.assertIn("<title>Valid: register under halves –", self.page)
        self.assertIn("The test attempted 2 faults: halves, star. Of these, 1 missed: star.", self.page)

    def test_only_a_history_of_the_harness_implies_faults_and_an_end(self):
        operation = {"op": 1, "client": 1, "type": "ok", "returned": 20, **write(1)}
        for header in ({}, {"args": ["test"]}):
            lines = {"format": "quorate-history-1", "workload": "register", **header}, operation
            self.history.write_text("".join(json.dumps(line) + "\n" for line in lines))
            printed = self.recheck(self.history)[1]
            for claim in ("did not finish", "Not exercised"):
                self.assertEqual(claim in printed, bool(header), printed)

    def test_a_run_without_its_faults_is_unknown_unless_it_is_invalid(self):
        self.judge(INVALID, [write(1), write(2), read(1, 100)], faults=["halves"])
        self.judge(UNKNOWN, HEALTHY, fault("machine-stalled"), faults=["halves"])
        self.assert_shown("none of the requested faults ran")
        reading, writing = os.pipe()
        self.addCleanup(os.close, reading)
        with open(writing, "wb") as pipe:
            pipe.write(self.history.read_bytes())
        self.assertEqual(self.recheck(f"/dev/fd/{reading}")[0], UNKNOWN)

    def test_a_run_with_almost_no_success_is_unknown(self):
        for code, successes, at, failures in (
            (UNKNOWN, 3, 0, 200),
            (UNKNOWN, 30, 6 * SECOND, 1),
            (VALID, 3, 0, 10),
            (VALID, 100, 0, 2500),
        ):
            with self.subTest(successes=successes, at=at, failures=failures):
                operations = rejected(failures) + [write(i + 1, at) for i in range(successes)]
                self.judge(code, operations, fault("kill-all"), faults=["kill-all"])

    def test_durability_names_its_crashes(self):
        for lines, result, note in (
            ([fault("halves"), fault("kill-one", missed=True)], "not checked", "no node restarted after a crash"),
            (
                [fault("torn-write"), {"crash": "kill", "node": 1, "at": 5}],
                "holds",
                "tested against SIGKILL ×1, but not against power loss",
            ),
            ([fault("outage")], "holds", "tested against power loss ×3"),
        ):
            results = self.judge(VALID, HEALTHY, *lines, records_crashes="crash" in lines[-1])
            rows = {one["name"]: (one["result"], one["note"]) for one in results["properties"]}
            self.assertEqual(rows["Durability"], (result, note))
            self.assert_shown(note)

    def test_the_main_situations_that_did_not_occur_are_listed(self):
        self.judge(VALID, HEALTHY, external=True)
        self.assert_shown("Not exercised: unknown")
        self.judge(VALID, HEALTHY)
        self.assert_shown(
            "Not exercised: a network partition, a crash, power loss. Situations inside the nodes were not"
        )
        absent, *others = situations.missing({}, main_only=True)
        (self.path / situations.SAVED).write_text(json.dumps({one.name: 1 for one in others}))
        self.judge(VALID, HEALTHY, fault("kill-all"), {"links": [[1, 2, "cut"]], "at": 0})
        self.assert_shown(f"Not exercised: power loss, {absent.text}.")

    def test_a_local_read_is_stale_only_if_it_misses_a_write_of_its_key(self):
        local = [
            read(1, 1000 + i, local=True, certificate={"index": 1, "age_us": 5000, "keys_current": True})
            for i in range(10)
        ]
        for code, key, stale in ((VALID, "other", 0), (INVALID, "k", 10)):
            results = self.judge(code, [write(1), write(2, key=key), *local])
            self.assertEqual(
                {level: sum(row["histogram"]["measured"][1:]) for level, row in results["staleness"].items()},
                {"strong-local": stale},
            )
            history = read_history(self.history)
            figures = staleness.by_level(history, staleness.measure(history), results)
            self.assertEqual({level: row["broken"] for level, row in figures.items()}, {"strong-local": stale})
            self.assertNotIn("only writes were checked", self.page)


class Members(CoverageTest):
    def test_only_a_recovery_from_stored_data_counts_as_a_crash(self):
        (self.path / "log").mkdir()
        ends = ((-9, "", self.path), (0, "", self.path), (-9, "", self.path / "wiped"), (1, "power-loss", self.path))
        nodes = [
            mock.Mock(process=mock.Mock(returncode=code), crash_kind=kind, files=files) for code, kind, files in ends
        ]
        lines = []
        with crashes.recorded(nodes, mock.Mock(emit=lines.append)):
            for node in nodes:
                node.before_start(node)
        self.assertEqual([line["crash"] for line in lines], ["kill", "power-loss"])

    def conclude(self, simulate=True, healed=True):
        nodes = [mock.Mock(status=lambda: {"disk_full": True})]
        cluster = mock.MagicMock(__iter__=lambda _: iter(nodes))
        with mock.patch.multiple(
            verification, PATIENCE=-1, run_once=lambda *_: verification.Result("incomplete", "member 2: no answer")
        ):
            return verification.conclude(plan.Plan("register", simulate=simulate), cluster, healed)[0][0]

    def test_a_member_that_never_reports_is_a_violation_whatever_reason_it_states(self):
        results = {"checkers": [self.conclude()]}
        self.assertEqual(list(causes.found(results)), [verification.INCOMPLETE])
        self.assertIn("member 2: no answer", causes.evidence(results, [], verification.INCOMPLETE))
        self.assertIn(("Replica convergence", "violated"), [(one.name, one.result) for one in properties.of(results)])

    def test_real_time_or_a_remaining_fault_leave_convergence_unknown(self):
        rows = [self.conclude(simulate=False), self.conclude(healed=False)]
        self.assertEqual([row["valid"] for row in rows], ["unknown"] * 2)


if __name__ == "__main__":
    unittest.main()
