#!/usr/bin/env python3
"""Every public option of the client library is either varied by the partition tests or excused with a reason."""

import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LABELS = "request_id traceparent"

# For each struct, the sources in jepsen/workload that set its fields in some calls or tests.
VARIED = {
    "Options": {
        "forms/options.cc": "dial_timeout max_pending_bytes session_guarantees observer wait_for_nodes traceparent "
        "gateway recover_after_restore race_reads",
        "worker.cc": "endpoints name timeout tls sign_in routes",
    },
    "CallOptions": {"forms/options.h": f"{LABELS} timeout cancellation"},
    "SessionOptions": {"forms/options.cc": "ttl ordered", "library/holders.cc": "on_lost"},
    "ReadOptions": {
        "forms/options.h": f"{LABELS} caller timeout cancellation",
        "worker.cc": "level node session_guarantees explain",
        "library/readers.cc": "sla",
    },
    "ScanOptions": {
        "forms/options.*": f"{LABELS} caller level page_items timeout node cancellation session_guarantees",
        "forms/calls.cc": "limit",
        "set.cc": "keys_only",
        "library/readers.cc": "count_only single_page separator prefix_bytes descending",
    },
    "WriteOptions": {
        "forms/options.h": f"{LABELS} caller timeout cancellation",
        "forms/calls.cc": "ttl",
        "lock.cc": "attach",
        "worker.cc": "session node idempotency_key max_result_bytes",
        "registers.cc": "return_previous",
        "library/holders.cc": "lease",
    },
    "UpdateOptions": {"worker.h": "timeout session cancellation traceparent", "registers.cc": "ttl lease"},
    "TransactOptions": {
        "worker.h": "timeout session cancellation traceparent",
        "transact.cc": "max_attempts",
        "library/transactions.cc": "idempotency_key",
    },
    "TxnScanOptions": {"library/transactions.cc": "limit keys_only"},
    "TxnPutOptions": {"transact.cc": "ttl keep_expiry", "job_queue/worker.cc": "lease"},
    "WatchOptions": {
        "watch.cc": "from previous quiet node",
        "forms/options.h": "request_id caller",
        "library/watchers.cc": "max_age answer_at offset on_trouble",
        "library/holders.cc": "cancellation",
    },
    "MirrorOptions": {"library/watchers.cc": "quiet on_change max_age level"},
    "LockOptions": {"library/holders.cc": "wait ttl holder on_lost cancellation session", "lock.cc": "on_wait"},
    "ElectionOptions": {"library/holders.cc": "wait ttl on_lost cancellation session", "election.cc": "on_wait"},
    "LeaseKeeperOptions": {"library/holders.cc": "on_lost timeout"},
}

# The reasons, each with its options. A struct's name stands for all its fields.
EXCUSED = {
    "Only a member's own HTTP and etcd ports set it, and their workloads reach it there": "WatchOptions.on_part",
    "It is passed on to one write, as the option of the same name in WriteOptions": (
        "LockOptions.node ElectionOptions.node UpdateOptions.attach"
    ),
    "It replaces the client's own choice of a cluster, which the faults with foreign nodes test": (
        "Options.cluster_id Options.is_cluster"
    ),
    "Only a development server accepts it": "Options.sign_in_without_tls",
    "It belongs to administrative calls, which the harness makes through the CLI": (
        "CallOptions.node CallOptions.behind_is_fine CallOptions.force HistoryOptions"
    ),
    "It starts a cluster for the tests of an application, and affects no call": "ClusterOptions",
}


def options_in(header):
    """Returns STRUCT.FIELD for each field of each struct whose name ends in Options."""
    found = set()
    for struct, body in re.findall(r"(?ms)^struct (\w*Options) \{(.*?)^\};", re.sub(r" *//.*", "", header)):
        declarations = re.findall(r"(?m)^  [\w:]+(?:<[^;{]*>)?[ \w*]*?\s+(\w+)(?:\{[^;]*\}| =[^;]*)?;$", body)
        found |= {f"{struct}.{field}" for field in declarations}
    return found


def is_set(field, source):
    """By an assignment, a designated initializer or its setter."""
    return bool(re.search(rf"\.{field}(\.\w+)? \+?=\s|\.{field.title().replace('_', '')}\(", source))


class VariedOptions(unittest.TestCase):
    def test_each_option_is_either_varied_or_excused(self):
        headers = (ROOT / "client/include/quorate").glob("*.h")
        public = {option for header in headers for option in options_in(header.read_text("utf-8"))}
        listed = [f"{struct}.{field}" for struct, files in VARIED.items() for field in " ".join(files.values()).split()]
        for name in " ".join(EXCUSED.values()).split():
            listed += [option for option in public if option.startswith(f"{name}.")] or [name]
        self.assertEqual(
            sorted(public - set(listed)), [], "let a workload vary these options, or excuse them with a reason"
        )
        self.assertCountEqual(listed, public)

    def test_the_named_sources_set_the_options(self):
        for struct, files in VARIED.items():
            for pattern, fields in files.items():
                source = "".join(file.read_text("utf-8") for file in (ROOT / "jepsen/workload").glob(pattern))
                with self.subTest(struct=struct, source=pattern):
                    self.assertEqual([field for field in fields.split() if not is_set(field, source)], [])

    def test_every_form_of_a_field_is_found(self):
        header = """struct NewOptions {
  bool a = false;  // int commented = 0;
  std::function<void(const Error& why)> b{};
  std::chrono::milliseconds c{1'000};
  unsigned int d;
  NewOptions& A(bool value = true) { return a = value, *this; }
};"""
        self.assertEqual(options_in(header), {f"NewOptions.{field}" for field in "abcd"})


if __name__ == "__main__":
    unittest.main()
