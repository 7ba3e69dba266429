"""How `quorate lock`, `elect` and `watch --exec` stop a script and its workers, with and without a terminal."""

import itertools
import os
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from cluster import BIN, wait_until
from support import INTERRUPTED, NOT_FOUND, OK, REFUSED, ClusterTest

PATIENCE = 60
# A worker records signals, and works until its directory has the file "finish" or is deleted.
WORKER = """
exec 2>/dev/null
for name in INT TERM HUP QUIT; do trap "echo $name >>$1.signals" $name; done
echo $$ >$1.pid
while [ -e worker ] && [ ! -e finish ]; do sleep 0.1 & wait $!; done
"""
WORKERS = ("background", "session", "orphan", "foreground")
SCRIPT = (
    "echo $$ >shell.pid; sh worker background & setsid sh worker session & (setsid sh worker orphan &);"
    "sh worker foreground; true"
)
# The kernel discards SIGTSTP for the process group of a session leader.
AS_JOB = [sys.executable, "-c", "import subprocess, sys; sys.exit(subprocess.call(sys.argv[1:], process_group=0))"]


def status_of(pid, field):
    lines = Path(f"/proc/{pid}/status").read_text(encoding="utf-8").splitlines()
    return next(line.split()[1] for line in lines if line.startswith(f"{field}:"))


def has_ended(pid):
    """A container's first process may never reap an orphan."""
    try:
        return status_of(pid, "State") == "Z"
    except (FileNotFoundError, ProcessLookupError):
        return True


class Job:
    """A `quorate` process in a session and a directory of its own."""

    def __init__(self, test, arguments, terminal=False, prefix=(), stderr=subprocess.DEVNULL):
        self.directory = Path(test.enterContext(tempfile.TemporaryDirectory()))
        (self.directory / "worker").write_text(WORKER)
        self.keyboard, device = (test.enterContext(open(end, "wb", buffering=0)) for end in os.openpty())
        command = [
            "setsid",
            *(["--ctty"] if terminal else []),
            "env",
            "--default-signal",
            *prefix,
            BIN / "quorate",
            "--endpoints",
            test.cluster.endpoints(),
            "--deadline",
            "30s",
            *arguments,
        ]
        self.process = subprocess.Popen(
            command, cwd=self.directory, stdin=device, stdout=subprocess.DEVNULL, stderr=stderr
        )
        test.addCleanup(self.process.wait)
        test.addCleanup(self.process.kill)

    def read(self, name):
        file = self.directory / name
        wait_until(lambda: file.exists() and file.read_text(), PATIENCE, f"{name} was not written")
        return file.read_text().strip()

    def pid(self, worker):
        return int(self.read(f"{worker}.pid"))

    def supervisor(self):
        return int(status_of(self.pid("shell"), "PPid"))

    def holder(self):
        return int(status_of(self.supervisor(), "PPid"))

    def running(self, workers=WORKERS):
        """Waits for the start of the workers, and returns those that still exist."""
        return tuple(name for name in workers if Path(f"/proc/{self.pid(name)}").exists())

    def signals(self):
        return [self.read(f"{name}.signals") for name in WORKERS]

    def finish(self):
        (self.directory / "finish").touch()
        return self.process.wait(PATIENCE)


class Descendants(ClusterTest):
    size = 1
    keys = (f"job{number}." for number in itertools.count())

    def hold(self, command="lock", **options):
        self.key = next(self.keys)
        value = ["leader"] if command == "elect" else []
        job = Job(self, [command, self.key, *value, "--ttl", "1h", "--", "sh", "-c", SCRIPT], **options)
        self.assertEqual(job.running(), WORKERS)
        return job

    def watch(self, script):
        self.key = next(self.keys)
        position = self.json("put", "position", "")["token"]
        self.expect(OK, "put", self.key, "1")
        return Job(self, ["watch", self.key, "--from", position, "--exec", script])

    def assert_ends(self, job, status):
        self.assertEqual(job.process.wait(PATIENCE), status)
        self.assertEqual(job.running(), ())

    def await_end(self, *pids):
        for pid in pids:
            wait_until(lambda pid=pid: has_ended(pid), PATIENCE, f"process {pid} still runs")

    def assert_all_die(self, job, kill):
        pids = [job.supervisor(), job.pid("shell"), *map(job.pid, WORKERS)]
        kill(job.holder(), signal.SIGKILL)
        self.await_end(*pids)

    def assert_holds_until_finished(self, job, signals=("TERM",) * 4):
        job.signals()
        self.expect(OK, "get", self.key)
        self.assertEqual(job.running(), WORKERS)
        job.finish()
        self.assert_ends(job, INTERRUPTED)
        self.assertEqual(job.signals(), list(signals))
        self.expect(NOT_FOUND, "get", self.key)

    def test_each_signal_reaches_each_worker_once_even_if_it_is_stopped(self):
        for number, terminal in itertools.product(
            (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT), (False, True)
        ):
            with self.subTest(signal=number, terminal=terminal):
                job = self.hold(terminal=terminal)
                os.kill(job.pid("orphan"), signal.SIGSTOP)
                job.process.send_signal(number)
                self.assert_holds_until_finished(job)

    def test_no_catchable_signal_leaves_workers_running(self):
        others = {signal.Signals[f"SIG{name}"] for name in "KILL STOP TSTP TTIN TTOU CONT CHLD URG WINCH".split()}
        without_sanitizer_handlers = [
            f"{name}={os.environ.get(name, '')}:handle_segv=0:handle_sigbus=0:handle_sigfpe=0"
            for name in ("ASAN_OPTIONS", "TSAN_OPTIONS", "UBSAN_OPTIONS")
        ]
        for number, command in zip(signal.valid_signals() - others, itertools.cycle(("lock", "elect"))):
            with self.subTest(signal=number):
                job = self.hold(command, prefix=without_sanitizer_handlers)
                job.process.send_signal(number)
                self.assert_holds_until_finished(job)

    def test_the_workers_are_suspended_and_resumed_with_the_holder(self):
        for terminal in (False, True):
            job = self.hold(terminal=terminal, prefix=AS_JOB)
            holder = job.holder()
            os.kill(holder, signal.SIGTSTP)
            for pid in (holder, *map(job.pid, WORKERS)):
                wait_until(lambda pid=pid: status_of(pid, "State") == "T", PATIENCE, "a process was not suspended")
            os.kill(holder, signal.SIGCONT)
            self.assertEqual(job.finish(), OK)

    def test_the_command_of_an_election_follows_the_dashes(self):
        for words in (["e"], ["--ttl", "9s", "e", "-v"], ["e", "--ttl=9s"], ["e", "[::1]"], ["e", "-1"], ["e", ""]):
            self.assertEqual(self.expect(OK, "elect", *words, "--", "echo", "ran"), b"ran\n")

    def test_a_worker_gets_no_sigterm_after_ctrl_c(self):
        job = self.hold(terminal=True)
        job.keyboard.write(b"\x03")
        self.assert_holds_until_finished(job, ("TERM", "TERM", "TERM", "INT"))

    def test_a_script_does_not_continue_after_ctrl_c(self):
        job = Job(
            self,
            ["lock", next(self.keys), "--", "bash", "-c", "echo $$ >shell.pid; sh worker first; true"],
            terminal=True,
        )
        job.pid("first")
        job.keyboard.write(b"\x03")
        wait_until(lambda: not job.running(["shell"]), PATIENCE, "the script still runs")
        self.assertEqual(job.finish(), INTERRUPTED)

    def test_a_closed_terminal_stops_the_workers(self):
        job = self.hold(terminal=True)
        job.keyboard.close()
        self.assert_holds_until_finished(job)

    def test_the_workers_of_a_killed_shell_are_stopped(self):
        job = self.hold()
        os.kill(job.pid("shell"), signal.SIGKILL)
        self.assert_ends(job, 128 + signal.SIGKILL)

    def test_a_killed_holder_takes_all_descendants_along(self):
        for command, terminal, kill in itertools.product(("lock", "elect"), (False, True), (os.kill, os.killpg)):
            with self.subTest(command=command, terminal=terminal, kill=kill.__name__):
                self.assert_all_die(self.hold(command, terminal=terminal, prefix=AS_JOB), kill)

    def test_a_killed_watch_takes_only_its_current_command_along(self):
        job = self.watch(f"if mkdir first; then sh worker service & else {SCRIPT}; fi")
        self.expect(OK, "put", self.key, "2")
        job.running(["service", *WORKERS])
        self.assert_all_die(job, os.kill)
        self.assertFalse(has_ended(job.pid("service")))

    def test_a_holder_is_killed_while_its_workers_stop(self):
        job = self.hold()
        job.process.terminate()  # This ends the shell, but not its workers.
        job.signals()
        job.process.kill()
        self.await_end(*map(job.pid, WORKERS))

    def test_a_suspended_holder_is_killed(self):
        job = self.hold(prefix=AS_JOB)
        os.kill(job.holder(), signal.SIGTSTP)
        wait_until(lambda: status_of(job.holder(), "State") == "T", PATIENCE, "the holder was not suspended")
        self.assert_all_die(job, os.kill)

    def test_the_command_and_its_group_die_with_both_the_holder_and_the_supervisor(self):
        # The kernel clears the parent-death signal like this when a command changes its user.
        command = ["setpriv", "--pdeathsig", "clear", "sh", "-c", SCRIPT]
        for terminal, victims in ((False, ("shell", "background", "foreground")), (True, ("shell",))):
            with self.subTest(terminal=terminal):
                job = Job(self, ["lock", next(self.keys), "--", *command], terminal=terminal, prefix=AS_JOB)
                job.running()
                holder, supervisor = job.holder(), job.supervisor()
                os.kill(supervisor, signal.SIGSTOP)  # It must not react before it is killed too.
                os.kill(holder, signal.SIGKILL)
                os.kill(supervisor, signal.SIGKILL)
                self.await_end(*map(job.pid, victims))

    def test_the_workers_of_a_killed_supervisor_are_stopped(self):
        job = self.hold()
        os.kill(job.supervisor(), signal.SIGKILL)
        self.assert_ends(job, 128 + signal.SIGKILL)

    def test_a_signal_to_the_parent_of_the_command_reaches_the_holder(self):
        job = self.hold()
        os.kill(job.supervisor(), signal.SIGTERM)
        self.assert_holds_until_finished(job)

    def test_a_search_for_the_holder_by_name_or_arguments_misses_the_supervisor(self):
        supervisor = self.hold().supervisor()
        self.assertEqual(status_of(supervisor, "Name"), "q-supervisor")
        self.assertEqual(Path(f"/proc/{supervisor}/cmdline").read_bytes().rstrip(b"\0"), b"q-supervisor")

    def test_the_supervisor_keeps_no_connection_open(self):
        descriptors = Path(f"/proc/{self.hold().supervisor()}/fd")
        self.assertEqual({os.readlink(link).partition(":")[0] for link in descriptors.iterdir()}, {"pipe"})

    def test_without_a_terminal_signals_to_the_callers_group_miss_the_command(self):
        job = self.hold()
        self.assertEqual(os.getpgid(job.pid("foreground")), job.pid("shell"))
        os.killpg(job.process.pid, signal.SIGTERM)
        self.assert_holds_until_finished(job)

    def test_the_command_reads_the_terminal_after_a_ctrl_z_that_no_shell_could_undo(self):
        script = "echo $$ >shell.pid; read -r line; exit $line"
        job = Job(self, ["lock", next(self.keys), "--", "sh", "-c", script], terminal=True)
        job.pid("shell")
        job.keyboard.write(b"\x1a7\n")
        self.assertEqual(job.process.wait(PATIENCE), 7)

    def test_only_a_second_signal_kills_while_the_lock_is_held(self):
        job = self.hold("elect", stderr=subprocess.PIPE)
        job.process.terminate()
        job.signals()
        with job.process.stderr as errors:  # The notice comes later than SIGKILL would after a lost lock.
            self.assertIn(b"A second signal", errors.readline())
        self.assertEqual(job.running(), WORKERS)
        job.process.terminate()
        self.assert_ends(job, INTERRUPTED)
        self.expect(NOT_FOUND, "get", self.key)

    def test_a_lost_lock_kills_workers_that_were_asked_to_stop(self):
        job = self.hold("elect", terminal=True)
        job.process.terminate()
        job.signals()
        self.expect(OK, "del", self.key)
        self.assert_ends(job, REFUSED)

    def test_a_lost_lock_kills_the_workers_but_no_inherited_child(self):
        job = self.hold(prefix=["sh", "-c", 'sh worker inherited & exec "$@"', "sh"])
        job.pid("inherited")
        self.expect(OK, "del", self.key)
        self.assert_ends(job, REFUSED)
        self.assertTrue(job.running(["inherited"]))

    def test_a_closed_stderr_does_not_save_the_workers(self):
        job = self.hold(stderr=subprocess.PIPE)
        job.process.stderr.close()
        self.expect(OK, "del", self.key)
        self.assert_ends(job, -signal.SIGPIPE)

    def test_ignored_signals_stay_ignored(self):
        job = self.hold(prefix=["--ignore-signal=CHLD,QUIT", "nohup"])
        for pid, number in itertools.product((job.process.pid, job.pid("shell")), (signal.SIGHUP, signal.SIGQUIT)):
            os.kill(pid, number)
        self.assertEqual(job.finish(), OK)

    def test_a_command_may_start_a_service(self):
        job = Job(self, ["lock", next(self.keys), "--", "sh", "-c", "sh worker service & exit 7"])
        self.assertEqual(job.process.wait(PATIENCE), 7)
        self.assertTrue(job.running(["service"]))

    def test_a_watch_stops_only_its_current_command(self):
        job = self.watch(f"if mkdir first; then sh worker service & else {SCRIPT}; fi")
        self.expect(OK, "put", self.key, "2")
        job.running(["service", *WORKERS])
        job.process.send_signal(signal.SIGHUP)
        self.assert_ends(job, INTERRUPTED)
        self.assertTrue(job.running(["service"]))

    def test_an_idle_watch_keeps_no_zombies(self):
        job = self.watch("sh worker service &")
        os.kill(job.pid("service"), signal.SIGKILL)
        wait_until(lambda: not job.running(["service"]), PATIENCE, "the service was not reaped")


if __name__ == "__main__":
    unittest.main()
