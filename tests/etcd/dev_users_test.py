"""Users on a throwaway node without TLS."""

import base64
import contextlib
import os
import subprocess
import unittest
import urllib.error
import urllib.request

from cluster import free_ports
from etcd_client import GrpcClient, GrpcError
from processes import BIN, DIE_WITH_PARENT, spawn


class DevUsers(unittest.TestCase):
    def start(self, *flags, http_host="127.0.0.1"):
        self.ports = dict(zip(("client", "peer", "http", "etcd"), free_ports(4)))
        addresses = [
            f"--{name}-addr={http_host if name == 'http' else '127.0.0.1'}:{port}" for name, port in self.ports.items()
        ]
        node = self.enterContext(
            spawn(
                [*DIE_WITH_PARENT, BIN / "quorated", "--dev", *addresses, *flags],
                stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
                text=True,
            )
        )
        self.addCleanup(node.terminate)
        next(line for line in node.stdout if "etcdctl" in line)
        return self.enterContext(contextlib.closing(GrpcClient(("127.0.0.1", self.ports["etcd"]))))

    def http_status(self, credentials=None):
        headers = {"Authorization": "Basic " + base64.b64encode(credentials).decode()} if credentials else {}
        request = urllib.request.Request(f"http://127.0.0.1:{self.ports['http']}/v1/keys/app/a", headers=headers)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=30) as response:
                return response.status
        except urllib.error.HTTPError as error:
            with error:
                return error.code

    def cli_succeeds(self, *flags):
        command = [BIN / "quorate", "--endpoints", f"127.0.0.1:{self.ports['client']}", *flags, "get", "app/a"]
        environment = {**os.environ, "QUORATE_SECRET": "p" * 72}
        return subprocess.run(command, capture_output=True, timeout=60, env=environment).returncode == 0

    def test_permissions_hold_on_every_port(self):
        client = self.start()
        client.call("Put", key="app/a")
        self.assertEqual((self.http_status(), self.http_status(b"nobody:x"), self.cli_succeeds()), (200, 200, True))
        self.assertTrue(self.cli_succeeds("--user", "nobody"))
        client.call("Range", {"authorization": "Basic " + base64.b64encode(b"nobody:x").decode()}, key="app/a")
        for name in ("root", "app"):
            client.call("RoleAdd", name=name)
            client.call("UserAdd", name=name, password="p" * 72)
            client.call("UserGrantRole", user=name, role=name)
        client.call("RoleGrantPermission", name="app", perm={"permType": "READ", "key": "app/", "range_end": "app0"})
        lease = client.call("LeaseGrant", TTL=600).ID
        for key in ("app/a", "secret"):
            client.call("Put", key=key, lease=lease)
        client.call("AuthEnable")

        self.assertRaisesRegex(GrpcError, "user name is empty", client.call, "Range", key="app/a")
        self.assertRaisesRegex(
            GrpcError, "authentication failed", client.call, "Authenticate", name="app", password="x"
        )
        app = {"token": client.call("Authenticate", name="app", password="p" * 300).token}  # bcrypt uses 72 bytes
        self.assertEqual(client.call("Range", app, key="app/a").count, 1)
        self.assertEqual(client.call("RangeStream", app, key="app/", range_end="app0").range_response.count, 1)
        self.assertEqual(client.call("LeaseTimeToLive", app, ID=lease, keys=True).field("keys"), [b"app/a"])
        for method, fields in (
            ("Put", {"key": "app/a"}),
            ("RangeStream", {"key": "app/", "range_end": "z"}),
            ("LeaseKeepAlive", {"ID": lease}),
            ("AuthDisable", {}),
        ):
            self.assertRaisesRegex(GrpcError, "permission denied", client.call, method, app, **fields)
        self.assertEqual(
            [self.http_status(), self.http_status(b"app:x"), self.http_status(b"app:" + b"p" * 72)], [401, 401, 200]
        )
        self.assertEqual([self.cli_succeeds(), self.cli_succeeds("--user", "app")], [False, True])

        client.call("AuthDisable", {"token": client.call("Authenticate", name="root", password="p" * 72).token})
        self.assertTrue(self.cli_succeeds())

    def test_a_port_that_is_not_on_loopback_prevents_it(self):
        client = self.start("--insecure", http_host="0.0.0.0")
        self.assertRaisesRegex(GrpcError, "requires TLS", client.call, "RoleAdd", name="app")


if __name__ == "__main__":
    unittest.main()
