"""The violations of the whole session. They outlast the history, and are the one source of the page's and the report's counts.

Results and violations have the form of results.json (jepsen/FORMAT.md).
"""

import math
from collections import Counter
from typing import Any

from lab.reader import Operation

RECENT = 300  # the latest violations always stay listed: the page marks one a second, for five minutes
LISTED = 400  # in all, which leaves room in the report's list for those of the final check

Json = dict[str, Any]
Counts = Counter[tuple[str, str]]  # by checker and cause


def kind_of(violation: Json) -> tuple[str, str]:
    return violation["checker"], violation.get("cause", violation["checker"])


def counts_of(results: Json) -> Counts:
    return Counter({(row["name"], cause): n for row in results["checkers"] for cause, n in row["causes"].items()})


class Violations:
    """Counts all violations, and lists a bounded number of them with their operations. Not thread-safe."""

    def __init__(self) -> None:
        self.counts: Counts = Counter()
        self._listed: list[Json] = []  # in the order of discovery; `ops` holds complete operations

    def keep(self, violation: Json, operations: dict[int, Operation]) -> Json:
        """Lists a violation, and returns it with complete operations."""
        complete = violation | {"ops": [operations[number] for number in violation["ops"]]}
        self._listed.append(complete)
        if len(self._listed) > LISTED:
            gaps = self._gaps()[:-RECENT]
            del self._listed[gaps.index(min(gaps))]
        return complete

    def keep_new_kinds(self, violations: list[Json], operations: dict[int, Operation]) -> None:
        """Lists one example of each kind."""
        for violation in violations:
            if kind_of(violation) not in map(kind_of, self._listed):
                self.keep(violation, operations)

    def _gaps(self) -> list[float]:
        """The time since the previous violation of the same kind. The page stops at the first of a series, so that one stays."""
        latest: dict[tuple[str, str], float] = {}
        gaps = []
        for violation in self._listed:
            gaps.append(violation["at"] - latest.get(kind_of(violation), -math.inf))
            latest[kind_of(violation)] = violation["at"]
        return gaps

    def operations(self) -> list[Operation]:
        return [operation for violation in self._listed for operation in violation["ops"]]

    def merge(self, results: Json, operations: dict[int, Operation]) -> Json:
        """Learns what only the check of the whole history found, and returns its results with the session's violations."""
        self.keep_new_kinds(results["violations"], operations)
        listed = [one | {"ops": [operation["op"] for operation in one["ops"]]} for one in self._listed]
        known = {(kind_of(one), *one["ops"][:1]) for one in listed}
        listed += [one for one in results["violations"] if (kind_of(one), *one["ops"][:1]) not in known]
        self.counts |= counts_of(results) | Counter(map(kind_of, listed))  # the maximum, because the checks overlap
        rows = {name: {"name": name} for name, _ in self.counts} | {row["name"]: row for row in results["checkers"]}
        return results | {
            "valid": False if self.counts else results["valid"],
            "checkers": [self._with_counts(row) for row in rows.values()],
            "violations": listed,
        }

    def _with_counts(self, row: Json) -> Json:
        causes = {cause: count for (checker, cause), count in self.counts.items() if checker == row["name"]}
        return row | {"valid": False, "violations": sum(causes.values()), "causes": causes} if causes else row
