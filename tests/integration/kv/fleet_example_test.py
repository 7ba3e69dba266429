"""Runs examples/fleet.cc as its header says."""

import signal
import subprocess
import unittest

from cluster import BIN, free_ports, wait_until
from support import OK, ClusterTest

PROGRAM = BIN / "example_fleet"
JOURNAL = "fleet/data/journal"
CORRECT = "48 of 48 jobs acknowledged, 0 repeated, 0 by a non-owner\n"
GAVE_UP = 75
PATIENCE = 120


def run(*arguments):
    return subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, timeout=PATIENCE, check=False)


class FleetExample(ClusterTest):
    def step(self, code, *arguments):
        done = run(self.cluster.endpoints(), *arguments)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout

    def start_member(self):
        member = subprocess.Popen([PROGRAM, self.cluster.endpoints(), "member"])
        self.addCleanup(member.wait)
        self.addCleanup(member.kill)
        return member

    def await_acknowledgement(self):
        wait_until(lambda: b"/jobs/" in self.quorate("get", JOURNAL)[1], PATIENCE, "no job was acknowledged")

    def test_every_job_is_acknowledged_once_by_its_owner(self):
        self.assertEqual(self.step(0), CORRECT)

    def test_a_paused_leader_is_replaced_and_acknowledges_nothing_twice(self):
        self.step(0, "add")
        paused = self.start_member()
        self.await_acknowledgement()
        paused.send_signal(signal.SIGSTOP)
        self.step(0, "member")
        paused.send_signal(signal.SIGCONT)
        self.assertEqual(paused.wait(PATIENCE), 0)
        self.assertEqual(self.step(0, "audit"), CORRECT)

    def test_members_outlast_a_silent_node(self):
        self.step(0, "add")
        members = [self.start_member() for _ in range(2)]
        self.await_acknowledgement()
        node = self.cluster.leader()
        node.pause()
        self.addCleanup(self.cluster.wait_ready)
        self.addCleanup(node.resume)
        self.assertEqual([member.wait(PATIENCE) for member in members], [0, 0])
        self.assertEqual(self.step(0, "audit"), CORRECT)

    def test_the_audit_rejects_forged_journals(self):
        most = "assigned s a\n" + "".join(f"job-{job} s a\n" for job in range(47))
        for end, code, summary in (
            ("last s a", 0, CORRECT),
            ("", 1, "47 of 48"),
            ("last s a\nlast s a", 1, "1 repeated"),
            ("assigned s b\nlast s a", 1, "1 by a non-owner"),
        ):
            with self.subTest(end):
                self.expect(OK, "put", JOURNAL, most + end)
                self.assertIn(summary, self.step(code, "audit"))

    def test_an_unknown_step_is_rejected(self):
        self.step(2, "work")

    def test_it_gives_up_without_a_cluster(self):
        endpoint = f"127.0.0.1:{free_ports(1)[0]}"
        for step in ((), ("member",)):
            with self.subTest(step):
                done = run(endpoint, *step)
                self.assertEqual(done.returncode, GAVE_UP, done.stderr)
                self.assertIn("CANNOT_CONNECT", done.stderr)


if __name__ == "__main__":
    unittest.main()
