"""Finds databases that a node has discarded or found corrupt, although no fault had corrupted them."""

from cluster import Node

SET_ASIDE = ("corrupt database set aside", "the database was damaged")  # Older releases log the second text.
REPLACED = "replaced the corrupt database"
FINDINGS = ("found corruption in the database", "a read error did not recur")
AWAITS_SNAPSHOT = "another member's snapshot"
INSTALLED = ("installed a snapshot", "finished a snapshot installation")
JUDGED_FAULTS = ("read-glitch", "bad-sector", "bad-blocks")  # With these, every workload has this check.


def count_rebuilds(log: str) -> int:
    """Until its snapshot has arrived, a node reports the same discarded database at every start."""
    count, waits = 0, False
    for line in log.splitlines():
        if any(text in line for text in SET_ASIDE):
            count += not waits
            waits = AWAITS_SNAPSHOT in line
        elif any(text in line for text in INSTALLED):
            waits = False
    return count + log.count(REPLACED)


def has_unexplained_rebuild(node: Node) -> bool:
    """Each injected table corruption explains one rebuild. A read that fails only once explains none.

    A snapshot from another member removes the discarded directory, so the log counts too."""
    return max(count_rebuilds(node.log_text()), int((node.files / "damaged").exists())) > node.tables_corrupted


def has_unexplained_corruption(node: Node) -> bool:
    """A node survives corruption, so a bug that damages its database would otherwise go unnoticed."""
    return node.tables_corrupted == 0 and bool(first_finding(node))


def first_finding(node: Node) -> str:
    """A node takes a failed read for corruption, so its findings do not count while a fault fails its whole disk."""
    log = node.log_text()
    for span in reversed(node.logged_without_disk):
        log = log[: span.start] + "\n" + log[span.stop :]
    return next((line[line.index(text) :] for line in log.splitlines() for text in FINDINGS if text in line), "")
