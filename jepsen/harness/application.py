"""A program that runs beside quorate-workload. It reads its settings from stdin, and prints a journal until stdin ends."""

import contextlib
import json
import os
import subprocess
from typing import Any

from cluster import Cluster
from harness import outcome
from harness.plan import Plan
from harness.recording import Recording, read_lines
from processes import BIN, DIE_WITH_PARENT, spawn

Json = dict[str, Any]


class Application:
    """A context manager for the process of quorate-WORKLOAD, which writes WORKLOAD.jsonl. History must be on already."""

    def __init__(self, plan: Plan, cluster: Cluster, recording: Recording, final_seconds: float) -> None:
        """`final_seconds` is the time that the program may take after the faults."""
        self.plan, self.cluster, self.recording, self._final_seconds = plan, cluster, recording, final_seconds
        self._program = f"quorate-{plan.workload}"
        self.journal_path = recording.path.with_name(f"{plan.workload}.jsonl")
        self._log = cluster.directory / f"{plan.workload}.log"

    def __enter__(self) -> "Application":
        with open(self.journal_path, "wb") as journal, open(self._log, "wb") as log:
            self._process = spawn(
                [*DIE_WITH_PARENT, BIN / self._program],
                stdin=subprocess.PIPE,
                stdout=journal,
                stderr=log,
                env=os.environ | self.cluster.environment,
            )
        return self

    def __exit__(self, *_: object) -> None:
        with self._process:
            self._process.kill()

    def start(self) -> None:
        common = {
            "origin_us": self.recording.origin_us,
            "seed": self.plan.seed,
            "sites": list(self.cluster.network.client_routes.values()),
        }
        self._process.stdin.write(json.dumps(common | self.settings()).encode() + b"\n")
        self._process.stdin.flush()

    def conclude(self) -> list[Json]:
        """Once all faults are healed. Returns rows of results.json."""
        with contextlib.suppress(subprocess.TimeoutExpired):
            self._process.communicate(timeout=self._final_seconds)
        self._process.kill()
        failed = outcome.clients_rows(self._program, self._process.wait(), self._log.read_text(errors="replace"))
        return failed or self.check(read_lines(self.journal_path))

    def settings(self) -> Json:
        raise NotImplementedError

    def check(self, journal: list[Json]) -> list[Json]:
        raise NotImplementedError
