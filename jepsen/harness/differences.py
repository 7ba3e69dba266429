"""Names the fields in which a reply differs from the result of a model."""

import itertools
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

MAX_LISTED = 3


@dataclass(frozen=True)
class OneOf:
    """An expected value that equals each of its choices."""

    choices: tuple[Any, ...]

    def __eq__(self, actual: object) -> bool:
        return actual in self.choices

    def __repr__(self) -> str:
        return " or ".join(dict.fromkeys(map(_show, self.choices)))


@dataclass(frozen=True)
class Comparison:
    """Dictionaries and named tuples name their own fields. `layouts` names the positions of plain lists: its key "x" stands
    for the list in the field x, and "x[]" for each element of that list."""

    layouts: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    none_matches_all: bool = False  # in the expected value

    def describe(self, name: str, expected: Any, actual: Any) -> str:
        """Returns an empty string if they match."""
        return ", and ".join(itertools.islice(self._differences(name, name, expected, actual), MAX_LISTED))

    def _differences(self, path: str, layout: str, expected: Any, actual: Any) -> Iterator[str]:
        if expected == actual or (expected is None and self.none_matches_all):
            return
        if isinstance(expected, dict) and isinstance(actual, dict):
            for name, value in expected.items():
                yield from self._differences(f"{path}.{name}", name, value, actual[name])
        elif isinstance(expected, (list, tuple)) and isinstance(actual, (list, tuple)):
            if len(expected) != len(actual):
                yield f"{path} has {len(actual)} elements instead of {len(expected)}"
            names = getattr(expected, "_fields", self.layouts.get(layout, ()))
            for i, pair in enumerate(itertools.zip_longest(expected, actual)):
                part = (f"{path}.{names[i]}", names[i]) if i < len(names) else (f"{path}[{i}]", f"{layout}[]")
                yield from self._differences(*part, *pair)
        else:
            yield f"{path} is {_show(actual)} instead of {_show(expected)}"


def _show(value: Any) -> str:
    return "absent" if value is None else repr(value)
