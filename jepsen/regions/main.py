"""The sequence of a run: start the cluster, measure with the leader in two regions, and write the results."""

import contextlib
import dataclasses
import json
import shlex
import sys
import time
from pathlib import Path
from typing import Callable

from cluster import Cluster
from harness import INVALID, VALID, plan, test
from harness.test import say
from net.profile import DEFAULT_ELECTION_TIMEOUT_MS, Placement
from processes import BIN
from regions import deployment, page, tables
from regions.measure import Measurer
from regions.results import Region, Report

DESCRIPTION = """Start a temporary cluster in simulated regions, and measure each read level, puts and locks from each region.
The tables show the latency, its physical limit and the proven age, first with the leader in the first region and then in
the second. Voters take the regions in turn, and learners start from the last region. Root is not needed.

  ./run regions
  ./run regions --nodes 5 --learners 2
  ./run regions --round-trips us-eu=90ms,us-asia=150ms,eu-asia=220ms
  ./run regions --keep                     keep the cluster running, and print commands to try

Results are written to store/TIMESTAMP-regions: regions.html (charts), regions.md, regions.json and node logs.
The exit code is 1 if a call failed or the leader changed. See docs/operations/multi-region.md."""


def run(placement: Placement, samples: int, keep: bool, as_json: bool, out: str | None) -> int:
    plan.need_programs("quorated", "quorate", "quorate-proxy", "quorate-latency")
    plan.check_room(len(placement.nodes))
    directory = test.new_directory("regions", out)
    report = Report(placement.profile.describe(), samples, regions_of(placement), [], str(directory / "regions.html"))
    show = note if as_json else say
    show(f"Round trips: {report.round_trips}\n{'. '.join(map(tables.members, report.regions))}")
    if placement.profile.election_timeout_ms > DEFAULT_ELECTION_TIMEOUT_MS:
        show(f"The election timeout is raised to {placement.profile.election_timeout_ms} ms for these round trips")
    progress("Starting the nodes")
    with test.interruptible(), deployment.deploy(placement, directory) as cluster:
        for leader in range(1, min(placement.voters, 2) + 1):
            region = placement.region_of(leader)
            progress(f"Moving the leader to {region}")
            deployment.move_leader(cluster, leader)
            result = Measurer(cluster, placement, leader, samples).run(
                lambda step: progress(f"Leader in {region}: {step}")
            )
            report.rounds.append(result)
            progress("")
            show(f"\n{tables.text(report.regions, result)}\n")
        write_files(report, directory)
        show(f"{tables.LEGEND}\n\nCharts: {report.page}")
        if as_json:
            say(json.dumps(dataclasses.asdict(report)))
        if keep:
            deployment.move_leader(cluster, 1)
            wait_for_interrupt(show, suggestions(cluster, placement, directory))
    return INVALID if any(result.problems for result in report.rounds) else VALID


def note(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def progress(step: str) -> None:
    """Rewrites one line on a terminal. An empty step clears it."""
    if sys.stderr.isatty():
        print(f"\r\033[K{step}", end="", file=sys.stderr, flush=True)
    elif step:
        note(f"  {step}")


def regions_of(placement: Placement) -> list[Region]:
    return [
        Region(
            name,
            [node for node in placement.nodes_in(name) if not placement.is_learner(node)],
            [node for node in placement.nodes_in(name) if placement.is_learner(node)],
            placement.nearest_majority_ms(name),
        )
        for name in placement.profile.regions
    ]


def write_files(report: Report, directory: Path) -> None:
    Path(report.page).write_text(page.render(report), encoding="utf-8")
    (directory / "regions.json").write_text(json.dumps(dataclasses.asdict(report), indent=1) + "\n", encoding="utf-8")
    (directory / "regions.md").write_text(
        "\n\n".join(tables.markdown(report.regions, result) for result in report.rounds) + "\n", encoding="utf-8"
    )


def suggestions(cluster: Cluster, placement: Placement, directory: Path) -> str:
    """Writes one script per region that runs the CLI from there, and returns commands that use them."""
    scripts = []
    for region, routes in cluster.network.client_routes.items():
        script = directory / f"quorate-in-{region}"
        script.write_text(
            f"#!/bin/sh\nexport QUORATE_ENDPOINTS={cluster.endpoints()}\nexport QUORATE_ROUTE={routes}\n"
            f'exec {shlex.quote(str(BIN / "quorate"))} "$@"\n',
            encoding="utf-8",
        )
        script.chmod(0o755)
        cluster.at_stop.append(lambda script=script: script.unlink(missing_ok=True))
        scripts.append(script.name)
    commands = [
        f"{scripts[0]} put colour green",
        *(f"{script} get colour --explain" for script in scripts),
        f"{scripts[-1]} get colour --read bounded:250ms --explain",
        f"{scripts[-1]} get global/{placement.region_of(1)} --read strong-local --explain",
        f"{scripts[-1]} bench --workload get --read eventual --keys 100 --clients 4 --duration 3s",
        f"{scripts[0]} status",
        f"{scripts[0]} doctor",
        f"{scripts[0]} leader move {placement.voters}",
    ]
    return "\n".join(
        [
            f"\nThe cluster is running, with the leader in {placement.region_of(1)}. Each script runs the CLI from one "
            "region. In another terminal:\n",
            f"  cd {shlex.quote(str(directory))}",
            *(f"  ./{command}" for command in commands),
            f"\nStatus page: http://{cluster[1].host}:{cluster[1].http_port}/",
            "Press Ctrl-C to stop the cluster and delete its data.",
        ]
    )


def wait_for_interrupt(show: Callable[[str], None], invitation: str) -> None:
    with contextlib.suppress(KeyboardInterrupt):
        show(invitation)
        while True:
            time.sleep(1)
