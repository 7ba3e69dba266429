"""One run of the workload: users, the clients' threads, and the restart of every node at the end."""

import json
import os
import signal
import threading
import time
import traceback
from pathlib import Path
from typing import Callable

import wire
from cluster import Cluster, ClusterError, Node, wait_until
from harness import Setting, outcome
from harness.all_features import checkers, clients, history_clients, messages, recipes, settings
from harness.all_features.caller import Abandoned, Caller, Journal, tls_context
from harness.all_features.etcd_reader import EtcdReader
from harness.all_features.http_reader import HttpReader
from harness.all_features.http_writer import HttpWriter
from harness.all_features.intruder import Intruder, USER as INTRUDER
from harness.all_features.messages import END, EXPIRING, Json, LOCKS, PREFIX
from harness.all_features.rebuilds import has_unexplained_rebuild
from harness.feature_rise import RiseObserver
from harness.plan import Plan
from harness.recording import Recording

TIMEOUT = 60  # seconds for the set-up, and again for the shutdown
START_DELAY = 0.5  # seconds; no write must cause a flush before the first crash
STEPS_SHARE = 0.03  # of --rate: scenarios per second of each client
WRITERS, READERS, WATCHERS, LOCKERS = 3, 2, 1, 2
FLUSH = (wire.SNAPSHOT, messages.header(3000), b"")


def prepare(plan: Plan, cluster: Cluster) -> list[str]:
    """Before the nodes start. Returns notes for the results."""
    cluster.certify("--clients", f"writer,locker,{INTRUDER}")
    cluster.serve_etcd()
    notes: list[str] = []
    for node in cluster:
        flags = settings.storage_flags(plan.seed, node.id)
        node.flags += [*flags, "--http-api"]
        notes.append(Setting(f"node {node.id} runs with {' '.join(flags)}"))
    return notes


class Run:
    """A context manager that creates the users on entry and ends all threads on exit. Permissions must be enforced already."""

    def __init__(self, plan: Plan, cluster: Cluster, recording: Recording) -> None:
        self._plan, self._cluster, self._recording = plan, cluster, recording
        self._certs = cluster.directory / "certs"
        self._journal = Journal(recording.now_us)
        self._features = RiseObserver(cluster)
        self._stop, self._stop_intruders = threading.Event(), threading.Event()
        self._callers: list[Caller] = []
        self._threads: list[threading.Thread] = []
        self._intruder_threads: list[threading.Thread] = []
        self._recipes: list[recipes.RecipeRun] = []
        self._crashes: list[str] = []  # of the clients themselves
        self._intruders = [Intruder(node, self._certs, self._journal) for node in cluster]
        self._writers = [clients.Writer(self._caller("writer")) for _ in range(WRITERS)]

    def __enter__(self) -> "Run":
        # The put ensures that history begins at the command that switches it on, as the model expects.
        for words in (
            "put setup done",
            f"role set features --grant read,write,watch:{PREFIX}",
            "user set writer --roles features",
            "user set locker --roles features",
        ):
            wait_until(
                lambda: self._cluster.quorate(*words.split(), env={**os.environ, **self._cluster.operator})[0] == 0,
                TIMEOUT,
                f"quorate {words} failed",
            )
        # A strong read makes each node apply the users before any client is judged by them.
        operator = self._caller("operator")
        for node, intruder in zip(self._cluster, self._intruders):
            wait_until(
                lambda: operator.read(node, wire.STRONG, {"keys": [PREFIX]}) and intruder.is_denied(),
                TIMEOUT,
                f"node {node.id} does not enforce permissions",
            )
        leader = self._cluster.leader()
        with wire.Connection(leader.address, TIMEOUT, tls=leader.tls) as connection:
            self._cluster_id = connection.cluster_id
        self._features.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._end_threads()
        self._features.stop()
        for recipe in self._recipes:
            recipe.kill()
        for caller in self._callers:
            caller.connections.close()

    def _caller(self, user: str) -> Caller:
        seed = f"{self._plan.seed}/client/{len(self._callers)}"
        self._callers.append(Caller(user, self._certs, list(self._cluster), self._journal, seed))
        return self._callers[-1]

    def start(self) -> None:
        for workload in recipes.WORKLOADS:
            self._recipes.append(recipes.RecipeRun(workload, self._plan, self._cluster, self._recording))
        pause = 1 / (self._plan.rate * STEPS_SHARE)
        steps = [writer.step for writer in self._writers]
        steps += [clients.Reader(self._caller("writer")).step for _ in range(READERS)]
        steps += [clients.Watcher(self._caller("writer"), self._cluster_id).step for _ in range(WATCHERS)]
        steps += [
            clients.Locker(self._caller("locker"), self._caller("operator"), self._features.rise).step
            for _ in range(LOCKERS)
        ]
        steps.append(HttpReader(self._caller("writer"), tls_context(self._certs, "writer")).step)
        steps.append(HttpWriter(self._caller("writer"), tls_context(self._certs, "writer")).step)
        self._threads = [self._thread(self._repeat, step, pause) for step in steps]
        self._threads.append(
            self._thread(self._repeat, clients.Administrator(self._caller("operator"), self._cluster).step, 1.5)
        )
        for step, step_pause in (
            (history_clients.Historian(self._caller("operator")).step, 0.5),
            (history_clients.RangeWriter(self._caller("writer"), self._features.rise).step, pause),
            (history_clients.Tenant(self._caller("writer")).step, pause),
            (EtcdReader(self._caller("writer"), tls_context(self._certs, "writer")).step, pause),
            (EtcdReader(self._caller("operator"), tls_context(self._certs, "operator")).snapshot, 1.0),
            (history_clients.PastReader(self._caller("writer")).step, pause),
        ):
            self._threads.append(self._thread(self._repeat, step, step_pause))
        self._intruder_threads = [self._thread(intruder.run, self._stop_intruders) for intruder in self._intruders]

    def _thread(self, work: Callable[..., None], *arguments: object) -> threading.Thread:
        def guarded() -> None:
            try:
                work(*arguments)
            except Abandoned:
                pass  # the journal has the unanswered writes
            except Exception:  # pylint: disable=broad-except
                self._crashes.append(traceback.format_exc())

        thread = threading.Thread(target=guarded, name="all-features", daemon=True)
        thread.start()
        return thread

    def _repeat(self, step: Callable[[], None], pause: float) -> None:
        self._stop.wait(START_DELAY)
        while not self._stop.wait(pause):
            step()

    def _end_threads(self) -> None:
        for event in (self._stop, self._journal.abandoned, self._stop_intruders):
            event.set()
        for thread in self._threads + self._intruder_threads:
            thread.join()

    def conclude(self) -> list[Json]:
        """Once all faults are healed. Returns rows of results.json."""
        self._stop.set()
        for recipe in self._recipes:
            recipe.finish()
        if self._join(self._threads):
            self._threads = [self._thread(self._restart_all)]
            self._join(self._threads)
        self._end_threads()
        self._journal.add(self._features.conclude())
        self._record_register_denials(self._recording.path)
        rows = checkers.check(self._journal.save(self._recording.path.with_name("features.jsonl")))
        rows += [recipe.judge() for recipe in self._recipes]
        return rows + [outcome.row("clients", "unknown", f"a client failed: {text}") for text in self._crashes[:1]]

    @staticmethod
    def _join(threads: list[threading.Thread]) -> bool:
        deadline = time.monotonic() + TIMEOUT
        for thread in threads:
            thread.join(max(0.0, deadline - time.monotonic()))
        return not any(thread.is_alive() for thread in threads)

    def _restart_all(self) -> None:
        """All at once and after a flush, so that each node has to load its own database."""
        operator = self._caller("operator")
        for node in self._cluster:
            operator.call_once(node, FLUSH)
        for node in self._cluster:
            node.signal(operator.chance.choice((signal.SIGTERM, signal.SIGKILL)))
        problems = {node.id: self._restart(node) for node in self._cluster}
        for node in self._cluster:
            self._journal.add(
                {"f": "restart", "node": node.id, "problem": problems[node.id] or self._await_data(node, operator)}
            )
        for writer in self._writers:  # their sessions have survived
            writer.send({"kind": "put", "key": clients.DATA_KEYS[0], "value": "last"})
        reader = history_clients.PastReader(self._caller("writer"))
        for _ in self._cluster:
            reader.each_once()

    @staticmethod
    def _restart(node: Node) -> str:
        try:
            wait_until(lambda: not node.running, TIMEOUT / 2, "did not stop after SIGTERM")
        except ClusterError as error:
            return str(error)
        node.start()
        return f"exited with {node.exits[-1]}" if node.exits else ""

    def _await_data(self, node: Node, caller: Caller) -> str:
        """Scans until all locks and short-lived keys are gone. Returns what is wrong, if anything."""
        while True:
            read = caller.read(node, wire.STRONG, {"first": PREFIX, "last": END})
            if has_unexplained_rebuild(node):
                return f"could not load its database and set it aside: see node{node.id}.log"
            left = [
                key
                for key, (_, _, has_ttl) in (read["items"] if read else {}).items()
                if key.startswith(LOCKS)
                or (key.startswith(EXPIRING) and (has_ttl or key in history_clients.LEASED_KEYS))
            ]
            if read and not left:
                return ""
            if self._journal.abandoned.wait(0.2):
                return f"still holds {', '.join(left)}, which should have expired" if read else "serves no strong read"

    def _record_register_denials(self, history: Path) -> None:
        with open(history, encoding="utf-8") as lines:
            denied = [json.loads(line) for line in lines if '"code":"DENIED"' in line]
        for operation in denied:
            self._journal.add(
                {
                    "f": "denied",
                    "user": "client",
                    "node": operation.get("node", 0),
                    "returned": operation["invoked"],
                    "message": f"operation #{operation['op']}",
                }
            )
