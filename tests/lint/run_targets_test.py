"""Checks that a new build directory has the targets that each command of ./run needs. Ninja only plans the builds."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# The arguments select each set of targets that a command has.
BUILDING = (
    "bench",
    "bench --peers etcd",
    "bench --rows calls",
    "build",
    "cluster",
    "cluster --secure",
    "docs",
    "etcd-differential",
    "etcd-judges",
    "jepsen search",
    "jepsen controls",
    "lab",
    "lab --bug stale-read",
    "lint",
    "package",
    "platform all",
    "practice",
    "regions",
    "sim",
    "test",
    "test --all",
)
OWN_PRESET = "fuzz"
NOT_BUILDING = {"help", "node", "observe", "setup", "stop"}
STOPPED = "the plan is complete"
# A cluster may be running on this machine.
IGNORING_PORTS = "source ./run help >/dev/null; require_cluster_ports() { :; };"

# In these scripts, REAL stands for the program that they replace.
FAKES = {
    # Fails after the plan, which ends the command before it runs a program.
    "ninja": f"""case "$*" in
  "-C build/"*" -j "*" build.ninja") ;;
  "-C build/"*" -j "*) REAL -f dry_run.ninja -n "$@" >/dev/null && echo {STOPPED}; exit 1 ;;
  *) exec REAL "$@" ;;
esac""",
    # Configuring takes seconds, so a new directory is copied if the same arguments have configured one before.
    "cmake": """[ "$1" = --preset ] && [ ! -f "build/$2/build.ninja" ] || exec REAL "$@"
saved=../configured/$(echo "$* $PROCESSOR" | cksum | tr -d ' ')
[ ! -d "$saved" ] || exec cp -a "$saved/." "build/$2"
REAL "$@" -DCMAKE_UNAME="$(command -v uname)" && cp -a "build/$2" "$saved" """,
    "uname": 'REAL "$@" | sed "s/x86_64/${PROCESSOR:-x86_64}/g"',
    # Nothing is installed.
    "id": "echo 1000",
    "sudo": "exit 1",
    "npm": "mkdir node_modules",
    **dict.fromkeys(("curl", "dpkg-shlibdeps", "file", "patchelf"), "exit 1"),
}


class NewBuildDirectory(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = tempfile.TemporaryDirectory(prefix="quorate-targets-")
        cls.addClassCleanup(directory.cleanup)
        cls.sources, cls.fakes = Path(directory.name, "sources").resolve(), Path(directory.name, "fakes")
        for folder in cls.sources, cls.fakes, Path(directory.name, "configured"):
            folder.mkdir()
        shutil.copy(ROOT / "run", cls.sources)
        for entry in ROOT.iterdir():
            if entry.name not in ("run", "build", ".quorate"):
                (cls.sources / entry.name).symlink_to(entry)
        for name, script in FAKES.items():
            (cls.fakes / name).write_text(f"#!/bin/sh\n{script.replace('REAL', shutil.which(name) or name)}\n")
            (cls.fakes / name).chmod(0o755)

    def plan(self, command, processor=""):
        """Returns the command's output."""
        shutil.rmtree(self.sources / "build", ignore_errors=True)
        variables = {
            "PATH": f"{self.fakes}:{os.environ['PATH']}",
            "QUORATE_TOOLCHAIN": "system",
            "PROCESSOR": processor,
        }
        return subprocess.run(
            ["bash", "-c", command],
            cwd=self.sources,
            env=os.environ | variables,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        ).stdout

    def test_every_command_is_listed(self):
        cases = (ROOT / "run").read_text().partition("\ncase $command in\n")[2]
        listed = {command.split()[0] for command in BUILDING} | {OWN_PRESET} | NOT_BUILDING
        self.assertEqual(set(re.findall(r"(?m)^  ([a-z-]+)[ )]", cases)), listed)

    def test_each_command_finds_its_targets(self):
        for processor in "", "aarch64":
            for command in BUILDING:
                with self.subTest(command=command, processor=processor):
                    prefix = IGNORING_PORTS if command.startswith("cluster") else "./run"
                    self.assertIn(STOPPED, self.plan(f"{prefix} {command}", processor))

    def test_the_fuzzers_are_found_or_their_compiler_is_named(self):
        reasons = "missing dependencies: (Clang|libFuzzer)|does not find the standard library"
        self.assertRegex(self.plan(f"./run {OWN_PRESET}"), f"{STOPPED}|{reasons}")

    def test_the_packages_contain_only_programs_that_are_built(self):
        for processor in "", "aarch64":
            self.plan("./run package", processor)
            build = self.sources / "build/release"
            installed = set(re.findall(r'release/(bin/[^"/]+)"', (build / "packaging/cmake_install.cmake").read_text()))
            steps = subprocess.check_output(["ninja", "-C", build, "-t", "commands", "packaged_programs"], text=True)
            self.assertIn("bin/quorated-controls", installed)
            self.assertEqual(installed - set(re.findall(r" -o (bin/\S+)", steps)), set())
            self.assertEqual("bin/quorate-simulate" in installed, not processor and os.uname().machine == "x86_64")

    def test_a_missing_target_is_noticed(self):
        output = self.plan("source ./run help >/dev/null; programs '' quorated-controls")
        self.assertIn("unknown target 'quorated-controls'", output)
        self.assertNotIn(STOPPED, output)


if __name__ == "__main__":
    unittest.main()
