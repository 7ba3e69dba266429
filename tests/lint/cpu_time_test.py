"""cpu_time_test.py LAUNCHER checks tests/support/cpu_time.cc, which starts every test."""

import os
import select
import shlex
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

LAUNCHER = sys.argv.pop(1)
PATIENCE = 60  # seconds
WORK = 0.3  # CPU seconds
COMPUTE = f"import time\nwhile time.process_time() < {WORK}: pass\nprint(flush=True)\n"
# Like quorate_python_test(). The FIFO shows when the test has started, and how it ended.
WAITING_TEST = """
import os, signal
signal.signal(signal.SIGINT, signal.default_int_handler)
with open("fifo", "w") as fifo:
    try:
        print(os.getpid(), file=fifo, flush=True)
        signal.pause()
    except KeyboardInterrupt:
        print("interrupted", file=fifo)
"""


def python(source: str) -> str:
    return shlex.join([sys.executable, "-S", "-c", source])


class Launcher(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.directory / "seconds"

    def launch(self, script: str) -> int:
        return subprocess.run([LAUNCHER, self.file, "sh", "-c", script], timeout=PATIENCE).returncode

    def test_exit_codes_and_signals_are_kept(self) -> None:
        for script, code in ("true", 0), ("exit 77", 77), ("kill $$", -signal.SIGTERM), ("kill -9 $$", -signal.SIGKILL):
            self.assertEqual(self.launch(script), code)
            self.assertLess(float(self.file.read_text()), WORK)

    def test_a_missing_program_is_named(self) -> None:
        done = subprocess.run([LAUNCHER, self.file, "./absent"], capture_output=True, text=True)
        self.assertEqual(done.returncode, 127)
        self.assertIn("cannot run ./absent", done.stderr)

    def test_children_and_orphans_in_other_sessions_count(self) -> None:
        self.launch(f"{python(COMPUTE)}; (setsid {python(COMPUTE)} &) | cat")
        self.assertGreaterEqual(float(self.file.read_text()), 2 * WORK)

    def test_an_orphan_is_reaped_while_the_test_runs(self) -> None:
        self.assertEqual(self.launch("orphan=$(true & echo $!); while [ -e /proc/$orphan ]; do sleep 0.01; done"), 0)

    def test_a_surviving_process_is_neither_awaited_nor_killed(self) -> None:
        self.assertEqual(self.launch(f"sleep 1000 & echo $! >{shlex.quote(str(self.directory))}/pid"), 0)
        os.kill(int((self.directory / "pid").read_text()), signal.SIGKILL)

    def start_ctest(self, timeout: int) -> "subprocess.Popen[bytes]":
        (self.directory / "test.py").write_text(WAITING_TEST)
        (self.directory / "CTestTestfile.cmake").write_text(
            f'add_test(a "{LAUNCHER}" seconds setsid --wait setpriv --pdeathsig INT "{sys.executable}" -S test.py)'
        )
        os.mkfifo(self.directory / "fifo")
        self.fifo = self.enterContext(open(os.open(self.directory / "fifo", os.O_RDONLY | os.O_NONBLOCK), "rb", 0))
        command = ["env", "--default-signal=INT", "ctest", "--timeout", str(timeout)]
        ctest = subprocess.Popen(
            command, cwd=self.directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True
        )
        self.enterContext(ctest)
        self.addCleanup(ctest.kill)
        return ctest

    def read_fifo(self) -> bytes:
        self.assertTrue(select.select([self.fifo], [], [], PATIENCE)[0])
        return bytes(self.fifo.read(100))

    def test_ctrl_c_interrupts_the_test(self) -> None:
        ctest = self.start_ctest(PATIENCE)
        self.read_fifo()
        os.killpg(ctest.pid, signal.SIGINT)
        self.assertEqual(self.read_fifo(), b"interrupted\n")

    def test_the_end_of_ctest_interrupts_the_test(self) -> None:
        ctest = self.start_ctest(PATIENCE)
        self.read_fifo()
        ctest.kill()
        self.assertEqual(self.read_fifo(), b"interrupted\n")

    def test_a_timeout_ends_the_test_and_leaves_no_old_time(self) -> None:
        self.file.write_text("1.000\n")
        self.assertIn(b"Timeout", self.start_ctest(3).communicate(timeout=PATIENCE)[0])
        while self.read_fifo():
            pass
        self.assertFalse(self.file.exists())


if __name__ == "__main__":
    unittest.main()
