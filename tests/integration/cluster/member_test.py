"""Members come, go and are replaced, and leadership moves, by the command line and under load."""

import json
import shutil
import signal
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import BIN, Node, free_ports, wait_until
from processes import spawn
from support import INTERRUPTED, NOT_FOUND, OK, REFUSED, USAGE, ClusterTest


class Members(ClusterTest):
    def setUp(self):
        self.pool = ThreadPoolExecutor()
        self.addCleanup(self.pool.shutdown)

    def members(self):
        return {member["id"]: member for member in self.json("member", "list")["members"]}

    def voters(self):
        return sorted(member["id"] for member in self.members().values() if member["role"] == "voter")

    def load(self, duration):
        """Reads and writes until then; the future's result says what has failed."""
        return self.pool.submit(
            self.json,
            "bench",
            "--workload",
            "ycsb-a",
            "--clients",
            "8",
            "--keys",
            "1000",
            "--warmup",
            "0s",
            "--duration",
            duration,
            timeout=60,
        )

    def assert_nothing_failed(self, load):
        result = load.result()
        self.assertGreater(result["ops"], 100)
        self.assertEqual(result["errors"], 0, result["errors_by_code"])

    def newcomer(self, number):
        """A node that is to join, known to the cluster's endpoints from now on."""
        ports = free_ports(3)
        node = Node(
            number, self.cluster.directory, ports, self.cluster[1].members, ["--peer-addr", f"127.0.0.1:{ports[1]}"]
        )
        node.joins = True
        self.cluster.nodes[number] = node

        def forget():
            node.kill()
            del self.cluster.nodes[number]

        self.addCleanup(forget)
        return node, f"{number}=127.0.0.1:{ports[1]}"

    def interrupted(self, *arguments, after):
        """Ctrl-C once it has said `after`; what it said on stderr."""
        command = [str(BIN / "quorate"), "--endpoints", self.cluster.endpoints(1, 2, 3), *arguments]
        with spawn(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, stdin=subprocess.DEVNULL) as process:
            while after not in process.stdout.readline():
                self.assertIsNone(process.poll(), process.stderr.read() if process.poll() else None)
            process.send_signal(signal.SIGINT)
            _, err = process.communicate(timeout=20)
            self.assertEqual(process.returncode, INTERRUPTED, err)
            return err.decode()

    def test_leadership_moves_and_no_request_fails(self):
        load = self.load("4s")
        while not load.done():
            before = self.cluster.leader().id
            now = self.json("leader", "move")
            self.assertNotEqual(now["leader"], before)
            again = self.json("leader", "move", str(now["leader"]))
            self.assertNotEqual(again.pop("request_id"), now.pop("request_id"))
            self.assertEqual(again, now, "it leads already")
        self.assert_nothing_failed(load)

    def test_a_member_comes_and_goes_under_load(self):
        node, member = self.newcomer(4)
        load = self.load("6s")
        self.assertIn("add 4", self.interrupted("member", "add", member, after=b"quorated --id 4 --join"))
        self.assertEqual(self.members()[4]["role"], "learner")
        self.assertIsNone(self.members()[4]["directory"])
        node.start()
        said = self.expect(OK, "member", "add", member)  # goes on
        self.assertIn(b"3 voters, any 1 may fail -> 4 voters, any 1 may fail", said)
        self.assertIn(b"member 4 is a voter", said)
        self.assertEqual(self.voters(), [1, 2, 3, 4])
        self.expect(OK, "leader", "move", "4")
        self.expect(OK, "member", "remove", "4")
        self.assertEqual(node.process.wait(20), 0, "its node ends by itself")
        self.expect(OK, "member", "remove", "4")
        self.assertEqual(self.voters(), [1, 2, 3])
        self.assert_nothing_failed(load)

    def test_a_lost_disk_is_replaced(self):
        self.expect(OK, "put", "kept", "yes")
        node = self.cluster[3]
        self.assertIn("stop its node first", self.error_of(REFUSED, "member", "replace", "3"))
        old = self.members()[3]["directory"]
        node.kill()
        shutil.rmtree(node.data_dir)
        node.joins = True
        node.start()
        self.assertIn(b"2 voters, none may fail -> 3 voters, any 1 may fail", self.expect(OK, "member", "replace", "3"))
        self.assertEqual(self.voters(), [1, 2, 3])
        self.assertNotEqual(self.members()[3]["directory"], old)
        self.assertEqual(self.expect(OK, "--node", "3", "get", "kept", "--read", "strong"), b"yes")

    def test_what_would_stop_the_cluster_is_refused(self):
        node = self.cluster[2]
        node.kill()
        wait_until(lambda: (self.members()[2].get("heard_ms") or 0) > 1500, 10, "node 2 is not missed")
        self.assertIn("--force", self.error_of(REFUSED, "member", "remove", "1"))
        self.assertIn("--force", self.error_of(REFUSED, "member", "demote", "3"))
        self.assertEqual(self.voters(), [1, 2, 3])
        node.start()
        self.cluster.wait_ready()

    def test_bad_input_changes_nothing(self):
        before = self.members()
        taken = before[1]["address"]
        for code, arguments in (
            (USAGE, ["add", "4"]),
            (USAGE, ["add", "0=h:1"]),
            (USAGE, ["add", f"4={taken}"]),
            (USAGE, ["add", "1=127.0.0.1:1"]),
            (USAGE, ["move", "2", taken]),
            (USAGE, ["move", "2", "h"]),
            (USAGE, ["frobnicate", "1"]),
            (USAGE, []),
            (NOT_FOUND, ["promote", "9"]),
            (NOT_FOUND, ["replace", "9"]),
        ):
            with self.subTest(arguments):
                self.error_of(code, "member", *arguments)
        self.error_of(USAGE, "leader", "move", "9")
        self.assertEqual(
            {number: member["address"] for number, member in self.members().items()},
            {number: member["address"] for number, member in before.items()},
        )

    def test_status_tells_who_votes(self):
        states = [json.loads(line) for line in self.expect(OK, "--json", "status").splitlines()]
        self.assertEqual({state["member"] for state in states}, {"voter"})
        self.assertEqual({peer["member"] for state in states for peer in state["peers"]}, {"voter"})
        self.assertEqual({node.status()["member"] for node in self.cluster}, {"voter"})


if __name__ == "__main__":
    unittest.main()
