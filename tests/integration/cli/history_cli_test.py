"""History, leases and range transactions through the command line."""

import json
import os
import pty
import signal
import subprocess
import unittest

from cluster import BIN, wait_until
from support import COMPARE_FAILED, INTERRUPTED, NOT_FOUND, OK, OTHER, REFUSED, USAGE, ClusterTest


class CommandLineTest(ClusterTest):
    size = 1

    def text(self, *arguments, code=OK, **options):
        return self.expect(code, *arguments, **options).decode().strip()

    def lines(self, *arguments, **options):
        return [json.loads(line) for line in self.expect(OK, "--json", *arguments, **options).splitlines()]

    def start(self, *arguments, **options):
        command = [BIN / "quorate", "--endpoints", self.cluster.endpoints(), *map(str, arguments)]
        process = subprocess.Popen(command, **{"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **options})
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process


class Switching(CommandLineTest):
    def answer_on_a_terminal(self, answer, *arguments):
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        os.write(ours, answer)
        return self.start(*arguments, stdin=theirs, stderr=theirs).wait(30)

    def test_on_asks_first_and_off_discards(self):
        self.assertIn("history on", self.error_of(USAGE, "get", "a/1", "--read", "as-of:1"))
        self.assertEqual(self.answer_on_a_terminal(b"\n", "history", "on"), OTHER)
        self.assertFalse(self.json("history", "status")["enabled"])
        notice = self.error_of(OK, "history", "on", "--prefix", "a/", "--max-bytes", "unlimited")
        for words in ("CPU", "write rate times the retention"):
            self.assertIn(words, notice)

        self.expect(OK, "history", "on", "--retention", "2h")
        status = self.json("history", "status")
        self.assertEqual((status["prefix"], status["retention_ms"], status["max_bytes"]), ("a/", 7_200_000, 0))
        self.assertIn("history: prefix 'a/'", self.text("status"))
        self.error_of(USAGE, "history", "on", "--prefix", "b/")

        old, new = (self.json("put", "a/1", value) for value in ("old", "new"))
        self.assertEqual(self.json("history", "compact", new["token"])["floor"], new["index"])
        error = self.json("get", "a/1", "--read", f"as-of:{old['token']}", code=REFUSED)["error"]
        self.assertEqual((error["code"], error["have"]), ("COMPACTED", new["index"]))
        self.error_of(REFUSED, "history", "compact", old["index"])
        self.error_of(USAGE, "history", "compact", "0")

        self.assertEqual(self.answer_on_a_terminal(b"y\n", "history", "off"), OK)
        self.assertIn("off", self.text("history", "status"))
        self.assertEqual(self.answer_on_a_terminal(b"", "history", "on", "--yes"), OK)
        self.assertEqual(self.text("get", "a/1"), "new")


class WithHistory(CommandLineTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.enable_history("h/")

    def txn(self, text, *arguments, code=OK):
        return self.text("txn", "-", *arguments, stdin=text.encode(), code=code)

    def test_every_read_sees_the_token(self):
        first = self.json("put", "h/past/a", "1")["index"]
        self.expect(OK, "put", "h/past/b", "2")
        token = self.text("history", "token")
        self.txn("then\n put h/past/a 3\n del h/past/b\n put h/past/c 4")
        past = ("--read", f"as-of:{token}")
        for command in (("get", "h/past/a", "h/past/b"), ("scan", "h/past/", "--page", "1")):
            self.assertEqual(self.text(*command, *past), "h/past/a\t1\nh/past/b\t2", command)
        self.assertEqual(self.text("export", "h/past/", *past).splitlines()[1:-1], ["h/past/a\t1", "h/past/b\t2"])
        self.assertEqual(self.text("scan", "h/past/", "--count", "--read", f"as-of:{first}"), "1")
        got = self.json("get", "h/past/a", "--read", f"as-of:{first}")
        self.assertEqual(
            [got[name] for name in ("value", "basis", "applied_index", "age_ms", "version", "create_revision")],
            ["1", "as-of", first, None, 1, first],
        )
        self.assertIn(
            "as of that index (the node has applied", self.error_of(NOT_FOUND, "get", "h/past/c", "-v", *past)
        )

    def test_versions_and_watches_agree(self):
        first, second, third = (
            self.json(*words)["index"] for words in (("put", "h/v", "1"), ("put", "h/v", "2"), ("del", "h/v"))
        )
        self.assertEqual(self.text("history", "show", "h/v"), f"{first}\tput\t1\t1\n{second}\tput\t2\t2\n{third}\tdel")
        self.assertEqual(
            [one["index"] for one in self.lines("history", "show", "h/v", "--after", first, "--limit", 1)], [second]
        )
        self.error_of(NOT_FOUND, "history", "show", "h/never")
        self.assertIn("history on", self.error_of(USAGE, "history", "show", "outside"))
        watch = ("watch", "h/v", "--from", first, "--limit", 2, "--previous")
        self.assertEqual(self.text(*watch), f"{second}\tput\th/v\t2\t1\n{third}\tdel\th/v\t2")
        put, _ = self.lines(*watch)
        self.assertEqual(
            [put[name] for name in ("version", "create_revision", "previous", "previous_index")], [2, first, "1", first]
        )

    def test_range_transactions(self):
        made = json.loads(self.txn("then\n put h/j/b 1\n put h/j/a 2\n put h/j/c 3", "--json"))
        script = f"""
            if
              count --prefix h/j/ = 3
              version h/j/a = 1
              unchanged --prefix h/j/ since {made["token"]}
            then
              get --prefix h/j/ --sort-by value --descending --limit 2
              txn
                if
                  missing --prefix h/j/
                else
                  del --from h/j/b --to h/j/z --return-previous
              end
            else
              get --prefix h/j/ --count
              get --prefix h/j/ --keys-only --as-of {made["index"]}
            """
        done = json.loads(self.txn(script, "--json"))
        read, nested = done["results"]
        self.assertEqual(
            ([item["key"] for item in read["items"]], read["count"], read["more"]), (["h/j/c", "h/j/a"], 3, True)
        )
        self.assertFalse(nested["succeeded"])
        self.assertEqual([item["value"] for item in nested["results"][0]["previous_items"]], ["1", "3"])
        self.assertEqual(self.txn(script, code=COMPARE_FAILED), "1\nh/j/a\nh/j/b\nh/j/c")
        self.txn('then\n put h/j/none "" --keep-value', code=NOT_FOUND)

    def test_the_range_flag_changes_no_rule_and_no_limit(self):
        script = "if\n value none != x\n number sum >= 0\nthen\n incr sum 2\n touch sum 1h\n append trail x"
        self.assertEqual(self.txn(script), "sum\t2")
        self.assertEqual(self.txn(script, "--range"), "sum\t4")
        self.assertEqual(self.txn(script + "\n get --prefix trail"), "sum\t6\ntrail\txxx")
        many = "then\n" + "".join(f"put many/{n} x\n" for n in range(200))
        self.txn(many)
        self.txn(many, "--range")

    def test_a_lease_and_its_keys(self):
        lease = self.text("lease", "grant", "1h")
        self.expect(OK, "put", "leased/a", "1", "--lease", lease)
        self.expect(OK, "cas", "leased/b", "2", "--expect-absent", "--lease", hex(int(lease)))
        self.txn(f"then\n put leased/c 3 --lease {lease}\n incr count")
        self.assertEqual({item["lease"] for item in self.lines("scan", "leased/")}, {lease})
        self.assertEqual(
            self.json("lease", "show", lease, "--keys")["keys"], [{"key": f"leased/{key}"} for key in "abc"]
        )
        self.assertIn(f"{lease}\t1h\t", self.text("lease", "list"))
        self.assertIn("3 keys were attached to a lease", self.error_of(OK, "export", "leased/"))
        self.assertNotIn("leased/", self.text("export", "leased/", "--omit-attached"))
        self.error_of(COMPARE_FAILED, "lease", "grant", "1h", "--id", lease)
        self.assertEqual(self.json("lease", "revoke", lease)["deleted"], 3)
        for command in (("lease", "show"), ("lease", "keep-alive"), ("lease", "revoke"), ("put", "k", "v", "--lease")):
            self.error_of(NOT_FOUND, *command, lease)

    def test_keep_alive_ends_with_the_lease_or_a_signal(self):
        largest = (1 << 64) - 1
        self.assertEqual(self.json("lease", "grant", "1h", "--id", largest)["lease"], str(largest))
        keeper = self.start("lease", "keep-alive", largest)
        self.assertIn(b"renewed", keeper.stdout.readline())
        keeper.send_signal(signal.SIGINT)
        self.assertEqual(keeper.wait(30), INTERRUPTED)
        self.expect(OK, "lease", "keep-alive", largest, "--once")

        lease = self.text("lease", "grant", "6s")
        keeper = self.start("lease", "keep-alive", lease)
        self.assertIn(b"renewed", keeper.stdout.readline())
        self.expect(OK, "lease", "revoke", lease)
        self.assertEqual(keeper.wait(30), NOT_FOUND)

    def test_the_largest_values_survive_export_and_import(self):
        size = (1536 << 10) - 100
        for form, byte in (("jsonl", b"\x01"), ("jsonl", b"\xff"), ("lines", b"\xff"), ("csv", b'"')):
            with self.subTest(form=form, byte=byte):
                self.expect(OK, "import", "--format", "lines", "-", stdin=b"large\t" + byte * size + b"\n")
                exported = self.expect(OK, "export", "large", "--format", form)
                self.expect(OK, "import", "--prefix", f"{form}/", "-", stdin=exported)
                self.assertTrue(self.expect(OK, "get", f"{form}/large") == byte * size)

    def test_bench_reads_a_snapshot_under_a_prefix(self):
        result = self.json(
            "bench",
            "--workload",
            "ycsb-a",
            "--prefix",
            "h/bench/",
            "--snapshot",
            "--keys",
            10,
            "--clients",
            2,
            "--connections",
            1,
            "--rate",
            500,
            "--duration",
            "100ms",
            "--warmup",
            "0s",
            "--deadline",
            "20s",
        )
        self.assertEqual(
            (result["errors"], result["not_found"], list(result["freshness"]["by_basis"])), (0, 0, ["as-of"])
        )
        self.assertEqual(self.text("scan", "h/bench/user", "--count"), "10")


class Failover(CommandLineTest):
    size = 3

    def test_a_scan_of_the_past_continues_on_another_node(self):
        self.cluster.administer("history", "on")
        records = b"".join(b"k%03d\t%s\n" % (n, b"v" * 4000) for n in range(200))
        self.expect(OK, "import", "-", stdin=records)
        token = self.text("history", "token")
        self.expect(OK, "del", "--prefix", "k")
        # The scan stalls on the full pipe, long before its end.
        scan = self.start("--json", "--deadline", "20s", "scan", "--page", 5, "--read", f"as-of:{token}", bufsize=0)
        first = json.loads(scan.stdout.readline())
        serving = wait_until(self.node_with_a_scan, 15, lambda: "no node serves the scan")
        serving.kill()
        rest, err = scan.communicate(timeout=60)
        self.assertEqual(scan.returncode, OK, err)
        self.assertEqual(
            [first["key"], *(json.loads(line)["key"] for line in rest.splitlines())], [f"k{n:03}" for n in range(200)]
        )

    def node_with_a_scan(self):
        for node in self.cluster:
            for line in node.http("/metrics")[1].splitlines():
                if (
                    line.startswith("quorate_request_duration_seconds_count")
                    and '"scan' in line
                    and not line.endswith(" 0")
                ):
                    return node
        return None


if __name__ == "__main__":
    unittest.main()
