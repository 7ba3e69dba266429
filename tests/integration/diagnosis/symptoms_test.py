"""Runs the commands of the troubleshooting page: each row of its first table must lead to the row's practice fault.

CMakeLists.txt registers each class by name, because only the first can run on virtual time.
"""

import re
import shlex
import time
import unittest
from pathlib import Path

from cluster import wait_until
from practice_faults import FAULTS, loaded_cluster
from practice_score import inject
from support import USAGE

PAGE = (Path(__file__).resolve().parents[3] / "docs/operations/troubleshooting.md").read_text(encoding="utf-8")
NEEDS_CPU_TIME = {"user-timeouts"}


def quoted(text):
    return re.findall(r"`([^`]+)`", text)


def symptoms():
    """Maps each practice fault to the commands of its row, and to the words that they must print."""
    table = PAGE[PAGE.index("| Symptom | Run |") :].split("\n\n")[0]
    rows = [[quoted(cell) for cell in line.split("|")[2:5]] for line in table.splitlines()[2:]]
    return {fault: (commands, words) for commands, words, (fault,) in rows}


def output_of(cluster, commands):
    return "".join(cluster.quorate(*shlex.split(command)[1:], timeout=60)[1].decode() for command in commands)


class SymptomTest(unittest.TestCase):
    def follow(self, name):
        commands, words = symptoms()[name]
        self.assertIn(len(commands), (1, 2))
        with self.subTest(name), loaded_cluster([FAULTS[name]], rate=20) as cluster:
            time.sleep(3)
            self.assertNotIn(words[-1], output_of(cluster, commands))
            inject(cluster, [FAULTS[name]])
            outputs = []

            def shows_the_cause():
                outputs.append(output_of(cluster, commands))
                return all(word in outputs[-1] for word in words)

            wait_until(shows_the_cause, 120, lambda: f"{words} are not all in:\n{outputs[-1]}", interval=2)
            print(outputs[-1])


class Symptoms(SymptomTest):
    def test_each_symptom_leads_to_its_cause(self):
        self.assertGreaterEqual(len(symptoms()), 6)
        for name in symptoms().keys() - NEEDS_CPU_TIME:
            self.follow(name)

    def test_the_other_commands_exist(self):
        commands = {command for command in quoted(PAGE) if command.startswith("quorate ")}
        self.assertGreater(len(commands), 8)
        with loaded_cluster([], rate=1) as cluster:
            for command in sorted(commands):
                words = shlex.split(command.replace("report.json", str(cluster.directory / "report.json")))
                code, _, error = cluster.quorate(*words[1:], timeout=60)
                self.assertNotEqual(code, USAGE, f"{command}: {error.decode()}")
            self.assertEqual(cluster.quorate("trace", "--no-such-option")[0], USAGE)


class SymptomsOfLoad(SymptomTest):
    def test_each_symptom_leads_to_its_cause(self):
        for name in NEEDS_CPU_TIME:
            self.follow(name)


if __name__ == "__main__":
    unittest.main()
