#!/usr/bin/env python3
"""Builds the Debian packages, checks them with lintian, and tries them in a minimal Debian system.
A copy of that system then boots in QEMU, and follows the manual under systemd: a deployment, scheduled backups and
uploads, their failures, an upgrade and a restore. It needs root and micromamba.

Examples:
  ./run platform packages                create the minimal system with debootstrap
  ./run platform packages bookworm.tar   unpack it from an archive of this machine's Debian release
"""

import argparse
import contextlib
import os
import platform
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import packages_backups as backups
import packages_service as service
from packages_machines import GUEST_PACKAGES, booted_machine, make_disk
from packages_support import (
    README_OUTPUT,
    ROOT,
    ClusterError,
    Failure,
    System,
    create_conda_environment,
    expect,
    free_ports,
    readme_program,
    run,
    step,
    wait_until,
)

PROGRAMS = ["quorate-client", "quorate-server"]
NAMES = {*PROGRAMS, *(f"{name}-dbgsym" for name in PROGRAMS), "libquorate-dev", "quorate-harness"}
# The project has no licence, and therefore no copyright file.
MISSING_LICENCE = "no-copyright-file"
# The first upload to Debian's archive must close a bug. These packages are not uploaded.
NOT_IN_DEBIAN = "initial-upload-closes-no-bugs"
ENABLED_LINK = "etc/systemd/system/multi-user.target.wants/quorated.service"
TIMER_LINK = "etc/systemd/system/timers.target.wants/quorate-backup.timer"
# conda-forge's GCC, with Debian's headers and libraries.
NEW_COMPILER = "/opt/g++"
NEW_COMPILER_SCRIPT = """#!/bin/sh
exec /opt/gcc/bin/x86_64-conda-linux-gnu-g++ --sysroot=/ -Wl,-rpath,/opt/gcc/lib "$@"
"""


@contextlib.contextmanager
def temporary_node(system):
    """Yields the client address of a single node in the chroot."""
    endpoint, peer, http = (f"127.0.0.1:{port}" for port in free_ports(3))
    flags = f"--id 1 --cluster 1={peer} --client-addr {endpoint} --http-addr {http} --data-dir /tmp/node --bootstrap"
    status = system.command("quorate", "--endpoints", endpoint, "status")
    with subprocess.Popen(system.command("quorated", *flags.split(), "--log-level=warn", user="quorate")) as server:
        try:
            wait_until(
                lambda: subprocess.run(status, capture_output=True).returncode == 0,
                60,
                "the server does not answer",
                interval=0.2,
            )
            yield endpoint
        finally:
            server.terminate()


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


def check_runtime(system):
    """ldd reports a runtime that is too old, but its exit code does not."""
    step("checking that each program finds a C++ runtime that is recent enough")
    listing = system.run(
        "sh", "-c", "ldd /usr/bin/quorate /usr/bin/quorated /usr/bin/quorate-[ic]* /usr/lib/quorate/bin/*"
    )
    expect("not found" not in listing, f"a library is missing or too old:\n{listing}")


def check_manual_pages_and_unit(system):
    step("reading manual pages, and verifying the unit")
    system.apt("install", "man-db")
    for page, text in (("quorated", "--data-dir"), ("quorate put", "--ttl"), ("quorate-inspect log", "Raft log")):
        expect(text in system.run("man", *page.split()), f"man {page} does not mention {text}")
    backup_units = [f"quorate-{name}.{kind}" for name in ("backup", "backup-retry") for kind in ("service", "timer")]
    findings = system.run("systemd-analyze", "verify", "quorated.service", *backup_units)
    expect(not findings, f"systemd-analyze verify reports:\n{findings}")
    expect(not system.has(ENABLED_LINK), "the installation enabled a service that is not configured")
    expect(not system.has(TIMER_LINK), "the installation enabled backups that are not configured")


def expect_rejection(system, script, message):
    output = system.run("sh", "-c", f"! ({script})")
    expect(message in " ".join(output.split()), f"`{script}` did not fail with '{message}':\n{output}")


def check_old_tools(system):
    """Each of Debian's own tools is either recent enough, or rejected with a remedy."""
    step("checking that libquorate-dev rejects Debian's own compiler and CMake if they are too old")
    gcc = system.run("g++", "-dumpfullversion").strip()
    cmake = re.findall(r"\d+\.\d+\.\d+", system.run("cmake", "--version"))[0]
    configure = "cmake -S /tmp -B $(mktemp -d) -DWAY=package"
    if int(gcc.split(".")[0]) < 16:
        expect_rejection(system, "g++ -std=c++23 -fsyntax-only /tmp/ask.cc", "needs GCC 16 or Clang 22")
        expect_rejection(system, configure, f"this project uses GCC {gcc}")
        expect_rejection(system, f"/opt/cmake/bin/{configure}", f"this project uses GCC {gcc}. Configure a new")
    if [int(part) for part in cmake.split(".")] < [4, 4]:
        expect_rejection(system, f"CXX={NEW_COMPILER} {configure}", f"this project uses CMake {cmake}. Put a newer")


def install_new_tools(system):
    """They stay outside PATH, and their runtime stays hidden from the packaged programs."""
    create_conda_environment(system.root, "/opt/gcc", "gxx_impl_linux-64=16.2")
    create_conda_environment(system.root, "/opt/cmake", "cmake=4.4")
    compiler = system.root / NEW_COMPILER.lstrip("/")
    compiler.write_text(NEW_COMPILER_SCRIPT)
    compiler.chmod(0o755)


def check_library(system, package):
    step("installing libquorate-dev, and GCC 16 and CMake 4.4 from conda-forge")
    system.apt("install", *system.copy_in([package]))
    expect(not system.has("usr/bin/g++"), "libquorate-dev depends on a compiler")
    system.apt("install", "g++", "cmake", "make", "pkgconf")
    install_new_tools(system)
    system.copy_in((ROOT / "tests/install/project").iterdir())
    check_old_tools(system)

    step("building the README's program with pkg-config, and the fixture with CMake")
    with temporary_node(system) as endpoint:
        (system.root / "tmp/readme.cc").write_text(readme_program(endpoint))
        flags = system.run("pkg-config", "--cflags", "--libs", "quorate").split()
        system.run(NEW_COMPILER, "-std=c++23", "/tmp/readme.cc", "-o", "/tmp/readme", *flags)
        answer = system.run("/tmp/readme")
    expect(answer == README_OUTPUT, f"the README's program printed {answer!r}")
    cmake = "/opt/cmake/bin/cmake"
    system.run(cmake, "-S", "/tmp", "-B", "/tmp/build", "-DWAY=package", f"-DCMAKE_CXX_COMPILER={NEW_COMPILER}")
    system.run(cmake, "--build", "/tmp/build", "--target", "fixture")
    system.run("/tmp/build/fixture")


def check_harness(system, package):
    step("running a partition test and quorate test without a checkout")
    system.apt("install", *system.copy_in([package]))
    check_runtime(system)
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


def add_next_revision(system, package, directory):
    """Gives the system a copy of the package with a higher version."""
    unpacked, target = directory / package.stem, system.root / service.NEXT_PACKAGES.lstrip("/")
    run("dpkg-deb", "--raw-extract", package, unpacked)
    control = unpacked / "DEBIAN/control"
    control.write_text(re.sub(r"(?m)^Version: .*", r"\g<0>+next", control.read_text()))
    target.mkdir(exist_ok=True)
    run("dpkg-deb", "-Znone", "--build", unpacked, target / package.name)


def check_in_chroot(system, packages):
    check_manual_pages_and_unit(system)
    check_library(system, packages["libquorate-dev"])
    check_harness(system, packages["quorate-harness"])
    system.apt("purge", "libquorate-dev", *PROGRAMS)
    left = system.run("find", "/etc", "/usr", "-name", "*quorate*")
    expect(not left, f"the purge left files behind:\n{left}")


def check_under_systemd(directory):
    prometheus = run(ROOT / "tools/scripts/debian_prometheus.sh", "prometheus").strip()
    step("booting the system")
    with booted_machine(directory) as machine:
        service.check_unconfigured(machine)
        service.deploy(machine)
        service.check_reload_and_crash(machine)
        backups.schedule(machine)
        service.upgrade(machine)
        backups.check_failing_drop_in(machine)
        service.check_restart(machine)
        backups.check_upload(machine)
        with backups.monitoring(prometheus, machine, directory) as is_firing:
            backups.check_failing_backup(machine, is_firing)
            backups.lose_and_restore(machine, is_firing)
        service.check_removal(machine)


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
    output = system.apt("install", *system.copy_in(programs))
    expect("insecure = true" in output, "the installation does not name the line that a plaintext node needs")
    step("making a bootable copy of the system")
    system.apt("install", *GUEST_PACKAGES)
    for package in programs:
        add_next_revision(system, package, directory)
    service.create_certificates(system)
    make_disk(system, directory)
    check_in_chroot(system, packages)
    check_under_systemd(directory)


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
        expect(platform.machine() == "x86_64", "the emulated machine needs packages for x86-64")
        expect(shutil.which("micromamba"), "micromamba must be on PATH to install GCC 16 in the minimal system")
        tools = ["lintian", "qemu-system-x86_64", "mkfs.ext4"] + ([] if archive else ["debootstrap"])
        missing = [tool for tool in tools if not shutil.which(tool)]
        expect(not missing, f"{', '.join(missing)} not found: see the group machines in tools/scripts/dependencies.txt")
        # /tmp may be too small, or mounted without devices.
        with tempfile.TemporaryDirectory(prefix="quorate-packages-", dir="/var/tmp") as directory:
            check(list(arguments.packages.glob("*.deb")) if arguments.packages else build(), archive, Path(directory))
    except (Failure, ClusterError) as failure:
        sys.exit(f"FAILED: {failure}")
    print("The packages passed all checks.")


if __name__ == "__main__":
    main()
