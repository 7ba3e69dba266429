"""Every nemesis on a real cluster: it does what it says, tells the history, heals."""

import contextlib
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from datetime import datetime, timezone
from unittest import mock

import nemesis
import wire
from cluster import BIN, ROOT, wait_until
from harness.recording import Sampler
from nemesis import REGISTRY, Event, Runner, releases, schedule
from nemesis.logs import SMALL_LOGS
from processes import start_of
from support import OK, CANNOT_CONNECT, Cluster

PATIENCE = 30  # seconds, for what happens at once on a machine with nothing else to do


def state_of(node):
    return pathlib.Path(f"/proc/{node.process.pid}/stat").read_text(encoding="ascii").rsplit(")", 1)[1].split()[0]


class EveryNemesis(unittest.TestCase):
    """One cluster for all; each test waits until it is ready again."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3, network="proxy")
        cls.addClassCleanup(cls.cluster.stop)
        cls.reasons = nemesis.unavailable(cls.cluster, list(REGISTRY))
        nemesis.prepare(cls.cluster, [name for name in REGISTRY if name not in cls.reasons])
        cls.cluster.__enter__()
        cls.cluster.wait_ready()

    def setUp(self):
        self.cluster.wait_ready()
        self.pids = {node.id: node.process.pid for node in self.cluster}
        self.network = self.cluster.network

    def begin(self, name, seed=7, seconds=1.0):
        if name in self.reasons:
            self.skipTest(f"SKIPPED: {self.reasons[name]}")
        self.nemesis = REGISTRY[name]()
        self.addCleanup(self.heal)
        self.fault = self.nemesis.start(self.cluster, self.network, random.Random(seed), seconds)
        self.assertTrue(self.fault.detail)
        self.nodes = [self.cluster[node] for node in self.fault.nodes]
        return self.fault

    def begin_on_leader(self, name):
        """Checks that it took the leader, which may change at any moment on a busy machine: then once more."""
        for _ in range(5):
            leader = self.cluster.leader().id
            if self.begin(name).nodes == [leader]:
                return leader
            self.heal()
        return self.fail(f"{name} never takes the leader")

    def heal(self):
        self.nemesis.stop()
        self.cluster.wait_ready()
        self.assertEqual({kind for *_, kind in self.network.links()}, {"ok"})

    def test_a_stopped_node_is_never_sampled_as_healthy(self):
        lines, node = [], self.cluster[1]
        sampler = Sampler(self.cluster, mock.Mock(emit=lines.append))

        def roles(action):
            lines.clear()
            action()
            return [line["role"] for line in lines if line["sample"] == node.id]

        with mock.patch.object(Sampler, "EVERY", 3600), sampler, mock.patch("poller.Poller.status", return_value=None):
            self.assertEqual(roles(sampler.sample_once), ["unreachable"])
            self.assertEqual(roles(node.pause) + roles(sampler.sample_once), ["paused", "paused"])
            self.assertEqual(roles(node.kill) + roles(sampler.sample_once), ["down", "down"])
            self.assertEqual(roles(node.start) + roles(sampler.sample_once), ["down", "down"])
            wait_until(node.ready, PATIENCE, "node 1 did not restart")
            self.assertEqual(roles(node.terminate), ["stopping"])
            node.start()

    def links(self, kind="cut"):
        return {(a, b) for a, b, now in self.network.links() if now == kind}

    def puts_work(self):
        wait_until(lambda: self.cluster.quorate("put", "k", "v", "--deadline", "1s")[0] == OK, PATIENCE, self.cluster.logs)

    def other_leader(self, old):
        wait_until(lambda: self.cluster.leader_id() not in (None, old), PATIENCE, self.cluster.logs)

    # -- links --

    def test_isolate_leader(self):
        leader = self.begin_on_leader("isolate-leader")
        self.assertEqual(self.links(), {pair for pair in self.network.state() if leader in pair})
        self.other_leader(leader)

    def test_blackhole_leader(self):
        leader = self.begin_on_leader("blackhole-leader")
        self.assertEqual(self.links("blackhole"), {pair for pair in self.network.state() if leader in pair})
        self.other_leader(leader)

    def test_isolate_gradually(self):
        node = self.begin("isolate-gradually").nodes[0]
        self.assertGreater(self.nemesis.step(), 0)
        self.assertEqual([node in pair for pair in self.links() | self.links("blackhole")], [True, True])
        self.assertIsNone(self.nemesis.step())
        self.assertEqual(self.links() | self.links("blackhole"), {pair for pair in self.network.state() if node in pair})
        self.puts_work()

    def test_followers_spare_the_leader(self):
        for seed, name in enumerate(nemesis.GROUPS["followers"]):
            with self.subTest(name), mock.patch.object(self.cluster, "leader", return_value=self.cluster[1]):
                self.assertIn(self.begin(name, seed).nodes, ([2], [3]))
                slow = {pair for pair in self.network.state() if pair[1] == self.nodes[0].id and 0 not in pair}
                self.assertEqual(self.links("slow"), slow if name == "lag-follower" else set())
                self.assertEqual(self.nodes[0].paused, name == "pause-follower")
                self.nemesis.stop()
            self.heal()

    def test_halves(self):
        few = set(self.begin("halves").nodes)
        self.assertEqual(self.links(), {(a, b) for a, b in self.network.state() if (a in few) != (b in few)})
        self.puts_work()

    def test_bridge(self):
        bridge = self.begin("bridge").nodes[0]
        self.assertEqual(self.links(), {pair for pair in self.network.state() if bridge not in pair})
        self.puts_work()

    def test_star(self):
        leader = self.cluster.leader().id
        hub = self.begin("star").nodes[0]
        self.assertNotEqual(hub, leader)
        self.assertEqual(self.links(), {pair for pair in self.network.state() if hub not in pair})
        self.puts_work()

    def test_majorities_ring(self):
        self.begin("majorities-ring")
        self.assertEqual(len(self.links()), 2)
        self.puts_work()

    def test_one_way(self):
        self.begin("one-way")
        cut = self.links()
        self.assertTrue(cut and not any((b, a) in cut for a, b in cut), cut)

    def test_swizzle(self):
        self.begin("swizzle")
        seen = []
        while self.nemesis.step() is not None:
            seen.append(len(self.links()))
        self.assertEqual(seen, [4, 6, 4, 0], "one node, two, one again, none")

    def test_flaky(self):
        self.begin("flaky")
        seen = set()
        for _ in range(8):
            self.assertTrue(0 < self.nemesis.step() < 1)
            seen.add(frozenset(self.links()))
        self.assertGreater(len(seen), 3)

    def test_slow(self):
        self.begin("slow")
        self.assertTrue(self.links("slow"))
        begun = time.monotonic()
        self.puts_work()
        self.assertGreater(time.monotonic() - begun, 0.02, self.fault.detail)

    def test_lossy(self):
        self.begin("lossy")
        def lost():
            self.cluster.quorate("put", "k", "v")
            return all(sum(link["forward"][what] for link in self.network.counters().values())
                       for what in ("dropped", "duplicated", "reordered"))
        wait_until(lost, PATIENCE, self.network.counters)
        self.puts_work()

    def test_narrow(self):
        self.begin("narrow")
        def carried():
            return sum(self.network.carried_bytes(*pair) for pair in self.links("narrow"))
        before = carried()
        wait_until(lambda: self.nemesis.step() > self.nemesis.PAUSE, PATIENCE, self.cluster.logs)
        wait_until(lambda: carried() - before > 2 * self.nemesis.rate, PATIENCE, self.network.counters)

    def test_mtu(self):
        leader = self.begin_on_leader("mtu")
        def gave_way():
            self.nemesis.step()
            return self.cluster.leader_id() not in (None, leader)
        wait_until(gave_way, PATIENCE, self.cluster.logs, interval=0.5)
        self.puts_work()

    def test_silence(self):
        self.begin("silence")
        before = self.network.counters()
        def reconnected():
            return all(self.network.counters()[f"{a}>{b}"]["accepted"] > before[f"{a}>{b}"]["accepted"] for a, b in self.links("silent"))
        self.assertTrue(self.links("silent"))
        wait_until(reconnected, PATIENCE, self.network.counters)
        self.puts_work()

    def test_dns_outage(self):
        """Running nodes reconnect to the last known addresses. A node that starts meanwhile has none, and the fault names it."""
        self.begin("dns-outage")
        self.nemesis.step()
        self.puts_work()
        node = next(node for node in self.cluster if node not in self.nodes)
        node.kill()
        node.start()
        wait_until(node.status, PATIENCE, node.log_tail)
        time.sleep(0.3)
        self.assertFalse(any(peer["connected"] for peer in wait_until(node.status, PATIENCE, node.log_tail)["peers"]))
        self.heal()
        self.assertIn(node.id, self.fault.nodes)

    def test_block_client_ports(self):
        self.begin("block-client-ports", seed=2)
        self.assertIn("all client ports", self.fault.detail)
        route = self.cluster[1].environment["QUORATE_HTTP_API_ROUTE"].split(",")[0].partition("=")[2]
        status = [BIN / "quorate", "--endpoints", route, "--deadline", "300ms", "get", "k", "--read", "eventual"]
        self.assertEqual(subprocess.run(status, capture_output=True, check=False).returncode, CANNOT_CONNECT)
        for node in self.cluster:
            wait_until(lambda node=node: node.http("/v1/keys/absent", method="DELETE")[0] == 404, PATIENCE, self.cluster.logs)

    # -- processes --

    def test_kills(self):
        for name, count in (("kill-one", 1), ("kill-leader", 1), ("kill-minority", 1), ("kill-all", 3)):
            with self.subTest(name):
                (self.begin_on_leader if name == "kill-leader" else self.begin)(name)
                self.assertEqual(len(self.nodes), count)
                self.assertFalse(any(node.running for node in self.nodes))
                self.heal()

    def test_kill_staggered(self):
        self.begin("kill-staggered")
        self.assertEqual(self.cluster.running(), [])
        self.assertIsNone(self.nemesis.step())
        self.assertEqual(len(self.cluster.running()), 1)

    def test_apply_pauses(self):
        """A thousand range deletes, which unlike plain puts run on the apply thread, take many locks."""
        self.begin("apply-pauses")
        with wire.Connection(self.cluster.leader().address, timeout=PATIENCE) as connection:
            delete = wire.WRITE, wire.encode((1, PATIENCE * 1000)), wire.delete_range_command(b"none", b"none~", 1)
            begun = time.monotonic()
            self.assertTrue(all(reply.ok for reply in connection.call_many([delete] * 1000)))
        self.assertGreater(time.monotonic() - begun, 100 * self.nemesis.PAUSE)

    def test_kill_returning(self):
        self.begin("kill-returning", seconds=0.4)
        node, lives = self.nodes[0], set()
        deadline = time.monotonic() + PATIENCE
        while len(lives) < 3:
            time.sleep(self.nemesis.step())
            lives.add(node.process.pid)
            self.assertLess(time.monotonic(), deadline, self.cluster.logs())
        self.heal()

    def test_pauses(self):
        for name in ("pause-one", "pause-leader", "pause-minority"):
            with self.subTest(name):
                (self.begin_on_leader if name == "pause-leader" else self.begin)(name)
                for node in self.nodes:
                    wait_until(lambda node=node: state_of(node) == "T", PATIENCE, "it runs")
                if name == "pause-leader":
                    self.other_leader(self.fault.nodes[0])
                self.heal()
                self.assertEqual([node.process.pid for node in self.cluster], list(self.pids.values()))

    def test_torn_write(self):
        stop = threading.Event()

        def write():
            while not stop.wait(0.01):
                self.cluster.quorate("put", "k", "v" * 5000, "--deadline", "200ms")
        writer = threading.Thread(target=write)
        writer.start()
        self.addCleanup(writer.join)
        self.addCleanup(stop.set)
        self.begin("torn-write")
        self.assertRegex(self.fault.detail, r"node \d.* crashed during a write")
        self.assertFalse(any(node.running for node in self.nodes))
        self.heal()
        self.puts_work()

    def test_rolling_restart(self):
        self.begin("rolling-restart")
        deadline = time.monotonic() + PATIENCE
        while self.nemesis.step() is not None:
            self.assertLessEqual(sum(not node.running for node in self.cluster), 1)
            self.assertLess(time.monotonic(), deadline, self.cluster.logs())
            time.sleep(0.02)
        self.assertFalse(set(self.pids.values()) & {node.process.pid for node in self.cluster})

    # -- an operator --

    def carry_out(self):
        deadline = time.monotonic() + 2 * PATIENCE
        while self.nemesis.step() is not None:
            self.assertLess(time.monotonic(), deadline, self.nemesis.last_stderr.decode() + self.cluster.logs())
            time.sleep(0.02)

    def test_transfer(self):
        leader = self.begin_on_leader("transfer")
        self.carry_out()
        self.other_leader(leader)
        self.assertEqual(self.pids, {node.id: node.process.pid for node in self.cluster}, "nobody ends for it")

    def test_replace_and_members(self):
        for name in ("replace", "members"):
            with self.subTest(name):
                before = {node.id: (node.files / "IDENTITY").read_text() for node in self.cluster}
                self.begin(name)
                node = self.nodes[0]
                self.puts_work()
                self.carry_out()
                self.heal()
                self.assertNotEqual((node.files / "IDENTITY").read_text(), before[node.id], "a new data directory")
                self.puts_work()

    # -- clocks, disks, logs --

    def test_clock_jump(self):
        for seed in range(50):
            self.begin("clock-jump", seed)
            self.assertIn(f"of node {', '.join(map(str, sorted(self.fault.nodes)))}:", self.fault.detail)
            jump = int(re.search(r"[+-]\d+", self.fault.detail)[0])
            if abs(jump) >= 600:
                break
            self.nemesis.stop()
        node = self.nodes[0]
        self.network.reset(node.id, node.id % 3 + 1)  # it logs that

        def off():
            stamp = datetime.fromisoformat(node.log_text().splitlines()[-1].split()[0].rstrip("Z"))
            return (stamp.replace(tzinfo=timezone.utc) - datetime.now(timezone.utc)).total_seconds()
        wait_until(lambda: abs(off() - jump) < 30, PATIENCE, lambda: f"{jump}\n{node.log_tail()}")
        self.puts_work()

    def test_clock_strobe(self):
        self.begin("clock-strobe")
        for _ in range(10):
            self.assertTrue(0 < self.nemesis.step() < 1)
        self.puts_work()

    def test_clock_rate(self):
        self.begin("clock-rate")
        self.puts_work()

    def test_slow_syncs(self):
        self.begin("slow-syncs")
        for node in self.cluster:  # else the two others make a majority
            node.hook.slow_syncs(0.3)
        begun = time.monotonic()
        self.puts_work()
        self.assertGreater(time.monotonic() - begun, 0.3)
        for node in self.cluster:
            node.hook.slow_syncs(0)

    def test_file_hang(self):
        self.begin("file-hang")
        hangs = self.nodes[0].hangs
        hangs.begin("write", "log segments")
        wait_until(lambda: self.cluster.quorate("put", "hang", "1") and hangs.blocked, PATIENCE, self.cluster.logs)
        self.heal()
        self.puts_work()

    def test_a_slow_leader_hands_over(self):
        """Its clock runs twice as fast, so that the half minute for which it must have led is over sooner."""
        if "slow-syncs" in self.reasons:
            self.skipTest(f"SKIPPED: {self.reasons['slow-syncs']}")
        slow = []

        def heal():
            for node in slow:
                node.hook.slow_syncs(0)
                node.hook.bend()
            slow.clear()
        self.addCleanup(heal)

        def said():
            self.puts_work()
            if any("to a faster voter, because this node leads slowly" in node.log_text() for node in slow):
                return True
            leader = self.cluster.leader()
            if leader not in slow:  # on a busy machine it may change for another reason
                heal()
                slow.append(leader)
                leader.hook.bend(rate=1)
                leader.hook.slow_syncs(0.15)
            return False
        wait_until(said, 3 * PATIENCE, self.cluster.logs)
        self.other_leader(slow[0].id)

    def test_resets(self):
        self.assertIn("reset", self.network.kinds)
        self.begin("resets")
        for _ in range(20):
            self.assertTrue(0 < self.nemesis.step() < 1)
        self.puts_work()

    def test_the_boot_clock_is_bent_and_stays_right_of_itself(self):
        for name in ("boot-jump", "boot-strobe", "boot-rate"):
            for seed in range(5):
                self.begin(name, seed)
                for _ in range(4):
                    self.nemesis.step()
                self.puts_work()
                self.heal()
        node = self.cluster[1]
        begun, true = node.says("uptime_ms"), time.monotonic()
        node.hook.bend(1000 * 10**9, rate=99)
        time.sleep(0.1)
        shown, true = node.says("uptime_ms") - begun, time.monotonic() - true
        node.hook.bend()
        self.assertTrue(1_000_000 + 5_000 <= shown <= 1_000_000 + 100_000 * (true + 1), (shown, true))

    def test_disk_full(self):
        self.begin("disk-full")
        for node in self.nodes:
            wait_until(lambda node=node: node.says("disk_full"), PATIENCE, node.log_tail)
        self.heal()
        for node in self.nodes:
            wait_until(lambda node=node: node.says("disk_full") is False, PATIENCE, node.log_tail)

    def test_disk_stuck_and_slow(self):
        for name in ("disk-stuck", "disk-slow"):
            self.begin(name)
            written = threading.Event()

            def write(node=self.nodes[0], written=written):
                (node.files / "marker").write_text("x", encoding="ascii")
                written.set()
            thread = threading.Thread(target=write, daemon=True)
            thread.start()
            self.assertFalse(written.wait(0.2), "a frozen disk takes a write")
            if name == "disk-slow":
                deadline = time.monotonic() + PATIENCE
                while not written.is_set():
                    self.assertLess(time.monotonic(), deadline, "a slow disk takes none")
                    time.sleep(self.nemesis.step())
            self.heal()
            self.assertTrue(written.wait(PATIENCE))
            thread.join()

    def test_disk_eio(self):
        self.begin("disk-eio")
        node = self.nodes[0]
        for _ in range(3):
            self.puts_work()
        wait_until(lambda: not node.running, PATIENCE, node.log_tail)

    def test_power_loss(self):
        if "power-loss" in self.reasons:
            self.skipTest(f"SKIPPED: {self.reasons['power-loss']}")
        for node in self.cluster:
            (node.files / "mark").write_text("synced", encoding="ascii")
        os.sync()
        self.puts_work()
        for node in self.cluster:
            (node.files / "unsynced").write_bytes(b"x" * 100_000)
        self.begin("power-loss")
        self.assertFalse(any(node.running for node in self.nodes))
        self.heal()
        for node in self.nodes:
            self.assertEqual((node.files / "mark").read_text(encoding="ascii"), "synced")
            lost = node.files / "unsynced"
            self.assertFalse(lost.exists() and lost.stat().st_size, "what was not synced is there")
        self.assertEqual(self.cluster.quorate("get", "k")[1], b"v", "what was acknowledged is gone")

    def test_outage(self):
        self.begin("outage")
        self.assertEqual(len(self.nodes), 3)
        self.assertFalse(any(node.running for node in self.nodes))
        self.heal()
        self.puts_work()

    def test_small_logs(self):
        self.begin("small-logs")
        self.assertIn("--log-max", self.cluster[1].command())

    def test_the_runner_mixes_them_and_tells_the_history(self):
        lines = []
        names = ["isolate-leader", "kill-one", "pause-leader", "flaky", "small-logs"]
        events = schedule(names, 3, 4)
        with Runner(self.cluster, events, emit=lines.append) as runner:
            runner.wait()
        self.cluster.wait_ready()
        self.assertEqual((runner.errors, runner.ended), ([], []))
        faults = sorted((line for line in lines if "fault" in line), key=lambda line: line["id"])
        self.assertEqual(sorted(line["fault"] for line in faults), sorted(event.name for event in events))
        for line, event in zip(faults, events):
            self.assertEqual(line["fault"], event.name)
            self.assertTrue((line["nodes"] or event.name == "small-logs") and line["detail"] and line["at"] < line["until"], line)
            self.assertTrue(event.at <= line["at"] / 1e6 < event.at + PATIENCE, (line, event))
        links = [line for line in lines if "links" in line]
        self.assertIn("cut", {kind for line in links for *_, kind in line["links"]})
        self.assertEqual({kind for *_, kind in links[-1]["links"]}, {"ok"})

    def test_a_runner_that_is_left_early_heals(self):
        lines = []
        with self.assertRaises(KeyboardInterrupt):
            with Runner(self.cluster, [Event(0, 60, "isolate-leader", "1"), Event(0, 60, "kill-one", "2"),
                                       Event(30, 60, "kill-all", "3")], emit=lines.append) as runner:
                wait_until(lambda: len(runner.active) == 2 and any(not node.running for node in self.cluster), PATIENCE, "no faults")
                signal.raise_signal(signal.SIGINT)
        self.assertEqual({kind for *_, kind in self.network.links()}, {"ok"})
        self.assertTrue(all(node.running for node in self.cluster))
        self.assertEqual({line["fault"] for line in lines if "fault" in line}, {"isolate-leader", "kill-one"})
        self.cluster.wait_ready()

    def test_a_pending_transfer_does_not_wait_for_killed_nodes(self):
        """The transfer is due to end while all nodes are down."""
        with Runner(self.cluster, [Event(0, 1, "transfer", "1"), Event(0, 120, "kill-all", "2")]) as runner:
            runner.wait()
        self.assertEqual((runner.errors, runner.ended), ([], []))
        self.cluster.wait_ready()

    def test_overdue_faults_do_not_overlap(self):
        lines = []
        with Runner(self.cluster, [Event(-4, -3, "small-logs", "1"), Event(-2, -1, "small-logs", "2")], emit=lines.append) as runner:
            runner.wait()
        first, second = sorted((line for line in lines if "fault" in line), key=lambda line: line["id"])
        self.assertLessEqual(first["until"], second["at"])

    def test_a_node_that_ended_by_itself_is_reported(self):
        with Runner(self.cluster, [Event(0, 60, "small-logs", "1")]) as runner:
            self.cluster[2].kill()
        self.assertEqual(runner.errors, [])
        self.assertEqual(runner.ended, ["node 2 exited unexpectedly with code -9 and was restarted"])
        self.cluster.wait_ready()

    def test_a_nemesis_that_fails_half_way_is_reported_and_undone(self):
        class Broken(REGISTRY["kill-one"]):
            def begin(self):
                super().begin()
                raise OSError("half-way")
        REGISTRY["broken"] = Broken
        self.addCleanup(REGISTRY.pop, "broken")
        lines = []
        with Runner(self.cluster, [Event(0, 5, "broken", "1")], emit=lines.append) as runner:
            runner.wait()
        self.assertEqual((runner.errors, runner.ended), (["broken did not start: half-way"], []))
        self.assertIn("half-way", lines[0]["detail"])
        self.assertEqual(lines[0]["nodes"], sorted(self.cluster.nodes))
        self.assertTrue(all(node.running for node in self.cluster))
        self.cluster.wait_ready()


class Upgrades(unittest.TestCase):
    def test_every_mixture_of_two_releases(self):
        """Today's release stands for the older one."""
        cluster = Cluster(3)
        self.addCleanup(cluster.stop)
        self.assertIn("--old", nemesis.unavailable(cluster, ["upgrade"])["upgrade"])
        cluster.older = cluster.directory / "older"
        cluster.older.symlink_to(BIN)
        nemesis.prepare(cluster, ["upgrade"])
        cluster.__enter__()
        cluster.wait_ready()

        seen, mixtures = set(), []
        with (mock.patch.multiple(REGISTRY["upgrade"], DOWNTIME=0.05, SETTLE_TIME=0.05),
              Runner(cluster, [Event(0, PATIENCE * 2, "upgrade", "1")])):
            def over():
                upgraded = sum(node.binary.parent == BIN for node in cluster)
                if mixtures[-1:] != [upgraded]:
                    mixtures.append(upgraded)
                seen.update(node.process.pid for node in cluster)
                return len(mixtures) == 11
            wait_until(over, PATIENCE * 2, lambda: f"{mixtures}\n{cluster.logs()}")
            cluster.wait_ready()
            over()
        self.assertEqual(mixtures, [0, 1, 2, 1, 0, 1, 2, 3, 2, 1, 0])
        self.assertEqual({node.environment[releases.HOLD] for node in cluster}, {str(cluster.leader().says("feature_version"))})
        self.assertEqual(len(seen), 3 + 10, "each time a node is started anew")

    def test_a_fault_that_waits_for_the_cluster_does_not_keep_a_restarting_node_down(self):
        cluster = Cluster(3)
        self.addCleanup(cluster.stop)
        cluster.older = BIN
        cluster.__enter__()
        cluster.wait_ready()
        upgrade, waiting = REGISTRY["upgrade"](), REGISTRY["transfer"]()
        upgrade.start(cluster, None, random.Random(1))
        wait_until(lambda: upgrade.step() and len(cluster.running()) == 2, PATIENCE, cluster.logs)
        waiting.cluster, waiting.work = cluster, (0.05 for _ in iter(lambda: len(cluster.running()), 3))
        waiting.stop()
        cluster.wait_ready()


HARNESS = """
import sys, time
import nemesis
from cluster import Cluster
from nemesis.logs import SMALL_LOGS
cluster = Cluster(3, SMALL_LOGS, network=sys.argv[1])  # small files: a quick first boot
names = ["disk-stuck", "isolate-leader"]
names = [name for name in names if name not in nemesis.unavailable(cluster, names)]
nemesis.prepare(cluster, names)
with cluster:
    cluster.wait_ready()
    with nemesis.Runner(cluster, [nemesis.Event(0, 60, name, "1") for name in names]) as runner:
        while len(runner.active) < len(names) or (cluster.network.links()[0][2] == "ok" and cluster.network.links()[5][2] == "ok"):
            time.sleep(0.01)
        time.sleep(0.2)
        print("broken", cluster.directory, flush=True)
        time.sleep(60)
"""


def descendants(pid):
    found = []
    for thread in os.listdir(f"/proc/{pid}/task"):
        for child in pathlib.Path(f"/proc/{pid}/task/{thread}/children").read_text(encoding="ascii").split():
            found += [int(child), *descendants(int(child))]
    return found


class Leftovers(unittest.TestCase):
    """kill -9 of the harness, with the network cut and a disk frozen."""

    def check(self, backend, number, ends):
        directory = tempfile.TemporaryDirectory(ignore_cleanup_errors=True)
        self.addCleanup(directory.cleanup)
        environment = {**os.environ, "TMPDIR": directory.name, "PYTHONPATH": str(ROOT / "jepsen")}
        harness = subprocess.Popen([sys.executable, "-c", HARNESS, backend], stdout=subprocess.PIPE, env=environment, text=True)
        self.addCleanup(harness.stdout.close)
        self.addCleanup(harness.kill)
        said = harness.stdout.readline()
        self.assertTrue(said.startswith("broken"), said)
        children = descendants(harness.pid)
        self.assertGreaterEqual(len(children), 4)
        interfaces = os.listdir("/sys/class/net")
        harness.send_signal(number)
        harness.wait()
        wait_until(lambda: not any(map(start_of, children)), PATIENCE, lambda: f"still there: {[pid for pid in children if start_of(pid)]}")
        self.assertEqual(os.listdir("/sys/class/net"), interfaces)
        wait_until(lambda: directory.name not in loops(), PATIENCE, loops)
        self.assertEqual(len(list(pathlib.Path(directory.name).glob("quorate-*"))), int(not ends))
        if ends:
            return
        with Cluster(3, SMALL_LOGS, directory=directory.name, network=backend) as cluster:  # the next run starts clean
            self.assertEqual(list(pathlib.Path(directory.name).glob("quorate-*")), [cluster.directory])
            cluster.wait_ready()

    def test_killed_behind_the_proxy(self):
        self.check("proxy", signal.SIGKILL, False)

    def test_killed_in_namespaces(self):
        from net import namespaces
        if why := namespaces.unavailable():
            self.skipTest(f"SKIPPED: {why}")
        self.check("namespaces", signal.SIGKILL, False)

    def test_interrupted(self):
        self.check("proxy", signal.SIGINT, True)


def loops():
    """The files behind this machine's loop devices."""
    files = []
    for path in pathlib.Path("/sys/block").glob("loop*/loop/backing_file"):
        with contextlib.suppress(OSError):  # detached meanwhile
            files.append(path.read_text(encoding="utf-8"))
    return "\n".join(files)


if __name__ == "__main__":
    unittest.main(verbosity=2)
