"""Runs other databases under test. Each is a folder with a script that starts a node, and a client program that speaks JSON
lines (jepsen/databases/README.md)."""

import contextlib
import json
import os
import select
import shutil
import subprocess
import threading
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Sequence

from cluster import Cluster, Node
from harness import HarnessError, USAGE
from names import unknown
from processes import DIE_WITH_PARENT, ROOT, spawn

KNOWN = ROOT / "jepsen" / "databases"
CLIENTS = 8  # each runs its own client program
STARTUP_SECONDS = 30  # for all of them at once, which may be interpreters on a busy machine
FAULTS = (
    "kill-one",
    "kill-leader",
    "kill-minority",
    "kill-all",
    "kill-returning",
    "pause-one",
    "pause-leader",
    "pause-minority",
)


@dataclass(frozen=True)
class Database:
    """The contents of a database.json."""

    folder: Path
    needs: tuple[str, ...]  # required programs
    reads: tuple[str, ...]  # the client's kinds of reads, all checked for linearizability
    networks: tuple[str, ...]  # the network backends that its nodes can use
    one_port: bool  # peers and clients use the same port

    @property
    def name(self) -> str:
        """The value of --database."""
        return self.folder.name if self.folder.parent == KNOWN else str(self.folder)

    def unsupported_nemeses(self, names: list[str], network: str) -> dict[str, str]:
        """Returns {nemesis: the reason why it cannot be used with this database}."""
        from nemesis import REGISTRY  # pylint: disable=import-outside-toplevel

        reasons = {}
        for name in names:
            if REGISTRY[name].of == "network" and not REGISTRY[name].needs_quorate:
                if network not in self.networks:
                    reasons[
                        name
                    ] = f"links of {self.folder.name} can only be cut with --network {' or '.join(self.networks)}"
            elif name not in FAULTS:
                reasons[name] = "it needs Quorate nodes"
        return reasons


def known() -> dict[str, list[str]]:
    """Returns {name: kinds of reads} for the databases in jepsen/databases."""
    files = sorted(KNOWN.glob("*/database.json"))
    return {path.parent.name: json.loads(path.read_text(encoding="utf-8"))["reads"] for path in files}


def load(text: str) -> Database:
    """`text` is the path of a folder, or the name of one in jepsen/databases. Raises HarnessError."""
    folder = Path(text) if "/" in text else KNOWN / text
    if not (folder / "database.json").is_file():
        raise HarnessError(
            f"{folder}/database.json does not exist" if "/" in text else unknown("database", text, known()), USAGE
        )
    try:
        config = json.loads((folder / "database.json").read_text(encoding="utf-8"))
        found = Database(
            folder.resolve(),
            tuple(config["needs"]),
            tuple(config["reads"]),
            tuple(config["networks"]),
            bool(config["one_port"]),
        )
    except (ValueError, KeyError, TypeError) as error:
        raise HarnessError(f"{folder}/database.json: {error!r} (see jepsen/databases/README.md)", USAGE) from None
    if missing := [program for program in found.needs if not shutil.which(program)]:
        raise HarnessError(f"{', '.join(missing)} is not installed (not in PATH)")
    return found


class Client:
    """Runs a database's client program, one operation at a time. Thread-safe. The program starts on demand, and restarts after
    it exits or times out. `enter` is a command prefix that runs it in a node's network namespace."""

    def __init__(
        self, database: Database, nodes: str, timeout: float, enter: Sequence[str] = (), quiet: bool = False
    ) -> None:
        self.database, self.nodes, self.timeout, self.enter = database, nodes, timeout, enter
        self.stderr = subprocess.DEVNULL if quiet else None
        self._process: subprocess.Popen[bytes] | None = None
        self._lock = threading.Lock()

    def start(self) -> None:
        """Waits until the program answers, so that its startup does not count against the first operation."""
        self.call({"f": "status", "node": 1}, STARTUP_SECONDS)

    def call(self, operation: dict[str, Any], grace: float = 1) -> dict[str, Any]:
        """Returns the outcome, whose type is "info" if it is unknown."""
        with self._lock:
            try:
                process = self._ensure_started()
                assert process.stdin and process.stdout
                process.stdin.write(json.dumps(operation).encode() + b"\n")
                process.stdin.flush()
                outcome = json.loads(self._read_line(process.stdout.fileno(), grace))
                if outcome["type"] in ("ok", "fail", "info"):
                    return dict(outcome)
                raise ValueError(f"invalid outcome type: {outcome['type']}")
            except (OSError, ValueError, KeyError, TypeError) as error:
                self._stop()
                return {"type": "info", "error": str(error) or type(error).__name__}

    def close(self) -> None:
        with self._lock:
            self._stop()

    def _ensure_started(self) -> "subprocess.Popen[bytes]":
        if self._process is None:
            environment = {**os.environ, "NODES": self.nodes, "TIMEOUT": str(self.timeout)}
            self._process = spawn(
                [*self.enter, *DIE_WITH_PARENT, str(self.database.folder / "client")],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=self.stderr,
                env=environment,
            )
        return self._process

    def _read_line(self, out: int, grace: float) -> bytes:
        """Waits over twice the program's own timeout, because the program can classify the outcome better."""
        line, deadline = b"", time.monotonic() + 2 * self.timeout + grace
        while not line.endswith(b"\n"):
            if not select.select([out], [], [], max(0.0, deadline - time.monotonic()))[0]:
                raise TimeoutError("the client program does not answer")
            chunk = os.read(out, 1 << 16)
            if not chunk:
                raise ConnectionError("the client program exited")
            line += chunk
        return line

    def _stop(self) -> None:
        if self._process:
            self._process.kill()
            self._process.wait()
            for pipe in (self._process.stdin, self._process.stdout):
                if pipe:
                    try:
                        pipe.close()
                    except OSError:
                        pass  # the process is gone, so unflushed input is irrelevant
            self._process = None


class DatabaseNode(Node):  # type: ignore[misc]  # cluster.py has no types
    """A node that the database's `server` script runs."""

    def __init__(self, database: Database, *rest: Any) -> None:
        super().__init__(*rest)
        self.database = database
        if database.one_port:
            self.peer_port = self.client_port
        self._status_client: Client | None = None

    def command(self, *_: str) -> list[str]:
        return [str(self.database.folder / "server")]

    def start(self, bootstrap: bool = False, excused: bool = False, backup: Path | None = None) -> None:
        self.data_dir.mkdir(exist_ok=True)
        addresses = dict(member.split("=") for member in self.members.split(","))
        reached = addresses | {str(node): address for node, address in self.routes.items()}
        self.environment |= {
            "NODE": str(self.id),
            "HOST": self.host,
            "PORT": str(self.client_port),
            "PEER_PORT": str(self.peer_port),
            "DATA": str(self.data_dir),
            "MEMBERS": self.members,
            "PEERS": ",".join(f"{node}={address}" for node, address in reached.items()),
        }
        super().start(bootstrap, excused, backup)

    def status(self) -> dict[str, Any] | None:
        """The status that the client program reports, such as {"role": "leader", "term": 3}, or None."""
        if self._status_client is None:
            self._status_client = Client(
                self.database,
                f"{self.id}={self.endpoint}",
                1,
                self.namespace.enter if self.namespace else (),
                quiet=True,
            )
        outcome = self._status_client.call({"f": "status", "node": self.id})
        result = outcome.get("result")
        return result if outcome["type"] == "ok" and isinstance(result, dict) else None

    def poller(self, timeout: float = 1, etcd: bool = False) -> Any:
        return contextlib.nullcontext(self)

    def ready(self) -> bool:
        return self.status() is not None

    def http(self, path: str, timeout: float = 2, method: str = "GET") -> tuple[int, str]:
        return 0, "this database has no HTTP status pages"

    def kill(self) -> None:
        super().kill()
        if self._status_client:
            self._status_client.close()


class DatabaseCluster(Cluster):  # type: ignore[misc]
    """A cluster of DatabaseNodes."""

    def __init__(self, database: Database, size: int, keep: bool, network: Any) -> None:
        self.database = database
        super().__init__(size, (), keep, network=network)

    def make_node(self, *what: Any) -> DatabaseNode:
        return DatabaseNode(self.database, *what)

    def leader_id(self) -> int | None:
        """The node that claims leadership in the highest term."""
        states = {node.id: node.status() for node in self.running() if not node.paused}
        leading = [
            (state.get("term", 0), node) for node, state in states.items() if state and state.get("role") == "leader"
        ]
        return max(leading)[1] if leading else None
