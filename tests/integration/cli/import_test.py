"""Import and export through the command line: empty input, file names, and what an export cannot hold."""

import csv
import json
import subprocess
import unittest
from pathlib import Path
from tempfile import TemporaryDirectory

from cluster import BIN
from support import OK, OTHER, USAGE, ClusterTest

IMPORTABLE = ("lines", "jsonl", "csv", "consul")


class ImportAndExport(ClusterTest):
    size = 1

    def test_the_output_of_a_failed_command_is_reported(self):
        for form in ("auto", *IMPORTABLE, "etcd", "redis", "env"):
            for text in (b"", b"\n"):
                self.assertIn("is empty", self.error_of(USAGE, "import", "--format", form, "-", stdin=text))

    def test_an_empty_range_can_be_imported_again(self):
        for form in IMPORTABLE:
            exported = self.expect(OK, "export", "nothing/", "--format", form)
            for given in ("auto", form):
                self.assertEqual(self.json("import", "--format", given, "-", stdin=exported)["written"], 0, form)

    def test_the_file_name_selects_the_format(self):
        with TemporaryDirectory() as directory:
            for name, value in ((".env.local", b"a,b"), ("app.properties", b"'a,b'")):
                file = Path(directory) / name
                file.write_text("hosts='a,b'\r\n", encoding="utf-16")
                self.assertEqual(self.expect(OK, "import", "--dry-run", file), b"hosts\t" + value + b"\n")

    def test_utf16_needs_a_byte_order_mark(self):
        for encoding in ("utf-16-le", "utf-16-be"):
            for form in ("auto", "lines", "csv", "jsonl", "env", "properties", "debian"):
                error = self.error_of(USAGE, "import", "--format", form, "-", stdin="wide\t1\n".encode(encoding))
                self.assertRegex(error, "zero byte on line 1.*UTF-16.*iconv.*no records were written")

    def test_a_late_zero_byte_stops_the_import_between_two_records(self):
        value = "v" * 200
        for form, line in (("lines", "late/{}\t{}\n"), ("jsonl", '{{"key":"late/{}","value":"{}"}}\n')):
            with TemporaryDirectory() as directory:
                file = Path(directory) / "records"
                file.write_text("".join(line.format(n, value) for n in range(12_000)) + line.format("z", "\0"))
                summary = self.json("import", "--format", form, file, code=OTHER)
            self.assertRegex(summary["input_error"], "zero byte on line 12001.*UTF-16.*iconv")
            stored = [record.split("\t") for record in self.expect(OK, "scan", "late/").decode().splitlines()]
            self.assertEqual({record[1] for record in stored}, {value})

    def test_a_csv_export_may_hold_zero_bytes(self):
        for end in (b"\n", b"\r\n"):
            exported = b"key,value,key_base64,value_base64" + end + b"a\0,\0b,," + end
            self.assertEqual(self.expect(OK, "import", "--dry-run", "-", stdin=exported), b"a\\x00\t\\x00b\n")

    def test_a_binary_file_is_named_despite_its_zero_bytes(self):
        self.assertIn("SQLite database", self.error_of(USAGE, "import", "-", stdin=b"SQLite format 3\0\0\0"))

    def test_a_partial_etcd_dump_writes_nothing(self):
        dump = b'{"header":{"cluster_id":1},"kvs":[{"key":"cGFydA==","mod_revision":2,"value":"MQ=="}],"more":true,"count":4}'
        self.assertIn("1 of 4 keys", self.json("import", "-", stdin=dump, code=USAGE)["input_error"])
        self.assertEqual(self.expect(OK, "scan", "part"), b"")

    def test_a_decoded_etcd_dump_writes_nothing(self):
        dump = b'{"kvs":[{"key":"/app/env","mod_revision":2,"value":"prod"},{"key":"/app/name","mod_revision":3,"value":"shop"}]}'
        summary = self.json("import", "--prefix", "decoded/", "-", stdin=dump, code=USAGE)
        self.assertIn("already be decoded", summary["input_error"])
        self.assertEqual(self.expect(OK, "scan", "decoded/"), b"")

    def test_an_etcd_dump_gets_a_warning_about_revisions(self):
        dump = b'{"header":{"revision":204},"kvs":[{"key":"YQ==","mod_revision":204,"value":"MQ=="}],"count":1}'
        words = ("import", "--prefix", "renumbered/", "-")
        self.assertRegex(self.error_of(OK, *words, stdin=dump), "warning: .*lower than etcd's.*quorate-convert")
        self.assertIn("quorate-convert", self.json(*words, stdin=dump)["warning"])
        self.assertIsNone(self.json(*words, stdin=b"a\t1\n")["warning"])

    def test_keys_with_an_etcd_lease_are_omitted(self):
        dump = (
            b'{"header":{},"kvs":[{"key":"YQ==","mod_revision":2,"value":"MQ=="},'
            b'{"key":"Yg==","mod_revision":3,"value":"Mg==","lease":7587869753115428870}],"count":2}'
        )
        summary = self.json("import", "--prefix", "leased/", "-", stdin=dump)
        self.assertEqual(summary["not_carried_over"], ["1 record had a lease, and will not be imported"])
        self.assertEqual(self.expect(OK, "scan", "leased/"), b"leased/a\t1\n")
        for flag, written in (("--omit-attached", 1), ("--omit-attached=false", 2)):
            self.assertEqual(self.json("import", "--prefix", "leased/", flag, "-", stdin=dump)["written"], written)

    def test_batches_keep_the_last_duplicate_and_each_ttl(self):
        records = [{"key": f"batch/{n % 301}", "value": str(n), "ttl_ms": n % 2 * 3_600_000} for n in range(1000)]
        records += [{"key": "batch/0", "value": value, "ttl_ms": 0} for value in ("small", "large" * 2000, "last")]
        summary = self.json("import", "-", stdin="\n".join(map(json.dumps, records)).encode())
        self.assertEqual(summary["written"], len(records))
        stored = map(json.loads, self.expect(OK, "export", "batch/", "--format", "jsonl").splitlines())
        self.assertEqual(
            {one["key"]: (one["value"], "ttl_ms" in one) for one in stored},
            {one["key"]: (one["value"], one["ttl_ms"] > 0) for one in records},
        )

    def test_a_ttl_is_carried_or_its_key_is_skipped(self):
        self.expect(OK, "put", "ttl/a", "1", "--ttl", "1h")
        for options in ((), ("--format", "jsonl")):
            self.expect(OK, "import", "--prefix", "copy/", "-", stdin=self.expect(OK, "export", "ttl/", *options))
            self.assertGreater(self.json("get", "copy/ttl/a")["ttl_ms"], 3_000_000)
            self.expect(OK, "del", "copy/ttl/a")
        for form in ("csv", "consul", "etcd"):
            code, out, err = self.quorate("export", "ttl/", "--format", form)
            self.assertEqual((code, b"ttl/a" in out, b"--drop-ttls" in err), (OTHER, False, True), form)

    def test_dropped_ttls_are_counted(self):
        self.expect(OK, "put", "dropped/a", "1", "--ttl", "1h")
        for form in (*IMPORTABLE, "etcd"):
            code, out, err = self.quorate("--json", "export", "dropped/", "--format", form, "--drop-ttls")
            self.assertEqual((code, b"dropped/a" in out, b"ttl_ms" in out), (OK, True, False), form)
            self.assertEqual(json.loads(err)["ttls_dropped"], 1, form)

    def put_leased(self, key, ttl):
        lease = self.expect(OK, "lease", "grant", ttl).decode().strip()
        self.expect(OK, "put", key, "v", "--lease", lease)
        self.addCleanup(self.expect, OK, "lease", "revoke", lease)
        return lease

    def test_a_leased_key_is_copied_with_its_remaining_time(self):
        hour = 3_600_000
        self.put_leased("timed/day", "24h")
        self.put_leased("timed/century", "876000h")
        self.put_leased("timed/touched", "24h")
        self.expect(OK, "touch", "timed/touched", "2h")
        for form in ("lines", "jsonl"):
            code, out, err = self.quorate("--json", "export", "timed/", "--format", form)
            self.assertEqual((code, json.loads(err)["leases_as_ttls"]), (OK, 3), err)
            self.assertEqual(self.expect(OK, "import", "--dry-run", "-", stdin=out).count(b"\tttl_ms="), 3)
            self.expect(OK, "import", "--prefix", f"{form}/", "-", stdin=out)
            for key, hours in (("day", 24), ("century", 87_600), ("touched", 2)):
                copy = self.json("get", f"{form}/timed/{key}")
                self.assertEqual((round(copy["ttl_ms"] / hour), copy.get("lease")), (hours, None))
                self.expect(OK, "del", f"{form}/timed/{key}")

    def test_a_copy_does_not_detach_a_key_from_its_lease(self):
        lease = self.put_leased("live/b", "1h")
        self.put_leased("live/c", "1h")
        self.expect(OK, "import", "-", stdin=b"live/a\tv\nlive/d\tv\n")
        for form in ("lines", "jsonl"):
            exported = self.expect(OK, "export", "live/", "--format", form)
            self.expect(OK, "put", "live/b", form, "--lease", lease)
            summary = self.json("import", "-", stdin=exported)
            self.assertEqual((summary["written"], summary["spared"]), (2, 2))
            live = self.json("get", "live/b")
            self.assertEqual((live["value"], live["lease"]), (form, lease))

    def test_a_leased_key_is_omitted_without_a_ttl(self):
        self.put_leased("omitted/a", "1h")
        formats = [f"--format={form}" for form in ("csv", "consul", "etcd")]
        for option in ("--drop-ttls", "--omit-attached", *formats):
            code, out, err = self.quorate("export", "omitted/", option)
            self.assertEqual((code, b"omitted/a" in out, b"lease, and omitted" in err), (OK, False, True), option)
        self.assertIn(b"\nomitted/a\tv\n", self.expect(OK, "export", "omitted/", "--omit-attached=false"))
        self.assertIn(b"\tlease=", self.expect(OK, "export", "omitted/", "--skip-damaged"))

    def test_a_past_key_whose_lease_has_ended_is_omitted(self):
        self.cluster.enable_history("ended/")
        lease = self.expect(OK, "lease", "grant", "1h").decode().strip()
        index = self.json("put", "ended/a", "v", "--lease", lease)["index"]
        self.expect(OK, "lease", "revoke", lease)
        code, out, err = self.quorate("export", "ended/", "--read", f"as-of:{index}")
        self.assertEqual((code, b"ended/a" in out, b"lease that has ended" in err), (OK, False, True), err)

    def test_the_summary_names_ignored_columns(self):
        table = b"key,value,Owner\nignored/a,1,ann\n"
        self.assertIn("ignored fields or columns: Owner", self.error_of(OK, "import", "--dry-run", "-", stdin=table))
        self.assertEqual(self.json("import", "-", stdin=table)["ignored_fields"], ["Owner"])

    def test_other_parsers_see_only_the_records(self):
        self.expect(OK, "import", "-", stdin=b"parsed/a\t1\nparsed/b\t2\n")
        lines = self.expect(OK, "export", "parsed/", "--format", "jsonl").splitlines()
        self.assertEqual(
            [json.loads(line) for line in lines], [{"key": f"parsed/{k}", "value": v} for k, v in ("a1", "b2")]
        )
        rows = csv.reader(self.expect(OK, "export", "parsed/", "--format", "csv").decode().splitlines())
        self.assertEqual(
            list(rows),
            [["key", "value", "key_base64", "value_base64"], ["parsed/a", "1", "", ""], ["parsed/b", "2", "", ""]],
        )

    def test_a_truncated_etcd_script_fails_and_sends_no_part_of_a_transaction(self):
        self.expect(OK, "put", "script/a", "1250000")
        script = self.expect(OK, "export", "script/", "--format", "etcd").rstrip()
        for shell in ("sh", "bash"):
            for size in range(1, len(script) + 1):
                text = b"etcdctl() { sed 's/^/sent /' >&2; }\n" + script[:size]
                done = subprocess.run([shell], input=text, capture_output=True, check=False)
                self.assertEqual(done.returncode == 0, size == len(script), text)
                self.assertEqual(b"sent " in done.stderr, b'sent put -- "script/a" "1250000"\n' in done.stderr, text)

    def export_under_lock(self, *arguments):
        export = [str(BIN / "quorate"), "--endpoints", self.cluster.endpoints(), "export", *arguments]
        done = subprocess.run(
            [*export[:3], "lock", "held/job", "--", *export], capture_output=True, timeout=60, check=True
        )
        return done.stdout, done.stderr

    def test_a_held_lock_is_counted_and_omitted(self):
        for form in (*IMPORTABLE, "etcd"):
            out, err = self.export_under_lock("--format", form)
            self.assertNotIn(b"held/job", out, form)
            self.assertIn(b"attached to a session", err, form)
        out, err = self.export_under_lock("--omit-attached=false")
        self.assertIn(b"held/job", out)
        self.assertIn(b"will be permanent", err)

    def test_a_lock_in_the_json_of_a_scan_is_not_imported(self):
        quorate = [str(BIN / "quorate"), "--endpoints", self.cluster.endpoints()]
        self.expect(OK, "put", "scanned/plain", "1")
        scan = [*quorate, "lock", "scanned/job", "--", *quorate, "scan", "scanned/", "--json"]
        listing = subprocess.run(scan, capture_output=True, timeout=60, check=True).stdout
        self.assertIn(b"scanned/job", listing)
        self.expect(OK, "import", "-", "--prefix", "again/", stdin=listing)
        self.assertEqual(self.expect(OK, "scan", "again/", "--keys-only"), b"again/scanned/plain\n")

    def test_keys_that_consul_rejects_are_omitted_and_counted(self):
        self.expect(OK, "import", "-", stdin=b"consul//a\t1\nconsul//b\t2\nconsul/c\t3\n")
        code, out, err = self.quorate("export", "consul/", "--format", "consul")
        self.assertEqual((code, [entry["key"] for entry in json.loads(out)]), (OTHER, ["consul/c"]))
        self.assertIn(b"2 keys were skipped: Consul rejects", err)
        self.expect(OK, "del", "--prefix", "consul/", "--yes")


if __name__ == "__main__":
    unittest.main()
