"""The generated reference pages match the programs, and the version is documented."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from cluster import Cluster
from tools.scripts.reference import cpp_source, errors, help_pages, metrics, pages

PROGRAMS = Path(os.environ["QUORATE_BIN"])
ROOT = cpp_source.ROOT


def has_own_example(help_text):
    """Whether a line after "Examples:" runs this command. Global options may come between its words."""
    examples = help_text.footer.partition("Examples:")[2]
    return bool(re.search(r"(?m)^ .*\b" + r"(?: \S+)* ".join(map(re.escape, help_text.command)) + r"(?: |$)", examples))


class GeneratedPages(unittest.TestCase):
    def test_the_pages_are_current(self):
        self.assertEqual([path.name for path in pages.outdated_pages(PROGRAMS, pages.DIRECTORY)], [], "run ./run docs")

    def test_an_edited_or_missing_page_is_reported(self):
        with tempfile.TemporaryDirectory() as temporary:
            directory = shutil.copytree(pages.DIRECTORY, Path(temporary) / "reference")
            (directory / "cli.md").unlink()
            (directory / "limits.md").write_text(
                (directory / "limits.md").read_text("utf-8").replace("4 KiB", "8 KiB"), "utf-8"
            )
            self.assertEqual([path.name for path in pages.outdated_pages(PROGRAMS, directory)], ["cli.md", "limits.md"])

    def test_an_error_code_without_a_description_is_reported(self):
        with mock.patch.dict(errors.ERRORS), self.assertRaisesRegex(cpp_source.SourceError, "FROZEN"):
            del errors.ERRORS["FROZEN"]
            errors.page()

    def test_every_flag_has_exactly_one_row(self):
        for command in [help_pages.read_help(PROGRAMS, "quorated"), *help_pages.all_commands(PROGRAMS, "quorate")]:
            with self.subTest(command.name):
                text = subprocess.check_output(
                    [PROGRAMS / command.command[0], *command.command[1:], "--help"], text=True
                )
                flags = re.findall(r"(?m)^ {2,4}(-[\w,-]+)", text.partition("Examples:")[0])
                self.assertIn("-h,--help", flags)
                self.assertEqual([",".join(entry.names) for entry in command.sections["Options"]], flags)

    def test_a_shared_option_is_described_once_and_named_by_each_command(self):
        blocks = help_pages.cli_page(PROGRAMS)
        self.assertEqual("".join(blocks).count("| `--on-unmet` |"), 1)
        sections = dict(section.split("\n", 1) for section in re.split(r"(?m)^###? ", "\n".join(blocks))[1:])
        for command in help_pages.all_commands(PROGRAMS, "quorate"):
            for entry in command.sections["Options"]:
                if "--help" not in entry.names:
                    self.assertIn(f"`{entry.names[0]}`", sections[command.name])

    def test_every_exported_metric_has_its_type_help_and_labels(self):
        documented = {metric.name: metric for metric in metrics.all_metrics()}
        with Cluster(3) as cluster:
            cluster.wait_ready()
            self.assertEqual(cluster.quorate("put", "key", "value")[0], 0)
            status, text = cluster.leader().http("/metrics")
        self.assertEqual(status, 200)
        exported = re.findall(r"(?m)^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)\n(?:\w+(?:\{(.*)\})? )?", text)
        self.assertGreater(len(exported), 60)
        for name, help_text, kind, labels in exported:
            with self.subTest(name):
                self.assertEqual((documented[name].help, documented[name].kind), (help_text, kind))
                self.assertLessEqual(set(re.findall(r'(\w+)="', labels)), set(documented[name].labels))


class HelpTexts(unittest.TestCase):
    def test_every_command_has_its_own_example(self):
        commands = [
            *help_pages.all_commands(PROGRAMS, "quorate"),
            *help_pages.all_commands(PROGRAMS, "quorate-inspect"),
            *help_pages.all_commands(PROGRAMS, "quorate-convert"),
        ]
        self.assertGreater(len(commands), 40)
        self.assertEqual([command.name for command in commands if not has_own_example(command)], [])

    def test_each_import_format_has_its_own_line(self):
        (table,) = help_pages.option_table(help_pages.read_help(PROGRAMS, "quorate", "import"))
        for name in ("etcd", "csv", "properties"):
            self.assertIn(f".<br>{name}: ", table)

    def test_an_inherited_example_does_not_count(self):
        inherited = help_pages.Help(["quorate", "user", "add"], "", "", {}, "Examples:\n  quorate put colour green")
        self.assertFalse(has_own_example(inherited))


class Version(unittest.TestCase):
    def test_the_version_and_its_feature_version_are_documented(self):
        """A new feature version needs a new row, and therefore a new version."""
        version = subprocess.check_output([PROGRAMS / "quorated", "--version"], text=True).split()[1]
        features = cpp_source.constant("raft/types.h", "kFeatureVersion")
        upgrades = (ROOT / "docs/operations/upgrades.md").read_text("utf-8")
        self.assertEqual(re.findall(rf"(?m)^\| {re.escape(version)} \| (\d+) \|", upgrades), [str(features)])
        self.assertIn(f"\n## {version}\n", (ROOT / "CHANGELOG.md").read_text("utf-8"))


if __name__ == "__main__":
    unittest.main()
