"""The configuration and CLI pages, generated from the output of --help."""

import dataclasses
import re
import subprocess
from pathlib import Path
from typing import Container, Iterator

from .cpp_source import SourceError
from .markdown import code, fenced, full_stop, prose, sentence, table

DESCRIPTION_COLUMN = 30  # src/flags/help_layout.cc
SECTIONS = ("Positionals:", "Options:", "Subcommands:")
OPTION_HEADINGS = ["Option", "Value", "Default", "Variable", "Description"]
MIN_SHARING_COMMANDS = 3  # The CLI page describes an option only once if this many commands have it.

Row = tuple[str, ...]


@dataclasses.dataclass
class Entry:
    """An option, argument or subcommand."""

    signature: str
    description: str

    @property
    def names(self) -> list[str]:
        return self.signature.split()[0].split(",")

    def add_line(self, line: str) -> None:
        """Continues the description. A line that explains one of the option's {choices} stays a separate line."""
        choices = re.findall(r"\w+", self.signature.partition("{")[2].partition("}")[0])
        if self.description and line.startswith(tuple(f"{choice}: " for choice in choices)):
            self.description = f"{full_stop(self.description)}\n{line}"
        else:
            self.description = f"{self.description} {line}".strip()


@dataclasses.dataclass
class Option:
    """The parts of an option or argument. Absent parts are empty."""

    names: list[str]
    kind: str
    default: str
    variable: str
    description: str


@dataclasses.dataclass
class Help:
    command: list[str]
    summary: str
    usage: str
    sections: dict[str, list[Entry]]
    footer: str

    @property
    def name(self) -> str:
        return " ".join(self.command)


def parse_entries(lines: list[str]) -> list[Entry]:
    entries: list[Entry] = []
    for line, following in zip(lines, [*lines[1:], ""]):
        if not line[:DESCRIPTION_COLUMN].strip():
            entries[-1].add_line(line.strip())
        elif following and not following[:DESCRIPTION_COLUMN].strip():  # The signature is too long for its column.
            entries.append(Entry(line.strip(), ""))
        else:
            entries.append(Entry(line[:DESCRIPTION_COLUMN].strip(), line[DESCRIPTION_COLUMN:].strip()))
    return entries


def flatten_option_groups(text: str) -> str:
    """CLI11 prints a group's options indented below a heading. The examples show how they combine."""
    return re.sub(
        r"(?m)^\[Option Group: .*\n(?:  .*\n)*?  Options:\n((?:    .*\n)+)",
        lambda group: re.sub(r"(?m)^  ", "", group[1]),
        text,
    )


def read_help(programs: Path, *command: str) -> Help:
    done = subprocess.run(
        [programs / command[0], *command[1:], "--help"],
        env={"LC_ALL": "C"},
        capture_output=True,
        encoding="utf-8",
        check=False,
    )
    summary, found, rest = done.stdout.partition("\nUsage: ")
    if done.returncode or not found:
        raise SourceError(f"{' '.join(command)} --help failed: {done.stderr.strip()}")
    usage, *paragraphs = re.split(r"\n\n+", flatten_option_groups(rest).strip())
    sections = {}
    while paragraphs and paragraphs[0].startswith(SECTIONS):
        title, *lines = paragraphs.pop(0).splitlines()
        sections[title.rstrip(":")] = parse_entries(lines)
    return Help(list(command), summary, usage.replace(f"{programs}/", ""), sections, "\n\n".join(paragraphs))


def all_commands(programs: Path, *command: str) -> Iterator[Help]:
    """Yields the help of a command and of all its subcommands."""
    help_text = read_help(programs, *command)
    yield help_text
    for entry in help_text.sections.get("Subcommands", []):
        yield from all_commands(programs, *command, entry.names[0])


def parse_option(entry: Entry) -> Option:
    rest = entry.signature.removeprefix(",".join(entry.names))
    variable = re.search(r"\(Env:(\w+)\)", rest)
    description = full_stop(entry.description)
    for relation, flags in re.findall(r"(Needs|Excludes): ((?:[\w-]+(?: |$))+)", rest):
        description += f" {relation} {', '.join(map(code, sorted(flags.split())))}."
    if "REQUIRED" in rest:
        description += " Required."
    rest = re.sub(r"\(Env:\w+\)|(Needs|Excludes): .*|REQUIRED| \.\.\.(?= |$)", "", rest).strip()
    # "ID=HOST:PORT" is a type, and not a type with a default.
    split = re.fullmatch(r"(.*?)=(?![A-Z]{2})(.*)", rest)
    kind, default = (split[1], split[2]) if split else (rest, "")
    return Option(entry.names, kind, default, variable[1] if variable else "", description)


def option_row(entry: Entry) -> Row:
    option = parse_option(entry)
    return (
        ", ".join(map(code, option.names)),
        code(option.kind),
        code(option.default),
        code(option.variable),
        prose(option.description).replace("\n", "<br>"),
    )


def option_rows(help_text: Help, section: str) -> list[Row]:
    return [option_row(entry) for entry in help_text.sections.get(section, []) if "--help" not in entry.names]


def option_table(help_text: Help, shared: Container[Row] = ()) -> list[str]:
    rows = option_rows(help_text, "Positionals") + option_rows(help_text, "Options")
    rows = [row for row in rows if row not in shared]
    used = [column for column in range(len(OPTION_HEADINGS)) if any(row[column] for row in rows)]
    headings = [OPTION_HEADINGS[column] for column in used]
    return [table(headings, ([row[column] for column in used] for row in rows))] if rows else []


def shared_options(commands: list[Help]) -> dict[Row, list[str]]:
    """Returns the options that several commands describe in the same words, each with the names of those commands."""
    users: dict[Row, list[str]] = {}
    for command in commands:
        for row in option_rows(command, "Options"):
            users.setdefault(row, []).append(code(" ".join(command.command[1:])))
    return {row: names for row, names in sorted(users.items()) if len(names) >= MIN_SHARING_COMMANDS}


def subcommand_index(help_text: Help) -> list[str]:
    """A program gets a table. The sections of a group's few commands follow directly, so links suffice there."""
    anchor = "-".join(help_text.command)
    rows = [
        (f"[{code(entry.names[0])}](#{anchor}-{entry.names[0]})", prose(entry.description))
        for entry in help_text.sections.get("Subcommands", [])
    ]
    if not rows:
        return []
    if len(help_text.command) == 1:
        return [table(["Command", "Description"], rows)]
    return [f"Commands: {', '.join(link for link, _ in rows)}."]


def command_section(help_text: Help, shared: Container[Row]) -> list[str]:
    blocks = [f"{'###' if len(help_text.command) > 2 else '##'} {help_text.name}", sentence(help_text.summary)]
    if "Positionals" in help_text.sections:  # Otherwise the usage only repeats the heading.
        blocks.append(fenced(help_text.usage))
    blocks += option_table(help_text, shared)
    if names := [row[0] for row in option_rows(help_text, "Options") if row in shared]:
        blocks.append(f"[Shared options](#shared-options): {', '.join(names)}.")
    return blocks + subcommand_index(help_text) + ([fenced(help_text.footer)] if help_text.footer else [])


def configuration_page(programs: Path) -> list[str]:
    server = read_help(programs, "quorated")
    return [
        "# Server configuration",
        "This page lists every flag of the server, `quorated`. "
        "[Server behaviour](server.md#configuration-files) explains the configuration file, and which setting wins.",
        "## Flags",
        *option_table(server),
        "## Examples, units and exit codes",
        fenced(server.footer),
    ]


def cli_page(programs: Path) -> list[str]:
    commands = [
        *all_commands(programs, "quorate"),
        *all_commands(programs, "quorate-inspect"),
        *all_commands(programs, "quorate-convert"),
    ]
    shared = shared_options(commands)
    return [
        "# CLI reference",
        "This page lists every command of `quorate`, and of the offline tools [`quorate-inspect`](#quorate-inspect) "
        "and [`quorate-convert`](#quorate-convert). "
        "The options of `quorate` itself apply to all of its commands. The [CLI guide](../guides/cli.md) is an introduction, "
        "and [errors](errors.md) explains the exit codes.",
        *(block for command in commands for block in command_section(command, shared)),
        "## Shared options",
        table([*OPTION_HEADINGS, "Commands"], ([*row, ", ".join(names)] for row, names in shared.items())),
    ]
