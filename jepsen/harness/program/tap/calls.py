"""What the harness needs to know about a request of the program, in any protocol."""

from dataclasses import dataclass, field
from typing import NamedTuple, Protocol

SESSION, LEASE = "session", "lease"


class HolderId(NamedTuple):
    kind: str
    number: int

    def __str__(self) -> str:
        return f"{self.kind} {self.number}"


@dataclass
class Call:
    holders: set[HolderId] = field(default_factory=set)  # all that it names
    claims: set[HolderId] = field(default_factory=set)  # those to which it attaches keys
    renews: bool = False
    ends: bool = False  # It closes or revokes its holders.
    writes: bool = False  # It may change keys.
    watches: bool = False  # It lasts as long as its connection.
    client: str = ""  # the same on all connections of one client, if the protocol shows that


class Decoder(Protocol):
    """Follows one connection."""

    def requests(self, data: bytes) -> list[Call]:
        """Returns the calls that these bytes complete."""

    def replies(self, data: bytes) -> bytes:
        """Returns the bytes for the program."""


def leases(*numbers: int) -> set[HolderId]:
    """etcd's IDs are signed, and 0 means no lease."""
    return {HolderId(LEASE, number % 2**64) for number in numbers if number}


def write_with(claimed: set[HolderId]) -> Call:
    return Call(set(claimed), claimed, writes=True)
