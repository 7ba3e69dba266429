"""etcd's calls that manage users and roles."""

import json
import unittest
from concurrent.futures import ThreadPoolExecutor

from etcd_client import GrpcClient, b64
from etcd_support import EtcdTest

DENIED = (7, "permission denied")
INVALID_MANAGEMENT = (3, "invalid auth management")
NO_PASSWORD = {"no_password": True}
HASH_OF_SECRET = "$2a$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW"


class AuthCalls(EtcdTest):
    """The certificate "client" is an administrator's. Access control is on between the tests."""

    size = 2
    tls = True
    prefix = "etcd/"

    def setUp(self):
        self.admin = self.grpc().call
        if not self.admin("UserList").users:
            self.fails((9, "root user does not exist"), self.admin, "AuthEnable")
            for name in ("root", "client", "operator"):
                self.admin("UserAdd", name=name, options=NO_PASSWORD)
            self.fails((9, "root user does not have root role"), self.admin, "AuthEnable")
            for name in ("root", "client", "operator"):
                self.admin("UserGrantRole", user=name, role="root")
        self.admin("AuthEnable")

    def fails(self, expected, function, *arguments, **fields):
        self.assertEqual(
            self.grpc_error(expected[0], function, *arguments, **fields).message, f"etcdserver: {expected[1]}"
        )

    def log_in(self, name, password="secret"):
        return self.grpc(
            self.cluster[2], metadata={"token": self.admin("Authenticate", name=name, password=password).token}
        )

    def add_user(self, name, *permissions):
        self.admin("UserAdd", name=name, hashedPassword=b64(HASH_OF_SECRET))
        self.admin("RoleAdd", name=name)
        self.admin("UserGrantRole", user=name, role=name)
        for kind, key, end in permissions:
            self.admin("RoleGrantPermission", name=name, perm={"permType": kind, "key": key, "range_end": end})
        return self.log_in(name)

    def native(self, kind, name):
        code, out, error = self.cluster.quorate(kind, "list", "--json", "--node", 1)
        self.assertEqual(code, 0, error)
        return next(one for one in json.loads(out)[f"{kind}s"] if one["name"] == name)

    def test_permissions_are_exact(self):
        name = 'system:a@b "ä"'
        user = self.add_user(name, ("READWRITE", "k", ""), ("READ", "a", "b"), ("READ", "b", "d"), ("WRITE", "x", "\0"))
        watch = user.stream("Watch")
        watch.send(create_request={"key": "a", "range_end": "d"})
        self.assertFalse(watch.receive().canceled)
        self.admin("Put", key="c")
        self.assertEqual(watch.receive().events[0].kv.key, b"c")
        self.assertEqual(user.call("Range", key="a", range_end="d").count, 1)
        lease = user.call("LeaseGrant", TTL=60).ID
        for key in ("k", "z"):
            user.call("Put", key=key, lease=lease)
        self.assertEqual(user.call("LeaseTimeToLive", ID=lease, keys=True)["keys"], [b"k"])
        user.call("LeaseRevoke", ID=lease)
        for method, key in (("Put", "k\0"), ("Put", "a"), ("Put", "w"), ("Range", "d"), ("Range", "x")):
            self.fails(DENIED, user.call, method, key=key)
        self.fails(DENIED, user.call, "Range", key="a", range_end="d\0")
        role = self.native("role", name)
        self.assertEqual([grant["prefix"] for grant in role["grants"]], ["etcd/a"])
        self.assertEqual(
            role["ranges"][2], {"first": "etcd/x", "last": "etcd0", "read": False, "write": True, "watch": False}
        )
        self.admin("RoleRevokePermission", role=name, key="k")
        self.fails(DENIED, user.call, "Range", key="k")
        self.fails((9, "permission is not granted to the role"), self.admin, "RoleRevokePermission", role=name, key="k")

    def test_a_user_reads_only_itself(self):
        user = self.add_user("self", ("READ", "s", "")).call
        self.assertEqual(user("UserGet", name="self").roles, ["self"])
        self.assertEqual(user("RoleGet", role="self").perm[0].key, b"s")
        for method, fields in {
            "UserGet": {"name": "root"},
            "RoleGet": {"role": "none"},
            "UserList": {},
            "RoleList": {},
            "AuthDisable": {},
            "UserGrantRole": {"user": "self", "role": "root"},
            "UserChangePassword": {"name": "self", "password": "new"},
        }.items():
            self.fails(DENIED, user, method, **fields)

    def test_root(self):
        self.assertNotIn("root", self.admin("RoleList").roles)
        self.admin("RoleAdd", name="root")
        self.assertEqual(self.admin("RoleGet", role="root").perm, [])
        self.fails(INVALID_MANAGEMENT, self.admin, "UserDelete", name="root")
        self.fails(INVALID_MANAGEMENT, self.admin, "RoleDelete", role="root")
        self.fails(INVALID_MANAGEMENT, self.admin, "UserRevokeRole", name="root", role="root")
        self.admin("AuthDisable")
        self.assertFalse(self.admin("/etcdserverpb.Auth/AuthStatus").enabled)

    def test_changes_keep_quotas_and_passwords(self):
        old = self.add_user("quota")
        self.cluster.administer("user", "set", "quota", "--limits", "watches=7")
        self.admin("UserChangePassword", name="quota", password="new")
        self.fails((16, "invalid auth token"), old.call, "UserGet", name="quota")
        self.admin("RoleDelete", role="quota")
        self.assertEqual(self.log_in("quota", "new").call("UserGet", name="quota").roles, [])
        self.assertEqual(self.native("user", "quota")["watches"], 7)

    def test_the_same_password_works_after_it_is_set_again(self):
        self.add_user("again")
        self.log_in("again")  # Only the second login connects the pooled client.
        self.admin("UserChangePassword", name="again", password="secret")
        self.assertEqual(self.log_in("again").call("UserGet", name="again").roles, ["again"])

    def test_concurrent_changes_of_the_callers_own_role_all_succeed(self):
        self.admin("RoleAdd", name="many")
        self.admin("UserGrantRole", user="client", role="many")
        clients = [self.grpc(node) for node in self.cluster]
        wanted = [(b"%02d/" % number, b"%02d0" % number) for number in range(70)]
        for call in [
            clients[number % 2].start("RoleGrantPermission", name="many", perm={"key": key, "range_end": end})
            for number, (key, end) in enumerate(wanted)
        ]:
            call.result()
        self.assertEqual([(one.key, one.range_end) for one in self.admin("RoleGet", role="many").perm], wanted)

    def test_what_has_no_exact_form_is_rejected(self):
        for fields in (
            {"name": "*"},
            {"name": "?"},
            {"name": "a\nb"},
            {"name": "n" * 65},
            {"password": "p" * 73},
            {"password": "a\0b"},
            {"hashedPassword": b64(HASH_OF_SECRET.replace("$04$", "$31$"))},
        ):
            self.grpc_error(3, self.admin, "UserAdd", **{"name": "new", **fields})
        self.cluster.administer("role", "set", "wide", "--grant-all-keys", "read")
        self.grpc_error(3, self.admin, "RoleRevokePermission", role="wide", key="\0", range_end="\0")
        self.grpc_error(3, self.admin, "RoleGrantPermission", name="wide", perm={"key": "k" * 4096})
        self.fails(
            INVALID_MANAGEMENT, self.admin, "RoleGrantPermission", name="wide", perm={"key": "b", "range_end": "a"}
        )

    def test_json(self):
        permission = {"permType": "WRITE", "key": b64("j")}
        for path, body in (
            ("add", {"name": "json"}),
            ("grant", {"name": "json", "perm": permission}),
            ("get", {"role": "json"}),
        ):
            reply = self.gateway().call(f"auth/role/{path}", **body)
        self.assertEqual(reply["perm"], [permission])


class ConcurrentChanges(EtcdTest):
    """A global prefix makes each change wait, so they all overlap."""

    size = 2
    tls = True
    wait = "100ms"
    count = 100
    entries_per_change = 3  # a notice and the change, and room for the leader's own entries

    def setUp(self):
        self.cluster.administer("global", "add", "g/", "--wait", self.wait)
        self.clients = [self.grpc(node) for node in self.cluster]
        self.admin = self.clients[0].call

    def at_once(self, method, requests):
        for call in [self.clients[number % 2].start(method, **fields) for number, fields in enumerate(requests)]:
            call.result()

    def revision(self):
        return self.admin("Put", key="k").header.revision

    def test_different_users_and_roles(self):
        names = [f"name{number}" for number in range(self.count)]
        first = self.revision()
        self.at_once("UserAdd", [{"name": name, "hashedPassword": b64(HASH_OF_SECRET)} for name in names])
        self.at_once("UserChangePassword", [{"name": name, "password": name} for name in names[:4]])
        self.at_once("RoleAdd", [{"name": name} for name in names])
        self.at_once("RoleGrantPermission", [{"name": name, "perm": {"key": name}} for name in names])
        self.at_once("UserGrantRole", [{"user": name, "role": name} for name in names])
        self.assertEqual([self.admin("UserGet", name=name).roles for name in names], [[name] for name in names])
        self.at_once("RoleDelete", [{"role": name} for name in names])
        self.assertLess(self.revision() - first, (5 * self.count + 4) * self.entries_per_change)

    def test_no_update_of_one_user_is_lost(self):
        roles = list("abcdef")
        self.admin("UserAdd", name="shared", options=NO_PASSWORD)
        self.at_once("RoleAdd", [{"name": role} for role in roles])
        self.at_once("UserGrantRole", [{"user": "shared", "role": role} for role in roles])
        self.assertEqual(self.admin("UserGet", name="shared").roles, roles)
        self.at_once("RoleDelete", [{"role": role} for role in roles[1:]])
        self.assertEqual(self.admin("UserGet", name="shared").roles, ["a"])

    def test_changes_of_its_users_do_not_starve_the_removal_of_a_role(self):
        users, roles = ["ann", "bob"], [f"later{number}" for number in range(12)]
        self.at_once("UserAdd", [{"name": user, "options": NO_PASSWORD} for user in users])
        self.at_once("RoleAdd", [{"name": role} for role in ("old", *roles)])
        self.at_once("UserGrantRole", [{"user": user, "role": "old"} for user in users])
        first, client = self.revision(), self.clients[0]
        calls = [client.start("UserGrantRole", user=user, role=roles[0]) for user in users]
        removal = client.start("RoleDelete", role="old")
        calls[0].result()
        calls += [client.start("UserGrantRole", user=user, role=role) for role in roles[1:] for user in users]
        last = max(call.result().header.revision for call in calls[1:])
        self.assertLess(removal.result().header.revision, (first + last) / 2)

    def test_the_command_line(self):
        names = {f"cli{number}" for number in range(16)}
        with ThreadPoolExecutor(len(names)) as pool:
            done = list(pool.map(lambda name: self.cluster.quorate("--deadline", "30s", "user", "set", name), names))
        self.assertEqual([error for code, _, error in done if code], [])
        self.assertLessEqual(names, set(self.admin("UserList").users))


class RemovedRoles(EtcdTest):
    size = 1
    tls = True

    def roles(self, user):
        return self.grpc().call("UserGet", name=user).roles

    def test_a_removed_role_does_not_return_and_cannot_be_assigned(self):
        for words in ("role set kept", "role set temp", "user set intern --roles kept,temp", "role remove temp"):
            self.cluster.administer(*words.split())
        code, out, error = self.cluster.quorate("user", "set", "intern", "--roles", "temp", "--new-secret")
        self.assertEqual((code, out), (2, b""))
        self.assertRegex(error.decode(), "INVALID.*role .temp. does not exist")
        failure = self.grpc_error(9, self.grpc().call, "UserGrantRole", user="intern", role="temp")
        self.assertEqual(failure.message, "etcdserver: role name not found")
        self.cluster.administer("role", "set", "temp", "--admin")
        self.assertEqual(self.roles("intern"), ["kept"])


class Plaintext(EtcdTest):
    tls = True
    flags = ("--tls", "mixed")
    prefix = None

    def test_changes_need_tls(self):
        client = GrpcClient(self.cluster[1].etcd_address)
        self.addCleanup(client.close)
        self.assertIn("TLS", self.grpc_error(9, client.call, "UserAdd", name="root", password="secret").message)
        self.assertEqual(client.call("UserList").users, [])


if __name__ == "__main__":
    unittest.main()
