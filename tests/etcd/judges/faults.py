"""What the judges with faults share: the faults themselves, background programs and the printed checks."""

import contextlib
import shutil
import subprocess
import threading
from pathlib import Path

from cluster import wait_until
from processes import DIE_WITH_PARENT, spawn

HERE = Path(__file__).resolve().parent
TIMEOUT = 120


class Checks:
    """Prints results as the other judges do."""

    def __init__(self):
        self.right = self.wrong = 0

    def empty(self, name, problems):
        problems = [str(problem) for problem in problems]
        self.right, self.wrong = self.right + (not problems), self.wrong + bool(problems)
        print(
            f"WRONG {name}: {len(problems)} problems, such as {problems[0][:300]}" if problems else f"RIGHT {name}",
            flush=True,
        )

    def equal(self, name, expected, seen):
        self.empty(name, [] if seen == expected else [f"{seen} instead of {expected}"])


def inject(cluster, let_clients_work):
    """Kills the leader twice, and then replaces the leader and a follower. Yields a description after each fault."""
    for turn in ("once", "again"):
        leader = cluster.leader()
        leader.kill()
        let_clients_work()
        leader.start()
        cluster.wait_ready(TIMEOUT)
        yield f"the leader is killed {turn}"
    for role in ("the leader", "a follower"):
        leader = cluster.leader()
        node = leader if role == "the leader" else next(node for node in cluster if node is not leader)
        node.kill()
        shutil.rmtree(node.files)
        node.joins = True
        node.start()
        cluster.administer("member", "replace", str(node.id))
        cluster.wait_ready(TIMEOUT)
        let_clients_work()
        yield f"{role} is replaced"


@contextlib.contextmanager
def running(command, log_path):
    with open(log_path, "ab") as log:
        process = spawn([*DIE_WITH_PARENT, *map(str, command)], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    try:
        yield process
    finally:
        process.terminate()
        try:
            process.wait(20)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()


@contextlib.contextmanager
def repeating(step, pause):
    """Calls `step` in a thread until the block ends, and then raises any exception that it raised."""
    stop, errors = threading.Event(), []

    def repeat():
        try:
            while not stop.wait(pause):
                step()
        except Exception as error:
            errors.append(error)

    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
        if errors:
            raise errors[0]


def await_more(items, count, what):
    """Waits until another thread has added `count` items."""
    goal = len(items) + count
    wait_until(lambda: len(items) >= goal, TIMEOUT, f"{what} made no progress", 0.2)


def longest_gap(times):
    return max(later - earlier for earlier, later in zip(times, times[1:]))
