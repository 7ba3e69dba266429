#!/usr/bin/env python3
"""Check source files with clang-format, clang-tidy, Black, flake8, mypy, ShellCheck and ESLint. Run it with ./run lint.

Every file tracked by git is checked, except the older files listed in lint_exempt.txt.
Outside a git checkout, all checks are skipped.

Findings differ between tool versions, so only the versions in Debian 12 and a pinned ESLint are used.
Other versions are skipped. With QUORATE_REQUIRE_LINTERS=1, a skipped check is a failure.

Files that have passed clang-tidy are remembered in $XDG_CACHE_HOME/quorate/lint (default: ~/.cache/quorate/lint).
"""

import argparse
import json
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Callable

import lint_tidy

EXEMPT = Path("tools/scripts/lint_exempt.txt")
ROOT = Path(__file__).resolve().parents[2]
BUILD = ROOT / "build" / "release"
ESLINT_SETTINGS = ROOT / "tools/scripts/eslint"
NODE_MODULES = ROOT / "build/eslint/node_modules"  # installed by dependencies.sh
ESLINT = str(NODE_MODULES / ".bin/eslint")
VERSIONS = {
    "clang-format-22": "version 22.",
    lint_tidy.CLANG_TIDY: "version 22.",
    "black": "black, 23.1.",
    "flake8": "5.0",
    "mypy": "mypy 1.0",
    "shellcheck": "version: 0.9.",
    ESLINT: json.loads((ESLINT_SETTINGS / "package.json").read_text("utf-8"))["devDependencies"]["eslint"],
}
BLACK = ("black", "--line-length=120")
SHELL_SHEBANG = re.compile(rb"#!.*\b(ba|da)?sh\b")
# The scripts use `local name=` for an empty variable (SC1007), and `a && b || die` for a failure of either (SC2015).
SHELLCHECK = (
    "shellcheck",
    "--norc",
    "--format=gcc",
    "--external-sources",
    "--source-path=SCRIPTDIR",
    "--exclude=SC1007,SC2015",
)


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
        said = subprocess.run([tool, "--version"], capture_output=True, text=True, check=False).stdout
    except FileNotFoundError:
        raise Skipped(f"{tool} is not installed (./run setup installs it on Debian 12)") from None
    if VERSIONS[tool] not in said:
        raise Skipped(f"{tool} is not the required version ({VERSIONS[tool]}*)")


def findings(root: Path, *command: str | Path) -> str:
    """What the tool complains of, if it does."""
    done = subprocess.run(command, cwd=root, capture_output=True, text=True, check=False)
    if done.returncode == 0:
        return ""
    return (done.stdout + done.stderr).strip() or f"{command[0]} exited with status {done.returncode}"


def is_cpp(file: Path) -> bool:
    return file.suffix in (".cc", ".h")


def is_test(file: Path) -> bool:
    return file.parts[0] == "tests"


def check_format(root: Path, files: list[Path]) -> str:
    files = [file for file in files if is_cpp(file)]
    return findings(root, "clang-format-22", "--dry-run", "--Werror", *files) if files else ""


def check_python_format(root: Path, files: list[Path]) -> str:
    files = [file for file in files if file.suffix == ".py"]
    found = findings(root, *BLACK, "--check", *files) if files else ""
    return found and f"{found}\nFormat those files with: {' '.join(BLACK)} FILE..."


def check_python(root: Path, files: list[Path]) -> str:
    files = [file for file in files if file.suffix == ".py"]
    return findings(root, "flake8", *files) if files else ""


def check_types(root: Path, files: list[Path]) -> str:
    files = [file for file in files if file.suffix == ".py" and not is_test(file)]
    return findings(root, "env", "MYPYPATH=tools/scripts", "mypy", *files) if files else ""


def has_shell_shebang(file: Path) -> bool:
    with file.open("rb") as stream:
        return bool(SHELL_SHEBANG.match(stream.readline(100)))


def check_shell(root: Path, files: list[Path]) -> str:
    """A program names its shell. The other scripts are sourced by Bash."""
    programs = [file for file in files if has_shell_shebang(root / file)]
    sourced = [file for file in files if file.suffix in (".sh", ".bash") and file not in programs]
    in_programs = findings(root, *SHELLCHECK, *programs) if programs else ""
    in_sourced = findings(root, *SHELLCHECK, "--shell=bash", *sourced) if sourced else ""
    return f"{in_programs}\n{in_sourced}".strip()


def check_javascript(root: Path, files: list[Path]) -> str:
    files = [file for file in files if file.suffix in (".js", ".cjs", ".mjs")]
    command = ("env", f"NODE_PATH={NODE_MODULES}", ESLINT, f"--config={ESLINT_SETTINGS}/config.cjs", "--max-warnings=0")
    return findings(root, *command, *files) if files else ""


def check_code(root: Path, files: list[Path], build: Path = BUILD) -> str:
    files = [file for file in files if is_cpp(file)]
    return lint_tidy.check(root, files, build) if files else ""


CHECKS: dict[str, Callable[[Path, list[Path]], str]] = {
    "clang-format-22": check_format,
    "black": check_python_format,
    "flake8": check_python,
    "mypy": check_types,
    "shellcheck": check_shell,
    ESLINT: check_javascript,
    lint_tidy.CLANG_TIDY: check_code,
}


def run_check(tool: str, files: list[Path], required: bool) -> bool:
    """Prints the findings, and returns whether the check has failed."""
    try:
        need(tool)
        found = CHECKS[tool](ROOT, files)
    except Skipped as reason:
        print(f"lint: {'failed' if required else 'skipped'}: {reason}", flush=True)
        return required
    if found:
        print(found, flush=True)
    return bool(found)


def main() -> int:
    argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
    required = os.environ.get("QUORATE_REQUIRE_LINTERS") == "1"
    try:
        files = new_files()
    except Skipped as reason:
        print(f"lint: all checks skipped: {reason}")
        return int(required)
    os.environ.setdefault("GLIBC_TUNABLES", "glibc.malloc.hugetlb=1")  # Huge pages make clang-tidy faster.
    # Most of the other tools use only one core, so they run at the same time as clang-tidy.
    *others, slowest = CHECKS
    pool = ThreadPoolExecutor(1)
    try:
        runs = [pool.submit(run_check, tool, files, required) for tool in others]
        failed = run_check(slowest, files, required) + sum(run.result() for run in runs)
    finally:
        pool.shutdown(cancel_futures=True)  # After Ctrl-C, no further tool starts.
    print(f"lint: {len(files)} files, {f'{failed} of {len(CHECKS)} checks failed' if failed else 'no problems found'}")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
