"""The manual's machines 10.0.0.1 to 10.0.0.3 and their operator, for a test that runs in private namespaces.

Each machine's /etc is a temporary directory. The test starts the services itself, in place of systemd.
"""

import fcntl
import os
import re
import signal
import socket
import struct
import subprocess
import sys
import textwrap
from pathlib import Path

from cluster import wait_until
from manual_shell import BIN, ENVIRONMENT, LOOPBACK_UP, ROOT, TIMEOUT_SECONDS, UNSHARE, require

INSIDE = "MANUAL_NAMESPACES"
SIOCSIFADDR = 0x8916


def enter_namespaces(*tools: str) -> None:
    """Restarts this program in private namespaces, where all of 10.0.0.0/8 is local. Raises SkipTest if it cannot."""
    if INSIDE not in os.environ:
        require(*tools)
        os.execvpe(UNSHARE[0], [*UNSHARE, sys.executable, "-u", *sys.argv], os.environ | {INSIDE: "1"})
    subprocess.run(LOOPBACK_UP, check=True)
    with socket.socket() as any_socket:
        request = struct.pack("16sHH4s16x", b"lo:1", socket.AF_INET, 0, socket.inet_aton("10.0.0.254"))
        fcntl.ioctl(any_socket, SIOCSIFADDR, request)


class Section:
    """The text of a page from one heading to the next."""

    def __init__(self, page: str, heading: str) -> None:
        text = (ROOT / "docs" / page).read_text(encoding="utf-8")
        match = re.search(rf"^#+ {re.escape(heading)}\n(.*?)(?=^##+ |\Z)", text, re.MULTILINE | re.DOTALL)
        assert match, f"{page} has no section {heading}"
        self.text = match[1]

    def blocks(self, language: str = "sh") -> list[str]:
        found = re.findall(rf"^ *```{language}\n(.*?)^ *```$", self.text, re.MULTILINE | re.DOTALL)
        assert found, f"no {language} block in:\n{self.text}"
        return [textwrap.dedent(block) for block in found]

    def inline(self, start: str) -> str:
        """Returns the first inline code that begins with `start`."""
        match = re.search(rf"`({re.escape(start)}[^`]*)`", self.text)
        assert match, f"no `{start}` in:\n{self.text}"
        return match[1]


class Operator:
    """A shell whose exported variables last from one script to the next."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.environment = ENVIRONMENT | {"PATH": f"{BIN}:{ENVIRONMENT['PATH']}", "QUORATE_DEADLINE": "30s"}

    def attempt(self, script: str, **variables: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ["bash", "-ec", script],
            cwd=self.directory,
            env=self.environment | variables,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_SECONDS,
        )

    def run(self, script: str) -> str:
        done = self.attempt(f"{script}\nenv -0 > .environment")
        assert done.returncode == 0, f"{script}\nexited with {done.returncode}:\n{done.stdout}{done.stderr}"
        pairs = (self.directory / ".environment").read_text().split("\0")[:-1]
        self.environment = dict(pair.split("=", 1) for pair in pairs)
        return done.stdout


class Machine:
    def __init__(self, operator: Operator, number: int) -> None:
        self.number, self.host = number, f"10.0.0.{number}"
        self._operator, self._root = operator, operator.directory / f"machine{number}"
        self.files = self._root / "etc/quorate"
        self.files.mkdir(parents=True)
        self.settings: dict[str, str] = {}
        self._process: subprocess.Popen[bytes] | None = None

    def adapt(self, text: str) -> str:
        """The manual shows what to do on node 1."""
        text = re.sub(r"/(etc|var)/", rf"{self._root}/\1/", text).replace("member1.", f"member{self.number}.")
        text = re.sub(r"(?m)(?<=addr = )10\.0\.0\.1\b", self.host, text)
        return re.sub(r"(?m)^id = 1$", f"id = {self.number}", text).replace("sudo install -o quorate", "install")

    def run(self, script: str) -> str:
        return self._operator.run(self.adapt(script))

    def configure(self, lines: str) -> None:
        self.settings |= dict(re.findall(r"(?m)^([\w-]+) = (.*)$", self.adapt(lines)))

    def start(self, *flags: str) -> None:
        config = self.files / "quorated.conf"
        config.write_text("".join(f"{name} = {value}\n" for name, value in self.settings.items()))
        Path(self.settings["data-dir"]).mkdir(parents=True, exist_ok=True)
        with (self._root / "log").open("ab") as log:
            command = [str(BIN / "quorated"), "--config", str(config), *flags]
            self._process = subprocess.Popen(command, env=ENVIRONMENT, stdout=log, stderr=log)

    def wait_ready(self) -> None:
        def is_ready() -> bool:
            assert self._process and self._process.poll() is None, self.log()
            probe = f"curl -kf http://{self.host}:7201/readyz || curl -kf https://{self.host}:7201/readyz"
            return self._operator.attempt(probe).returncode == 0

        wait_until(is_ready, TIMEOUT_SECONDS, self.log, 0.1)

    def restart(self) -> None:
        self.stop(signal.SIGTERM)
        self.start()
        self.wait_ready()

    def reload(self) -> None:
        assert self._process
        self._process.send_signal(signal.SIGHUP)

    def stop(self, how: signal.Signals = signal.SIGKILL) -> None:
        if self._process:
            self._process.send_signal(how)
            self._process.wait()

    def log(self) -> str:
        return (self._root / "log").read_text(errors="replace")
