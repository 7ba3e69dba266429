"""A move is called off after the clients have reached Quorate, and is then tried again."""

import contextlib
import shutil

from etcdctl_move import COMPACTED, Clients, records

TTL = 600


def judge(store, directory, checks):
    def revision():
        return store.ask("get", "any")["header"]["revision"]

    store.start_etcd()
    store.etcdctl("put", "kept/leased", "here", "--lease", f"{store.ask('lease', 'grant', TTL)['ID']:x}")
    with contextlib.ExitStack() as stack:
        clients = Clients(stack, store, directory)
        clients.start("watch", "watch", "watched", "--rev", store.ask("put", "watched", "first")["header"]["revision"])
        clients.await_output("watch", "first")
        kept = records(store, "kept/")
        store.move_to_quorate(store.kill_etcd)
        store.etcdctl("put", "watched", "discarded")
        clients.await_output("watch", "discarded")
        reached = revision()

        store.abort_move(store.directory / "last.db")
        checks.equal("the revision is above Quorate's", True, revision() > reached)
        checks.equal("keys and leases are as before the move", kept, records(store, "kept/"))
        store.etcdctl("put", "watched", "second")
        clients.await_output("watch", "second")
        checks.equal("the running watch ends with a compaction error", True, COMPACTED in clients.output("watch"))

    reached, leader = revision(), store.etcd_roles()[0]
    for node in store.cluster:
        shutil.rmtree(node.data_dir)
    store.move_to_quorate()
    checks.equal("a second move continues above that revision", True, revision() > reached)
    reached = revision()
    store.abort_move(leader.data_dir / "member/snap/db")
    checks.equal(
        "it can be aborted too, from the leader's directory",
        (True, kept),
        (revision() > reached, records(store, "kept/")),
    )
