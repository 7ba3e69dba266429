# The docstring is also the command's help text.
"""Inject a fault, or two, into a temporary cluster under light load, to practise diagnosing it. Press Ctrl-C to stop.
With --score, test how many random faults `quorate doctor` names.
See docs/operations/troubleshooting.md. All nodes listen on 127.0.0.1."""

import argparse
import random
import shlex
import signal
import sys
import time

import nemesis
from cluster import BIN, ClusterError
from practice_faults import FAULTS, loaded_cluster
from practice_score import choose_trials, inject, score


def practise(names: list[str], healthy_seconds: float) -> None:
    faults = [fault for name, fault in FAULTS.items() if name in names]
    with loaded_cluster(faults, rate=200) as cluster:
        time.sleep(healthy_seconds)
        leader = cluster.leader()
        for fault, nodes in inject(cluster, faults):
            print(fault.description + (f" (nodes: {', '.join(map(str, sorted(nodes)))})" if nodes else ""))
        pages = ", ".join(f"http://{node.host}:{node.http_port}/" for node in cluster)
        variables = {"QUORATE_ENDPOINTS": cluster.endpoints(), **cluster.environment}
        exports = "".join(f"  export {name}={shlex.quote(value)}\n" for name, value in variables.items() if value)
        console = "" if any(fault.has_users for fault in faults) else f"or open {pages}\n"  # TLS needs a certificate
        print(
            f"The leader was node {leader.id}. In another terminal:\n\n"
            f"{exports}  {BIN / 'quorate'} doctor\n\n{console}Press Ctrl-C to stop.",
            flush=True,
        )
        time.sleep(3600)  # as long as the load runs


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="./run practice",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog="\n".join(f"  {name:16} {fault.description}" for name, fault in FAULTS.items()),
    )
    parser.add_argument(
        "faults",
        nargs="*",
        metavar="FAULT",
        help="inject this fault (listed below). With --score, choose only among these",
    )
    parser.add_argument(
        "--healthy",
        type=float,
        default=10,
        metavar="SECONDS",
        help="wait this long before the fault (default: %(default)s)",
    )
    parser.add_argument(
        "--score",
        type=int,
        metavar="N",
        help="run N trials and a healthy cluster. Exit with 1 below 19 of 20, or after a false accusation",
    )
    parser.add_argument(
        "--seed", type=int, default=random.randrange(10**6), help="choose the faults of --score with this seed"
    )
    parser.add_argument(
        "--jobs",
        type=int,
        default=2,
        metavar="N",
        help="run this many clusters of --score at once (default: %(default)s)",
    )
    options = parser.parse_args()
    for name in options.faults:
        if name not in FAULTS:
            parser.error(f"unknown fault '{name}': choose from {', '.join(FAULTS)}")
    if options.score is None and not 1 <= len(options.faults) <= 2:
        parser.error("give one or two faults, or --score")
    if options.jobs < 1 or options.healthy < 0 or (options.score is not None and options.score < 1):
        parser.error("--score and --jobs must be at least 1, and --healthy at least 0")
    return options


def main() -> int:
    options = parse_arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        if options.score is None:
            practise(options.faults, options.healthy)
            return 0
        print(f"seed {options.seed}", flush=True)
        trials = choose_trials(options.score, options.seed, options.faults or list(FAULTS))
        return 0 if score(trials, options.jobs, options.healthy) else 1
    except KeyboardInterrupt:
        return 0 if options.score is None else 130
    except (ClusterError, nemesis.NemesisError) as error:
        print(f"practice: {error}", file=sys.stderr)
        return 1


if __name__ == "__main__":
    sys.exit(main())
