"""Nodes and clients of the previous release beside nodes of this one. `./run platform upgrade` runs these tests."""

import http.client
import json
import os
import ssl
import subprocess
import unittest
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import previous_release
from client_api_test import check_every_call
from cluster import BIN, Cluster, Node, tls_environment, wait_until
from etcd_client import GrpcClient
from kept import check_identical, output_of, unpack, wait_version
from previous_release import FEATURE_VERSION

HOLD = "--hold-feature-version"
LOW_HOLD = FEATURE_VERSION - 1

Json = dict[str, Any]
LARGE = "v" * ((1 << 20) + 1)
LEASE = 42
PUT = {"operation": "put", "key": "k", "value": "1"}
GET = {"operation": "get", "key": "k"}
COMPARISONS = [
    {"key": "k", "is": "<=", "value": "z"},
    {"key": "k", "is": "!=", "value": "z"},
    {"key": "k", "is": ">=", "index": 0},
    {"key": "n", "is": ">=", "number": -5},
    {"key": "none", "exists": False},
]
OPERATIONS = [
    {"operation": "del", "key": "k"},
    PUT,
    {**PUT, "ttl_ms": 3_600_000},
    {**PUT, "lease": LEASE, "return_previous": False},
    {"operation": "incr", "key": "n", "by": -1},
    {"operation": "append", "key": "k", "value": ""},
    {"operation": "touch", "key": "n", "ttl_ms": 0},
    GET,
]
BODIES = [
    ("txn", {"if": COMPARISONS, "then": OPERATIONS, "else": OPERATIONS}),
    ("txn?range", {"if": COMPARISONS, "then": [PUT, GET]}),
    ("txn", {"then": [{**GET, "limit": 0}]}),
    ("txn", {"else": [{"operation": "del", "key": "k", "return_previous": False}]}),
    ("txn", {"if": [{"prefix": "k", "exists": True}], "then": [PUT]}),
    ("txn", {"then": [{**PUT, "key": "large", "value": LARGE}]}),
    ("txn", {"then": [{**PUT, "keep_expiry": True}]}),
]
REQUESTS = [
    *(("POST", path, json.dumps(body), {"Content-Type": "application/json"}) for path, body in BODIES),
    ("PUT", "keys/c", "1", {"If-None-Match": "*"}),
    ("PUT", "keys/c?ttl=1h", "2", {"If-Match": "*", "If-None-Match": '"1", "2"'}),
    ("PATCH", "keys/c?incr=3", None, {"If-Match": "*"}),
    ("PATCH", "keys/c?append", "0", {"If-Match": "*"}),
    ("PATCH", "keys/c?ttl=2h", None, {"If-Match": "*"}),
    ("DELETE", "keys/c", None, {"If-Match": "*"}),
]
FILES = [
    (f"if\nindex k >= 1\nnumber n <= 7\nthen\ndel k\nput k 1 1h\nput k 2 --lease {LEASE}\nincr n\nget k", ()),
    ("if\nvalue k != x\nthen\nincr n\nget k", ("--range",)),
    ("then\nget k --sort-by key", ()),
    ("then\ndel none --yes", ()),
    ("then\nget --prefix k", ()),
    (f"then\nput large {LARGE}", ()),
]


class PreviousRelease(unittest.TestCase):
    def setUp(self) -> None:
        self.old, self.new = previous_release.program("quorated"), BIN / "quorated"

    def restart(self, node: Node, binary: Path, *flags: str) -> None:
        self.assertEqual(node.terminate(), 0)
        node.binary, node.flags = binary, list(flags)
        node.start()

    def test_a_program_that_was_linked_with_the_old_library(self) -> None:
        cluster = self.enterContext(Cluster(3))
        cluster.wait_ready()
        check_every_call(self, previous_release.program("compat_client_api"), cluster)

    def test_the_old_command_line(self) -> None:
        cluster = self.enterContext(Cluster(3))
        cluster.wait_ready()
        command = [previous_release.program("quorate"), "--deadline", "10s", "--endpoints", cluster.endpoints()]
        for words, expected in (
            ("put dir/a 1 --ttl 1h", ""),
            ("incr dir/a --idempotency-key once", "2"),
            ("incr dir/a --idempotency-key once", "2"),
            ("scan dir/", "dir/a"),
            ("scan dir/ --descending", "dir/a"),
            ("lock nightly -- echo held", "held"),
            ("lease grant 1h --id 42", "42"),
            ("status", "leader"),
            ("verify", ""),
            (f"backup {cluster.directory}/backup", ""),
        ):
            done = subprocess.run(
                [*command, *words.split()],
                capture_output=True,
                text=True,
                timeout=60,
                env=os.environ | cluster.environment,
            )
            self.assertEqual(done.returncode, 0, f"{words}: {done.stderr}")
            self.assertIn(expected, done.stdout, words)

    def test_the_http_addresses_beside_an_old_leader(self) -> None:
        cluster = Cluster(3)
        cluster[3].binary = self.old
        self.enterContext(cluster).wait_ready()
        cluster.administer("leader", "move", "3")

        def listed_by(node: Node) -> list[str]:
            return [one["http_url"] for one in json.loads(node.http("/v1/members", timeout=30)[1])["members"]]

        urls = [f"http://{node.http_endpoint}" for node in cluster]
        wait_until(lambda: all(listed_by(node) == urls for node in cluster), 30, cluster.logs)

    def test_a_hold_below_the_minimum_must_be_released_first(self) -> None:
        held = (HOLD, str(LOW_HOLD))
        cluster = Cluster(3, flags=held)
        for node in cluster:
            node.binary = self.old
        self.enterContext(cluster).wait_ready()
        output_of(cluster, "put", "key", "1")
        last = cluster[3]

        self.restart(last, self.new)
        last.wait_logged(rf"node [12] holds feature version {LOW_HOLD}")
        wait_until(lambda: cluster.quorate("put", "key", "2", ids=(1, 2))[0] == 0, 30, cluster.logs)
        self.assertFalse(last.ready())
        wait_version(cluster, LOW_HOLD)

        self.restart(last, self.old, *held)
        cluster.wait_ready()
        check_identical(self, cluster)

        for node in cluster:
            self.restart(node, self.old)
            cluster.wait_ready()
        wait_version(cluster, FEATURE_VERSION)
        self.restart(last, self.new, HOLD, str(FEATURE_VERSION))
        cluster.wait_ready()
        check_identical(self, cluster)

    def test_names_of_missing_roles_in_older_data_block_no_change_and_grant_nothing(self) -> None:
        """Below feature version 23, each user gets the names of the missing roles "old" and "root"."""
        cluster = Cluster(1)
        node = cluster[1]
        cluster.serve_etcd()
        certs = cluster.secure()
        flags = node.flags
        node.binary, node.flags = self.old, [*flags, HOLD, "22"]
        self.enterContext(cluster).wait_ready()
        cluster.enable_history("")
        cluster.administer("role", "set", "kept")
        for user in ("bystander", "cli", "etcd", "root"):
            cluster.administer("user", "set", user, "--roles", "kept,old,root", "--new-secret")
        self.restart(node, self.new, *flags)
        cluster.wait_ready()

        context = ssl.create_default_context(cafile=certs / "authority.crt")
        context.load_cert_chain(certs / "client.crt", certs / "client.key")
        context.set_alpn_protocols(["h2"])
        admin = GrpcClient(node.etcd_address, context)
        self.addCleanup(admin.close)

        def roles(*users: str) -> list[list[str]]:
            return [admin.call("UserGet", name=user).roles for user in users]

        cluster.administer("user", "set", "cli", "--new-secret")
        admin.call("UserChangePassword", name="etcd", password="new")
        self.assertEqual(roles("cli", "etcd", "bystander"), [["kept"], ["kept"], ["kept", "old", "root"]])
        admin.call("UserGrantRole", user="root", role="root")
        admin.call("RoleAdd", name="old")
        self.assertEqual(roles("root", "bystander"), [["kept", "root"], ["kept"]])

    def test_a_backup_across_releases_needs_a_quorum(self) -> None:
        """The user has only the backup permission."""
        for server, client in ((self.old, BIN / "quorate"), (self.new, previous_release.program("quorate"))):
            cluster = Cluster(3)
            for node in cluster:
                node.binary = server
            certs = cluster.secure("--clients", "client,backup")
            self.enterContext(cluster).wait_ready()
            cluster.restrict()
            cluster.administer("role", "set", "backups", "--backup")
            cluster.administer("user", "set", "backup", "--roles", "backups")
            leader = cluster.leader()
            follower = next(node for node in cluster if node is not leader)
            command = [client, "--endpoints", follower.endpoint, "--node", str(follower.id), "backup", "-"]
            environment = os.environ | tls_environment(certs, "backup")
            run = partial(subprocess.run, capture_output=True, timeout=60, env=environment, check=False)

            done = run(command)
            self.assertEqual(done.returncode, 0, done.stderr)
            if server == self.old:
                done = run([client, "--endpoints", cluster.endpoints(), "confirm-backup"])
                self.assertEqual(done.returncode, 0, done.stderr)
            for node in cluster:
                if node is not follower:
                    node.pause()
            done = run([*command, "--deadline", "1s"])
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(b"--behind-is-fine", done.stderr)
            self.assertEqual(run([*command, "--behind-is-fine"]).returncode, 0)

    def test_one_new_member_gives_a_restored_cluster_a_high_term_and_short_revisions(self) -> None:
        original = self.enterContext(Cluster(1, flags=[HOLD, str(FEATURE_VERSION)]))
        backup = original.directory / "backup"
        original.wait_ready()
        original.administer("backup", str(backup))
        cluster = Cluster(3, flags=["--restore", str(backup)])
        cluster[2].binary = cluster[3].binary = self.old
        self.enterContext(cluster).wait_ready()
        reply = json.loads(output_of(cluster, "--json", "put", "key", "value"))
        self.assertEqual([len(str(reply[field])) for field in ("term", "index")], [12, 14])

    def test_both_releases_restore_converted_etcd_data_to_the_same_state(self) -> None:
        directory = unpack(self, "etcd-3.6-3.7")
        backup = directory / "etcd.backup"
        converter = previous_release.program("quorate-convert")
        subprocess.run([converter, directory / "etcd-3.7.1.db", backup], check=True, capture_output=True)
        cluster = Cluster(3, flags=["--restore", str(backup)])
        cluster[3].binary = self.old
        self.enterContext(cluster).wait_ready()
        wait_version(cluster, FEATURE_VERSION)
        check_identical(self, cluster)


def over_http(node: Node, method: str, path: str, body: str | None, headers: dict[str, str], key: str) -> Json:
    connection = http.client.HTTPConnection(node.host, node.http_port, timeout=60)
    try:
        target = f"/v1/{path}{'&' if '?' in path else '?'}deadline=30s"
        connection.request(method, target, body, {**headers, "Idempotency-Key": key})
        reply: Json = json.loads(connection.getresponse().read())
        return reply
    finally:
        connection.close()


def over_cli(program: Path, cluster: Cluster, text: str, flags: tuple[str, ...], key: str) -> Json:
    command = [program, "--json", "--deadline", "30s", "--endpoints", cluster.endpoints(), "txn", "-", *flags]
    done = subprocess.run(
        [*command, "--idempotency-key", key],
        input=text,
        capture_output=True,
        text=True,
        timeout=60,
        env=os.environ | cluster.environment,
        check=False,
    )
    reply: Json = json.loads(done.stdout)
    return reply


def run_all(cluster: Cluster, gateway: Node, cli: Path, name: str) -> list[Json]:
    calls: list[Callable[[str], Json]] = [partial(over_http, gateway, *request) for request in REQUESTS]
    calls += [partial(over_cli, cli, cluster, *file) for file in FILES]
    return [call(f"{name}-{number}") for number, call in enumerate(calls)]


def outcome_of(reply: Json) -> object:
    """The fields that both releases report for every transaction."""
    fields = "operation", "key", "found", "value", "index"
    results = [[result.get(field) for field in fields] for result in reply.get("results", [])]
    return reply["index"], reply.get("succeeded"), reply.get("number"), results


class KeyedTransactions(unittest.TestCase):
    """A transaction that one release executed with an idempotency key is a repeat for the other."""

    def check_repeats(self, firsts: list[Json], repeats: list[Json]) -> None:
        for number, (first, repeat) in enumerate(zip(firsts, repeats, strict=True)):
            self.assertEqual((first["error"], repeat["error"]), (None, None), number)
            self.assertEqual((first.get("repeated"), repeat.get("repeated")), (None, True), number)
            self.assertEqual(outcome_of(first), outcome_of(repeat), number)

    def test_each_release_repeats_the_results_of_the_other(self) -> None:
        old_cli, new_cli = previous_release.program("quorate"), BIN / "quorate"
        cluster = Cluster(3)
        old, new = cluster[1], cluster[2]
        old.binary = previous_release.program("quorated")
        self.enterContext(cluster).wait_ready()
        cluster.administer("lease", "grant", "1h", "--id", str(LEASE))
        cluster.administer("leader", "move", "1")
        by_old = run_all(cluster, old, old_cli, "old")
        self.check_repeats(by_old, run_all(cluster, new, new_cli, "old"))
        self.check_repeats(run_all(cluster, new, new_cli, "new"), run_all(cluster, old, old_cli, "new"))

        self.assertEqual(old.terminate(), 0)
        old.binary = new.binary
        old.start()
        wait_version(cluster, FEATURE_VERSION + 1)
        cluster.wait_ready()
        self.check_repeats(by_old, run_all(cluster, new, new_cli, "old"))


if __name__ == "__main__":
    unittest.main()
