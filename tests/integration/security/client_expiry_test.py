"""The warnings of the CLI and of `quorate doctor` about client certificates that expire soon."""

import json
import unittest

from cluster import wait_until
from security_support import ADMIN, GUEST, SHOP, SecureCluster, issue_expiring, needs_faketime
from support import OK


class ClientExpiry(SecureCluster):
    def findings(self):
        lines = map(json.loads, self.run_as(ADMIN, "--json", "doctor")[1].splitlines())
        return [line["what"] for line in lines if line["finding"] == "CLIENT CERT"]

    @needs_faketime
    def test_warnings_last_until_the_renewal(self):
        issue_expiring(self.certs, 1, "--clients", SHOP)
        issue_expiring(self.certs, 10, "--clients", GUEST)
        self.assertEqual(self.findings(), [])
        code, out, error = self.run_as(SHOP, "--json", "put", "key", "value")
        self.assertEqual((code, json.loads(out)["error"]), (OK, None))
        self.assertRegex(error.decode(), r"\Aquorate: warning: .*shop.crt expires in 2[34] hours.*\n\Z")
        for command in (("export",), ("backup", "-")):
            self.assertIsInstance(json.loads(self.run_as(SHOP, "--json", *command)[2]), dict)
        self.ok(SHOP, "status")
        self.assertEqual(self.request(GUEST, "GET", "/v1/keys/key")[0], 200)
        shop, guest = self.findings()
        self.assertRegex(shop, "'shop'.* from 127.0.0.1 to the client port")
        self.assertRegex(guest, "'guest'.* to the HTTP port")

        # Only one of the three nodes sees the new certificate.
        self.cluster.certify("--clients", SHOP, "--renew")
        self.assertEqual(self.request(SHOP, "GET", "/v1/keys/key")[0], 200)
        wait_until(lambda: len(self.findings()) == 1, 30, "the replaced certificate is still reported")
        self.assertIn("'guest'", self.findings()[0])
        self.assertEqual(self.run_as(SHOP, "get", "key"), (OK, b"value", b""))

        names = [f"job{number}" for number in range(22)]
        issue_expiring(self.certs, 20, "--clients", ",".join(names))
        for name in names:
            self.request(name, "GET", "/healthz")
        self.assertEqual(self.findings()[20:], ["further client certificates expire soon (at least 3)"])


if __name__ == "__main__":
    unittest.main()
