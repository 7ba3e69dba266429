"""Reads from compile_commands.json how each source is compiled."""

import json
import os
import re
import shlex
from dataclasses import dataclass
from pathlib import Path

DIRECTORY_OPTIONS = ("-I", "-isystem", "-iquote")
# Other options control code generation, warnings or precompiled headers. They do not affect findings, and Clang rejects some.
KEPT_OPTIONS = ("-D", "-U", "-std=", *DIRECTORY_OPTIONS)


@dataclass(frozen=True)
class Command:
    """The compile command of one translation unit."""

    unit: Path
    flags: tuple[str, ...]

    @property
    def is_unity(self) -> bool:
        return self.unit.parent.name == "Unity"

    @property
    def directories(self) -> tuple[str, ...]:
        return tuple(
            flag.removeprefix(option) for flag in self.flags for option in DIRECTORY_OPTIONS if flag.startswith(option)
        )

    def sources(self) -> list[Path]:
        if not self.is_unity:
            return [self.unit]
        return [Path(name) for name in re.findall(r'(?m)^#include "([^"]+)"', self.unit.read_text("utf-8"))]


def relevant_flags(command: str, directory: str) -> tuple[str, ...]:
    """Each flag is one word, and its directory is absolute."""
    flags = []
    words = iter(shlex.split(command))
    for word in words:
        for option in filter(word.startswith, KEPT_OPTIONS):
            value = word.removeprefix(option) or next(words)
            if option in DIRECTORY_OPTIONS:
                value = os.path.normpath(os.path.join(directory, value))
            if not value.startswith("_FORTIFY_SOURCE"):  # This macro varies with the optimization level.
                flags.append(option + value)
    return tuple(flags)


def read_commands(build: Path) -> dict[Path, Command]:
    """By source. If several commands compile a source, the first unity build is preferred, because it reads the headers once."""
    entries = json.loads((build / "compile_commands.json").read_text("utf-8"))
    commands = [Command(Path(entry["file"]), relevant_flags(entry["command"], entry["directory"])) for entry in entries]
    by_source: dict[Path, Command] = {}
    for command in sorted(commands, key=lambda command: not command.is_unity):
        for source in command.sources():
            by_source.setdefault(source, command)
    return by_source


def infer_command(file: Path, commands: dict[Path, Command], root: Path) -> Command:
    """For a file that the build does not compile: the flags of the nearest source, and the project's include directories."""
    nearest = max(sorted(map(str, commands)), key=lambda source: len(os.path.commonprefix([source, str(file)])))
    language = "-xc++-header" if file.suffix == ".h" else "-xc++"
    return Command(file, (*commands[Path(nearest)].flags, f"-I{root}", f"-I{root}/client/include", language))
