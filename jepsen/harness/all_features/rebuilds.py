"""Finds databases that a node has discarded or found corrupt, although no fault had corrupted them."""

import errno
import os

from cluster import Node

SET_ASIDE = "corrupt database set aside"
REPLACED = "replaced the corrupt database"
FINDINGS = ("found corruption in the database", "a read error did not recur")
AWAITS_SNAPSHOT = "another member's snapshot"
INSTALLED = ("installed a snapshot", "finished a snapshot installation")
JUDGED_FAULTS = ("read-glitch", "bad-sector", "bad-blocks")  # With these, every workload has this check.
READ_ERROR = os.strerror(errno.EIO)  # The C library's text is the only form in which a finding has its error number.


def count_rebuilds(log: str) -> int:
    """Until its snapshot has arrived, a node reports the same discarded database at every start."""
    count, waits = 0, False
    for line in log.splitlines():
        if SET_ASIDE in line:
            count += not waits
            waits = AWAITS_SNAPSHOT in line
        elif any(text in line for text in INSTALLED):
            waits = False
    return count + log.count(REPLACED)


def unexplained_log(node: Node) -> str:
    """A node takes EIO for corruption, so this omits the lines that report EIO while a fault fails its whole disk."""
    kept, end = [], 0
    for line in node.log_text().splitlines(keepends=True):
        end += len(line)
        if READ_ERROR not in line or not any(end - 1 in span for span in node.logged_without_disk):
            kept.append(line)
    return "".join(kept)


def has_unexplained_rebuild(node: Node) -> bool:
    """Each injected table corruption explains one rebuild. A read that fails only once explains none.

    A snapshot from another member removes the discarded directory, so the log counts too."""
    return max(count_rebuilds(unexplained_log(node)), int((node.files / "damaged").exists())) > node.tables_corrupted


def has_unexplained_corruption(node: Node) -> bool:
    """A node survives corruption, so a bug that damages its database would otherwise go unnoticed."""
    return node.tables_corrupted == 0 and bool(first_finding(node))


def first_finding(node: Node) -> str:
    lines = unexplained_log(node).splitlines()
    return next((line[line.index(text) :] for line in lines for text in FINDINGS if text in line), "")
