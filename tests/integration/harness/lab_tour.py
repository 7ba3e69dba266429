"""By hand: how soon the lab is up, how soon its headline tells of each kind of fault and what it says then, and every scene.

    PYTHONPATH=jepsen:tests/integration python3 tests/integration/harness/lab_tour.py [DIRECTORY FOR SCREENSHOTS [LAB OPTION...]]
"""

import itertools
import json
import statistics
import sys
import time

from lab.reader import LEVELS
from lab_support import TITLE, Lab, card, healthy, press, visit, window

TEXT = "document.getElementById('text').textContent"
WELL = f"{TITLE}.includes('increments a counter')"
# On the page's own clock: from sending the order to the first change of the headline, and then the headline every 50 ms.
ORDER = """(() => {{
  const title = document.getElementById('title'), began = performance.now(), before = title.textContent;
  const seen = window.seen = {{ after: null, titles: [] }};
  const observer = new MutationObserver(() => {{ if (title.textContent !== before) seen.after ??= performance.now() - began; }});
  observer.observe(title, {{ childList: true, characterData: true, subtree: true }});
  const timer = setInterval(() => seen.titles.push(title.textContent), 50);
  setTimeout(() => {{ clearInterval(timer); observer.disconnect(); seen.over = true; }}, 4000);
  fetch('{command}', {{ method: 'POST', headers: {{ 'X-Token': '{token}' }}, body: JSON.stringify({body}) }});
}})()"""


def faults(leader):
    follower = leader % 3 + 1
    line = {"from": leader, "to": follower}
    return [
        *(("node", {"node": node, "do": do}) for do in ("isolate", "pause", "kill") for node in (follower, leader)),
        ("link", {**line, "state": "cut", "both": True}),
        ("link", {**line, "state": "cut"}),
        ("link", {**line, "state": "slow", "delay_us": 1_000_000, "both": True}),
        ("machine", {"node": leader, "part": "disk", "state": "slow"}),
        ("machine", {"node": leader, "part": "clock", "state": "fast"}),
    ]


def headlines(lab, page, pictures):
    delays = []
    for number in range(len(faults(1))):
        command, body = faults(lab.wait(healthy, lab.order("heal"))["through"])[number]
        page.wait(WELL)
        page.run(ORDER.format(command=command, token=lab.token, body=json.dumps(body)))
        page.wait("window.seen.over")
        seen = page.run("window.seen")
        assert seen["after"] is not None, f"the headline says nothing of {body}"
        delays.append(seen["after"])
        print(f"{body}: after {seen['after']:.0f} ms")
        for title, samples in itertools.groupby(seen["titles"]):
            print(f"  {50 * len(list(samples)):5} ms  {title}")
        if pictures and number == 1:
            for eyes in ("deuteranopia", "none"):
                page.call("Emulation.setEmulatedVisionDeficiency", type=eyes)
                page.screenshot(f"{pictures}/{eyes}.png")
    print(f"the headline changes after {statistics.median(delays):.0f} ms at the median, {max(delays):.0f} ms at most")


def scenes(page, pictures):
    """Plays every scene, alternating between desktop and phone sizes and between light and dark."""
    first = "document.querySelector('#acts button')?.textContent"
    titles = page.run("[...document.querySelectorAll('#scenes b')].map((title) => title.textContent)")
    for number, scene in enumerate(titles):
        page.size(*((1280, 720), (390, 844))[number % 2])
        page.scheme(("light", "dark")[number // 2 % 2])
        began = time.monotonic()
        press(page, scene)
        pressed = scene
        while pressed != "Done":
            page.wait(f"![undefined, 'Leave', {json.dumps(pressed)}].includes({first}) && !{WELL}")
            pressed = page.run(first)
            print(f"  {page.run(TITLE)} {page.run(TEXT)} [{pressed}]", *(card(page, level) for level in LEVELS))
            if pictures and pressed in ("Continue", "Heal it"):
                page.screenshot(f"{pictures}/scene-{number + 1}-{pressed.split()[0].lower()}.png")
            press(page, pressed[:12].split("'")[0])
        print(f"{scene}: {time.monotonic() - began:.0f} s")


def main(pictures=None, *options):
    began = time.monotonic()
    lab = Lab(*options)
    try:
        with visit(lab) as page:
            if not options:  # with an injected bug, some levels may never be served
                lab.wait(healthy)
                print(f"all nodes answer all levels after {time.monotonic() - began:.1f} s")
                headlines(lab, page, pictures)
            scenes(page, pictures)
            assert not page.complaints, page.complaints
    finally:
        lab.end()
        window().end()


if __name__ == "__main__":
    main(*sys.argv[1:])
