"""Half a minute each: one kind of fault, and in plain words what it showed. Every sentence about a run is made of that run's own
history; what a run did not show is not said."""

import bisect
import json
import os
import statistics
import sys
import textwrap
import webbrowser
from dataclasses import dataclass, field

import nemesis
from harness import HarnessError, USAGE, plan as plans, test
from names import unknown
from nemesis import Event
from report import coverage
from report.history import read_results
from report.render import render
from report.words import duration, number, plural

FAULT = (4.0, 12.0)
SECONDS = 16
LEVELS = {"strong": "sees every acknowledged write", "bounded": "at most 2 s old",
          "session": "never older than the client's last read or write", "eventual": "any earlier state"}


@dataclass
class Story:
    """What a run showed: for the terminal, and for the top of its report."""

    title: str
    text: list
    head: list = field(default_factory=list)
    rows: list = field(default_factory=list)
    then: list = field(default_factory=list)


class Seen:
    """A history, as a demo looks at it. All times in microseconds."""

    def __init__(self, directory):
        self.directory = directory
        self.ops, self.faults, self.samples, self.links = [], [], [], []
        with open(directory / "history.jsonl", encoding="utf-8") as lines:
            for line in map(json.loads, lines):
                if line.get("fault") == "machine-stalled":
                    continue  # not what the demo is about
                for name, rows in (("op", self.ops), ("fault", self.faults), ("sample", self.samples), ("links", self.links)):
                    if name in line:
                        rows.append(line)
        if not self.faults:
            raise HarnessError(f"the test ended before its fault began: {directory / 'report.html'}")
        self.faults.sort(key=lambda fault: fault["at"])
        self.samples.sort(key=lambda sample: sample["at"])
        shown = sorted((op["returned"], op["revision"] if op["f"] != "read" else op["certificate"]["index"])
                       for op in self.ops if op["type"] == "ok")
        self.times, self.indices, largest = [], [], 0
        for at, index in shown:
            if index > largest:
                largest = index
                self.times.append(at)
                self.indices.append(index)

    def cut(self):
        """The node at the centre of the first fault, and from when to when its links were cut."""
        fault = self.faults[0]
        begins = [change["at"] for change in self.links if any(state != "ok" for _, _, state in change["links"])]
        if not begins:
            raise HarnessError(f"the fault could not be injected: {fault['detail']}")
        return fault["nodes"][0], begins[0], fault["until"]

    def who_was_cut(self):
        """The same as a sentence; that it led is said only if it had said so itself."""
        node, begin, end = self.cut()
        before = [sample["role"] for sample in self.samples if sample["sample"] == node and sample["at"] < begin]
        return f"Node {node}{' was the leader and' if before[-1:] == ['leader'] else ''} was partitioned from the others for {seconds(end - begin)}."

    def age(self, read):
        """For how long something newer had been shown when it began."""
        newer = bisect.bisect_right(self.indices, read["certificate"]["index"])
        return max(0, read["invoked"] - self.times[newer]) if newer < len(self.times) else 0

    def within(self, begin, end, level=None):
        """Operations that began and ended in that time, so that nothing before or after it explains them."""
        return [op for op in self.ops if begin <= op["invoked"] and op.get("returned", end) < end and level in (None, op.get("level"))]

    def bounded(self):
        """Answered reads with a bound, but for those that were to be answered anyway."""
        return answered(op for op in self.ops if op.get("level") == "bounded" and op.get("on_unmet") != "serve")

    def leaders(self, begin=0, end=1 << 60):
        """[(node, term, first and last time at which it claimed leadership)]."""
        led = {}
        for sample in self.samples:
            if sample["role"] == "leader" and begin <= sample["at"] < end:
                led.setdefault((sample["sample"], sample["term"]), []).append(sample["at"])
        return [(*who, times[0], times[-1]) for who, times in led.items()]


def answered(ops):
    return [op for op in ops if op["type"] == "ok"]


def say(*lines):
    test.say("\n".join(textwrap.fill(line, 100) for line in lines))


def say_faults(text):
    """Of all that a test says while it runs."""
    if text.startswith("      "):
        test.say(text)


def age(us):
    return "not stale" if us == 0 else duration(us)


def seconds(us):
    return f"{us / 1e6:.1f} s"


# From a plan to words.

VERDICTS = {0: "The checkers found no violations.", 1: "The checkers found violations. The report has the evidence.",
            130: "The test was interrupted. The report covers the part that ran."}


def show(name, out, plan, explain, suffix=""):
    """Runs it; `explain(Seen)` gives the Story. Returns the exit code."""
    test.say(f"{plan.seconds:g} s of reads and writes under faults:")
    plan.again, plan.name = ["demo", name], f"demo-{name}{suffix}"
    code, directory = test.run(plan, f"{out}{suffix}" if out else None, plan.nemeses, say_faults)
    story, report = explain(Seen(directory)), directory / "report.html"
    _put_into_report(story, directory)
    for lines in ([""], [story.title.upper(), *story.text], [""]):
        say(*lines)
    test.say("\n".join([*_columns([story.head, *story.rows]), ""]))
    say(*story.then, VERDICTS.get(code, "The checkers could not decide every check. See the report."),
        *coverage.lines(read_results(directory / "results.json")[0]))
    test.say(f"  {report}\n")
    if sys.stdout.isatty() and (os.environ.get("DISPLAY") or os.environ.get("WAYLAND_DISPLAY")):
        webbrowser.open(report.as_uri())
    return code


def _put_into_report(story, directory):
    results = directory / "results.json"
    found = json.loads(results.read_text(encoding="utf-8"))
    found["story"] = {"title": story.title, "text": story.text, "table": {"head": story.head, "rows": story.rows}, "then": story.then}
    results.write_text(json.dumps(found) + "\n", encoding="utf-8")
    render(directory / "history.jsonl", results, directory / "report.html")


def _columns(rows):
    """Names to the left, figures to the right."""
    widths = [max(map(len, column)) for column in zip(*rows)]
    figures = [all(cell[:1].isdigit() or cell in ("–", "not stale") for cell in column[1:]) for column in zip(*rows)]
    return ["  " + "   ".join(cell.rjust(width) if right else cell.ljust(width) for cell, width, right in zip(row, widths, figures)).rstrip()
            for row in rows]


CHOICES = "demo7"  # what chance makes of it: the disk is the leader's; the clocks are those of nodes 1 and 2, a day ahead


def one_fault(nemesis):
    return plans.Plan("register", [nemesis], read="strong,bounded:2s,session,eventual", rate=500, clients=40, seconds=SECONDS, seed=1,
                      events=[Event(*FAULT, nemesis, CHOICES)])


# The demos.

def stale_read(out):
    say(f"Three nodes, 40 clients. After {FAULT[0]:g} s the leader is partitioned for {FAULT[1] - FAULT[0]:g} s, while clients keep "
        "reading from it at four read levels. This takes about 30 s ...")

    def explain(seen):
        node, begin, end = seen.cut()
        rows, oldest, refused = [], {}, {}
        for level, promise in LEVELS.items():
            reads = [op for op in seen.within(begin, end, level) if op.get("node") == node and op.get("on_unmet") != "serve"]
            served = answered(reads)
            oldest[level], refused[level] = max(map(seen.age, served), default=None), len(reads) - len(served)
            rows.append([level, promise, number(len(served)), number(refused[level]), age(oldest[level])])
        missed = sum(op["f"] != "read" and op["certificate"]["node"] != node for op in answered(seen.within(begin, end)))
        then = [f"Meanwhile the other nodes acknowledged {plural(missed, 'write')} that node {node} did not see."]
        if oldest["strong"] is None and refused["strong"]:
            then.append("It rejected every strong read because no majority confirmed its leadership.")
        if oldest["bounded"] is not None and oldest["bounded"] <= 2_000_000 and refused["bounded"]:
            then.append("It answered bounded reads while it could certify the bound, then rejected them.")
        behind = [op["error"]["code"] == "NOT_CAUGHT_UP" for op in seen.within(begin, end, "session") if op["type"] != "ok" and op.get("node") == node]
        if behind and all(behind):
            then.append("It rejected session reads from clients that had seen newer data on other nodes.")
        if oldest["eventual"]:
            then.append(f"It answered eventual reads with data up to {duration(oldest['eventual'])} old.")
        return Story("Four read levels on a partitioned leader",
                     [f"{seen.who_was_cut()} Reads sent to it during the partition:"],
                     ["level", "guarantee", "answered", "rejected", "oldest answer"], rows, then)
    return show("stale-read", out, one_fault("isolate-leader"), explain)


PAUSES = [Event(at, at + 0.9, "pause-one", f"demo/{at}") for at in (1.5, 3.0, 4.5, 6.0, 7.5, 9.0)]
RULES = {"last-contact": "last leader contact (injected bug)", "": "anchors (Quorate)"}


def last_contact(out):
    say("Many systems estimate a follower's staleness from its last leader contact. This demo compares that rule with anchors. "
        "Nodes are paused briefly (SIGSTOP) while clients ask for data at most 50 ms old. This takes about 30 s ...")
    rows = []

    def explain(control):
        def told(seen):
            reads = seen.bounded()
            late = [op for op in reads if seen.age(op) > op["max_age_us"]]
            rows.append([RULES[control], number(len(reads)), number(len(late)), age(max(map(seen.age, reads), default=None))])
            then = _worst(seen, max(late, key=seen.age)) if late else []
            return Story(f"Staleness from {RULES[control]}",
                         [f"A node was paused briefly {plural(len(seen.faults), 'time')}. Reads that asked for data at most 50 ms old:"],
                         ["staleness from", "answered", "older than 50 ms", "oldest answer"], list(rows), then)
        return told

    def attempt(control, suffix, seed=1):
        plan = plans.Plan("register", ["pause-one"], read="bounded:50ms", rate=1200, clients=60, seconds=11, control=control, seed=seed,
                          events=PAUSES)
        code = show("last-contact", out, plan, explain(control), suffix)
        if plan.interrupted:
            raise KeyboardInterrupt
        return code

    for seed in (1, 2, 3):  # whether a read falls into the few milliseconds before a node has caught up is chance
        rows.clear()
        attempt("last-contact", f"-as-others{'' if seed == 1 else f'-{seed}'}", seed)
        if rows[0][2] != "0":
            break
    return attempt("", "")


def _worst(seen, read):
    """How a read came to be late, if its node had been stopped just before."""
    node = read["certificate"]["node"]
    said = [f"The worst is read #{read['op']}: node {node} claimed that its data was at most "
            f"{duration(read['certificate'].get('age_us'))} old, but it was {duration(seen.age(read))} old."]
    stops = [fault for fault in seen.faults if node in fault["nodes"] and fault["at"] < read["returned"]]
    since = read["returned"] - stops[-1]["until"] if stops else None  # that was written down a little after the node went on
    if since is not None and -100_000 < since < 500_000:
        when = f"{duration(since)} before" if since > 0 else "just before"
        said.append(f"The node had been paused and resumed {when}. It read old queued messages first, so its last leader contact "
                    "looked recent although its data was stale.")
    return said


def split_brain(out):
    say(f"Three nodes, 40 clients. After {FAULT[0]:g} s the leader is partitioned for {FAULT[1] - FAULT[0]:g} s. "
        "This takes about 30 s ...")

    def explain(seen):
        node, begin, end = seen.cut()
        led, done, rows, did = seen.leaders(begin, end), answered(seen.within(begin, end)), [], {}
        for who in sorted({sample["sample"] for sample in seen.samples}):
            says = ", ".join(f"term {term}, {seconds(first)} to {seconds(last)}" for leader, term, first, last in led if leader == who)
            by = [op for op in done if op["certificate"]["node"] == who]
            did[who] = sum(op["f"] != "read" for op in by), sum(op.get("level") == "strong" for op in by)
            rows.append([f"node {who}" + (", partitioned" if who == node else ""), says or "never", *map(number, did[who])])
        old, new = ([times for times in led if (times[0] == node) == cut_off] for cut_off in (True, False))
        title, then = "Leadership during a partition", []
        if old and new:
            both, after = old[-1][3] - new[0][2], new[0][2] - begin
            title = "Two leaders, one history" if both > 0 else "One leader at a time"
            then = [f"For {seconds(both)} two nodes claimed to be the leader, in different terms." if both > 0 else
                    f"Node {node} stepped down {seconds(old[-1][3] - begin)} into the partition, having lost its quorum. Node {new[0][0]} "
                    f"became the leader {seconds(after)} into the partition."]
        if did[node] == (0, 0):
            then.append(f"Node {node} acknowledged no write and answered no strong read: both need a majority. Clients therefore "
                        "could not observe conflicting histories.")
        return Story(title, [f"{seen.who_was_cut()} Activity during the partition:"],
                     ["", "claimed leadership", "writes acknowledged", "strong reads answered"], rows, then)
    return show("split-brain", out, one_fault("isolate-leader"), explain)


def phases(seen, figures):
    """A row each for before, during and after the faults."""
    begin, end = seen.faults[0]["at"], max(fault["until"] for fault in seen.faults)
    return [[name, *figures(*times)] for name, times in (("before", (0, begin)), ("during", (begin, end)), ("after", (end, 1 << 60)))]


def slow_disk(out):
    say(f"Three nodes, 40 clients. After {FAULT[0]:g} s the leader's disk becomes slow for {FAULT[1] - FAULT[0]:g} s. "
        "This takes about 30 s ...")

    def explain(seen):
        def figures(begin, end):
            took = sorted(op["returned"] - op["invoked"] for op in answered(seen.ops) if op["f"] != "read" and begin <= op["invoked"] < end)
            return [number(len(took)), *(duration(us) for us in ((statistics.median_low(took), took[-1]) if took else (None, None)))]
        led = seen.leaders()
        then = ", then ".join(f"node {who} in term {term}" for who, term, *_ in led)
        fault = seen.faults[0]
        return Story("A slow disk", [f"{fault['detail'].capitalize()}, for {seconds(fault['until'] - fault['at'])}. Writes:"],
                     ["", "acknowledged", "median", "slowest"], phases(seen, figures), [f"Leaders: {then}."])
    without_root = nemesis.REGISTRY["disk-slow"].unavailable(None)
    return show("slow-disk", out, one_fault("slow-syncs" if without_root else "disk-slow"), explain)


def clock_skew(out):
    say("Three nodes, 40 clients. The wall clocks of two nodes jump by a day, then back and forth many times a second. This takes about 30 s ...")

    def explain(seen):
        def figures(begin, end):
            reads = [op for op in seen.bounded() if begin <= op["invoked"] < end]
            late = sum(seen.age(op) > op["max_age_us"] for op in reads)
            return [number(len(reads)), age(max(map(seen.age, reads), default=None)), number(late),
                    number(len(seen.leaders(begin, end)))]
        done = "; ".join(fault["detail"] for fault in seen.faults)
        return Story("Wall clock skew", [f"Faults: {done}. Reads that asked for data at most 200 ms old:"],
                     ["", "answered", "oldest answer", "older than 200 ms", "leaders"], phases(seen, figures),
                     ["A node measures staleness with its boot clock, which cannot be set. The wall clock does not affect "
                      "staleness bounds."])
    plan = plans.Plan("register", ["clock-jump", "clock-strobe"], rate=500, clients=40, seconds=SECONDS, seed=1,
                      events=[Event(4, 8, "clock-jump", CHOICES), Event(8.5, 12, "clock-strobe", CHOICES)])
    return show("clock-skew", out, plan, explain)


DEMOS = {"stale-read": stale_read, "last-contact": last_contact, "split-brain": split_brain, "slow-disk": slow_disk,
         "clock-skew": clock_skew}


def run(name, out=None):
    if name not in DEMOS:
        raise HarnessError(unknown("demo", name, DEMOS), USAGE)
    return DEMOS[name](out)
