"""Manual pages in the man(7) format, one for each program and subcommand, generated from the output of --help."""

import datetime
import itertools
import os
import re
import subprocess
from pathlib import Path

from .help_pages import Entry, Help, all_commands, parse_option
from .markdown import CODE, full_stop

PROGRAMS = ("quorated", "quorate", "quorate-inspect", "quorate-convert")
SERVER_FILES = {
    "/etc/quorate/quorated.conf": "The configuration file of the systemd service quorated.",
    "/var/lib/quorate": "The data directory of the service. To use another one, set data-dir in the configuration file, make the "
    "user quorate its owner, and add it to ReadWritePaths= with `systemctl edit quorated`.",
}
# Without these, groff may print typographic characters that a shell does not accept.
ESCAPES = str.maketrans({"\\": r"\e", "-": r"\-", "'": r"\(aq", "`": r"\(ga", '"': r"\(dq", "~": r"\(ti", "^": r"\(ha"})


def literal(text: str) -> str:
    """Escapes one line. A leading dot would make it a request."""
    return re.sub(r"^\.", r"\\&.", text.translate(ESCAPES))


def bold(text: str) -> str:
    return rf"\fB{literal(text)}\fR"


def italic(text: str) -> str:
    return rf"\fI{literal(text)}\fR" if text else ""


def prose(text: str) -> str:
    """Escapes one line, and sets flags and `code` in bold."""
    parts = CODE.split(text)
    return "".join(bold(part.strip("`")) if number % 2 else literal(part) for number, part in enumerate(parts))


def page_name(command: list[str]) -> str:
    return "-".join(command)


def link(command: list[str]) -> str:
    return f"{bold(page_name(command))}(1)"


def section(title: str, lines: list[str]) -> list[str]:
    # A heading already starts a paragraph.
    return [f".SH {title}", *itertools.dropwhile(lambda line: line == ".PP", lines)] if lines else []


def paragraphs(text: str) -> list[str]:
    """Keeps the layout of indented lines. Other lines are filled, with a new paragraph after a line that ends a sentence."""
    result = []
    for indented, group in itertools.groupby(text.splitlines(), lambda line: line.startswith(" ")):
        if indented:
            result += [".PP", ".EX", *map(literal, group), ".EE"]
            continue
        for paragraph in re.split(r"(?<=\.)\n", "\n".join(group).strip()):
            result += [".PP", prose(" ".join(paragraph.split()))] if paragraph else []
    return result


def examples(text: str) -> list[str]:
    """An indented line that ends in a colon describes the commands below it."""
    return paragraphs(re.sub(r"(?m)^  (?=[A-Z].*:$)", "", text))


def split_footer(footer: str) -> tuple[str, str, str]:
    """Returns the notes, the exit codes and the examples."""
    exit_codes = re.search(r"(?ms)^Exit(?: codes)?: (.*?\.)$", footer)
    example_lines = re.search(r"(?m)^Examples:\n((?: .*\n?)+)", footer)
    for match in filter(None, (exit_codes, example_lines)):
        footer = footer.replace(match[0], "")
    return footer, exit_codes[1] if exit_codes else "", example_lines[1] if example_lines else ""


def option_list(entries: list[Entry]) -> list[str]:
    lines = []
    for option in map(parse_option, entries):
        ranged = re.fullmatch(r"([A-Z]+):(\d.*)", option.kind.removeprefix("TEXT:"))  # such as SIZE:4KiB..1GiB
        kind, allowed = ranged.groups() if ranged else (option.kind.removeprefix("TEXT:"), "")
        lines += [
            ".TP",
            f"{', '.join(map(bold, option.names))} {italic(kind)}".rstrip(),
            "\n.br\n".join(map(prose, option.description.splitlines())),
        ]
        for label, fact in (("Range", allowed), ("Default", option.default), ("Environment", option.variable)):
            lines += [".br", f"{label}: {literal(fact)}"] if fact else []
    return lines


def related_pages(command: list[str]) -> list[list[str]]:
    if len(command) == 1:
        return [[program] for program in PROGRAMS if program != command[0]]
    return [command[:length] for length in range(1, len(command))]


def page(help_text: Help, version: str, date: datetime.date) -> str:
    command, entries = help_text.command, help_text.sections
    notes, exit_codes, example_lines = split_footer(help_text.footer)
    purpose = help_text.summary.split(". ")[0].rstrip(".")
    inherited = [".PP", f"The options of {link(command[:1])} also apply."] if len(command) > 1 else []
    subcommands = [
        line
        for entry in entries.get("Subcommands", [])
        for line in (".TP", link([*command, entry.names[0]]), prose(full_stop(entry.description)))
    ]
    files = [line for path, text in SERVER_FILES.items() for line in (".TP", italic(path), prose(text))]
    return "\n".join(
        [
            f'.TH {literal(page_name(command).upper())} 1 {date} "Quorate {version}" "Quorate Manual"',
            ".nh",
            ".ad l",
            ".nr HY 0",
            ".ds AD l",  # Hyphenation and justification would distort flags and addresses.
            *section("NAME", [literal(f"{page_name(command)} - {purpose[0].lower()}{purpose[1:]}")]),
            *section("SYNOPSIS", [bold(help_text.name) + literal(help_text.usage.removeprefix(help_text.name))]),
            *section("DESCRIPTION", paragraphs(f"{full_stop(help_text.summary)}\n{notes}")),
            *section("COMMANDS", subcommands),
            *section("ARGUMENTS", option_list(entries.get("Positionals", []))),
            *section("OPTIONS", option_list(entries["Options"]) + inherited),
            *section("EXIT STATUS", paragraphs(exit_codes)),
            *section("FILES", files if command == ["quorated"] else []),
            *section("EXAMPLES", examples(example_lines)),
            *section("SEE ALSO", [", ".join(map(link, related_pages(command)))]),
            "",
        ]
    )


def build_date() -> datetime.date:
    """Today, unless a reproducible build sets SOURCE_DATE_EPOCH."""
    epoch = os.environ.get("SOURCE_DATE_EPOCH")
    return datetime.datetime.fromtimestamp(int(epoch), datetime.timezone.utc).date() if epoch else datetime.date.today()


def generate(programs: Path) -> dict[str, str]:
    """Returns the text of each page by file name. `programs` is the directory of the built programs."""
    version = subprocess.check_output([programs / "quorated", "--version"], text=True).split()[1]
    return {
        f"{page_name(help_text.command)}.1": page(help_text, version, build_date())
        for program in PROGRAMS
        for help_text in all_commands(programs, program)
    }
