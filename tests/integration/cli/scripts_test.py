"""Unset variables, typing errors and configuration files must not make a command do something else."""

import contextlib
import json
import os
import shlex
import subprocess
import unittest

from cluster import BIN, tls_environment, wait_until
from support import NOT_FOUND, OK, USAGE, Cluster, ClusterTest


class Keys(ClusterTest):
    size = 1

    def test_a_delete_with_an_empty_bound_needs_confirmation(self):
        for bounds in ("--prefix logs/ --to ''", "--from '' --to m", "--prefix '' --from l --to m"):
            file = self.cluster.directory / "delete.txn"
            for command in (
                lambda line: shlex.split(line.replace(" ''", "=")),
                shlex.split,
                lambda _, file=file: ["txn", file],
            ):
                self.expect(OK, "put", "logs/1", "x")
                for line, code, left in ((f"del {bounds}", USAGE, 1), (f"del {bounds} --yes", OK, 0)):
                    file.write_text(f"then\n{line}\n", encoding="utf-8")
                    self.expect(code, *command(line))
                    self.assertEqual(int(self.expect(OK, "scan", "logs/", "--to=", "--count")), left)

    def test_empty_values_after_a_trailing_prefix_flag(self):
        self.expect(OK, "put", "kept/1", "x")
        for line in ("del '' --prefix --yes=", "del --prefix --yes= ''", "del kept/ --prefix --from= -v"):
            self.assertIn("is empty", self.error_of(USAGE, *shlex.split(line)))
        self.assertEqual(int(self.expect(OK, "scan", "kept/", "--prefix", "--to=", "--count")), 1)

    def test_a_list_of_empty_items_does_not_take_the_next_word(self):
        for roles in (["--roles=,"], ["--roles", ",,"]):
            self.assertIn("are empty", self.error_of(USAGE, "user", "set", "bob", *roles, "--no-secret"))

    def test_the_value_of_a_global_option_may_name_a_command(self):
        self.enterContext(contextlib.chdir(self.cluster.directory))
        (self.cluster.directory / "test").touch()
        self.assertEqual(self.expect(OK, "--config", "test", "elect", "e", "--", "echo", "ran"), b"ran\n")

    def test_a_dash_leaves_a_piped_loop_its_input(self):
        loop = 'while read -r key value; do "$@" "$key" "$value" || echo "$key $?"; done'
        for words in (["put"], ["append"], ["cas", "--expect-absent"]):
            prefix = f"loop/{words[0]}/"
            command = ["sh", "-c", loop, "sh", BIN / "quorate", "--endpoints", self.cluster.endpoints(), *words]
            pairs = f"{prefix}a 1\n{prefix}b -\n{prefix}c 3\n"
            done = subprocess.run(command, input=pairs, capture_output=True, text=True, timeout=60, check=True)
            self.assertEqual(done.stdout, f"{prefix}b {USAGE}\n")
            self.expect(OK, *words, f"{prefix}d", "--stdin", stdin=b"-")
            self.assertEqual(self.expect(OK, "scan", prefix).decode(), f"{prefix}a\t1\n{prefix}c\t3\n{prefix}d\t-\n")

    def test_a_value_may_look_like_an_empty_flag(self):
        self.expect(OK, "put", "--", "word", "--ttl=")
        self.expect(OK, "cas", "word", "", "--expect-value", "--ttl=")
        self.expect(OK, "cas", "--expect-value=", "word", "last")
        self.assertEqual(self.expect(OK, "get", "word"), b"last")

    def test_flags_and_variables_override_an_sla_in_the_file(self):
        file = self.cluster.directory / "sla.conf"
        file.write_text("[get]\nread = strong\nsla = eventual\n", encoding="utf-8")
        self.expect(OK, "put", "price", "1")
        for flags, variables, strong in (
            ("", {}, False),
            ("--read strong", {}, True),
            ("--on-unmet wait", {}, True),
            ("", {"QUORATE_READ": "strong"}, True),
            ("--sla eventual", {"QUORATE_READ": "bounded:1ms", "QUORATE_ON_UNMET": "refuse"}, False),
        ):
            reply = self.json("--config", file, "get", "price", *flags.split(), env={**os.environ, **variables})
            self.assertEqual(reply["basis"] == "read_index", strong, (flags, variables, reply))

    def test_other_settings_in_the_file_yield_too(self):
        file = self.cluster.directory / "rivals.conf"
        file.write_text(f"secret-file = {json.dumps(str(file))}\nbench.rate = 7\n", encoding="utf-8")
        command = ("--config", file, "--print-config", "bench")
        overridden = self.expect(OK, *command, "--clients", 2, env={**os.environ, "QUORATE_SECRET": "s"})
        for line in (b"\nsecret-file=", b"\nbench.rate=7"):
            self.assertIn(line, self.expect(OK, *command))
            self.assertNotIn(line, overridden)

    def test_the_printed_configuration_loads(self):
        file = self.cluster.directory / "printed.conf"
        file.write_bytes(self.expect(OK, "--print-config"))
        self.assertEqual(self.expect(OK, "--config", file, "--print-config"), file.read_bytes())


class UsersAndRoles(unittest.TestCase):
    def start(self, *flags):
        self.cluster = Cluster(1, flags=flags)
        self.addCleanup(self.cluster.stop)
        self.environment = {**os.environ, **tls_environment(self.cluster.secure("--clients", "client"), "client")}
        self.cluster.__enter__()
        self.cluster.wait_ready()

    def warnings(self, line, *arguments):
        code, _, error = self.cluster.quorate(*line.split(), *arguments, env=self.environment)
        self.assertEqual(code, OK, error)
        return error.decode()

    def failure(self, expected, line):
        code, _, error = self.cluster.quorate(*line.split(), env=self.environment)
        self.assertEqual(code, expected, error)
        return error.decode()

    def roles(self):
        return json.loads(self.cluster.quorate("--json", "role", "list", env=self.environment)[1])["roles"]

    def test_a_grant_on_all_keys_is_confirmed_or_named(self):
        self.start()
        self.assertIn("--yes", self.failure(USAGE, "role set shop --grant read:shop/ --grant read,write:"))
        self.failure(USAGE, "role set shop --grant-all-keys read:shop/")
        self.assertEqual(self.roles(), [])
        self.assertEqual(self.warnings("role set confirmed --grant read,write: --yes"), "")
        self.assertEqual(self.warnings("role set named --grant-all-keys read,write"), "")
        confirmed, named = self.roles()
        self.assertEqual([grant["prefix"] for grant in named["grants"]], [""])
        self.assertEqual(named["grants"], confirmed["grants"])

    def test_the_removal_of_an_unknown_name_fails(self):
        self.start()
        self.assertEqual(self.warnings("role set shop --grant read:shop/"), "")
        self.warnings("user set bob --roles shop")
        self.assertIn("role Shop does not exist", self.failure(NOT_FOUND, "role remove Shop"))
        self.assertEqual(self.warnings("role remove shop"), "")
        self.assertIn("user Bob does not exist", self.failure(NOT_FOUND, "--json user remove Bob"))
        self.assertEqual(self.warnings("user remove bob"), "")
        self.failure(NOT_FOUND, "user remove bob")

    def test_a_restore_logs_whether_access_control_is_on(self):
        self.start()
        self.warnings("role set admins --admin")
        self.warnings("user set client --roles admins")
        for state in ("off", "on"):
            backup = self.cluster.directory / "backup"
            self.warnings("access", state)
            self.warnings("backup", backup)
            self.start("--restore", str(backup))
            line = f"access control is {state} in the restored data"
            wait_until(lambda line=line: line in self.cluster.logs(), 30, self.cluster.logs)


if __name__ == "__main__":
    unittest.main()
