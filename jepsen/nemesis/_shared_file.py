"""The memory through which the harness controls the library that a node has preloaded."""

import mmap

from cluster import Node


def create(node: Node, suffix: str, variable: str, size: int) -> mmap.mmap:
    """Maps a new file of `size` zero bytes. The node finds its path in the environment variable `variable`."""
    path = node.data_dir.parent / f"node{node.id}.{suffix}"
    path.write_bytes(bytes(size))
    node.environment[variable] = str(path)
    with open(path, "r+b") as file:
        return mmap.mmap(file.fileno(), size)
