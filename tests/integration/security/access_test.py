"""Users and roles between real processes: who may do what, from one index on, on all nodes and ports."""

import base64
import json
import os
import pathlib
import stat
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request

from cluster import BIN, ROOT, tls_environment, tls_flags, wait_until
from support import OK, REFUSED, Cluster, ClusterTest

MANAGER, SHOP, BUSY, STRANGER = "manager", "shop", "busy", "client"
GRANTS = ("--grant", "read,write,watch:shop/", "--grant", "read:prices/")


class Access(ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.addClassCleanup(cls.cluster.stop)
        cls.certs = cls.cluster.secure("--clients", f"{STRANGER},{MANAGER},{SHOP},{BUSY}")
        cls.cluster.__enter__()
        cls.cluster.wait_ready()
        wait_until(lambda: cls.of(MANAGER, "role", "set", "operators", "--administers")[0] == OK, 10, cls.cluster.logs)
        for command in (
            ("role", "set", "shop", *GRANTS),
            ("user", "set", MANAGER, "--roles", "operators"),
            ("user", "set", SHOP, "--roles", "shop"),
            ("access", "on"),
        ):
            code, _, error = cls.of(MANAGER, *command)
            assert code == OK, error

    @classmethod
    def of(cls, who, *arguments, **environment):
        """What the command line comes to with that client's certificate."""
        known = tls_environment(cls.certs, who)
        return cls.cluster.quorate(*arguments, env={**os.environ, **known, **environment})

    def done(self, who, *arguments, **environment):
        code, out, error = self.of(who, *arguments, **environment)
        self.assertEqual(code, OK, f"{who}: quorate {arguments}: {error.decode()}")
        return out.decode()

    def denied(self, who, *arguments, **environment):
        code, _, error = self.of(who, *arguments, **environment)
        self.assertEqual(code, REFUSED, f"{who}: quorate {arguments}")
        self.assertIn("DENIED", error.decode())
        return error.decode()

    def new_secret(self, user, roles):
        """Once all nodes know of it."""
        secret = self.done(MANAGER, "user", "set", user, "--roles", roles, "--new-secret").splitlines()[-1]
        for node in self.cluster:
            self.done(MANAGER, "--node", node.id, "scan", "--count", "--read", "strong")
        return secret

    def test_a_listing_needs_the_permission_for_its_whole_range(self):
        for key in ("shop/tree/a/1", "shop/tree/b/1"):
            self.done(SHOP, "put", key, "1")
        self.assertEqual(
            self.done(SHOP, "scan", "shop/tree/", "--separator", "/", "--page", 1), "shop/tree/a/\nshop/tree/b/\n"
        )
        self.denied(STRANGER, "scan", "shop/tree/", "--separator", "/")
        for arguments in ((), ("shop",), ("--count",)):
            self.denied(SHOP, "scan", "--separator", "/", *arguments)

    def test_a_descending_scan_needs_the_permission_for_its_whole_range(self):
        for key in "shop/down/a", "shop/down/b":
            self.done(SHOP, "put", key, "1")
        scan = "scan", "--descending", "--keys-only", "--page", 1
        self.assertEqual(self.done(SHOP, *scan, "shop/down/"), "shop/down/b\nshop/down/a\n")
        self.denied(STRANGER, *scan, "shop/down/")
        for bounds in ((), ("--from", "shop/"), ("--to", "shop/down0"), ("--from", "shop/", "--to", "t")):
            self.denied(SHOP, *scan, "--limit", 1, *bounds)

    def test_each_kind_of_request(self):
        self.done(MANAGER, "put", "other", "1")
        self.done(SHOP, "put", "shop/a", "1")
        self.assertEqual(self.done(SHOP, "get", "shop/a"), "1")
        self.assertEqual(self.done(SHOP, "scan", "--prefix", "shop/a"), "shop/a\t1\n")
        for command in (
            ("get", "other"),
            ("get", "shop/a", "other"),
            ("scan",),
            ("scan", "--prefix", "sho"),
            ("put", "prices/a", "1"),
            ("del", "other"),
            ("incr", "other"),
            ("watch", "prices/"),
            ("backup", self.cluster.directory / "none"),
            ("leader", "move"),
            ("freeze", "on"),
            ("access", "off"),
            ("user", "set", SHOP, "--roles", "operators"),
        ):
            with self.subTest(command):
                self.denied(SHOP, *command)
        self.denied(STRANGER, "get", "shop/a")
        self.done(STRANGER, "status")
        self.assertEqual(json.loads(self.done(SHOP, "--json", "whoami"))["users"][0]["roles"], ["shop"])

    def test_an_import_resumes_at_the_first_denied_record(self):
        keys = [f"shop/import/{n:03}" for n in range(300)]
        keys[200] = "prices/import"
        file = self.cluster.directory / "import.txt"
        file.write_text("".join(f"{key}\t1\n" for key in keys), encoding="utf-8")
        self.assertIn("resume at line 201 ", self.denied(SHOP, "import", file))
        self.assertEqual(self.done(SHOP, "scan", "shop/import/").split()[:400:2], keys[:200])

    def test_rights_count_on_all_nodes_at_once(self):
        self.done(SHOP, "put", "shop/b", "1")
        self.done(MANAGER, "role", "set", "shop", "--grant", "read:prices/")
        try:
            seen = json.loads(self.done(MANAGER, "--json", "get", "shop/b"))["token"]
            for node in self.cluster:  # whatever has been applied there judges it
                self.denied(SHOP, "get", "shop/b", "--read", f"session:{seen}", "--node", node.id)
            self.denied(SHOP, "put", "shop/b", "2")
        finally:
            self.done(MANAGER, "role", "set", "shop", *GRANTS)
        self.assertEqual(self.done(SHOP, "get", "shop/b"), "1")
        for node in self.cluster:
            wait_until(lambda node=node: f'by={MANAGER} change="sets role shop"' in node.log_text(), 5, node.log_tail)

    def test_secrets(self):
        secret = self.new_secret("sensor", "shop")
        for _ in range(2):  # the second time it is known
            self.done(STRANGER, "--user", "sensor", "put", "shop/c", "1", QUORATE_SECRET=secret)
        said = self.denied(STRANGER, "--user", "sensor", "get", "shop/c", QUORATE_SECRET="guess")
        self.assertIn("authentication failed for user sensor: unknown user or wrong password", said)
        self.assertIn("requires a password", self.denied(STRANGER, "--user", MANAGER, "get", "shop/c"))
        self.done(MANAGER, "user", "remove", "sensor")
        self.denied(STRANGER, "--user", "sensor", "get", "shop/c", QUORATE_SECRET=secret)
        for node in self.cluster:
            self.assertNotIn(secret, node.log_text())
        found = subprocess.run(
            ["grep", "-rl", secret, self.cluster.directory], capture_output=True, text=True, check=False
        )
        self.assertEqual(found.stdout, "", "on some disk")

    def test_a_secret_is_shown_nowhere(self):
        secret = self.new_secret("admin", "operators")
        with tempfile.TemporaryDirectory() as directory:
            file, bundle = pathlib.Path(directory, "secret"), pathlib.Path(directory, "bundle")
            file.write_text(secret + "\r\n", encoding="ascii")
            self.assertIn("admin", self.done(STRANGER, "--user", "admin", "--secret-file", file, "whoami"))
            self.of(STRANGER, "--user", "admin", "doctor", "--bundle", bundle, QUORATE_SECRET=secret)
            self.assertEqual(bundle.stat().st_mode & stat.S_IRWXO, 0)
            shown = [
                bundle.read_text("utf-8"),
                self.done(STRANGER, "--user", "admin", "--print-config", QUORATE_SECRET=secret),
                self.http(MANAGER, "/metrics")[1],
            ]
        for text in shown:
            self.assertNotIn(secret, text)

    def test_a_partition_test_signs_in(self):
        secret = self.new_secret("tester", "operators")
        self.done(MANAGER, "del", "--from", "", "--yes")
        with tempfile.TemporaryDirectory() as out:
            command = [
                ROOT / "jepsen" / "run",
                "test",
                "-w",
                "register",
                "--time",
                "1s",
                "--clients",
                "2",
                "--out",
                out,
                "--timeout",
                "5s",
                "--endpoints",
                self.cluster.endpoints(1),
                "--user",
                "tester",
                *tls_flags(self.certs, STRANGER),
            ]
            done = subprocess.run(
                command,
                env={**os.environ, "QUORATE_SECRET": secret},
                capture_output=True,
                text=True,
                timeout=60,
                check=False,
            )
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_guessing_ends(self):
        secret = self.new_secret("guessed", "shop")
        guess = ("--user", "guessed", "--node", "1", "whoami")
        self.done(STRANGER, *guess, QUORATE_SECRET=secret)  # from now on it is known without hashing it

        def even_the_right_one_is_refused():
            self.denied(STRANGER, *guess, QUORATE_SECRET=os.urandom(8).hex())
            return (
                b"failed authentication attempts for user guessed"
                in self.of(STRANGER, *guess, QUORATE_SECRET=secret)[2]
            )

        wait_until(even_the_right_one_is_refused, 60, "one may guess for ever")

    def test_a_new_secret_ends_what_the_old_one_began(self):
        secret = self.new_secret("watcher", "shop")
        command = [
            BIN / "quorate",
            "--endpoints",
            self.cluster.endpoints(),
            "--user",
            "watcher",
            "-v",
            "watch",
            "shop/w",
        ]
        environment = {**os.environ, **tls_environment(self.certs, STRANGER), "QUORATE_SECRET": secret}
        with subprocess.Popen(
            command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        ) as watch:
            try:
                self.assertIn("watching from", watch.stderr.readline())
                self.new_secret("watcher", "shop")
                self.done(MANAGER, "put", "shop/w", "not for the old one")
                out, error = watch.communicate(timeout=30)
            finally:
                watch.kill()
        self.assertEqual(out, "")
        self.assertIn("DENIED", error)

    def test_refusals_are_logged(self):
        def is_logged():  # a node writes only so many such lines a second
            self.denied(SHOP, "--node", "2", "get", "audited", "--read", "eventual")
            lines = self.cluster[2].log_text().splitlines()
            return any(all(word in line for word in ("DENIED", f"user={SHOP}", "audited")) for line in lines)

        wait_until(is_logged, 10, self.cluster[2].log_tail, interval=0.3)

    def test_other_users_of_the_machine_read_nothing(self):
        backup = self.cluster.directory / "private.backup"
        self.done(MANAGER, "backup", backup)
        found = subprocess.run(
            ["find", backup, self.cluster[1].data_dir, "-perm", "/o=rwx"], capture_output=True, check=False
        )
        self.assertEqual(found.stdout, b"")
        self.assertTrue(backup.is_file() and self.cluster[1].data_dir.is_dir())

    def http(self, who, path, method="GET", body=None, **fields):
        """Status and text."""
        node = self.cluster[1]
        context = node.tls.__class__(node.tls.protocol)
        context.load_verify_locations(self.certs / "authority.crt")
        context.load_cert_chain(self.certs / f"{who}.crt", self.certs / f"{who}.key")
        request = urllib.request.Request(f"https://{node.host}:{node.http_port}{path}", body, fields, method=method)
        try:
            with urllib.request.urlopen(request, timeout=10, context=context) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as refused:
            with refused:
                return refused.code, refused.read().decode()

    def test_http(self):
        self.assertEqual(self.http(SHOP, "/v1/keys/shop%2Fd", "PUT", b"1")[0], 200)
        self.assertEqual(self.http(SHOP, "/v1/keys/shop%2Fd"), (200, "1"))
        self.assertEqual(self.http(SHOP, "/v1/keys/other")[0], 403)
        self.assertEqual(self.http(STRANGER, "/v1/keys/shop%2Fd")[0], 401)
        self.assertEqual(self.http(SHOP, "/requests")[0], 403)
        self.assertEqual(self.http(MANAGER, "/requests")[0], 200)
        secret = self.new_secret("page", "shop")
        for given, status in ((secret, 200), ("guess", 401)):
            told = base64.b64encode(f"page:{given}".encode()).decode()
            self.assertEqual(self.http(STRANGER, "/v1/keys/shop%2Fd", Authorization=f"Basic {told}")[0], status)
        self.assertEqual(self.http(STRANGER, "/v1/keys/shop%2Fd", Authorization="Bearer x")[0], 401)

    def test_limits(self):
        self.done(MANAGER, "user", "set", BUSY, "--roles", "operators", "--limits", "requests=20")
        out = self.done(
            BUSY,
            "--json",
            "bench",
            "--workload",
            "get",
            "--keys",
            "1",
            "--no-preload",
            "--clients",
            "4",
            "--duration",
            "2s",
            "--warmup",
            "0s",
        )
        done = json.loads(out.splitlines()[-1])
        self.assertLess(done["ops"], 20 * 3 * 4, "three nodes, 20 a second each")

    def test_long_names_and_limits_keep_the_lists_aligned(self):
        name = "a-name-of-more-than-twenty-characters"
        self.done(MANAGER, "role", "set", name)
        self.done(MANAGER, "user", "set", name, "--roles", "shop", "--limits", "requests=1000,bytes=1MiB,watches=10")
        for kind in ("user", "role"):
            table = self.done(MANAGER, kind, "list")
            (row,) = (line for line in table.splitlines() if line.startswith(name))
            self.assertEqual(row.rindex(" "), table.splitlines()[0].rindex(" "), table)

    def test_the_lists_never_come_from_a_node_that_may_lag(self):
        survivor, *others = self.cluster
        for node in others:
            node.kill()
        try:
            for kind in ("user", "role"):
                code, out, _ = self.of(MANAGER, "--deadline", "2s", kind, "list")
                self.assertNotEqual(code, OK, out)
                self.assertIn("shop", self.done(MANAGER, "--node", survivor.id, kind, "list"))
        finally:
            for node in others:
                node.start()
            self.cluster.wait_ready()

    def test_a_restart_changes_nothing(self):
        for node in self.cluster:
            node.kill()
            node.start()
        self.cluster.wait_ready()
        self.denied(SHOP, "get", "other")
        self.assertIn("everything", self.done(MANAGER, "whoami"))


if __name__ == "__main__":
    unittest.main()
