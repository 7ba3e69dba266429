"""The lab's page as a newcomer uses it, with real clicks in headless Chromium. Set QUORATE_SCREENSHOTS to a directory to keep
a picture of each layout. tests/integration/harness/lab_tour.py plays all nine scenes, which takes much longer."""

import os
import tempfile
import unittest
from pathlib import Path

from lab import replay
from lab.reader import LEVELS
from lab.stream import Stream
from lab_support import TITLE, Lab, box, card, healthy, mark, press, window
from web_support import needs_browser

SAID = "document.getElementById('said').textContent"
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


def click(page, selector):
    page.run(f"document.querySelector('{selector}').scrollIntoView({{ block: 'nearest' }})")
    left, top, width, height = box(page, selector)
    page.click(left + width / 2, top + height / 2)


def recording_with_unsampled_violation():
    """Every frame shows node 2 rejecting bounded reads. Between two frames, it answered one with a stale value."""

    def read(node, level, at):
        request = {"f": "read", "node": node, "level": level, "invoked": at - 2000, "returned": at - 1000, "op": 1}
        if (node, level) == (2, "bounded"):
            return request | {"type": "fail", "error": {"code": "STALE", "age_us": 2_000_000}}
        return request | {"type": "ok", "result": 470, "certificate": {"age_us": 1000}}

    stream = Stream()
    for at in range(100_000, 6_000_000, 100_000):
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

    def test_the_headline_and_the_card_show_the_same_read(self):
        with tempfile.TemporaryDirectory() as directory:
            file = Path(directory, "replay.html")
            file.write_text(recording_with_unsampled_violation(), encoding="utf-8")
            page = open_page(file.as_uri())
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

    def test_a_write_succeeds_on_every_node(self):
        for node, button in (
            (1, "#write button"),
            (2, "#write button"),
            (3, "#write button"),
            (self.leader % 3 + 1, "#add"),
        ):
            click(self.page, f".node:nth-of-type({node})")
            self.page.wait(f"document.getElementById('whom').textContent.endsWith('node {node}')")
            self.page.run(f"{SAID} = ''")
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
