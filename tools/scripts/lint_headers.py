"""Precompiles the system headers that most units read, so that clang-tidy need not parse them for each unit."""

import re
import subprocess
from dataclasses import dataclass
from pathlib import Path

from lint_commands import DIRECTORY_OPTIONS, Command

CLANG = "clang++-22"  # Debian's clang-tidy-22 depends on it.
# The last option defines __clang_analyzer__, as clang-tidy does.
CLANG_OPTIONS = ("-xc++-header", "-fpch-instantiate-templates", "-Xclang", "-setup-static-analyzer")
# A precompiled header costs about as much as it saves in three units.
MIN_UNITS = 4
STANDARD = (
    "algorithm array atomic chrono deque format functional map memory mutex optional random set span string "
    "string_view variant vector"
).split()
ASIO = [f"boost/asio/{name}.hpp" for name in "any_io_executor dispatch execution io_context post strand".split()]
JSON = ["nlohmann/json.hpp"]
# Each bundle is for the units that include all of its key headers. The first match wins.
BUNDLES = (
    (("boost/asio/io_context.hpp", *JSON), STANDARD + ASIO + JSON),
    (("boost/asio/io_context.hpp",), STANDARD + ASIO),
    (("chrono",), STANDARD),
)
RELEVANT_FLAG = re.compile(r"-std=|-[DU](_|NDEBUG|BOOST_|JSON_)")


@dataclass(frozen=True)
class Bundle:
    """System headers, and the flags that affect them."""

    headers: tuple[str, ...]
    flags: tuple[str, ...]

    def precompile(self, output: Path, options: list[str]) -> Path | None:
        """None if that fails, which only makes lint slower."""
        source = output.with_suffix(".h")
        source.write_text("".join(f"#include <{header}>\n" for header in self.headers), encoding="utf-8")
        command = [CLANG, *CLANG_OPTIONS, *options, *self.flags, str(source)]
        try:
            subprocess.run([*command, "-o", str(output)], capture_output=True, check=True)
        except (OSError, subprocess.CalledProcessError):
            return None
        return output


def choose_bundle(root: Path, command: Command, inputs: set[str]) -> Bundle | None:
    """A file that the build does not compile gets none, because nothing else would notice a missing #include in it."""
    if any(flag.startswith("-x") for flag in command.flags):
        return None
    own_directories = tuple(f"{option}{root}/" for option in DIRECTORY_OPTIONS)
    flags = tuple(
        flag
        for flag in command.flags
        if RELEVANT_FLAG.match(flag)
        or (flag.startswith(DIRECTORY_OPTIONS) and not f"{flag}/".startswith(own_directories))
    )
    for keys, headers in BUNDLES:
        if all(any(file.endswith(f"/{key}") for file in inputs) for key in keys):
            return Bundle(tuple(headers), flags)
    return None
