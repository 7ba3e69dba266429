"""Watchers survive paused nodes, restarts and large entries, and `quorate watch` ends cleanly."""

import contextlib
import http.client
import os
import pathlib
import queue
import re
import signal
import subprocess
import tempfile
import threading
import unittest

import processes
from support import INTERRUPTED, OK, OTHER, REFUSED, ClusterTest

PATIENCE = 30  # seconds until a missing line fails the test


class Lines:
    """The lines of a pipe, with a timeout."""

    def __init__(self, pipe):
        self.lines = queue.Queue()
        threading.Thread(target=self.read, args=(pipe,), daemon=True).start()

    def read(self, pipe):
        with pipe, contextlib.suppress(http.client.IncompleteRead, ConnectionError):
            for line in pipe:
                self.lines.put(os.fsdecode(line).rstrip("\n"))
        self.lines.put(None)

    def next(self):
        line = self.lines.get(timeout=PATIENCE)
        assert line is not None, "the watch has ended"
        return line

    def until(self, text):
        while text not in (line := self.next()):
            pass
        return line

    def key(self):
        return self.next().split("\t")[2]


class WatchTest(ClusterTest):
    def watch(self, *words, ids=()):
        """Starts a watch. Returns its process, stdout and stderr."""
        command = [str(processes.BIN / "quorate"), "--endpoints", self.cluster.endpoints(*ids), "-v", "watch", *words]
        process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        out, err = Lines(process.stdout), Lines(process.stderr)
        err.until("watching from index")
        return process, out, err

    def transaction(self, *operations):
        self.expect(OK, "txn", "-", stdin="\n".join(["then", *operations, ""]).encode())


class ThreeNodes(WatchTest):
    def test_a_watch_leaves_a_paused_node_and_reports_a_lost_majority(self):
        leader = self.cluster.leader().id
        first, second = (node_id for node_id in (1, 2, 3) if node_id != leader)
        _, out, err = self.watch("p/", "--max-age", "1s", ids=(first,))
        try:
            self.cluster[first].pause()
            self.expect(OK, "put", "p/a", "1", ids=(leader,))
            self.assertEqual(out.key(), "p/a")
            self.cluster[second].pause()
            err.until("may be older than 1000 ms")
        finally:
            self.cluster[first].resume()
            self.cluster[second].resume()
        err.until("up to date again")

    def test_a_watcher_that_is_behind_survives_a_restart_of_all_nodes(self):
        watcher, out, _ = self.watch("r/")
        for stop in (signal.SIGTERM, signal.SIGKILL):
            watcher.send_signal(signal.SIGSTOP)
            for key in ("r/a", "other", "r/b", "r/c", "other"):
                self.expect(OK, "put", key, "1")
            for node in self.cluster:
                node.terminate() if stop == signal.SIGTERM else node.kill()
            for node in self.cluster:
                node.start()
            watcher.send_signal(signal.SIGCONT)
            self.assertEqual([out.key() for _ in range(3)], ["r/a", "r/b", "r/c"])
            self.cluster.wait_ready()


class QuietWatches(WatchTest):
    flags = ("--watch-bytes", "1MiB")

    def overrun_recent_changes(self):
        lines = "".join(f"bulk/{number:04}\t{'v' * 1000}\n" for number in range(3000))
        self.expect(OK, "import", "--format", "lines", "-", stdin=lines.encode())

    def restart(self, *nodes):
        for node in nodes:
            node.signal(signal.SIGTERM)
        for node in nodes:
            node.process.wait(PATIENCE)
        for node in nodes:
            node.start()
        self.cluster.wait_ready()

    def events(self, node, query):
        connection = http.client.HTTPConnection(node.host, node.http_port, timeout=PATIENCE)
        self.addCleanup(connection.close)
        connection.request("GET", f"/v1/watch?{query}")
        response = connection.getresponse()
        self.assertEqual(response.status, 200)
        return Lines(response)

    def test_only_a_watch_that_missed_a_change_fails_after_restarts(self):
        start = self.json("put", "missed/a", "1")["index"] - 1
        waiting = [self.watch("quiet/", "--node", str(node.id))[1] for node in self.cluster]
        away, out, _ = self.watch("quiet/")
        away.send_signal(signal.SIGSTOP)
        self.overrun_recent_changes()
        self.restart(*self.cluster)
        self.overrun_recent_changes()
        for node in self.cluster:
            self.restart(node)
        self.expect(OK, "put", "quiet/a", "1")
        away.send_signal(signal.SIGCONT)
        self.assertEqual([lines.key() for lines in (*waiting, out)], ["quiet/a"] * 4)
        self.assertIn("COMPACTED", self.error_of(REFUSED, "watch", "missed/", "--from", str(start), "--limit", "1"))

    def test_an_event_stream_gets_its_position_when_its_node_stops(self):
        leader = self.cluster.leader()
        events = self.events(leader, "prefix=events/&max-age=1s")
        events.until("complete")
        last = self.json("put", "other", "1")["index"]
        self.restart(leader)
        while int(events.until("index").split('"index":')[1].split(",")[0]) < last:
            pass


class OneNode(WatchTest):
    size, flags = 1, ("--watch-bytes", "1MiB")

    def test_an_entry_larger_than_a_page_and_the_history(self):
        keys = [f"l/{i}" for i in range(5)]
        for key in keys:
            self.expect(OK, "put", key, "--stdin", stdin=b"v" * 700_000)
        _, out, _ = self.watch("l/")
        self.transaction(*(f"append {key} x" for key in keys))
        self.expect(OK, "put", "l/end", "1")
        self.assertEqual([out.key() for _ in range(6)], keys + ["l/end"])

    def test_a_loop_of_single_changes(self):
        position = str(self.json("put", "elsewhere", "1")["index"])
        self.expect(OK, "put", "elsewhere", "2")
        self.transaction("put t/a 1", "put elsewhere 3", "put t/b 1", "put t/c 1")
        self.transaction("put t/d 1", "put t/e 1")
        self.expect(OK, "put", "t/f", "1")
        keys = []
        for _ in range(6):
            code, out, err = self.quorate("watch", "t/", "--from", position, "--limit", "1")
            self.assertEqual(code, OK, err)
            keys.append(out.decode().split("\t")[2])
            position = err.decode().split("--from ")[1].strip()
        self.assertEqual(keys, [f"t/{name}" for name in "abcdef"])

    def test_a_failed_command_stops_the_watch_before_its_change(self):
        position = str(self.json("put", "elsewhere", "1")["index"])
        self.transaction("put f/c 1", "put elsewhere 2", "put f/a 1", "put f/b 1")
        self.expect(OK, "put", "f/d", "1")
        self.transaction("put f/e 1", "put f/f 1")
        everything = self.expect(OK, "watch", "f/", "--from", position, "--limit", "6", "--exec", "cat")
        handled = b""
        for key in re.findall(rb"f/[a-f]", everything):
            for failure in "exit 3", "kill -9 $$":
                command = f'read -r line; case $line in *{key.decode()}*) {failure};; esac; echo "$line"'
                code, out, err = self.quorate("watch", "f/", "--from", position, "--exec", command)
                self.assertEqual(code, OTHER, err)
                handled += out
                position = err.decode().split("--from ")[1].strip()
        handled += self.expect(OK, "watch", "f/", "--from", position, "--limit", "1", "--exec", "cat")
        self.assertEqual(handled, everything)

    def test_a_command_that_fails_for_the_first_change_of_a_new_watch(self):
        watcher, _, err = self.watch("n/", "--exec", "false")
        self.transaction("put n/a 1", "put n/b 1")
        self.assertEqual(watcher.wait(PATIENCE), OTHER)
        position = err.until("--from ").split("--from ")[1]
        self.assertIn(b"n/a", self.expect(OK, "watch", "n/", "--from", position, "--limit", "1"))

    def test_a_signal_stops_the_command_and_its_descendants(self):
        command = """trap 'echo got INT; exit 1' INT; sh -c 'trap "" INT TERM; echo $$; exec sleep 100' & wait"""
        watcher, out, err = self.watch("e/", "--exec", command)
        self.expect(OK, "put", "e/a", "1")
        descendant = int(out.next())
        watcher.send_signal(signal.SIGINT)
        self.assertEqual(out.next(), "got INT")
        self.assertEqual(watcher.wait(PATIENCE), INTERRUPTED)
        self.assertRaises(ProcessLookupError, os.kill, descendant, 0)
        position = err.until("--from ").split("--from ")[1]
        self.assertIn(b"e/a", self.expect(OK, "watch", "e/", "--from", position, "--limit", "1"))


class Restored(WatchTest):
    size = 1

    def test_an_index_of_the_lost_history_is_rejected(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        backup = pathlib.Path(directory.name) / "all.qb"
        saved = self.json("put", "a", "saved")["index"]
        self.expect(OK, "backup", str(backup))
        lost = self.json("put", "a", "lost")["index"]
        node = self.cluster[1]
        node.terminate()
        node.files.rename(node.files.with_name("lost"))
        node.flags = [*node.flags, "--restore", str(backup)]
        node.start(bootstrap=True)
        self.cluster.wait_ready()
        self.expect(OK, "put", "a", "new")
        for index in (saved, lost):
            self.assertIn("compacted", self.error_of(REFUSED, "watch", "--from", str(index), "--limit", "1"))


if __name__ == "__main__":
    unittest.main()
