"""Benchmarks the HTTP API with wrk. Compares gets and puts with the native protocol, and puts with etcd's JSON API."""

import contextlib
import json
import pathlib
import re
import shutil
import statistics
import tempfile
from collections.abc import Callable

from cluster import ClusterError
from perf.peers import Etcd
from perf.state_rows import Row
from perf.systems import Quorate, run, to_base64
from perf.verdict import Verdict, number

CONNECTIONS = 64
KEYS = 5000  # wrk holds a request for each
KEY_NAMES = [f"user{i:012}" for i in range(KEYS)]  # the keys of `quorate bench`

# The requests are built before the measurement, so that Lua adds no cost to either system.
SCRIPT = """
local requests, n = {{}}, 0
function init()
  for line in io.lines([[{lines}]]) do
    local method, path, body = line:match("(%S+) (%S+) (.*)")
    requests[#requests + 1] = wrk.format(method, path, nil, body ~= "" and body or nil)
  end
end
function request() n = n % #requests + 1; return requests[n] end
"""


class Http(Row):
    name = "http"

    def measure(self, with_etcd: bool) -> None:
        if shutil.which("wrk") is None:
            return self.say("SKIPPED: wrk is not installed (Debian: wrk)")
        with contextlib.ExitStack() as stack:
            loads = self.loads_of_quorate(stack.enter_context(Quorate(self.options)))
            if "etcd" in self.options.peers and shutil.which("etcd"):  # wrk is its load generator here
                loads |= self.loads_of_etcd(stack.enter_context(Etcd(self.options)))
            for _ in range(self.options.runs):
                rates = {name: load() for name, load in loads.items()}
                self.say("per second: " + ", ".join(f"{name} {number(rate)}" for name, rate in rates.items()))
                for name, rate in rates.items():
                    self.figures.setdefault(name, []).append(rate)

    def loads_of_quorate(self, system: Quorate) -> dict[str, Callable[[], float]]:
        system.preload(keys=KEYS)
        leader = system.cluster[system.cluster.leader_id()]
        value = "x" * self.options.value_size

        def native(kind: str) -> float:
            return float(system.load(kind, CONNECTIONS, CONNECTIONS, self.options.seconds, keys=KEYS)["ops_per_sec"])

        return {
            "native_gets": lambda: native("get strong"),
            "gets": lambda: self.wrk(leader.http_port, [f"GET /v1/keys/{key} " for key in KEY_NAMES]),
            "native_puts": lambda: native("put"),
            "puts": lambda: self.wrk(leader.http_port, [f"PUT /v1/keys/{key} {value}" for key in KEY_NAMES]),
        }

    def loads_of_etcd(self, system: Etcd) -> dict[str, Callable[[], float]]:
        value = to_base64("x" * self.options.value_size)
        puts = ["POST /v3/kv/put " + json.dumps({"key": to_base64(key), "value": value}) for key in KEY_NAMES]
        return {"etcd_puts": lambda: self.wrk(system.leader_port(), puts)}

    def wrk(self, port: int, requests: list[str]) -> float:
        """Returns requests per second. Each of `requests` is "METHOD PATH BODY"."""
        with tempfile.TemporaryDirectory() as directory:
            lines, script = pathlib.Path(directory, "requests"), pathlib.Path(directory, "script.lua")
            lines.write_text("\n".join(requests) + "\n")
            script.write_text(SCRIPT.format(lines=lines))
            out = run(
                [
                    "wrk",
                    "--threads",
                    1,
                    "--connections",
                    CONNECTIONS,
                    "--duration",
                    max(1, round(self.options.seconds)),
                    "--script",
                    script,
                    f"http://127.0.0.1:{port}",
                ]
            )[0]
        rate = re.search(r"Requests/sec:\s+(\S+)", out)
        if rate is None or "Non-2xx" in out or "Socket errors" in out:
            raise ClusterError(f"not all of wrk's requests succeeded:\n{out}")
        return float(rate[1])

    def ratio(self, name: str, baseline: str) -> float | None:
        if baseline not in self.figures:
            return None
        return float(statistics.median(a / b for a, b in zip(self.figures[name], self.figures[baseline])))

    def verdicts(self) -> list[Verdict]:
        return [
            Verdict(self.name, "gets, relative to the native protocol", self.ratio("gets", "native_gets"), 0.5, 0.75),
            Verdict(self.name, "puts, relative to the native protocol", self.ratio("puts", "native_puts"), None, 0.75),
            Verdict(self.name, "puts, relative to etcd's JSON API", self.ratio("puts", "etcd_puts"), 10, 10),
        ]
