"""`jepsen/run lab` as its page sees it: commands, events, what each level answers while the leader is cut off, and how it ends.
And the page itself in headless Chromium (else skipped visibly)."""

import contextlib
import itertools
import json
import math
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import unittest.mock
import urllib.error
import urllib.request

import browser
from cluster import BIN
from lab.clock import Clock
from lab.faults import FaultTracker, active_faults
from lab.history import History, bridge_gaps
from lab.live_checker import LiveChecker, check
from lab.stream import Stream
from lab_support import PATIENCE, TITLE, Lab, answers, box, card, click, healthy, mark, press, visit, window
from net import OK, Condition
from processes import ROOT
from support import Cluster
from web_support import needs_browser

CUT = Condition("cut")
WHEN = "parseFloat(document.getElementById('when').textContent)"  # seconds; NaN: now


def behind(frame, node):
    """Whether others have counted on."""
    return int(frame["nodes"][node - 1]["value"]) < max(int(other["value"]) for other in frame["nodes"])


def delay(frame, one, other):
    return next(late for a, b, _, late in frame["links"] if (a, b) == (one, other))


class Mouse:
    """Presses, moves and lets go, each at a place."""

    def __init__(self, page):
        self.page = page

    def down(self, x, y):
        self.page.mouse("mouseMoved", x, y)
        self.page.mouse("mousePressed", x, y, button="left", clickCount=1)

    def move(self, x, y):
        self.page.mouse("mouseMoved", x, y, button="left", buttons=1)

    def up(self, x, y):
        self.page.mouse("mouseReleased", x, y, button="left", clickCount=1)


class Finger(Mouse):
    def down(self, x, y):
        self.page.call("Input.dispatchTouchEvent", type="touchStart", touchPoints=[{"x": x, "y": y}])

    def move(self, x, y):
        self.page.call("Input.dispatchTouchEvent", type="touchMove", touchPoints=[{"x": x, "y": y}])

    def up(self, x, y):
        self.page.call("Input.dispatchTouchEvent", type="touchEnd", touchPoints=[])


def look_back(page, pointer, at):
    """Drags on the axis to that moment, in seconds. The axis stands still from the first move on, and is half a minute long."""
    left, top, width, height = box(page, "#axis")
    x, y = left + width - 20, top + height / 2
    pointer.down(x, y)
    pointer.move(x - 20, y)
    page.wait(f"{WHEN} > 0")
    x -= 20 + (page.run(WHEN) - at) * (width - 96) / 30  # 96: the row labels
    pointer.move(x, y)
    pointer.up(x, y)


def drag_back_and_to_the_end(page, pointer):
    left, top, width, height = box(page, "#axis")
    end, y = left + width - 1, top + height / 2
    pointer.down(end - 20, y)
    pointer.move(end - 60, y)
    page.wait(f"{WHEN} > 0")
    pointer.move(end, y)
    pointer.up(end, y)


class LabTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = Lab()
        cls.addClassCleanup(cls.lab.directory.cleanup)
        cls.addClassCleanup(cls.lab.end)

    def setUp(self):
        self.leader = self.lab.wait(healthy, self.lab.order("heal"))["through"]

    def test_a_leader_cut_off_refuses_what_it_cannot_know(self):
        cut = self.lab.order("node", node=self.leader, do="isolate")
        frame = self.lab.wait(
            lambda frame: answers(frame, self.leader) == {"eventual"} and behind(frame, self.leader), cut
        )
        self.assertNotEqual(frame["through"], self.leader)
        self.assertEqual(frame["nodes"][frame["through"] - 1]["role"], "leader")
        self.assertEqual({state for a, b, state, _ in frame["links"] if self.leader in (a, b)}, {"cut"})
        self.assertEqual(self.lab.post("add", {"node": self.leader, "add": 1})[1]["operation"]["type"], "fail")
        self.lab.wait(healthy, self.lab.order("heal"))
        judged = self.lab.wait(lambda judged: judged["at"] > frame["at"], cut, "judged")
        self.assertGreater(judged["checked"], 0)
        self.assertEqual(judged["false"], 0)

    def test_narrow_links_hold_a_follower_back(self):
        follower = self.leader % 3 + 1
        narrowed = self.lab.order("node", node=follower, do="narrow")
        frame = self.lab.wait(lambda _: True, narrowed)
        self.assertEqual({state for a, b, state, _ in frame["links"] if follower in (a, b)}, {"narrow"})
        self.lab.order("link", **{"from": self.leader}, to=follower, state="narrow", bytes_per_second=100)
        self.lab.wait(lambda frame: "bounded" not in answers(frame, follower) and behind(frame, follower))

    def test_a_key_of_ones_own(self):
        own = {"node": self.leader, "key": "note", "value": "héllo"}
        self.assertEqual(self.lab.post("write", own)[1]["operation"]["type"], "ok")
        follower = {"node": self.leader % 3 + 1, "key": "note", "level": "session"}
        self.lab.wait(lambda _: self.lab.post("read", follower)[1]["operation"].get("result") == "héllo")

    def test_how_old_a_bounded_answer_may_be_is_the_visitors_choice(self):
        self.addCleanup(self.lab.order, "bound", max_age_us=1_000_000)
        shown = self.lab.order("bound", max_age_us=500_000)
        self.assertEqual(self.lab.wait(lambda _: True, shown)["bound_us"], 500_000)
        self.lab.wait(
            lambda frame: all(
                read.get("max_age_us", 500_000) == 500_000 for node in frame["nodes"] for read in node["reads"]
            ),
            shown,
        )

    def test_commands_that_are_wrong_change_nothing(self):
        link = {"from": 1, "to": 2, "state": "cut"}
        for status, reason, command, body, headers in (
            (400, "'node' must be one of 1, 2, 3, not '4'", "node", {"node": 4, "do": "kill"}, {}),
            (400, "'do' must be one of", "node", {"node": 1, "do": ["kill"]}, {}),
            (400, "node 1 is up", "node", {"node": 1, "do": "start"}, {}),
            (400, "'to' must be one of", "link", {**link, "to": True}, {}),
            (400, "no link to itself", "link", {**link, "to": 1}, {}),
            (400, "'delay_us' must be a whole number", "link", {**link, "state": "slow", "delay_us": 1e300}, {}),
            (400, "'bytes_per_second' must be a whole number", "link", {**link, "state": "narrow"}, {}),
            (400, "only to narrow links", "link", {**link, "bytes_per_second": 1000}, {}),
            (400, "unknown field 'way'", "link", {**link, "way": 1}, {}),
            (400, "'add' must be a whole number", "add", {"node": 1, "add": -1}, {}),
            (400, "'redirect' must be one of", "add", {"node": 1, "add": 1, "redirect": 1}, {}),
            (400, "'key' must be text", "write", {"node": 1, "key": "", "value": "v"}, {}),
            (400, "'value' must be text", "write", {"node": 1, "key": "k", "value": "\ud800"}, {}),
            (400, "is reserved for the counter", "write", {"node": 1, "key": "count", "value": "v"}, {}),
            (400, "reserved for the scenes", "write", {"node": 1, "key": "quorate-lab/note", "value": "v"}, {}),
            (400, "'level' must be one of strong, bounded", "read", {"node": 1, "key": "k", "level": "any"}, {}),
            (400, "'state' must be one of ok, fast", "machine", {"node": 1, "part": "clock", "state": "full"}, {}),
            (400, "'max_age_us' must be one of", "bound", {"max_age_us": 2}, {}),
            (400, "'name' must be one of", "bug", {"name": "--help"}, {}),
            (400, "unknown command 'format'", "format", {}, {}),
            (400, "not JSON", "link", b"\xff{", {}),
            (400, "not JSON", "link", b"[" * 4000, {}),
            (400, "not a JSON object", "link", b"[1]", {}),
            (413, "more than", "link", b" " * 5000, {}),
            (411, "Content-Length is required", "link", link, {"Content-Length": "9" * 5000}),
            (403, "token", "link", link, {"X-Token": "guessed"}),
            (403, "own page", "link", link, {"Origin": "http://example.com"}),
            (403, "must name 127.0.0.1", "link", link, {"Host": "example.com"}),
        ):
            with self.subTest(reason, body=body):
                got, answer = self.lab.post(command, body, **headers)
                self.assertEqual(got, status, answer)
                self.assertIn(reason, answer["error"])
        frame = self.lab.wait(lambda _: True, self.lab.order("heal"))
        self.assertEqual({state for _, _, state, _ in frame["links"]}, {"ok"})

    @needs_browser
    def test_lines_are_cut_slowed_down_and_healed_by_hand(self):
        with visit(self.lab) as page:
            follower = self.leader % 3 + 1
            one, other = sorted((self.leader, follower))
            well = f"{TITLE} === 'Node {self.leader} leads and increments a counter.'"
            broken = f"document.querySelector('[aria-label=\"Heal the link between node {one} and node {other}\"]')"
            page.wait(well)
            (ax, ay), (bx, by) = (
                page.run(
                    f"(({{ x, y, width }}) => [x + width / 2, y + width / 2])"
                    f"(document.querySelectorAll('.node')[{node - 1}].getBoundingClientRect())"
                )
                for node in (one, other)
            )
            x, y = (ax + bx) / 2, (ay + by) / 2
            aside = x + 40 * (by - ay) / math.dist((ax, ay), (bx, by)), y - 40 * (bx - ax) / math.dist(
                (ax, ay), (bx, by)
            )
            page.click(x, y)
            page.wait(f"{TITLE}.startsWith('Node {follower} cannot hear the leader.')")
            page.wait(broken)
            page.run(f"{broken}.focus()")
            page.key(" ")
            page.wait(well)

            page.mouse("mousePressed", x, y, button="left", clickCount=1)
            page.mouse("mouseMoved", *aside, button="left", buttons=1)
            page.mouse("mouseReleased", *aside, button="left", clickCount=1)
            slow = self.lab.wait(lambda frame: delay(frame, one, other))
            page.wait(
                f"document.querySelector('#picture').textContent.includes('{delay(slow, one, other) / 1e6:g} s delay')"
            )
            page.wait(broken)
            page.run(f"{broken}.focus()")
            page.key("ArrowUp")
            self.lab.wait(
                lambda frame: delay(frame, one, other) == delay(frame, other, one) == delay(slow, one, other) + 500_000
            )
            page.key(" ")
            page.wait(well)
            followers = sorted({1, 2, 3} - {self.leader})
            self.lab.order("link", **{"from": followers[0], "to": followers[1], "state": "cut", "both": True})
            page.wait(f"{TITLE} === 'The link between nodes {followers[0]} and {followers[1]} is cut.'")
            for width, height in ((1280, 800), (1280, 600), (360, 800)):  # the axis is on the first screen
                page.size(width, height)
                self.assertLessEqual(page.run("document.documentElement.scrollWidth"), width)
                _, top, _, tall = box(page, "#axis")
                self.assertLessEqual(top + tall, height)
            self.assertTrue(
                all(url.startswith((self.lab.address, "about:", "data:")) for url in page.requests), page.requests
            )
            self.assertEqual(page.complaints, [])

    @needs_browser
    def test_looking_back(self):
        with visit(self.lab) as page:
            follower = self.leader % 3 + 1
            value = f"Number(document.querySelectorAll('.node b')[{self.leader - 1}].textContent)"
            shown = self.lab.order("node", node=follower, do="isolate")
            cut = self.lab.wait(lambda _: True, shown)["at"]
            lasts = (
                cut + 1_000_000
            )  # long enough to be hit on the axis, also where a busy machine refuses before the cut
            alone = self.lab.wait(
                lambda frame: frame["at"] > lasts and answers(frame, follower) == {"eventual"}, shown
            )["at"]
            healed = self.lab.wait(healthy, self.lab.order("heal"))["at"]
            now = page.run(value)
            for pointer in (Mouse(page), Finger(page)):
                with self.subTest(type(pointer).__name__):
                    look_back(page, pointer, (cut + alone) / 2e6)
                    page.wait(f"{TITLE}.startsWith('Node {follower} is cut off')")
                    self.assertLess(page.run(value), now)
                    press(page, "Back to now")
                    page.wait(f"{TITLE}.includes('increments a counter')")
                    drag_back_and_to_the_end(page, pointer)
                    page.wait("!document.body.classList.contains('past')")
            page.run("document.getElementById('axis').focus()")
            page.key("PageUp")
            page.wait(f"{WHEN} > 0")
            seconds = page.run(WHEN)
            self.assertAlmostEqual(seconds, healed / 1e6, delta=3)
            page.key("ArrowLeft")
            page.wait(f"{WHEN} < {seconds}")
            self.assertAlmostEqual(page.run(WHEN), seconds - 0.1, delta=0.11)
            page.wait(f"location.hash === '#at=' + {WHEN}.toFixed(1)")
            left, top, *_ = box(page, "#orders button")
            page.click(left + 9, top + 9)
            page.key("Escape")
            page.wait(f"{TITLE}.includes('increments a counter')")
            self.lab.order("read", node=follower, key="nobody's", level="eventual")
            page.run("document.getElementById('axis').focus()")
            page.wait("document.getElementById('when').textContent === 'Drag the timeline to look back.'")
            time.sleep(0.5)  # what has just happened is still now
            page.key("PageUp")
            page.wait(
                f"document.getElementById('when').textContent.includes('You read. Node {follower} has no value.')"
            )
            page.key("Escape")
            self.assertEqual({node["state"] for node in self.lab.wait(lambda _: True)["nodes"]}, {"up"})
            self.assertEqual(page.complaints, [])

    def test_machines_that_ail(self):
        fast = self.lab.order("machine", node=self.leader, part="clock", state="fast")
        self.assertEqual(self.lab.wait(lambda _: True, fast)["nodes"][self.leader - 1]["clock"], "fast")
        leader = self.lab.wait(healthy, self.lab.order("heal"))["through"]
        status, answer = self.lab.post("machine", {"node": leader, "part": "disk", "state": "full"})
        if status == 400 and answer["error"].startswith("not supported on this machine"):
            self.skipTest(f"SKIPPED: {answer['error']}")
        self.lab.wait(
            lambda frame: frame["through"] != leader and frame["nodes"][leader - 1]["disk"] == "full", answer["id"]
        )

    def test_a_lock_protects_by_its_number_only(self):
        own = [{"node": self.leader, "key": key} for key in ("note", "lock")]
        for key in own:
            self.lab.order("write", **key, value="mine")
        status, answer = self.lab.post("lock", {"node": self.leader})
        self.assertEqual(status, 200, answer)
        self.assertLess(answer["yours"], answer["theirs"])
        self.assertEqual((answer["fenced"], answer["unfenced"]), ("theirs", "yours"))
        for key in own:
            self.assertEqual(self.lab.post("read", key | {"level": "eventual"})[1]["operation"]["result"], "mine")

    @needs_browser
    def test_a_scene(self):
        with visit(self.lab) as page:
            for name in ("Read your writes", "The old number", "Cut node", "Heal it", "Done"):
                press(page, name)
            page.wait(f"{TITLE}.includes('increments a counter')")
            self.assertEqual(page.complaints, [])


class Bug(unittest.TestCase):
    """Nodes with one: it is found, shown and saved. And nothing is left of the lab, whatever state the nodes are in."""

    def test_is_found(self):
        with tempfile.TemporaryDirectory() as out:
            lab = Lab("--bug", "last-contact", "--out", out)
            self.addCleanup(lab.directory.cleanup)
            self.addCleanup(lab.process.kill)
            ready = lab.wait(
                lambda frame: frame["through"] and all(len(answers(frame, node)) > 2 for node in (1, 2, 3))
            )
            leader = ready["through"]
            follower = leader % 3 + 1
            slow = lab.order(
                "link", **{"from": leader, "to": follower, "state": "slow", "delay_us": 2_000_000, "both": True}
            )
            violation = lab.wait(lambda violation: violation["checker"] == "bounded", slow, "violation")
            read, write = violation["ops"]
            self.assertEqual((read["node"], read["level"], write["f"]), (follower, "bounded", "add"))
            self.assertGreater(read["invoked"] - write["returned"], read["max_age_us"])
            self.assertLess(read["result"], write["result"])
            self.shown(lab, f"Node {read['node']} answered {read['result']}, but {write['result']} was written")
            self.assertEqual(lab.post("save", {})[1]["directory"], out)
            with open(f"{out}/results.json", encoding="utf-8") as results:
                self.assertIs(json.load(results)["valid"], False)
            with urllib.request.urlopen(f"{lab.address}saved/report.html", timeout=PATIENCE) as report:
                self.assertIn(b"INVALID", report.read().upper())

            self.replayed(f"{out}/replay.html")

            self.cured(lab)
            self.saved_again(lab, pathlib.Path(out))
            lab.order("node", node=1, do="isolate")
            lab.order("node", node=2, do="pause")
            self.assertTrue(lab.left())
            with self.outlived(lab):
                self.assertEqual(lab.end(), 128 + signal.SIGTERM)
            self.assertEqual(lab.left(), [])

    def saved_again(self, lab, out):
        """The first report stays, and a write that was never sent is a well-formed operation."""
        first = (out / "report.html").read_bytes()
        lab.order("node", node=3, do="kill")
        lab.order("add", node=3, add=1)
        saved = lab.post("save", {})[1]
        self.assertEqual(saved["directory"], str(out / "save-2"))
        self.assertEqual((out / "report.html").read_bytes(), first)
        report = (out / "save-2" / "report.html").read_text(encoding="utf-8")
        self.assertNotIn("could not be used", report)
        self.assertIn(f">{lab.wait(bool, saved['id'], 'judged')['false']:,} violation", report)

    def cured(self, lab):
        """By the page's button, which is there once nothing else is broken."""
        if not browser.find():
            print("SKIPPED: the button that removes a bug needs Chromium")
            lab.order("bug", name="")
            return
        lab.order("heal")
        with visit(lab) as page:
            page.key("Escape")  # it may look back, at a broken promise
            press(page, "Remove the bug")
            lab.wait(lambda frame: not frame["bug"])
            page.wait("document.getElementById('checked').textContent.endsWith('Earlier injected bug: last-contact')")

    @contextlib.contextmanager
    def outlived(self, lab):
        """By a page, which then says so whatever one presses."""
        if not browser.find():
            print("SKIPPED: the page of a stopped lab needs Chromium")
            yield
            return
        with visit(lab) as page:
            yield
            page.key("Escape")  # it may look back, at a broken promise
            page.wait(f"{TITLE} === 'The lab has stopped.'")
            left, top, *_ = box(page, ".node")
            page.click(left + 40, top + 40)
            page.wait("document.getElementById('whom').textContent === 'Counter reads on node 1'")
            self.assertEqual(page.run(TITLE), "The lab has stopped.")
            click(page, "#save")
            page.wait("document.getElementById('unsaved').textContent.startsWith('Not saved: The lab has stopped')")

    def shown(self, lab, title):
        if browser.find():
            with visit(lab) as page:
                page.wait(f"{TITLE}.startsWith('{title}')")
                self.assertEqual(card(page, "bounded"), re.search(r"answered (\d+)", title)[1])
                press(page, "Continue")
                page.wait(f"!{TITLE}.startsWith('{title}')")
                page.run("document.getElementById('axis').focus()")
                page.key("ArrowLeft")  # so that it stands still
                page.wait(f"{TITLE}.includes('receives delayed data')")
                page.click(*mark(page))
                page.wait(f"{TITLE}.includes(' answered ')")
                self.assertEqual(page.complaints, [])

    def replayed(self, replay):
        """From one file, without the lab."""
        if browser.find():
            page = window()
            page.requests.clear()
            page.open(f"file://{replay}")
            page.run("document.getElementById('axis').focus()")
            titles = [page.run(TITLE)]
            while " answered " not in titles[-1] and len(titles) < 50:
                page.key("PageDown")
                time.sleep(0.05)  # it is drawn with the next frame of the screen
                titles.append(page.run(TITLE))
            self.assertIn(" answered ", titles[-1])
            self.assertTrue(any("receives delayed data" in title for title in titles), titles)
            moment = page.run(WHEN)
            page.open(f"file://{replay}?again#at={moment}")
            page.wait(f"{WHEN} === {moment}")
            self.assertTrue(
                all(url.startswith((f"file://{replay}", "about:", "data:")) for url in page.requests), page.requests
            )
            self.assertEqual(page.complaints, [])
            page.call("Page.navigate", url="about:blank")


class Copied(unittest.TestCase):
    def test_data_of_another_cluster_is_there_and_the_other_one_is_left_alone(self):
        with Cluster(1) as other:
            other.wait_ready()
            other.quorate("put", "long", "x" * 100)
            other.quorate("put", "count", "500")
            lab = Lab("--copy", other.endpoints())
            self.addCleanup(lab.directory.cleanup)
            self.addCleanup(lab.end)
            counts = lab.wait(lambda frame: frame["through"], since=1)  # as if it had not been there
            self.assertLess(max(int(node["value"] or 0) for node in counts["nodes"]), 500)
            read = lab.post("read", {"node": 1, "key": "long", "level": "strong"})[1]["operation"]
            self.assertEqual(read["result"], "x" * 60 + "…")
            self.assertEqual(other.quorate("get", "count")[1], b"500")


class Interrupted(unittest.TestCase):
    def test_while_it_starts_it_leaves_nothing(self):
        for seconds, number in ((0.4, signal.SIGTERM), (0.6, signal.SIGINT), (0.8, signal.SIGTERM), (1, signal.SIGHUP)):
            with self.subTest(seconds), tempfile.TemporaryDirectory(prefix="quorate-lab-") as directory:
                command = [sys.executable, ROOT / "jepsen" / "run", "lab", "--no-browser", "--port", "0"]
                with subprocess.Popen(
                    command,
                    stdout=subprocess.DEVNULL,
                    stderr=subprocess.DEVNULL,
                    env={**os.environ, "TMPDIR": directory},
                    preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
                ) as lab:
                    time.sleep(seconds)
                    lab.send_signal(number)
                    lab.wait(PATIENCE)
                self.assertEqual(os.listdir(directory), [])


class Histories(unittest.TestCase):
    def test_with_gaps_add_up(self):
        old, first, later = (
            {"f": "add", "type": "ok", "value": 1, "result": n, "revision": n + 10} for n in (7, 40, 41)
        )
        stale, fresh = ({"f": "read", "type": "ok", "result": n, "revision": n + 10} for n in (39, 40))
        self.assertEqual(
            list(bridge_gaps([first, later, {"f": "add", "type": "info"}, stale, fresh, old], first["revision"])),
            [old | {"value": 7}, first | {"value": 33}, {"f": "read", "type": "ok", "result": 39}],
        )

    def test_have_a_write_under_way_as_one_of_unknown_outcome(self):
        """Else who has read it before it was done would seem to have invented it."""
        history = History(3, "")

        def add(kind, number):
            done = {"f": kind, "type": "ok", "node": 1, "level": "eventual", "invoked": 0, "value": 1}
            return history.add(done | {"result": number, "revision": number})["op"]

        told = {add("add", 1), add("read", 1)}
        with history.writing({"f": "add", "key": "count", "value": 1, "node": 1, "invoked": 0}):
            early = add("read", 2)
            unknown = [one for one in history.operations().values() if one["op"] not in told | {early}]
            self.assertEqual([one["type"] for one in unknown], ["info"])
            self.assertEqual(len(history.operations()), 4)
            written = add("add", 2)
        self.assertEqual(set(history.operations()), told | {early, written})


class Judges(unittest.TestCase):
    def test_say_that_they_could_not_judge_and_do_it_later(self):
        history, stream, clock = History(3, ""), Stream(), Clock()
        history.add({"f": "add", "type": "ok", "node": 1, "invoked": 0, "value": 1, "result": 1, "revision": 1})
        clock.ticks = lambda **_: range(2)
        told = []
        stream.publish = lambda _, judged: told.append((judged["checked"], judged.get("unjudged")))
        with unittest.mock.patch(
            "lab.live_checker.check", side_effect=[ValueError("it broke"), {"violations": [], "checkers": []}]
        ):
            LiveChecker(history, stream, clock).run()
        self.assertEqual(told, [(0, "it broke"), (1, None)])

    def test_wait_for_no_checker_that_hangs(self):
        with tempfile.TemporaryDirectory(prefix="quorate-lab-") as directory:
            hangs = pathlib.Path(directory, "quorate-check")
            hangs.write_text("#!/bin/sh\nexec sleep 1000\n", encoding="ascii")
            hangs.chmod(0o755)
            with unittest.mock.patch("lab.live_checker.BIN", hangs.parent):
                with self.assertRaisesRegex(ValueError, "did not answer within 0.5 s"):
                    check("x" * 1_000_000, limit=0.5)  # which it does not even read


class Streams(unittest.TestCase):
    def test_keep_what_is_rare_and_the_newest_of_what_is_not(self):
        stream = Stream()
        stream.publish("fault", {"id": 1})
        for at in range(10_000):
            last = stream.publish("frame", {"at": at})
        events = stream.after(0)
        self.assertEqual([event.kind for event in events[:2]], ["fault", "frame"])
        self.assertEqual(len(events), 3_001)
        self.assertEqual([event.number for event in stream.after(last - 2)], [last - 1, last])


class FaultsInWords(unittest.TestCase):
    def test_begin_and_end(self):
        faults, up = FaultTracker(), {1: "up", 2: "up", 3: "up"}

        def told(at, states, *cut, machines=None):
            links = {pair: CUT if pair in cut else OK for pair in itertools.permutations(states, 2)}
            changes = faults.changes(list(active_faults(states, links, machines or {})), at)
            return [(fault["detail"], fault["at"], fault.get("until")) for fault in changes]

        self.assertEqual(told(0, up), [])
        self.assertEqual(told(1, up, (1, 2)), [("1→2 cut", 1, None)])
        self.assertEqual(told(2, up, (1, 2)), [])
        self.assertEqual(told(3, up, (1, 2), (2, 1)), [("1→2 cut", 1, 3), ("1–2 cut", 3, None)])
        self.assertEqual(
            told(4, up | {3: "paused"}, (1, 2), (2, 1), (1, 3), (3, 1)),
            [("1–2 cut", 3, 4), ("node 3 paused", 4, None), ("node 1 cut off", 4, None)],
        )


class WithoutInjectedBugs(unittest.TestCase):
    def test_the_lab_runs_and_says_how_to_build_them(self):
        programs = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for program in BIN.iterdir():
            if program.name != "quorated-controls":
                (programs / program.name).symlink_to(program)
        with unittest.mock.patch.dict(os.environ, QUORATE_BIN=str(programs)):
            lab = Lab()
        self.addCleanup(lab.directory.cleanup)
        self.addCleanup(lab.end)
        status, answer = lab.post("bug", {"name": "last-contact"})
        self.assertEqual(status, 400)
        self.assertIn("./run lab --bug", answer["error"])
        lab.wait(healthy, lab.order("bug", name=""))
        if not browser.find():
            print("SKIPPED: the scene with an injected bug needs Chromium")
            return
        with visit(lab) as page:
            press(page, "Stale-read bug")
            page.wait("document.body.innerText.includes('./run lab --bug')")
            self.assertEqual(page.run(TITLE), "This scene cannot start yet.")
            press(page, "Leave")
            press(page, "Start scene")


if __name__ == "__main__":
    unittest.main()
