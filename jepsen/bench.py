#!/usr/bin/env python3
"""Benchmark a temporary three-node cluster and print the results as one table.

Load rows: puts, txn, incr, cas, strong, eventual, one, thousand, thousand-gets, puts64, one-get, ycsb-a, ycsb-b, ycsb-c,
  ycsb-e, ycsb-f, large-puts (100 kB), many-keys (puts over 5 M keys).
Range rows, over --records: scan, scan-keys, count (the first call and a repeated one), http-range, import.
Rows with millions of keys: big-scan (time, memory and concurrent gets at --records and ten times as many), cold (gets over
  --cold-keys after a restart).
Scenario rows: idle, restart (1 M keys), catchup (1 GB), soak (--minutes), scale (5 M keys), watch (1,000 watchers, and
  100,000 idle ones), http (needs wrk).
History rows: history-puts (inside and outside the prefix, also on --baseline and etcd), as-of (a key with 10,000 later
  versions), history-soak (whether disk and memory level off within --minutes, and memory stays within a budget of 512 MiB).
etcd API rows, which "etcd-api" selects: etcd-puts, etcd-gets, etcd-list (50,000 records in pages), etcd-watch (1,000 watchers).
Also on that API: etcd-resume (10,000 quiet watches resume after 100,000 other changes), etcd-count (count_only and limit=1
  over 20,000 records of 4 kB), kubernetes (transactions of 2 to 20 kB with watches, lists, counts, leases and compactions),
  volume (time per byte and memory with --gigabytes of such objects, and with a tenth of that),
  overwrites (bytes written, CPU and disk use of one member with 4.4 % and 44 % of --gigabytes), overwrites-small (only the former),
  etcd-cached-list (CPU per object of one member that lists 5,000 such objects from its caches),
  etcd-lock (CPU of a contended lock, new and after 50,000 holders),
  distant (puts, locks and the row kubernetes with 2 and 65 ms between members).
With TLS for clients and members: etcd-puts-tls, etcd-gets-tls, etcd-list-tls, etcd-cached-list-tls, kubernetes-tls.
Server CPU of each kind of call, which "calls" selects: calls-native, calls-http, calls-grpc, calls-json, calls-cli.
The busiest thread of the etcd API's loads with --gateway-threads 4: ceilings.
"published" selects the rows of the tables in docs/reference/benchmarks.md, except for the large overwrites, which take long.

Clients and servers share the machine, so absolute figures vary. Load rows alternate between systems, and a ratio is
the median of the per-run ratios. Server CPU is the total for all nodes. Failed requests never count as throughput.
Scenarios that do not fit the table, such as soak, print their findings and targets before it. The JSON has all figures
and the targets of all rows. The exit code is 1 if a row fails, or if a target is missed.
"""

import argparse
import json
import pathlib
import sys

from cluster import ROOT, ClusterError
from etcd_client import GrpcError
from perf import conditions, large_rows, load_rows, range_rows, report
from perf.cached_list_row import CachedList
from perf.calls.rows import CALL_ROWS
from perf.ceilings_row import Ceilings
from perf.count_row import EtcdCount
from perf.distant_row import Distant
from perf.etcd_rows import ETCD_ROWS
from perf.history_rows import HISTORY_ROWS
from perf.http_row import Http
from perf.kubernetes_row import Kubernetes
from perf.lock_row import EtcdLock
from perf.many_keys_row import ManyKeys
from perf.overwrites_row import Overwrites, SmallOverwrites
from perf.peers import PEERS, why_unavailable
from perf.state_rows import STATE_ROWS, Row
from perf.systems import Machine
from perf.tls_rows import TLS_ROWS
from perf.verdict import print_verdicts
from perf.volume_row import MIN_GIGABYTES, Volume
from perf.watch_row import Watch
from perf.witness import processor_time, stolen_percent

OWN_ROWS = [*STATE_ROWS, Watch, Http, *HISTORY_ROWS, *ETCD_ROWS, EtcdCount, EtcdLock, CachedList, Kubernetes, *TLS_ROWS,
            Distant, *CALL_ROWS, Ceilings, ManyKeys, SmallOverwrites, Overwrites, Volume]  # each with a cluster of its own
LOAD_NAMES = [row.name for row in load_rows.all_rows()]
STATE_NAMES = [row.name for row in OWN_ROWS]
ALL_NAMES = LOAD_NAMES + range_rows.NAMES + large_rows.NAMES + STATE_NAMES
DEFAULT_ROWS = ["puts", "strong", "eventual", "one", "thousand", "idle"]
ROW_SETS = {"all": ALL_NAMES,
            "etcd-api": [row.name for row in ETCD_ROWS if row.name != "etcd-resume"],
            "calls": [row.name for row in CALL_ROWS],
            "published": ["puts", "txn", "strong", "one", "count", "history-puts", "etcd-puts", "etcd-gets", "etcd-list",
                          "etcd-watch", "etcd-count", "etcd-lock", "kubernetes", "thousand", "thousand-gets", "distant",
                          "etcd-cached-list", *(row.name for row in TLS_ROWS), "overwrites-small", "many-keys", "ceilings",
                          *(row.name for row in CALL_ROWS)]}
QUICK = {"runs": 1, "seconds": 2, "keys": 10_000, "records": 10_000, "cold_keys": 100_000, "minutes": 0.5,
         "history_rate": 1000, "history_retention": 2, "gigabytes": 0.1}


def row_names(text):
    names = [name for word in text.split(",") for name in ROW_SETS.get(word, [word])]
    for name in names:
        if name not in ALL_NAMES:
            raise argparse.ArgumentTypeError(f"unknown row '{name}'. Available rows: {', '.join([*ALL_NAMES, *ROW_SETS])}")
    return names


def peer_names(text):
    for name in text.split(","):
        if name not in PEERS:
            raise argparse.ArgumentTypeError(f"unknown peer '{name}'. Available peers: {', '.join(PEERS)}")
    return [name for name in PEERS if name in text.split(",")]


def parse_arguments(arguments):
    parser = argparse.ArgumentParser(prog="./run bench", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=row_names, default=DEFAULT_ROWS, metavar="NAME,...",
                        help=f"run these rows, 'published', 'calls', 'etcd-api' or 'all' (default: {','.join(DEFAULT_ROWS)})")
    parser.add_argument("--runs", type=int, default=3, help="repeat each row this many times, interleaved (default: %(default)s)")
    parser.add_argument("--seconds", type=float, default=8, help="measure each load for this long, after a 20%% warm-up (default: %(default)s)")
    parser.add_argument("--quick", action="store_true", help="make all rows small: by default one run, loads of 2 s and 10,000 keys")
    parser.add_argument("--keys", type=int, default=100_000, help="load this many keys (default: %(default)s)")
    parser.add_argument("--records", type=int, default=200_000, help="scan and import this many records (default: %(default)s)")
    parser.add_argument("--cold-keys", type=int, default=5_000_000, metavar="KEYS",
                        help="restart with this many keys in the row cold (default: %(default)s)")
    parser.add_argument("--gigabytes", type=float, default=10, metavar="GB",
                        help="load this much data in the row volume, or less if the disk is short. It also scales the "
                             "overwrites (default: %(default)s)")
    parser.add_argument("--value-size", type=int, default=256, help="use values of this many bytes (default: %(default)s)")
    parser.add_argument("--minutes", type=float, default=30, help="run each soak test for this long (default: %(default)s)")
    parser.add_argument("--history-rate", type=int, default=10_000, metavar="N",
                        help="send this many puts per second in history-soak (default: %(default)s)")
    parser.add_argument("--history-retention", type=float, default=60, metavar="SECONDS",
                        help="keep history for this long in history-soak (default: %(default)s)")
    parser.add_argument("--keep", type=pathlib.Path, metavar="DIR",
                        help="save the soak test's node logs, metrics and load figures in this "
                             "directory")
    parser.add_argument("--catchup-rate", type=int, default=5000, metavar="N",
                        help="send this many puts per second while a node catches up (default: %(default)s)")
    parser.add_argument("--dir", default=ROOT / "build", type=pathlib.Path,
                        help="keep the nodes' data here, on a disk rather than in memory (default: "
                             "build)")
    parser.add_argument("--peers", type=peer_names, default=[], metavar="etcd,redis",
                        help="also measure these systems, alternating with Quorate. They come from the PATH, and ./run "
                             "installs missing ones if it can")
    parser.add_argument("--baseline", type=pathlib.Path, metavar="BIN_DIRECTORY",
                        help="also measure the quorated and quorate of another build in the load rows, the range rows, "
                             "cold and all published rows. For cold, it must be able to open this build's data")
    parser.add_argument("--baseline-label", metavar="TEXT", help="name that build in the JSON output, for example by its commit")
    parser.add_argument("--etcd-load", type=pathlib.Path, metavar="PROGRAM",
                        help="use another load generator for etcd's puts and gets, called as PROGRAM ENDPOINTS put|get|sget CLIENTS SECONDS VALUE_BYTES "
                             "KEYS CONNECTIONS, which warms up for an extra fifth of SECONDS and prints one line with ops/s= "
                             "p50us= p99us= p999us= errors=")
    parser.add_argument("--replicate-limit", type=pathlib.Path, metavar="PROGRAM",
                        help="compare with this baseline of durable writes to two of three processes without consensus, called "
                             "as PROGRAM DIR CONNECTIONS IN_FLIGHT SECONDS REQUEST_BYTES REPLY_BYTES, prints ops/s= p50us= p99us=")
    parser.add_argument("--only-losses", action="store_true",
                        help="limit the table to the figures in which etcd is better, worst first (needs --peers etcd)")
    parser.add_argument("--json", action="store_true", help="print one JSON object with all figures and targets instead of the table")
    parser.add_argument("--save", type=pathlib.Path, metavar="FILE", help="also write that JSON object to this file")
    if parser.parse_args(arguments).quick:
        parser.set_defaults(**QUICK)
    options = parser.parse_args(arguments)
    for name in ("runs", "seconds", "keys", "records", "cold_keys", "minutes", "history_rate"):
        if getattr(options, name) <= 0:
            parser.error(f"--{name.replace('_', '-')} must be positive")
    if not options.gigabytes >= MIN_GIGABYTES:
        parser.error(f"--gigabytes must be at least {MIN_GIGABYTES}")
    if options.only_losses and "etcd" not in options.peers:
        parser.error("--only-losses needs --peers etcd")
    if options.history_retention < 1:
        parser.error("--history-retention must be at least 1")
    if options.save and not options.save.parent.is_dir():
        parser.error(f"{options.save.parent}: no such directory")
    options.baseline = options.baseline and options.baseline.resolve()
    baseline = [options.baseline / name for name in ("quorated", "quorate")] if options.baseline else []
    for program in (options.etcd_load, options.replicate_limit, *baseline):
        if program is not None and not program.is_file():
            parser.error(f"{program}: no such program")
    return options


def progress(text):
    print(text, file=sys.stderr, flush=True)


def scenario_verdicts(verdicts):
    """A scenario has no place in the table, so its targets are its result."""
    return [one for one in verdicts if one.row not in report.ROWS]


def print_report(result, states, verdicts, skipped, notices, only_losses):
    print()
    for state in states:
        for line in state.report:
            print(f"{state.name}: {line}")
    if verdicts:
        print_verdicts(verdicts)
        print()
    for line in (*notices, *(f"SKIPPED {peer}: {reason}" for peer, reason in skipped.items()),
                 *(f"FAILED {name}: {error}" for name, error in result["failed"].items())):
        print(line)
    print(report.text(result, only_losses))


def measure_states(states: list[Row], with_etcd: bool) -> dict[str, str]:
    """Returns the error of each row that failed. A failure does not discard the results of the other rows."""
    failed = {}
    for state in states:
        try:
            state.measure(with_etcd)
        except (ClusterError, GrpcError, OSError) as error:
            failed[state.name] = str(error)
            progress(f"FAILED {state.name}: {error}")
    return failed


def main(arguments):
    """1 if something that must be reached was missed."""
    options = parse_arguments(arguments)
    wanted = [] if set(options.rows) <= {Watch.name, Http.name} else options.peers  # the latter loads etcd by itself
    skipped = {name: reason for name in wanted if (reason := why_unavailable(name, options))}
    peers = [name for name in wanted if name not in skipped]
    setup = conditions.describe(options, peers)
    notices = conditions.peer_notices(setup["versions"])
    for line in notices:
        progress(line)
    began = processor_time()
    limits = Machine(options).limits()
    loads = [row for row in load_rows.all_rows() if row.name in options.rows]
    states = [row(options, progress) for row in OWN_ROWS if row.name in options.rows]
    load_rows.measure(loads, options, peers, progress)
    data = {}
    if set(options.rows) & set(range_rows.NAMES):
        data |= range_rows.measure(options, peers, progress)
    if set(options.rows) & set(large_rows.NAMES):
        data |= large_rows.measure(options, progress)
    failed = measure_states(states, "etcd" in peers)
    states = [state for state in states if state.name not in failed]
    verdicts = [*load_rows.verdicts(loads), *range_rows.verdicts(data), *large_rows.verdicts(data),
                *(one for state in states for one in state.verdicts())]
    stolen = stolen_percent(began)
    result = {"setup": setup, "limits": limits, "load": {row.name: row.results for row in loads}, "data": data,
              "state": {state.name: state.figures for state in states}, "verdicts": [one.as_json() for one in verdicts],
              "skipped": "; ".join(skipped.values()) or None, "failed": failed, "stolen_percent": stolen}
    if options.json:
        print(json.dumps(result))
    else:
        if any(one.missed for one in verdicts):
            progress("The exit code will be 1, because a target of the project was not reached. --json lists the targets.")
        print_report(result, states, scenario_verdicts(verdicts), skipped, notices, options.only_losses)
    if options.save:
        options.save.write_text(json.dumps(result, indent=1) + "\n", encoding="utf-8")
    return 1 if failed or any(one.missed for one in verdicts) else 0


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except ClusterError as error:
        sys.exit(f"bench: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
