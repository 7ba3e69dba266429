"""The console's figures and filter, in headless Chromium. A mock node serves the page and a prepared overview."""

import http.server
import json
import threading
import unittest

from cluster import ROOT
from page_test import Console
from web_support import needs_browser

NOW = 1_800_000_003_000


def sample(ago, writes, leader):
    summary = {"count": writes, "mean_us": 900, "p99_us": 2000, "stages_us": {"sync": 700, "stall": 200}}
    counts = {"writes": summary if writes else {"count": 0}, "reads": {"count": 0}, "refused": writes // 50, "late": 0}
    return {"at_ms": NOW - 1000 * ago - 100, "late_ms": 0, "leader": leader, **counts}


def member(number, samples):
    sizes = dict.fromkeys(("database_bytes", "log_bytes", "disk_free_bytes", "uptime_ms"), 1 << 20)
    status = {"role": "leader" if number == 2 else "follower", "leader": 2, "term": 2, "ready": True, "lag": 0}
    return {"id": number, "reachable": True, "seconds": samples, **status, **sizes}


def failed_over(restarted_ago):
    """Node 1 served 100 writes a second until 60 s ago, and node 2 since then. Node 3 never served any."""
    members = []
    for number in (1, 2, 3):
        ages = range(restarted_ago if number == 1 else 400, -1, -1)
        leaders = [1 if ago > 60 else 2 for ago in ages]
        members.append(member(number, [sample(ago, 100 * (one == number), one) for ago, one in zip(ages, leaders)]))
    return members


def request(name, cause, **fields):
    record = {"node": 2, "at_ms": NOW, "operation": "put", "consistency": "commit", "took_us": 530_000, **fields}
    record |= {"key": "k", "client": "app", "stages_us": {cause: 530_000}}
    group = {"request_id": name, "at_ms": NOW, "attempts": 1, "nodes": [2], "causes": {cause: 1}}
    return {**group, "slowest": record, "records": [record]}


class MockNode(http.server.SimpleHTTPRequestHandler):
    def __init__(self, *arguments):
        super().__init__(*arguments, directory=ROOT / "src/server/http")

    def do_GET(self):
        if self.path == "/" or self.path.startswith("/page/"):
            self.path = "/page/index.html" if self.path == "/" else self.path
            super().do_GET()
            return
        if self.path.startswith("/cluster"):
            self.server.answering.wait()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(self.server.overview).encode())

    def log_message(self, *_):
        pass


@needs_browser
class Figures(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), MockNode))
        cls.node.answering = threading.Event()
        cls.node.answering.set()
        threading.Thread(target=cls.node.serve_forever, daemon=True).start()
        cls.addClassCleanup(cls.node.shutdown)
        cls.page = cls.enterClassContext(Console())

    def tearDown(self):
        self.assertEqual(self.page.complaints, [])

    def show(self, members, requests=()):
        lists = {"members": members, "findings": [], "incidents": [], "requests": requests}
        self.node.overview = {"node": 3, "at_ms": NOW, "visibility": "all", **lists}
        self.page.open(f"http://127.0.0.1:{self.node.server_port}/", "document.querySelector('#members td')")

    def legends(self, chart):
        """The chart's legend at each of its 60 intervals, without the time."""
        return self.page.run(
            f"""["Home", ...Array(59).fill("ArrowRight")].map(key => {{
                document.getElementById("charts").dispatchEvent(new KeyboardEvent("keydown", {{key}}));
                return document.getElementById("{chart}-said").textContent.slice("At 12:00:00".length);
            }})"""
        )

    def shading(self):
        return self.page.run("[...document.querySelectorAll('.chart .missing')].map(path => path.getBBox().width > 0)")

    def test_complete_data_has_no_gaps_and_real_zeros(self):
        self.show(failed_over(400))
        self.assertEqual(set(self.legends("throughput")), {"writes 100/s"})
        self.assertEqual(self.shading(), [False] * 6)
        self.assertEqual(self.page.text("#gaps"), "")
        self.assertIn("Reads, last 10 s0/s", self.page.text("#summary"))

    def test_the_lost_samples_of_a_restarted_or_removed_leader_are_not_zero(self):
        for members in (failed_over(50), failed_over(50)[1:]):
            self.show(members)
            self.page.keep(f"lost-samples-{len(members)}")
            self.assertIn("node 1", self.page.text("#gaps"))
            self.assertEqual(self.shading(), [True] * 6)
            for chart, name in (("throughput", "writes"), ("errors", "all errors")):
                legends = self.legends(chart)
                self.assertEqual(legends[0], f"{name} –data missing from node 1")
                self.assertNotIn(" 0/s", "".join(legends))
                self.assertNotIn("missing", legends[-1])

    def test_a_sum_without_one_member_is_a_lower_bound(self):
        silent = {"id": 1, "reachable": False, "error": "refused"}
        for first in (failed_over(4)[0], silent):
            self.show([first, *failed_over(4)[1:]])
            self.assertIn("Writes, last 10 s≥ 100/sdata missing from node 1", self.page.text("#summary"))
            self.assertIn("Reads, last 10 s–data missing from node 1", self.page.text("#summary"))
            self.assertEqual(self.legends("throughput")[-3], "writes ≥ 100/sdata missing from node 1")
            self.assertIn("No reads in the available statistics", self.page.text("#reads"))

    def test_the_time_that_a_node_was_down_does_not_dilute_its_rate(self):
        self.show([member(3, [sample(ago, 100, 3) for ago in range(400, -1, -1) if not 40 < ago < 100])])
        values = {legend.removesuffix("data missing from node 3") for legend in self.legends("throughput")}
        self.assertEqual(values, {"writes 100/s", "writes ≥ 100/s", "writes –"})

    def test_a_slow_overview_is_not_blamed_on_a_node_that_responds(self):
        self.show(failed_over(400))
        self.page.wait_text("#health", "No problems found")
        self.node.answering.clear()
        self.addCleanup(self.node.answering.set)
        self.page.wait_text("#health", "The update is overdue")
        self.node.answering.set()
        self.page.wait_text("#health", "No problems found")

    def test_the_filter_matches_what_a_row_shows(self):
        behind = 'delete-range "<b>a/" by user batch'
        requests = [
            request("one", "sync", user="alice", consistency="strong"),
            request("two", "queue", user="bob", behind=behind),
            request("three", "stall", took_us=804_000),
        ]
        self.show(failed_over(400), requests)
        self.page.keep("requests")
        self.assertEqual(self.page.run("document.querySelectorAll('#requests b').length"), 0)
        for text, rows in (
            ("Slow  sync", "one"),
            ("alice", "one"),
            ("put, strong", "one"),
            (f"behind {behind}", "two"),
            ("stall", "three"),
            ("804 ms", "three"),
            ("slow", "one two"),
            ("undefined", ""),
        ):
            self.page.run("document.getElementById('filter').select()")
            self.page.call("Input.insertText", text=text)
            shown = self.page.run("[...document.querySelectorAll('#requests button')].map(row => row.textContent)")
            self.assertEqual(" ".join(shown), rows, text)


if __name__ == "__main__":
    unittest.main()
