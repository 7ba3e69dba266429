"""The traces of `quorate test` show what a program sent and received, on each port."""

import re
import shlex
import sys
import unittest

from cli.program_trials import FAILED, FAILS_WITHOUT_FAULTS, ProgramTest

# The input is complete before each command starts, because a blocking read in stdio is not simulated.
NATIVE = r"""
quorate txn - <<<$'if\n number n < 5\nthen\n put j/1 one\n put j/2 two\n del old\n incr n 2\nelse\n get n' || exit 0
quorate txn - <<<$'if\n count --prefix j/ > 9\nthen\n del --prefix j/\nelse\n get --prefix j/ --limit 1'
quorate scan --prefix j/
quorate watch --prefix j/ --from 2 --limit 2
quorate put $'a\e[2J\nHint:' $'\xff'
"""
HTTP = r"""
url=$QUORATE_HTTP/v1
curl $url/txn --json '{"if": [{"key": "n", "is": "<", "number": 5}], "else": [{"operation": "del", "key": "old"}],
  "then": [{"operation": "put", "key": "j/1", "value": "one"}, {"operation": "put", "key": "j/2", "value": "t\"\u001b"}]}'
curl "$url/keys?prefix=j/"
grep -m2 '^data.*deleted' <(curl -sN "$url/watch?prefix=j/&from=2")
curl -X PUT "$url/keys/j/1?ttl=1h" -H 'If-None-Match: *' -d new
curl -X PUT -u ann:hunter2 "$url/keys/k?password=hunter2" -d v
curl $url/login --json '{"password": "hunter2"}'
curl $url/txn --json "$(yes '{"operation":"txn","then":[' | head -500)"
"""
ETCD = """
import contextlib, os
from etcd_client import GrpcClient, GrpcError
client = GrpcClient(("127.0.0.1", int(os.environ["ETCDCTL_ENDPOINTS"].rpartition(":")[2])))
jobs = {"key": "j/", "range_end": "j0"}
client.call("Txn", compare=[{"key": "n", "version": 0}], failure=[{"request_delete_range": jobs}],
            success=[{"request_put": {"key": f"j/{n}", "value": f"v{n}"}} for n in range(100)])
client.call("Range", limit=2, **jobs)
watch = client.stream("Watch")
watch.send(create_request={"start_revision": 2, **jobs})
watch.receive(), watch.receive()
with contextlib.suppress(GrpcError):
    client.call("Put", key="k", lease=7)
"""
ETCD_JSON = """
url=${ETCDCTL_ENDPOINTS%%,*}/v3
curl $url/kv/txn -d '{"success": [{"request_put": {"key": "YQ==", "value": "MQ=="}}, {"request_put": {"key": "Yg=="}}]}'
grep -m1 events <(curl -sN $url/watch -d '{"create_request": {"key": "YQ==", "range_end": "eg==", "start_revision": 2}}')
curl $url/lease/keepalive -d '{"ID": 7}'
curl $url/auth/authenticate -d '{"name": "ann", "password": "hunter2"}'
"""


class Traces(ProgramTest):
    def shows(self, script, *parts):
        calls = self.verdict(FAILS_WITHOUT_FAULTS, script + "\nexit 1")["failure"]["calls"]
        trace = re.sub(r"@\d+| at index \d+", "", "; ".join(f"{call['call']} -> {call['result']}" for call in calls))
        self.assertTrue(trace.isascii() and trace.isprintable(), trace)
        self.assertNotIn("hunter2", trace)
        for part in parts:
            self.assertIn(part, trace)

    def test_native(self):
        self.shows(
            NATIVE,
            "txn if number(n) < 5 then put j/1 'one', put j/2 'two', del old, incr n 2 else get n",
            "-> ok [ok, ok, was absent, now '2']",
            "txn if count(j/*) > 9 then del j/* else get j/* (limit 1)",
            "-> condition false [1 key: j/1='one' (count 2, more follow)]",
            "scan j/* -> 2 keys: j/1='one', j/2='two'",
            "start watch j/* after index 2",
            "2 changes: put j/1='one', put j/2='two'",
        )

    def test_http(self):
        self.shows(
            HTTP,
            r"""txn if number(n) < 5 then put j/1 'one', put j/2 't"\x1b' else del old -> 200 ok""",
            "GET j/* -> 200 2 keys: j/1='one', j/2=",
            "start watch j/* after index 2",
            "2 changes: put j/1='one', put j/2=",
            "PUT j/1 'new' (ttl=1h, If-None-Match: *) -> 412 COMPARE_FAILED",
        )

    def test_grpc(self):
        self.shows(
            shlex.join([sys.executable, "-c", ETCD]),
            "Txn if version(n) = 0 then put j/0 'v0', put j/1 'v1', ",
            " more else del j/* -> ok",
            "Range j/* (limit 2) -> 2 keys: j/0='v0', j/1='v1' (count 100, more follow)",
            "start Watch j/* from revision 2",
            "100 changes: put j/0='v0', put j/1='v1', ",
            "Put k '' (lease 7) -> error 5 (etcdserver: requested lease not found)",
        )

    def test_etcd_json(self):
        self.shows(ETCD_JSON, "Watch [a, z) -> 2 changes: put a='1', put b=''", "LeaseKeepAlive ID 7 -> TTL 0")

    def test_a_lost_reply_is_marked_and_only_an_unsafe_retry_gets_a_hint(self):
        for call, key, site in (
            ("quorate incr n", "--idempotency-key once", "incr:n"),
            ("curl -fX PATCH $QUORATE_HTTP/v1/keys/n?incr=1", "-H 'Idempotency-Key: once'", "PATCH:n"),
        ):
            for flag in ("", key):
                verdict = self.verdict(
                    FAILED, f"until {call} {flag}; do :; done; exit 1", "--replay", f"lost-reply:1.0@{site}"
                )
                first = verdict["failure"]["calls"][0]
                self.assertRegex(first["result"], "^NOT RECEIVED: .*(now '1'|number=1)")
                self.assertIn("The node executed #1", first["fault"]["effect"])
                self.assertRegex(first["fault"]["fix"], "^$" if flag else "both were executed")


if __name__ == "__main__":
    unittest.main()
