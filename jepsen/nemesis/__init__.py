"""What breaks a cluster while clients use it.

    names = nemesis.parse("isolate-leader,kill")
    events = nemesis.schedule(names, seed=42, seconds=60)
    cluster = Cluster(3, network="proxy")
    nemesis.prepare(cluster, names)                      # before the nodes start
    with cluster, nemesis.Runner(cluster, events, emit=history.write, now_us=clock):
        ...                                              # the clients' work; the exit heals everything

A nemesis is a class in a file of this folder; being there registers it. So does naming another file in parse(). README.md says how to write the next one.
"""

import importlib
import pathlib
from dataclasses import dataclass, field

from names import unknown


class NemesisError(Exception):
    """An unknown name, or a nemesis that cannot do its work here; the message says why."""


class Divergence(NemesisError):
    """A nemesis has seen members that disagree or never converge, which makes the test invalid."""


class Intrusion(NemesisError):
    """A member has accepted a node of another cluster or an older copy of a member, which makes the test invalid."""


@dataclass
class Fault:
    """What start() did, for the history. The nemesis may add nodes and details until the fault has ended."""

    nodes: list = field(default_factory=list)
    detail: str = ""
    missed: bool = False  # its moment has not come, so it has injected nothing
    fields: dict = field(default_factory=dict)  # further fields of its line in the history


class Nemesis:
    """One occurrence of a fault. `of` says what it takes hold of: two faults of the same kind never overlap."""

    name = ""
    help = ""
    of = "node"        # network | node | members | clock | logs | ports | copies
    needs: tuple = ()  # conditions that the network must be able to make
    hold = (1.0, 4.0)  # seconds that it lasts, at the usual pace
    always = False     # lasts for the whole test
    recurs = False     # waits with a `missed` fault until it can strike, and starts again after its last step
    exclusive = False  # overlaps with no fault of the network or of nodes
    repeats = False    # varies its faults by itself, so it needs no breaks unless other nemeses wait for their turn
    sets_sizes = False  # chooses the nodes' storage sizes
    ends_test = False  # the test ends after its last step
    needs_majority = False  # end() waits for commands that only a working cluster completes
    outlasts_healing = False  # a network fault that network.heal() does not end
    needs_copies = False    # only other voters can repair its damage
    needs_spares = False    # the cluster needs one spare node per member
    needs_quorate = False   # a network fault that cannot be used with another database
    needs_program = False   # it hits the user's own program
    needs_client_links = False  # the clients' connections must cross the network too
    hits_sites = False      # it can hit the clients of one site, so a test places them at several
    only_stops_nodes = False  # a node fault that may overlap with membership changes
    distorts_durations = False  # it changes the clock by which nodes measure TTLs
    rejections: tuple = ()  # the error codes, among FROZEN and DISK_FULL, that it explains until `recovery` after its end
    recovery = 5.0     # seconds after which strong reads must be served again

    def __init__(self):
        self.cluster = self.network = self.random = None
        self.seconds = 0.0  # how long it will last
        self.passed = []    # the phases that it has checked, as text for the results

    @classmethod
    def lanes(cls):
        """Two faults must not overlap if they share one of these."""
        if cls.always:
            return {cls.name}
        if cls.exclusive:
            return {"network", "node", "members"}
        return {"node", "members"} if cls.of == "node" and not cls.only_stops_nodes else {cls.of}

    @classmethod
    def unavailable(cls, cluster):
        """Why it cannot do its work on this cluster, or None. Before the nodes start."""
        if cls.of != "network":
            return None
        if cluster.network is None:
            return "it needs a cluster with network="
        if len(cluster.nodes) < 3:
            return f"cannot partition a cluster of {len(cluster.nodes)}: use 3 nodes or more"
        missing = set(cls.needs) - set(cluster.network.kinds)
        hidden = " when nodes use TLS" if missing & set(type(cluster.network).kinds) else ""
        return f"the {cluster.network.backend} network has no {', '.join(sorted(missing))} links{hidden}" if missing else None

    @classmethod
    def prepare(cls, cluster):
        """Flags, environment or disks that it needs. Once, before the nodes start."""

    def begin(self):
        """Does it; returns the Fault. self.cluster, .network, .random and .seconds are set."""
        raise NotImplementedError

    def step(self):
        """For faults that move: does the next thing, returns after how many seconds to be called again (None: never)."""
        return None

    def end(self):
        """Undoes it, also when begin() or step() failed half-way."""

    def was_active(self):
        """Called after end(). Returns whether the fault's mechanism reached a node. Otherwise the fault counts as not run."""
        if self.of != "network" or not self.network or self.network.backend != "proxy":
            return True
        nodes = self.network.nodes  # They may bypass the proxy, for example with a wrong adapter of another database.
        return any(self.network.carried_bytes(a, b) for a in nodes for b in nodes if a != b)

    # The registry and the runner use these two.

    def start(self, cluster, network, random, seconds=0.0):
        self.cluster, self.network, self.random, self.seconds = cluster, network, random, seconds
        return self.begin()

    def stop(self):
        if self.cluster is not None:
            self.end()

    # For subclasses.

    def leader(self):
        """The leader; where none is known within a moment, any node that runs."""
        from cluster import ClusterError  # pylint: disable=import-outside-toplevel
        try:
            return self.cluster.leader(timeout=2)
        except ClusterError:
            return self.random.choice(self.cluster.running() or list(self.cluster))

    def some(self, count):
        """That many nodes, of the seed's choosing."""
        return self.random.sample(list(self.cluster), count)

    @property
    def minority(self):
        return max(1, (len(self.cluster.nodes) - len(self.cluster.learners) - 1) // 2)


def _load():
    """name -> class, of every nemesis in this folder."""
    found = {}
    for path in sorted(pathlib.Path(__file__).parent.glob("[!_]*.py")):
        module = importlib.import_module(f"{__name__}.{path.stem}")
        for thing in vars(module).values():
            if isinstance(thing, type) and issubclass(thing, Nemesis) and thing.name:
                assert found.setdefault(thing.name, thing) is thing, f"two nemeses are called {thing.name}"
    return found


GROUPS = {
    "partitions": ("isolate-leader", "isolate-gradually", "halves", "majorities-ring", "bridge", "star", "one-way", "swizzle"),
    "links": ("flaky", "slow", "lossy", "resets", "blackhole-leader"),
    "transfers": ("narrow", "mtu", "silence"),
    "infrastructure": ("dns-outage", "block-client-ports"),
    "mistakes": ("copy-one", "copy-all", "foreign-node", "renumber"),
    "kill": ("kill-one", "kill-leader", "kill-minority", "kill-all", "torn-write"),
    "pause": ("pause-one", "pause-leader", "pause-minority"),
    "followers": ("pause-follower", "hang-follower", "lag-follower"),
    "disk": ("disk-full", "disk-stuck", "disk-slow", "disk-eio", "power-loss", "outage", "slow-syncs"),
    "failed-reads": ("read-glitch", "bad-sector"),
    "clock": ("clock-jump", "clock-strobe", "clock-rate", "boot-jump", "boot-strobe", "boot-rate"),
    "mix": ("isolate-leader", "halves", "bridge", "one-way", "flaky", "lossy", "swizzle", "kill-one", "kill-leader", "kill-all",
            "pause-leader", "rolling-restart", "small-logs"),
    "stories": ("swap-quorum", "crash-points", "crash-at-switch", "bit-flips", "lost-replies", "leader-in-minority", "chase-leader",
                "duel", "figure-eight", "orphan-change", "stale-leader", "bad-blocks", "old-copy", "lost-snapshot"),
}


def parse(text):
    """Names from "isolate-leader,kill": each a nemesis, a group or a Python file; "none" is none. Raises NemesisError for unknown ones."""
    names, words = [], [word for word in map(str.strip, text.split(",")) if word not in ("", "none")]
    groups = GROUPS | {word: _files.selected(word, words) for word in words if _files.is_file(word)}
    for word in words:
        if word not in REGISTRY and word not in groups:
            raise NemesisError(unknown("nemesis", word, [*GROUPS, *REGISTRY]))
        names += [name for name in groups.get(word, (word,)) if name not in names]
    return names


def unavailable(cluster, names):
    """{name: why} of those that cannot do their work on this cluster."""
    reasons = {name: REGISTRY[name].unavailable(cluster) for name in names}
    return {name: why for name, why in reasons.items() if why}


def prepare(cluster, names):
    """Before the nodes start. Raises NemesisError if one of them cannot do its work here: leave out what unavailable() names."""
    if reasons := unavailable(cluster, names):
        raise NemesisError("; ".join(f"{name}: {why}" for name, why in reasons.items()))
    for name in names:
        REGISTRY[name].prepare(cluster)


REGISTRY = {}  # filled below: the modules need the names above
from nemesis._schedule import Event, long_enough, schedule  # noqa: E402,F401  pylint: disable=wrong-import-position
from nemesis._runner import Runner             # noqa: E402,F401  pylint: disable=wrong-import-position
from nemesis import _files                     # noqa: E402       pylint: disable=wrong-import-position
from nemesis._files import with_files          # noqa: E402,F401  pylint: disable=wrong-import-position
REGISTRY.update(_load())
