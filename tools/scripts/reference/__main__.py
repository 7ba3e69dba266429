"""Regenerates the reference pages in docs/reference/ from the built programs and the sources.

Examples:
  ./run docs                                   build the programs and update the pages
  python3 -m tools.scripts.reference --check   only report the pages that are out of date
  ./run docs --man build/man                   write the manual pages instead, for: man -M build/man quorate put
"""

import argparse
import os
import sys
from pathlib import Path

from . import man_pages
from .cpp_source import ROOT, SourceError
from .pages import DIRECTORY, outdated_pages


def update_reference(programs: Path, check: bool) -> int:
    outdated = outdated_pages(programs, DIRECTORY)
    for path, text in outdated.items():
        if not check:
            path.write_text(text, encoding="utf-8")
        print(path.relative_to(ROOT), "is out of date" if check else "updated")
    if not outdated:
        print("the reference pages are up to date")
    return int(check and bool(outdated))


def write_man_pages(programs: Path, directory: Path) -> int:
    pages = man_pages.generate(programs)
    (directory / "man1").mkdir(parents=True, exist_ok=True)
    for name, text in pages.items():
        (directory / "man1" / name).write_text(text, encoding="utf-8")
    print(f"wrote {len(pages)} manual pages to {directory.resolve() / 'man1'}")
    return 0


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="./run docs", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--check", action="store_true", help="change no file, and exit with 1 if a page is out of date")
    mode.add_argument("--man", type=Path, metavar="DIRECTORY", help="write the manual pages to DIRECTORY/man1")
    arguments = parser.parse_args()
    programs = Path(os.environ.get("QUORATE_BIN", ROOT / "build/release/bin"))
    try:
        return (
            write_man_pages(programs, arguments.man) if arguments.man else update_reference(programs, arguments.check)
        )
    except (SourceError, OSError) as error:
        print(f"cannot generate the reference pages: {error}", file=sys.stderr)
        return 2


sys.exit(main())
