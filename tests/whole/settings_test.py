#!/usr/bin/env python3
"""The search varies every flag of quorated, unless this file gives a reason."""

import re
import subprocess
import unittest

from harness.plan import Plan
from harness.shape import Shape
from harness.simulation import server_settings, tuning
from processes import BIN, ROOT

# By the file of jepsen/ that sets them, as flags or as variables.
VARIED_ELSEWHERE = {
    "harness/shape.py": "lease-reads election-timeout",
    "net/profile.py": "zone leader-priority",
    "harness/everyday/run.py": "max-database-bytes",
    "cluster.py": "join peer-addr peer-route advertise-client-addr etcd-addr tls-authority tls-certificate tls-key",
    "net/proxy.py": "http-api-route",
    "harness/all_features/run.py": "http-api",
}
EXCUSED = {
    "they do not change a running node": "help version config print-config",
    "they only identify or locate a node": (
        "id cluster cluster-name data-dir client-addr http-addr advertise-etcd-addr advertise-http-addr"
    ),
    "they start a new history, and a test has one": "bootstrap dev restore recover-alone short-revisions",
    "it disables features that the workloads use": "hold-feature-version",
    "they decide who may connect": (
        "insecure tls tls-clients http-allowed-hosts etcd-tls-authority etcd-tls-certificate etcd-tls-key "
        "etcd-token-ttl"
    ),
    "their only effect is to reject requests": (
        "max-connections max-etcd-connections max-http-streams etcd-max-txn-ops max-idempotency-bytes min-free-bytes"
    ),
    "they change replies by design": "etcd-serializable etcd-version",
    "the availability check expects a slow leader to give way": "hand-over-when-slow",
    "the harness starts verifications itself, to judge their results": "verify-interval",
    "the harness reads the log": "log-level log-format log-file",
    "they need a collector": "otlp-endpoint trace-sample",
}
SEEDED = [tuning.flags_of(Plan("etcd-register", seed=seed), 1) for seed in range(40)]


def quorated(*words):
    return subprocess.run([BIN / "quorated", *words], capture_output=True, text=True)


class Settings(unittest.TestCase):
    def test_each_flag_is_varied_or_excused(self):
        flags = re.findall(r"^ {1,10}(?:-\w, *)?--([a-z-]+)", quorated("--help").stdout, re.MULTILINE)
        tests = [dict(zip(words[::2], words[1::2])) for words in SEEDED]
        seeded = [flag for flag in flags if len({test.get(f"--{flag}") for test in tests}) > 1]
        self.assertCountEqual(
            flags,
            seeded + " ".join([*VARIED_ELSEWHERE.values(), *EXCUSED.values()]).split(),
            "vary a new flag in jepsen/harness/simulation/server_settings.py, or excuse it here",
        )

    def test_the_other_files_set_their_flags(self):
        for path, flags in VARIED_ELSEWHERE.items():
            source = (ROOT / "jepsen" / path).read_text()
            for flag in flags.split():
                self.assertTrue(
                    f'"--{flag}"' in source or f'"QUORATE_{flag.upper().replace("-", "_")}"' in source, (path, flag)
                )

    def test_the_server_accepts_the_combinations(self):
        for words in SEEDED:
            done = quorated("--dev", "--print-config", "--election-timeout", "200ms", *words)
            self.assertEqual(done.returncode, 0, (words, done.stderr))

    def test_the_watch_buffer_holds_many_padded_values(self):
        for value_bytes in (1 << 10, 16 << 10, 64 << 10):
            chosen = [server_settings.choose(seed, 1, True, value_bytes) for seed in range(40)]
            sizes = [int(one["--watch-bytes"].removesuffix("KiB")) << 10 for one in chosen if "--watch-bytes" in one]
            self.assertIn(min(sizes) // value_bytes, range(32, 40))

    def test_a_segment_holds_several_large_values(self):
        def segments(value_bytes):
            plans = [Plan("register", seed=seed, shape=Shape(value_bytes=value_bytes)) for seed in range(40)]
            return {words[words.index("--segment-bytes") + 1] for plan in plans for words in [tuning.flags_of(plan, 1)]}

        self.assertEqual(segments(None), {"4KiB", "32KiB", "256KiB", "4096KiB"})
        self.assertEqual(segments(64 << 10), {"256KiB", "4096KiB"})


if __name__ == "__main__":
    unittest.main()
