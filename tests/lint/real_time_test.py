#!/usr/bin/env python3
"""Checks that a unit test which sleeps or reads a clock runs on virtual time, or explains why it need not."""

import re
import unittest
from pathlib import Path

UNIT = Path(__file__).resolve().parents[1] / "unit"
USES_TIME = re.compile(
    r"\b(\w*[cC]lock::now|clock_gettime|u?sleep|nanosleep|(sleep|wait|run|run_one)_(for|until))\("
    r"|\b(steady_timer|Stopwatch)\b"
)
EXPLANATION = "// Real time: "


def lacks_explanation(source: str) -> bool:
    return EXPLANATION not in source and bool(USES_TIME.search(re.sub(r"(^|\s)//.*", "", source)))


def is_virtual(test: Path, cmake: str) -> bool:
    """Reads the lists after VIRTUAL and REAL in the folder's call of quorate_unit_tests(). `test` starts with that folder."""
    lists: dict[str, list[str]] = {"VIRTUAL": [], "REAL": []}
    current: list[str] = []
    call = re.sub(r"#.*", "", cmake).partition(f"quorate_unit_tests({test.parts[0]} ")[2].partition(")\n")[0]
    for word in call.split():
        if word.isalpha() and word.isupper():
            current = lists.get(word, [])
        else:
            current.append(word.strip('"'))
    return test.stem not in lists["REAL"] and any(re.fullmatch(pattern, test.stem) for pattern in lists["VIRTUAL"])


class RealTime(unittest.TestCase):
    def test_no_unit_test_uses_it_without_a_reason(self) -> None:
        cmake = (UNIT / "CMakeLists.txt").read_text("utf-8")
        real = [test for test in sorted(UNIT.rglob("*_test.cc")) if not is_virtual(test.relative_to(UNIT), cmake)]
        self.assertTrue(real)
        self.assertEqual(
            [test.name for test in real if lacks_explanation(test.read_text("utf-8"))],
            [],
            'see "Time in unit tests" in tests/README.md',
        )

    def test_sleeps_and_clocks_are_found(self) -> None:
        for code in (
            "this_thread::sleep_for(1s);",
            "::usleep(1);",
            "Clock::now()",
            "steady_clock::now()",
            "io.run_for(1s);",
        ):
            self.assertTrue(lacks_explanation(code), code)
            self.assertFalse(lacks_explanation(f"// {code}"), code)
            self.assertFalse(lacks_explanation(f"{EXPLANATION}the wait has no limit.\n{code}"), code)

    def test_only_the_listed_tests_count_as_virtual(self) -> None:
        cmake = "quorate_unit_tests(a VIRTUAL x.*\n  REAL x2 SEPARATE y)\nquorate_unit_tests(b LIBRARIES x1)\n"
        self.assertEqual([name for name in ("a/x1", "a/x2", "a/y", "b/x1") if is_virtual(Path(name), cmake)], ["a/x1"])


if __name__ == "__main__":
    unittest.main()
