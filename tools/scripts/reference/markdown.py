"""Markdown tables and escaping."""

import re
from typing import Iterable, Sequence

CODE = re.compile(r"(`[^`]*`|(?<![\w-])--[a-z](?:[a-z-]*[a-z])?)")  # text in backquotes, or a flag


def code(text: str) -> str:
    return f"`{text}`" if text else ""


def prose(text: str) -> str:
    """Turns plain text into Markdown. Flags become code, and existing `code` is kept."""
    parts = CODE.split(text)
    return "".join(
        code(part.strip("`")) if number % 2 else re.sub(r"([*<\[\\])", r"\\\1", part)
        for number, part in enumerate(parts)
    )


def full_stop(text: str) -> str:
    return text if text.endswith((".", "?")) else f"{text}."


def sentence(text: str) -> str:
    return prose(full_stop(text))


def table(headings: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = [headings, ["---"] * len(headings), *rows]
    return "\n".join("| " + " | ".join(cell.replace("|", "\\|") for cell in line) + " |" for line in lines)


def fenced(text: str) -> str:
    return f"```text\n{text}\n```"
