"""Supervises a throw-away cluster of real `quorated` processes: free ports, a temporary directory, nothing left behind.

    with Cluster(size=3) as cluster:
        cluster.wait_ready()
        cluster.leader().kill()

Nodes die with this process, however it ends (processes.py). With `network=` the links between them can be broken (net/).
"""

import atexit
import json
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time

import net
import preloading
import simulated
from failure_text import Exit
from poller import Poller, new_connection
from installation import RUNTIME_VARIABLES
from processes import BIN, DIE_WITH_PARENT, ROOT, spawn, start_of, undisturbed  # some of them for those who import this module

ASKED_FOR = (0, -signal.SIGKILL, -signal.SIGTERM)  # exit codes
STOPS = {signal.SIGKILL: "down", signal.SIGTERM: "stopping", signal.SIGSTOP: "paused"}  # a node's state after each signal
# Of clients: flag -> variable.
CREDENTIALS = {f"--tls-{what}": f"QUORATE_TLS_{what.upper()}" for what in ("authority", "ca", "certificate", "key", "name")} | {
    "--user": "QUORATE_USER"}  # its secret is in QUORATE_SECRET
OWNER = "harness"  # a file that names the process a cluster's directory belongs to

_lasting_claims = []  # see free_ports()
atexit.register(lambda: [claim.close() for claim in _lasting_claims])


class ClusterError(Exception):
    """The cluster did not do what a step needs; the message says which node and shows its log."""


def free_ports(count, claims=None):
    """Ports that nobody listens on, from outside the range that the kernel gives to outgoing connections: a node that is down
    for a while finds its port free again. What is added to `claims` keeps them from other harnesses until it is closed.
    Without `claims`, they are kept until this process ends."""
    first, last = map(int, pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range").read_text(encoding="ascii").split())
    ports = [port for port in range(10_000, 65_536) if not first <= port <= last] or range(10_000, 65_536)
    held, claimed = {}, []
    try:
        for port in random.Random().sample(ports, len(ports)):  # a seed that several harnesses share must not decide
            if len(held) == count:
                break
            claim = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            try:
                claim.bind(("127.0.0.1", port))
                held[port] = socket.create_server(("127.0.0.1", port))
                claimed.append(claim)
            except OSError:
                claim.close()  # somebody's
        if len(held) < count:
            raise ClusterError(f"only {len(held)} of the {count} ports needed are free on 127.0.0.1")
        (_lasting_claims if claims is None else claims).extend(claimed)
        claimed = []
        return list(held)
    finally:
        for one in (*held.values(), *claimed):
            one.close()


def process_usage(pid):
    """(CPU seconds so far, resident bytes) of a process."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rsplit(")", 1)[1].split()
    cpu = (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
    return cpu, int(fields[21]) * os.sysconf("SC_PAGE_SIZE")


def wait_until(condition, timeout, what, interval=0.02):
    """Returns the first true value of condition(); raises ClusterError naming `what` after `timeout` seconds."""
    deadline = time.monotonic() + timeout
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() >= deadline:
            raise ClusterError(f"after {timeout:g} s: {what() if callable(what) else what}")
        time.sleep(interval)


def own_directory(parent=None):
    """A new one, which names this process as its owner."""
    directory = pathlib.Path(tempfile.mkdtemp(prefix="quorate-", dir=parent))
    owner = "" if simulated.ACTIVE else f"{os.getpid()} {start_of(os.getpid())} {pid_namespace()}\n"  # differs in each run
    (directory / OWNER).write_text(owner, encoding="ascii")
    return directory


def pid_namespace():
    """A process ID says nothing about a process of another namespace, such as a container that shares the directory."""
    return os.readlink("/proc/self/ns/pid")


def remove_leftovers(parent):
    """Directories of clusters whose harness was killed before it could remove them. Processes, links, namespaces and mounts
    need no such care: the kernel ends them with the harness."""
    for owner in pathlib.Path(parent).glob(f"quorate-*/{OWNER}"):
        try:
            pid, started, namespace = owner.read_text(encoding="ascii").split()
            if namespace == pid_namespace() and start_of(int(pid)) != int(started):
                shutil.rmtree(owner.parent, ignore_errors=True)
        except (OSError, ValueError):
            continue  # somebody else's, or being removed


def tls_flags(certs, name):
    """For a program that is to show that certificate."""
    return ["--tls-authority", str(certs / "authority.crt"),
            "--tls-certificate", str(certs / f"{name}.crt"), "--tls-key", str(certs / f"{name}.key")]


def tls_environment(certs, name):
    """The same as variables."""
    flags = tls_flags(certs, name)
    return {CREDENTIALS[flag]: value for flag, value in zip(flags[::2], flags[1::2])}


class Node:
    def __init__(self, node_id, directory, ports, members, flags):
        self.id = node_id
        self.client_port, self.peer_port, self.http_port = ports
        self.etcd_port = None   # see Cluster.serve_etcd()
        self.data_dir = directory / f"node{node_id}"
        self.log_path = directory / f"node{node_id}.log"
        self.members = members
        self.lists_members = True  # False: it joins with --peer-addr in place of --cluster
        self.machine = node_id  # in a simulation
        self.flags = list(flags)
        self.environment = {}   # on top of this process's own
        self.binary = BIN / "quorated"
        self.host = "127.0.0.1"
        self.namespace = None   # processes.Namespace to run in
        self.routes = {}        # member id -> "host:port" to dial instead of its address
        self.tls = None         # ssl.SSLContext, for its HTTP port
        self.reached_at = None  # "host:port" where clients find it, if not where it listens
        self.joins = False      # with an empty directory it joins the cluster, instead of founding it
        self.disk = None        # see nemesis/disks.py
        self.hangs = None       # see nemesis/hangs.py
        self.read_faults = None  # see nemesis/_read_faults.py
        self.process = None
        self.paused = False
        self.tables_corrupted = 0  # by injected faults
        self.logged_without_disk = []  # the ranges of log_text() that were written while every disk access failed
        self.exits = []         # each unexpected Exit, recorded at the next start
        self._log_start = 0     # the offset at which the output of its latest process begins
        self.crash_kind = ""    # set by a fault that did more than SIGKILL, until the next start: see report/coverage.py
        self.before_start = None  # called with this node
        self.on_stop = None     # called with this node and a value of STOPS, after such a signal and before each start

    def plant(self, bug):
        """From its next start on it has this known bug; "" for none."""
        flags = self.flags[:self.flags.index("--control")] if "--control" in self.flags else self.flags
        self.binary = BIN / ("quorated-controls" if bug else "quorated")
        self.flags = [*flags, *(["--control", bug] if bug else [])]

    @property
    def endpoint(self):
        return self.reached_at or f"{self.host}:{self.client_port}"

    @property
    def address(self):
        host, port = self.endpoint.rsplit(":", 1)
        return (host, int(port))

    @property
    def peer_address(self):
        return f"{self.host}:{self.peer_port}"

    @property
    def http_endpoint(self):
        return f"{self.host}:{self.http_port}"

    @property
    def etcd_address(self):
        return (self.host, self.etcd_port)

    @property
    def etcd_endpoint(self):
        return f"{self.host}:{self.etcd_port}"

    @property
    def files(self):
        """Its data directory as this process sees it."""
        return self.namespace.root / self.data_dir.relative_to("/") if self.namespace else self.data_dir

    @property
    def running(self):
        return self.process is not None and self.process.poll() is None

    def command(self, *extra):
        # With --bootstrap, quorated rejects routes to nodes that are not initial members.
        routes = ",".join(f"{member}={address}" for member, address in self.routes.items()
                          if "--bootstrap" not in extra or f",{member}=" in f",{self.members}")
        return [str(self.binary), "--id", str(self.id),
                *(["--cluster", self.members] if self.lists_members else ["--peer-addr", self.peer_address]),
                "--data-dir", str(self.data_dir), "--client-addr", f"{self.host}:{self.client_port}",
                "--http-addr", f"{self.host}:{self.http_port}", *(["--peer-route", routes] if routes else []),
                *(["--advertise-client-addr", self.reached_at] if self.reached_at else []),
                *(["--etcd-addr", self.etcd_endpoint] if self.etcd_port else []),
                *(["--join", self.peers()] if self.joins else []), *self.flags, *extra]

    def peers(self):
        """Where it finds the other members."""
        addresses = dict(member.split("=") for member in self.members.split(",")) | {str(to): at for to, at in self.routes.items()}
        return ",".join(address for member, address in addresses.items() if member != str(self.id))

    def preload(self, library, first=False):
        """A shared library that every process of it gets, from its next start on; `first`: before those that it has."""
        others = self.environment.get("LD_PRELOAD")
        path = preloading.loadable(library)
        both = (path, others) if first else (others, path)
        self.environment["LD_PRELOAD"] = ":".join(filter(None, both))

    def start(self, bootstrap=False, excused=False, backup=None):
        """`excused`: however it ended before, that was to be expected. `backup`: a file to bootstrap from."""
        assert not self.running, f"node {self.id} is already running"
        if not excused:
            self.note_crash()
        if self.before_start:
            self.before_start(self)
        if self.on_stop:  # It may have exited by itself.
            self.on_stop(self, "down")
        self.crash_kind = ""
        with open(self.log_path, "ab") as log:
            self._log_start = os.fstat(log.fileno()).st_size
            # The parent's death is set last: entering a namespace forgets it.
            command = ((self.namespace.enter if self.namespace else []) + DIE_WITH_PARENT
                       + self.command(*(["--bootstrap"] if bootstrap else []), *(["--restore", str(backup)] if backup else [])))
            self.process = spawn(command, stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                                 env={"QUORATE_INSECURE": "true", **os.environ, **RUNTIME_VARIABLES, **self.environment,
                                      **simulated.node_variables(self.machine, self.environment)})
        self.paused = False

    def note_crash(self):
        """Puts on record that it has ended, if nobody had asked for that: before something is done that it may end of."""
        if self.process is not None and not self.running and self.process.returncode not in ASKED_FOR:
            self.exits.append(self.last_exit())

    @property
    def crashes(self):
        return [one.code for one in self.exits]

    def last_exit(self):
        output = self.log_path.read_bytes()[self._log_start:] if self.log_path.is_file() else b""
        return Exit.of(self.process.poll() if self.process else None, output.decode(errors="replace"))

    def signal(self, number):
        if self.running:
            self.process.send_signal(number)
            if self.on_stop and number in STOPS:
                self.on_stop(self, STOPS[number])

    def kill(self):
        """SIGKILL, and waits for the end, so that the ports and the LOCK are free afterwards."""
        self.signal(signal.SIGKILL)
        if self.process is not None:
            self.process.wait()

    def pause(self):
        self.signal(signal.SIGSTOP)
        self.paused = self.running

    def resume(self):
        self.signal(signal.SIGCONT)
        self.paused = False

    def terminate(self, timeout=15):
        """SIGTERM; returns the exit code. Raises ClusterError if the node is still there after `timeout` seconds."""
        self.signal(signal.SIGTERM)
        try:
            return self.process.wait(timeout)
        except subprocess.TimeoutExpired:
            raise ClusterError(f"node {self.id} did not stop within {timeout} s of SIGTERM\n{self.log_tail()}") from None

    def connection(self, timeout, etcd=False):
        """An http.client connection to the HTTP port or the etcd port."""
        host, port = self.host.strip("[]"), self.etcd_port if etcd else self.http_port
        return new_connection(host, port, timeout, self.tls)

    def poller(self, timeout=1, etcd=False):
        """A context manager with `http` and `status`, for repeated requests of one thread to the HTTP port or the etcd port."""
        return Poller(lambda timeout: self.connection(timeout, etcd), timeout)

    def http(self, path, timeout=2, method="GET"):
        """(status code, body text); (0, reason) if there is no answer."""
        with self.poller(timeout) as poller:
            return poller.http(path, method)

    def status(self):
        """The object of /status, or None."""
        code, body = self.http("/status", timeout=1)
        return json.loads(body) if code == 200 else None

    def says(self, field):
        """That field of /status, or None while the node does not answer: for conditions that are waited for."""
        return (self.status() or {}).get(field)

    def ready(self):
        return self.http("/readyz", timeout=1)[0] == 200

    def log_text(self):
        return self.log_path.read_text(errors="replace") if self.log_path.exists() else ""

    def wait_logged(self, pattern, after=0):
        """Waits for a match of `pattern` past the first `after` characters. The log is asynchronous, so it lags replies."""
        wait_until(lambda: re.search(pattern, self.log_text()[after:]), 30,
                   lambda: f"node {self.id} did not log {pattern!r}\n{self.log_tail()}")

    def log_tail(self, lines=15):
        return "\n".join(f"  node {self.id} | {line}" for line in self.log_text().splitlines()[-lines:])

    def usage(self):
        return process_usage(self.process.pid)


class Cluster:
    """`flags` go to every node. With keep=True the directory stays, for looking at. `network`: a net.Network or the name of
    a back-end; None: nodes reach each other directly. `spares`: further nodes that are set up like the others, but are moved
    from `nodes` to `spares` when the cluster starts, so that they can join later."""

    def __init__(self, size=3, flags=(), keep=False, directory=None, network=None, spares=0):
        self.keep = keep
        remove_leftovers(directory or tempfile.gettempdir())
        self.directory = own_directory(directory)
        if keep:
            (self.directory / OWNER).unlink()
        self._claims = []
        self.initial_size, total = size, size + spares
        ports = free_ports(3 * total, self._claims)
        self.nodes = {i + 1: self.make_node(i + 1, self.directory, ports[3 * i:3 * i + 3], "", flags) for i in range(total)}
        self.all_nodes = list(self)  # including spares and former members
        self.spares = []
        self.learners = set()  # the IDs of the nodes that a test demotes before its load begins
        self.at_stop = []  # called, last first, before the nodes are killed
        # Of clients, on top of this process's own: which may have certificates for some other cluster.
        self.environment = self.operator = dict.fromkeys(CREDENTIALS.values(), "")  # `operator`: of those who change members
        self.older = None  # the folder with the previous release's programs, for tests that mix the two
        self.turns = []  # see nemesis/_turns.py
        self.holdings = None  # of the user's program: see harness/program/holdings.py
        self.network = None
        try:
            self.network = net.make(network) if isinstance(network, str) else network
            if self.network:
                self.network.attach(self)
        except BaseException:
            self.stop()
            raise
        members = [f"{node.id}={node.host}:{node.peer_port}" for node in self]
        self.initial_members = ",".join(members[:size])  # the --cluster of the bootstrap
        for node in self:
            node.joins = node.id > size
            node.members = ",".join(members) if node.joins else self.initial_members

    def make_node(self, *what):
        """For clusters of something else."""
        return Node(*what)

    def __enter__(self):
        if threading.current_thread() is threading.main_thread() and signal.getsignal(signal.SIGTERM) == signal.SIG_DFL:
            signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
        self.spares = self.all_nodes[self.initial_size:]
        self.nodes = {node.id: node for node in self if node not in self.spares}
        try:
            with undisturbed():  # else one might run that nobody knows of, and write while its directory is removed
                for node in self.nodes.values():
                    node.start(bootstrap=True)
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, *_):
        self.stop()

    def __iter__(self):
        return iter(self.nodes.values())

    def __getitem__(self, node_id):
        return self.nodes[node_id]

    def stop(self):
        with undisturbed():
            self._stop()

    def _stop(self):
        try:
            while self.at_stop:
                self.at_stop.pop()()
        finally:
            for node in dict.fromkeys([*self, *self.all_nodes]):
                node.kill()
            if self.network:
                self.network.stop()
            while self._claims:
                self._claims.pop().close()
        if self.keep:
            print(f"kept: {self.directory}", file=sys.stderr)
        else:
            shutil.rmtree(self.directory, ignore_errors=True)

    def route_to_spares(self):
        """Restarts the bootstrapped nodes without --bootstrap, so that their links to the spares can be broken too."""
        for node in self:
            node.kill()
            node.start()
        self.wait_ready()

    def exchange(self, old, new):
        """Makes `new` one of `nodes` instead of `old`. The dict is replaced because other threads may be iterating over it."""
        self.spares.remove(new)
        self.nodes = {node.id: node for node in (*self, new) if node is not old}

    def running(self):
        return [node for node in self if node.running]

    def check_alive(self):
        """No node may end unless it was told to."""
        for node in self:
            if node.process is not None and node.process.poll() not in (None, -signal.SIGKILL, 0):
                raise ClusterError(f"node {node.id} exited with code {node.process.poll()}\n{node.log_tail()}")

    def check_preloads(self):
        """Call it once the nodes are ready."""
        for node in self.running():
            if (missing := preloading.missing(node.process.pid, node.environment.get("LD_PRELOAD", ""))) and node.running:
                raise ClusterError(f"node {node.id} has not loaded {missing[0]}, so its faults would have no effect. "
                                   f"The start of {node.log_path.name} may give the reason")

    def leader_id(self):
        """The leader that a majority names in the highest term seen, or None."""
        states = [state for state in (node.status() for node in self.running() if not node.paused) if state]
        if not states:
            return None
        term = max(state["term"] for state in states)
        named = [state["leader"] for state in states if state["term"] == term and state["leader"]]
        return named[0] if len(named) > (len(self.nodes) - len(self.learners)) // 2 and named[0] in self.nodes else None

    def leader(self, timeout=15):
        """The leading node, once a majority agrees on one."""
        return self.nodes[wait_until(self.leader_id, timeout, lambda: "no leader\n" + self.logs())]

    def wait_another_leader(self, than, timeout=15):
        """The node that leads instead of `than` (a node), once a majority agrees on it."""
        def another():
            leader = self.leader_id()
            return leader if leader and leader != than.id else None
        return self.nodes[wait_until(another, timeout, lambda: f"no leader other than node {than.id}\n" + self.logs())]

    def wait_ready(self, timeout=30):
        for node in self:
            def state(node=node):
                self.check_alive()
                return node.ready()
            wait_until(state, timeout, lambda node=node: f"node {node.id} is not ready: {node.http('/readyz')}\n" + self.logs())

    def certify(self, *arguments):
        """Makes certificates for TLS, with the authority of this cluster; returns the directory that has them."""
        certs = self.directory / "certs"
        subprocess.run([BIN / "quorate", "certs", "create", certs, "--cluster", "test", *map(str, arguments)],
                       check=True, stdout=subprocess.DEVNULL, timeout=30)
        return certs

    def secure(self, *arguments):
        """TLS on all ports, from the next start of each node on; for clients at once."""
        certs = self.certify("--hosts", ",".join(f"{node.id}={node.host}" for node in self), *arguments)
        self.certify("--clients", "operator")
        self.environment = self.environment | tls_environment(certs, "client")
        self.operator = self.environment | tls_environment(certs, "operator")
        if self.network:
            self.network.hide_frames()
        for node in self:
            node.flags = [*node.flags, *tls_flags(certs, f"member{node.id}")]
            node.tls = ssl.create_default_context(cafile=certs / "authority.crt")
            node.tls.load_cert_chain(certs / "operator.crt", certs / "operator.key")
        return certs

    def restrict(self):
        """From now on clients may read, write and watch, and only the operator do all else. Needs secure()."""
        for words in ("role set clients --grant-all-keys read,write,watch", "user set client --roles clients",
                      "role set operators --administers", "user set operator --roles operators", "access on"):
            self.administer(*words.split())

    def serve_etcd(self):
        """Opens the etcd port of each node, from its next start on."""
        for node, port in zip(self.all_nodes, free_ports(len(self.all_nodes), self._claims)):
            node.etcd_port = port

    def enable_history(self, prefix, retention="1h"):
        self.administer("history", "on", "--prefix", prefix, "--retention", retention, "--yes")

    def administer(self, *words):
        """Repeats a command as the operator until it succeeds. A new cluster rejects some until it knows its members' releases."""
        errors = []

        def succeeds():
            code, _, error = self.quorate(*words, env={**os.environ, **self.operator})
            errors.append(error.decode(errors="replace"))
            return code == 0
        wait_until(succeeds, 20, lambda: f"quorate {' '.join(words)} failed: {errors[-1]}\n" + self.logs())

    def logs(self):
        return "\n".join(node.log_tail() for node in self)

    def endpoints(self, *ids):
        return ",".join(self.nodes[i].endpoint for i in (ids or self.nodes))

    def quorate(self, *arguments, stdin=b"", timeout=30, ids=(), env=None, stdout=subprocess.PIPE):
        """Runs the command line against this cluster; (exit code, stdout, stderr) with the outputs as bytes."""
        done = subprocess.run([str(BIN / "quorate"), "--endpoints", self.endpoints(*ids), *map(str, arguments)],
                              input=stdin, stdout=stdout, stderr=subprocess.PIPE, timeout=timeout,
                              env=env or {**os.environ, **self.environment}, check=False)
        return done.returncode, done.stdout, done.stderr
