"""One test: a cluster, faults, clients, and the history of it all."""

import contextlib
import itertools
import os
import signal
import subprocess
import sys
import threading
import time
from datetime import datetime
from pathlib import Path

import nemesis
import net
import simulated
import situations
from cluster import Cluster, ClusterError
from harness import HarnessError, INTERRUPTED, crashes, fault_list, http_ports, outcome, plan as plans, shape, terms, timing, verification
from harness.all_features import rebuilds
from harness.database import DatabaseCluster
from harness.database_driver import DatabaseDriver
from harness.driver import Driver
from harness.etcd.driver import EtcdDriver
from harness.eventual import prober as eventual_prober
from harness.health import prober
from harness.program import run as programs, verdict as program_verdict
from harness.proof import rejections, run as proofs
from harness.recording import Recording, Sampler, Stalls
from harness.remote import RemoteCluster, RemoteSampler
from harness.simulation import run as simulation, tuning
from installation import STORE
from net import sites
from processes import INTERRUPTS, undisturbed

START_TIMEOUT = 60


def say(text):
    try:
        print(text, flush=True)
    except BrokenPipeError:  # nobody reads it any more: no reason to leave a test half-way
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
    except OSError:
        pass  # a full disk: what comes next may find room


def new_directory(title, out=None):
    """The test's own, new or empty."""
    directory = Path(out).resolve() if out else STORE / f"{datetime.now():%Y%m%dT%H%M%S}-{title}"
    try:
        if out:
            directory.mkdir(parents=True, exist_ok=True)
            if any(directory.iterdir()):
                raise HarnessError(f"{directory} is not empty: choose a new directory")
            return directory
        STORE.mkdir(parents=True, exist_ok=True)
        for number in itertools.count(2):
            try:
                directory.mkdir()
                break
            except FileExistsError:  # another test began in the same second
                directory = directory.with_name(f"{directory.name.split('~')[0]}~{number}")
        outcome.link_latest(directory)
        return directory
    except OSError as error:
        raise HarnessError(f"cannot write to {directory}: {error.strerror}. Choose another directory with --out") from None


class Progress:
    """A line now and then: every second on a terminal, else every five."""

    KINDS = ("ok", "fail", "info")

    def __init__(self, seconds):
        self.seconds, self.every = seconds, 1 if sys.stdout.isatty() else 5
        self.pending = dict.fromkeys(self.KINDS, 0)
        self.slowest = 0
        self.runner = None

    def tell(self, report):
        for name in self.KINDS:
            self.pending[name] += report[name]
        self.slowest = max(self.slowest, report["slowest_us"])
        if report["at"] % self.every:
            return
        faults = ", ".join(self.runner.active) if self.runner else ""
        rates = ", ".join(f"{count} {name}" for name, count in self.pending.items())
        say(f"{report['at']:4} s  {rates}, slowest {self.slowest / 1000:.0f} ms{'; ' + faults if faults else ''}")
        self.pending, self.slowest = dict.fromkeys(self.KINDS, 0), 0


def run(plan, out=None, named=(), tell=say):
    """Runs it and judges it; returns (exit code, directory). Ctrl-C or SIGTERM end it early; it is judged all the same, but half a
    test has not passed, and whoever runs many wants to stop: that is INTERRUPTED, whatever was found."""
    check(plan, named)
    if plan.simulate:
        simulation.adapt_to_machine(plan)
    directory = new_directory(plan.title, out)
    program = programs.Run(plan.program, directory, tell) if plan.program else None
    with interruptible():
        if plan.simulate:
            outcome.write_repro(directory, plan)
            recorded = simulation.record(plan, directory, tell)
            rows, notes, more = recorded.rows, recorded.notes, recorded.summary()
        else:
            (rows, notes), more = record(plan, directory, named, tell, program), None
    with undisturbed() as came:  # a second Ctrl-C must not cost the report
        if program:
            found = program_verdict.conclude(program, tell)
            rows, notes, more = found.rows + rows, notes + found.notes, {"program": found.summary}
        code = outcome.judge(directory, rows, notes, tell, more=more)
        plan.interrupted |= bool(came)
        came.clear()
    return INTERRUPTED if plan.interrupted else code, directory


def check(plan, named):
    if plan.simulate:
        simulation.check(plan)
    plans.check(plan, named)


def record(plan, directory, named, tell, program=None):
    """Runs the cluster, the faults and the clients. Returns the rows and notes of the harness's own checkers."""
    recording = Recording(directory / "history.jsonl")
    try:
        return _carry_out(plan, directory, recording, named, tell, program)
    except (ClusterError, net.NetworkError, nemesis.NemesisError, OSError, subprocess.SubprocessError) as error:
        raise HarnessError(str(error)) from None
    finally:
        recording.close()


def schedule(plan):
    if plan.faults:
        return fault_list.parse(plan.faults, plan.seed)
    return plan.events or plan.kind.schedule(plan.nemeses, plan.seed, plan.seconds, plan.hold)


def _cluster(plan):
    if plan.endpoints:
        return RemoteCluster(plan)
    if plan.kind.measures_load and not (plan.nemeses or plan.profile) and plan.network == "proxy":  # the proxy would only take CPU
        return Cluster(plan.nodes, plan.flags, plan.keep)
    clients = not plan.database and any(nemesis.REGISTRY[name].needs_client_links for name in plan.nemeses)
    network = net.make(plan.network, seed=plan.seed, clients=clients, placement=plan.placement)
    if plan.database:
        return DatabaseCluster(plan.database, plan.nodes, plan.keep, network)
    return Cluster(plan.nodes, plan.flags, plan.keep, network=network, spares=plan.spares)


def _carry_out(plan, directory, recording, named, tell, program):
    cluster = None
    try:
        with undisturbed():
            cluster = _cluster(plan)
            cluster.older = Path(plan.old) if plan.old else None
            if plan.secure:
                cluster.secure()
            if plan.etcd or program:
                cluster.serve_etcd()
        if plan.shape.changes_nodes:
            plan.shape.configure(cluster, distant=bool(plan.profile))
        plans.leave_out(plan, cluster, named)
        left_out = [f"left out: {', '.join(name for name, its in plan.left_out.items() if its == why)}: {why}"
                    for why in dict.fromkeys(plan.left_out.values())]
        notes = left_out + (plan.kind.load().prepare(plan, cluster) if plan.kind.run else [])
        if plan.faults and (idle := sorted(set(plan.nemeses) - {event.name for event in schedule(plan)})):
            notes.append(f"--faults replaces the schedule, so these nemeses inject nothing: {', '.join(idle)}")
        if plan.simulate:
            notes += tuning.choose_settings(plan, cluster)
        for note in notes:
            tell(note)
        if not (plan.endpoints or plan.database):
            situations.collect(cluster, directory)
        nemesis.prepare(cluster, plan.nemeses)
        if plan.has_sites:
            sites.place_clients(cluster)
        if plan.probes_health:
            prober.prepare(cluster)
        if not plan.simulate:
            outcome.write_repro(directory, plan)
    except BaseException:
        if cluster:
            cluster.stop()
        raise
    for node in cluster:
        node.log_path = directory / f"node{node.id}.log"
        if plan.control and not plan.client_control:
            node.plant(plan.control)
    events = schedule(plan)
    where = plan.endpoints or f"{plan.nodes} nodes, {plan.network}{', TLS' if plan.secure else ''}"
    if plan.profile:
        where += f", round trips {plan.profile.describe()}"
    tell(f"{plan.workload}, {where}, seed {plan.seed}: {len(events)} faults in {plan.seconds:g} s")
    with cluster:
        cluster.wait_ready(START_TIMEOUT)
        if not plan.endpoints:
            cluster.check_preloads()
        if plan.shape.learners:
            shape.demote_learners(cluster)
        if plan.spares:
            cluster.route_to_spares()
        if plan.secure:
            cluster.restrict()
        if plan.secure and plan.reads_locally and not plan.kind.run:  # its clients change the global prefixes
            cluster.administer("user", "set", "client", "--roles", "clients,operators")
        if program:
            program.prepare(cluster)
        elif plan.kind.history_prefix and not plan.endpoints:
            cluster.enable_history(plan.kind.history_prefix, plan.kind.retention)
        if plan.endpoints:  # one is enough to find all
            plan.nodes = len(cluster.members)
            tell(f"all keys are under {cluster.prefix}, and are deleted at the end")
        with (plan.kind.load().Run(plan, cluster, recording) if plan.kind.run else contextlib.nullcontext() as features,
              proofs.Proof(plan, cluster) if proofs.applies(plan) else contextlib.nullcontext() as proof):
            rows, watched = _watch(plan, cluster, events, recording, tell, features, proof, program)
        if any(row["name"] == "verify" for row in rows):  # The members have already diverged.
            return rows, notes + watched
        verified, skipped = _verify(plan, cluster, all(row["valid"] is True for row in rows if row["name"] == "faults"))
        for note in skipped:
            tell(note)
        return rows + verified, notes + watched + skipped


def _verify(plan, cluster, healed):
    """Ctrl-C ends it, and the history is judged all the same."""
    try:
        return verification.conclude(plan, cluster, healed)
    except KeyboardInterrupt:
        plan.interrupted = True
        return verification.conclude(plan, cluster)


def _watch(plan, cluster, events, recording, tell, features, proof, program):
    progress = Progress(plan.seconds)
    header = {**plan.members, "backend": plan.network, "started_unix_us": time.time_ns() // 1000, "args": plan.arguments(),
              "faults": plan.nemeses, "read": plan.read, "control": plan.control, "recovery_us": int(plan.recovery * 1e6),
              "timeout_us": int(plan.timeout * 1e6), "records_crashes": not plan.endpoints, **timing.header(plan)}
    if features:
        header |= {"workload": plan.workload, "model": "register"}
    if program:
        header["program"] = str(plan.program)
    if plan.left_out:
        header["left_out"] = list(plan.left_out)
    if plan.spares:
        header["spares"] = plan.spares
    if plan.endpoints:
        del header["backend"]
        header |= {"external": True, "prefix": cluster.prefix}
    if plan.database:
        header["database"] = plan.database.folder.name
    recording.origin_us = time.monotonic_ns() // 1000
    if plan.simulate:
        header["simulated"] = True
        simulated.call("StartHistory")  # --stop-at counts from here
    driver = _driver(plan, cluster, recording, header, progress.tell if tell is say else lambda report: None)
    runner = nemesis.Runner(cluster, events, recording.emit, recording.now_us, lambda text: tell(f"      {text}"))
    progress.runner = runner
    health = prober.Prober(cluster, recording) if plan.probes_health else None
    eventual = eventual_prober.Prober(plan, cluster, recording) if eventual_prober.applies(plan) else None
    code = None
    try:
        driver.wait_ready()
        if features:
            features.start()
        if cluster.network:
            recording.emit({"links": cluster.network.links(), "at": 0})
        with (undisturbed() as interrupts, Stalls(cluster.directory) as stalls,
              (RemoteSampler if plan.endpoints else Sampler)(cluster, recording), program or contextlib.nullcontext()):
            try:
                if program:
                    program.start(cluster, recording)
                with (health or contextlib.nullcontext(), eventual or contextlib.nullcontext(),
                      crashes.recorded([] if plan.endpoints else cluster.all_nodes, recording), runner):  # heals on the way out
                    _wait(driver, plan, interrupts, features.is_finished if plan.kind.ends_test else lambda: runner.ends_test)
            finally:
                code = driver.finish(3 * plan.timeout)
            if program:
                program.finish(cluster, runner.faults, interrupts)
            plan.interrupted = bool(interrupts)
            interrupts.clear()
    finally:
        driver.kill()
    more = [plan.afterwards(cluster, recording)] if plan.afterwards and code == 0 and not plan.interrupted else []
    for number, stall in enumerate(() if plan.endpoints else stalls.faults(recording.origin_us), max(len(events), runner.begun) + 1):
        recording.emit({"fault": "machine-stalled", "id": number, "nodes": sorted(cluster.nodes), **stall})
    stalled = [(stall["at"], stall["until"]) for stall in stalls.faults(recording.origin_us)]
    if health:
        more.append(health.conclude(stalled))
    if eventual:
        more.append(eventual.conclude(runner.faults, stalled))
    if plan.etcd:
        more += driver.rows()
    if plan.kind.restarts_nodes:
        more += _prove(plan, proof, recording, runner, health, tell)
    if features and not plan.interrupted:
        more += features.conclude()
    if not plan.interrupted and code == 0:
        recording.emit({"end": recording.now_us()})
    if not plan.kind.restarts_nodes:
        more += _prove(plan, proof, recording, runner, health, tell)
    notes = ["interrupted: the test did not finish"] if plan.interrupted else []
    return _findings(plan, cluster, runner, driver, code, recording) + more, notes + runner.passed


def _prove(plan, proof, recording, runner, health, tell):
    """Ctrl-C ends the proof of service, and the history is judged all the same. The test cannot be valid then."""
    if not proof or plan.interrupted:
        return []
    tell("checking that the cluster still serves ...")
    rejected = rejections.unexplained(health.samples if health else [], runner.faults, plan.recovery)
    try:
        Sampler(runner.cluster, recording).sample_once()  # A report shows the nodes at the start of a failed proof.
        return [proof.conclude(recording.now_us(), not runner.errors, rejected)]
    except KeyboardInterrupt:
        plan.interrupted = True
        return [outcome.row("service", "unknown", "the proof of service was interrupted")]


def _driver(plan, cluster, recording, header, tell):
    if plan.etcd:
        return EtcdDriver(plan, cluster, recording.path, recording.origin_us, header, tell)
    if plan.database:
        nodes = ",".join(f"{node.id}={node.endpoint}" for node in cluster)
        return DatabaseDriver(plan, plan.database, nodes, recording.path, recording.origin_us, header, tell)
    return Driver(plan.register_part(), cluster.endpoints(), recording.path, recording.origin_us, header, tell,
                  cluster.environment | http_ports.environment(plan, cluster),
                  cluster.network.client_routes.values() if cluster.network else (),
                  cluster.workload_options() if plan.endpoints else [*_variety(plan), *programs.workload_options(plan)])


def _variety(plan):
    """Calls give up early only in simulations with faults. Elsewhere, people and tests take a failed call for a symptom."""
    return ["--vary", *(["--impatient"] if plan.simulate and plan.nemeses else [])]


def _wait(driver, plan, interrupts, is_finished):
    """Until the clients are done, are late beyond hope (finish() does what can be done), or somebody has had enough."""
    deadline = time.monotonic() + plan.seconds + 60
    while not driver.wait(0.2) and time.monotonic() < deadline and not is_finished():
        if interrupts:
            say("interrupted: healing faults, stopping clients and checking the history ...")
            return


def _nodes_row(plan, cluster, runner):
    ended = [f"node {node.id} had exited unexpectedly with {one} before a fault restarted it"
             for node in cluster for one in dict.fromkeys(node.exits)]
    ended += runner.ended + [f"node {node.id} exited with {node.last_exit()}" for node in cluster
                            if not node.running and not node.paused]
    corrupt = []
    if any(name in rebuilds.JUDGED_FAULTS for name in plan.nemeses):
        corrupt = [f"node {node.id} rebuilt its database without lasting damage" for node in cluster
                   if rebuilds.has_unexplained_rebuild(node)]
    elif plan.simulate:  # On real time, the disk or a user's own nemesis may have caused it.
        corrupt = [f"node {node.id} found corruption that no fault had caused: {rebuilds.first_finding(node)}" for node in cluster
                   if rebuilds.has_unexplained_corruption(node)]
    # On real time, a user's own nemesis may restore a backup, after which terms can repeat.
    shared = terms.with_several_leaders(node.log_text() for node in cluster.all_nodes) if plan.simulate else []
    causes = {cause: len(found) for cause, found in (("two-leaders", shared), ("nodes", ended), ("corruption", corrupt)) if found}
    row = outcome.row("nodes", not causes, "; ".join(shared + ended + corrupt) or "no unexpected exits", plan.nodes)
    return row | {"causes": causes} if causes else row


def _findings(plan, cluster, runner, driver, code, recording):
    rows = [] if plan.endpoints else [_nodes_row(plan, cluster, runner)]
    if plan.nemeses or plan.events:
        rows.append(outcome.row("faults", "unknown" if runner.errors else True, "; ".join(runner.errors) or "all that began were healed",
                                runner.begun))
    if runner.divergences:
        rows.append(outcome.row("verify", False, runner.divergences[0], plan.nodes))
    if runner.intrusions:
        rows.append(outcome.row("identity", False, runner.intrusions[0], plan.nodes))
    rows += outcome.clients_rows("the clients", code, driver.complaint())
    if recording.error:
        rows.append(outcome.row("history", "unknown", f"the history is incomplete because a write failed: {recording.error}"))
    return rows


@contextlib.contextmanager
def interruptible():
    """SIGTERM and SIGHUP do what Ctrl-C does; and that, also where a shell in the background has turned it off."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return

    def interrupt(*_):
        raise KeyboardInterrupt
    before = {number: signal.signal(number, interrupt) for number in INTERRUPTS}
    try:
        yield
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
