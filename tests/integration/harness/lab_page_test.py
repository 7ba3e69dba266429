"""The lab's page as a newcomer uses it, with real clicks in headless Chromium. Set QUORATE_SCREENSHOTS to a directory to keep
a picture of each layout. tests/integration/harness/lab_tour.py plays all nine scenes, which takes much longer."""

import os
import tempfile
import unittest
from pathlib import Path

from lab import replay
from lab.reader import LEVELS
from lab.stream import Stream
from lab_support import TITLE, Lab, box, card, click, healthy, mark, press, window
from web_support import needs_browser

SAID = "document.getElementById('said').textContent"
# Holds back the page's next command until release() is called.
HOLD_NEXT_COMMAND = """{
  const real = fetch, held = new Promise((resolve) => { window.release = resolve; });
  window.answered = false;
  window.fetch = (...request) => {
    window.fetch = real;
    return held.then(() => real(...request)).finally(() => { answered = true; });
  };
}"""
ENLARGE_TEXT = "document.querySelectorAll('nav, nav *, #legend').forEach((one) => { one.style.fontSize = '%s'; })"
LAYOUTS = ((1280, 720, "light"), (920, 600, "dark"), (700, 900, "light"), (360, 800, "dark"))
# The titles of the scenes that are on the screen and not covered by another element.
VISIBLE_SCENES = """[...document.querySelectorAll('#scenes button')].filter((button) => {
  const { left, right, top, bottom } = button.getBoundingClientRect();
  return [[left + 4, top + 4], [right - 4, bottom - 4]].every((corner) => button.contains(document.elementFromPoint(...corner)));
}).map((button) => button.firstChild.textContent)"""
RECORD_LABELS = """window.labels = [];
document.getElementById('axis').getContext('2d').fillText = function (text, x, y) {
  labels.push(text);
  CanvasRenderingContext2D.prototype.fillText.call(this, text, x, y);
}"""
# The displayed frame's time, after the page has dropped that frame from its five minutes of history.
FRAME_AFTER_FIVE_MINUTES = """Promise.all([import('./past.js'), import('./moment.js')]).then(([{ Past }, { Moment }]) => {
  const past = new Past(), moment = new Moment(past, true);
  past.add.frame({ at: 7 });
  moment.go(7);
  for (let i = 1; i <= 4000; i++) past.add.frame({ at: i * 1e5 });
  const { at } = moment.frame;
  moment.now();
  return at;
})"""


def open_page(address):
    page = window()
    page.size(1280, 720)
    set_scheme(page, "light")
    page.open(address)
    return page


def set_scheme(page, scheme):
    """Also turns off the animation, which is expensive without a GPU."""
    page.call(
        "Emulation.setEmulatedMedia",
        features=[
            {"name": "prefers-color-scheme", "value": scheme},
            {"name": "prefers-reduced-motion", "value": "reduce"},
        ],
    )


def recording_with_unsampled_violation(seconds=6):
    """Every frame shows node 2 rejecting bounded reads. Between two frames, it answered one with a stale value."""

    def read(node, level, at):
        request = {"f": "read", "node": node, "level": level, "invoked": at - 2000, "returned": at - 1000, "op": 1}
        if (node, level) == (2, "bounded"):
            return request | {"type": "fail", "error": {"code": "STALE", "age_us": 2_000_000}}
        return request | {"type": "ok", "result": 470, "certificate": {"age_us": 1000}}

    stream = Stream()
    for at in range(100_000, seconds * 1_000_000, 100_000):
        nodes = [
            {
                "node": node,
                "state": "up",
                "role": "leader" if node == 1 else "follower",
                "term": 1,
                "leader": 1,
                "disk": "ok",
                "clock": "ok",
                "value": 470,
                "reads": [read(node, level, at) for level in LEVELS],
            }
            for node in (1, 2, 3)
        ]
        links = [[a, b, "ok", 0] for a in (1, 2, 3) for b in (1, 2, 3) if a != b]
        stream.publish(
            "frame", {"at": at, "through": 1, "bug": "", "bound_us": 1_000_000, "nodes": nodes, "links": links}
        )
    stale = read(2, "eventual", 3_030_000) | {"level": "bounded", "max_age_us": 500_000, "result": 466}
    missed = {"f": "add", "node": 1, "result": 467, "returned": 1_000_000, "op": 2}
    stream.publish("violation", {"checker": "bounded", "at": stale["invoked"], "ops": [stale, missed]})
    return replay.render(stream.all())


@needs_browser
class Replay(unittest.TestCase):
    def assert_shows_violation(self, page):
        page.wait(f"{TITLE}.startsWith('Node 2 answered 466,')")
        self.assertEqual(card(page, "bounded"), "466")
        self.assertEqual(page.run("document.querySelectorAll('.node b')[1].textContent"), "466")
        self.assertEqual(page.run("document.getElementById('bound').value"), "500000")

    def open(self, recording):
        with tempfile.TemporaryDirectory() as directory:
            file = Path(directory, "replay.html")
            file.write_text(recording, encoding="utf-8")
            return open_page(file.as_uri())

    def test_a_long_session_says_what_it_lacks(self):
        page = self.open(recording_with_unsampled_violation(seconds=312))
        self.assertIn("This replay starts at 12 s", page.run("document.body.innerText"))

    def test_every_part_of_a_result_opens_its_certificate(self):
        page = self.open(recording_with_unsampled_violation())
        self.assertNotIn("This replay starts", page.run("document.body.innerText"))
        for level, part in zip(LEVELS, ("output", ".why", "b", ".mark")):
            click(page, f"li[data-level={level}] {part}")
            page.wait(f"document.querySelector('li[data-level={level}]').innerText.includes('operation')")

    def test_the_headline_and_the_card_show_the_same_read(self):
        page = self.open(recording_with_unsampled_violation())
        press(page, "Next event")
        self.assert_shows_violation(page)
        left, top, width, _ = box(page, "#axis")
        page.click(left + width - 20, top + 5)
        page.wait(f"!{TITLE}.includes('answered')")
        self.assertEqual(card(page, "bounded"), "rejected")
        page.click(*mark(page))
        self.assert_shows_violation(page)
        self.assertEqual(page.complaints, [])


@needs_browser
class Newcomer(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = Lab()
        cls.addClassCleanup(cls.lab.directory.cleanup)
        cls.addClassCleanup(cls.lab.end)
        cls.page = open_page(cls.lab.address)
        cls.addClassCleanup(cls.page.call, "Page.navigate", url="about:blank")

    def setUp(self):
        self.page.size(1280, 720)
        self.leader = self.lab.wait(healthy, self.lab.order("heal"))["through"]

    def tearDown(self):
        self.assertEqual(self.page.complaints, [])

    def choose(self, node):
        click(self.page, f".node:nth-of-type({node})")
        self.page.wait(f"document.getElementById('whom').textContent.endsWith('node {node}')")

    def operate(self, node, *names):
        """Presses these buttons of the node's panel, each once it appears."""
        self.choose(node)
        for name in names:
            index = (
                f"[...document.querySelectorAll('#orders button')].findIndex((one) => one.textContent === '{name}') + 1"
            )
            self.page.wait(index)
            click(self.page, f"#orders button:nth-child({self.page.run(index)})")

    def test_resetting_links_leaves_another_node_cut_off(self):
        self.operate(2, "Cut off")
        self.operate(3, "Slow links", "Reset links")
        self.page.wait("document.getElementById('orders').textContent.includes('Slow links')")
        for one, other, state, _ in self.lab.wait(bool)["links"]:
            self.assertEqual(state, "cut" if 2 in (one, other) else "ok")

    def test_a_slow_result_belongs_to_the_node_that_was_asked(self):
        self.choose(1)
        self.page.run(HOLD_NEXT_COMMAND)
        click(self.page, "#read")
        self.choose(2)
        before = self.page.run(SAID)
        self.page.run("release()")
        self.page.wait("answered")
        self.choose(1)
        self.page.wait(f"{SAID}.startsWith('Node 1 ')")
        self.choose(2)
        self.assertEqual(self.page.run(SAID), before)

    def test_large_text_covers_no_scene(self):
        self.addCleanup(self.page.run, ENLARGE_TEXT % "")
        self.page.run(ENLARGE_TEXT % "24px")
        for number in range(9):
            self.page.run(f"document.getElementById('scenes').children[{number}].scrollIntoView({{ block: 'center' }})")
            self.assertIn(
                self.page.run(f"document.querySelectorAll('#scenes b')[{number}].textContent"),
                self.page.run(VISIBLE_SCENES),
            )

    def test_a_scene_survives_an_error_and_a_pause_and_keeps_the_focus(self):
        for name in ("Expired lock", "Yours"):
            press(self.page, name)
        self.page.wait("document.activeElement.textContent === 'Take the lock and pause'")
        self.page.run("document.getElementById('key').value = ''")
        click(self.page, "#read")
        self.page.wait(f"{SAID}.includes('must be text')")
        self.page.run("document.getElementById('key').value = 'note'")
        self.assertIn("You guessed", self.page.run("document.querySelector('header').innerText"))
        self.assertNotIn("must be text", self.page.run("document.querySelector('header').innerText"))

        self.page.run(HOLD_NEXT_COMMAND)
        press(self.page, "Take the lock")
        paused = self.lab.wait(bool)["through"]
        self.operate(paused, "Pause")
        self.page.wait(f"{TITLE} === 'The scene was interrupted: node {paused} is paused.'")
        self.page.run("release()")
        self.operate(paused, "Resume")
        self.page.wait(f"{TITLE}.startsWith('You hold a lock,')")
        press(self.page, "Leave")
        self.page.complaints[:] = [one for one in self.page.complaints if "status of 400" not in one]

    def test_every_scene_ends_and_says_what_happened(self):
        stories = self.page.run(Path(__file__).with_name("lab_scenes.js").read_text(encoding="utf-8"))
        self.assertEqual(len(stories), 9)
        for scene, story in stories.items():
            with self.subTest(scene):
                self.assertRegex(story["unexpected"], "The injected bug some-bug can change this|no stale read")
                self.assertRegex(story["unexpected"], r"The usual answer is “[^{]*\[(Heal it|Done)\]$")
                self.assertNotRegex(story["healed"], "catching up|undefined")
                self.assertIn("A command failed: no reply.", story["failed"])
                self.assertIn("interrupted: node 1 is paused.", story["paused"])
                self.assertRegex(story["killed"], "interrupted: node 1 is down.")
                self.assertIn("interrupted: the link from node 2 to node 3 is narrow.", story["narrowed"])
                self.assertTrue(story["restarted"])

    def test_a_write_succeeds_on_every_node(self):
        for node, button in (
            (1, "#write button"),
            (2, "#write button"),
            (3, "#write button"),
            (self.leader % 3 + 1, "#add"),
        ):
            self.choose(node)
            click(self.page, button)
            self.page.wait(f"{SAID}.includes(':')")
            said = self.page.run(SAID)
            # An increment has a short deadline, which a busy machine can miss.
            expected = "^(Committed: the counter|Outcome unknown)" if button == "#add" else "^Committed: note = hello"
            self.assertRegex(said, expected)
            self.assertEqual(f"Node {node} redirected" in said, node != self.leader, said)

    def test_a_script_gets_no_redirect_by_default(self):
        operation = self.lab.post("write", {"node": self.leader % 3 + 1, "key": "k", "value": "v"})[1]["operation"]
        self.assertEqual((operation["error"]["code"], operation["leader"]), ("NOT_LEADER", self.leader))

    def test_every_layout_has_the_product_the_scenes_and_the_row_labels(self):
        self.page.run(RECORD_LABELS)
        for width, height, scheme in LAYOUTS:
            with self.subTest(width=width):
                self.page.size(width, height)
                set_scheme(self.page, scheme)
                self.page.run("scrollTo(0, 0); labels.length = 0")
                self.page.wait("labels.length")
                self.assertLessEqual({"faults", "leader", "node 3", *LEVELS}, set(self.page.run("labels")))
                self.assertEqual(len(set(self.page.run(VISIBLE_SCENES))), 9)
                self.assertIn("Quorate", self.page.run("document.body.innerText"))
                self.assertLessEqual(self.page.run("document.documentElement.scrollWidth"), width)
                if directory := os.environ.get("QUORATE_SCREENSHOTS"):
                    self.page.screenshot(f"{directory}/lab-{width}-{scheme}.png", whole=True)

    def test_the_displayed_moment_outlasts_the_history(self):
        self.assertEqual(self.page.run(FRAME_AFTER_FIVE_MINUTES), 7)

    def test_a_scene_replaces_another_and_follows_the_cards(self):
        self.page.size(360, 800)
        self.page.run("scrollTo(0, 0)")
        for name in ("Isolated leader", "Read your writes", "An error", "Cut node"):
            press(self.page, name)
        self.page.wait(
            f"{TITLE}.endsWith('rejects the session read.')"
            " && document.querySelector('li[data-level=session] output').textContent === 'rejected'"
        )
        click(self.page, "#orders button:nth-child(3)")  # Reconnect
        self.page.wait(f"{TITLE}.startsWith('All nodes serve')")
        self.page.run("scrollTo(0, 0)")
        press(self.page, "Done")
        self.page.wait(f"{TITLE}.includes('increments a counter')")


if __name__ == "__main__":
    unittest.main()
