"""A fault counts only if its mechanism was active, and a failure names its cause."""

import json
import shutil
import signal
import unittest
from unittest import mock

import failure_text
import nemesis
from cluster import ClusterError
from harness import outcome, plan, terms, test
from harness.all_features.recipes import RecipeRun
from harness.differences import Comparison
from harness.etcd.mvcc import model
from harness.everyday import run as everyday
from harness.neighbours import run as neighbours
from nemesis import _hook, _story
from support import Cluster


def missed(cluster, name, meanwhile=lambda: None):
    fault = nemesis.REGISTRY[name]()
    begin, lines = fault.begin, []
    fault.begin = lambda: (begin(), meanwhile())[0]
    with (
        mock.patch.dict(nemesis.REGISTRY, {name: lambda: fault}),
        nemesis.Runner(cluster, [nemesis.Event(0, 0, name, "1")], lines.append) as runner,
    ):
        runner.wait()
    assert not runner.errors, runner.errors
    return next(line for line in lines if "fault" in line).get("missed", False)


class Faults(unittest.TestCase):
    def hooked_cluster(self, install):
        cluster = Cluster(1)
        self.addCleanup(cluster.stop)
        library = cluster.directory / "My Projects: $LIB" / _hook.LIBRARY.name
        library.parent.mkdir()
        install(library)
        with mock.patch.object(_hook, "LIBRARY", library):
            nemesis.prepare(cluster, ["file-hang"])
        cluster.__enter__().wait_ready()
        return cluster

    def test_a_library_works_under_any_path(self):
        cluster = self.hooked_cluster(lambda library: shutil.copy(_hook.LIBRARY, library))
        cluster.check_preloads()
        for name in ("slow-syncs", "boot-rate"):
            self.assertFalse(missed(cluster, name, lambda: cluster.administer("put", "k", "v")), name)

    def test_a_broken_library_injects_nothing(self):
        cluster = self.hooked_cluster(lambda library: library.write_text("not a library"))
        self.assertRaisesRegex(ClusterError, "node 1 has not loaded .*My Projects", cluster.check_preloads)
        for name in ("slow-syncs", "boot-rate", "apply-pauses", "file-hang", "torn-write"):
            self.assertTrue(
                missed(cluster, name, lambda: cluster[1].running and cluster.administer("put", "k", "v")), name
            )

    def test_a_signal_needs_a_process(self):
        with Cluster(1) as cluster:
            for name in ("kill-one", "pause-one"):
                cluster.wait_ready()
                self.assertFalse(missed(cluster, name))
                cluster[1].kill()
                self.assertTrue(missed(cluster, name))

    def test_a_partition_needs_nodes_that_use_the_proxy(self):
        for bypassed in (False, True):
            cluster = Cluster(3, network="proxy")
            for node in cluster if bypassed else ():
                node.routes = {}
            with cluster:
                cluster.wait_ready()
                self.assertEqual(missed(cluster, "halves"), bypassed)


class Causes(unittest.TestCase):
    def test_an_exit_keeps_the_error_of_its_own_process(self):
        with Cluster(1) as cluster:
            cluster.wait_ready()
            node = cluster[1]
            node.kill()
            with mock.patch.object(node, "flags", ["--log-file", str(cluster.directory)]):
                node.start()
                node.process.wait()
            with mock.patch.object(node, "binary", "false"):
                node.start()
                node.process.wait()
            self.assertRegex(str(node.exits[0]), r"code 1 \(last error: quorated: --log-file")
            self.assertEqual(str(node.last_exit()), "code 1")

    def test_the_last_error_is_found_among_other_lines(self):
        error, info = (f"2027-01-01T00:00:00.000Z {level:<7} node=1 term=2 an {level}\n" for level in ("error", "info"))
        for log, found in (
            (info, ""),
            (error + info, "an error"),
            (error + "a.cc:1: broken\n\n" + info, "a.cc:1: broken"),
        ):
            self.assertEqual(failure_text.last_error(log), found)

    def test_only_a_crash_of_the_clients_is_a_violation(self) -> None:
        runner, recording = mock.Mock(divergences=[], intrusions=[]), mock.Mock(error=None)
        driver = mock.Mock(complaint=lambda: "")
        for code, valid in (
            (-signal.SIGABRT, False),
            (-signal.SIGSEGV, False),
            (-signal.SIGBUS, False),
            (1, "unknown"),
            (-signal.SIGTERM, "unknown"),
            (-signal.SIGKILL, "unknown"),
            (None, "unknown"),
        ):
            rows = test._findings(plan.Plan("register", endpoints="host:1"), None, runner, driver, code, recording)
            self.assertEqual([(row["name"], row["valid"]) for row in rows], [("clients", valid)])

    def test_a_crash_of_a_client_shows_its_last_error(self):
        overflow = "a.cc:3:7: runtime error: signed integer overflow"
        race = "SUMMARY: ThreadSanitizer: data race a.cc:3 in Run()"
        for code, log, error in (
            (-signal.SIGABRT, "earlier\na.cc:1: invariant broken\n", "a.cc:1: invariant broken"),
            (66, f"WARNING\n{race}\n{'=' * 9000}\n", race),
            (0, overflow, overflow),
        ):
            [row] = outcome.clients_rows("the program", code, log)
            self.assertIs(row["valid"], False)
            self.assertIn(f"(last error: {error})", row["detail"])
        self.assertEqual(outcome.clients_rows("the program", 0, "a warning"), [])

    def test_each_workload_blames_only_the_crashes_of_the_library(self):
        aborted = mock.Mock(returncode=-signal.SIGABRT, poll=lambda: -signal.SIGABRT)
        logs = {name: mock.Mock(stem=name, read_text=lambda errors: "why") for name in ("native", "http")}
        run = mock.Mock(_processes=dict.fromkeys(logs.values(), aborted))
        with mock.patch.object(everyday, "read_lines"), mock.patch.object(everyday.checker, "check", return_value=[]):
            rows = everyday.Run.conclude(run)
        run = mock.Mock(_log_of=lambda name: logs["native"])
        for name in ("bystander", "etcd_bystander"):
            rows += neighbours.Run._failure_of(run, name, aborted.returncode)
        rows.append(RecipeRun.judge(mock.Mock(_driver=mock.Mock(process=aborted, complaint=lambda: "why"))))
        self.assertEqual([row["valid"] for row in rows], [False, "unknown", False, "unknown", False])

    def test_corruption_is_not_called_an_exit(self):
        log = "found corruption in the database: block checksum mismatch"
        node = mock.Mock(id=2, exits=[], log_text=lambda: log, logged_without_disk=[], tables_corrupted=0)
        cluster = mock.MagicMock(all_nodes=[node], __iter__=lambda _: iter([node]))
        row = test._nodes_row(plan.Plan("register", simulate=True), cluster, mock.Mock(ended=[]))
        self.assertEqual((row["valid"], row["causes"]), (False, {"corruption": 1}))

    def test_two_leaders_of_one_term_are_named(self):
        with Cluster(1) as cluster:
            cluster.wait_ready()
            log = cluster.nodes[1].log_text()
        rival = log.replace(" node=1 ", " node=2 ")
        self.assertEqual(terms.with_several_leaders([log, log, rival.replace(" term=", " term=9")]), [])
        self.assertEqual(terms.with_several_leaders([log, rival]), ["nodes 1 and 2 were each elected leader of term 1"])

    def test_a_story_names_the_members_and_keys(self):
        def verify(*_, stdout, **__):
            stdout.write(json.dumps({"index": 7, "differing_members": [2], "differences": [{"name": "k"}]}).encode())
            yield 0
            return _story.VERIFY_DIFFERENT

        with mock.patch.object(_story, "run_command", verify), self.assertRaisesRegex(
            nemesis.Divergence, r"members \[2\] differ at index 7: k"
        ):
            list(_story.Story().members_agree())

    def test_a_nested_field_of_an_etcd_reply_is_named(self):
        record, request = model.Record(b"k", lease=7), {"success": [{"request_range": {"key": b"k"}}]}
        expected, _ = model.execute("txn", request, {b"k": record}, 1)
        self.assertEqual(
            Comparison().describe("reply", expected, (True, [([record._replace(lease=0)], 1, False)])),
            "reply.responses[0].kvs[0].lease is 0 instead of 7",
        )


if __name__ == "__main__":
    unittest.main()
