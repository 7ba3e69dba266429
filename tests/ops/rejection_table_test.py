"""The manual's table of rejected requests is complete, and names findings, metrics and alerts that exist."""

import re
import unittest

from ops_support import ROOT, RULES


def read(*patterns):
    return "\n".join(path.read_text(encoding="utf-8") for pattern in patterns for path in sorted(ROOT.glob(pattern)))


def table():
    """Returns the code spans in each row's cells: error codes, findings, metrics and alerts."""
    text = read("docs/reference/diagnostics.md").split("## Rejected requests")[1].split("\n\n")[2]
    return [[re.findall(r"`(.+?)`", cell) for cell in line.split("|")[2:6]] for line in text.splitlines()[2:]]


def error_codes():
    sent = re.search(r"(?s)enum Code \{(.*?)\n\}", read("client/proto/wire_errors.proto"))[1]
    documented = re.findall(
        r"(?m)^\| `(\w+)` \| \d+ \| `", read("docs/reference/errors.md")
    )  # includes the client's own
    return {*re.findall(r"(?m)^ +(\w+) = \d+;", sent), *documented} - {"OK"}


def causes():
    return re.findall(
        r'"(\w+)"', re.search(r"(?s)kRejectionCauseNames = \{(.*?)\}", read("src/server/metrics/rejections.h"))[1]
    )


def problems(rows, codes):
    listed_codes, findings, metrics, alerts = ({name for row in rows for name in row[column]} for column in range(4))
    rules, tests = RULES.read_text(encoding="utf-8"), read("tests/ops/*.yml")
    diagnosis, exported = read("src/diagnosis/*.cc"), read("src/server/metrics/*_families.cc")
    names = dict(re.findall(r'Row\(Kind::(\w+),\s+"(.+?)"', read("src/diagnosis/finding_kind.cc")))
    kinds = {names[kind] for kind in re.findall(r"Kind::(\w+)", read("src/diagnosis/refusal_rules.cc"))}
    return [
        *(f"no row for {name}" for name in sorted((codes - listed_codes) | (kinds - findings))),
        *(
            f"no row for cause {name}"
            for name in causes()
            if f'quorate_rejections_total{{cause="{name}"}}' not in metrics
        ),
        *(f"no rule for cause {name}" for name in causes() if f'{{"{name}", Kind::' not in diagnosis),
        *(f"no error code {name}" for name in listed_codes - codes),
        *(f"no finding {name}" for name in findings if name not in names.values()),
        *(f"no metric {name}" for name in metrics - {"up"} if f'"{name.split("{")[0]}"' not in exported),
        *(f"no tested alert {name}" for name in alerts if f"alert: {name}\n" not in rules or name not in tests),
        *(f"incomplete row for {row[1][0]}" for row in rows if row[1] and not (row[2] and row[3])),
    ]


class Table(unittest.TestCase):
    def test_is_complete(self):
        self.assertEqual(problems(table(), error_codes()), [])

    def test_the_check_finds_a_new_error_code_and_wrong_rows(self):
        self.assertEqual(problems(table(), error_codes() | {"NEW"}), ["no row for NEW"])
        self.assertEqual(
            problems([*table(), [[], ["UNHEARD"], ["quorate_x"], ["QuorateX"]]], error_codes()),
            ["no finding UNHEARD", "no metric quorate_x", "no tested alert QuorateX"],
        )
        self.assertIn("no row for FROZEN", problems(table()[1:], error_codes()))

    def test_every_cause_of_the_protocol_is_set_somewhere(self):
        sources = read(
            "src/server/auth/*.cc",
            "src/server/protocol/*.cc",
            "src/server/rpc/*.cc",
            "src/server/service/*.cc",
            "src/server/clients/*.cc",
            "src/server/reads/*.cc",
            "src/server/writes/*.cc",
            "storage/state/ranges/*.cc",
        )
        declared = re.findall(r"(?m)^ +(CAUSE_\w+) = [1-9]", read("client/proto/wire_errors.proto"))
        self.assertGreater(len(declared), 5)
        retired = ["CAUSE_DUPLICATE_KEY"]  # Only a leader below feature version 23 sends it.
        self.assertEqual([cause for cause in declared if f"wire::{cause}" not in sources], retired)


if __name__ == "__main__":
    unittest.main()
