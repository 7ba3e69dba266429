#!/usr/bin/env python3
"""Builds the Debian packages, checks them with lintian, and tries them in a minimal Debian system. Needs root.
That includes the manual's procedures for scheduled backups, their alert and a restore.

Examples:
  ./run platform packages                create the minimal system with debootstrap
  ./run platform packages bookworm.tar   unpack it from an archive of this machine's Debian release
"""

import argparse
import contextlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from packages_backups import check_backups
from packages_support import ROOT, ClusterError, Failure, System, expect, free_ports, run, step, wait_until

PROGRAMS = ["quorate-client", "quorate-server"]
NAMES = {*PROGRAMS, *(f"{name}-dbgsym" for name in PROGRAMS), "libquorate-dev", "quorate-harness"}
# The project has no licence, and therefore no copyright file.
MISSING_LICENCE = "no-copyright-file"
# The first upload to Debian's archive must close a bug. These packages are not uploaded.
NOT_IN_DEBIAN = "initial-upload-closes-no-bugs"
CONFIGURATION = "/etc/quorate/quorated.conf"
ENABLED_LINK = "etc/systemd/system/multi-user.target.wants/quorated.service"
TIMER_LINK = "etc/systemd/system/timers.target.wants/quorate-backup.timer"


class Node:
    """A single-node cluster that runs the unit's command as the unit's user."""

    def __init__(self, system):
        self.system = system
        self.endpoint, peer, http = (f"127.0.0.1:{port}" for port in free_ports(3))
        with open(system.root / CONFIGURATION.lstrip("/"), "a") as file:
            file.write(f"id = 1\ncluster = 1={peer}\nclient-addr = {self.endpoint}\nhttp-addr = {http}\n")

    @contextlib.contextmanager
    def running(self, *variables):
        unit = (self.system.root / "usr/lib/systemd/system/quorated.service").read_text()
        user, command = (re.search(rf"(?m)^{key}=(.*)", unit)[1] for key in ("User", "ExecStart"))
        status = self.system.command("quorate", "--endpoints", self.endpoint, "status")
        server = subprocess.Popen(
            self.system.command(*variables, "QUORATE_LOG_LEVEL=warn", *command.split(), user=user)
        )
        try:
            wait_until(
                lambda: server.poll() is not None or subprocess.run(status, capture_output=True).returncode == 0,
                60,
                "the server does not answer",
                interval=0.2,
            )
            yield
        finally:
            server.terminate()
            server.wait()
        expect(server.returncode == 0, f"the server exited with {server.returncode}")

    def quorate(self, *arguments):
        return self.system.run("quorate", "--endpoints", self.endpoint, "--deadline", "30s", *arguments).strip()


def build():
    step("building the packages")
    done = subprocess.run([ROOT / "run", "package"], stdout=subprocess.PIPE, text=True)
    expect(done.returncode == 0, f"./run package failed:\n{done.stdout}")
    return [Path(line) for line in done.stdout.splitlines() if line.endswith(".deb")]


def check_with_lintian(packages):
    step("running lintian")
    report = run("lintian", "--allow-root", "--no-cfg", "--no-override", "--fail-on", "none", *packages)
    print(report, end="")
    tags = set(re.findall(r"(?m)^[EW]: \S+ (\S+)", report))
    expect(tags <= {MISSING_LICENCE, NOT_IN_DEBIAN}, "lintian found more than the missing licence")


def check_manual_pages_and_unit(system):
    step("reading manual pages, and verifying the unit")
    system.apt("install", "man-db", "systemd")
    for page, text in (("quorated", "--data-dir"), ("quorate put", "--ttl"), ("quorate-inspect log", "Raft log")):
        expect(text in system.run("man", *page.split()), f"man {page} does not mention {text}")
    findings = system.run(
        "systemd-analyze", "verify", "quorated.service", "quorate-backup.service", "quorate-backup.timer"
    )
    expect(not findings, f"systemd-analyze verify reports:\n{findings}")
    expect(not system.has(ENABLED_LINK), "the installation enabled a service that is not configured")
    expect(not system.has(TIMER_LINK), "the installation enabled backups that are not configured")
    system.run("systemctl", "enable", "quorated")


def check_library(system, package, node):
    step("building a program with libquorate-dev")
    system.apt("install", "g++", "pkgconf", *system.copy_in([package]))
    system.copy_in((ROOT / "tests/install/project").iterdir())
    system.run("sh", "-c", "cd /tmp && g++ -std=c++20 hello.cc ask.cc -o hello $(pkg-config --cflags --libs quorate)")
    answer = system.run("/tmp/hello", node.endpoint).strip()
    expect(answer == "ok", f"the program could not read from the server: {answer}")


def check_harness(system, package):
    step("running a partition test and quorate test without a checkout")
    system.apt("install", *system.copy_in([package]))
    script = "cd /tmp && quorate-harness test -w register -n partitions,kill --time 5 && ls store/latest/report.html"
    expect(
        "VALID: /tmp/store/" in run(*system.command("sh", "-c", script, user="quorate")),
        "the partition test was not valid",
    )
    verdict = run(
        *system.command("quorate", "test", "--seeds", "3", "--", "sh", "-c", "quorate put k v || true", user="quorate")
    )
    expect("PASSED" in verdict, f"quorate test did not pass:\n{verdict}")
    system.apt("purge", "quorate-harness")


def next_revision(package, directory):
    """Returns a copy of the package with a higher version."""
    unpacked = directory / package.stem
    run("dpkg-deb", "--raw-extract", package, unpacked)
    control = unpacked / "DEBIAN/control"
    control.write_text(re.sub(r"(?m)^Version: .*", r"\g<0>+next", control.read_text()))
    run("dpkg-deb", "-Znone", "--build", unpacked, directory / package.name)
    return directory / package.name


def check_upgrade(system, packages, node, directory):
    step("upgrading")
    system.apt("install", *system.copy_in(next_revision(package, directory) for package in packages))
    expect(system.run("dpkg-query", "--show", "quorate-server").strip().endswith("+next"), "the upgrade did not happen")
    expect(node.quorate("get", "colour") == "green", "the running server lost the key")
    expect(system.has(ENABLED_LINK), "the upgrade disabled the service")


def check_removal(system):
    step("removing and purging")
    system.apt("remove", "libquorate-dev", *PROGRAMS)
    expect(system.has(CONFIGURATION), "the removal deleted the configuration")
    system.run("install", "-D", "/dev/null", "/var/log/quorate/quorated.log")
    system.run("touch", "/var/backups/quorate/monday.backup")
    system.apt("purge", "quorate-server")
    expect(system.has("/var/backups/quorate/monday.backup"), "the purge deleted a backup")
    expect(system.has("/var/lib/quorate/IDENTITY"), "the purge deleted the data")
    left = system.run("find", "/etc", "/usr", "/var/lib/systemd", "/var/log", "-name", "*quorate*")
    expect(not left, f"the purge left files behind:\n{left}")


def check(files, archive, directory):
    packages = {file.name.split("_")[0]: file for file in files}
    expect(
        set(packages) == NAMES and len(files) == len(NAMES), f"expected one file for each of {sorted(NAMES)}: {files}"
    )
    programs = [packages[name] for name in PROGRAMS]
    check_with_lintian(packages.values())
    step("creating a minimal system, and installing the server and the CLI")
    system = System(directory / "system", archive)
    system.apt("update")
    system.apt("install", *system.copy_in(programs))
    node = Node(system)
    with node.running("QUORATE_BOOTSTRAP=true"):
        node.quorate("put", "colour", "green")
        expect(node.quorate("get", "colour") == "green", "the key was not stored")
        check_manual_pages_and_unit(system)
        check_library(system, packages["libquorate-dev"], node)
        check_harness(system, packages["quorate-harness"])
        check_upgrade(system, programs, node, directory)
    with node.running():
        expect(node.quorate("get", "colour") == "green", "the upgraded server lost the key")
    system.run("quorate-inspect", "log", "/var/lib/quorate")
    check_backups(system, directory)
    expect(system.has(TIMER_LINK), "the manual does not enable the timer")
    check_removal(system)


def main():
    parser = argparse.ArgumentParser(
        prog="./run platform packages", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("archive", nargs="?", type=Path, help="a tar archive of a minimal Debian system")
    parser.add_argument(
        "--packages", type=Path, metavar="DIR", help="check the packages in this directory instead of building"
    )
    arguments = parser.parse_args()
    archive = arguments.archive
    try:
        expect(os.geteuid() == 0, "chroot needs root, so run this command with sudo")
        expect(not archive or archive.is_file(), f"the archive {archive} does not exist")
        missing = [tool for tool in ["lintian"] + ([] if archive else ["debootstrap"]) if not shutil.which(tool)]
        expect(not missing, f"install the missing tools with: apt-get install {' '.join(missing)}")
        # /tmp may be too small, or mounted without devices.
        with tempfile.TemporaryDirectory(prefix="quorate-packages-", dir="/var/tmp") as directory:
            check(list(arguments.packages.glob("*.deb")) if arguments.packages else build(), archive, Path(directory))
    except (Failure, ClusterError) as failure:
        sys.exit(f"FAILED: {failure}")
    print("The packages passed all checks.")


if __name__ == "__main__":
    main()
