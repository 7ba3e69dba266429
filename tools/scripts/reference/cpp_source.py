"""Reads facts from the project's C++ files. Each function raises SourceError if the code does not have the expected form."""

import ast
import operator
import re
from pathlib import Path
from typing import Any, Callable

ROOT = Path(__file__).resolve().parents[3]
# One or more adjacent string literals.
STRING = r'(?:"(?:\\.|[^"\\])*"\s*)+'
OPERATORS: dict[type, Callable[[Any, Any], int]] = {
    ast.Mult: operator.mul,
    ast.LShift: operator.lshift,
    ast.Add: operator.add,
}


class SourceError(Exception):
    """The generator and the code disagree. The message says what to change."""


def read(path: str) -> str:
    """Returns the file without the comments that fill or end a line."""
    return re.sub(r"(?m)(^|  )//.*$", "", (ROOT / path).read_text("utf-8"))


def string_value(literals: str) -> str:
    return "".join(ast.literal_eval(literal) for literal in re.findall(r'"(?:\\.|[^"\\])*"', literals))


def block(path: str, start: str) -> str:
    """Returns the top-level function or enum that begins with `start`."""
    found = re.search(re.escape(start) + r".*?\n\}", read(path), re.DOTALL)
    if not found:
        raise SourceError(f"{path} no longer contains '{start}': update tools/scripts/reference")
    return found[0]


def switch_results(function: str) -> dict[str, str]:
    """Maps each `case Enum::kName:` of a function, and "default", to the expression that it returns."""
    groups = re.findall(r"((?:(?:case \w+::\w+|default):\s*)+)return ([^;]+);", function)
    return {label: result for labels, result in groups for label in re.findall(r"(\w+):\s", labels)}


def constant(path: str, name: str) -> int:
    """Evaluates the integer constant or field initializer `name`."""
    found = re.search(rf"[\w>] {name}(?: = ([^;]+)|\{{([^}}]+)\}});", read(path))
    if not found:
        raise SourceError(f"{path} no longer defines {name}: update tools/scripts/reference/limits.py")
    expression = re.sub(r"std::[\w:]+[{(](\d+)[})]", r"\1", found[1] or found[2]).replace("'", "")
    try:
        return evaluate(ast.parse(expression, mode="eval").body)
    except (SyntaxError, ValueError):
        raise SourceError(f"{path}: {name} is not a product or shift of integers: {expression}") from None


def evaluate(node: ast.expr) -> int:
    if isinstance(node, ast.Constant) and isinstance(node.value, int):
        return node.value
    if isinstance(node, ast.BinOp) and type(node.op) in OPERATORS:
        return OPERATORS[type(node.op)](evaluate(node.left), evaluate(node.right))
    raise ValueError(ast.dump(node))
