"""Remembers which files have passed clang-tidy. Keys depend only on content, so all clones share the results."""

import contextlib
import hashlib
import os
import re
from pathlib import Path
from typing import Iterable

MAX_ENTRIES = 20_000
INCLUDE = re.compile(rb'(?:#[ \t]*include(?:_next)?|__has_include[ \t]*\()[ \t]*(["<])([^">\n]+)[">]')


def digest(parts: Iterable[str]) -> str:
    return hashlib.sha256(os.fsencode("\0".join(parts))).hexdigest()


class Cache:
    """A set of keys, stored as empty files. If the directory is unusable, every lookup misses."""

    def __init__(self) -> None:
        self.directory = Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")) / "quorate" / "lint"
        self.write_error: OSError | None = None

    def contains(self, key: str) -> bool:
        with contextlib.suppress(OSError):
            os.utime(self.directory / key)  # Records the use for trim().
        return os.path.isfile(self.directory / key)

    def add(self, key: str) -> None:
        try:
            self.directory.mkdir(parents=True, exist_ok=True)
            (self.directory / key).touch()
        except OSError as error:
            self.write_error = error

    def trim(self) -> None:
        """Deletes the least recently used entries beyond MAX_ENTRIES."""
        with contextlib.suppress(OSError):
            for entry in sorted(self.directory.iterdir(), key=os.path.getmtime)[:-MAX_ENTRIES]:
                entry.unlink(missing_ok=True)


class Includes:
    """Finds and hashes the files that a source reads, without running the preprocessor.

    It follows both branches of an #if, and every match in the search path. It does not follow an #include of a macro, which only
    system headers use. Paths are absolute strings, because pathlib is too slow for this many."""

    def __init__(self, root: Path, system_directories: tuple[str, ...]) -> None:
        self._prefix = f"{root}/"
        self._system_directories = system_directories
        self._hashes: dict[str, str] = {}
        self._directives: dict[str, list[tuple[bytes, bytes]]] = {}
        self._included: dict[tuple[str, tuple[str, ...]], set[str]] = {}
        self._system_hashes: dict[tuple[str, tuple[str, ...]], str] = {}

    def inputs(self, source: str, directories: tuple[str, ...]) -> dict[str, str]:
        """The hashes of a source and its headers, by path. The hash of a system header also covers all that it includes."""
        directories += self._system_directories
        external = tuple(directory for directory in directories if not f"{directory}/".startswith(self._prefix))
        return {
            file: self._hashes[file] if file.startswith(self._prefix) else self._system_hash(file, external)
            for file in self._reachable(source, directories, self._prefix)
        }

    def are_unchanged(self, files: Iterable[str]) -> bool:
        """Whether the files still have the content that inputs() saw."""
        try:
            return all(hashlib.sha256(Path(file).read_bytes()).hexdigest() == self._hashes[file] for file in files)
        except OSError:
            return False

    def _system_hash(self, header: str, directories: tuple[str, ...]) -> str:
        if (header, directories) not in self._system_hashes:
            files = sorted(self._reachable(header, directories, "/"))
            self._system_hashes[header, directories] = digest(self._hashes[file] for file in files)
        return self._system_hashes[header, directories]

    def _reachable(self, start: str, directories: tuple[str, ...], prefix: str) -> set[str]:
        """Follows the directives of only those files whose path begins with `prefix`."""
        found, pending = {start}, [start]
        while pending:
            file = pending.pop()
            if file.startswith(prefix):
                added = self._included_by(file, directories) - found
                found |= added
                pending += added
        return found

    def _included_by(self, file: str, directories: tuple[str, ...]) -> set[str]:
        if file not in self._hashes:
            content = Path(file).read_bytes()
            self._hashes[file] = hashlib.sha256(content).hexdigest()
            self._directives[file] = INCLUDE.findall(content)
        if (file, directories) not in self._included:
            candidates = (
                os.path.join(directory, os.fsdecode(name))
                for quote, name in self._directives[file]
                for directory in (directories if quote == b"<" else (os.path.dirname(file), *directories))
            )
            self._included[file, directories] = {os.path.normpath(path) for path in candidates if os.path.isfile(path)}
        return self._included[file, directories]
