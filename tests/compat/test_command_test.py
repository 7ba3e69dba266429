"""The flags, fault names, replay strings and JSON fields of `quorate test`."""

import socket
import unittest
from collections.abc import Iterable

from cli.program_trials import FAILED, INCONCLUSIVE, PASSED, USAGE, ProgramTest, faults_of, run
from cluster import free_ports

PAYS_TWICE = 'until quorate incr balance 100; do :; done; [ "$(quorate get balance)" = 100 ]'
ADDRESS_FLAGS = ("--client-addr", "--http-addr", "--etcd-addr")


class TestCommand(ProgramTest):
    common_flags = ()

    def has_fields(self, fields: Iterable[str], names: str) -> None:
        self.assertLessEqual(set(names.split()), set(fields))

    def test_a_replay_of_0_12(self) -> None:
        verdict = self.verdict(
            FAILED, PAYS_TWICE, "--replay", "lost-reply:544838736.17", "--setup", "true", "--timeout", "2m"
        )
        self.assertEqual(faults_of(verdict["failure"]), ["lost-reply"])
        self.has_fields(verdict, "verdict runs faults failure")
        self.has_fields(verdict["runs"], "passed gave_up without_faults")
        self.has_fields(verdict["failure"], "seed exit_code signal hung output calls reproduced replay")
        self.has_fields(verdict["failure"]["calls"][0], "seconds client call result fault")
        self.has_fields(verdict["failure"]["calls"][0]["fault"], "kind why_allowed fix")

    def test_seeds_use_later_faults_only_when_asked(self) -> None:
        self.verdict(INCONCLUSIVE, "quorate scan k", "--seeds", "3..4")
        self.assertEqual(
            self.verdict(PASSED, "quorate scan k", "--seeds", "1", "--faults", "slow")["faults"], {"slow": 1}
        )

    def test_a_replay_of_0_18(self) -> None:
        verdict = self.verdict(FAILED, PAYS_TWICE, "--replay", "lost-reply:1.0@incr:balance")
        self.has_fields(verdict, "failures flaky coverage untested_leases")
        self.has_fields(verdict["failures"][0], "unhandled_error sites")

    def test_the_fields_of_an_explanation(self) -> None:
        script, replay = "quorate get k; [ $? = 3 ]", ("--replay", "failed-read:1.0@get:k")
        verdict = self.verdict(INCONCLUSIVE, script, *replay)
        self.assertEqual((verdict["runs"]["stopped"], verdict["missed_faults"]), (1, 0))
        failure = self.verdict(FAILED, script, "--ci=false", *replay)["failure"]
        self.assertIn(" --ci=false ", failure["replay"])
        call = failure["calls"][0]
        self.assertEqual((failure["omitted_calls"], call["number"], call["fault"]["fix"]), (0, 1, ""))
        self.has_fields(call["fault"], "effect")

    def test_the_names_of_faults(self) -> None:
        names = (
            "stale,lost-reply,lost-request,late,pause,delayed-watch,broken-watch,"
            "slow,failed-read,outage,broken-twice,compacted,crash,revoked"
        )
        verdict = self.verdict(INCONCLUSIVE, "true", "--faults", names, "--restartable", "--budget", "1m")
        self.has_fields(verdict["coverage"], "sites tried total left")

    def test_the_names_of_shapes(self) -> None:
        names = (
            "stale/back,stale/long,stale/unmet,failed-read/error,lost-reply/error,lost-request/error,"
            "failed-read/cut,broken-watch/cut,crash/before,worker-crash,worker-crash/before,compacted-read,"
            "late/last,late/between,delayed-watch/long,compacted/long,late-expiry,slow/reply,"
            "outage/before,slow/long-reply,slow/long,outage/no-leader,pause/long"
        )
        self.has_fields(self.verdict(INCONCLUSIVE, "true", "--faults", names, "--restartable"), "shapes omitted_faults")

    def test_a_replay_of_0_19(self) -> None:
        verdict = self.verdict(FAILED, PAYS_TWICE, "--replay", "late/last:1.0@incr:balance")
        self.assertEqual((verdict["faults"], verdict["shapes"]), ({"late": 1}, {"late/last": 1}))
        self.has_fields(verdict["failure"]["calls"][0]["fault"], "kind shape")

    def test_a_replay_of_0_21(self) -> None:
        verdict = self.verdict(FAILED, PAYS_TWICE, "--ci", "--replay", "lost-reply:1.0@incr:balance")
        self.has_fields(verdict, "gave_up unfinished needed_budget untested_reads")
        self.has_fields(verdict["failure"], "looks_given_up trace_file output_file")
        verdict = self.verdict(INCONCLUSIVE, "quorate get k; [ $? = 3 ]", "--ci", "--replay", "failed-read:1.0@get:k")
        self.assertEqual(verdict["gave_up"], [{"site": "get k", "faults": {"failed-read": 1}}])

    def test_jobs_and_the_fields_of_holders(self) -> None:
        verdict = self.verdict(FAILED, PAYS_TWICE, "--jobs", "2", "--replay", "lost-reply:1.0@incr:balance")
        self.has_fields(verdict, "handovers holdings")
        self.has_fields(verdict["failure"], "unconfirmed")
        self.assertIn(" --jobs 2 ", verdict["failure"]["replay"])
        for flag in ADDRESS_FLAGS:
            self.verdict(USAGE, "true", "--jobs", "2", flag, f"127.0.0.1:{free_ports(1)[0]}")

    def test_the_choice_of_shapes(self) -> None:
        script = "curl $QUORATE_HTTP/v1/keys/k; true"
        mild, both = {"failed-read"}, {"failed-read", "failed-read/error"}
        for flags, shapes in (
            ("", both),
            ("--seeds 2", mild),
            ("--seeds 2 --shapes all", both),
            ("--shapes mild", mild),
        ):
            verdict = self.verdict(PASSED, script, "--faults", "failed-read", *flags.split())
            self.assertEqual(set(verdict["shapes"]), shapes, flags)
        self.assertIn({"name": "failed-read/error", "flag": "--shapes all"}, verdict["omitted_faults"])

    def test_the_http_endpoints(self) -> None:
        script = (
            'set -- ${QUORATE_HTTP_ENDPOINTS//,/ }; [[ $# = 3 && $1 = "$QUORATE_HTTP" ]] && curl -fX PUT $3/v1/keys/k'
        )
        self.verdict(PASSED, script, "--faults", "slow", "--seeds", "1")

    def test_fixed_addresses(self) -> None:
        native, http, etcd = addresses = [f"127.0.0.1:{port}" for port in free_ports(3)]
        script = (
            f"quorate --endpoints {native} put k v && curl -f {http}/v1/keys/k &&"
            f"""curl -f {etcd}/v3/kv/range -d '{{"key": "bA=="}}' && [[ ! -v ETCDCTL_ENDPOINTS ]]"""
        )
        flags = [f"{flag}={address}" for flag, address in zip(ADDRESS_FLAGS, addresses)]
        self.assertEqual(self.passes_with_full_coverage(script, "--faults", "slow", *flags)["coverage"]["sites"], 3)

    def test_a_port_in_use_is_an_error(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as taken:
            port = taken.getsockname()[1]
            for flag in ADDRESS_FLAGS:
                done = run("quorate", "test", flag, f"127.0.0.1:{port}", "--", "true")
                self.assertEqual(done.returncode, USAGE, flag)
                self.assertIn(str(port), done.stderr)


if __name__ == "__main__":
    unittest.main()
