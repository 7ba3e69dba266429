"""Commands and options of jepsen/run."""

import argparse
import contextlib
import errno
import json
import os
import random
import re
import sys
import tempfile
import traceback

import nemesis
import quantity
from cluster import CREDENTIALS, ClusterError
from harness import BUG, HarnessError, INTERRUPTED, INVALID, USAGE, controls, database, fault_list, kill_rounds, plan as plans, recheck, shape, suite, test
from harness.neighbours import settings as neighbours
from harness.program.command import Command, check_fits
from harness.simulation import capacity, launcher, search
from harness.timed_search import rotation, run as timed_search
from harness.timed_search.real_time import RealTime
from harness.workloads import named as workload_named
from installation import COMMAND, with_command
from names import unknown
from net import NetworkError, profile
from processes import BIN
from regions import main as regions
from report import serve

TOP = """Inject faults into a cluster, check every reply against the guarantee of its read level, and write a report.

  jepsen/run search --for 10m                             simulate all workloads and faults, and summarize them
  jepsen/run test -w register -n partitions --time 30     run one test
  jepsen/run test -w append -n kill,pause --network namespaces
  jepsen/run test -n holders,partitions -- ./my_program   run your own program under the faults
  jepsen/run test -w register -n mix --simulate --seed 7  run on virtual time, with the same result every time
  jepsen/run search --seeds 1..200                        simulate many seeds, and shrink those that fail
  jepsen/run test-all --time 10                           run every workload under every fault group
  jepsen/run check store/latest/history.jsonl             check a history again
  jepsen/run check other.edn --report out.html            check and draw an external history
  jepsen/run demo stale-read                              run a 30-second demo
  jepsen/run kill_rounds --rounds 30                      kill or pause nodes repeatedly
  jepsen/run controls                                     verify that the checkers catch injected bugs
  jepsen/run lab                                          inject faults interactively in a browser
  jepsen/run regions                                      measure each read level across simulated regions
  jepsen/run serve                                        browse all reports
  jepsen/run list                                         list workloads, nemeses and injected bugs

Exit codes: 0 valid, 1 invalid, 2 unknown, 64 usage error, 69 cannot run on this machine, 130 interrupted.
See docs/guides/partition-testing.md."""

TEST = """Start a cluster, run a workload under faults, check the history and write a report.
Ctrl-C stops the test early, heals the faults and still checks the history. A simulated test just ends.

  jepsen/run test -w register -n isolate-leader,kill --nodes 5 --read strong,bounded:100ms,eventual --time 60 --rate 2000
  jepsen/run test -w bank -n mix --seed 7                 repeat the random choices of seed 7
  jepsen/run test -w bank -n mix --seed 7 --simulate      repeat its timing too, on virtual time
  jepsen/run test -w bank -n mix --seed 7 --simulate --stop-at 4.2s    halt there for a debugger
  jepsen/run test -w transact -n partitions,kill,pause    check Transact for serializability, including phantoms
  jepsen/run test -w all-features --time 60               use every feature under kills, partitions and membership changes
  jepsen/run test -w neighbours --secure --time 60        check that one user's bursts do not harm other users
  jepsen/run test -w job-queue -n partitions,pause,kill-all --time 60    use the C++ library's recipes together
  jepsen/run test -w everyday --simulate --seed 7         check that an ordinary load succeeds on narrow and distant links
  jepsen/run test -w etcd-watch -n partitions,kill        test watches through the etcd port
  jepsen/run test -w watch -n partitions --hold 15s --time 40    keep partitions long enough to expose a stuck watcher
  jepsen/run test -w lock -n replace-all --time 30        replace every member while the clients keep running
  jepsen/run test -w register -n partitions --profile regions    spread nodes and clients over three regions
  jepsen/run test -w append -n outage,torn-write          simulate power failures (needs root or --simulate)
  jepsen/run test -w append -n upgrade,small-logs --old DIR --time 60    test a rolling upgrade
  jepsen/run test -w register -n partitions,./mine.py     add the nemeses of your own file
  jepsen/run test -n holders,partitions -- ./my_program   run your own program beside the workload

A program finds the cluster in QUORATE_ENDPOINTS, QUORATE_HTTP, QUORATE_HTTP_ENDPOINTS and ETCDCTL_ENDPOINTS, and may record its
calls in the file $QUORATE_HISTORY. It must exit with 0, at the latest on the SIGTERM that it gets 5 s after --time.

Results are written to store/TIMESTAMP-NAME (and store/latest): report.html, history.jsonl, history.edn, results.json,
node logs, repro.sh."""


class Parser(argparse.ArgumentParser):
    """Exit 2 means "unknown" here."""

    def format_help(self):
        return with_command(super().format_help())

    def error(self, message):
        self.print_usage(sys.stderr)
        self.exit(USAGE, f"{COMMAND}: {message}\n")


def number(kind, least, most):
    def parse(text):
        try:
            value = kind(text)
        except ValueError:
            raise argparse.ArgumentTypeError(f"'{text}' is not a number") from None
        if not least <= value <= most:
            raise argparse.ArgumentTypeError(f"{text} is out of range: {least} to {most}")
        return value
    return parse


def duration(least, most, bare=True):
    """In seconds, which a bare number stands for as well where `bare` says so."""
    def parse(text):
        try:
            value = quantity.seconds(text, bare)
        except ValueError as error:
            raise argparse.ArgumentTypeError(str(error)) from None
        if not least <= value <= most:
            raise argparse.ArgumentTypeError(f"'{text}' is out of range: {quantity.show(least)} to {quantity.show(most)}")
        return value
    return parse


def round_trips(text):
    try:
        return profile.parse(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None


def mebibytes(text):
    match = re.fullmatch(r"([1-9]\d*)(MiB|GiB)", text)
    if not match:
        raise argparse.ArgumentTypeError(f"'{text}' is not a size such as 512MiB or 2GiB")
    return int(match[1]) << (10 if match[2] == "GiB" else 0)


def neighbour_options(parser):
    group = parser.add_argument_group("options of the workload neighbours")
    group.add_argument("--bursts", default="", metavar="NAMES", help="send these comma-separated bursts once each and then stop. "
                       "A name may contain * (see list, default: the seed chooses)")
    group.add_argument("--memory", type=mebibytes, default=neighbours.Options.memory_mib, metavar="SIZE",
                       help="give each node this memory budget, and check it (default: %(default)sMiB)")
    group.add_argument("--untimed", action="store_true", help="do not check latency, for a busy machine (also for job-queue)")


def profiled(parser, default=None):
    parser.add_argument("--profile", "--round-trips", type=round_trips, default=default, metavar="PROFILE",
                        help=f"place the nodes in regions with these round trips. 'regions' stands for {profile.NAMED['regions']} "
                        f"(default: {default or 'no delays'})")


def common(parser, seconds=20, seeded=True):
    parser.add_argument("--nodes", type=number(int, 1, 9), default=3, metavar="N", help="start this many nodes, 1 to 9 (default: 3)")
    parser.add_argument("--read", default=plans.LEVELS, metavar="LEVELS",
                        help=f"pick each read's level from this list, which may include bounded:1s,lag=10 (default: {plans.LEVELS})")
    parser.add_argument("--time", type=duration(1, 1e6), default=seconds, metavar="TIME",
                        help=f"run for this long, such as 90s, 2m or a number of seconds (default: {seconds}s)")
    parser.add_argument("--rate", type=number(float, 1, 1e6), default=500, metavar="R", help="send this many operations per second (default: 500)")
    parser.add_argument("--clients", type=number(int, 1, 1000), metavar="N",
                        help="run this many sequential clients (default: enough for the rate, at least 20)")
    parser.add_argument("--timeout", type=duration(0.05, 600, bare=False), metavar="TIME",
                        help="set the timeout of each operation, such as 500ms (default: 1s, plus four round trips with --profile)")
    parser.add_argument("--hold", type=duration(0.2, 1e6), default=0, metavar="TIME",
                        help="hold each fault for this long, such as 15s (default: a few seconds, depending on the nemesis)")
    if seeded:
        parser.add_argument("--seed", type=number(int, 0, 2**63 - 1), help="seed the random choices (default: a random seed)")
    parser.add_argument("--network", help="inject network faults with proxy (default), namespaces (needs root) or virtual (needs --simulate). "
                        "--secure defaults to one of the last two")
    profiled(parser)
    secured(parser)
    shape.add_options(parser, duration(0.2, 1, bare=False))
    parser.add_argument("--control", default="", help="run servers or clients with this injected bug (see list)")
    parser.add_argument("--old", type=os.path.abspath, metavar="DIR", help="use the previous release in DIR for -n upgrade or upgrade-trial, or on all nodes of everyday")
    parser.add_argument("--out", metavar="DIR", help="write results to this new directory (default: store/TIMESTAMP-NAME)")
    as_json(parser)


def secured(parser):
    parser.add_argument("--secure", action="store_true", help="use mutual TLS with generated certificates")


def as_json(parser):
    parser.add_argument("--json", action="store_true", help="print the result as JSON on stdout, and other output on stderr")


def parser_of_all():
    parser = Parser(prog=COMMAND, description=TOP, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")
    add = lambda name, **rest: commands.add_parser(name, formatter_class=argparse.RawDescriptionHelpFormatter, **rest)

    one = add("test", help="run one test", description=TEST)
    one.add_argument("-w", "--workload", help="run this workload (see list). Required except with a program, --database or --simulate, "
                     "which default to register")
    one.set_defaults(program=None)
    one.add_argument("--endpoints", default="", metavar="HOST:PORT,...", help="check the safety of this running cluster while you cause faults. "
                     "The test uses only keys under a random prefix, and deletes them at the end")
    one.add_argument("--prefix", metavar="TEXT", help="put the random prefix of --endpoints under this one (default: the shortest that the user may use)")
    one.add_argument("--database", metavar="NAME|DIR", help="test another database: redis, etcd, or your own (jepsen/databases/README.md)")
    one.add_argument("-n", "--nemesis", help="inject these comma-separated nemeses, groups (see list) or Python files. The default is none, "
                     "holders for a program, the faults that expose the --control bug, or a mix for all-features")
    common(one)
    one.add_argument("--faults", default="", metavar="LIST", help="inject exactly these faults, with their start and end in seconds, such as "
                     "kill-leader@2-3.5,halves@3-6. The command of a shrunk test has this option")
    one.add_argument("--simulate", action="store_true", help="run on virtual time, so that a seed always gives the same result (Linux on x86-64)")
    one.add_argument("--inexact", action="store_true", help="simulate without namespaces (default: only where they are forbidden). A replay may then differ")
    one.add_argument("--stop-at", type=duration(0, 2e6), metavar="TIME", help="halt the simulation at this time of the report, for a debugger")
    one.add_argument("--above-ceiling", action="store_true", help="make everyday send more expensive writes than the leader admits")
    neighbour_options(one)
    for flag, variable in CREDENTIALS.items():
        one.add_argument(flag, dest=variable, metavar="TEXT", help=f"connect to --endpoints with this option of quorate (or set {variable})")

    every = add("test-all", help="run many tests", description="Run every workload under every -n, print a summary and exit with the worst exit code.\n\n"
                "  jepsen/run test-all --time 10\n  jepsen/run test-all -w register,bank -n partitions -n kill,pause")
    every.add_argument("-w", "--workload", help="run these comma-separated workloads (default: all except lock-unfenced, all-features, neighbours, job-queue, library, everyday and etcd-*)")
    every.add_argument("-n", "--nemesis", action="append", help="add a set of nemeses (repeatable, default: each group)")
    common(every, seconds=15)

    check = add("check", help="check histories", description="Check histories with quorate-check, using its exit codes and formats "
                "(jepsen/check/README.md).\n\n  jepsen/run check other.edn --report out.html\n  jepsen/run check other.edn --model register\n  jepsen/run check --corpus DIR")
    check.add_argument("files", nargs="*", metavar="FILE", help="check these histories (JSON lines, EDN or Jepsen logs)")
    check.add_argument("--report", metavar="PAGE", help="write an HTML report to this file")
    check.add_argument("--model", help="set the data model, such as register (default: inferred)")
    check.add_argument("--init", metavar="VALUE", help="set the initial value: nil, a number or text")
    check.add_argument("--nil-is-absent", action="store_true", help="check reads of nil as reads of an absent object, instead of skipping them")
    check.add_argument("--corpus", metavar="DIR", help="check all histories in a directory against its verdicts.txt")

    seeds = add("search", help="simulate many seeds, and shrink those that fail", description=search.DESCRIPTION)
    seeds.add_argument("--for", dest="budget", type=duration(1, 1e7), metavar="TIME", help="rotate through all workloads, faults and cluster "
                       "settings for this long, such as 10m, and write a summary")
    seeds.add_argument("--seeds", type=search.parse_seeds, metavar="FIRST..LAST", help="run these seeds (default with --for: new seeds each time)")
    seeds.add_argument("-j", "--jobs", type=number(int, 1, capacity.MAX_JOBS), metavar="N", help="run this many tests at once (default: one "
                       "per core, within the CPU quota and the free memory)")
    seeds.add_argument("--fail-fast", action="store_true", help="stop at the first invalid test")
    seeds.add_argument("-w", "--workload", help="take turns between these comma-separated workloads (default: all that can be simulated)")
    seeds.add_argument("-n", "--nemesis", help="inject these comma-separated nemeses or groups (default: the seed chooses a few)")
    common(seeds, seeded=False)
    seeds.set_defaults(nodes=None, read=None, time=None, rate=None, hold=None)  # A search must know which options were given.

    demo = add("demo", help="run a 30-second demo")
    demo.add_argument("name", help="choose stale-read, last-contact, split-brain, slow-disk or clock-skew")
    demo.add_argument("--out", metavar="DIR", help="write results to this new directory")

    rounds = add("kill_rounds", help="kill or pause nodes repeatedly", description=kill_rounds.DESCRIPTION)
    rounds.add_argument("--nodes", type=number(int, 1, 9), default=3, metavar="N", help="start this many nodes, 1 to 9 (default: 3)")
    rounds.add_argument("--rounds", type=number(int, 0, 10**6), default=12, metavar="N", help="run this many rounds (default: 12)")
    rounds.add_argument("--kinds", default="leader,any,all,pause", metavar="KINDS",
                        help=f"cycle through these fault kinds: {','.join(kill_rounds.KINDS)} (killed again while restarting). Default: %(default)s")
    rounds.add_argument("--small-logs", action="store_true", help="compact logs constantly, to force snapshots")
    rounds.add_argument("--writers", type=number(int, 1, 1000), default=12, metavar="N", help="run this many clients, which also read (default: 12)")
    rounds.add_argument("--seconds", type=duration(0.1, 1e5), default=1.5, metavar="S",
                        help="run the load this long before and during each fault (default: 1.5)")
    rounds.add_argument("--limit", type=duration(0.1, 1e5), default=2, metavar="S",
                        help="require strong reads to recover within this many seconds (default: 2)")
    rounds.add_argument("--seed", type=number(int, 0, 2**63 - 1), help="seed the random choices (default: a random seed)")
    rounds.add_argument("--control", choices=kill_rounds.CONTROLS, default="", help="inject one of the bugs listed above")
    secured(rounds)
    rounds.add_argument("--keep", action="store_true", help="keep the nodes' data directories")
    rounds.add_argument("--out", metavar="DIR", help="write results to this new directory (default: store/TIMESTAMP-kill-rounds)")
    as_json(rounds)

    caught = add("controls", help="verify that the checkers catch injected bugs")
    caught.add_argument("names", nargs="*", metavar="NAME", help="test these injected bugs (default: all)")
    caught.add_argument("--limit", type=duration(10, 1e5), default=300, metavar="S", help="spend at most this many seconds per bug (default: 300)")
    caught.add_argument("--seed", type=number(int, 0, 2**63 - 1), default=1, help="start with this seed (default: 1)")
    caught.add_argument("--out", metavar="DIR", help="write results to this new directory")
    caught.add_argument("--simulate", action="store_true", help="run on virtual time, which is faster and needs no root")
    as_json(caught)

    shown = add("serve", help="browse all reports", description="Serve the reports on 127.0.0.1.")
    shown.add_argument("directory", nargs="?", default=test.STORE, help="serve the runs in this directory (default: store)")
    shown.add_argument("--port", type=number(int, 0, 65535), default=8080, help="listen on this port, or 0 for any free port (default: %(default)s)")

    tried = add("lab", help="inject faults interactively in a browser", description="Start a cluster under light load and a web page on "
                "127.0.0.1.\nCut links, stop nodes and compare the read levels. Press Ctrl-C to stop.")
    tried.add_argument("--nodes", type=int, choices=(3, 5), default=3, help="start this many nodes (default: 3)")
    tried.add_argument("--port", type=number(int, 0, 65535), default=8090, help="listen on this port, or 0 for any free port (default: %(default)s)")
    tried.add_argument("--bug", default="", metavar="NAME", help="start nodes with this injected bug (see list)")
    tried.add_argument("--copy", nargs="?", const="", metavar="ENDPOINTS", help="start with a copy of that cluster's data (without a value: the "
                       "local cluster)")
    tried.add_argument("--out", metavar="DIR", help="save the report in this new directory (default: store/TIMESTAMP-lab)")
    tried.add_argument("--no-browser", action="store_true", help="print the URL without opening a browser")
    profiled(tried)

    spread = add("regions", help="measure each read level across simulated regions", description=regions.DESCRIPTION)
    spread.add_argument("--nodes", type=number(int, 1, 9), default=3, metavar="N", help="start this many voters, 1 to 9 (default: 3)")
    spread.add_argument("--learners", type=number(int, 0, 5), default=0, metavar="N", help="add this many learners, 0 to 5 (default: 0)")
    profiled(spread, "regions")
    spread.add_argument("--samples", type=number(int, 1, 1000), default=9, metavar="N", help="time this many calls per figure (default: 9)")
    spread.add_argument("--keep", action="store_true", help="keep the cluster running until Ctrl-C, and print commands to try")
    spread.add_argument("--out", metavar="DIR", help="write results to this new directory (default: store/TIMESTAMP-regions)")
    as_json(spread)

    as_json(add("list", help="list workloads, nemeses and injected bugs"))
    return parser, commands


def parse(arguments):
    """As parse_args(), with a hint for options that are none."""
    parser, commands = parser_of_all()
    if arguments[:1] == ["check"] and len(arguments) > 1 and not {"-h", "--help"} & set(arguments):
        return argparse.Namespace(command="check", words=arguments[1:])  # quorate-check knows more options than are listed here
    end = arguments.index("--") if "--" in arguments and arguments[0] in ("test", "test-all", "search") else len(arguments)
    options, rest = parser.parse_known_args(arguments[:end])
    command = commands.choices[options.command]
    if arguments[end:]:
        if options.command != "test":
            command.error(f"{options.command} cannot run a program: use {COMMAND} test -- PROGRAM")
        options.program = arguments[end + 1:]
    if rest:
        known = [word for action in command._actions for word in action.option_strings]  # pylint: disable=protected-access
        hint = ". A program must follow --" if options.command == "test" else ""
        command.error(unknown("option", rest[0], known) if rest[0].startswith("-") else f"unexpected argument '{rest[0]}'{hint}")
    return options


def new_seed():
    return random.SystemRandom().randrange(1 << 32)


def plan_from(options, simulate=False, **more):
    seed = new_seed() if options.seed is None else options.seed
    for_tls = "virtual" if simulate else "namespaces"
    return plans.Plan(nodes=options.nodes + (options.learners or 0), read=options.read, seconds=options.time, rate=options.rate,
                      clients=options.clients or plans.clients_for(options.rate, options.profile), profile=options.profile,
                      timeout=options.timeout or 1 + plans.allowance(options.profile), hold=options.hold, seed=seed, secure=options.secure,
                      network=options.network or (for_tls if options.secure and not options.profile else "proxy"),
                      control=options.control, simulate=simulate, old=options.old, shape=shape.Shape.of(options), **more)


@contextlib.contextmanager
def results(options):
    """Yields a list for what programs want to know: a line of JSON each, if they asked for it. People are told on stderr then."""
    lines = []
    with contextlib.redirect_stdout(sys.stderr) if options.json else contextlib.nullcontext():
        yield lines
    for line in lines if options.json else ():
        print(json.dumps(line))


def test_plan(options):
    """Returns the plan, and the nemeses that must not be left out."""
    if options.stop_at is not None and not (options.simulate and options.seed is not None):
        raise HarnessError("--stop-at replays a test, so it needs --simulate and --seed", USAGE)
    if options.inexact and (not options.simulate or options.stop_at is not None):
        raise HarnessError("--inexact needs --simulate, and cannot be combined with --stop-at", USAGE)
    if options.faults:
        plans.parse_nemeses(options.nemesis or "")  # loads the files whose nemeses --faults may name
        words = [*(options.nemesis or "").split(","), *(event.name for event in fault_list.parse(options.faults, 0))]
        options.nemesis = ",".join(dict.fromkeys(word for word in words if word not in ("", "none"))) or "none"
    usual = workload_named(options.workload).nemeses
    chosen = options.nemesis is not None or not usual
    if options.nemesis is None:
        recipe = controls.RECIPES.get(options.control, {})
        options.nemesis = recipe.get("nemeses", usual or ("none" if options.program is None else "holders"))
        if "hold" in recipe and not options.hold:
            options.hold, options.time = recipe["hold"], max(options.time, recipe.get("seconds", controls.ROUND))
    named = [word.strip() for word in options.nemesis.split(",")] if chosen else []  # what the user did not name may be left out
    program = None if options.program is None else Command.of(options.program)
    if not (options.workload or options.database or options.simulate or program):
        raise HarnessError(f"a workload is required: pass -w register, or see {COMMAND} list", USAGE)
    if options.endpoints and (options.database or options.control):
        raise HarnessError("--endpoints tests a running cluster and cannot be combined with --database or --control", USAGE)
    if options.secure and (options.endpoints or options.database):
        raise HarnessError("--secure cannot be combined with --endpoints or --database. To connect to a running "
                           "TLS cluster, use --tls-authority and the related options", USAGE)
    told = {variable: value for variable in CREDENTIALS.values() if (value := getattr(options, variable))}
    if told and not options.endpoints:
        raise HarnessError("--tls-authority and the related options need --endpoints. Use --secure for a test cluster", USAGE)
    if told.keys() & (spellings := {"QUORATE_TLS_AUTHORITY", "QUORATE_TLS_CA"}):
        os.environ.update(dict.fromkeys(spellings, ""))  # a flag overrides both variables
    os.environ.update(told)  # of all clients
    if options.database and options.control:
        raise HarnessError("--control injects a bug into quorated and cannot be combined with --database", USAGE)
    other = database.load(options.database) if options.database else None
    if other and options.read == plans.LEVELS:
        options.read = other.reads[0]
    plan = plan_from(options, workload=options.workload or "register", nemeses=plans.parse_nemeses(options.nemesis), database=other, endpoints=options.endpoints,
                     faults=options.faults, simulate=options.simulate, stop_at=options.stop_at, above_ceiling=options.above_ceiling, inexact=options.inexact,
                     program=program)
    if program:
        check_fits(plan)
    if options.simulate:
        plan.nemesis_words = options.nemesis if chosen or options.control else None
    plan.neighbour_options = neighbours.Options(options.bursts, options.memory, options.untimed)
    if options.untimed:
        plan.timeout = plan.limit = neighbours.UNTIMED_TIMEOUT
    if other and not options.clients:
        plan.clients = database.CLIENTS
    plan.prefix = options.prefix
    if plan.endpoints:
        plan.nodes = len(plan.endpoints.split(","))
    return plan, named


def do_test(options):
    plan, named = test_plan(options)
    with results(options) as lines:
        code, directory = test.run(plan, options.out, named)
        if plan.control in controls.RECIPES and code != INVALID:
            test.say(f"the injected bug was not detected in this run: {COMMAND} controls {plan.control} retries until it is")
        lines.append({"directory": str(directory), "seed": plan.seed, **json.loads((directory / "results.json").read_text("utf-8"))})
    return code


def do_test_all(options):
    known = [name for name, kind in plans.workloads().items() if not (kind.has_own_clients or kind.expected_invalid)]
    names = options.workload.split(",") if options.workload else known
    for name in names:
        plans.check_workload(name)
    sets = options.nemesis or list(nemesis.GROUPS)
    for text in sets:
        plans.parse_nemeses(text)
    with results(options) as lines:
        return suite.run_all(plan_from(options, workload=""), names, sets, options.out, lines.append)


def given_options(options):
    return {name: value for name, value in vars(options).items() if value is not None}


def rotation_of(options, inexact=False):
    defaults = vars(parse(["test", "--simulate"])) | {"inexact": inexact}
    return rotation.Rotation(given_options(options), lambda chosen: test_plan(argparse.Namespace(**defaults | chosen))[0])


def real_time_rotation_of(options, machine):
    defaults = vars(parse(["test"]))

    def make_plan(chosen):
        plan, _ = test_plan(argparse.Namespace(**defaults | chosen))
        plan.nemesis_words = chosen["nemesis"]  # A group may contain faults that the test must leave out.
        return plan
    return rotation.Rotation(given_options(options) | {"network": machine.network}, make_plan, machine.unavailable)


def do_timed_search(options):
    try:
        tests, jobs, notes = rotation_of(options, launcher.needs_inexact()), capacity.choose(options.jobs), []
    except launcher.CannotSimulate as error:
        if options.seeds:  # They stand for simulated tests.
            raise
        machine = RealTime.survey(error.reason, options.network)
        tests, jobs, notes = real_time_rotation_of(options, machine), machine.jobs, machine.notes()
    with results(options) as lines:
        code, summary = timed_search.TimedSearch(options.seeds, tests.plan_of, options.out, options.fail_fast, notes).run(options.budget, jobs)
        lines.append(summary)
    return code


def do_search(options):
    if options.budget:
        return do_timed_search(options)
    if not options.seeds:
        raise HarnessError("a search needs a limit: pass --for 10m or --seeds 1..200", USAGE)
    recipe = controls.RECIPES.get(options.control)
    workloads = options.workload.split(",") if options.workload else [recipe["workload"]] if recipe else search.all_workloads(options.secure)
    if not options.workload:
        named, network = (options.nemesis or "").split(","), options.network or "proxy"
        workloads = [name for name in workloads if not plans.unsuitable(plans.Plan(name, network=network), named)] or workloads
    given = vars(parse(["test", "--simulate"])) | given_options(options) | {"inexact": launcher.needs_inexact()}

    def plan_of(seed):
        plan, _ = test_plan(argparse.Namespace(**given | {"seed": seed, "workload": workloads[seed % len(workloads)]}))
        if options.nemesis or recipe or plan.kind.scenario:
            return plan
        if not options.network and not options.profile:
            plan.network = search.seeded_network(seed)
        return search.with_seeded_nemeses(plan)
    for seed in range(len(workloads)):
        test.check(plan_of(seed), (options.nemesis or "").split(","))

    def report(line, out=sys.stdout):
        if options.json:
            print(json.dumps(line), file=out, flush=True)
    with results(options):
        return search.Search(options.seeds, plan_of, report, options.fail_fast).run(options.out, capacity.choose(options.jobs))


def do_check(options):
    if not hasattr(options, "words"):
        raise HarnessError("pass either history files or --corpus DIR", USAGE)
    plans.need_programs("quorate-check")
    return recheck.run(options.words)


def do_demo(options):
    from harness import demos  # pylint: disable=import-outside-toplevel
    return demos.run(options.name, options.out)


def do_controls(options):
    with results(options) as lines:
        return controls.run(options.names, options.limit, options.seed, options.out, lines.append, options.simulate)


def do_kill_rounds(options):
    options.seed = new_seed() if options.seed is None else options.seed
    with results(options) as lines:
        code, result = kill_rounds.run(options)
        lines.append(result)
    return code


def do_serve(options):
    if not os.path.isdir(options.directory):
        raise HarnessError(f"directory {options.directory} does not exist: {COMMAND} test creates it")
    try:
        serve.serve(options.directory, options.port)
    except OSError as error:
        raise HarnessError(f"port {options.port}: {error.strerror}. Use --port 0 for any free port") from None
    return 0


def do_lab(options):
    from lab import main as lab  # pylint: disable=import-outside-toplevel
    plans.need_programs("quorated", "quorate-proxy", "quorate-check")
    if options.bug:
        plans.check_control(options.bug)
    return lab.run(options.nodes, options.port, not options.no_browser, options.bug, options.out, options.copy, options.profile)


def do_regions(options):
    # A leader priority would move the leader back during the second measurement.
    placement = profile.Placement(options.profile, options.nodes, options.learners, prefer_first_region=False)
    return regions.run(placement, options.samples, options.keep, options.json, options.out)


def do_list(options):
    there = {"workloads": {name: kind.help for name, kind in plans.workloads().items()},
             "bursts (-w neighbours)": neighbours.describe_bursts(),
             "nemeses": {name: kind.help for name, kind in nemesis.REGISTRY.items()},
             "groups of nemeses": {name: " ".join(members) for name, members in nemesis.GROUPS.items()},
             "databases": {name: f"reads: {', '.join(reads)}" for name, reads in database.known().items()}}
    if (BIN / "quorated-controls").exists():
        there["controls (servers with a known bug)"] = plans.controls()
    there["controls (clients with a known bug)"] = {name: f"{entry['help']} (-w {entry['workload']})"
                                                    for name, entry in plans.client_controls().items()}
    if options.json:
        print(json.dumps(there))
        return 0
    for title, entries in there.items():
        print(title)
        for name, text in entries.items():
            print(f"  {name:<24} {text}")
    return 0


def main(arguments=None):
    options = parse(sys.argv[1:] if arguments is None else [str(word) for word in arguments])
    do = {"test": do_test, "test-all": do_test_all, "check": do_check, "demo": do_demo, "controls": do_controls, "kill_rounds": do_kill_rounds,
          "lab": do_lab, "regions": do_regions, "search": do_search, "serve": do_serve, "list": do_list}[options.command]
    try:
        return do(options)
    except HarnessError as error:
        print(f"{COMMAND}: {error}", file=sys.stderr)
        return error.code
    except (ClusterError, NetworkError) as error:
        print(f"{COMMAND}: {error}", file=sys.stderr)
        return BUG
    except BrokenPipeError:  # whoever read what we say has gone
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return BUG
    except OSError as error:
        hint = f". Results are written to --out, and the nodes' data to {tempfile.gettempdir()} (TMPDIR)" if error.errno == errno.ENOSPC else ""
        print(f"{COMMAND}: {error}{hint}", file=sys.stderr)
        return BUG
    except KeyboardInterrupt:
        print(f"{COMMAND}: interrupted, all processes stopped", file=sys.stderr)
        return INTERRUPTED
    except Exception:  # pylint: disable=broad-except
        traceback.print_exc()
        print(f"{COMMAND}: this is a bug in the test harness, not in the cluster", file=sys.stderr)
        return BUG
