"""Lasting damage to one place of a table."""

import glob
import os
import random
from collections.abc import Callable
from typing import BinaryIO

from cluster import Cluster, Node
from nemesis import _read_faults, logs
from nemesis._tables import Place

Undo = Callable[[], None]
Damage = Callable[[Node, Place, random.Random], Undo]  # raises FileNotFoundError if the node has just removed the table

UNCACHED = ("--memtable-bytes", "64KiB", "--cache-bytes", "0")


def prepare(cluster: Cluster) -> None:
    """Makes requests read from tables. The logs keep their sizes, so some nodes can repair from theirs and others cannot."""
    _read_faults.prepare(cluster)
    logs.replace_flags(cluster, UNCACHED)


def knows_of_damage(node: Node) -> bool:
    """Whether the node has a finding that it has neither withdrawn nor repaired. It need not run."""
    return any(glob.glob(marker, root_dir=node.files) for marker in ("db-*/corruption-found", "DAMAGED"))


def flip(file: BinaryIO, offset: int, bit: int) -> None:
    os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ 1 << bit]), offset)


def flipped_bit(node: Node, place: Place, chance: random.Random) -> Undo:
    def undo() -> None:
        with file:
            flip(file, place.offset, bit)

    file, bit = open(place.table.path, "r+b"), chance.randrange(8)  # The node may move or remove the name.
    flip(file, place.offset, bit)
    node.tables_corrupted += 1
    return undo


def bad_sector(node: Node, place: Place, _: random.Random) -> Undo:
    def undo() -> None:
        node.read_faults.heal()
        if node.read_faults.failed > 1:  # An error that has not recurred explains no rebuild.
            node.tables_corrupted += 1

    node.read_faults.fail_at(place.table.path, place.offset)
    return undo
