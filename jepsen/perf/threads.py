"""Finds the server thread and the node that use the most CPU time, which limit throughput when cores are plentiful."""

import collections
import contextlib
import pathlib
from typing import Any

Thread = tuple[int, int, str]  # The process ID, the thread ID and the name.


def thread_nanoseconds(pids: list[int]) -> collections.Counter[Thread]:
    times: collections.Counter[Thread] = collections.Counter()
    for pid in pids:
        for task in pathlib.Path(f"/proc/{pid}/task").glob("*"):
            with contextlib.suppress(OSError):  # The thread may have exited.
                name = "main" if task.name == str(pid) else (task / "comm").read_text("utf-8").strip()
                times[pid, int(task.name), name] = int((task / "schedstat").read_text("ascii").split()[0])
    return times


class ThreadTimes:
    """Measures from its construction on. Threads that exit in the meantime do not count."""

    def __init__(self, pids: list[int]) -> None:
        self.pids = pids
        self.before = thread_nanoseconds(pids)

    def busiest(self, operations: float) -> dict[str, Any]:
        """Returns no figures if the kernel does not report the times."""
        used = thread_nanoseconds(self.pids) - self.before
        if not used:
            return {}
        (its_pid, _, name), nanoseconds = used.most_common(1)[0]
        nodes = {pid: sum(time for thread, time in used.items() if thread[0] == pid) for pid in self.pids}
        return {
            "busiest_thread": name,
            "busiest_thread_us": nanoseconds / 1e3 / operations,
            "busiest_thread_share": nanoseconds / nodes[its_pid],
            "busiest_node_us": max(nodes.values()) / 1e3 / operations,
        }
