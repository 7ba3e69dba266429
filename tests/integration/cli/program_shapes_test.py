"""Each hard shape of `quorate test` finds a bug that the mild shape of its fault misses."""

import shlex
import unittest

from program_trials import FAILED, PASSED, ProgramTest, run

KEYS = "$QUORATE_HTTP/v1/keys"
RETRYING = "curl -s --retry 1 --retry-all-errors"
TWO_KEYS = ("--setup", "quorate put k1 v && quorate put k2 v")


class Shapes(ProgramTest):
    def needs(self, shape, script, *flags):
        """`script` has a bug that is found with `shape`, and its replay must fail too."""
        family = shape.partition("/")[0]
        if family != shape:
            mild = run(
                "quorate",
                "test",
                *self.common_flags,
                "--faults",
                family,
                "--shapes",
                "mild",
                "--budget",
                "10s",
                *flags,
                "--",
                "bash",
                "-c",
                script,
            )
            self.assertIn(f" {shape}", mild.stdout.partition("Only with --shapes all:")[2], mild.stdout)
            self.assertNotIn("FAIL", mild.stdout)
        failure = self.verdict(FAILED, script, "--faults", shape, *flags)["failure"]
        (fault,) = [call["fault"] for call in failure["calls"] if call["fault"]]
        self.assertEqual((fault["kind"], fault["shape"], failure["hung"]), (family, shape, False))
        self.assertTrue(fault["effect"])
        self.assertEqual(run(*shlex.split(failure["replay"])).returncode, FAILED)
        return failure

    def test_a_write_arrives_after_the_last_one(self):
        script = (
            "for n in 1 2 3 4 5 6; do until quorate put k $n; do :; done; quorate get k; sleep 0.1; done;"
            '[ "$(quorate get k)" != 1 ]'
        )
        self.needs("late/last", script)

    def test_a_write_arrives_between_two_reads(self):
        self.needs("late/between", "quorate put k v || { sleep 1; quorate get k || ! quorate get k; }")

    def test_a_watch_lags_for_seconds_which_is_no_hang(self):
        script = "quorate put k v; quorate watch k --from 1 --limit 1; (( SECONDS < %s ))"
        self.needs("delayed-watch/long", script % 2)
        self.verdict(PASSED, script % 60, "--faults", "delayed-watch/long", "--timeout", "2s")

    def test_reads_go_back_between_endpoints(self):
        script = """quorate put k 1; quorate put k 2
                    for node in ${QUORATE_HTTP_ENDPOINTS//,/ }; do seen+=$(curl -fs "$node/v1/keys/k?read=eventual"); done
                    [ "$seen" != 211 ]"""
        self.verdict(FAILED, script, "--faults", "stale/back")

    def test_a_node_lags_for_many_reads(self):
        self.verdict(
            FAILED,
            "quorate put k v; for _ in 1 2 3; do quorate get k --read eventual && exit; done",
            "--faults",
            "stale/long",
        )

    def test_a_bound_is_missed_only_on_request(self):
        script = "quorate put k v; sleep 1; quorate get k --read bounded:100ms --on-unmet "
        self.verdict(FAILED, script + "serve", "--faults", "stale")
        self.verdict(PASSED, script + "wait", "--faults", "stale,slow/reply")

    def test_an_error_status_is_ignored(self):
        self.needs("failed-read/error", f'value=$(curl -s {KEYS}/k1) || exit 0; [ "$value" = v ]', *TWO_KEYS)
        self.needs("lost-request/error", f"curl -sX PUT {KEYS}/k || exit 0; quorate get k")

    def test_a_timeout_status_is_taken_for_a_failure(self):
        for call in (f"-X PUT {KEYS}/k", """${ETCDCTL_ENDPOINTS%%,*}/v3/kv/put -d '{"key": "aw=="}'"""):
            self.needs("lost-reply/error", f"curl -fs {call}; [ $? != 22 ] || ! quorate get k")

    def test_a_list_is_cut(self):
        self.needs("failed-read/cut", f'[ $(curl -s "{KEYS}?prefix=k" | wc -l) != 1 ]', *TWO_KEYS)

    def test_an_event_stream_is_cut(self):
        script = '[ $(curl -sm 1 "$QUORATE_HTTP/v1/watch?prefix=k&from=1" | grep -c "event: change") != 1 ]'
        self.needs("broken-watch/cut", script, *TWO_KEYS)

    def test_a_ttl_is_counted_from_the_reply(self):
        self.needs("slow/reply", "quorate put k v --ttl 1s; quorate get k")

    def test_a_write_that_timed_out_is_executed(self):
        for shape in ("slow/long", "slow/long-reply"):
            self.needs(shape, f"curl -sm 2 -X PUT {KEYS}/k || {{ sleep 2; ! quorate get k; }}")

    def test_all_attempts_fail(self):
        self.needs("outage/before", f"{RETRYING} -X PUT {KEYS}/k; sleep 3; quorate get k; [ $? != 3 ]")

    def test_a_rejected_retry_is_taken_for_a_failure(self):
        script = f"{RETRYING} -X PUT {KEYS}/k | grep not_executed || exit 0; sleep 3; ! quorate get k"
        calls = self.needs("outage/no-leader", script)["calls"]
        self.assertIn("error: no leader, not executed", [call["result"] for call in calls])

    def test_a_key_outlives_its_ttl(self):
        script = "quorate put k v --ttl 1s; quorate put other v || exit; sleep %s; ! quorate get k"
        self.needs("late-expiry", script % 2)
        self.verdict(PASSED, script % 4.3, "--faults", "late-expiry")

    def test_late_expiry_rejects_no_slow_write(self):
        self.verdict(
            PASSED,
            f"quorate put k v --ttl 1s && curl -fsX PUT {KEYS}/other",
            "--replay",
            "late-expiry:1.0@put:k,slow:1.0@PUT:other",
        )

    def test_the_past_is_compacted_before_a_read(self):
        self.needs(
            "compacted-read",
            "token=$(quorate history token); quorate put k1 new; quorate get k1 --read as-of:$token",
            *TWO_KEYS,
        )


if __name__ == "__main__":
    unittest.main()
