"""etcdctl holds a lock, waits for it, renews a lease and watches, while its store moves to Quorate and back."""

import contextlib
import re

import faults
from cluster import wait_until

TTL = 30  # The Go client gives a lease up if no keep-alive succeeds for that long.
COMPACTED = "required revision has been compacted"


def watch_problems(written, output):
    """A watch must print each value once and in order. It may end early, but only with a compaction error."""
    seen = re.findall(r"^value\d+$", output, re.MULTILINE)
    expected = written[: len(seen)] if COMPACTED in output else written
    return [] if seen == expected else [f"the watch printed {seen} instead of {expected}"]


def header_problems(before, after):
    return [
        f"{field} was {before[field]} and is {after[field]}"
        for field, right in (
            ("cluster_id", after["cluster_id"] == before["cluster_id"]),
            ("revision", after["revision"] >= before["revision"]),
            ("raft_term", after["raft_term"] > before["raft_term"]),
        )
        if not right
    ]


class Clients:
    """etcdctl processes, by name."""

    def __init__(self, stack, store, directory):
        self.stack, self.store, self.directory, self.processes = stack, store, directory, {}

    def start(self, name, *words):
        command = self.store.etcdctl_command(*words)
        self.processes[name] = self.stack.enter_context(faults.running(command, self.directory / f"{name}.log"))

    def output(self, name):
        return (self.directory / f"{name}.log").read_text()

    def exits(self, *names):
        return [
            f"{name} exited: {self.output(name)[-200:]}" for name in names if self.processes[name].poll() is not None
        ]

    def await_output(self, name, text):
        """Also returns if the process exits."""
        wait_until(
            lambda: text in self.output(name) or self.exits(name),
            faults.TIMEOUT,
            f"{name} does not print '{text}'",
            0.2,
        )

    def queue(self, name):
        length = len(records(self.store, "held/lock/")) + 1
        self.start(name, "lock", f"--ttl={TTL}", "held/lock")
        wait_until(
            lambda: len(records(self.store, "held/lock/")) == length, faults.TIMEOUT, f"{name} does not queue", 0.2
        )

    def have_locked(self, *names):
        return [name for name in names if "held/lock/" in self.output(name)]


def records(store, prefix):
    return store.ask("get", "--prefix", prefix).get("kvs", [])


@contextlib.contextmanager
def watching(clients, name, checks):
    """Checks a watch that runs across the block. Another key changes last, so the watch resumes at a past revision."""
    store, written = clients.store, [f"value{number}" for number in range(4)]
    clients.start(name, "watch", name, "--rev", store.ask("put", name, written[0])["header"]["revision"])
    clients.await_output(name, written[0])
    checks.empty("a new watch starts", clients.exits(name))
    for value in written:
        store.etcdctl("put", "unwatched", value)
    yield
    for value in written[1:]:
        store.etcdctl("put", name, value)
    clients.await_output(name, written[-1])
    checks.empty(
        "the running watch prints every change or a compaction error", watch_problems(written, clients.output(name))
    )
    print(f"NOTE  the watch {'ended' if clients.exits(name) else 'continued'}")


def check_holders(clients, holder, held, checks):
    """`held` has the records of the lock and the service from before the move."""
    found = records(clients.store, "held/")
    checks.empty(
        "the lock and the leased key keep their revisions and leases", [item for item in held if item not in found]
    )
    for item in held:
        clients.store.await_renewal(item["lease"])
    checks.empty("their holders keep renewing the leases", clients.exits(holder, "service"))


def judge(store, directory, checks):
    store.start_etcd()
    with contextlib.ExitStack() as stack:
        clients, lease = Clients(stack, store, directory), f"{store.ask('lease', 'grant', TTL)['ID']:x}"
        store.etcdctl("put", "held/service", "here", "--lease", lease)
        clients.start("service", "lease", "keep-alive", lease)
        clients.queue("first")
        held = records(store, "held/")
        clients.queue("second")
        with watching(clients, "watch-there", checks):
            header = store.ask("get", "any")["header"]
            store.move_to_quorate(store.kill_etcd, stagger=3)  # During a slow stop, etcd itself would end the watch.
            checks.empty(
                "the cluster ID stays, and the revision and the term continue",
                header_problems(header, store.ask("get", "any")["header"]),
            )
        check_holders(clients, "first", held, checks)
        checks.empty("the waiter keeps waiting", clients.exits("second") + clients.have_locked("second"))
        clients.processes["first"].terminate()
        clients.await_output("second", "held/lock/")
        checks.equal("the waiter gets the lock when it is released", ["second"], clients.have_locked("second"))

        held = records(store, "held/")
        clients.queue("third")
        with watching(clients, "watch-back", checks):
            store.move_to_etcd()
        check_holders(clients, "second", held, checks)
        checks.empty("a waiter does not get the held lock", clients.have_locked("third"))
        print(f"NOTE  the waiter {'ended' if clients.exits('third') else 'continued'}")
        store.etcdctl("lease", "revoke", lease)
        checks.empty("revoking the lease deletes its key", records(store, "held/service"))
