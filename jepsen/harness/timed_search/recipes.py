"""Combinations of workloads and faults that aim at one kind of bug each, with the cheapest and most telling first."""

from collections.abc import Collection
from typing import Any

from net import profile


class Recipe:
    """A test takes one of the space-separated workloads, and all the nemeses. `options` replace the seed's choices."""

    def __init__(self, workloads: str, nemeses: str, **options: Any) -> None:
        self.workloads, self.nemeses, self.options = workloads.split(), nemeses.split(), options

    def without(self, faults: Collection[str]) -> "Recipe | None":
        """Returns None if all its faults are among these."""
        rest = [name for name in self.nemeses if name not in faults]
        return Recipe(" ".join(self.workloads), " ".join(rest), **self.options) if rest or not self.nemeses else None


PATIENT = {"timeout": 8, "clients": 60}  # Retries outlast a restart, and enough clients remain for new calls.
IMPATIENT = {"timeout": 0.5, "clients": 60}  # Clients leave a stuck leader in time to use its successor.
REGIONS = {"network": "proxy", "profile": profile.parse("regions")}
SPARE_VOTERS = {
    "nodes": 5,
    "learners": None,
    "rate": 60,
}  # A membership change can finish while another member is away.
# The limits of a read follow from the longest round trip, so they are tightest if all are equal.
EVEN_REGIONS = {"network": "proxy", "profile": profile.parse("A-B=80ms,A-C=80ms,B-C=80ms")}
SICK_FOLLOWERS = "pause-follower hang-follower lag-follower"
# Each client meets a sick follower once per fault. Without a race, its read waits for a share of the timeout.
RACING = {"clients": 60, "rate": 200, "timeout": 4, "election_timeout": None}
# Writes that begin after the promised pause prove a late failover, so clients must not all wait for the old leader.
STALLING = {"timeout": 1, "rate": 60, "profile": None}
HANGING = STALLING | {"value_bytes": 64 << 10, "hold": 7, "time": 40}  # Large values fill the memtables at once.
# Requests share work only if they overlap at one node, and a stale result shows only at the strong level.
OVERLAPPING = {"nodes": 3, "read": "strong", "clients": 30, "rate": 300, "time": 12} | dict.fromkeys(
    ("profile", "lease_reads", "election_timeout", "timeout", "value_bytes", "batch_bytes")
)
LAGGING = "slow pause-follower lag-follower"
TIGHT_BOUNDS = "strong,bounded:50ms,session"

RECIPES = (
    # Retries, and the read levels across leader changes.
    Recipe("append counter", "isolate-leader blackhole-leader kill-leader pause-leader", rate=300),
    # What the client library tells its callers. Its recovery paths are many, so it has several recipes below.
    Recipe("library", "shaky-clients", nodes=3, time=32),
    # Reads of the ports that share a confirmation.
    Recipe("etcd-register", LAGGING, **OVERLAPPING),
    # Steps that only a timer repeats or abandons.
    Recipe("register append", "doomed-transfer", nodes=3, hold=6, time=12, **STALLING),
    Recipe("register append", "lost-snapshot", nodes=3, value_bytes=None, time=16, rate=60),
    # Event streams and the library's watchers, across leader changes and restarts.
    Recipe("watch", "isolate-leader kill-leader pause-one rolling-restart", nodes=3, rate=100),
    # Reads must not wait for a sick follower. Only a node whose disk hangs keeps its HTTP port within reach of the others.
    Recipe("reads", SICK_FOLLOWERS, nodes=3, profile=None, **RACING),
    Recipe("reads", "hang-follower", nodes=3, profile=None, **RACING),
    # A leader that cannot commit or apply must make way.
    Recipe("register append", "mtu", nodes=3, hold=10, **STALLING),
    Recipe("register cas", "hang-leader", nodes=3, **HANGING),
    # Watches that are quiet for longer than the retention, at a node that installs a snapshot, and across planned restarts.
    Recipe("etcd-quiet", "small-logs kill-one", nodes=3, learners=None, hold=5, time=12, rate=50),
    Recipe("etcd-quiet", "rolling-restart", nodes=3, learners=None, rate=50),
    # The other work that requests share: confirmations of the client port, batches of writes and renewals, and feeds.
    Recipe("register counter", LAGGING, **OVERLAPPING | {"clients": 60, "rate": 500}),
    Recipe("etcd-watch", LAGGING, nodes=3, time=12),
    Recipe("etcd-lease", LAGGING, nodes=3, time=12),
    # Writes must resume soon after an election.
    Recipe("cas append", "kill-leader", nodes=3, hold=6, time=12, **STALLING),
    # Acknowledged writes must be on disk.
    Recipe("append set", "outage power-loss torn-write"),
    Recipe("register append", "swap-quorum", nodes=3, time=28),
    Recipe("register set", "bit-flips", nodes=3),
    # Writes must resume once a full disk has room again.
    Recipe("register append", "disk-full", nodes=3),
    # A member misses a membership change, and learns of it from a snapshot. Faults of equal length overlap the most.
    Recipe("append register watch", "members small-logs kill-one", hold=4, **SPARE_VOTERS),
    # One site loses its sessions and locks, while its rivals continue.
    Recipe("lock election watch", "cut-clients", hold=4, time=24, nodes=3, rate=100),
    # Majorities and elections.
    Recipe("register cas", "leader-in-minority", nodes=4, learners=None),
    Recipe("register append", "duel", nodes=3),
    Recipe("append register", "chase-leader", nodes=5),
    Recipe("register append", "figure-eight", nodes=3, batch_bytes=None),
    Recipe("register append", "leader-in-minority", nodes=5),
    # Races and stalled leaders again, with regions, more members, and the other ports and levels.
    Recipe("reads", SICK_FOLLOWERS, **EVEN_REGIONS, **RACING),
    Recipe("reads", SICK_FOLLOWERS, read="strong-local,strong", profile=None, **RACING),
    Recipe("etcd-register register", "mtu", nodes=5, hold=10, **STALLING),
    Recipe("mixed register", "hang-leader", nodes=5, **HANGING),
    Recipe("register cas", "file-hang", nodes=3, **HANGING | {"hold": 9, "time": 16}),
    # Reads at a leader that has a successor.
    Recipe("register", "stale-leader", nodes=3, learners=1, lease_reads="on", time=16, **IMPATIENT),
    Recipe("register global etcd-register", "stale-leader", nodes=5, lease_reads=None, time=16, **IMPATIENT),
    # State that must survive a restart or a snapshot.
    Recipe("append idempotent", "lost-replies", nodes=3, **PATIENT),
    Recipe("append", "crash-at-switch", nodes=3, **PATIENT),
    Recipe("append bank set", "crash-points", nodes=3),
    # A disk error must never become a wrong answer.
    Recipe("append transact etcd-transact all-features", "bad-blocks", nodes=3),
    Recipe("mixed transact etcd-lease all-features", "read-glitch bad-sector kill-one", nodes=3, value_bytes=16 << 10),
    # The library at nodes that lag, and through outages that outlast its retries.
    Recipe("library", "apply-pauses slow isolate-leader kill-leader", nodes=3),
    Recipe("library", "cut-clients kill-all", nodes=3, hold=5, time=32),
    # Eventual reads at a node that has fallen behind the others, and then loses them.
    Recipe("etcd-register register", "isolate-gradually"),
    # The etcd port.
    Recipe("etcd-watch", "isolate-leader kill-one rolling-restart"),
    Recipe("etcd-quiet", "small-logs isolate-leader pause-one rolling-restart", nodes=3, rate=50),
    Recipe("etcd-lease", "isolate-leader kill-leader"),
    # All features at once, with permissions.
    Recipe("all-features", "apply-pauses kill-leader", nodes=3, learners=None, time=10),
    # Reads at nodes that have lost touch.
    Recipe("register", "pause-leader pause-one blackhole-leader one-way", read=TIGHT_BOUNDS, rate=300, clients=60),
    Recipe("register", "transfer pause-leader blackhole-leader slow boot-drift", lease_reads="on", clients=60),
    Recipe("global", "slow one-way halves kill-leader", rate=300),
    Recipe("register cas", "halves blackhole-leader one-way pause-leader", learners=1, clients=60),
    Recipe("register append", "lossy flaky swizzle kill-leader", nodes=5, network="proxy"),
    # Only distant followers confirm their reads with polls.
    Recipe(
        "register",
        "one-way isolate-leader transfer kill-one",
        nodes=5,
        learners=1,
        clients=60,
        value_bytes=None,
        **REGIONS
    ),
    Recipe("register cas", "mtu", hold=10, rate=60, **REGIONS),
    # The library's retries across leader changes.
    Recipe("library", "shaky-clients pause-leader rolling-restart", time=24),
    # Membership.
    Recipe("register append", "orphan-change", time=24),
    Recipe("append bank", "members replace transfer isolate-leader halves kill-leader kill-all", learners=None),
    Recipe(
        "register idempotent", "replace members small-logs isolate-leader pause-one", hold=4, time=24, **SPARE_VOTERS
    ),
    # Operators' mistakes. A copy has its best chance while the original is away.
    Recipe("register append", "copy-one copy-all kill-one isolate-leader", nodes=3),
    Recipe("append register", "foreign-node renumber copy-all one-way", nodes=3, time=24),
    Recipe("append register", "old-copy", nodes=3),
    # The features above the log.
    Recipe("watch", "small-logs isolate-leader kill-returning rolling-restart", value_bytes=16 << 10),
    Recipe("transact bank", "apply-pauses kill-leader halves"),
    Recipe("lock election", "isolate-leader cut-clients pause-leader kill-all"),
    Recipe("expiry", "kill-leader kill-all slow flaky clock-jump", read="strong-local,strong,eventual"),
    Recipe("idempotent", "small-logs kill-all rolling-restart isolate-leader"),
    Recipe("mixed cas", "small-logs power-loss disk-glitch kill-returning halves", value_bytes=16 << 10),
    Recipe("etcd-transact etcd-register", "isolate-leader one-way pause-leader kill-one"),
    # Long faults outlast sessions and leases, and a long calm shows whether every kind of call works again.
    Recipe("watch lock append", "isolate-leader", hold=14, rate=100),
    Recipe("mixed election", "kill-all power-loss swizzle", time=32, rate=100),
    # Handovers and late expiry are judged only while all nodes are healthy.
    Recipe("lock", "apply-pauses", nodes=3, time=12, rate=100),
    Recipe("election", "apply-pauses", nodes=3, time=12, rate=100),
    Recipe("expiry", "", nodes=3, time=12, rate=100),
    # Each fault may hide a lost wake-up of the library, or a missing renewal.
    Recipe("library", "", nodes=3, time=12),
    Recipe("library library lock election", "shaky-clients apply-pauses", nodes=3, time=32),
    # Each feature's state must survive a snapshot and a replay of the log.
    Recipe("all-features", "crash-at-switch", nodes=3, learners=None),
    Recipe("idempotent transact", "crash-at-switch", nodes=3),
    Recipe("expiry global", "crash-at-switch", nodes=3),
    Recipe("etcd-watch etcd-lease", "crash-at-switch", nodes=3),
    Recipe("all-features", "power-loss replace isolate-leader", nodes=3, learners=None),
    # Every form of a write must be announced to the nodes that read locally.
    Recipe("global", "slow one-way", rate=400),
    Recipe("counter append", "slow one-way", read="strong-local,strong", rate=300),
)
