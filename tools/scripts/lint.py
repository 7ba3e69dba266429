#!/usr/bin/env python3
"""Check source files with clang-format, clang-tidy, flake8 and mypy. Run it with ./run lint.

Every file tracked by git is checked, except the older files listed in lint_exempt.txt.
Outside a git checkout, all checks are skipped.

Findings differ between tool versions, so only the versions in Debian 12 are used. Other versions are skipped.
"""

import argparse
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Callable

EXEMPT = Path("tools/scripts/lint_exempt.txt")
ROOT = Path(__file__).resolve().parents[2]
BUILD = ROOT / "build" / "release"
VERSIONS = {"clang-format-14": "version 14.", "clang-tidy-14": "version 14.", "flake8": "5.0", "mypy": "mypy 1.0"}


class Skipped(Exception):
    """Something cannot be judged here; the message says why."""


def exempt_files(root: Path = ROOT) -> set[Path]:
    lines = (root / EXEMPT).read_text("utf-8").splitlines()
    return {Path(line) for line in lines if not line.startswith("#")}


def new_files(root: Path = ROOT) -> list[Path]:
    """Relative to `root`."""
    try:
        done = subprocess.run(["git", "ls-files", "-z"], cwd=root, capture_output=True, text=True, check=False)
    except FileNotFoundError:
        raise Skipped("git is not installed, so the project's files cannot be listed") from None
    if done.returncode:
        raise Skipped(f"this is not a git checkout ({done.stderr.strip().splitlines()[0]})")
    tracked = {Path(name) for name in done.stdout.split("\0") if name}
    return sorted(file for file in tracked - exempt_files(root) if (root / file).is_file())


def need(tool: str) -> None:
    try:
        said = subprocess.run([tool, "--version"], capture_output=True, text=True, check=True).stdout
    except FileNotFoundError:
        raise Skipped(f"{tool} is not installed (./run setup installs it on Debian 12)") from None
    if VERSIONS[tool] not in said:
        raise Skipped(f"{tool} is not the required version ({VERSIONS[tool]}*)")


def findings(root: Path, *command: str | Path) -> str:
    """What the tool complains of, if it does."""
    done = subprocess.run(command, cwd=root, capture_output=True, text=True, check=False)
    return (done.stdout + done.stderr if done.returncode else "").strip()


def is_cpp(file: Path) -> bool:
    return file.suffix in (".cc", ".h")


def is_test(file: Path) -> bool:
    return file.parts[0] == "tests"


def check_format(root: Path, files: list[Path]) -> str:
    files = [file for file in files if is_cpp(file)]
    return findings(root, "clang-format-14", "--dry-run", "--Werror", *files) if files else ""


def check_python(root: Path, files: list[Path]) -> str:
    files = [file for file in files if file.suffix == ".py"]
    return findings(root, "flake8", *files) if files else ""


def check_types(root: Path, files: list[Path]) -> str:
    files = [file for file in files if file.suffix == ".py" and not is_test(file)]
    return findings(root, "mypy", *files) if files else ""


# ---- clang-tidy: slow, so what has passed is remembered ----

INCLUDED = re.compile(r'^(?:#include|import(?: public)?) "([^"]+)"', re.MULTILINE)


def sources(root: Path, file: Path) -> set[Path]:
    """The file, and all of this repository that it includes."""
    found, todo = set(), [file]
    while todo:
        one = todo.pop()
        if one in found or not (root / one).is_file():
            continue
        found.add(one)
        names = [Path(name.replace(".pb.h", ".proto")) for name in INCLUDED.findall((root / one).read_text("utf-8"))]
        todo += [path for name in names for path in (name, one.parent / name, Path("client/include") / name)]
    return found


# Boost 1.74 does not know that clang 14 has coroutines.
COROUTINES = " -DBOOST_ASIO_HAS_CO_AWAIT -DBOOST_ASIO_HAS_STD_COROUTINE "
ONLY_GCC = r" (-fpch-preprocess|-Winvalid-pch|-Werror|-include \S+/cmake_pch\.hxx)(?= )"


def compiled(root: Path, build: Path, new: set[Path]) -> dict[Path, list[Path]]:
    """What clang is to read, each with the new files in it, and compile_commands.json for it.

    Most of the time goes to headers. So the new files of a library are read as one file where the build can compile it like
    that. Its older ones stay away: this clang need not be able to read them."""
    units: dict[Path, list[Path]] = {}
    commands = json.loads((build / "compile_commands.json").read_text("utf-8"))
    (build / "lint").mkdir(exist_ok=True)
    for entry in sorted(commands, key=lambda one: "/Unity/" not in one["file"]):
        entry["command"] = re.sub(ONLY_GCC, "", entry["command"]).replace(" ", COROUTINES, 1)
        unit = Path(entry["file"])
        parts = [unit]
        if unit.parent.name == "Unity":
            parts = [Path(part) for part in INCLUDED.findall(unit.read_text("utf-8"))]
            unit = build / "lint" / f"{unit.parent.parent.stem}_{unit.stem}.cc"
            entry["command"] = entry["command"].replace(entry["file"], str(unit))
            entry["file"] = str(unit)
        wanted = new.difference(*units.values())
        units[unit] = [part.relative_to(root) for part in parts if part.is_relative_to(root) and part.relative_to(root) in wanted]
        if unit.parent == build / "lint":
            unit.write_text("".join(f'#include "{root / part}"\n' for part in units[unit]), encoding="utf-8")
    (build / "lint" / "compile_commands.json").write_text(json.dumps(commands), encoding="utf-8")
    return {unit: parts for unit, parts in units.items() if parts}


def digest(root: Path, files: set[Path], *more: str) -> str:
    content = [(root / file).read_bytes() for file in sorted(files)]
    return hashlib.sha256(b"\0".join([(root / ".clang-tidy").read_bytes(), *map(str.encode, more), *content])).hexdigest()


FLAGS = re.compile(r"(?<= )(?:-[DI]|-std=|-isystem )\S+")


def alike(build: Path, units: list[Path]) -> list[tuple[list[str], list[Path]]]:
    """Files of tests that share no name with other files, in groups that are compiled alike, each with its flags."""
    commands = json.loads((build / "lint" / "compile_commands.json").read_text("utf-8"))
    flags = {Path(entry["file"]): " ".join(sorted(FLAGS.findall(entry["command"]))) for entry in commands}
    groups: dict[str, list[Path]] = {}
    for unit in units:
        if unit.name.endswith("_test.cc") and unit in flags and 'extern "C"' not in unit.read_text("utf-8"):
            groups.setdefault(f"{flags[unit]} -iquote {shlex.quote(str(unit.parent))}", []).append(unit)
    return [(shlex.split(key), group) for key, group in groups.items() if len(group) > 1]


def joined(build: Path, tests: list[Path]) -> Path:
    """One file with all of them, each one's unnamed namespace within a named one of its own."""
    text = ""
    for test in tests:
        own = re.sub(r"(?m)^namespace \{$", f"namespace {test.stem} {{ namespace {{", test.read_text("utf-8"))
        text += re.sub(r"(?m)^\}  // namespace$", "}}", own)
    whole = build / "lint" / f"with_{tests[0].name}"
    whole.write_text(text, encoding="utf-8")
    return whole


def check_code(root: Path, files: list[Path], build: Path = BUILD, jobs: int = os.cpu_count() or 1) -> str:
    """Headers are read with what includes them, else by themselves."""
    new = {file for file in files if is_cpp(file)}
    if not new:
        return ""
    read = {unit: set().union(*(sources(root, part) for part in parts)) for unit, parts in compiled(root, build, new).items()}
    read |= {root / file: sources(root, file) for file in new.difference(*read.values())}

    def only(judged: set[Path]) -> str:  # not what is wrong in older files
        return json.dumps([{"name": str(one)} for one in sorted(judged)])

    def tidy(judged: set[Path], *what: str | Path) -> str:
        # A file outside the build gets the flags of a nearby one, which may lack the client's headers.
        return findings(root, "clang-tidy-14", "--quiet", "--header-filter=.*", f"--line-filter={only(judged)}",
                        f"--extra-arg=-I{root}/client/include", *what)

    passed = {unit: build / "lint" / digest(root, read[unit], str(unit), only(read[unit] & new)) for unit in read}

    def check_together(flags: list[str], tests: list[Path]) -> None:
        """Saves reading their headers again and again. What is wrong, or does not go together, is left to check()."""
        whole = joined(build, tests)
        if not tidy({whole}.union(*(read[test] & new for test in tests)), whole, "--", *flags):
            for test in tests:
                passed[test].touch()

    def check(unit: Path) -> str:
        found = "" if passed[unit].exists() else tidy(read[unit] & new, "-p", build / "lint", unit)
        if not found:
            passed[unit].touch()
        return found

    with ThreadPoolExecutor(jobs) as pool:
        list(pool.map(lambda group: check_together(*group), alike(build, [unit for unit in read if not passed[unit].exists()])))
        return "\n".join(filter(None, pool.map(check, sorted(read, key=lambda unit: -len(read[unit])))))


CHECKS: dict[str, Callable[[Path, list[Path]], str]] = {
    "clang-format-14": check_format, "flake8": check_python, "mypy": check_types, "clang-tidy-14": check_code}


def main() -> int:
    argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
    try:
        files = new_files()
    except Skipped as reason:
        print(f"lint: all checks skipped: {reason}")
        return 0
    os.environ.setdefault("GLIBC_TUNABLES", "glibc.malloc.hugetlb=1")  # Huge pages make clang-tidy faster.
    failed = 0
    for tool, check in CHECKS.items():
        try:
            need(tool)
            found = check(ROOT, files)
        except Skipped as reason:
            print(f"lint: skipped: {reason}")
            continue
        if found:
            print(found)
            failed += 1
    print(f"lint: {len(files)} files, {f'{failed} of {len(CHECKS)} checks failed' if failed else 'no problems found'}")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
