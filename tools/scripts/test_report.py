#!/usr/bin/env python3
"""Summarize ctest's JUnit report: the slowest tests, the CPU times, every skip, every failure, and the counts.

Skips inside a test are read from its output: those of unittest and GoogleTest, and lines with "SKIPPED: reason".
Truncated output could hide a skip, so it counts as one.
The exit code is 1 for an unlisted skip and 2 for unreadable input. Failed tests are left to ctest's own exit code.
"""

import argparse
import re
import sys
from collections import Counter
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

SLOWEST = 10
MOST_EXPENSIVE = 20
LINES_OF_A_FAILURE = 25  # from the end of its output, where unittest has the traceback and GoogleTest the names
NO_REASON = "no reason was printed"
NOT_VERBOSE = "no reason was printed (run unittest with -v)"
TRUNCATED = "the output is truncated and may hide skips (raise ctest's --test-output-size-passed)"

# ctest replaces the escape character in XML.
COLOR = re.compile(r"\[NON-XML-CHAR-0x1B\]\[[\d;]*m")
TRUNCATION = re.compile(r"test output was removed since it exceeds the threshold")
UNITTEST_SKIP = re.compile(r"""(?:^|\.\.\. )skipped (['"])(?:SKIPPED: )?(.*)\1$""", re.MULTILINE)
UNITTEST_TOTAL = re.compile(r"^(?:OK|FAILED|NO TESTS RAN) \(.*\bskipped=(\d+)", re.MULTILINE)
GTEST_SKIP = re.compile(r"(?::\d+|unknown file): Skipped\n(?!\[  SKIPPED \])(.+)")
GTEST_TOTAL = re.compile(r"^\[  SKIPPED \] (\d+) tests?\b", re.MULTILINE)
GTEST_DISABLED = re.compile(r"YOU HAVE (\d+) DISABLED TEST")
PRINTED_SKIP = re.compile(r"(?:\bSKIPPED|^skipped): (.+)", re.MULTILINE)


@dataclass(frozen=True)
class Test:
    name: str
    seconds: float
    outcome: str  # passed, failed or skipped
    skips: list[str]  # one reason for each
    last_lines: list[str]


def total(pattern: re.Pattern[str], output: str) -> int:
    return sum(map(int, pattern.findall(output)))


def skips_in(output: str) -> list[str]:
    """Each framework's own count reveals the skips whose reasons are missing."""
    python = [reason for _, reason in UNITTEST_SKIP.findall(output)]
    python += [NOT_VERBOSE] * (total(UNITTEST_TOTAL, output) - len(python))
    gtest: list[str] = GTEST_SKIP.findall(output)
    gtest += [NO_REASON] * (total(GTEST_TOTAL, output) - len(gtest))
    gtest += ["disabled"] * total(GTEST_DISABLED, output)
    printed: list[str] = PRINTED_SKIP.findall(UNITTEST_SKIP.sub("", output))
    return [reason.strip() or NO_REASON for reason in python + gtest + printed]


def outcome_of(case: ElementTree.Element) -> str:
    if case.get("status") == "run":
        return "passed"
    # ctest also writes <skipped> for a test that could not start, which is a failure.
    asked_to_skip = any(element.get("message", "").startswith("SKIP_") for element in case.iter("skipped"))
    return "skipped" if asked_to_skip or case.get("status") == "disabled" else "failed"


def read_test(case: ElementTree.Element) -> Test:
    output = COLOR.sub("", case.findtext("system-out", ""))
    outcome, skips = outcome_of(case), skips_in(output)
    if outcome != "failed" and TRUNCATION.search(output):
        skips.append(TRUNCATED)
    if outcome == "skipped" and not skips:
        skips.append("disabled" if case.get("status") == "disabled" else NO_REASON)
    last_lines = output.strip().splitlines()[-LINES_OF_A_FAILURE:]
    return Test(case.get("name", ""), float(case.get("time", "0")), outcome, skips, last_lines)


def read_allowed(path: Path) -> set[str]:
    lines = map(str.strip, path.read_text(encoding="utf-8").splitlines())
    return {line for line in lines if line and not line.startswith("#")}


def read_cpu_times(directory: Path) -> dict[str, float]:
    """Returns the seconds of each test's latest run, most expensive first. A test that ctest killed has none."""
    times = {file.name: float(text) for file in sorted(directory.iterdir()) if (text := file.read_text())}
    return dict(sorted(times.items(), key=lambda item: -item[1]))


def save_cpu_times(times: dict[str, float], path: Path) -> None:
    path.write_text("".join(f"{seconds:8.2f}  {name}\n" for name, seconds in times.items()))


def print_cpu_times(tests: list[Test], times: dict[str, float], path: Path) -> None:
    names = {test.name for test in tests}
    measured = [(name, seconds) for name, seconds in times.items() if name in names]
    lines = [f"{seconds:6.1f} s  {name}" for name, seconds in measured[:MOST_EXPENSIVE]]
    lines.append(f"{sum(seconds for _, seconds in measured):6.1f} s  in total. {path} lists every test")
    if unmeasured := sorted(names - times.keys()):
        lines.append(f"Not measured: {', '.join(unmeasured)}")
    print_section("Most CPU time (user and system):", lines)


def print_section(title: str, lines: list[str]) -> None:
    if lines:
        print(title, *lines, sep="\n  ")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("report", type=Path, metavar="JUNIT.xml", help="the file of ctest --output-junit")
    parser.add_argument(
        "--allowed-skips", type=Path, metavar="FILE", help='fail unless each skip is a line "TEST: REASON" there'
    )
    parser.add_argument(
        "--cpu-times", type=Path, metavar="DIR", help="report the tests' CPU times in DIR, and collect them in DIR.txt"
    )
    parser.add_argument("--note", metavar="TEXT", help="print this before the counts")
    options = parser.parse_args()
    try:
        tests = [read_test(case) for case in ElementTree.parse(options.report).iter("testcase")]
        allowed = read_allowed(options.allowed_skips) if options.allowed_skips else None
        if options.cpu_times:
            cpu_times, cpu_table = read_cpu_times(options.cpu_times), options.cpu_times.with_suffix(".txt")
            save_cpu_times(cpu_times, cpu_table)
    except ElementTree.ParseError as error:
        parser.error(f"{options.report} is not valid XML: {error}")
    except (OSError, ValueError) as error:
        parser.error(str(error))

    slowest = sorted(tests, key=lambda test: -test.seconds)[:SLOWEST]
    print_section("Slowest tests:", [f"{test.seconds:6.1f} s  {test.name}" for test in slowest])
    if options.cpu_times:
        print_cpu_times(tests, cpu_times, cpu_table)
    skips = Counter(f"{test.name}: {reason}" for test in tests for reason in test.skips)
    print_section("Skipped:", [f"{count:3}  {skip}" for skip, count in sorted(skips.items())])
    unlisted = [] if allowed is None else sorted(skips.keys() - allowed)
    print_section(
        f"ERROR: {options.allowed_skips} does not allow these skips. Make the tests run, or list them there:", unlisted
    )
    for test in tests:
        if test.outcome == "failed":
            print_section(f"The output of {test.name} ends with:", test.last_lines)
    if options.note:
        print(options.note)
    outcomes = Counter(test.outcome for test in tests)
    print(f"{outcomes['passed']} passed, {outcomes['failed']} failed")
    return 1 if unlisted else 0


if __name__ == "__main__":
    sys.exit(main())
