"""Every command, flag, exit code and JSON field of the command lines of release 0.1.0 (2ad2723), once.

New commands, flags and fields are no difference.
"""

import json
import os
import re
import shlex
import signal
import subprocess
import unittest

from cluster import BIN, Cluster, free_ports, wait_until
from command_line_support import PROOF, Programs
from support import CANNOT_CONNECT, COMPARE_FAILED, DEADLINE, NOT_FOUND, OTHER, REFUSED, UNKNOWN, USAGE
from wire import Connection, encode, in_session, open_session_command, put_command, transaction_command

INTERRUPTED = 130

# The JSON fields of each error.
REFUSAL = "error code class message maybe_applied attempts"
EXPLANATION = """
explain attempts address rung sent_ms took_ms refused detail view role leader decision reason applied commit local_age_ms
anchor_age_ms anchor_index waited_for_apply_ms waited_for_confirmation_ms typical_confirmation_ms caught_up nodes reachable
local_bound_ms cost_ms
"""
STATUS = """
id address reachable role term leader commit applied lag age_ms local_bound_ms typical_confirm_ms sessions cluster_clock_ms
last_index durable_index cluster_id incarnation connections bytes_queued uptime_ms version ready log_first_index log_bytes
log_segments log_unflushed_bytes database_bytes flushed_index disk_free_bytes disk_full disk_stuck snapshot_kept_bytes
snapshots_taken snapshots_installed log_cuts peers connected met match in_flight_bytes state
"""
BENCH = """
at workload ops ops_per_sec p50_us p90_us p99_us p999_us max_us mean_us errors errors_by_code not_found seconds interrupted
clients connections threads rate keys value_size seed error
"""
VERIFY = "verdict index members id address hash entries bytes error differing_members differences"
METRICS = """
role leader_changes_total log_sync_duration_seconds peer_lag_entries commit_index applied_index peer_connected ready
refusals_total disk_full disk_stuck disk_free_bytes database_bytes log_bytes log_first_index log_cuts_total
log_unflushed_bytes snapshot_fetching snapshots_taken_total snapshots_installed_total snapshot_kept_bytes client_memory_bytes
client_memory_limit_bytes read_age_seconds reads_total request_duration_seconds
watches cache_hits_total cache_misses_total pending_compaction_bytes thread_stalled_seconds
"""

TRANSACTION = r"""# a comment
if
  index k > 0
  index k != 1
  value n = 11
  value n < 2
  exists k
  missing none
then
  incr n -1
  put t/1 "a b\n\x41"
  append t/1 z
  get t/1
  del t/1
else
  get n
"""


def settings(node):
    """Every setting of quorated, as text."""
    other = node.id % 3 + 1
    address = dict(member.split("=") for member in node.members.split(","))[str(other)]
    return {
        "id": str(node.id),
        "cluster": node.members,
        "cluster-name": "compat",
        "data-dir": str(node.data_dir),
        "client-addr": node.endpoint,
        "advertise-client-addr": node.endpoint,
        "peer-addr": f"127.0.0.1:{node.peer_port}",
        "peer-route": f"{other}={address}",
        "http-addr": f"127.0.0.1:{node.http_port}",
        "log-level": "debug",
        "log-format": "json",
        "heartbeat": "50ms",
        "election-timeout": "1s",
        "segment-bytes": "4MiB",
        "log-retain": "8MiB",
        "log-max": "16MiB",
        "min-free-bytes": "1MiB",
        "max-database-bytes": "1GiB",
        "max-idempotency-bytes": "1GiB",
        "snapshot-rate": "64MiB",
        "memtable-bytes": "8MiB",
        "cache-bytes": "8MiB",
        "max-connections": "100",
        "max-in-flight-bytes": "4MiB",
        "max-client-bytes": "16MiB",
        "slow-request": "2s",
        "memory": "1GiB",
    }


def as_flags(node):
    return [word for name, value in settings(node).items() for word in (f"--{name}", value)]


def as_file(node, path):
    path.write_text("".join(f'{name}="{value}"\n' for name, value in settings(node).items()), encoding="utf-8")


def as_variables(node):
    return {f"QUORATE_{name.replace('-', '_').upper()}": value for name, value in settings(node).items()}


class ThreeNodes(Programs):
    """Node 1 has its settings from flags, node 2 from a file, node 3 from the environment."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.addClassCleanup(cls.cluster.stop)
        flags, file, environment = cls.cluster
        cls.config = cls.cluster.directory / "quorated.toml"
        as_file(file, cls.config)
        environment.environment = {**as_variables(environment), "QUORATE_BOOTSTRAP": "true"}
        flags.command = lambda *more: [str(BIN / "quorated"), *as_flags(flags), *more]
        file.command = lambda *more: [str(BIN / "quorated"), "--config", str(cls.config), *more]
        environment.command = lambda *_: [str(BIN / "quorated")]
        cls.cluster.__enter__()
        cls.cluster.wait_ready()

    def wait_applied(self):
        """Any node may serve an eventual or bounded read, so all of them must have applied the earlier writes."""
        commit = wait_until(lambda: self.cluster.leader().says("commit"), 30, self.cluster.logs)
        wait_until(lambda: all((node.says("applied") or 0) >= commit for node in self.cluster), 30, self.cluster.logs)

    def test_settings_of_nodes(self):
        self.quorated("--help")
        self.quorated("--version", says="quorated ")
        known = self.quorated(f"--config {self.config} --print-config")
        for name in (*settings(self.cluster[2]), "bootstrap"):
            self.assertRegex(known, rf"(?m)^{name}=")
        self.assertNotRegex(known, r"(?m)^(restore|short-revisions)=")
        for setting in ("short-revisions=true", "short-revisions=false"):
            self.quorated(f"--config {self.config} --{setting} --print-config", says=setting)
        self.quorated("--print-config", env={"QUORATED_CONFIG": str(self.config)}, says=str(self.cluster[2].data_dir))
        self.quorated("--dev --print-config", says="dev=true")
        self.quorated("--print-config", env={"QUORATE_DEV": "1"}, says="dev=true")
        self.quorated("--no-such-flag", USAGE)
        self.quorated("--id 1", USAGE)
        empty = Cluster(3)  # not started, so that its ports are free
        self.addCleanup(empty.stop)
        self.quorated(shlex.join(as_flags(empty[1])), OTHER, says="--bootstrap")

    def test_global_prefixes(self):
        self.quorate("global add compat-global/ --wait 20ms")
        self.quorate("global list", says="compat-global/")
        self.quorate("put compat-global/key 1")
        self.quorate("get compat-global/key --read strong-local")
        node = self.cluster.leader()
        expected = {"prefixes": [{"prefix": "compat-global/"}], "wait_ms": 20}
        self.assertEqual(json.loads(node.http("/global")[1]), expected)
        wait_until(
            lambda: json.loads(node.http("/cluster", timeout=30)[1]).get("global") == expected, 30, "no prefixes"
        )
        self.quorate("global remove compat-global/")

    def test_idempotency_keys_and_tests_of_programs(self):
        self.quorate("put idempotent 1 --idempotency-key compat")
        self.quorate("put idempotent 1 --idempotency-key compat --node 9 --json", 6, says='"earlier_call_unknown":true')
        self.quorate(
            "test --seeds 1..2 --faults stale,lost-reply,lost-request,late,pause,delayed-watch,broken-watch "
            "--setup true --timeout 1m -- true",
            4,
            says="INCONCLUSIVE",
        )
        self.quorate("test --replay stale:1.2 -- false", 3)

    def test_help(self):
        self.quorate("--help")
        self.quorate("--version", says="quorate ")
        for command in (
            "put get del cas incr append txn lock scan import status snapshot backup bench completion"
        ).split():
            self.quorate(f"{command} --help")
        for line in ("", "nonsense", "put", "get k --no-such-flag"):
            self.quorate(line, USAGE)
        self.quorate("completion bash")
        self.quorate("completion zsh")
        self.quorate("completion fish", USAGE)

    def test_put_and_get(self):
        self.quorate("put k one", prints="")
        self.quorate("put k two --return-previous", prints="one")
        # The value - used to read stdin, which swallowed the input of a loop.
        self.quorate("put k -", USAGE, stdin="three", says="--stdin")
        self.quorate("put k --stdin", stdin="three")
        self.quorate("get k", prints="three")
        self.quorate("--json put k four", fields=f"key {PROOF}")
        self.quorate("--json put k five --return-previous", fields=f"key previous previous_index {PROOF}")
        self.quorate("put -- -k v")
        self.quorate("get -- k -k", prints="k\tfive\n-k\tv")
        self.quorate("--json get -- k -k", fields="level items key value found index term node token error")
        self.quorate("get none", NOT_FOUND)
        self.quorate("get k none", NOT_FOUND)

    def test_levels_of_reads(self):
        self.quorate("put level five")
        self.quorate("-v get level", says="index ")
        self.quorate("-v get level", says="token q1-")
        shown = self.quorate("--verbose --json get level", fields=f"key level value found client_age_ms {PROOF}")
        token = json.loads(shown)["token"]
        self.wait_applied()
        for level in (
            "strong",
            "eventual",
            "bounded:5s",
            "bounded:5s,lag=10",
            f"session:{token}",
            f"bounded:5s,session:{token}",
        ):
            self.quorate(f"get level --read {level}", prints="five")
        self.quorate("get level --read bounded:1us --on-unmet refuse", REFUSED, says="STALE")
        self.quorate("get level --read bounded:1us --on-unmet serve")
        self.quorate("get level --read bounded:1us --on-unmet wait", prints="five")
        self.quorate("get level --sla 'strong@2s > bounded:200ms@10ms > eventual'", prints="five")
        self.quorate("--json get level --sla 'strong@2s > eventual'", fields=f"rung misses {PROOF}")
        self.quorate("--json get level --explain", fields=EXPLANATION)

    def test_conditional_writes_and_numbers(self):
        revision = json.loads(self.quorate("--json put c five"))["index"]
        self.quorate(f"cas c --expect-index {revision} six")
        self.quorate("cas c --expect-value six seven")
        self.quorate("cas fresh --expect-absent 1")
        self.quorate("cas c --expect-absent x", COMPARE_FAILED)
        self.quorate("--json cas c --expect-value x y", COMPARE_FAILED, fields=f"key {REFUSAL} have want")
        self.quorate("--json cas c --expect-value seven eight", fields=f"key {PROOF}")
        self.quorate("incr number 12", prints="12")
        self.quorate("incr number -- -2", prints="10")
        self.quorate("--json incr number", fields=f"key number {PROOF}")
        self.quorate("incr c", OTHER)
        self.quorate("incr number 9223372036854775807", USAGE)
        self.quorate("append c +")
        self.quorate("--json append c +", fields=f"key {PROOF}")
        self.quorate("get c", prints="eight++")

    def test_transactions(self):
        file = self.cluster.directory / "transaction"
        file.write_text(TRANSACTION, encoding="utf-8")
        self.quorate("put k v")
        self.quorate("incr n 11")
        self.quorate(f"txn {file}", prints="n\t10\nt/1\ta b\\nAz")
        self.quorate("txn -", COMPARE_FAILED, stdin=TRANSACTION, says="n\t10")
        self.quorate(
            "--json txn -",
            COMPARE_FAILED,
            stdin=TRANSACTION,
            fields=f"succeeded results operation key found value index {PROOF}",
        )

    def test_import_scan_and_delete(self):
        file = self.cluster.directory / "lines"
        file.write_text("r/1\tv\\x00\\n\nr/2\tw\n", encoding="utf-8")
        self.quorate(f"import --format lines {file}")
        self.quorate(
            "--json import --format jsonl --prefix r/ -",
            OTHER,
            stdin='{"key":"3","value":"x"}\n{"key_base64":"/w==","value_base64":"/w=="}\nnonsense\n',
            fields="written bytes resent refused unknown skipped seconds interrupted error",
        )
        self.quorate("import --format debian --prefix r/ -", stdin="Package: 4\nVersion: 1\n")
        self.quorate(
            "scan r/", prints="r/1\tv\\x00\\n\nr/2\tw\nr/3\tx\nr/4\tPackage: 4\\nVersion: 1\\n\nr/\\xff\t\\xff"
        )
        self.quorate("scan r/ --from r/2 --to r/4 --keys-only", prints="r/2\nr/3")
        self.wait_applied()
        self.quorate("scan r/ --page 1 --limit 2 --keys-only --read eventual --on-unmet wait", prints="r/1\nr/2")
        self.quorate("scan r/ --to r/4 --descending --limit 2 --keys-only", prints="r/3\nr/2")
        status, body = self.cluster.leader().http("/v1/keys?prefix=r/&to=r/4&descending&limit=1&end-marker")
        item, end = map(json.loads, body.splitlines())
        self.assertEqual((status, item["key"], end["next"]), (200, "r/3", "r/3"))
        self.quorate("scan --count r/", prints="5")
        self.quorate("scan --from r/ --to r0 --separator /", prints="r/")
        self.quorate("--json scan --from r/ --to r0 --separator /", fields="key prefix applied_index")
        self.quorate("--json scan r/", fields="key value key_base64 value_base64 index applied_index")
        self.quorate("--json scan r/ --count", fields=f"count level client_age_ms {PROOF.removeprefix('index ')}")

        self.quorate("del r/1", prints="")
        self.quorate("del r/1", NOT_FOUND)
        self.quorate("del r/2 --return-previous", prints="w")
        self.quorate("--json del r/3", fields=f"key found {PROOF}")
        self.quorate("--json del --prefix r/ --step 1", fields="deleted steps resume " + PROOF)
        self.quorate("put r/5 v")
        self.quorate("put r/6 v")
        self.quorate("del --from r/5 --to r/6", prints="1")
        self.quorate("put zz/1 v")
        self.quorate("del --from zz/", USAGE)
        self.quorate("del --from zz/ --yes", prints="1")

    def test_previous_values_of_a_range(self):
        """Added in release 0.21.0."""
        self.quorate("put gone/1 v")
        self.quorate("del --prefix gone/ --return-previous", prints="gone/1\tv")
        self.quorate("put gone/2 w")
        self.quorate(
            "--json del --prefix gone/ --return-previous", fields=f"previous_items key value deleted resume {PROOF}"
        )

    def test_empty_values_that_have_a_meaning(self):
        self.quorate("put empty-bound/1 v --json=", fields="key")
        self.quorate("scan empty-bound/ --to= --count=", prints="1")
        self.quorate("del --prefix empty-bound/ --to '' --yes=true", prints="1")

    def test_an_import_can_omit_attached_keys(self):
        """Added in release 0.6.0."""
        self.quorate(
            "import --format etcd --omit-attached -",
            stdin='{"key":"YQ==","value":"YQ==","lease":7}',
            says="had a lease",
        )

    def test_an_import_reports_spared_keys_and_ignored_fields(self):
        """Added in release 0.23.0."""
        self.quorate("--json import -", stdin='{"key":"noted","value":"1","note":2}', fields="spared ignored_fields")

    def test_elections(self):
        self.quorate("elect e a --ttl 5s --wait 1s -- sh -c 'exit 7'", 7)
        self.quorate(f"elect e a -- {BIN / 'quorate'} elect e b --wait 0s", COMPARE_FAILED)
        self.quorate(f"elect e a -- {BIN / 'quorate'} elect e --listen --limit 1 --json")
        for words in ("e --", "-- e a", "e -- -a"):
            self.quorate(f"elect {words} sh -c 'exit 7'", 7)

    def test_locks(self):
        self.quorate("lock l -- sh -c 'exit 7'", 7)
        token = self.quorate("""lock l --ttl 5s --wait 1s -- sh -c 'echo "$QUORATE_FENCING_TOKEN"'""")
        self.assertRegex(token, r"^[0-9]+\n$")
        self.quorate(f"lock l -- {BIN / 'quorate'} lock l --wait 0s -- true", COMPARE_FAILED)
        self.quorate("lock l -- /no/such/program", 127)

    def test_doctor_options(self):
        text = self.quorate("doctor --help")
        self.assertEqual([flag for flag in ("--bundle", "--incidents") if flag not in text], [])

    def test_status_snapshot_and_backup(self):
        text = self.quorate("status", says="leader")
        self.assertIn("follower", text)
        self.quorate("--json status", fields=STATUS)
        self.quorate("--json --node 2 snapshot", fields="node index term bytes files took_ms log_first_index error")
        file = self.cluster.directory / "backup"
        self.quorate(
            f"--json backup {file}", fields="file node index term bytes files cluster_id incarnation seconds error"
        )
        self.quorate(f"backup {file}", USAGE)
        self.quorate(f"--node 1 backup --force {file}")
        self.quorate(f"--json backup --dir {file}s --keep 1", fields="file index recorded removed warnings error")

    def test_expect_backups(self):
        self.quorate("--json expect-backups 26h", fields="max_age_seconds index error")
        self.quorate("--json status", fields="backup")
        self.quorate("expect-backups off")
        self.quorate("expect-backups 0s", USAGE)
        self.quorate("role set --help", says="--backup")

    def test_confirm_backup(self):
        done = self.cluster.quorate("backup", "-")
        self.assertEqual(done[0], 0, done[2])
        self.quorate("--json confirm-backup", fields="backup_index index error")
        self.quorate("confirm-backup")

    def test_users(self):
        self.quorate(
            "whoami",
            prints="nobody: no client's certificate, and no name with a secret\n"
            "not enforced: everybody may do everything (quorate access on)",
        )
        self.quorate("--json user list", fields="asked_by administers enforced index users roles error")
        self.quorate("--json role list", fields="asked_by administers enforced index users roles error")
        self.quorate("role set a --grant read,write:a/", REFUSED)  # they need TLS
        self.quorate("role set a --grant read: --yes", REFUSED)
        self.quorate("role set a --grant-all-keys read,write", REFUSED)

    def test_bench(self):
        self.quorate(
            "--json bench --workload put --clients 4 --connections 1 --threads 1 --rate 500 --max-in-flight 100"
            " --keys 10 --value-size 10 --duration 200ms --warmup 10ms --interval 100ms --seed 2 --preload --read strong"
            " --on-unmet wait",
            fields=BENCH,
        )
        for workload in ("get", "ycsb-a", "ycsb-b", "ycsb-c", "incr", "append", "txn"):
            self.quorate(
                f"bench --workload {workload} --keys 10 --clients 2 --connections 1 --duration 50ms --warmup 0s"
                " --no-preload"
            )
        for workload in ("cas", "ycsb-e", "ycsb-f"):
            self.quorate(
                f"bench --workload {workload} --keys 10 --clients 2 --connections 1 --duration 50ms --warmup 0s"
            )

    def test_an_interrupted_bench(self):
        command = [
            BIN / "quorate",
            "--endpoints",
            self.cluster.endpoints(),
            "--json",
            "bench",
            "--keys",
            "10",
            "--interval",
            "100ms",
        ]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as bench:
            bench.stdout.readline()  # it is at work
            bench.send_signal(signal.SIGINT)
            bench.communicate(timeout=20)
        self.assertEqual(bench.returncode, INTERRUPTED)

    def test_settings_of_the_client(self):
        leader = self.cluster.leader()
        cluster_id = json.loads(self.quorate("--json status").splitlines()[0])["cluster_id"]
        nobody = f"127.0.0.1:{free_ports(1)[0]}"
        self.quorate("put s 10")
        self.quorate(f"--cluster-id {cluster_id} --deadline 5s --node {leader.id} get s", prints="10")
        self.quorate("--cluster-id 5 get s", CANNOT_CONNECT, says="WRONG_CLUSTER")
        refused = self.quorate(f"--endpoints {nobody} --json get s", CANNOT_CONNECT, fields=f"key level {REFUSAL}")
        self.assertIn("CANNOT_CONNECT", refused)
        self.quorate(f"--endpoints {nobody} status", CANNOT_CONNECT)
        known = self.quorate("--print-config")
        for name in ("endpoints", "cluster-id", "deadline", "node", "json", "verbose"):
            self.assertIn(f"{name}=", known)

        file = self.cluster.directory / "quorate.toml"
        file.write_text('json=true\n[get]\nread="eventual"\n', encoding="utf-8")
        eventual = '"level":"eventual"'
        self.wait_applied()
        self.quorate(f"--config {file} get s", fields="value", says=eventual)
        self.quorate("get s", env={"QUORATE_CONFIG": str(file)}, fields="value", says=eventual)
        self.quorate(
            "get s",
            says=eventual,
            env={
                "QUORATE_JSON": "1",
                "QUORATE_VERBOSE": "1",
                "QUORATE_DEADLINE": "5s",
                "QUORATE_NODE": str(leader.id),
                "QUORATE_CLUSTER_ID": str(cluster_id),
                "QUORATE_READ": "eventual",
                "QUORATE_ON_UNMET": "wait",
            },
        )

    def test_two_nodes_stand_still(self):
        """The leader takes a write that nobody else will: its outcome is unknown. A follower takes none."""
        leader = self.cluster.leader()
        followers = [node for node in self.cluster if node is not leader]
        for node in followers:
            node.pause()
        try:
            for node, outcome in ((leader, UNKNOWN), (followers[0], DEADLINE)):
                self.quorate(
                    f"--endpoints {node.endpoint} --deadline 300ms --json put k lost", outcome, fields=f"key {REFUSAL}"
                )
        finally:
            for node in followers:
                node.resume()
        self.cluster.leader()
        self.cluster.wait_ready()

    def test_verify_and_revoke(self):
        """Added after release 0.1.0."""
        self.quorate("put k v")
        self.quorate("verify --help")
        self.quorate("verify --wait 20s")
        report = json.loads(self.quorate("--json verify --wait 20s", fields=VERIFY))
        self.assertEqual((report["verdict"], report["differing_members"], report["differences"]), ("identical", [], []))
        self.assertEqual(len({member["hash"] for member in report["members"]}), 1)
        self.assertRegex(report["members"][0]["hash"], "^[0-9a-f]{16}$")

        self.quorate("session revoke --help")
        self.quorate("session revoke", USAGE)
        self.quorate("session revoke --all")
        with Connection(self.cluster.leader().address, timeout=10) as connection:
            first, second, _ = (connection.write(open_session_command(600_000_000), 10_000).mod_index for _ in range(3))
        for selection, count in (("--owner nobody", 0), (f"{first} {second}", 2), (str(first), 0), ("--all", 1)):
            answer = json.loads(self.quorate(f"--json session revoke {selection}", fields="revoked index error"))
            self.assertEqual((answer["revoked"], answer["error"]), (count, None), selection)

    def test_session_list(self):
        """Added in release 0.10.0."""
        with Connection(self.cluster.leader().address, timeout=10) as connection:
            session = connection.write(open_session_command(600_000_000), 10_000).mod_index
            self.assertTrue(
                connection.write(in_session(put_command(b"listed", b"v", attach=True), session, 1), 10_000).ok
            )
            for name in (b"sessions/%d" % session, b"owners/bGlzdGVk:bGlzdGVl"):
                row = json.loads(connection.call_many([(11, encode((1, 10_000)), name)])[0].value)["sessions"][0]
                self.assertLessEqual(set("id address age_seconds age_at_least ttl_ms keys more_keys".split()), set(row))
                self.assertLessEqual({"key_base64", "value_base64", "index"}, set(row["keys"][0]))
        common = "id user address client age_seconds age_at_least ttl_ms state"
        self.quorate("--json session list", fields=f"{common} locks name more_locks")
        self.quorate("--json session list --lock listed", fields=f"{common} position fencing_token value")
        self.quorate(f"session revoke {session}")

    def test_compound_durations_in_levels(self):
        """Added after release 0.1.0."""
        self.quorate("put compound v")
        self.quorate("get compound --sla 'strong@1s500ms > bounded:1m30s'", prints="v")
        leader = self.cluster.leader()
        self.quorate(f"--node {leader.id} --json get compound --read bounded:1m30s", says='"level":"bounded:1m30s"')
        self.assertEqual(leader.http("/v1/keys/compound?read=bounded:1m30s")[0], 200)
        self.quorate("get compound --read bounded:24h1s", USAGE, says="more than a day")

    def test_aliases(self):
        """Added after release 0.1.0."""
        file = self.cluster.directory / "alias.toml"
        file.write_text("tls-ca = file.crt\n", encoding="utf-8")
        node = f"{shlex.join(as_flags(self.cluster[1]))} --tls-certificate c --tls-key k"
        for name, more, prefix in (("quorate", "", "QUORATE"), ("quorated", node, "QUORATED")):
            line, old, new = f"{more} --config {file} --print-config", f"{prefix}_TLS_AUTHORITY", f"{prefix}_TLS_CA"
            self.program(name, line, says='tls-authority="file.crt"')
            for variable, flag in ((old, "--tls-ca"), (new, "--tls-authority")):
                self.program(name, line, env={variable: "variable.crt"}, says='tls-authority="variable.crt"')
                self.program(
                    name, f"{line} {flag} flag.crt", env={variable: "variable.crt"}, says='tls-authority="flag.crt"'
                )
                self.program(name, "--help", says=flag)
                self.program(name, "--help", says=variable)
            self.program(name, line, USAGE, env={old: "a", new: "b"}, says="another value")
            self.program(name, f"{line} --tls-authority a --tls-ca b", USAGE, says="more than once")
        self.program("quorate-workload", "--tls-ca a --list")
        self.program("quorate-workload", "--vary --impatient --list")
        for flag in ("--administers", "--admin"):
            self.quorate(f"role set a {flag}", REFUSED)  # parsed, but roles need TLS
        self.assertRegex(self.quorate("role set --help"), r"--admin\b")
        self.assertLessEqual(
            {"--tls-ca", "--tls-authority", "--admin", "--administers"},
            set(re.findall(r"--[a-z-]+", self.quorate("completion bash"))),
        )

    def test_opening_writes(self):
        """Added in release 0.4.0."""
        token = os.urandom(16)
        opening = encode((20, encode((1, 600_000_000), (2, token), (3, 1))))
        command = transaction_command(then=[put_command(b"opened", b"v", attach=True)]) + opening
        with Connection(self.cluster.leader().address, timeout=10) as connection:
            first, again = (connection.write(command, 10_000) for _ in range(2))
            self.assertEqual((again.repeated, again.mod_index), (True, first.mod_index))
            self.quorate("get opened", prints="v")
            self.assertTrue(connection.write(encode((10, encode((3, token)))), 10_000).ok)
        self.quorate("get opened", NOT_FOUND)

    def test_http_end_marker(self):
        """Added in release 0.3.0."""
        status, body = self.cluster.leader().http("/v1/keys?prefix=no-such-key&end-marker")
        self.assertEqual((status, json.loads(body)), (200, {"end": True, "count": 0, "more": False}))

    def test_placement_settings(self):
        """Added in release 0.4.0."""
        node = shlex.join(as_flags(self.cluster[1]))
        for flag, value in (("zone", "eu-west-1"), ("leader-priority", "789"), ("http-api-route", "127.0.0.1:1=db2:2")):
            variable = "QUORATE_" + flag.upper().replace("-", "_")
            self.program("quorated", f"{node} --{flag} {value} --print-config", says=value)
            self.program("quorated", f"{node} --print-config", env={variable: value}, says=value)

    def test_feature_hold(self):
        """Added in release 0.10.0."""
        node = shlex.join(as_flags(self.cluster[1]))
        for value in ("23", "off"):  # The lowest hold is the version of the previous release.
            self.program(
                "quorated", f"{node} --hold-feature-version {value} --print-config", says="hold-feature-version"
            )

    def test_etcd_settings(self):
        """Added in release 0.6.0."""
        node = shlex.join(as_flags(self.cluster[1]))
        values = {
            "etcd-addr": "db1:2379",
            "advertise-etcd-addr": "https://kv.example:443",
            "etcd-serializable": "bounded:1s",
            "max-etcd-connections": "123",
        }
        flags = " ".join(f"--{flag} {value}" for flag, value in values.items())
        variables = {"QUORATE_" + flag.upper().replace("-", "_"): value for flag, value in values.items()}
        for value in values.values():
            self.program("quorated", f"{node} {flags} --print-config", says=value)
            self.program("quorated", f"{node} --print-config", env=variables, says=value)
        self.program(
            "quorated",
            f"{node} --etcd-addr db1:2379 --etcd-serializable strong-local --print-config",
            says="strong-local",
        )
        self.quorate("--json member list", fields="etcd_url")

    def test_etcd_token_ttl(self):
        node = shlex.join(as_flags(self.cluster[1])) + " --etcd-addr db1:2379"
        self.program("quorated", f"{node} --etcd-token-ttl 720h --etcd-max-txn-ops 2048 --print-config", says="720h")
        self.program("quorated", f"{node} --print-config", env={"QUORATE_ETCD_TOKEN_TTL": "720h"}, says="720h")

    def test_etcd_certificates_and_version(self):
        node = shlex.join(as_flags(self.cluster[1])) + " --etcd-addr db1:2379 --print-config"
        settings = {
            "etcd-tls-authority": "ca.crt",
            "etcd-tls-certificate": "server.crt",
            "etcd-tls-key": "server.key",
            "etcd-version": "3.5.99",
        }
        flags = " ".join(f"--{name} {value}" for name, value in settings.items())
        variables = {"QUORATE_" + name.upper().replace("-", "_"): value for name, value in settings.items()}
        for value in settings.values():
            self.program("quorated", f"{node} {flags}", says=value)
            self.program("quorated", node, env=variables, says=value)

    def test_http_members_and_steps(self):
        """Added in release 0.22.0."""
        node, url = self.cluster[1], "https://kv.example:443"
        flags = shlex.join(as_flags(node))
        self.program("quorated", f"{flags} --advertise-http-addr {url} --print-config", says=url)
        self.program("quorated", f"{flags} --print-config", env={"QUORATE_ADVERTISE_HTTP_ADDR": url}, says=url)
        self.quorate("--json member list", fields="http_url")
        self.check_fields(node.http("/v1/members", timeout=30)[1], "node leader members id role http_url connected")
        connection = node.connection(30)
        self.addCleanup(connection.close)
        connection.request("GET", "/v1/keys/none?sla=eventual")
        self.assertEqual(connection.getresponse().headers["Quorate-Rung"], "eventual")

    def test_http_settings(self):
        """Added in release 0.3.0."""
        node = shlex.join(as_flags(self.cluster[1]))
        for flag, value in (("http-allowed-hosts", "kv.example"), ("max-http-streams", "123")):
            variable = "QUORATE_" + flag.upper().replace("-", "_")
            self.program("quorated", f"{node} --{flag} {value} --print-config", says=value)
            self.program("quorated", f"{node} --print-config", env={variable: value}, says=value)
        for name in ("max-age", "max_age"):
            self.assertEqual(self.cluster[1].http(f"/v1/watch?{name}=2s", timeout=15, method="HEAD")[0], 200)

    def test_gateway_threads(self):
        """Added in release 0.22.0."""
        node = shlex.join(as_flags(self.cluster[1]))
        for value in ("auto", "13"):
            self.program("quorated", f"{node} --gateway-threads {value} --print-config", says=value)
            self.program("quorated", f"{node} --print-config", env={"QUORATE_GATEWAY_THREADS": value}, says=value)

    def test_capacity(self):
        """Added in release 0.10.0."""
        node = self.cluster.leader()
        wait_until(lambda: '"exact"' in node.http("/history/1", timeout=30)[1], 60, "the keys are not counted")
        self.check_fields(node.http("/history/1", timeout=30)[1], "keys count exact age_ms memory bytes budget_bytes")
        for name in ("keys", "keys_exact", "keys_age_seconds"):
            self.assertIn(f"\nquorate_{name} ", node.http("/metrics", timeout=30)[1])

    def test_stages(self):
        """The first four were added in release 0.17.0."""
        page = self.cluster.leader().http("/metrics", timeout=30)[1]
        self.assertIn("\nquorate_long_global_waits_total ", page)
        for stage in "gateway memory serve global queue sync quorum confirm apply read reply".split():
            self.assertIn(f'quorate_slow_requests_total{{because="{stage}"}}', page)

    def test_http(self):
        self.quorate("put k v")
        self.quorate("get k")
        node = self.cluster.leader()
        answers = {path: node.http(path) for path in ("/healthz", "/readyz", "/status", "/metrics")}
        self.assertEqual({code for code, _ in answers.values()}, {200}, answers)
        self.check_fields(
            answers["/status"][1],
            "id role term leader commit applied cluster_id incarnation peers log_bytes"
            " database_bytes disk_full ready",
        )
        self.assertEqual([name for name in METRICS.split() if f"quorate_{name}" not in answers["/metrics"][1]], [])
        for path in ("/cluster", "/cluster/history"):
            self.check_fields(
                node.http(path, timeout=30)[1], "node at_ms visibility members findings incidents requests"
            )


if __name__ == "__main__":
    unittest.main()
