"""Runs clang-tidy on the C++ files that have not yet passed with their current content, headers and flags."""

import functools
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import time
from concurrent.futures import Future, ThreadPoolExecutor, wait
from dataclasses import dataclass
from pathlib import Path

from lint_cache import Cache, Includes, digest
from lint_commands import Command, infer_command, read_commands

CLANG_TIDY = "clang-tidy-22"
OPTIONS = (
    "--quiet",
    "--config-file=.clang-tidy",
    "--header-filter=.*",
    # Boost 1.74 does not detect Clang's support for standard coroutines.
    "--extra-arg=-DBOOST_ASIO_HAS_CO_AWAIT",
    "--extra-arg=-DBOOST_ASIO_HAS_STD_COROUTINE",
)
PROGRESS_SECONDS = 10.0
FINDING_START = re.compile(r"(?m)^(?=(?:\S.*: )?error: )")
REDUNDANT_INITIALIZER = re.compile(r"(.+):(\d+):(\d+): error: initializer for member '(\w+)' is redundant ")


@dataclass(frozen=True)
class Source:
    path: Path
    command: Command
    inputs: frozenset[str]  # the file and its headers
    checked: frozenset[str]  # the inputs whose findings are reported
    key: str


@functools.cache
def library_option() -> str:
    """Makes Clang read the standard library of the project's compiler. By default it finds only the system's GCC."""
    compiler = os.environ.get("CXX") or "c++"
    command = [*([compiler] if os.path.isfile(compiler) else shlex.split(compiler)), "-print-libgcc-file-name"]
    return f"--gcc-install-dir={Path(subprocess.check_output(command, text=True).strip()).resolve().parent}"


def describe_tool() -> tuple[str, tuple[str, ...]]:
    """The version of clang-tidy, with its package revision, and its built-in include directories."""
    with tempfile.NamedTemporaryFile(suffix=".cc") as empty:
        output = subprocess.run(
            [CLANG_TIDY, "--config={Checks: 'misc-static-assert'}", empty.name, "--", "-v", library_option()],
            capture_output=True,
            text=True,
            check=True,
        ).stderr
    version = re.findall(r"(?m)^.*clang version.*\nTarget: .*", output)[0]
    return version, tuple(os.path.realpath(directory) for directory in re.findall(r"(?m)^ (/.*)$", output))


def find_sources(root: Path, files: list[Path], build: Path, includes: Includes, version: str) -> list[Source]:
    """A header is checked with every source that includes it. If there is none, it becomes a source itself."""
    commands = read_commands(build)
    settings = digest([version, *OPTIONS, (root / ".clang-tidy").read_text("utf-8")])
    wanted = frozenset(str(root / file) for file in files)
    root_prefix = re.compile(rf'^(-[a-zI]+|-D\w+="?)?{re.escape(str(root))}(?=[/"]|$)')

    def describe(path: Path) -> Source:
        command = commands.get(path) or infer_command(path, commands, root)
        inputs = includes.inputs(str(path), command.directories)
        flags = [root_prefix.sub(r"\1.", flag) for flag in command.flags]
        contents = sorted(
            f"{file.removeprefix(f'{root}/')} {file in wanted} {content}" for file, content in inputs.items()
        )
        key = digest([settings, str(path.relative_to(root)), str(command.is_unity), *flags, *contents])
        return Source(path, command, frozenset(inputs), wanted.intersection(inputs), key)

    sources = [describe(path) for path in commands if str(path) in wanted]
    return sources + [
        describe(Path(file)) for file in sorted(wanted.difference(*(source.checked for source in sources)))
    ]


def is_default_member_initializer(finding: str) -> bool:
    """readability-redundant-member-init is meant for constructors here, but has no option to allow `std::string name{};`.

    GCC warns if a designated initializer omits a member that lacks those braces."""
    match = REDUNDANT_INITIALIZER.match(finding)
    if not match:
        return False
    file, line, column, member = match.groups()
    text = Path(file).read_bytes().splitlines()[int(line) - 1][int(column) - 1 :]
    return not text.startswith(member.encode())  # In a constructor, the finding points at the member's name.


def run_tidy(root: Path, sources: list[Source]) -> str:
    """The findings in sources that share a command. They are read as one file, because their headers take most of the time."""
    command = sources[0].command
    line_filter = json.dumps(
        [{"name": file} for file in {file for source in sources for file in source.checked}], ensure_ascii=False
    )
    with tempfile.TemporaryDirectory(prefix="quorate-lint-") as directory:
        unit = command.unit
        if command.is_unity:
            unit = Path(directory) / "unity.cc"
            unit.write_text("".join(f'#include "{source.path}"\n' for source in sources), encoding="utf-8")
        done = subprocess.run(
            [CLANG_TIDY, *OPTIONS, f"--line-filter={line_filter}", str(unit), "--", library_option(), *command.flags],
            cwd=root,
            capture_output=True,
            text=True,
            errors="replace",
            check=False,
        )
    reported = list(filter(None, FINDING_START.split(done.stdout)))
    if done.returncode == 0 or (done.returncode == 1 and reported):
        return "".join(finding for finding in reported if not is_default_member_initializer(finding)).strip()
    return f"{done.stdout}{done.stderr}{sources[0].path}: {CLANG_TIDY} exited with status {done.returncode}"


def wait_with_progress(runs: list[Future[str]], stale: int, total: int) -> None:
    start = time.monotonic()
    while pending := wait(runs, timeout=PROGRESS_SECONDS).not_done:
        print(
            f"  clang-tidy, {time.monotonic() - start:.0f} s: {len(runs) - len(pending)} of {len(runs)} units done "
            f"({total - stale} of {total} files were cached)",
            file=sys.stderr,
        )


def check(root: Path, files: list[Path], build: Path) -> str:
    """The findings in `files`, which are relative to `root`."""
    version, system_directories = describe_tool()
    includes, cache = Includes(root, system_directories), Cache()
    sources = find_sources(root, files, build, includes, version)
    stale = [source for source in sources if not cache.contains(source.key)]
    units: dict[Command, list[Source]] = {}
    for source in stale:
        units.setdefault(source.command, []).append(source)

    def check_unit(unit: list[Source]) -> str:
        found = run_tidy(root, unit)
        if not found and includes.are_unchanged({file for source in unit for file in source.inputs}):
            for source in unit:
                cache.add(source.key)
        return found

    pool = ThreadPoolExecutor(len(os.sched_getaffinity(0)))
    try:
        runs = [pool.submit(check_unit, unit) for unit in sorted(units.values(), key=len, reverse=True)]
        wait_with_progress(runs, len(stale), len(sources))
    finally:
        pool.shutdown(cancel_futures=True)  # After Ctrl-C, no further unit starts.
    cache.trim()
    if cache.write_error:
        print(f"lint: cannot cache the results: {cache.write_error}", file=sys.stderr)
    return "\n".join(filter(None, (run.result() for run in runs)))
