"""What a test is asked to do, and whether this machine can do it."""

import math
import os
import shutil
import subprocess
import tempfile
from dataclasses import dataclass, field, replace
from typing import Callable

import nemesis
import net
import quantity
from cluster import CREDENTIALS
from harness import HarnessError, NothingLeft, USAGE, fault_list, workloads as registered
from harness.database import Database
from harness.etcd import settings as etcd
from harness.neighbours import settings as neighbours
from harness.program.command import Command
from harness.shape import NEED_ONLY_VOTERS, Shape
from installation import REBUILD
from names import unknown
from nemesis.mistakes import PROXY_HIDES_ADDRESSES
from net.profile import Placement, Profile
from processes import BIN

PROGRAMS = ("quorated", "quorate-proxy", "quorate-workload", "quorate-check")
MAX_NODES = 9
LEVELS = "strong,bounded:200ms,session,eventual"
UNBOUNDED_CLOCKS = ("boot-jump", "boot-strobe", "boot-rate")
RETRY_ROUND_TRIPS = 4  # of a request that must connect, follow a redirect and wait for a majority; an election takes as many


@dataclass
class Plan:
    workload: str
    nemeses: list = field(default_factory=list)  # names, no groups
    nodes: int = 3
    read: str = LEVELS
    seconds: float = 20
    rate: float = 500
    clients: int = 20
    hold: float = 0                              # seconds that each fault lasts; 0: as its nemesis says
    timeout: float = 1
    seed: int = 1
    network: str = "proxy"
    secure: bool = False                         # TLS on all ports
    control: str = ""                            # a known bug to run with
    database: Database | None = None             # another one than Quorate
    endpoints: str = ""                          # of a running cluster to test, instead of one of our own
    prefix: str | None = None                    # under which its random prefix lies; None: chosen from the user's grants
    old: str | None = None                       # the folder with the programs of the previous release, for `upgrade` and everyday
    events: list = field(default_factory=list)   # instead of those that the seed would choose
    left_out: dict = field(default_factory=dict)  # nemesis: why this machine cannot do it
    interrupted: bool = False                    # by somebody, while it ran: further tests are not wanted
    again: list = field(default_factory=list)    # the command that runs it, if that is not `test`
    name: str = ""                               # if it has a better one than what it does
    limit: float = 0                             # seconds that the cluster may take to recover, if not what its nemeses want
    flags: list = field(default_factory=list)    # of the nodes
    keep: bool = False                           # the nodes' data, too
    afterwards: Callable = None                  # (cluster, recording) -> a checker's row, when the clients are done and all is healed
    profile: Profile | None = None               # regions for the nodes and clients, with steady delays between them
    neighbour_options: neighbours.Options = neighbours.Options()
    faults: str = ""                             # the text of --faults, which replaces the seed's schedule
    simulate: bool = False
    stop_at: float | None = None                 # seconds after which the simulation halts for a debugger
    nemesis_words: str | None = ""               # -n as it was given, which an exact replay needs; None if it was not given
    above_ceiling: bool = False                  # everyday sends more hidden work than the scheduler admits
    shape: Shape = Shape()                       # its learners are among `nodes`
    inexact: bool = False                        # the simulation runs without namespaces
    program: Command | None = None               # the user's own, which runs beside the workload

    def __post_init__(self):
        self.secure |= self.kind.secure
        if chosen := self.scenario:
            self.nodes, self.network, self.timeout, self.limit = chosen.members, "virtual", chosen.deadline, chosen.deadline

    def arguments(self):
        """The command that runs the same again."""
        if self.again:
            return self.again
        nemeses = [] if self.nemesis_words is None else ["-n", nemesis.with_files(self.nemesis_words or ",".join(self.nemeses) or "none")]
        words = ["test", *(["--simulate"] if self.simulate else []), "-w", self.workload,
                 *nemeses, "--nodes", self.voters, "--read", self.read,
                 "--time", quantity.show(self.seconds), "--rate", f"{self.rate:g}", "--clients", self.clients, "--timeout",
                 quantity.show(self.timeout), "--seed", self.seed, "--network", self.network]
        more = {"--database": self.database and self.database.name, "--endpoints": self.endpoints, "--prefix": self.prefix,
                "--hold": self.hold and quantity.show(self.hold), "--control": self.control, "--old": self.old,
                "--profile": self.profile and self.profile.text, "--faults": self.faults}
        if self.endpoints:
            more |= {flag: os.environ.get(variable) for flag, variable in CREDENTIALS.items()}
        return [*map(str, words), *(["--secure"] if self.secure else []), *(["--above-ceiling"] if self.above_ceiling else []),
                *(self.neighbour_options.arguments() if "--bursts" in self.kind.options else []), *(["--untimed"] if self.untimed else []),
                *self.shape.arguments(), *(["--inexact"] if self.inexact else []),
                *(word for option, value in more.items() if value for word in (option, value)),
                *(["--", *self.program.words] if self.program else [])]

    @property
    def voters(self):
        return self.nodes - (self.shape.learners or 0)

    @property
    def members(self):
        """The fields of a history's header that count the members."""
        return {"nodes": self.nodes} | ({"voters": self.voters} if self.shape.learners else {})

    @property
    def kind(self):
        return registered.named(self.workload)

    @property
    def scenario(self):
        """The conditions that the workload chooses itself, or None."""
        return self.kind.scenario and self.kind.scenario(self.seed, self.above_ceiling)

    @property
    def history_prefix(self):
        """The prefix of the keys that have history throughout the test, or None."""
        if self.program:
            return ""
        return self.scenario.history_prefix if self.scenario else self.kind.history_prefix or None

    @property
    def reads_locally(self):
        return self.kind.reads_locally or "strong-local" in self.read

    @property
    def untimed(self):
        return self.neighbour_options.untimed

    @property
    def etcd(self):
        """Whether the clients use the nodes' etcd port."""
        return bool(self.kind.etcd_clients)

    @property
    def probes_health(self):
        """Whether the nodes are Quorate's, and the harness knows their HTTP ports. A burst of everyday outlasts a probe's write."""
        return not self.database and not self.endpoints and not self.kind.scenario

    @property
    def has_sites(self):
        return not self.database and any(nemesis.REGISTRY[name].hits_sites for name in self.nemeses)

    @property
    def spares(self):
        """The number of nodes that may join during the test."""
        return self.nodes if any(nemesis.REGISTRY[name].needs_spares for name in self.nemeses) else 0

    @property
    def placement(self):
        return self.profile and Placement(self.profile, self.nodes + self.spares, prefer_first_region=not self.kind.measures_load)

    @property
    def client_control(self):
        """Whether the injected bug is in the workload's clients and not in the servers."""
        return bool(self.control) and self.control in client_controls()

    def register_part(self):
        """What quorate-workload does of this plan: all of it, except for the workloads that have their own clients."""
        if not self.kind.run:
            return self
        share = self.kind.share
        return replace(self, workload=self.kind.beside, rate=self.rate * share, clients=math.ceil(self.clients * share),
                       control="" if self.control in self.kind.controls else self.control)

    @property
    def recovery(self):
        """Seconds that the cluster may take to recover: that depends on what is done to it."""
        return self.limit or max([self.kind.recovery, *(nemesis.REGISTRY[name].recovery for name in self.nemeses)]) + allowance(self.profile)

    @property
    def title(self):
        if self.name:
            return self.name
        faults = "+".join(self.nemeses) or "no-faults"
        if len(faults) > 40:
            faults = f"{len(self.nemeses)}-nemeses"
        return "-".join(filter(None, (self.database and self.database.folder.name, "program" if self.program else self.workload, faults,
                                      self.secure and "secure", self.profile and "regions", self.control)))


def allowance(profile):
    """The seconds that a profile adds to the default timeout and to the time allowed for recovery."""
    return RETRY_ROUND_TRIPS * profile.longest_ms / 1000 if profile else 0


def clients_for(rate, profile=None):
    """So many that the rate is reached while operations take some tens of milliseconds, and a few wait for a node that is cut off."""
    return int(min(1000, max(20, rate / 20, rate * profile.longest_ms / 1000 if profile else 0)))


def workloads():
    """name -> its Workload."""
    need_programs("quorate-workload")
    return registered.registry()


def controls():
    """name -> what the bug is, of quorated-controls."""
    need_programs("quorated-controls")
    listed = subprocess.run([BIN / "quorated-controls", "--list"], capture_output=True, text=True, check=True)
    return dict(line.split("\t", 1) for line in listed.stdout.splitlines())


def client_controls():
    """name -> its "help" and "workload", of the bugs that a workload can inject into its clients."""
    return {name: {"help": text, "workload": workload}
            for workload, entry in workloads().items() for name, text in entry.controls.items()}


def need_programs(*names):
    missing = [name for name in names if not (BIN / name).exists()]
    if missing:
        raise HarnessError(f"{', '.join(missing)} not built in {BIN}: {REBUILD}")


def check_workload(name):
    known = workloads()
    if name not in known:
        raise HarnessError(unknown("workload", name, known), USAGE)


def check_control(name, others=()):
    known = controls()
    if name not in known:
        raise HarnessError(unknown("control", name, [*known, *others]), USAGE)


def check_control_fits(plan):
    in_clients = client_controls()
    if plan.control not in in_clients:
        check_control(plan.control, in_clients)
    elif (workload := in_clients[plan.control]["workload"]) != plan.workload:
        raise HarnessError(f"the control {plan.control} is a bug in the clients of another workload: pass -w {workload}", USAGE)


def check_spares(plan):
    """Other node faults keep using a node after it has been replaced."""
    compatible = ("replace-all", *nemesis.GROUPS["kill"], *nemesis.GROUPS["pause"])
    if others := [name for name in plan.nemeses if nemesis.REGISTRY[name].of in ("node", "members") and name not in compatible]:
        raise HarnessError(f"replace-all cannot be combined with {', '.join(others)}: run them in separate tests", USAGE)
    if plan.kind.run or plan.database or plan.endpoints:
        raise HarnessError(f"replace-all cannot be combined with {plan.workload if plan.kind.run else '--database or --endpoints'}", USAGE)


def check_workload_options(plan):
    kind, own = plan.kind, plan.neighbour_options
    if plan.database and "--database" not in kind.options:
        raise HarnessError("other databases support only the register workload", USAGE)
    given = {"--bursts": own.bursts, "--memory": own.memory_mib != neighbours.Options.memory_mib, "--untimed": own.untimed,
             "--above-ceiling": plan.above_ceiling, "--value-bytes": plan.shape.value_bytes}
    for option, value in given.items():
        if value and option not in kind.options:
            raise HarnessError(f"{option} needs -w {' or '.join(registered.accepting(option))}", USAGE)
    if plan.endpoints and kind.has_own_clients:
        raise HarnessError(f"{plan.workload} cannot be combined with --endpoints, because it configures or restarts nodes", USAGE)
    if plan.profile and not kind.supports_profile:
        raise HarnessError(f"{plan.workload} cannot be combined with --profile", USAGE)
    if kind.scenario:
        check_scenario(plan)
    kind.check(plan)
    need_programs(*kind.programs)


def check_scenario(plan):
    if not plan.simulate:
        raise HarnessError(f"{plan.workload} runs on virtual time: pass --simulate", USAGE)
    if plan.nemeses or plan.secure or plan.profile:
        raise HarnessError(f"{plan.workload} chooses its own conditions, and cannot be combined with faults, --secure or --profile", USAGE)
    if plan.old and not os.path.isfile(f"{plan.old}/quorated"):
        raise HarnessError(f"--old needs a directory with the quorated of the previous release, but {plan.old} has none", USAGE)


def check_shape(plan):
    if plan.shape.changes_nodes and (plan.endpoints or plan.database or plan.kind.scenario):
        raise HarnessError("--learners, --lease-reads, --election-timeout and --batch-bytes cannot be combined with "
                           "--endpoints, --database or everyday", USAGE)
    if plan.shape.value_bytes and plan.database:
        raise HarnessError("--value-bytes cannot be combined with --database", USAGE)
    if plan.nodes > MAX_NODES and plan.shape.learners:
        raise HarnessError(f"--nodes and --learners must not exceed {MAX_NODES} together", USAGE)


def check_levels(plan):
    if plan.database:
        for kind in plan.read.split(","):
            if kind not in plan.database.reads:
                raise HarnessError(unknown("read level", kind, plan.database.reads), USAGE)
        return
    if plan.etcd:
        etcd.parse_levels(plan.read)
        return
    done = subprocess.run([BIN / "quorate-workload", "--check", "--workload", plan.register_part().workload, "--read", plan.read],
                          capture_output=True, text=True, check=False)
    if done.returncode:
        raise HarnessError(f"{done.stderr.strip().partition(': ')[2]} (write session without a token)", USAGE)


def check_network(name):
    kinds = net.kinds()
    if name not in kinds:
        raise HarnessError(unknown("network", name, kinds), USAGE)
    if why := kinds[name].unavailable():
        other = ", ".join(known for known, reason in net.backends().items() if not reason)
        raise HarnessError(f"the network '{name}' cannot be used here: {why}"
                           + (f" (try --network {other})" if other else ""))


def check_room(nodes):
    """A node refuses writes when its disk is nearly full, and nobody wants to be told of that as of a broken promise."""
    needed, free = 300 * (nodes + 1), shutil.disk_usage(tempfile.gettempdir()).free >> 20
    if free < needed:
        raise HarnessError(f"{tempfile.gettempdir()} has {free} MiB of free space, but {nodes} nodes need {needed} MiB: set TMPDIR to another directory")


def parse_nemeses(text):
    try:
        return nemesis.parse(text)
    except nemesis.NemesisError as error:
        raise HarnessError(str(error), USAGE) from None


def check(plan, named):
    """Everything that can be known before anything is started."""
    need_programs(*PROGRAMS)
    check_workload(plan.workload)
    check_workload_options(plan)
    if plan.profile and (plan.endpoints or plan.database or plan.network != "proxy"):
        raise HarnessError("--profile needs the proxy network, and cannot be combined with --endpoints or --database", USAGE)
    check_shape(plan)
    check_levels(plan)
    if not (plan.simulate and plan.network == "virtual"):
        check_network(plan.network)
    check_room(0 if plan.endpoints else plan.nodes + plan.spares)
    if plan.control:
        check_control_fits(plan)
    if plan.spares:
        check_spares(plan)
    if (plan.faults or plan.nemeses) and plan.endpoints:
        raise HarnessError("-n and --faults cannot be injected into the running cluster of --endpoints: cause faults yourself during the test", USAGE)
    if plan.prefix is not None and not plan.endpoints:
        raise HarnessError("--prefix needs --endpoints", USAGE)
    if plan.faults:
        fault_list.check(fault_list.parse(plan.faults, plan.seed), plan.seconds)
    elif plan.hold and plan.seconds < (least := nemesis.long_enough(plan.hold)):
        raise HarnessError(f"faults of {quantity.show(plan.hold)} need a test of {math.ceil(least)} s: increase --time", USAGE)
    if not plan.program and (idle := [name for name in plan.nemeses if nemesis.REGISTRY[name].needs_program]):
        raise HarnessError(f"{', '.join(idle)} needs a program of your own, as in test -n {idle[0]} -- ./my_program", USAGE)
    few = [name for name in plan.nemeses if nemesis.REGISTRY[name].of == "network" and name in named]
    if few and plan.nodes < 3:
        raise HarnessError(f"{', '.join(few)}: cannot partition {plan.nodes} nodes. Use --nodes 3 or more", USAGE)


def unsuitable(plan, names):
    """Returns {nemesis: why it cannot be combined with the workload}."""
    reasons = {name: f"{plan.workload} {why}" for name in names
               if name in nemesis.REGISTRY and (why := plan.kind.excludes(nemesis.REGISTRY[name]))}
    if plan.kind.scenario:
        reasons |= {name: f"{plan.workload} runs without faults" for name in names if name not in ("", "none")}
    if plan.shape.learners:
        reasons |= {name: "it needs a cluster without learners" for name in names if name in NEED_ONLY_VOTERS}
    if plan.shape.lease_reads == "on":
        reasons |= {name: "leader leases rely on clock rates" for name in names if name in UNBOUNDED_CLOCKS}
    if "cut-clients" in names and plan.etcd and plan.network != "virtual":
        reasons["cut-clients"] = "only --network virtual carries the connections of etcd clients"
    if "renumber" in names and plan.network == "proxy":
        reasons["renumber"] = PROXY_HIDES_ADDRESSES
    if plan.reads_locally:
        reasons |= {name: "strong-local reads rely on clock rates" for name in names if name in UNBOUNDED_CLOCKS}
    return reasons


def leave_out(plan, cluster, named):
    """Nemeses that this machine or network cannot do: those from groups are skipped; it is an error if one was `named`, or if no
    other is left. Then plan.left_out names them."""
    if plan.endpoints:
        return
    reasons = nemesis.unavailable(cluster, plan.nemeses) | (plan.database.unsupported_nemeses(plan.nemeses, plan.network) if plan.database else {})
    reasons |= unsuitable(plan, plan.nemeses)
    if wanted := [name for name in reasons if name in named]:
        raise HarnessError("; ".join(f"{name}: {reasons[name]}" for name in wanted))
    if reasons and len(reasons) == len(plan.nemeses):
        raise NothingLeft(f"none of these faults can be injected here: {'; '.join(dict.fromkeys(reasons.values()))}")
    plan.nemeses, plan.left_out = [name for name in plan.nemeses if name not in reasons], reasons
