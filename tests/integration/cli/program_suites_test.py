"""`quorate test` on test suites: giving up, recovery code, a single etcd address, and the saved evidence."""

import shlex
import unittest
from pathlib import Path

from cluster import free_ports
from program_trials import FAILED, FAILS_WITHOUT_FAULTS, INCONCLUSIVE, PASSED, ProgramTest, faults_of, run

# Each test runs in a process of its own, and ends at its first error. curl retries by itself.
SUITE = """keys=$QUORATE_HTTP/v1/keys; name=$(mktemp -u XXXXXXXX)
call() { curl -fs --retry 1 --retry-all-errors "$@"; }
cart() { call -X PUT -d $name $keys/$name/cart && [ "$(call $keys/$name/cart)" = $name ]; }
payment() { call -X PATCH %s "$keys/balance?incr=5" && [ "$(call $keys/balance)" = 5 ]; }
for test in cart payment; do (quorate put fixture ready && $test) || failed=2; done
exit ${failed:-0}"""
WATCH = 'grep -m1 "event: change" <(curl -sNm 9 "$QUORATE_HTTP/v1/watch?prefix=k&from=1")'
PUT = """curl -fs $url/kv/put -d '{"key": "aw==", "value": "dg=="}'"""
READ = """$url/kv/range -d '{"key": "aw==", "serializable": %s}'"""


class Suites(ProgramTest):
    common_flags = ()

    def test_only_a_wrong_result_fails_a_suite(self) -> None:
        flags = ("--faults", "lost-reply,lost-request,failed-read,outage")
        verdict = self.verdict(PASSED, SUITE % "-H Idempotency-Key:once", *flags, "--budget", "10m")
        self.assertIn("put fixture", [one["site"] for one in verdict["gave_up"]])
        (failure,) = self.verdict(FAILED, SUITE % "", *flags, "--shapes", "mild")["failures"]
        self.assertEqual(failure["sites"][0], "lost-reply on PATCH balance")
        self.assertEqual(run(*shlex.split(failure["replay"])).returncode, FAILED)

    def test_one_test_gives_up_in_an_outage_that_a_parallel_one_outlasts(self) -> None:
        script = "until quorate put a v; do sleep 0.1; done & sleep 0.5; quorate put b v; code=$?; wait; exit $code"
        self.verdict(INCONCLUSIVE, script, "--replay", "outage/before:1.0@put:a")

    def test_a_rejected_retry_does_not_mean_unpaid(self) -> None:
        script = """keys=$QUORATE_HTTP/v1/keys
                    for _ in 1 2; do reply=$(curl -sX PATCH -H %s:once "$keys/balance?incr=5"); done
                    sleep 4; curl -f $keys/balance; [[ $? != 0 || $reply != *%s* ]]"""
        replay = ("--replay", "outage/no-leader:1.0@PATCH:balance")
        self.verdict(FAILED, script % ("Idempotency-Key", "NO_LEADER"), *replay)
        self.verdict(PASSED, script % ("X-Idempotency-Key", "not_executed"), *replay)
        self.verdict(INCONCLUSIVE, 'curl -fX PATCH "$QUORATE_HTTP/v1/keys/balance?incr=5"', *replay)

    def test_a_lease_that_expires_during_the_retries_of_its_renewal(self) -> None:
        script = """lease=$(quorate lease grant 2s); quorate put service here --lease $lease
                    until curl -sm 1 -X PATCH $QUORATE_HTTP/v1/leases/$lease; do sleep 0.1; done; quorate get service"""
        self.verdict(FAILED, script, "--replay", "outage/before:1.0@PATCH:service")
        self.verdict(FAILED, script, "--replay", "pause:1.0@PATCH:service")

    def test_a_broken_watch_must_be_noticed(self) -> None:
        flags = ("--faults", "broken-watch,slow", "--shapes", "mild", "--setup", "quorate put k v")
        self.assertGreater(self.verdict(PASSED, WATCH, *flags)["runs"]["gave_up"], 0)
        self.assertEqual(self.faults_of_failure(WATCH + " || { sleep 5; exit 1; }", *flags), ["broken-watch"])

    def test_a_list_after_a_broken_watch_gets_faults(self) -> None:
        script = f"until quorate scan k; do :; done; {WATCH}; [ $? = 0 ] || quorate scan k"
        flags = ("--faults", "broken-watch,failed-read", "--shapes", "mild", "--setup", "quorate put k v")
        failures = self.verdict(FAILED, script, "--ci=false", *flags)["failures"]
        self.assertTrue(any(cause.startswith("broken-watch") for one in failures for cause in one["sites"]), failures)

    def test_a_single_etcd_address_is_stale_only_on_a_new_connection(self) -> None:
        address = f"127.0.0.1:{free_ports(1)[0]}"
        flags = ("--etcd-addr", address, "--faults", "stale")
        script = f"url={address}/v3; {PUT} && curl -fs {READ} | grep kvs"
        failure = self.verdict(FAILED, script % "true", "--ci=false", *flags)["failure"]
        self.assertEqual(faults_of(failure), ["stale"])
        self.assertEqual(run(*shlex.split(failure["replay"])).returncode, FAILED)
        self.assertEqual(self.verdict(INCONCLUSIVE, script % "false", *flags)["untested_reads"], [])
        one_connection = f"url={address}/v3; {PUT} --next {READ % 'true'} | grep kvs"
        verdict = self.verdict(INCONCLUSIVE, one_connection, *flags)
        self.assertEqual(verdict["untested_reads"], ["Range k"])
        self.assertEqual(verdict["coverage"]["left"], [{"fault": "stale", "site": "Range k", "reason": "one_member"}])

    def test_a_client_of_one_member_is_balanced_beside_a_client_of_another(self) -> None:
        script = f"""url=${{ETCDCTL_ENDPOINTS%%,*}}/v3; {PUT}
                     url=${{ETCDCTL_ENDPOINTS##*,}}/v3; {PUT} && curl -fs {READ % 'true'} | grep kvs"""
        self.assertEqual(self.faults_of_failure(script, "--faults", "stale"), ["stale"])

    def test_a_write_of_a_recovery_gets_hard_shapes(self) -> None:
        put = 'curl -fs -X PUT -d v "$QUORATE_HTTP/v1/keys/state"'
        script = f"until {put}; do :; done; {WATCH} || {put}"
        flags = ("--faults", "broken-watch,lost-request/error", "--shapes", "mild", "--setup", "quorate put k v")
        self.assertEqual(self.faults_of_failure(script, "--ci=false", *flags), ["broken-watch", "lost-request"])

    def test_the_whole_trace_and_output_are_saved(self) -> None:
        script = "echo the reason; seq 5000; for n in {1..30}; do quorate put k$n v; done; exit 1"
        failure = self.verdict(FAILS_WITHOUT_FAULTS, script)["failure"]
        self.assertTrue(Path(failure["output_file"]).read_text().startswith("the reason\n1\n"))
        self.assertEqual(Path(failure["trace_file"]).read_text().count("put k"), 30)

    def test_only_the_first_hang_takes_the_whole_timeout(self) -> None:
        script = "quorate put g v && quorate put h v || sleep %s"
        flags = ("--ci=false", "--faults", "lost-request", "--shapes", "mild", "--budget", "100s")
        (failure,) = self.verdict(FAILED, script % 1000, *flags)["failures"]
        self.assertEqual(failure["sites"], ["lost-request on put g", "lost-request on put h (suspected)"])
        self.verdict(PASSED, script % 40, *flags)


if __name__ == "__main__":
    unittest.main()
