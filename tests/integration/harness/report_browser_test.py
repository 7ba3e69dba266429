"""The report in headless Chromium: that it draws, how fast, and that everything one can do with it works. Skipped without it."""

import itertools
import json
import math
import re
import sys
import tempfile
import unittest
from pathlib import Path

import browser
from harness import VALID
from harness.plan import Plan
from harness.simulation.trial import Trial
from harness.timed_search import page as search_page, summary
from harness.timed_search.service import Group, Tally
from report import sample
from report.render import render
from web_support import needs_browser

FRAME_MS = 100  # what feels immediate
FIRST_DRAWING_MS = 5000
HEADER = {"format": "quorate-history-1", "workload": "register", "seed": 42, "nodes": 3}
COLOUR_BLINDNESS = {  # in linear RGB, after Machado, Oliveira and Fernandes
    "protanopia": ((.152, 1.053, -.205), (.115, .786, .099), (-.004, -.048, 1.052)),
    "deuteranopia": ((.367, .861, -.228), (.280, .673, .047), (-.012, .043, .969)),
    "tritanopia": ((1.256, -.077, -.179), (-.078, .931, .148), (.005, .691, .304))}
ATTACK = "</script><script>alert(1)</script><img src=x onerror=alert(1)>"
SECOND = 1_000_000
SPY_ON_OUTLINES = """(() => { const draw = CanvasRenderingContext2D.prototype.roundRect; window.outlines = [];
    CanvasRenderingContext2D.prototype.roundRect = function (x, y, width, height, radius) {
      if (this.canvas.id === 'over' && radius === 4) outlines.push(y); draw.call(this, x, y, width, height, radius); }; })()"""


def sampled(node, since, until, role="follower"):
    """Ten samples a second."""
    return [{"sample": node, "at": at, "role": role} for at in range(int(since * SECOND), int(until * SECOND) + 1, SECOND // 10)]


@needs_browser
class BrowserTest(unittest.TestCase):
    seconds, rate = 20, 500

    @classmethod
    def setUpClass(cls):
        cls.directory = tempfile.TemporaryDirectory(prefix="quorate-report-")
        cls.addClassCleanup(cls.directory.cleanup)
        cls.path = Path(cls.directory.name)
        files = sample.generate(cls.path, seconds=cls.seconds, rate=cls.rate, violation=True)
        cls.history = render(*files, cls.path / "report.html")
        cls.page = browser.Browser(1280, 1000)
        cls.addClassCleanup(cls.page.__exit__)

    def setUp(self):
        self.page.complaints.clear()
        self.page.requests.clear()
        self.page.size(1280, 1000)
        self.page.scheme("light")
        self.open()

    def tearDown(self):
        self.assertEqual(self.page.complaints, [])

    def open(self, hash_="", path=None):
        self.page.open(f"{(path or self.path / 'report.html').as_uri()}{hash_}")

    def text(self, selector):
        return self.page.run(f"document.querySelector({json.dumps(selector)}).innerText")

    def settle(self):
        self.page.run("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")

    def box(self, selector):
        return self.page.run(f"(() => {{ const b = document.querySelector({json.dumps(selector)}).getBoundingClientRect(); "
                             f"return [b.left, b.top, b.width, b.height]; }})()")

    def pixels(self):
        """A fingerprint of what the timeline shows."""
        return self.page.run("document.getElementById('base').toDataURL().length + document.getElementById('base').toDataURL().slice(-4000)")

    def open_forged(self, lines, results=None, header=HEADER):
        history, found = self.path / "forged.jsonl", self.path / "forged.json"
        history.write_text("".join(json.dumps(line) + "\n" for line in (header, *lines)))
        found.write_text(json.dumps(results or {"valid": True}))
        render(history, found, self.path / "forged.html")
        self.page.size(1280, 800)
        self.open(path=self.path / "forged.html")

    def is_in_window(self, selector):
        _, top, _, height = self.box(selector)
        return 0 <= top and top + height <= self.page.run("innerHeight")

    def over_an_operation(self):
        """Moves the mouse along the lanes until an operation is under it; its place."""
        self.page.run("document.getElementById('tracks').scrollIntoView()")
        left, top, width, height = self.box("#tracks")
        for step in range(200):
            x, y = left + 120 + step * (width - 200) / 200, min(top + height * .6, 880)
            self.page.mouse("mouseMoved", x, y)
            if not self.page.run("document.getElementById('tip').hidden"):
                return x, y
        self.fail("no operation found under the mouse")


class Use(BrowserTest):
    def test_needs_no_network(self):
        self.assertEqual(self.page.requests, [(self.path / "report.html").as_uri()])

    def test_hover_shows_and_click_pins_the_operation(self):
        x, y = self.over_an_operation()
        self.assertRegex(self.text("#tip"), r"#\d+ ")
        self.assertRegex(self.text("#operation"), r"(?s)client \d+.*began")
        self.assertRegex(self.text("#panel"), r"(?s)At .* s.*Links.*node 1")
        self.page.click(x, y)
        pinned = self.text("#operation h3")
        self.assertIn("pinned", self.text("#operation"))
        self.page.mouse("mouseMoved", x + 40, y)
        self.assertEqual(self.text("#operation h3"), pinned)
        self.page.key("Escape")
        self.assertNotIn("pinned", self.page.run("document.getElementById('operation').innerText"))

    def test_faults_say_what_they_were(self):
        fault = next(fault for fault in self.history.faults if fault["fault"] == "isolate-leader")
        self.page.run("document.getElementById('timeline').scrollIntoView()")
        left, top, width, _ = self.box("#tracks")
        self.page.mouse("mouseMoved", left + 120 + (width - 172) * (fault["at"] + fault["until"]) / 2 / self.history.end, top + 30)
        self.assertIn(fault["detail"], self.text("#tip"))

    def test_fingers_tap_and_pinch(self):
        touch = lambda kind, *points: self.page.call("Input.dispatchTouchEvent", type=kind, touchPoints=[{"x": x, "y": y, "id": i} for i, (x, y) in enumerate(points)])
        self.page.size(400, 900)
        self.settle()
        x, y = self.over_an_operation()
        self.page.mouse("mouseMoved", 5, 5)
        touch("touchStart", (x, y))
        touch("touchEnd")
        self.assertIn("pinned", self.text("#operation"))
        self.assertFalse(self.page.run("document.getElementById('tip').hidden"), "a finger's tip must stay: the panel is below")
        before = self.pixels()
        touch("touchStart", (150, y))
        touch("touchStart", (150, y), (200, y))
        touch("touchMove", (100, y), (300, y))
        touch("touchEnd")
        self.settle()
        self.assertNotEqual(self.pixels(), before)

    def test_a_violation_is_one_click_away(self):
        before = self.pixels()
        self.page.run("document.querySelector('[data-violation]').click()")
        self.settle()
        violation = json.loads((self.path / "results.json").read_text())["violations"][0]
        self.assertIn(violation["sentence"], self.text("#proof"))
        self.assertIn(f"#{violation['ops'][0]} bounded read", self.text("#operation"))
        self.assertIn("at most 118 ms old, certified by an anchor. Measured:", self.text("#operation"))
        self.assertIn("Older than it claimed", self.text("#operation"))
        self.assertNotEqual(self.pixels(), before)
        self.assertGreater(self.page.run(
            "(() => { const c = document.getElementById('over'), d = new Uint32Array(c.getContext('2d').getImageData(0, 0, c.width, c.height).data.buffer);"
            "return d.filter((v) => v === 0xff0c41c2).length; })()"), 200, "no arrow in the colour of what is broken")
        self.page.run("document.querySelector('#proof a:nth-of-type(2)').click()")
        self.assertTrue(self.text("#operation h3").startswith(f"#{violation['ops'][1]} write"))
        self.page.run("document.querySelector('#proof button').click()")
        self.assertTrue(self.page.run("document.getElementById('proof').hidden"))

    def test_the_operations_of_a_violation_are_in_a_small_window(self):
        self.page.size(1280, 800)
        self.page.run(SPY_ON_OUTLINES)
        self.page.run("document.querySelector('[data-violation]').click()")
        self.settle()
        (_, top, _, height), tracks = self.box(".sticky"), self.box("#tracks")[1]
        outlines = self.page.run("outlines")
        self.assertTrue(outlines)
        self.assertEqual([y for y in outlines if not top + height < tracks + y < 780], [])
        self.assertTrue(self.is_in_window("#proof") and self.is_in_window("#operation h3"))

    def test_a_violation_without_operations_shows_its_moment_and_attempts(self):
        error = f"{ATTACK} {'and more ' * 40}the key still exists"
        violation = {"checker": "service", "sentence": f"Its last error was: {error}", "at": 10 * SECOND, "ops": [],
                     "attempts": [{"error": error, "count": 148, "at": 10 * SECOND, "until": 40 * SECOND}]}
        self.open_forged([{"fault": "kill-one", "at": 2 * SECOND, "until": 3 * SECOND}, *sampled(1, 2, 2.9, "down"), *sampled(1, 3, 10)],
                         {"valid": False, "violations": [violation]})
        self.assertRegex(self.text("#members"), r"node 1\s+down")
        self.page.run("document.querySelector('[data-violation]').click()")
        self.assertRegex(self.text("#panel"), r"(?s)At 10\.0+ s.*node 1\s+follower.*148 attempts from 10\.000 s to 40\.000 s")
        for selector in ("#headline", "#proof", "#attempts"):
            self.assertIn(error, self.text(selector))
        self.assertTrue(self.is_in_window("#attempts"))
        self.page.key("Escape")
        self.assertEqual(self.text("#attempts"), "")

    def test_each_command_has_its_own_copy_button(self):
        header = {**HEADER, "simulated": True, "args": ["test", "--simulate"]}
        violation = {"checker": "strong", "sentence": "wrong", "at": SECOND}
        self.open_forged([{"end": 2 * SECOND}], {"valid": False, "violations": [violation], "shrunk": "shorter"}, header)
        copied = self.page.run("(() => { const texts = []; navigator.clipboard.writeText = async (text) => texts.push(text); "
                               "for (const button of document.querySelectorAll('.copy')) button.click(); return texts; })()")
        self.assertRegex("\n".join(copied), r"--seed 42\nshorter\n.*--seed 42 --stop-at 1s$")

    def test_a_node_is_healthy_only_while_it_answers(self):
        self.open_forged([*sampled(1, 0, 2), *sampled(1, 4, 4.9), *sampled(1, 5, 5.1, "stopping"), *sampled(1, 6, 6.1, "unreachable"),
                          *sampled(1, 7, 8), {"end": 10 * SECOND}])
        self.page.run("document.getElementById('timeline').scrollIntoView()")
        left, top, width, _ = self.box("#tracks")
        for second, role in ((1, "follower"), (3, "no status"), (4.5, "follower"), (5.8, "stopping"), (6.8, "unreachable"), (9.5, "no status")):
            self.page.mouse("mouseMoved", left + 84 + (width - 136) * second / 10, top + 30)
            self.assertRegex(self.text("#members"), rf"node 1\s+{role}", second)

    def test_a_search_leads_to_what_it_left_out_and_to_the_staleness_that_failed(self):
        total = summary.Summary()
        total.add(Trial(Plan("register"), VALID, results={"checkers": []}), {})
        total.add_service({Group("pause-one", "bounded", False): Tally(9, 9, 2170),
                           Group("pause-one", "bounded", True): Tally(9, 9, 3_310_000, violation_us=3_310_000)})
        shown = self.path / "summary.html"
        shown.write_text(search_page.render(total.to_json() | {"seconds": 90, "interrupted": False, "running": False, "notes": []}))
        self.page.size(1280, 800)
        self.page.open(shown.as_uri(), ready="document.getElementById('left-out')")
        self.assertEqual(self.text("h1.unknown"), "Valid, but only 1 test finished")
        self.assertIn("✕ 3.31 s stale", self.text("#levels"))
        self.assertTrue(self.is_in_window("header [href='#left-out']"))
        self.page.run("document.querySelector('header [href=\"#left-out\"]').click()")
        self.assertTrue(self.is_in_window("#left-out h2"))

    def test_the_small_picture_leads_to_the_worst_violation(self):
        self.page.run("document.querySelector('.strip a[href=\"#violation-1\"]').dispatchEvent(new MouseEvent('click', {bubbles: true, cancelable: true}))")
        self.assertFalse(self.page.run("document.getElementById('proof').hidden"))
        self.assertEqual(self.page.run("document.querySelector('[aria-pressed=true]').dataset.violation"), "0")

    def test_finds_operations_and_keys(self):
        find = lambda text: self.page.run(f"(() => {{ document.getElementById('search').value = {json.dumps(text)}; "
                                          "document.getElementById('find').requestSubmit(); })()")
        find("#812")
        self.assertTrue(self.text("#operation h3").startswith("#812 "))
        find("k3")
        wanted = sum(self.history.tables["key"].texts[key] == "k3" for key in self.history.ops["key"])
        self.assertEqual(self.text("#shown"), f"{wanted:,} of {self.history.total:,} operations")
        find("nothing-like-it")
        self.assertIn("no operation or key matches", self.text("#shown"))
        self.page.run("document.getElementById('clear').click()")
        self.assertEqual(self.text("#shown"), f"{self.history.total:,} operations")

    def test_filters_agree_with_the_history(self):
        ops = self.history.ops
        for control, value, count in (("by-level", 1, sum(n == 1 for n in ops["level"])), ("by-type", 2, self.history.counts["info"]),
                                      ("by-lane", 3, ops["lane"].count(3)), ("by-level", 5, sum(n is None for n in ops["level"]))):
            self.page.run(f"(() => {{ document.getElementById('clear').click(); const s = document.getElementById('{control}'); "
                          f"s.value = {value}; s.dispatchEvent(new Event('change')); }})()")
            self.assertTrue(self.text("#shown").startswith(f"{count:,} of "), (control, value, self.text("#shown"), count))

    def test_keyboard_alone_is_enough(self):
        self.page.run("document.getElementById('tracks').focus()")
        before = self.pixels()
        for name in "++":
            self.page.key(name)
        self.settle()
        self.assertNotEqual(self.pixels(), before)
        self.page.key("n")
        first = self.text("#operation h3")
        self.page.key("n")
        self.assertNotEqual(self.text("#operation h3"), first)
        self.page.key("p")
        self.assertEqual(self.text("#operation h3"), first)
        self.page.key("ArrowDown")
        self.assertNotEqual(self.text("#operation h3"), first)
        self.page.key("v")
        self.assertFalse(self.page.run("document.getElementById('proof').hidden"))
        self.page.key("/")
        self.assertEqual(self.page.run("document.activeElement.id"), "search")

    def test_v_scrolls_a_new_page_to_the_violation(self):
        self.page.key("v")
        self.page.wait("scrollY > 0 && document.getElementById('proof').getBoundingClientRect().bottom < innerHeight")

    def test_every_colouring_draws_another_picture(self):
        seen = set()
        for mode in ("level", "measured", "node", "outcome"):
            self.page.run(f"(() => {{ const s = document.getElementById('colour'); s.value = '{mode}'; s.dispatchEvent(new Event('change')); }})()")
            self.settle()
            seen.add(self.pixels())
        self.assertEqual(len(seen), 4)

    def test_light_dark_wide_and_on_paper(self):
        light = self.pixels()
        self.page.scheme("dark")
        self.settle()
        self.assertNotEqual(self.pixels(), light)
        for width in (1280, 2560):
            self.page.size(width, 1000)
            self.settle()
            self.assertLessEqual(self.page.run("document.documentElement.scrollWidth"), width)
            self.assertGreater(self.box("#tracks")[2], width * .55)
        printed = self.page.call("Page.printToPDF", printBackground=True)["data"]
        self.assertGreater(len(printed), 50_000)

    def test_histories_that_hold_almost_nothing(self):
        for name, lines in {"empty": [], "one": [HEADER, {"op": 1, "client": 0, "f": "write", "key": "k", "invoked": 5, "type": "info"}],
                            "faults": [HEADER, {"fault": "pause", "at": 5}, {"links": [[1, 2, "cut"]], "at": 5}],
                            "samples": [HEADER, {"sample": 1, "at": 5, "role": "down"}, {"sample": 77, "at": 6}]}.items():
            with self.subTest(name):
                history = self.path / f"{name}.jsonl"
                history.write_text("".join(json.dumps(line) + "\n" for line in lines))
                render(history, None, self.path / f"{name}.html")
                self.open(path=self.path / f"{name}.html")
                self.page.key("+")
                self.page.key("n")
                self.page.key("v")
                self.settle()
                self.assertTrue(self.page.run("document.getElementById('broken').hidden"), self.page.run("document.getElementById('broken').textContent"))

    def test_an_attack_is_shown_as_text(self):
        history = self.path / "attack.jsonl"
        op = {"op": 1, "client": 0, "f": "read", "key": ATTACK, "value": ATTACK, "result": ATTACK, "level": "bounded", "session": ATTACK,
              "invoked": 5, "returned": 9, "type": "ok", "certificate": {"index": 1, "basis": ATTACK, "incarnation": ATTACK}}
        lines = [{**HEADER, "workload": ATTACK}, op, {"fault": ATTACK, "at": 1, "detail": ATTACK}, {"sample": 1, "at": 1, "role": ATTACK}]
        history.write_text("".join(json.dumps(line) + "\n" for line in lines))
        results = self.path / "attack-results.json"
        results.write_text(json.dumps({"valid": False, "violations": [{"checker": ATTACK, "sentence": ATTACK, "ops": [1]}]}))
        render(history, results, self.path / "attack.html")
        self.open(path=self.path / "attack.html")
        self.page.run("document.querySelector('[data-violation]').click()")
        self.assertIn(ATTACK, self.text("#operation"))
        self.assertIn(ATTACK, self.text("#proof"))
        self.assertEqual(self.page.run("document.querySelectorAll('img').length"), 0)


class Clicks(BrowserTest):
    """A valid and an invalid run with overlapping faults, in both colour schemes and at phone width."""
    seconds, rate = 20, 100
    FAULTS = ("majorities-ring", "kill-minority", "kill-minority")
    COUNT = """(() => { const pixels = new Uint32Array(base.getContext('2d').getImageData(0, 0, base.width, base.height).data.buffer);
        let count = 0; for (let i = 0; i < pixels.length; i++) count += pixels[i] === %d; return count; })()"""
    SPY = """(() => { const draw = CanvasRenderingContext2D.prototype.fillText; window.texts = [];
        CanvasRenderingContext2D.prototype.fillText = function (text, x, y, ...more) {
          if (this.canvas.id === 'base') texts.push([text, y]); draw.call(this, text, x, y, ...more); }; })()"""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for name in ("valid", "invalid"):
            history, results = sample.generate(cls.path / name, seconds=cls.seconds, rate=cls.rate, violation=name == "invalid")
            with history.open("a") as lines:
                lines.writelines(json.dumps({"fault": fault, "at": 9_000_000 + i, "until": 9_400_000, "detail": f"fault {i}"}) + "\n"
                                 for i, fault in enumerate(cls.FAULTS))
            render(history, results, cls.path / f"{name}.html")

    def setUp(self):
        self.page.complaints.clear()

    def click(self, selector):
        self.page.run(f"document.querySelector({json.dumps(selector)}).scrollIntoView({{block: 'center'}})")
        left, top, width, height = self.box(selector)
        self.page.click(left + width / 2, top + height / 2)
        self.settle()

    def colour(self, name):
        code = self.page.run(f"getComputedStyle(document.documentElement).getPropertyValue('--{name}').trim()")
        return bytes.fromhex(code[1:])

    def pixels_of(self, name):
        return self.page.run(self.COUNT % int.from_bytes(self.colour(name) + b"\xff", "little"))

    def show(self, name, scheme, width):
        """Returns the texts on the timeline with their heights."""
        self.page.size(width, 900)
        self.page.scheme(scheme)
        self.open(path=self.path / f"{name}.html")
        self.assertLessEqual(self.page.run("document.documentElement.scrollWidth"), width)
        self.click("#in")
        self.page.run(self.SPY)
        self.click("#fit")
        return self.page.run("texts")

    def test_a_valid_run_has_readable_lanes_and_no_red(self):
        for scheme, width in (("light", 1280), ("dark", 390)):
            with self.subTest(scheme=scheme, width=width):
                texts = self.show("valid", scheme, width)
                self.assertRegex(self.text("#headline"), r"^Linearizable: [\d,]+ operations checked")
                self.assertEqual([text for text, _ in texts if "…" in text and not re.match(r"k\d", text)], [])
                lanes = [(text, y) for text, y in texts if text in self.FAULTS]
                self.assertEqual((len(lanes), len({y for _, y in lanes})), (3, 3), "overlapping faults need separate lanes")
                self.assertEqual(self.pixels_of("bad"), 0)
                self.assertEqual(set(self.page.run("[...document.querySelectorAll('details')].map((d) => d.open)")), {False})
                self.assertGreater(self.pixels_of("fail"), 0)
                swatches = self.page.run("[...document.querySelectorAll('#legend .swatch')].map((s) => getComputedStyle(s).background)")
                self.assertEqual(len(swatches), len(set(swatches)))
                self.assertIn("rejected (not a violation)", self.text("#legend"))

    def test_clicks_lead_from_the_headline_to_the_proof(self):
        for scheme, width in (("dark", 1280), ("light", 390)):
            with self.subTest(scheme=scheme, width=width):
                heading = next(y for text, y in self.show("invalid", scheme, width) if text.startswith("click one"))
                self.assertRegex(self.text("#headline"), "^Bounded reads exceeded their staleness bound")
                self.assertRegex(self.text("#properties"), r"Bounded staleness\s+✕ violated")
                self.assertGreater(self.pixels_of("bad"), 0)
                self.page.run("document.getElementById('timeline').scrollIntoView()")
                left, top, _, _ = self.box("#tracks")
                mark = self.page.run(f"[...new Uint32Array(base.getContext('2d').getImageData(0, {heading + 15}, base.width, 1).data.buffer)]"
                                     f".indexOf({int.from_bytes(self.colour('bad') + bytes([255]), 'little')})")
                self.page.click(left + mark + 3, top + heading + 16)
                self.assertIn("missed write", self.text("#proof"))
                self.click("#proof button")
                self.assertTrue(self.page.run("document.getElementById('proof').hidden"))
                self.click("#headline a")
                self.assertIn("bounded read", self.text("#operation h3"))
                self.click("[data-violation]")
                self.assertFalse(self.page.run("document.getElementById('proof').hidden"))

    def test_colours_stay_distinct_under_colour_blindness(self):
        self.open(path=self.path / "valid.html")
        for scheme in ("light", "dark"):
            self.page.scheme(scheme)
            colours = {name: self.colour(name) for name in ("strong", "strong-local", "bounded", "session", "eventual", "write", "fail", "fault", "bad")}
            for (one, other), (eyes, matrix) in itertools.product(itertools.combinations(colours, 2), COLOUR_BLINDNESS.items()):
                self.assertGreater(math.dist(lab(colours[one], matrix), lab(colours[other], matrix)), 15, (scheme, one, other, eyes))


def lab(colour, matrix):
    """The CIELAB coordinates of an sRGB colour, as seen through a matrix of COLOUR_BLINDNESS."""
    times = lambda rows, vector: [min(1, max(0, sum(a * b for a, b in zip(row, vector)))) for row in rows]
    seen = times(matrix, [(byte / 255) ** 2.2 for byte in colour])
    x, y, z = (value ** (1 / 3) for value in times(((.434, .376, .190), (.213, .715, .072), (.018, .109, .873)), seen))
    return 116 * y - 16, 500 * (x - y), 200 * (y - z)


class Speed(BrowserTest):
    rate, seconds = 1000, 60

    def test_fifty_thousand_operations_stay_responsive(self):
        best, moves = None, ("zoom", "pan", "hover")
        slowest = lambda result: max(result["filter"]["median"] / 3, *(result[name]["median"] for name in moves))
        for _ in range(6):  # a busy machine slows single runs; what the page needs is the best one
            self.open("#selftest")
            self.page.wait("document.getElementById('selftest')", 120)
            result = json.loads(self.page.run("document.getElementById('selftest').textContent"))
            best = result if best is None or slowest(result) < slowest(best) else best
            if slowest(best) < FRAME_MS * .8:
                break
        print(json.dumps(best), file=sys.stderr)
        self.assertGreaterEqual(best["operations"], 48_000)
        self.assertLess(best["firstDrawn"], FIRST_DRAWING_MS)
        for name in moves:
            self.assertLess(best[name]["median"], FRAME_MS, name)
        self.assertLess(best["filter"]["median"], 3 * FRAME_MS)
        self.assertGreaterEqual(best["hovered"], 48)
        self.assertTrue(best["inflatedByHandTheSame"])
        self.assertGreater(best["drawn"], 500, "the page is blank")


if __name__ == "__main__":
    unittest.main()
