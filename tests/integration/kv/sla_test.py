"""An SLA never discards the token or the past state of a read, in the CLI or on /v1/."""

import http.client
import os
import unittest
from urllib.parse import urlencode

from support import OK, REFUSED, USAGE, ClusterTest

SLA = "bounded:1s@1s > eventual"


def from_the_future(token):
    """Returns a valid token whose index the cluster has not reached."""
    text = "-".join([*token.split("-")[:-2], str(1 << 40)])
    checksum = 0x811C9DC5  # FNV-1a
    for byte in text.encode():
        checksum = (checksum ^ byte) * 0x01000193 % (1 << 32)
    return f"{text}-{checksum:08x}"


class SlaWithLevel(ClusterTest):
    size = 1

    def setUp(self):
        self.token = self.json("put", "price", "1")["token"]

    def ask(self, path, parameters):
        connection = http.client.HTTPConnection(self.cluster[1].host, self.cluster[1].http_port, timeout=60)
        self.addCleanup(connection.close)
        connection.request("GET", path + urlencode({**parameters, "sla": SLA}))
        reply = connection.getresponse()
        return reply.status, reply.read().decode()

    def test_the_command_line_with_a_level_from_any_source(self):
        level_file, both_file = self.cluster.directory / "level.conf", self.cluster.directory / "both.conf"
        for level, code, message in (
            (f"session:{self.token}", OK, b""),
            (f"session:{from_the_future(self.token)}", REFUSED, b"FUTURE_TOKEN"),
            (f"as-of:{self.token}", USAGE, b"omit one"),
        ):
            level_file.write_text(f"get.read = {level}\n", encoding="utf-8")
            both_file.write_text(f"get.read = {level}\nget.sla = {SLA}\n", encoding="utf-8")
            for flags, variables in (
                (("--sla", SLA, "--read", level), {}),
                (("--sla", SLA), {"QUORATE_READ": level}),
                (("--sla", SLA, "--config", level_file), {}),
                (("--config", both_file), {}),
            ):
                got, _, error = self.quorate("get", "price", *flags, env={**os.environ, **variables})
                self.assertEqual(got, code, (level, flags, error))
                self.assertIn(message, error)

    def test_http(self):
        for path in ("/v1/keys/price?", "/v1/keys?key=price&"):
            for parameters in ({}, {"read": f"session:{self.token}"}, {"read": "eventual"}, {"on-unmet": "wait"}):
                self.assertEqual(self.ask(path, parameters)[0], 200, parameters)
            self.assertIn("FUTURE_TOKEN", self.ask(path, {"read": f"session:{from_the_future(self.token)}"})[1])
            for parameters in (
                {"read": f"as-of:{self.token}"},
                {"read": "strong"},
                {"read": f"bounded:1s,session:{self.token}"},
                {"on-unmet": "serve"},
            ):
                status, body = self.ask(path, parameters)
                self.assertEqual(status, 400, parameters)
                self.assertIn("omit one", body)


if __name__ == "__main__":
    unittest.main()
