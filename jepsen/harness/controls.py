"""Servers (quorated-controls) and clients (quorate-workload --control) with a known bug, tested from outside until the checkers catch them."""

import html
import itertools
import json
import time

from harness import HarnessError, INVALID, UNAVAILABLE, UNKNOWN, USAGE, VALID, plan as plans, test
from harness.everyday.scenario import crowds_http_port
from harness.shape import Shape
from names import unknown
from harness.simulation.run import INEXACT
from report import causes, injected

# What brings each bug out, and which checkers must notice. "simulated": tests on real time would rarely catch it.
# "seeds": a test of whether a seed chooses the conditions that the bug needs.
RECIPES = {
    "unconfirmed-read": {"workload": "register", "nemeses": "isolate-leader,boot-slow", "by": ["strong"]},
    "last-contact": {"workload": "register", "nemeses": "pause-leader,pause-one,isolate-leader", "read": "bounded:50ms,strong",
                     "by": ["bounded", "certificates"]},
    "ack-before-sync": {"workload": "append", "nemeses": "outage", "by": ["strong", "exactly-once", "certificates"]},
    "no-dedupe": {"workload": "append", "nemeses": "isolate-leader,kill-leader", "by": ["exactly-once"]},
    "ignored-idempotency-keys": {"workload": "idempotent", "nemeses": "none", "by": ["exactly-once"]},
    "deferred-twice": {"workload": "append", "nemeses": "none", "by": ["exactly-once"]},
    "run-not-stopped": {"workload": "library", "nemeses": "none", "rate": 100, "by": ["library-writes"]},
    "no-wait-after-notice": {"workload": "global", "nemeses": "slow,one-way", "by": ["strong"]},
    "ignored-notice": {"workload": "global", "nemeses": "slow,one-way", "by": ["strong"]},
    "local-at-any-age": {"workload": "global", "nemeses": "halves", "by": ["strong"]},
    "unannounced-ranges": {"workload": "global", "nemeses": "slow,one-way", "by": ["strong"]},
    "local-expiring-keys": {"workload": "expiry", "nemeses": "slow,flaky", "read": "strong-local,strong", "by": ["strong"]},
    "wrong-error-class": {"workload": "append", "nemeses": "isolate-leader,blackhole-leader,kill-leader", "by": ["exactly-once"]},
    "session-expires-early": {"workload": "expiry", "nemeses": "none", "by": ["expiry"]},
    "keys-never-expire": {"workload": "expiry", "nemeses": "none", "by": ["expiry"]},
    "watch-gap": {"workload": "watch", "nemeses": "rolling-restart", "by": ["watch"]},
    "watch-twice": {"workload": "watch", "nemeses": "none", "by": ["watch"]},
    "snapshot-skips-changes": {"workload": "etcd-quiet", "nemeses": "small-logs,kill-one", "hold": 3, "rate": 100,
                               "by": ["etcd-quiet-events"]},
    "ignored-summary": {"workload": "etcd-quiet", "nemeses": "rolling-restart", "rate": 100, "simulated": True,
                        "by": ["etcd-quiet-ends"]},
    "no-last-position": {"workload": "etcd-quiet", "nemeses": "rolling-restart", "hold": 2, "rate": 100,
                         "by": ["etcd-quiet-stops"]},
    "unchanged-misses-inserts": {"workload": "transact", "nemeses": "none", "by": ["serializable"]},
    "used-ttl-ignored": {"workload": "library", "nemeses": "none", "rate": 100, "by": ["library-writes"]},
    "blind-put-under-prefix": {"workload": "all-features", "nemeses": "none", "by": ["answers", "states"]},
    "lease-ends-early": {"workload": "all-features", "nemeses": "none", "by": ["leases"]},
    "ready-without-quorum": {"workload": "register", "nemeses": "isolate-leader", "hold": 8, "by": ["health"]},
    "unwatched-threads": {"workload": "all-features", "nemeses": "file-hang", "rate": 200, "hold": 12, "seconds": 24,
                          "simulated": True, "by": ["health", "availability"]},
    "stalled-leader-stays": {"workload": "register", "nemeses": "hang-leader", "rate": 100, "hold": 7, "seconds": 14,
                             "value_bytes": 64 << 10, "simulated": True, "by": ["failover"]},
    "never-gives-way": {"workload": "register", "nemeses": "mtu", "rate": 100, "hold": 9, "seconds": 16, "simulated": True,
                        "by": ["failover"]},
    "endless-transfer": {"workload": "register", "nemeses": "doomed-transfer", "rate": 100, "hold": 6, "seconds": 12,
                         "simulated": True, "by": ["failover"]},
    "snapshot-offered-once": {"workload": "register", "nemeses": "lost-snapshot", "rate": 60, "simulated": True, "by": ["service"]},
    "joined-confirmation": {"workload": "etcd-register", "nemeses": "slow,pause-follower,lag-follower", "rate": 300,
                            "simulated": True, "by": ["strong"]},
    "port-never-races": {"workload": "reads", "nemeses": "hang-follower", "read": plans.LEVELS, "rate": 200, "simulated": True,
                         "by": ["slow-reads"]},
    "expired-view": {"workload": "all-features", "nemeses": "apply-pauses", "rate": 200, "simulated": True,
                     "by": ["answers", "states", "replicas", "verify"]},
    "early-sweep": {"workload": "etcd-transact", "nemeses": "none", "rate": 200, "simulated": True, "by": ["nodes", "verify"]},
    "no-directory-sync": {"workload": "append", "nemeses": "outage", "by": ["nodes", "strong", "exactly-once"], "simulated": True},
    "trusted-hello": {"workload": "register", "nemeses": "copy-one,copy-all", "by": ["nodes", "strong"]},
    "snapshot-keeps-old-members": {"workload": "register", "nemeses": "members,small-logs,kill-one", "nodes": 5, "hold": 4,
                                   "seconds": 12, "rate": 100, "by": ["nodes"]},
    "resend-on-silence": {"workload": "everyday", "nemeses": "none", "simulated": True, "by": ["copies"]},
    "no-carry-over": {"workload": "everyday", "nemeses": "none", "simulated": True, "by": ["entries"]},
    "dropped-reply": {"workload": "everyday", "nemeses": "none", "simulated": True, "seeds": crowds_http_port,
                      "by": ["answered", "served"]},
    "lost-wake-up": {"workload": "everyday", "nemeses": "none", "simulated": True, "seeds": crowds_http_port, "by": ["served"]},
    "ignored-token": {"workload": "etcd-register", "nemeses": "isolate-leader,slow", "read": "session", "by": ["session"]},
    "shared-read-floor": {"workload": "register", "nemeses": "isolate-gradually", "by": ["eventual-service"]},
    "reads-before-replay": {"workload": "register", "nemeses": "kill-one,kill-all", "read": "eventual", "by": ["eventual"]},
    "partial-transaction": {"workload": "bank", "nemeses": "none", "by": ["bank"]},
    "partial-range-delete": {"workload": "library", "nemeses": "none", "by": ["library-writes"]},
    "disk-stays-full": {"workload": "register", "nemeses": "disk-full", "simulated": True, "by": ["service"]},
    "follower-stops-applying": {"workload": "register", "nemeses": "isolate-leader", "simulated": True, "by": ["service"]},
    "expiry-stops": {"workload": "lock", "nemeses": "kill-leader", "simulated": True, "by": ["service"]},
    # In the workload's clients.
    "no-races": {"workload": "reads", "nemeses": "followers", "read": plans.LEVELS, "rate": 200, "simulated": True, "by": ["slow-reads"]},
    "watcher-stays": {"workload": "watch", "nemeses": "isolate-leader", "hold": 14, "seconds": 24, "by": ["liveness"]},
    "stream-restarts": {"workload": "watch", "nemeses": "none", "by": ["watch"]},
    "stream-stalls": {"workload": "watch", "nemeses": "kill-leader", "by": ["liveness"]},
    "steps-hold-nothing": {"workload": "library", "nemeses": "none", "rate": 100, "by": ["library-writes"]},
    "never-resent": {"workload": "library", "nemeses": "shaky-clients", "rate": 100, "by": ["library-writes"]},
    "release-ignores-token": {"workload": "library", "nemeses": "none", "rate": 100, "by": ["library-holds"]},
    "waiter-key-stays": {"workload": "library", "nemeses": "none", "rate": 100, "by": ["library-ends"]},
    "waits-for-itself": {"workload": "library", "nemeses": "shaky-clients", "rate": 100, "simulated": True, "by": ["library-ends"]},
    "lock-barging": {"workload": "lock", "nemeses": "none", "by": ["fairness"]},
    "lock-unguarded": {"workload": "lock", "nemeses": "none", "by": ["fencing"]},
    "leader-ignores-loss": {"workload": "election", "nemeses": "none", "by": ["fencing"]},
    "leader-usurps": {"workload": "election", "nemeses": "none", "by": ["election"]},
    "leader-stays": {"workload": "election", "nemeses": "none", "by": ["handover"]},
    "observer-goes-back": {"workload": "election", "nemeses": "none", "by": ["observers"]},
    "etcd-stale-read": {"workload": "etcd-register", "nemeses": "isolate-leader", "by": ["strong"]},
    "etcd-unguarded-txn": {"workload": "etcd-transact", "nemeses": "none", "by": ["serializable"]},
    "etcd-early-progress": {"workload": "etcd-watch", "nemeses": "none", "by": ["watch"]},
    "etcd-lost-keep-alive": {"workload": "etcd-lease", "nemeses": "none", "by": ["leases"]},
    "etcd-split-lease": {"workload": "etcd-lease", "nemeses": "none", "by": ["leases"]},
    # With the real server: what it cannot survive, or nobody asked of it.
    "lock-unfenced": {"workload": "lock-unfenced", "nemeses": "none", "by": ["lock"]},
    "slow-clock": {"workload": "register", "nemeses": "isolate-leader,boot-slow", "read": "bounded:50ms,strong",
                   "by": ["bounded", "certificates"]},
}
REAL = {"lock-unfenced": "the fencing token is not checked", "slow-clock": "nodes whose clock runs at a tenth of its speed"}
ROUND = 15  # seconds


def run(names=(), limit=300, seed=1, out=None, report=lambda line: None, simulate=False):
    """Returns VALID if each was caught; UNAVAILABLE if some cannot be tried here; INVALID if one was not caught. `report` gets a dict
    of each."""
    texts = plans.controls() | {name: entry["help"] for name, entry in plans.client_controls().items()} | REAL
    for name in names:
        if name in injected.HARMLESS:
            raise HarnessError(f"{name} is not a bug, so no checker can catch it. Pass it to test or search with --control", USAGE)
        if name not in RECIPES:
            raise HarnessError(unknown("control", name, RECIPES), USAGE)
    top = test.new_directory("controls", out)
    table, code = [], VALID
    for name in names or [name for name in RECIPES if simulate or not RECIPES[name].get("simulated")]:
        found = hunt(name, limit, seed, top, simulate)
        code = max(code, {"caught": VALID, "missed": INVALID, "skipped": UNKNOWN}[found[0]], key=(VALID, UNKNOWN, INVALID).index)
        report({"control": name, "result": found[0], "detail": found[1]})
        table.append(f"  {name:<24} {found[0]:<8} {found[1]}")
        test.say(f"{name} ({texts[name]}): {found[0]}: {found[1]}")
    test.say("\n" + "\n".join(table) + f"\n{top}")
    return UNAVAILABLE if code == UNKNOWN else code


def plan_for(name, seed, simulate):
    recipe = RECIPES[name]
    return plans.Plan(recipe["workload"], plans.parse_nemeses(recipe["nemeses"]), nodes=recipe.get("nodes", 3), read=recipe.get("read", "strong"),
                      seconds=recipe.get("seconds", ROUND), hold=recipe.get("hold", 0), rate=recipe.get("rate", 600), seed=seed,
                      control="" if name in REAL else name, simulate=simulate or recipe.get("simulated", False),
                      shape=Shape(value_bytes=recipe.get("value_bytes")))


def seeds_for(name, first):
    return filter(RECIPES[name].get("seeds", lambda _: True), itertools.count(first))


def hunt(name, limit, seed, top, simulate=False):
    """("caught" | "missed" | "skipped", in words)."""
    recipe, begun, tested = RECIPES[name], time.monotonic(), 0
    seconds = recipe.get("seconds", ROUND)
    for number in itertools.islice(seeds_for(name, seed), 1000):
        test.say(f"{name}: {seconds} s with seed {number} ...")
        plan = plan_for(name, number, simulate)
        try:
            code, directory = test.run(plan, top / f"{name}-{number}", plan.nemeses, lambda text: None)
        except HarnessError as error:
            return ("skipped", str(error)) if error.code == UNAVAILABLE else ("missed", str(error))
        if plan.inexact and not tested:
            test.say(INEXACT)
        tested += seconds
        took = time.monotonic() - begun
        if plan.interrupted:
            raise KeyboardInterrupt
        if code == INVALID and (proof := violation(directory, recipe["by"])):
            right, headline = check_headline(name, directory)
            if not right:
                return "missed", f"seed {plan.seed}: {headline}"
            return "caught", f"after {tested} s of testing, {took:.0f} s in total, seed {plan.seed}: {headline}: {proof}"
        if took > limit:
            return "missed", f"not detected in {took:.0f} s"
    return "missed", "not detected in 1000 rounds"


def check_headline(name, directory):
    """Returns whether the report leads with a headline that is expected of this bug, and the headline or what is wrong with it."""
    page = (directory / "report.html").read_text(encoding="utf-8")
    shown = html.unescape(page.partition('id="headline"')[2].partition("<b>")[2].partition(":</b>")[0])
    expected = [causes.headline(cause) for cause in injected.EXPECTED[name]]
    if shown in expected:
        return True, shown
    return False, f'the bug was detected, but the headline is "{shown}" instead of "{expected[0]}"'


def violation(directory, checkers):
    """The first that one of these found, in words; None: what is wrong is something else."""
    results = json.loads((directory / "results.json").read_text(encoding="utf-8"))
    found = [f"{one['checker']}: {one['sentence']}" for one in results["violations"] if one["checker"] in checkers]
    found += [f"{row['name']}: {row['detail']}" for row in results["checkers"] if row["name"] in checkers and row["valid"] is False]
    return found[0] if found else None
