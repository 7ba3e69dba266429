#!/usr/bin/env python3
"""Cross-compiles Quorate for arm64 with warnings as errors, and tests it under qemu-user.

It needs Debian on x86-64. The arm64 libraries are unpacked into build/arm64/sysroot, and the machine's own package
database is not changed. All files stay in build/arm64, so a second run is quick.

Debian 12 and 13 have no cross compiler of GCC 16. Without one, the check runs in a fresh clone of HEAD on Debian unstable,
like ./run platform distributions. That needs root, debootstrap and micromamba.

Examples:
  ./run platform arm64
  ./run platform arm64 --jobs 1 sysroot build
"""

import argparse
import os
import re
import shlex
import shutil
import subprocess
import sys

from distributions import Distribution, Machine, require_host_tools
from packages_support import ROOT, Failure

WORK = ROOT / "build/arm64"
SYSROOT = WORK / "sysroot"
BUILD = WORK / "build"

COMPILER = "aarch64-linux-gnu-g++"
OLDEST_GCC = 16

# The Debian package of each program that runs on this machine.
TOOLS = {
    COMPILER: "g++-aarch64-linux-gnu",
    "qemu-aarch64": "qemu-user",
    "protoc": "protobuf-compiler",
    "cmake": "cmake",
    "ninja": "ninja-build",
}
LIBRARIES = [
    "libc6-dev",
    "libboost-dev",
    "libprotobuf-dev",
    "librocksdb-dev",
    "liblz4-dev",
    "prometheus-cpp-dev",
    "libspdlog-dev",
    "libcli11-dev",
    "nlohmann-json3-dev",
    "libgtest-dev",
    "libssl-dev",
    "libnghttp2-dev",
    "libcrypt-dev",
]
PROGRAMS = [
    "quorated",
    "quorate",
    "quorate-inspect",
    "quorate-limits",
    "quorate-proxy",
    "quorate-check",
    "quorate-workload",
    "quorate-convert",
    "quorate-latency",
    "quorate-hook",
    "quorate-dns-hook",
    "quorate_testing",
]
TEST_SELECTION = ["-L", "^(base|raft|log|state)$"]


def run(*command, **options):
    subprocess.run([str(word) for word in command], check=True, **options)


def has_recent_compiler():
    version = subprocess.check_output([COMPILER, "-dumpversion"], text=True) if shutil.which(COMPILER) else "0"
    return int(version.partition(".")[0]) >= OLDEST_GCC


def check_on_unstable(arguments):
    require_host_tools("arm64")
    print(f"arm64: installing Debian unstable, because this machine has no {COMPILER} of GCC {OLDEST_GCC}", flush=True)
    machine = Machine("arm64", Distribution((*TOOLS.values(), "ccache", "python3")))
    try:
        machine.install()
        machine.run(shlex.join(["./run", "platform", "arm64", *arguments]))
    except Failure as failure:
        sys.exit(f"arm64: {failure}")
    shutil.rmtree(machine.root)


def require_tools():
    if not shutil.which("apt-get"):
        sys.exit("arm64: apt-get is missing. This check takes its libraries from Debian, so run it on Debian")
    missing = [package for program, package in TOOLS.items() if not shutil.which(program)]
    if missing:
        sys.exit(f"arm64: tools are missing. Install them with: sudo apt-get install {' '.join(missing)}")


def download_libraries(state):
    """Uses this machine's package sources with an empty package database, so apt also downloads every dependency."""
    for folder in "lists/partial", "archives/partial":
        (state / folder).mkdir(parents=True, exist_ok=True)
    (state / "status").touch()
    # This file is read after the machine's settings. Their hooks would act on the machine's own package cache.
    (state / "apt.conf").write_text(
        f"""
        #clear APT::Update::Pre-Invoke;
        #clear APT::Update::Post-Invoke;
        #clear APT::Update::Post-Invoke-Success;
        #clear APT::Architectures;
        APT::Architecture "arm64";
        APT::Architectures {{ "arm64"; }};
        APT::Sandbox::User "root";
        Dir::State "{state}";
        Dir::State::status "{state}/status";
        Dir::Cache "{state}";
        Debug::NoLocking "true";
    """
    )
    apt = ["apt-get", "-q", "-c", state / "apt.conf"]
    run(*apt, "update")
    run(*apt, "install", "--yes", "--download-only", "--no-install-recommends", *LIBRARIES)
    return sorted((state / "archives").glob("*.deb"))


def redirect_absolute_paths():
    """Absolute paths in symbolic links and CMake packages would lead out of the sysroot."""
    for file in SYSROOT.rglob("*.cmake"):
        file.write_text(re.sub(r'(?<=[";])(?=/usr[/"])', lambda _: str(SYSROOT), file.read_text("utf-8")), "utf-8")
    for link in [path for path in SYSROOT.rglob("*") if path.is_symlink() and path.readlink().is_absolute()]:
        target = SYSROOT / link.readlink().relative_to("/")
        link.unlink()
        link.symlink_to(os.path.relpath(target, link.parent))


def make_sysroot(_):
    stamp, state = SYSROOT / "packages.txt", WORK / "apt"
    contents = "\n".join([str(SYSROOT), *LIBRARIES])
    if stamp.exists() and stamp.read_text() == contents:
        return
    shutil.rmtree(SYSROOT, ignore_errors=True)
    SYSROOT.mkdir(parents=True)
    for package in download_libraries(state):
        run("dpkg", "-x", package, SYSROOT)
    if not (SYSROOT / "lib").exists():  # Debian 13 has all libraries in /usr.
        (SYSROOT / "lib").symlink_to("usr/lib")
    redirect_absolute_paths()
    shutil.rmtree(state)
    stamp.write_text(contents)


def build(jobs):
    run(
        "cmake",
        "-S",
        ROOT,
        "-B",
        BUILD,
        "-G",
        "Ninja",
        "--toolchain",
        ROOT / "cmake/aarch64-linux-gnu.cmake",
        f"-DQUORATE_SYSROOT={SYSROOT}",
        "-DCMAKE_BUILD_TYPE=Release",
        "-DQUORATE_WERROR=ON",
    )
    listed = subprocess.check_output(["ctest", "--test-dir", BUILD, "-N", *TEST_SELECTION], text=True)
    tests = [f"test_prep/{name}" for name in re.findall(r"Test +#\d+: (\S+)", listed)]
    run("ninja", "-C", BUILD, "-j", jobs, "-k", 0, *PROGRAMS, *tests)


def run_unit_tests(jobs):
    run("ctest", "--test-dir", BUILD, "-j", jobs, "--output-on-failure", "--no-tests=error", *TEST_SELECTION)


def open_x86_data(_):
    """Runs emulated three-node clusters on the directories and backups in tests/compat, which were written on x86-64."""
    wrappers = WORK / "bin"
    wrappers.mkdir(exist_ok=True)
    for name in "quorated", "quorate":
        command = shlex.join(["qemu-aarch64", "-L", str(SYSROOT), str(BUILD / "bin" / name)])
        (wrappers / name).write_text(f'#!/bin/sh\nexec {command} "$@"\n')
        (wrappers / name).chmod(0o755)
    variables = {"QUORATE_BIN": str(wrappers), "PYTHONPATH": str(ROOT / "jepsen"), "PYTHONDONTWRITEBYTECODE": "1"}
    run(sys.executable, ROOT / "tests/compat/data_test.py", "-v", env=os.environ | variables)


STEPS = {"sysroot": make_sysroot, "build": build, "unit": run_unit_tests, "data": open_x86_data}


def main():
    parser = argparse.ArgumentParser(
        prog="./run platform arm64", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("steps", nargs="*", metavar="STEP", help=f"any of {', '.join(STEPS)} (default: all)")
    parser.add_argument(
        "-j", "--jobs", type=int, default=len(os.sched_getaffinity(0)), help="parallel jobs (default: all CPUs)"
    )
    arguments = parser.parse_args()
    for step in set(arguments.steps) - set(STEPS):
        parser.error(f"unknown step '{step}': choose from {', '.join(STEPS)}")
    if not has_recent_compiler():
        check_on_unstable(sys.argv[1:])
        return
    require_tools()
    for step in arguments.steps or STEPS:
        print(f"arm64: {step}", flush=True)
        try:
            STEPS[step](arguments.jobs)
        except subprocess.CalledProcessError as error:
            sys.exit(
                f"arm64: the step '{step}' failed, because {error.cmd[0]} exited with {error.returncode}. See its output"
            )
    print("arm64: passed")


if __name__ == "__main__":
    main()
