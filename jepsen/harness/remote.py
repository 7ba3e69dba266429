"""Tests a running cluster that may have other users. Samples its nodes and deletes the test's keys, but injects no faults."""

import json
import os
import shlex
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import Any, Iterator

from harness import HarnessError, remote_prefix
from harness.plan import Plan
from processes import BIN, undisturbed

Json = dict[str, Any]
TIMEOUT = 20  # seconds for each step before and after the test, which outlasts several elections
RETRY_PAUSE = 1  # seconds between attempts to delete the keys


class RemoteCluster:
    """Stands in for a Cluster, without nodes or links to control. Clients inherit this process's connection settings."""

    network = None

    def __init__(self, plan: Plan) -> None:
        self._plan = plan
        self._addresses: dict[int, str] = {}  # at which members have answered. They replace endpoints that fail
        self.environment = _password_variables()
        self._directory = tempfile.TemporaryDirectory(prefix="quorate-remote-")
        self.directory = Path(self._directory.name)
        self.nodes: dict[int, Any] = {}
        self.members: list[int] = []
        self.prefix = ""  # of all the test's keys. Empty until it is chosen

    def __iter__(self) -> Iterator[Any]:
        return iter(self.nodes.values())

    def __enter__(self) -> "RemoteCluster":
        return self

    def __exit__(self, *_: object) -> None:
        """Neither Ctrl-C nor an unreachable cluster may cost the verdict."""
        with undisturbed() as interrupts:
            if self.prefix and (error := self._delete_keys()):
                command = shlex.join(["quorate", "--endpoints", self.endpoints(), *self._deletion()])
                print(
                    f"the test's keys could not be deleted ({error}). Delete them later with: {command}",
                    file=sys.stderr,
                )
            self.stop()
            self._plan.interrupted |= bool(interrupts)
            interrupts.clear()

    def stop(self) -> None:
        self._directory.cleanup()

    def endpoints(self) -> str:
        return ",".join(dict.fromkeys([*self._plan.endpoints.split(","), *self._addresses.values()]))

    def wait_ready(self, _timeout: float) -> None:
        """Chooses the prefix, checks that it can be written, and finds the members."""
        access = self._run("whoami")[0]  # an error if the cluster predates access control
        prefix = remote_prefix.choose(access, self._plan.kind.permissions, self._plan.prefix, self._history_prefix())
        self._require("del", f"--prefix={prefix}")
        self.prefix = prefix
        self.status(TIMEOUT)

    def workload_options(self) -> list[str]:
        """For quorate-workload. Reads are pinned only to the members that have answered."""
        routes = os.environ.get("QUORATE_ROUTE")
        return [
            f"--prefix={self.prefix}",
            "--node-ids",
            json.dumps(sorted(self._addresses)),
            *(["--region", routes] if routes else []),
        ]

    def status(self, seconds: float) -> dict[int, Json | None]:
        """The status of each member, or None if it did not answer in time."""
        listed = {state["id"]: state for state in self._run("status", seconds=seconds) if state.get("id")}
        answered = {member: state for member, state in listed.items() if state.get("reachable")}
        self._addresses |= {member: state["address"] for member, state in answered.items()}
        if answered:
            self.members = sorted(listed)
        return {member: answered.get(member) for member in self.members}

    def _history_prefix(self) -> str:
        """Empty if the workload needs no history."""
        if not self._plan.kind.history_prefix:
            return ""
        history = self._require("history", "status")
        if not history["enabled"]:
            wanted = shlex.quote(self._plan.prefix or self._plan.kind.history_prefix)
            raise HarnessError(f"this workload needs history: run `quorate history on --prefix {wanted}`")
        return str(history.get("prefix", ""))

    def _deletion(self) -> list[str]:
        return ["del", "--step=1000", f"--prefix={self.prefix}"]

    def _delete_keys(self) -> str:
        """Returns the last error, or "". The command itself does not repeat a batch whose outcome is unknown."""
        deadline = time.monotonic() + TIMEOUT
        while error := self._run(*self._deletion())[0].get("error"):
            if error.get("class") == "final" or time.monotonic() > deadline:
                return str(error["message"])
            time.sleep(RETRY_PAUSE)
        return ""

    def _require(self, *words: str) -> Json:
        reply = self._run(*words)[0]
        if reply.get("error"):
            raise HarnessError(f"{self.endpoints()}: {reply['error']['message']}")
        return reply

    def _run(self, *words: str, seconds: float = TIMEOUT) -> list[Json]:
        """Returns the lines that `quorate` printed, and at least one. Its own session shields it from Ctrl-C."""
        variables = {name: value for name, value in os.environ.items() if name != "QUORATE_NODE"}
        done = subprocess.run(
            [BIN / "quorate", "--endpoints", self.endpoints(), "--deadline", f"{seconds:g}s", "--json", *words],
            capture_output=True,
            check=False,
            start_new_session=True,
            env=variables,
        )
        return list(map(json.loads, done.stdout.splitlines())) or [
            {"error": {"message": os.fsdecode(done.stderr).strip()}}
        ]


def _password_variables() -> dict[str, str]:
    """Unlike `quorate`, quorate-workload reads no password file."""
    path = os.environ.get("QUORATE_SECRET_FILE")
    return {"QUORATE_SECRET": Path(path).read_text("utf-8").rstrip("\r\n")} if path else {}


class RemoteSampler:
    """A context manager whose thread records the members' status for the report."""

    INTERVAL = 0.5  # seconds. Each sample opens a connection to every member
    PATIENCE = 2  # seconds until a member counts as unreachable, which allows for TLS over a distant link
    FIELDS = ("role", "term", "leader", "commit", "applied")

    def __init__(self, cluster: RemoteCluster, recording: Any) -> None:
        self.cluster, self.recording = cluster, recording
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._watch, name="sampler", daemon=True)

    def __enter__(self) -> None:
        self._thread.start()

    def __exit__(self, *_: object) -> None:
        self._stopping.set()
        self._thread.join()

    def _watch(self) -> None:
        self._sample()
        while not self._stopping.wait(self.INTERVAL):
            self._sample()
        self._sample()

    def _sample(self) -> None:
        at = self.recording.now_us()
        for member, state in self.cluster.status(self.PATIENCE).items():
            fields = {name: state[name] for name in self.FIELDS if name in state} if state else {"role": "unreachable"}
            self.recording.emit({"sample": member, "at": at, **fields})
