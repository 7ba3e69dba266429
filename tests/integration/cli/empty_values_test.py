"""Every option of every program either rejects an empty value, or has a meaning in the table below."""

import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import BIN

PROGRAMS = "quorate quorated quorate-check quorate-convert quorate-inspect quorate-limits quorate-workload".split()

# By meaning and command, the options whose empty value passes the parser. Scripts produce such values from unset
# variables, so an entry must not silently grant a permission, create a cluster, or remove data or a protection.
MEANINGS = {
    "a harmless switch is on": {
        "quorate": "print-config json verbose",
        "quorate bench": "preload no-preload snapshot",
        "quorate cas": "expect-absent",
        "quorate del": "return-previous",
        "quorate doctor": "incidents",
        "quorate elect": "listen",
        "quorate export": "omit-attached",
        "quorate get": "explain",
        "quorate import": "dry-run omit-attached",
        "quorate lease keep-alive": "once",
        "quorate lease show": "keys",
        "quorate logs": "merge",
        "quorate member add": "learner",
        "quorate member replace": "learner",
        "quorate put": "return-previous",
        "quorate scan": "keys-only count",
        "quorate test": "restartable",
        "quorate txn": "range",
        "quorate watch": "previous",
        "quorated": "print-config",
        "quorate-check": "json black-box nil-is-absent",
        "quorate-convert": "json verbose",
        "quorate-inspect": "json",
        "quorate-inspect backup": "test-restore verify",
        "quorate-inspect snapshot": "verify",
        "quorate-limits": "json",
        "quorate-workload": "list check",
    },
    "the option is not set, which is an error if it is required": {
        "quorate": "config tls-authority tls-ca tls-certificate tls-key tls-name user",
        "quorate backup": "dir",
        "quorate certs create": "cluster",
        "quorate doctor": "bundle",
        "quorate scan": "separator",
        "quorate session revoke": "owner",
        "quorate test": "faults replay setup",
        "quorate user set": "limits",
        "quorate watch": "exec",
        "quorated": "config cluster data-dir join recover-alone hold-feature-version client-addr advertise-client-addr "
        "peer-addr peer-route http-allowed-hosts http-api-route etcd-addr advertise-etcd-addr etcd-version "
        "etcd-tls-certificate etcd-tls-key etcd-tls-authority zone tls-authority tls-ca tls-certificate "
        "tls-key log-file otlp-endpoint advertise-http-addr",
        "quorate-workload": "control endpoints history http-ports tls-authority tls-ca tls-certificate tls-key tls-name user",
    },
    "an error after parsing": {"quorated": "restore"},
    "the range is not restricted, and nothing is removed": {
        "quorate export": "prefix",
        "quorate history on": "prefix",
        "quorate scan": "prefix from to",
        "quorate trace": "prefix",
        "quorate watch": "prefix from-key to",
        "quorate-inspect log": "entries",
    },
    "the range is not restricted, which needs --yes": {"quorate del": "prefix from to"},
    "the empty string": {
        "quorate bench": "prefix",
        "quorate cas": "expect-value",
        "quorate import": "prefix",
        "quorate-workload": "prefix",
    },
    "the empty string, which the command validates after parsing": {
        "quorate certs create": "hosts clients",
        "quorate user set": "roles",
        "quorated": "cluster-name",
        "quorate-workload": "workload region read node-ids header",
    },
    "zero": {"quorate-inspect log": "limit"},
}


def run(command, *arguments, env=None):
    program, *words = command.split()
    return subprocess.run(
        [BIN / program, *words, *arguments],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=60,
        env=env or {},
        check=False,
    )


def options_of(command):
    """Yields the command and the long names of each option in its help, and then those of its subcommands."""
    text = run(command, "--help").stdout
    options = text.split("Examples:")[0].replace(", --", ",--")  # Newer releases of CLI11 add the space.
    for names in re.findall(r"^ {2,10}(?:-\w, *)?(--[a-z][a-z0-9,-]*)", options, re.MULTILINE):
        if names not in ("--help", "--version"):
            yield command, names.split(",")
    for subcommand in re.findall(r"^  (\S+)", text.partition("\nSubcommands:\n")[2].split("\n\n")[0], re.MULTILINE):
        yield from options_of(f"{command} {subcommand}")


class EmptyValues(unittest.TestCase):
    maxDiff = None

    def rejects(self, command, name, aliases):
        """The unknown flags keep the command from running. They are reported only if all values are valid."""
        done = run(command, f"{name}=", "--unknown-first", "--unknown-second")
        self.assertNotEqual(done.returncode, 0, f"{command} {name}=")
        rejected = any(f"{alias}: " in done.stderr for alias in aliases)
        took_next_word = (
            "--unknown-first" in done.stderr
            if rejected
            else "--unknown-second" in done.stderr and "--unknown-first" not in done.stderr
        )
        self.assertFalse(took_next_word, f"{command} {name}=: {done.stderr}")
        return rejected

    def test_every_option_rejects_an_empty_value_or_is_in_the_table(self):
        accepted = [
            f"{command} {name}"
            for program in PROGRAMS
            for command, names in options_of(program)
            for name in names
            if not self.rejects(command, name, names)
        ]
        listed = [
            f"{command} --{name}"
            for commands in MEANINGS.values()
            for command, names in commands.items()
            for name in names.split()
        ]
        self.assertCountEqual(accepted, listed)

    def test_an_empty_restore_is_a_usage_error(self):
        node = "quorated --print-config --id 1 --cluster 1=127.0.0.1:1 --client-addr 127.0.0.1:2 --data-dir d"
        config = Path(self.enterContext(tempfile.TemporaryDirectory()), "quorated.conf")
        config.write_text(run(node, "--bootstrap").stdout)
        self.assertEqual(run(node, "--config", config).returncode, 0)

        config.write_text('restore = ""\n')
        for source, done in (
            ("--restore", run(node, "--bootstrap", "--restore", "")),
            ("--restore", run(node, "--restore=")),
            ("--restore", run("quorated --print-config --dev --restore=")),
            ("QUORATE_RESTORE", run(node, "--bootstrap", env={"QUORATE_RESTORE": ""})),
            ("quorated.conf:1: restore", run(node, "--bootstrap", "--config", config)),
        ):
            self.assertEqual(done.returncode, 2, source)
            self.assertIn(f"{source}: the value is empty", done.stderr)
        # No cluster starts without --bootstrap, and a source of higher precedence replaces the value.
        self.assertEqual(run(node, "--config", config).returncode, 0)
        self.assertEqual(run(node, "--bootstrap", "--config", config, env={"QUORATE_RESTORE": "b"}).returncode, 0)


if __name__ == "__main__":
    unittest.main()
