#!/usr/bin/env python3
"""Take the manual's screenshots of the console, of the lab and of a partition test report.

The script starts its own clusters on 127.0.0.1 and needs Chromium. It runs the programs in $QUORATE_BIN, or else in
build/release/bin, and does not build them.

Examples:
  tools/scripts/screenshots.py                           # update all files in docs/images
  tools/scripts/screenshots.py --only lab --out /tmp     # write /tmp/lab.png
  tools/scripts/screenshots.py --only report --report store/latest/report.html
"""

import argparse
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "jepsen"), str(ROOT / "tests" / "integration")]

import browser  # type: ignore[import]  # noqa: E402
from cluster import BIN, Cluster  # noqa: E402
from harness import INVALID, USAGE, HarnessError, plan  # noqa: E402
from lab_support import Lab, answers, box, healthy  # type: ignore[import]  # noqa: E402

WIDTH = 1280
LAB_HEIGHT = 720
MAX_BYTES = 250_000
CONSOLE_LOADS = (("ycsb-a", "strong", "160"), ("get", "bounded:1s", "120"), ("get", "eventual", "60"))
# The test that docs/guides/partition-testing.md walks through.
FAILING_TEST = "test -w register -n pause-one --read strong,bounded:50ms --control last-contact --time 15".split()
VALID_TEST = "test -w register -n partitions,kill --time 30 --seed 475722086".split()
TIMELINE_HEIGHT = 1000
IMAGES = ("console", "lab", "report", "report-timeline")
SEEDS = range(1, 6)  # timing decides whether a run exposes the bug


def open_page(page: browser.Browser, address: str, **options: str) -> None:
    """Turns off animations, and sets the colour scheme and the font, which otherwise depend on the machine."""
    page.call(
        "Emulation.setEmulatedMedia",
        features=[
            {"name": "prefers-color-scheme", "value": "light"},
            {"name": "prefers-reduced-motion", "value": "reduce"},
        ],
    )
    page.open(address, **options)
    page.run("""document.body.style.fontFamily = '"Liberation Sans", sans-serif'""")


def photograph_lab(image: Path) -> None:
    """Shows an isolated follower that serves some read levels and rejects the others."""
    lab = Lab()
    try:
        first_leader = lab.wait(healthy)["through"]
        with browser.Browser(WIDTH, LAB_HEIGHT) as page:
            open_page(page, lab.address)
            lab.order("bound", max_age_us=5_000_000)
            # An earlier partition and a failover fill the timeline, which spans 30 s.
            time.sleep(5)
            lab.order("node", node=first_leader, do="isolate")
            time.sleep(9)
            leader = lab.wait(healthy, lab.order("heal"))["through"]
            follower = 3 if leader == 2 else 2
            page.run(f"document.querySelectorAll('.node')[{follower - 1}].click()")
            time.sleep(9)
            lab.order("node", node=follower, do="isolate")
            time.sleep(4.1)  # within the bound, and long enough for the timeline to label the fault
            page.screenshot(image)
            if answers(lab.wait(bool), follower) != {"bounded", "eventual"}:
                raise HarnessError(f"{image} may show the wrong moment. Try again on a less busy machine.")
    finally:
        lab.end()
        lab.directory.cleanup()


def photograph_console(image: Path) -> None:
    """Shows a cluster in three zones after a minute of light load at three read levels."""
    cluster = Cluster(3)
    for node in cluster:
        node.flags += ["--zone", f"eu-west-1{'abc'[node.id - 1]}"]
    with cluster, browser.Browser(WIDTH) as page:
        cluster.wait_ready()
        bench = [
            str(BIN / "quorate"),
            "--endpoints",
            cluster.endpoints(),
            "bench",
            "--keys",
            "1000",
            "--duration",
            "68s",
        ]
        loads = [
            subprocess.Popen(
                [*bench, "--workload", workload, "--read", level, "--rate", rate], stdout=subprocess.DEVNULL
            )
            for workload, level, rate in CONSOLE_LOADS
        ]
        time.sleep(66)  # until the initial writes have left the charts
        open_page(
            page, f"http://{cluster[1].host}:{cluster[1].http_port}/", ready="document.getElementById('minutes-1')"
        )
        page.run("document.getElementById('minutes-1').click()")
        _, top, _, height = box(page, "figure:nth-child(4)")
        page.size(WIDTH, int(top + height) + 8)
        page.screenshot(image)
        for load in loads:
            load.wait()


def run_failing_test(directory: Path) -> Path:
    """Returns the report of the first run that catches the injected bug."""
    for seed in SEEDS:
        out = directory / f"seed-{seed}"
        done = subprocess.run(
            [ROOT / "jepsen" / "run", *FAILING_TEST, "--seed", str(seed), "--out", out],
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode == INVALID:
            return out / "report.html"
        if done.returncode >= USAGE:
            raise HarnessError(f"the partition test exited with code {done.returncode}: {done.stderr.strip()}")
    raise HarnessError(f"the injected bug was not caught in {len(SEEDS)} runs. Try again.")


def photograph_report(report: Path, image: Path) -> None:
    """Shows the summary and the violations of the first cause."""
    with browser.Browser(WIDTH) as page:
        open_page(page, report.resolve().as_uri())
        _, top, _, height = box(page, ".violations ol")
        page.size(WIDTH, int(top + height) + 16)
        page.screenshot(image)


def photograph_timeline(image: Path) -> None:
    """Runs a valid test, and shows its timeline from the legend to the clients."""
    with tempfile.TemporaryDirectory(prefix="quorate-screenshots-") as out:
        done = subprocess.run(
            [ROOT / "jepsen" / "run", *VALID_TEST, "--out", out], capture_output=True, text=True, check=False
        )
        if done.returncode:
            raise HarnessError(f"the partition test exited with code {done.returncode}: {done.stderr.strip()}")
        with browser.Browser(WIDTH) as page:
            open_page(page, Path(out, "report.html").as_uri())
            page.size(WIDTH, TIMELINE_HEIGHT)
            page.run("document.querySelector('.stage').scrollIntoView()")
            page.screenshot(image)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=IMAGES, help="take only this screenshot")
    parser.add_argument(
        "--out",
        type=Path,
        default=ROOT / "docs" / "images",
        metavar="DIR",
        help="write the images to this directory (default: docs/images)",
    )
    parser.add_argument("--report", type=Path, metavar="FILE", help="use this report.html instead of running a test")
    options = parser.parse_args()
    if not browser.find():
        raise HarnessError("Chromium is not in PATH. Install the Debian package chromium.")
    if options.report and not options.report.is_file():
        raise HarnessError(f"{options.report} is not a file")
    plan.need_programs(*plan.PROGRAMS, "quorated-controls")
    options.out.mkdir(parents=True, exist_ok=True)
    for name in [options.only] if options.only else IMAGES:
        image = options.out / f"{name}.png"
        if name == "console":
            photograph_console(image)
        elif name == "lab":
            photograph_lab(image)
        elif name == "report-timeline":
            photograph_timeline(image)
        else:
            with tempfile.TemporaryDirectory(prefix="quorate-screenshots-") as directory:
                photograph_report(options.report or run_failing_test(Path(directory)), image)
        size = image.stat().st_size
        if size > MAX_BYTES:
            raise HarnessError(f"{image} has {size:,} bytes, and the limit is {MAX_BYTES:,}")
        print(f"{image}: {size // 1000} KB")


if __name__ == "__main__":
    try:
        main()
    except (HarnessError, OSError) as error:
        sys.exit(f"screenshots.py: {error}")
