"""Watching, as users do: on the command line and over HTTP, while nodes are killed."""

import http.client
import json
import subprocess
import threading
import unittest

import processes
from support import OK, REFUSED, ClusterTest


class Watch(ClusterTest):
    def watch(self, *words):
        """A running `quorate watch`, which has begun."""
        command = [
            str(processes.BIN / "quorate"),
            "--endpoints",
            self.cluster.endpoints(),
            "-v",
            "--json",
            "watch",
            *words,
        ]
        process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        for tidy_up in (
            process.stderr.close,
            process.stdout.close,
            process.wait,
            process.kill,
        ):  # from the last to the first
            self.addCleanup(tidy_up)
        if "--from" not in words:
            self.assertIn("watching from index", process.stderr.readline())
        return process

    def test_each_change_once_while_nodes_die(self):
        watcher = self.watch("w/", "--limit", "90")
        seen = []
        reader = threading.Thread(target=lambda: seen.extend(json.loads(line) for line in watcher.stdout))
        reader.start()
        written = []
        for i in range(90):
            if i in (30, 60):  # the leader, with which the watcher may be too
                killed = self.cluster.leader()
                killed.kill()
            done = self.json("--deadline", "15s", "put", f"w/{i % 7}", str(i))
            written.append((done["index"], f"w/{i % 7}", str(i)))
            if i in (45, 75):
                killed.start()
        self.cluster.wait_ready()  # The next test may connect to the restarted node.
        reader.join(30)
        self.assertEqual([(one["index"], one["key"], one["value"]) for one in seen], written)

    def test_from_an_index_on(self):
        first = self.json("put", "f/a", "1")["index"]
        self.expect(OK, "incr", "f/n")
        self.expect(OK, "incr", "f/n")
        self.expect(OK, "del", "f/a")
        out, _ = self.watch("f/", "--from", str(first), "--limit", "3", "--previous").communicate(timeout=20)
        changes = [json.loads(line) for line in out.splitlines()]
        self.assertEqual(
            [(one["key"], one["deleted"], one.get("value"), one.get("previous")) for one in changes],
            [("f/n", False, "1", None), ("f/n", False, "2", "1"), ("f/a", True, None, "1")],
        )

    def test_a_range_of_keys(self):
        first = self.json("put", "r/", "")["index"]
        for key in "adbc":
            self.expect(OK, "put", f"r/{key}", "1")
        out, _ = self.watch("--from-key", "r/b", "--to", "r/d", "--from", str(first), "--limit", "2").communicate(
            timeout=20
        )
        self.assertEqual([json.loads(line)["key"] for line in out.splitlines()], ["r/b", "r/c"])
        node = self.cluster[1]
        connection = http.client.HTTPConnection(node.host, node.http_port, timeout=15)
        self.addCleanup(connection.close)
        connection.request("GET", f"/v1/watch?from-key=r/b&to=r/d&from={first}")
        changes = (
            json.loads(one["data"])["key"] for one in self.events(connection.getresponse()) if one["event"] == "change"
        )
        self.assertEqual([next(changes), next(changes)], ["r/b", "r/c"])

    def test_a_command_for_each_change(self):
        watcher = self.watch("e/", "--exec", "jq -r .value 2>/dev/null || cat", "--limit", "1")
        self.expect(OK, "put", "e/a", "one")
        out, _ = watcher.communicate(timeout=20)
        self.assertIn("one", out)
        self.assertEqual(watcher.returncode, OK)

    def test_events_over_http(self):
        node = self.cluster[2]
        connection = http.client.HTTPConnection(node.host, node.http_port, timeout=15)
        self.addCleanup(connection.close)
        connection.request("GET", "/v1/watch?prefix=h/")
        reply = connection.getresponse()
        self.assertEqual((reply.status, reply.headers["Content-Type"]), (200, "text/event-stream"))
        events = self.events(reply)
        self.assertEqual(next(events)["event"], "complete")
        index = self.json("put", "h/ü", "a\nb")["index"]
        change = next(one for one in events if one["event"] == "change")
        self.assertEqual(json.loads(change["data"]), {"index": index, "key": "h/ü", "deleted": False, "value": "a\nb"})
        # Who connects again goes on from there.
        self.expect(OK, "del", "h/ü")
        again = http.client.HTTPConnection(node.host, node.http_port, timeout=15)
        self.addCleanup(again.close)
        again.request("GET", "/v1/watch?prefix=h/", headers={"Last-Event-ID": change["id"]})
        self.assertTrue(json.loads(next(self.events(again.getresponse()))["data"])["deleted"])

    @staticmethod
    def events(reply):
        event = {}
        while line := reply.readline().decode():
            if line == "\n":
                yield event
                event = {}
            else:
                name, value = line.rstrip("\n").split(": ", 1)
                event[name] = value


class Forgetful(ClusterTest):
    size, flags = 1, ("--watch-bytes", "64KiB")

    def test_what_is_forgotten_is_said(self):
        first = self.json("put", "a", "1")["index"]
        for i in range(6):
            self.expect(OK, "put", f"big{i}", "x" * 60_000)
        said = self.error_of(REFUSED, "watch", "--from", str(first), "--limit", "1")
        self.assertIn("Read the range again", said)


if __name__ == "__main__":
    unittest.main()
