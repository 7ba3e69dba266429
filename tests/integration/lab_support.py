"""Starts a lab, sends it commands, and operates its page in a browser."""

import contextlib
import functools
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.error
import urllib.request

import browser
from processes import ROOT

PATIENCE = 60  # seconds; machines are busy
ALL = {"strong", "bounded", "session", "eventual"}
TITLE = "document.getElementById('title').textContent"


class Lab:
    """A lab process, and the requests that its page would send."""

    def __init__(self, *options):
        self.directory = tempfile.TemporaryDirectory(prefix="quorate-lab-")
        self.process = subprocess.Popen(
            [sys.executable, ROOT / "jepsen" / "run", "lab", "--no-browser", "--port", "0", *options],
            stdout=subprocess.PIPE,
            text=True,
            env={**os.environ, "TMPDIR": self.directory.name},
        )
        self.address = self.process.stdout.readline().split()[0]
        with urllib.request.urlopen(self.address, timeout=PATIENCE) as page:
            self.token = re.search(r'name="token" content="([^"]+)"', page.read().decode())[1]

    def post(self, command, body, **headers):
        """(status, answer)."""
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        request = urllib.request.Request(self.address + command, data, {"X-Token": self.token, **headers})
        try:
            with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
                return answer.status, json.load(answer)
        except urllib.error.HTTPError as refused:
            with refused:
                return refused.code, json.load(refused)

    def order(self, command, **fields):
        """The number of the frame that shows it."""
        status, answer = self.post(command, fields)
        assert status == 200, answer
        return answer["id"]

    def events(self, since, wanted="frame"):
        """From that number on: first those that have been, then as they come."""
        seen = {"Last-Event-ID": str(max(0, since - 1))}
        request = urllib.request.Request(f"{self.address}events?token={self.token}", headers=seen)
        with urllib.request.urlopen(request, timeout=PATIENCE) as events:
            kind = None
            for line in events:
                name, _, value = line.decode().strip().partition(": ")
                if name == "event":
                    kind = value
                elif name == "data" and kind == wanted:
                    yield json.loads(value)

    def now(self):
        """The number of a new frame."""
        return self.order("read", node=1, key="note", level="eventual")

    def wait(self, condition, since=None, wanted="frame"):
        """The first such event from that number on, or from now on, for which it holds."""
        since = since or self.now()
        deadline = time.monotonic() + PATIENCE
        for event in self.events(since, wanted):
            if condition(event):
                return event
            assert time.monotonic() < deadline, f"never true; the last {wanted}: {event}"
        raise AssertionError("the lab has ended")

    def left(self):
        """Processes and directories of its own."""
        commands = subprocess.run(["ps", "-eo", "args"], capture_output=True, text=True, check=True).stdout.splitlines()
        return [command for command in commands if self.directory.name in command] + os.listdir(self.directory.name)

    def end(self, number=signal.SIGTERM):
        """Its exit code."""
        self.process.send_signal(number)
        code = self.process.wait(PATIENCE)
        self.process.stdout.close()
        return code


@functools.cache
def window():
    """One for all tests: a browser takes seconds to start."""
    page = browser.Browser(1280, 900)
    unittest.addModuleCleanup(page.__exit__)
    return page


@contextlib.contextmanager
def visit(lab):
    page = window()
    page.size(1280, 900)
    page.requests.clear()
    page.complaints.clear()
    try:
        page.open(lab.address)
        yield page
    finally:
        page.call("Page.navigate", url="about:blank")


def answers(frame, node):
    """The levels that it answers."""
    return {read["level"] for read in frame["nodes"][node - 1]["reads"] if read["type"] == "ok"}


def press(page, name):
    """Clicks the first button below the headline or in the list of scenes whose text starts with `name`, once it exists."""
    buttons = "[...document.querySelectorAll('#acts button, #scenes button')]"
    button = f"{buttons}.find((one) => one.textContent.startsWith('{name}'))"
    page.wait(button)
    page.click(*page.run(f"(({{ left, top }}) => [left + 9, top + 9])({button}.getBoundingClientRect())"))


def box(page, selector):
    """Left, top, width, height."""
    return page.run(
        f"(({{ x, y, width, height }}) => [x, y, width, height])"
        f"(document.querySelector('{selector}').getBoundingClientRect())"
    )


def click(page, selector):
    page.run(f"document.querySelector('{selector}').scrollIntoView({{ block: 'nearest' }})")
    left, top, width, height = box(page, selector)
    page.click(left + width / 2, top + height / 2)


def mark(page):
    """The middle of the first thing on the axis that is red: the mark of a broken promise."""
    return page.run(
        """(() => {
      const axis = document.getElementById('axis'), pen = axis.getContext('2d'), { left, top } = axis.getBoundingClientRect();
      const { data, width } = pen.getImageData(0, 0, axis.width, axis.height), red = [];
      for (let i = 0; i < data.length; i += 4) if (data[i] > 180 && data[i + 1] < 60 && data[i + 2] < 30) red.push(i / 4);
      const first = Math.min(...red.map((i) => i % width)), one = red.filter((i) => i % width < first + 14);
      const middle = (of) => one.map(of).reduce((sum, value) => sum + value, 0) / one.length;
      return [left + middle((i) => i % width), top + middle((i) => Math.floor(i / width))];
    })()"""
    )


def card(page, level):
    """The result that the panel shows for a read level."""
    return page.run(f"document.querySelector('li[data-level={level}] output').textContent")


def healthy(frame):
    return frame["through"] and all(answers(frame, node["node"]) == ALL for node in frame["nodes"])
