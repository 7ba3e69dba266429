"""Loads the nemeses of a user's file, as in `-n ./mine.py`."""

import functools
import os
import re
import sys
import traceback
import types
from pathlib import Path

from nemesis import GROUPS, Nemesis, NemesisError, REGISTRY

NAME = re.compile(r"[\w-]{1,40}", re.ASCII)
KINDS = ("network", "node", "members", "clock", "logs", "ports", "copies")
_file_of: dict[str, str] = {}  # by the name of a nemesis


def is_file(word: str) -> bool:
    return word.endswith(".py") or "/" in word


def selected(word: str, words: list[str]) -> list[str]:
    """A file is a group of all its nemeses, unless `words` name some of them."""
    names = _load(os.path.abspath(word))
    return [] if set(names) & set(words) else names


def with_files(text: str) -> str:
    """Returns a value of -n that means the same in another process and directory."""
    words = [os.path.abspath(word) if is_file(word) else word for word in map(str.strip, text.split(","))]
    files = dict.fromkeys(_file_of[word] for word in words if word in _file_of)
    return ",".join([*(path for path in files if path not in words), *words])


@functools.cache
def _load(path: str) -> list[str]:
    if "," in path:
        raise NemesisError(f"{path}: the path of a nemesis cannot contain a comma")
    module = _execute(path)
    classes = [one for one in vars(module).values() if isinstance(one, type) and issubclass(one, Nemesis)]
    own = [one for one in dict.fromkeys(classes) if one.__module__ == module.__name__ and vars(one).get("name")]
    if not own:
        raise NemesisError(f"{path} defines no subclass of nemesis.Nemesis that has a name")
    for kind in own:
        if problem := _problem(kind):
            raise NemesisError(f"{path}: {kind.__name__}: {problem}")
        REGISTRY[kind.name], _file_of[kind.name] = kind, path
    return [kind.name for kind in own]


def _execute(path: str) -> types.ModuleType:
    """Bypasses __pycache__, whose state would change the calls of a simulation."""
    try:
        source = Path(path).read_bytes()
    except OSError as error:
        raise NemesisError(f"cannot read the nemesis {path}: {error.strerror}") from None
    module = sys.modules[f"nemesis_file_{len(_file_of)}"] = types.ModuleType(f"nemesis_file_{len(_file_of)}")
    module.__file__ = path
    sys.path.append(os.path.dirname(path))  # for the modules beside it
    try:
        exec(compile(source, path, "exec"), vars(module))
    except (Exception, SystemExit) as error:
        lines = [frame.lineno for frame in traceback.extract_tb(error.__traceback__) if frame.filename == path]
        where = f"{path}:{lines[-1]}" if lines else path  # A syntax error names its line itself.
        raise NemesisError(f"cannot load the nemesis {where}: {type(error).__name__}: {error}") from None
    return module


def _problem(kind: type[Nemesis]) -> str:
    if not (isinstance(kind.name, str) and NAME.fullmatch(kind.name)):
        return f"the name {kind.name!r} must have 1 to 40 letters, digits, hyphens or underscores"
    if kind.name in (*REGISTRY, *GROUPS, "none"):
        return f"the name {kind.name} is taken by {_file_of.get(kind.name, 'the harness')}: choose another"
    if kind.of not in KINDS:
        return f"`of` must be one of {', '.join(KINDS)}"
    if kind.begin is Nemesis.begin:
        return "it has no method begin()"
    try:
        kind()
        shortest, longest = kind.hold
        return "" if 0 < shortest <= longest else "`hold` must be the shortest and the longest time in seconds"
    except Exception as error:
        return f"it needs a constructor without arguments, and a pair of seconds as `hold`: {error}"
