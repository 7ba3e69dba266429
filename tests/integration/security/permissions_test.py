"""Permissions after crashes and on new members, and what denied or write-only users can cause."""

import base64
import json
import ssl
import unittest

import wire
from cluster import wait_until
from security_support import ADMIN, GUEST, SHOP, SecureCluster
from support import OK, REFUSED

SERVE_ANYWAY = ("--read", "eventual", "--on-unmet", "serve")


class AfterACrash(SecureCluster):
    def store_and_flush(self):
        self.ok(ADMIN, "put", "payroll", "confidential")
        self.ok(ADMIN, "--node", 1, "get", "payroll")
        self.ok(ADMIN, "--node", 1, "snapshot")

    def restart_only_node_1(self):
        for node in self.cluster:
            node.kill()
        self.cluster[1].start()
        wait_until(lambda: self.cluster[1].http("/status")[0] == 200, 30, self.cluster.logs)

    def test_permissions_do_not_fall_back(self):
        self.store_and_flush()
        self.cluster.restrict()
        self.ok(ADMIN, "--node", 1, "get", "payroll")
        self.restart_only_node_1()
        backup = ("backup", "--behind-is-fine", self.cluster.directory / "taken")
        for command in (("get", "payroll", *SERVE_ANYWAY), backup):
            code, out, _ = self.run_as(GUEST, "--node", 1, "--deadline", "1s", *command, ids=[1])
            self.assertNotEqual(code, OK, out)
        self.assertIn(self.request(GUEST, "GET", "/requests")[0], (403, 503))
        self.ok(GUEST, "member", "list", ids=[1])
        self.ok("member1", "get", "payroll", *SERVE_ANYWAY, ids=[1])

        self.cluster[2].start()
        self.cluster[3].start()
        self.cluster.wait_ready()
        self.ok("client", "put", "payroll", "changed")
        code, _, error = self.run_as(GUEST, "member", "remove", 3)
        self.assertEqual(code, REFUSED)
        self.assertIn(b"DENIED", error)

    def test_an_unconfirmed_denial_wants_no_index_that_the_node_has(self):
        self.cluster.restrict()
        self.ok(ADMIN, "--node", 1, "scan", "--count")
        for number in (2, 3):
            self.cluster[number].kill()
        context = ssl.create_default_context(cafile=self.certs / "authority.crt")
        context.load_cert_chain(self.certs / f"{GUEST}.crt", self.certs / f"{GUEST}.key")
        with wire.Connection(self.cluster[1].address, timeout=20, tls=context) as client:
            reply = client.get(b"k", "eventual", 9000)
        self.assertEqual(reply.code, wire.Code.NOT_CAUGHT_UP)
        self.assertTrue(reply.want == 0 or reply.want > reply.have, reply)

    def test_a_cluster_without_users_serves_without_a_quorum(self):
        self.store_and_flush()
        self.ok(ADMIN, "put", "unflushed", "1")
        self.restart_only_node_1()
        self.assertEqual(self.ok(GUEST, "get", "payroll", *SERVE_ANYWAY, ids=[1]), "confidential")
        self.assertEqual(self.request(GUEST, "GET", "/requests")[0], 200)

    def test_a_node_that_missed_a_new_user_does_not_deny_it(self):
        self.cluster.restrict()
        self.cluster[1].terminate()
        self.ok(ADMIN, "user", "set", SHOP, "--roles", "clients")
        made = self.ok(ADMIN, "user", "set", "sensor", "--roles", "clients", "--new-secret")
        self.assertEqual(len(made.splitlines()), 1, "stdout has only the password")
        secret = self.cluster.directory / "secret"
        secret.write_text(made.split()[-1])
        self.restart_only_node_1()
        for who, *sign_in in ((SHOP,), (GUEST, "--user", "sensor", "--secret-file", secret)):
            _, _, error = self.run_as(who, *sign_in, "--deadline", "3s", "get", "k", ids=[1])
            self.assertIn(b"cannot confirm your current permissions", error)


class RestrictedUsers(SecureCluster):
    size = 1

    def setUp(self):
        super().setUp()
        self.cluster.restrict()
        self.ok(ADMIN, "role", "set", "drop", "--grant", "write:drop/")
        self.ok(ADMIN, "user", "set", SHOP, "--roles", "drop")

    def test_denied_http_writes_leave_no_sessions(self):
        made = self.ok(ADMIN, "user", "set", "sensor", "--roles", "drop", "--new-secret")
        credentials = base64.b64encode(f"sensor:{made.split()[-1]}".encode()).decode()
        headers = {"Authorization": f"Basic {credentials}"}
        for _ in range(20):
            self.assertEqual(self.request(GUEST, "PUT", "/v1/keys/other", "v", headers)[0], 403)
        self.assertEqual(self.request(GUEST, "PUT", "/v1/keys/drop/k", "v", headers)[0], 200)
        self.assertLessEqual(wait_until(self.cluster[1].status, 30, self.cluster.logs)["sessions"], 1)

    def test_an_http_user_recovers_when_its_secret_is_set_again(self):
        secret = self.cluster.directory / "secret"
        secret.write_text("the same long secret as before\n")
        secret.chmod(0o600)
        credentials = base64.b64encode(b"sensor:the same long secret as before").decode()
        headers = {"Authorization": f"Basic {credentials}"}

        def put_succeeds():
            return self.request(GUEST, "PUT", "/v1/keys/drop/k", "v", headers)[0] == 200

        for _ in range(2):
            self.ok(ADMIN, "user", "set", "sensor", "--roles", "drop", "--new-secret-file", secret)
            wait_until(put_succeeds, 10, "a put with the secret")
            wait_until(lambda: (self.cluster[1].says("sessions") or 0) > 0, 10, "its session")

    def test_a_range_delete_resumes_in_its_range_if_access_control_begins_meanwhile(self):
        self.ok(ADMIN, "access", "off")
        context = ssl.create_default_context(cafile=self.certs / "authority.crt")
        context.load_cert_chain(self.certs / f"{SHOP}.crt", self.certs / f"{SHOP}.key")
        access_on = wire.encode((17, wire.encode((6, 1))))
        with wire.Connection(self.cluster[1].address, timeout=10, tls=context) as client:
            for key in (b"drop/1", b"drop/2"):
                self.assertTrue(client.put(key, b"v", 9000).ok)
            commands = (wire.delete_range_command(b"drop/", b"drop0", 1), access_on)
            deleted, _ = client.call_many([(wire.WRITE, b"", command) for command in commands])
        self.assertIn(wire.first(wire.decode(deleted.value), 6), (b"drop/", b"drop/2"))

    def test_a_write_only_user_learns_no_lengths(self):
        self.ok(ADMIN, "put", "drop/large", "--stdin", stdin=b"x" * 1_048_000)
        append = ("--json", "append", "drop/large", "y" * 1000)
        self.assertIn(b"1049000", self.run_as(ADMIN, *append)[1])
        _, out, error = self.run_as(SHOP, *append)
        self.assertIn(b"VALUE_TOO_LARGE", out)
        self.assertNotIn(b"1049000", out + error)

    def test_a_write_only_user_deletes_a_range_in_steps(self):
        for number in range(5):
            self.ok(ADMIN, "put", f"drop/{number}", "v")
        done = json.loads(self.ok(SHOP, "--json", "del", "--prefix", "drop/", "--step", 2))
        self.assertEqual(done["deleted"], 5)

    def test_a_user_can_be_removed_while_frozen(self):
        self.ok(ADMIN, "freeze", "on")
        self.ok(ADMIN, "user", "remove", SHOP)

    def test_access_on_warns_the_caller_that_it_locks_out(self):
        self.ok(ADMIN, "access", "off")
        code, _, error = self.run_as(GUEST, "access", "on")
        self.assertEqual(code, OK)
        self.assertIn(b"no longer administer", error)


if __name__ == "__main__":
    unittest.main()
