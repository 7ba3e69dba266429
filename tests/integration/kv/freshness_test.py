"""What replies claim of their own freshness, under pauses, partitions, kills and wrong clocks. Whatever clients saw under load is
judged by quorate-check. QUORATE_LONG=1 pauses for longer, breaks for two minutes and changes leaders a hundred times."""

import collections
import contextlib
import json
import os
import subprocess
import tempfile
import threading
import time
import unittest
from pathlib import Path

import nemesis
from cluster import BIN, wait_until
from harness.driver import Driver
from harness.plan import Plan
from harness.read_back import operations
from harness.recording import Recording
from nemesis.clocks import LIBRARY
from support import NOT_FOUND, OK, ClusterTest
from wire import EVENTUAL, STRONG, Code, Connection, Freshness, Token, bounded, put_command, session

LONG = bool(os.environ.get("QUORATE_LONG"))
LEADER_CHANGES = int(os.environ.get("QUORATE_LEADER_CHANGES", 100 if LONG else 6))
ELECTION_TIMEOUT = 1.0  # the largest that is drawn
MARGIN = 1.0            # for a machine that does other things, too
QUICK = ("--segment-bytes", "4MiB")     # to boot
PATIENT = ("--election-timeout", "3s")  # where a leader stays, though the machine stands still for a moment
LEVELS = "strong,eventual,session,bounded:100ms,bounded:500ms,bounded:50ms,lag=5,bounded:20ms,bounded:2s"


def ask(node, level, key=b"k", deadline_ms=2000):
    """One read: its reply, and when it began and ended."""
    with Connection(node.address, timeout=10) as connection:
        start = time.monotonic()
        return Read(connection.get(key, level, deadline_ms), start, time.monotonic())


Read = collections.namedtuple("Read", "reply start end")


class FreshnessTest(ClusterTest):
    @contextlib.contextmanager
    def load(self):
        """Clients at every level. What they saw is judged at the end; then the list that this yields has their operations."""
        self.assertIn(self.quorate("del", "--prefix", "r")[0], (OK, NOT_FOUND))  # what an earlier load has written
        with tempfile.TemporaryDirectory() as directory:
            self.recording, seen = Recording(Path(directory) / "history.jsonl"), []
            plan = Plan("register", read=LEVELS, seconds=600, rate=400, seed=time.time_ns() % 1000)
            driver = Driver(plan, self.cluster.endpoints(), self.recording.path, self.recording.origin_us,
                            {"nodes": len(self.cluster.nodes)})
            try:
                driver.wait_ready()
                yield seen
                self.assertEqual(driver.finish(10), 0, driver.complaint())
            finally:
                driver.kill()
                self.recording.close()
            seen += operations(self.recording.path)
            self.judge(self.recording.path)

    def judge(self, history):
        results = history.with_name("results.json")
        done = subprocess.run([BIN / "quorate-check", "--results", results, history], capture_output=True, text=True, check=False)
        print(done.stdout, done.stderr)
        found = [one["sentence"] for one in json.loads(results.read_text())["violations"] if one["checker"] != "availability"]
        self.assertEqual(found, [])  # of how soon it is back, a busy machine tells nothing

    def follower(self):
        leader = self.cluster.leader()
        return next(node for node in self.cluster if node is not leader)


class Healthy(FreshnessTest):
    flags = QUICK + PATIENT

    def test_bounds_are_served_by_every_node_itself(self):
        """A node that always refuses would pass every audit."""
        for node in self.cluster:
            reads = [ask(node, bounded(5, on_unmet="refuse")) for _ in range(30)]
            self.assertEqual({read.reply.code for read in reads}, {Code.OK}, [read.reply.message for read in reads])
            self.assertEqual({read.reply.certificate.basis for read in reads}, {"anchor"})
            self.assertFalse(any(read.reply.certificate.via_leader for read in reads))

    def test_every_level_is_served_under_load(self):
        with self.load() as seen:
            time.sleep(2)
        reads = [read for read in seen if read["f"] == "read" and read.get("on_unmet", "wait") != "refuse"]
        for level in ("strong", "bounded", "session", "eventual"):
            served = [read["type"] == "ok" for read in reads if read["level"] == level]
            self.assertGreater(sum(served), 0.9 * len(served), level)
        for read in reads:
            if read["type"] == "ok" and read["level"] in ("strong", "bounded"):
                self.assertIn("age_us", read["certificate"], read)
            if read["type"] == "ok" and read["level"] == "strong":
                self.assertEqual(read["certificate"]["age_us"], 0, read)

    def test_multi_get_is_one_state(self):
        """Of two keys that are written in turn, the second is never seen ahead of the first, nor behind by more than one."""
        stop = threading.Event()
        written = []

        def write():
            with Connection(self.cluster.leader().address) as connection:
                while not stop.is_set():
                    value = b"%d" % (len(written) + 1)
                    if not all(connection.put(key, value).ok for key in (b"pair/a", b"pair/b")):
                        return  # with the pair half written, perhaps: no more than one apart
                    written.append(value)
        thread = threading.Thread(target=write)
        thread.start()
        try:
            for node in self.cluster:
                reads, enough = 0, len(written) + 5
                with Connection(node.address) as connection:
                    while reads < 100 or (len(written) < enough and thread.is_alive()):
                        reads += 1
                        reply, items = connection.multi_get([b"pair/a", b"pair/b"], EVENTUAL)
                        self.assertTrue(reply.ok, reply.message)
                        a, b = (int(items.get(key, (b"0", 0))[0]) for key in (b"pair/a", b"pair/b"))
                        self.assertIn(a - b, (0, 1), f"node {node.id} at index {reply.certificate.applied_index}")
        finally:
            stop.set()
            thread.join()
        self.assertGreater(len(written), 10)

    def test_bounds_below_what_can_be_served_are_refused_with_the_numbers(self):
        read = ask(self.follower(), bounded(0.000001, on_unmet="refuse"))
        self.assertEqual(read.reply.code, Code.STALE)
        self.assertGreater(read.reply.age_us, 1)
        self.assertTrue(read.reply.message)
        self.assertTrue(ask(self.follower(), bounded(0.000001)).reply.ok, "waiting, the leader confirms it")

    def test_bad_levels_are_invalid_and_say_what_is_wrong(self):
        for level in (Freshness(max_age_us=86_400_000_001), Freshness(max_age_us=2**63), Freshness(max_lag=3),
                      Freshness(max_age_us=0, max_lag=3)):
            read = ask(self.cluster[1], level)
            self.assertEqual(read.reply.code, Code.INVALID, level)
            self.assertTrue(read.reply.message)

    def test_tokens_of_other_histories_and_of_the_future(self):
        with Connection(self.follower().address) as connection:
            seen = connection.token(connection.get(b"k", STRONG))
            other = Token(seen.cluster_id, seen.incarnation ^ 1, seen.term, seen.index)
            self.assertEqual(connection.get(b"k", session(other)).code, Code.DIVERGED)
            foreign = Token(seen.cluster_id ^ 1, seen.incarnation, seen.term, seen.index)
            self.assertIn(connection.get(b"k", session(foreign)).code, (Code.DIVERGED, Code.WRONG_CLUSTER))
            future = Token(seen.cluster_id, seen.incarnation, seen.term, seen.index + 10**6)
            began = time.monotonic()
            reply = connection.get(b"k", session(future), deadline_ms=2000)
            self.assertEqual(reply.code, Code.FUTURE_TOKEN, reply.message)
            self.assertLess(time.monotonic() - began, 1.5)
            self.assertLess(reply.have, future.index)

    def test_refusals_are_explained_too(self):
        for level in (Freshness(max_age_us=1, on_unmet="refuse", explain=True), Freshness(max_age_us=500_000, explain=True)):
            self.assertTrue(ask(self.follower(), level).reply.explained)

    @unittest.skipUnless(LIBRARY, "no libfaketime here (Debian package faketime)")
    def test_the_time_of_day_changes_nothing(self):
        """One node's wall clock moves by an hour, either way, under load. Its CLOCK_BOOTTIME is not touched."""
        node = self.follower()
        with tempfile.NamedTemporaryFile("w", suffix=".offset") as offset:
            def wall_clock(text):
                # The replacement is atomic, because Debian 13's libfaketime ends a process that reads an empty file.
                staged = Path(offset.name + ".new")
                staged.write_text(text, encoding="ascii")
                staged.replace(offset.name)
            wall_clock("+0")
            node.kill()
            usual = node.environment
            node.environment = {**usual, "LD_PRELOAD": LIBRARY, "FAKETIME_TIMESTAMP_FILE": offset.name, "FAKETIME_NO_CACHE": "1",
                                "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_DONT_RESET": "1"}
            node.start()
            self.cluster.wait_ready()
            term = node.status()["term"]
            with self.load() as seen:
                for text in ("+3600", "-3600", "+0"):
                    wall_clock(text)
                    time.sleep(0.7)
            self.cluster.check_alive()
            self.assertEqual(node.status()["term"], term, "no election")
            served = [read["type"] == "ok" for read in seen if read.get("node") == node.id and read.get("on_unmet") != "refuse"]
            self.assertGreater(sum(served), 0.9 * len(served))
            wall_clock("+3600")
            self.assertRegex(self.moved_hour(node), "moved", "the control: the node does see another time of day")
        node.environment = usual
        node.start()
        self.cluster.wait_ready()

    @staticmethod
    def moved_hour(node):
        """Its log's newest line bears a time of day that is not ours."""
        with Connection(node.address):
            pass
        ours = time.strftime("T%H:", time.gmtime()), time.strftime("T%H:", time.localtime())
        node.terminate()
        last = node.log_text().splitlines()[-1]
        return "moved" if not any(hour in last[:24] for hour in ours) else last


class Broken(FreshnessTest):
    """Memtables so large that nothing is flushed: after kill -9 a database is far behind what its node has served."""

    flags = QUICK

    def setUp(self):
        self.cluster.wait_ready()

    def test_no_pause_and_no_kill_makes_an_answer_false(self):
        seconds, seed = 120 if LONG else 12, time.time_ns() % 1000
        events = nemesis.schedule(["pause-one", "pause-leader", "kill-one", "kill-all"], seed, seconds)
        print(f"  seed {seed}")
        with self.load(), nemesis.Runner(self.cluster, events, self.recording.emit, self.recording.now_us) as runner:
            runner.wait()
            self.cluster.wait_ready()
            time.sleep(0.5)
        self.assertEqual((runner.errors, runner.ended), ([], []))
        for node in self.cluster:
            self.assertTrue(ask(node, EVENTUAL).reply.ok, "caught up, it serves again")

    def test_a_follower_that_slept_tells_the_truth_when_it_wakes(self):
        """Its sockets are full of old heartbeats, and one of our own requests, when it goes on."""
        pause, bound = (10, 5) if LONG else (1.5, 0.5)
        node, replies = self.follower(), []
        with Connection(node.address, timeout=20) as connection:
            node.pause()
            time.sleep(pause)
            level = bounded(bound, on_unmet="refuse")
            thread = threading.Thread(target=lambda: replies.append(connection.get(b"k", level, 5000)))
            thread.start()
            time.sleep(0.2)  # the request lies in the node's socket now
            node.resume()
            thread.join()
        self.assertEqual(replies[0].code, Code.STALE, replies)
        self.assertGreater(replies[0].age_us, bound * 1e6)
        wait_until(lambda: ask(node, level).reply.ok, 20, "it does not serve again")

    @contextlib.contextmanager
    def leader_alone(self):
        """Of three nodes, the leader alone goes on. Yields it, and since when."""
        leader = self.cluster.leader()
        with Connection(leader.address) as connection:
            self.assertTrue(connection.put(b"k", b"v").ok)
        wait_until(lambda: ask(leader, bounded(0.5, on_unmet="refuse")).reply.ok, 10, "no bounded read before the cut")
        others = [node for node in self.cluster if node is not leader]
        try:
            for node in others:
                node.pause()
            yield leader, time.monotonic()
        finally:
            for node in others:
                node.resume()

    def test_strong_reads_without_a_majority_are_refused_within_an_election_timeout(self):
        with self.leader_alone() as (leader, _):
            impatient = ask(leader, STRONG, deadline_ms=100)
            self.assertFalse(impatient.reply.ok)
            self.assertLess(impatient.end - impatient.start, 0.1 + MARGIN / 2, "no read outlives its deadline")
            read = ask(leader, STRONG, deadline_ms=10_000)
            self.assertIn(read.reply.code, (Code.NO_QUORUM, Code.NO_LEADER, Code.LEADER_CHANGED, Code.NOT_LEADER))
            self.assertLess(read.end - read.start, ELECTION_TIMEOUT + MARGIN)
            time.sleep(0.5)
            again = ask(leader, STRONG, deadline_ms=10_000)
            self.assertFalse(again.reply.ok)
            self.assertLess(again.end - again.start, ELECTION_TIMEOUT + MARGIN)

    def test_bounded_reads_are_refused_after_their_bound_and_eventual_ones_go_on(self):
        refused = 0
        with self.leader_alone() as (leader, cut):
            while time.monotonic() - cut < 2:
                read = ask(leader, bounded(1, on_unmet="refuse"), deadline_ms=200)
                since = read.start - cut
                if since > 1.05:
                    self.assertEqual(read.reply.code, Code.STALE, f"{since:.3f} s after the cut: {read.reply}")
                elif read.end - cut < 0.5:
                    self.assertTrue(read.reply.ok, read.reply.message)
                refused += not read.reply.ok
                self.check_age(read, since)
                anyhow = ask(leader, EVENTUAL)
                self.assertEqual((anyhow.reply.ok, anyhow.reply.value), (True, b"v"), anyhow.reply.message)
                self.check_age(anyhow, anyhow.start - cut)
                time.sleep(0.02)
        self.assertGreater(refused, 0)

    def check_age(self, read, since):
        """What was confirmed last was confirmed before the cut, or by what was on its way."""
        age = read.reply.certificate.age_us if read.reply.ok else read.reply.age_us
        self.assertGreater(age / 1e6, since - 0.15, f"{read}")

    def test_a_token_survives_leader_changes(self):
        tokens = []
        for change in range(LEADER_CHANGES):
            leader = self.cluster.leader()
            with Connection(leader.address) as connection:
                reply = connection.write(put_command(b"token", b"%d" % change), deadline_ms=5000)
            self.assertTrue(reply.ok, reply.message)
            tokens.append(connection.token(reply))
            pause = change % 2
            (leader.pause if pause else leader.kill)()
            self.cluster.wait_another_leader(leader)
            for node in self.cluster:
                if node is not leader:
                    self.check_token(node, tokens[0], 0)
                    self.check_token(node, tokens[-1], change)
            (leader.resume if pause else leader.start)()
            self.cluster.wait_ready()
        for node in self.cluster:
            self.check_token(node, tokens[0], LEADER_CHANGES - 1)

    def check_token(self, node, token, least):
        reply = ask(node, session(token), b"token", deadline_ms=5000).reply
        self.assertTrue(reply.ok, f"node {node.id}: {reply}")
        self.assertGreaterEqual(int(reply.value), least)
        self.assertGreaterEqual(reply.certificate.applied_index, token.index)


if __name__ == "__main__":
    unittest.main(verbosity=2)
