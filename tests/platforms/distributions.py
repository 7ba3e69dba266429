#!/usr/bin/env python3
"""Follows the README in a fresh clone of HEAD on Debian unstable: ./run cluster, ./run test and a simulated search.

  sid     with its own GCC and libraries, which stands for Fedora and Arch
  clang   the same with Clang, and only ./run cluster
  ubuntu  the same GCC with Ubuntu's default flags. An ordinary user with sudo runs the commands, without user namespaces

CMake comes from conda-forge, because that of Debian unstable is too old. The check needs root, debootstrap and micromamba,
and uses the ports of ./run cluster. Each system is installed in build/distributions, and stays there if its check fails.
Its compiler cache always stays, so a second run is quicker.

Examples:
  ./run platform distributions
  ./run platform distributions ubuntu
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
from dataclasses import dataclass

from packages_support import ROOT, Failure, System, create_conda_environment, expect, run, step

WORK = ROOT / "build/distributions"
SEARCH_TIME = "3m"
CMAKE = "cmake=4.4"
# Ubuntu builds these defaults into its GCC. Later flags override them, and fortification needs optimization.
UBUNTU_COMPILER = """#!/bin/sh
case " $* " in *" -O"[123sg]" "*) set -- -D_FORTIFY_SOURCE=3 "$@" ;; esac
exec g++ -fcf-protection -fstack-clash-protection -fstack-protector-strong -Wformat -Wformat-security \\
  -Wl,-z,relro,-z,now,--as-needed "$@"
"""
# The root directory must be a mount point, or a simulation cannot create its namespaces. No mount outlives the command.
MOUNT_AND_RUN = """set -e
root=$1 cache=$2; shift 2
mount --bind "$root" "$root"
mount --bind "$cache" "$root/var/cache/compiler"
mount --rbind /dev "$root/dev"
mount --rbind /sys "$root/sys"
mount -t proc proc "$root/proc"
"$@"
"""


@dataclass(frozen=True)
class Distribution:
    packages: tuple[str, ...] = ()  # ./run installs all others
    compiler: str = ""  # a script that replaces c++
    user: str = "root"
    runs_tests: bool = True


DISTRIBUTIONS = {
    "sid": Distribution(),
    "clang": Distribution(("clang-22", "g++"), '#!/bin/sh\nexec clang++-22 "$@"\n', runs_tests=False),
    "ubuntu": Distribution(("g++", "binutils-gold", "sudo"), UBUNTU_COMPILER, "user"),
}


class Machine:
    """A new installation of Debian unstable, with a clone in the user's home directory."""

    def __init__(self, name, distribution):
        self.distribution = distribution
        self.root, self.cache = WORK / name, WORK / f"{name}-cache"
        self.home = "/root" if self.distribution.user == "root" else f"/home/{self.distribution.user}"
        self.clone = self.root / self.home.lstrip("/") / "quorate"

    def install(self):
        user, compiler = self.distribution.user, self.root / "usr/local/bin/c++"
        shutil.rmtree(self.root, ignore_errors=True)
        self.cache.mkdir(parents=True, exist_ok=True)
        system = System(self.root, suite="sid")
        system.apt("install", *self.distribution.packages)  # from the lists that debootstrap has just read
        self.install_cmake()
        if self.distribution.compiler:
            compiler.write_text(self.distribution.compiler)
            compiler.chmod(0o755)
        if user != "root":
            system.run("useradd", "--create-home", user)
            (self.root / "etc/sudoers.d" / user).write_text(f"{user} ALL=(ALL) NOPASSWD: ALL\n")
        (self.root / "var/cache/compiler").mkdir()
        run("git", "clone", "--quiet", "--no-hardlinks", ROOT, self.clone)
        run("chown", "--recursive", f"--reference={self.clone.parent}", self.clone, self.cache)

    def install_cmake(self):
        create_conda_environment(self.root, "/opt/cmake", CMAKE)
        for program in "cmake", "ctest":
            (self.root / "usr/local/bin" / program).symlink_to(f"/opt/cmake/bin/{program}")

    def succeeds(self, script):
        """Runs a shell script in the clone. Its processes end with it."""
        user = self.distribution.user
        variables = {
            "HOME": self.home,
            "PATH": "/usr/local/bin:/usr/bin:/bin" + (":/usr/sbin:/sbin" if user == "root" else ""),
            "LANG": "C.UTF-8",
            "CCACHE_DIR": "/var/cache/compiler",
            "CCACHE_COMPILERCHECK": "%compiler% --version",  # A script's own file does not identify its compiler.
        }
        print(f"+ {script}", flush=True)
        command = [
            *("unshare", "--mount", "--pid", "--kill-child", "sh", "-c", MOUNT_AND_RUN, "sh", self.root, self.cache),
            *("chroot", f"--userspec={user}:{user}", self.root, "env", "-i", "-C", f"{self.home}/quorate"),
            *(f"{name}={value}" for name, value in variables.items()),
            *("sh", "-c", script),
        ]
        return subprocess.run(command, stdin=subprocess.DEVNULL, check=False).returncode == 0

    def run(self, script):
        expect(self.succeeds(script), f"`{script}` failed in {self.clone}")


def require_host_tools(check_name):
    if os.geteuid() != 0:
        sys.exit(f"{check_name}: chroot needs root, so run this command with sudo")
    if not (shutil.which("debootstrap") and shutil.which("micromamba")):
        sys.exit(f"{check_name}: debootstrap and micromamba must be on PATH to install Debian unstable")


def check(name):
    step(f"{name}: installing the system")
    machine = Machine(name, DISTRIBUTIONS[name])
    machine.install()
    if machine.distribution.user != "root":  # Linux forbids them in a chroot.
        expect(not machine.succeeds("unshare --user true 2>/dev/null"), "the user can create a user namespace")
    step(f"{name}: following the README")
    machine.run("./run cluster && build/release/bin/quorate put hello world && ./run stop --wipe")
    if machine.distribution.runs_tests:
        machine.run("./run test")
        machine.run(f"./run jepsen search --for {SEARCH_TIME} --out search")
        summary = json.loads(next((machine.clone / "search").rglob("summary.json")).read_text())
        expect(summary["simulated"], "the search ran on real time")
    versions = (machine.clone / "build/release/versions.txt").read_text().strip()
    shutil.rmtree(machine.root)
    return f"passed with {versions}"


def main():
    parser = argparse.ArgumentParser(
        prog="./run platform distributions", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"any of {', '.join(DISTRIBUTIONS)} (default: all)")
    names = parser.parse_args().names or list(DISTRIBUTIONS)
    for name in set(names) - set(DISTRIBUTIONS):
        parser.error(f"unknown system '{name}': choose from {', '.join(DISTRIBUTIONS)}")
    require_host_tools("distributions")
    results = {}
    for name in names:
        try:
            results[name] = check(name)
        except Failure as failure:
            results[name] = f"FAILED: {failure}"
        except KeyboardInterrupt:
            sys.exit(130)
    print("", *(f"{name:<8}{result}" for name, result in results.items()), sep="\n")
    sys.exit(any((WORK / name).exists() for name in names))


if __name__ == "__main__":
    main()
