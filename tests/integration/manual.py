"""Extracts the commands and settings of the operations manual, so that tests can run them as they are written."""

import pathlib
import re
import textwrap

PAGES = pathlib.Path(__file__).resolve().parents[2] / "docs/operations"


def code_blocks(page, heading):
    """Returns the code blocks between this heading and the next one."""
    section = re.search(rf"(?ms)^##+ {re.escape(heading)}$(.*?)(?=^##|\Z)", (PAGES / page).read_text(encoding="utf-8"))
    assert section, f"{page} has no section '{heading}'"
    return [textwrap.dedent(block) for block in re.findall(r"(?ms)^ *```\w+\n(.*?)^ *```", section[1])]
