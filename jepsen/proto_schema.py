"""Converts dictionaries to and from Protobuf messages, using the field names in a .proto file.

It supports the part of proto3 that the project's schemas use, and rejects other field types. Types are named without their
package, such as "ScanPage.Item".
"""

import functools
import re
import struct
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple

import wire
from processes import ROOT

DEFAULTS = {
    "bytes": b"",
    "string": "",
    "bool": False,
    **dict.fromkeys(("int32", "int64", "uint32", "uint64", "sint64", "fixed64"), 0),
}
COMMENT = re.compile(r'("[^"\n]*")|//[^\n]*|/\*.*?\*/', re.S)  # The group keeps string literals.
STATEMENT = re.compile(r'((?:"[^"\n]*"|[^"{};])*)([{};])')
FIELD = re.compile(r"(?:(repeated|optional) )?([\w.]+) (\w+) ?= ?(\d+)(?: ?\[.*\])?")
ENUM_VALUE = re.compile(r"(\w+) ?= ?(-?\d+)(?: ?\[.*\])?")


class Field(NamedTuple):
    name: str
    number: int
    kind: str  # a scalar type, or a key of Schema.messages or Schema.enums
    repeated: bool
    optional: bool
    oneof: str | None


class Message(dict[str, Any]):
    """The fields that were sent. As attributes, the others have their default values, and absent messages are None.

    `"name" in message` tells whether an optional field or a member of a oneof is set. A field that is named like a method of
    dict, such as `items` or `keys`, is read with field().
    """

    def __init__(self, schema: "Schema", kind: str) -> None:
        super().__init__()
        self._schema, self._kind = schema, kind

    def field(self, name: str) -> Any:
        return self[name] if name in self else self._schema.default(self._schema.messages[self._kind][name])

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_") or name not in self._schema.messages[self._kind]:
            raise AttributeError(name)
        return self.field(name)


class Schema:
    """The types of a .proto file and of the files that it imports."""

    def __init__(self, path: Path) -> None:
        self.messages: dict[str, dict[str, Field]] = {}  # The fields are in the order of their declaration.
        self.enums: dict[str, dict[str, int]] = {}
        self._files: set[Path] = set()
        self._packages: set[str] = set()
        self._read(path)
        for kind, fields in self.messages.items():
            self.messages[kind] = {
                name: field._replace(kind=self._resolve(field.kind, kind)) for name, field in fields.items()
            }

    def oneof(self, kind: str, name: str) -> dict[str, Field]:
        """Returns the members of a oneof by name, for example of oneof("Command", "operation")."""
        if members := {field.name: field for field in self.messages[kind].values() if field.oneof == name}:
            return members
        raise KeyError(f"{kind} has no oneof {name}")

    def default(self, field: Field) -> Any:
        if field.repeated:
            return []
        return next(iter(self.enums[field.kind])) if field.kind in self.enums else DEFAULTS.get(field.kind)

    def encode(self, kind: str, values: Mapping[str, Any]) -> bytes:
        """Accepts text for bytes, names or numbers for enums, and dictionaries or encoded bytes for messages. Omits None."""
        parts = []
        for name, value in values.items():
            field = self.messages[kind][name]
            if value is not None:
                for one in value if field.repeated else (value,):
                    parts.append(self._encode_field(field, one))
        return b"".join(parts)

    def decode(self, kind: str, data: bytes) -> Message:
        """Returns enums as names, and ignores unknown fields."""
        message, sent = Message(self, kind), wire.decode(data)
        for field in self.messages[kind].values():
            if field.number not in sent:
                continue
            if values := [
                self._decode_value(field.kind, one)
                for raw in sent[field.number]
                for one in self._unpack(field.kind, raw)
            ]:
                message[field.name] = values if field.repeated else values[-1]
        return message

    def _encode_field(self, field: Field, value: Any) -> bytes:
        if field.kind == "fixed64":
            return wire.fixed64(field.number, value)
        if field.kind == "sint64":
            value = wire.zigzag(value)
        elif isinstance(value, str):
            value = self.enums[field.kind][value] if field.kind in self.enums else value.encode()
        elif field.kind in self.messages and isinstance(value, Mapping):
            value = self.encode(field.kind, value)
        return wire.encode((field.number, value % (1 << 64) if isinstance(value, int) else value))

    def _unpack(self, kind: str, raw: Any) -> Iterator[Any]:
        """Repeated numbers may arrive packed into one length-delimited field."""
        if isinstance(raw, int) or kind in ("bytes", "string") or kind in self.messages:
            yield raw
        elif kind == "fixed64":
            yield from (number for number, in struct.iter_unpack("<Q", raw))
        else:
            at = 0
            while at < len(raw):
                number, at = wire.read_varint(raw, at)
                yield number

    def _decode_value(self, kind: str, raw: Any) -> Any:
        if kind in self.messages:
            return self.decode(kind, raw)
        if kind in self.enums:
            return next((name for name, number in self.enums[kind].items() if number == raw), raw)
        if kind == "sint64":
            return (raw >> 1) ^ -(raw & 1)
        if kind in ("int32", "int64") and raw >= 1 << 63:
            return raw - (1 << 64)
        return raw.decode() if kind == "string" else bool(raw) if kind == "bool" else raw

    def _read(self, path: Path) -> None:
        if path in self._files:
            return
        self._files.add(path)
        blocks: list[tuple[str, str]] = []  # the keyword and the name of each open block
        text = COMMENT.sub(lambda match: match[1] or " ", path.read_text(encoding="utf-8"))
        for statement, end in STATEMENT.findall(text):
            words = statement.split()
            if end == "}":
                blocks.pop()
            elif end == "{":
                blocks.append((words[0], words[-1]))
                if words[0] == "message":
                    self.messages[_type_name(blocks)] = {}
                elif words[0] == "enum":
                    self.enums[_type_name(blocks)] = {}
            elif not words or words[0] in ("syntax", "option", "reserved", "rpc"):
                continue
            elif blocks:
                self._add_member(blocks, " ".join(words))
            elif words[0] == "package":
                self._packages.add(words[1])
            elif words[0] == "import":
                beside = path.parent / words[-1].strip('"')
                self._read(beside if beside.exists() else ROOT / words[-1].strip('"'))

    def _add_member(self, blocks: list[tuple[str, str]], statement: str) -> None:
        keyword, block_name = blocks[-1]
        match = (ENUM_VALUE if keyword == "enum" else FIELD).fullmatch(statement)
        if not match:
            raise ValueError(f"{_type_name(blocks)}: unsupported declaration: {statement}")
        if keyword == "enum":
            self.enums[_type_name(blocks)][match[1]] = int(match[2])
        else:
            label, kind, name, number = match.groups()
            self.messages[_type_name(blocks)][name] = Field(
                name,
                int(number),
                kind,
                label == "repeated",
                label == "optional",
                block_name if keyword == "oneof" else None,
            )

    def _resolve(self, kind: str, user: str) -> str:
        """Searches from the message `user` outwards, as protoc does."""
        scopes = user.split(".")
        candidates = [
            *(".".join([*scopes[:depth], kind]) for depth in range(len(scopes), -1, -1)),
            *(kind.lstrip(".").removeprefix(f"{package}.") for package in self._packages),
        ]
        for candidate in candidates:
            if candidate in DEFAULTS or candidate in self.messages or candidate in self.enums:
                return candidate
        raise ValueError(f"{user}: unknown or unsupported type {kind}")


def _type_name(blocks: list[tuple[str, str]]) -> str:
    return ".".join(name for keyword, name in blocks if keyword != "oneof")


@functools.cache
def load(path: str) -> Schema:
    """`path` is relative to the root of the repository."""
    return Schema(ROOT / path)
