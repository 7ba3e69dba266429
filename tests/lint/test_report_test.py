"""tools/scripts/test_report.py, on reports that the real ctest writes for small test programs."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[2] / "tools/scripts/test_report.py"

UNITTEST = '''
import unittest
class Cases(unittest.TestCase):
    def test_passes(self):
        print("33 keys were skipped: not a test")
    def test_prints_first(self):
        print("a line")
        self.skipTest("SKIPPED: needs etcd")
    def test_subtests(self):
        """Has a description."""
        for seed in (1, 2):
            with self.subTest(seed):
                self.skipTest("needs Debian's Redis")
class Whole(Cases):
    @classmethod
    def setUpClass(cls):
        raise unittest.SkipTest("needs root")
unittest.main()
'''
GTEST = """[ RUN      ] Disk.Reserves
disk_test.cc:3: Skipped
needs ext4
[  SKIPPED ] Disk.Reserves (0 ms)
[ RUN      ] Disk.Syncs
disk_test.cc:4: Skipped

[  SKIPPED ] Disk.Syncs (0 ms)
[  PASSED  ] 0 tests.
\x1b[0;32m[  SKIPPED ] \x1b[m2 tests, listed below:
[  SKIPPED ] Disk.Reserves
[  SKIPPED ] Disk.Syncs

  YOU HAVE 1 DISABLED TEST
"""


class Report(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.registrations = []

    def add(self, name, source, arguments="", properties="TIMEOUT 60"):
        (self.directory / f"{name}.py").write_text(source)
        self.registrations += [
            f'add_test({name} "{sys.executable}" -u {name}.py {arguments})',
            f"set_tests_properties({name} PROPERTIES {properties})",
        ]

    def run_script(self, code, *arguments):
        done = subprocess.run(
            [sys.executable, SCRIPT, "tests.xml", *arguments], cwd=self.directory, capture_output=True, text=True
        )
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return [" ".join(line.split()) for line in (done.stdout + done.stderr).splitlines()]

    def report(self, code=0, allowed=None):
        (self.directory / "CTestTestfile.cmake").write_text("\n".join(self.registrations))
        subprocess.run(
            ["ctest", "--output-junit", "tests.xml", "--test-output-size-passed", "5000"],
            cwd=self.directory,
            capture_output=True,
        )
        if allowed is None:
            return self.run_script(code)
        (self.directory / "allowed").write_text(allowed)
        return self.run_script(code, "--allowed-skips", "allowed")

    def skips(self):
        lines = self.report()
        return lines[lines.index("Skipped:") + 1 : -1]

    def test_the_end_of_each_failure_is_repeated(self):
        self.add("good", "print('quiet')")
        self.add("bad", "print('start', *range(100), 'the cause', sep='\\n'); raise SystemExit(1)")
        lines = self.report()
        self.assertIn("The output of bad ends with:", lines)
        self.assertEqual(lines[-2:], ["the cause", "1 passed, 1 failed"])
        self.assertFalse({"start", "quiet"} & set(lines))

    def test_the_ten_slowest_precede_the_note_and_the_counts(self):
        cases = "".join(f'<testcase name="t{n}" time="{n}" status="run"/>' for n in range(12))
        (self.directory / "tests.xml").write_text(f"<testsuite>{cases}</testsuite>")
        self.assertEqual(
            self.run_script(0, "--note", "5 more"),
            ["Slowest tests:", *(f"{n}.0 s t{n}" for n in range(11, 1, -1)), "5 more", "12 passed, 0 failed"],
        )

    def test_the_twenty_most_expensive_and_the_total_cover_only_this_run(self):
        times = {f"t{n}": f"{n}.000\n" for n in range(22)} | {"killed": ""}
        cases = "".join(f'<testcase name="{name}" status="run"/>' for name in times)
        (self.directory / "tests.xml").write_text(f"<testsuite>{cases}</testsuite>")
        (self.directory / "cpu").mkdir()
        for name, text in (times | {"earlier": "100.000\n"}).items():
            (self.directory / "cpu" / name).write_text(text)
        self.assertEqual(
            self.run_script(0, "--cpu-times", "cpu")[-24:],
            [
                "Most CPU time (user and system):",
                *(f"{n}.0 s t{n}" for n in range(21, 1, -1)),
                "231.0 s in total. cpu.txt lists every test",
                "Not measured: killed",
                "23 passed, 0 failed",
            ],
        )
        table = [line.split() for line in (self.directory / "cpu.txt").read_text().splitlines()]
        self.assertEqual(table, [["100.00", "earlier"], *([f"{n}.00", f"t{n}"] for n in range(21, -1, -1))])

    def test_a_missing_program_counts_as_failed(self):
        self.add("good", "")
        self.add("bad", "exit(1)")
        self.registrations.append("add_test(absent ./absent)")
        self.assertEqual(self.report(allowed="")[-1], "1 passed, 2 failed")

    def test_unittest(self):
        self.add("a", UNITTEST, "-v")
        self.assertEqual(self.skips(), ["2 a: needs Debian's Redis", "1 a: needs etcd", "1 a: needs root"])

    def test_unittest_without_reasons(self):
        self.add("a", UNITTEST)
        self.assertEqual(self.skips(), ["4 a: no reason was printed (run unittest with -v)"])

    def test_googletest(self):
        self.add("a", f"print({GTEST!r})")
        self.assertEqual(self.skips(), ["1 a: disabled", "1 a: needs ext4", "1 a: no reason was printed"])

    def test_whole_tests(self):
        self.add("a", "print('skipped: not built'); exit(77)", properties="SKIP_RETURN_CODE 77")
        self.add("b", "print('nothing')", properties="SKIP_REGULAR_EXPRESSION nothing")
        self.add("c", "", properties="DISABLED TRUE")
        self.assertEqual(
            self.report()[-4:], ["1 a: not built", "1 b: no reason was printed", "1 c: disabled", "0 passed, 0 failed"]
        )

    def test_truncated_output_fails(self):
        self.add("a", "print('x' * 6000); print('SKIPPED: hidden')")
        self.assertIn("a: the output is truncated", self.report(1, allowed="")[-2])

    def test_a_skip_fails_unless_its_test_and_reason_are_listed(self):
        self.add("a", "print('SKIPPED: needs git')")
        self.report(allowed="# Why.\n\na: needs git\n")
        for allowed in ("", "b: needs git", "a: needs", "# a: needs git"):
            lines = self.report(1, allowed)
            self.assertIn("does not allow these skips", lines[-3])
            self.assertEqual(lines[-2:], ["a: needs git", "1 passed, 0 failed"])

    def test_unreadable_input(self):
        self.assertIn("No such file", self.run_script(2)[-1])
        (self.directory / "tests.xml").write_text("<testsuite")
        self.assertIn("not valid XML", self.run_script(2)[-1])
        (self.directory / "tests.xml").write_text("<testsuite/>")
        self.assertIn("No such file", self.run_script(2, "--allowed-skips", "absent")[-1])


if __name__ == "__main__":
    unittest.main()
