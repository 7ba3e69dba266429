"""Finds databases that a node has discarded, although no fault had corrupted them."""

from cluster import Node

SET_ASIDE = ("corrupt database set aside", "the database was damaged")  # Older releases log the second text.


def has_unexplained_rebuild(node: Node) -> bool:
    """Each injected table corruption explains one rebuild.

    A snapshot from another member removes the discarded directory, so the log counts too."""
    logged = sum(map(node.log_text().count, SET_ASIDE))
    return max(logged, int((node.files / "damaged").exists())) > node.tables_corrupted
