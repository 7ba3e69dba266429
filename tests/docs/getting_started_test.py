"""Runs the commands of docs/getting-started.md as printed, and compares their output with the page."""

import re
import unittest

from manual_shell import ROOT, Step, require, run_steps, steps_of

PAGE = ROOT / "docs" / "getting-started.md"


def line_pattern(line: str) -> str:
    """Matches one line of the page. `…` stands for any text, and a line that is only `…` for any number of lines."""
    if line == "…":
        return r"(?:.*\n)*"
    # Log indexes, terms, node ids and ages vary. Other numbers, such as values and exit statuses, must match.
    varying = r'(?:(?<=index )|(?<=term )|(?<=node )|(?<=at most )|(?<="index":)|^(?=\d+\t))[\d.]+'
    pattern = r"[\d.]+".join(re.escape(part) for part in re.split(varying, line)).replace("…", ".*")
    # Any node may be the leader, and a node that is slow for a moment asks the leader instead of using its anchor.
    confirmed = r"current when asked \(confirmed by a quorum(?:, via the leader)?\)"
    anchored = re.escape("at most ") + r"[\d.]+" + re.escape(" ms old (anchor)")
    pattern = pattern.replace(re.escape("current when asked (confirmed by a quorum)"), confirmed)
    return pattern.replace(anchored, f"(?:{anchored}|{confirmed})") + r"\n"


def matches(expected: str, output: str) -> bool:
    pattern = "".join(line_pattern(line) for line in expected.splitlines())
    return re.fullmatch(pattern, "".join(line + "\n" for line in output.splitlines())) is not None


def problems_of(steps: list[Step]) -> list[str]:
    """Runs the steps. Each must exit with 0, so the page shows an expected failure with `; echo $?`."""
    outputs, statuses = run_steps(steps)
    problems = []
    for step, output, status in zip(steps, outputs, statuses):
        if status != "0":
            problems.append(f"$ {step.command}\nexited with {status}:\n{output}")
        elif not matches(step.output, output.strip()):
            problems.append(f"$ {step.command}\nprinted:\n{output}\nbut the page shows:\n{step.output}")
    if len(statuses) < len(steps):
        problems.append(f"$ {steps[len(statuses)].command}\ndid not finish:\n{outputs[-1]}")
    return problems


class GettingStarted(unittest.TestCase):
    def setUp(self) -> None:
        require("curl")
        self.page = PAGE.read_text(encoding="utf-8")

    def test_the_commands_work_as_printed(self) -> None:
        steps = steps_of(self.page)
        self.assertGreater(len(steps), 15)
        self.assertEqual(
            len(steps), len(re.findall(r"^\$ ", self.page, re.MULTILINE)), "a command is outside a console block"
        )
        if problems := problems_of(steps):
            self.fail("\n\n".join(problems))

    def test_a_wrong_page_fails(self) -> None:
        # The first steps of the real page, with one wrong output and one command that fails.
        wrong = self.page.replace("$ quorate get hello\nworld\n", "$ quorate get hello\nmoon\n", 1)
        steps = steps_of(wrong)[:4] + steps_of("```console\n$ quorate get no-such-key\n…\n```\n")
        problems = problems_of(steps)
        self.assertEqual(len(problems), 2, problems)
        self.assertIn("but the page shows:\nmoon", problems[0])
        self.assertIn("exited with 3", problems[1])


if __name__ == "__main__":
    unittest.main()
