"""The command line uses the input that it accepts, keeps users' bytes as data, and checks limits first."""

import json
import os
import re
import subprocess
import unittest

from cluster import BIN
from support import NOT_FOUND, OK, OTHER, USAGE, ClusterTest

AWKWARD = [b"a b $(touch ran) `touch ran`", b'it\'s "so" \\ !x *', b"two\nlines\t\x1b", b"caf\xe9", "\u202eé".encode()]
AWKWARD += [b"-x", b"--", b"--prefix", b"[a,b]", b"{}", b"~", b"\x01shielded\x01k"]
LATIN_1 = os.fsdecode(b"donn\xe9es")


def lines_of(records):
    return b"".join(b"".join(b"\\x%02x" % byte for byte in key) + b"\t" + value + b"\n" for key, value in records)


class InputsTest(ClusterTest):
    size = 1

    def setUp(self):
        self.quorate("del", "--from", "", "--yes", "--step", 1000)

    def load(self, records):
        self.expect(OK, "import", "--format", "lines", "-", stdin=lines_of(records))

    def count(self):
        return int(self.expect(OK, "scan", "--count"))

    def shell(self, command):
        """Runs a command as if it were pasted, in the cluster's directory."""
        environment = {**os.environ, "QUORATE_ENDPOINTS": self.cluster.endpoints()}
        environment["PATH"] = f"{BIN}:{environment['PATH']}"
        done = subprocess.run(
            ["bash", "-c", command], cwd=self.cluster.directory, env=environment, capture_output=True, timeout=60
        )
        self.assertFalse((self.cluster.directory / "ran").exists(), command)
        return done


class Options(InputsTest):
    def test_a_range_delete_returns_more_values_than_one_reply_holds(self):
        records = [(b"j/%03d" % n, b"%d" % n * (300_000 if n % 100 < 3 else 1)) for n in range(300)]
        self.load([*records, (b"k", b"kept")])
        self.assertEqual(
            self.json("del", "--prefix=j/", "--return-previous", "--idempotency-key=a", code=USAGE)["deleted"], 0
        )
        printed = self.expect(OK, "del", "--prefix", "j/", "--return-previous", "--step", 70)
        self.assertEqual(printed, b"".join(b"%s\t%s\n" % record for record in records))
        self.assertEqual(self.expect(NOT_FOUND, "del", "--prefix", "j/", "--return-previous"), b"")
        self.expect(USAGE, "del", "--from", "z", "--to", "a", "--return-previous")
        self.load(records)
        self.assertIn("--step", self.error_of(USAGE, "del", "--from", "j", "--to", "k", "--return-previous"))
        reply = self.json("del", "--from", "j", "--to", "k", "--return-previous", "--step", 1000)
        self.assertEqual([(item["key"].encode(), item["value"].encode()) for item in reply["previous_items"]], records)
        self.assertEqual((reply["deleted"], reply["resume"], self.count()), (300, None, 1))

    def test_a_repeated_range_delete_returns_the_same_values(self):
        self.load([(b"j/1", b"x"), (b"j/2", b"y")])
        for _ in range(2):
            printed = self.expect(OK, "del", "--prefix=j/", "--return-previous", "--step=1", "--idempotency-key=b")
            self.assertEqual(printed, b"j/1\tx\nj/2\ty\n")

    def test_a_range_delete_stops_if_stdout_fails(self):
        self.load([(b"j/1", b"x"), (b"j/2", b"y")])
        for redirection in (">/dev/full", "--json >&-"):
            self.load([(b"j/1", b"x")])
            done = self.shell(f"quorate del --prefix j/ --return-previous --step 1 {redirection}")
            self.assertEqual((done.returncode, self.count()), (OTHER, 1))
            self.assertIn(b"\nj/1\tx\n", done.stderr)

    def test_conflicting_options_are_usage_errors(self):
        (self.cluster.directory / "password").write_text("secret\n", encoding="ascii")
        for command in (
            "cas k v --expect-absent=false",
            "get k --read as-of:1 --sla eventual",
            "get k --read strong --sla eventual",
            "get k --on-unmet refuse --sla eventual",
            "--config - get k <<< $'[get]\\nread = bounded:1s\\nsla = eventual'",
            "session revoke --all --owner shop",
            "session revoke --all 17",
            "user set u --new-secret --no-secret",
            "user set u --new-secret --new-secret-file password",
            "user set u --no-secret --new-secret-file password",
            "import --separator ';' - <<< $'a=1;x\\nb=2;y'",
            "txn - <<< $'then\\nput k v forever --keep-expiry'",
            "txn - <<< $'then\\nget --prefix k --count --limit 1'",
            "txn - <<< $'then\\nget --prefix k --count --min-index 9'",
        ):
            done = self.shell(f"quorate {command}")
            self.assertEqual(done.returncode, USAGE, command)
            self.assertRegex(done.stderr, rb"--|TTL", command)
        self.assertEqual(self.count(), 0)

    def test_harmless_options_are_ignored(self):
        for command in (
            "import --separator ';' - <<< $'a=1\\nb=2'",
            "del a --step 5 --yes",
            "txn - <<< $'then\\nget --prefix b --count --keys-only --descending\\ndel b --yes'",
        ):
            self.assertEqual(self.shell(f"quorate {command}").returncode, OK, command)


class Syntax(InputsTest):
    def test_a_delete_resumes_at_any_key(self):
        for key in AWKWARD:
            self.load([(b"\x01", b"first"), (key, b"second")])
            error = self.shell("quorate del --to $'\\xff' --return-previous --step 1 >/dev/full").stderr
            hint = re.search(rb"run: (.*)", error)[1]
            self.load([(key[:-1] or b"\x01", b"earlier")])
            self.assertRegex(self.shell(hint).stdout, rb"\A[^\n]+\tsecond\n\Z", hint)
            self.assertEqual(self.expect(OK, "del", "--from", "", "--yes"), b"1\n", hint)

    def test_hints_name_the_cluster(self):
        self.load([(b"j/1", b"x"), (b"j/2", b"y")])
        self.shell("echo k=v | gzip >packed")
        for command, pattern in (
            ("del --prefix j/ --return-previous --step 1 >/dev/full", rb"run: (.*)"),
            ("import --format env packed", rb"gzip: (.*?)(; no records were written)?\n"),
        ):
            hint = re.search(pattern, self.shell(f"quorate {command}").stderr)[1]
            self.assertIn(f" --endpoints={self.cluster.endpoints()}".encode(), hint)
            self.assertEqual(self.shell(b"unset QUORATE_ENDPOINTS; " + hint).returncode, OK, hint)
        self.assertEqual(self.expect(OK, "scan"), b"k\tv\n")

    def test_the_hint_for_a_dashed_value_keeps_its_arguments(self):
        for key in AWKWARD[:5]:
            error = self.quorate("put", os.fsdecode(key), "--it's $fast")[2]
            self.assertEqual(self.shell(error.partition(b"before it: ")[2]).returncode, OK, error)
            self.assertEqual(self.expect(OK, "get", os.fsdecode(key)), b"--it's $fast")

    def test_the_hint_for_a_compressed_file_keeps_its_name_and_options(self):
        for name in AWKWARD:
            self.shell("echo k=v | gzip >packed")
            (self.cluster.directory / "packed").rename(self.cluster.directory / os.fsdecode(name))
            word = "$'" + lines_of([(name, b"")]).decode().strip() + "'"
            error = self.shell(f"quorate import --format env --prefix={word} -- {word}").stderr
            hint = re.search(rb"gzip: (.*?)(; no records were written)?\n", error)[1]
            self.assertEqual(self.shell(hint).returncode, OK, hint)
            self.assertEqual(self.expect(OK, "get", "--", os.fsdecode(name) + "k"), b"v", hint)

    def test_an_option_name_is_data_only_in_quotes(self):
        every_option = "then\nget k --x\n", "then\nput k v --x\n", "then\ndel k --x\n"
        errors = "".join(self.error_of(USAGE, "txn", "-", stdin=text.encode()) for text in every_option)
        names = set(re.findall(r" (--[a-z-]+)", errors))
        self.assertIn("--max-create-revision", names)
        for name in names:
            self.assertIn("in quotes", self.error_of(USAGE, "txn", "-", stdin=f"then\nget {name}".encode()))
        comparisons = ["missing {}", "value {} != v", "value k != {}", "number {} = 0", "index {} = 0"]
        operations = ["put {} v", "put k {}", "put k {} 9s", "put {} v --ttl 9s", "put k {} --return-previous"]
        operations += ["del {}", "get {}", "incr {}", "append k {}", "touch {} 9s"]
        texts = [f"if\n{line}\nthen\nget k" for line in comparisons] + [f"then\n{line}" for line in operations]
        for text in [*texts, "if\nvalue --prefix k != {}\nthen\nget k"]:
            self.expect(USAGE, "txn", "-", stdin=text.format("--prefix").encode())
            for word in ('"--prefix"', "--prefixes"):
                self.quorate("del", "--from", "", "--yes", "--step", 1000)
                self.assertNotEqual(self.quorate("txn", "-", stdin=text.format(word).encode())[0], USAGE, text)


class Encodings(InputsTest):
    def test_latin_1_paths_and_keys_give_valid_json(self):
        self.expect(OK, "put", LATIN_1, LATIN_1)
        for command in (
            f"quorate --json backup {LATIN_1}",
            f"quorate-inspect --json backup {LATIN_1} --test-restore",
            f"quorate --json doctor --bundle {LATIN_1}.json >/dev/null; cat {LATIN_1}.json",
            f"quorate --json export {LATIN_1} --format jsonl 2>&1 >{LATIN_1}.jsonl",
            f"quorate --json import {LATIN_1}.jsonl --prefix {LATIN_1}",
            f"quorate --json del --prefix {LATIN_1} --return-previous",
        ):
            done = self.shell(command)
            self.assertEqual(done.returncode, OK, done.stderr)
            json.loads(done.stdout)

    def test_latin_1_names_and_addresses_are_usage_errors(self):
        for command in ("user remove {}", "role remove {}", "member move 1 {}:7101", "member add 2={}:7101"):
            done = self.shell("quorate " + command.format(LATIN_1))
            self.assertEqual(done.returncode, USAGE, done.stderr)
            self.assertIn(b"UTF-8", done.stderr)
            self.assertNotIn(b"protobuf", done.stderr)

    def test_utf16_without_a_byte_order_mark_is_rejected(self):
        for command, text, code in (
            ("--config {} get k", "timeout = 1s", USAGE),
            ("--secret-file {} get k", "password", USAGE),
            ("user set u --new-secret-file {}", "password", USAGE),
            ("txn {}", "then put k v", USAGE),
            ("logs {}", "2026-12-20T08:00:00.000Z info node=1 ready", OTHER),
        ):
            for encoding in ("UTF-16LE", "UTF-16BE"):
                done = self.shell("quorate " + command.format(f"<(echo {text} | iconv -t {encoding})"))
                self.assertEqual(done.returncode, code, command)
                self.assertRegex(done.stderr, b"zero byte on line 1.*UTF-16.*iconv", command)

    def test_a_log_with_a_hole_is_merged(self):
        done = self.shell(r"quorate logs <(printf '\0\0\n2026-12-20T08:00:00.000Z info node=1 ready\n')")
        self.assertEqual(done.returncode, OK, done.stderr)
        self.assertIn(b"node=1 ready", done.stdout)


class Limits(InputsTest):
    def test_endless_credentials_are_rejected(self):
        for command, limit in (
            ("--secret-file /dev/zero get k", b"256 bytes"),
            ("user set u --new-secret-file <(yes | tr -d '\\n')", b"256 bytes"),
            ("--secret-file <(printf %0257d 0) get k", b"256 bytes"),
            ("--tls-authority /dev/zero get k", b"8 MiB"),
            ("--tls-key <(yes) get k", b"8 MiB"),
            ("certs show /dev/zero", b"8 MiB"),
        ):
            done = self.shell(f"quorate {command}")
            self.assertNotEqual(done.returncode, OK, command)
            self.assertIn(limit, done.stderr, command)
        self.assertEqual(self.shell("quorate --secret-file <(printf '%0256d \\r\\n' 0) --print-config").returncode, OK)

    def test_a_log_file_is_read_up_to_its_limit(self):
        self.assertIn("1 GiB", self.error_of(OTHER, "logs", "/dev/zero"))
        self.assertIn("cannot be read", self.error_of(OTHER, "logs", self.cluster.directory))

    def test_a_transaction_is_counted_while_it_is_read(self):
        self.expect(OK, "txn", "--range", "-", stdin=b"then\n" + b"del k\n" * 4096)
        for parts in (b"del k\n" * 100_000, b"del k\n" * 4095 + b"txn\nif\nexists k\nend\n"):
            self.assertRegex(self.error_of(USAGE, "txn", "-", stdin=b"then\n" + parts), "TOO_LARGE.*line 4(098|099)")
        self.assertIn("64 words", self.error_of(USAGE, "txn", "-", stdin=b"then\nput" + b" a" * 100_000))


if __name__ == "__main__":
    unittest.main()
