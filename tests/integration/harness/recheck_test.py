"""`jepsen/run check --report`: somebody else's history, checked and drawn."""

import json
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import edn
from processes import BIN, ROOT

STALE = """{:process 0 :type :invoke :f :write :value 1}
{:process 0 :type :ok :f :write :value 1}
{:process 0 :type :invoke :f :write :value 2}
{:process 0 :type :ok :f :write :value 2}
{:process :nemesis :type :info :f :start :value "n1 is alone"}
{:process 1 :type :invoke :f :read :value nil}
{:process 1 :type :ok :f :read :value %d}
"""
CYCLE = """{:process 0 :type :invoke :f :txn :value [[:append :x 1] [:r :y nil]]}
{:process 1 :type :invoke :f :txn :value [[:append :y 1] [:r :x nil]]}
{:process 0 :type :ok :f :txn :value [[:append :x 1] [:r :y [1]]]}
{:process 1 :type :ok :f :txn :value [[:append :y 1] [:r :x [1]]]}
"""


@unittest.skipUnless((BIN / "quorate-check").exists(), "SKIPPED: quorate-check is not built")
class Recheck(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory(prefix="quorate-recheck-")
        self.addCleanup(directory.cleanup)
        self.path = Path(directory.name)

    def check(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [ROOT / "jepsen" / "run", "check", *words], cwd=self.path, capture_output=True, text=True, check=False
        )

    def page(self, history: str, code: int) -> str:
        (self.path / "other.edn").write_text(history, encoding="utf-8")
        done = self.check("other.edn", "--report", "out.html")
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertTrue(done.stdout.endswith("out.html\n"), done.stdout)
        return (self.path / "out.html").read_text(encoding="utf-8")

    def test_draws_an_edn_history_and_what_is_wrong_with_it(self) -> None:
        page = self.page(STALE % 1, 1)
        for expected in ("Invalid", 'href="#op-6">line 6</a>', "n1 is alone", "6 events", "other.edn"):
            self.assertIn(expected, page)
        self.assertIn("Valid", self.page(STALE % 2, 0))

    def test_prints_the_properties_unless_json_is_asked_for(self) -> None:
        (self.path / "other.edn").write_text(STALE % 2, encoding="utf-8")
        self.assertRegex(self.check("other.edn").stdout, r"Linearizability +holds +3 operations")
        self.assertIs(json.loads(self.check("other.edn", "--json").stdout)["valid"], True)

    def test_names_the_initial_value_only_if_the_verdict_depends_on_it(self) -> None:
        read = "{:process 2 :type :invoke :f :read :value nil}\n{:process 2 :type :ok :f :read :value %d}\n"
        txn = (
            "{:process 0 :type :invoke :f :txn :value [[:r 1 nil]]}\n{:process 0 :type :ok :f :txn :value [[:r 1 0]]}\n"
        )
        for history, words, code, notes in (
            (read % 0 + STALE % 2, (), 0, ["nil, the history is invalid"]),
            (txn, (), 0, ["nil, the history is invalid"]),
            (read % 7 + STALE % 2, (), 1, ["7, the history is valid"]),
            (read % 0 + STALE % 2, ("--init", "0"), 0, []),
            ((STALE % 0).replace(":value 2", ":value 0"), (), 0, []),
            (STALE % 1, (), 1, []),
        ):
            (self.path / "other.edn").write_text(history, encoding="utf-8")
            done = self.check("other.edn", "--json", *words)
            self.assertEqual(
                (done.returncode, json.loads(done.stdout)["notes"]),
                (code, [f"the verdict assumes that registers start at 0. With --init {note}" for note in notes]),
            )

    def test_the_headlines_name_skipped_evidence(self) -> None:
        caveat = ", but the verdict relies on skipping reads of nil"
        self.assertIn(f"2 operations checked{caveat}.</p>", self.page(STALE.replace("%d", "nil"), 0))
        self.assertEqual(
            self.check("other.edn").stdout.splitlines()[0], f"other.edn: valid (register, 3 operations){caveat}"
        )
        self.assertEqual(self.check("other.edn", "--nil-is-absent").returncode, 1)

    def test_exported_operations_that_touch_are_concurrent_and_have_no_tags(self) -> None:
        rows = ((0, "write", 1, 1, 1), (0, "write", 2, 1, 5), (1, "read", 1, 5, 5))
        lines = [
            json.dumps(
                {"op": number, "client": client, "f": f, "key": "k", "invoked": start, "returned": end, "type": "ok"}
                | {"result" if f == "read" else "value": value}
            )
            for number, (client, f, value, start, end) in enumerate(rows)
        ]
        (self.path / "own.jsonl").write_text("\n".join(reversed(lines)), encoding="utf-8")
        edn.convert(self.path / "own.jsonl", self.path / "own.edn")
        self.assertEqual(
            (self.path / "own.edn").read_text(encoding="utf-8").splitlines()[0],
            '{:index 0, :type :invoke, :process 0, :f :write, :value ["k" 1], :time 1000}',
        )
        self.assertEqual(self.check("own.edn").returncode, 0)

    def test_a_corrupt_history_is_not_exported(self) -> None:
        (self.path / "own.jsonl").write_text('{"end":1}\n\n{"op":1,"cli\n', encoding="utf-8")
        with self.assertRaisesRegex(ValueError, "line 3 of"):
            edn.convert(self.path / "own.jsonl", self.path / "own.edn")
        self.assertFalse((self.path / "own.edn").exists())

    def test_a_history_without_a_success_is_unknown(self) -> None:
        for outcome in (":info", ":fail"):
            self.assertIn("no operation succeeded", self.page(CYCLE.replace(":ok", outcome), 2))

    def test_reads_a_history_from_an_inherited_file(self) -> None:
        (self.path / "other.edn").write_text(STALE % 2, encoding="utf-8")
        with open(self.path / "other.edn", "rb") as file:
            done = subprocess.run(
                [ROOT / "jepsen" / "run", "check", f"/dev/fd/{file.fileno()}"],
                pass_fds=[file.fileno()],
                capture_output=True,
                text=True,
                check=False,
            )
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_names_an_anomaly_and_its_cycle(self) -> None:
        page = self.page(CYCLE, 1)
        self.assertIn("Transactions had circular information flow", page)
        meta = json.loads(page.split('id="meta">')[1].split("</script>")[0])
        self.assertEqual(meta["violations"][0]["cycle"], ["read its :x", "read its :y"])

    def test_says_what_it_cannot_do(self) -> None:
        (self.path / "other.edn").write_text(STALE % 1, encoding="utf-8")
        for words, code, why in (
            (("none.edn",), 66, "cannot open"),
            (("other.edn", "other.edn"), 64, "one history"),
            (("other.edn", "--model", "lock"), 65, "--model register"),
        ):
            done = self.check(*words, "--report", "out.html")
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertIn(why, done.stderr)
        self.assertEqual(self.check("other.edn", "--report", "none/out.html").returncode, 64)
        self.assertEqual(self.check("other.edn", "--report").returncode, 64)
        self.assertFalse((self.path / "out.html").exists())


if __name__ == "__main__":
    unittest.main()
