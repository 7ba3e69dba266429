#!/usr/bin/env python3
"""Sends random KV requests to the etcd port, and compares every response with a model's.

KV_SEED and KV_REQUESTS select another or a longer run. With KV_ETCD=HOST:PORT, the same requests also go to that etcd, whose keys
are deleted, and both servers must give the model's responses.
"""

import bisect
import os
import random
import reprlib
import unittest

from etcd_client import GrpcClient, GrpcError
from etcd_support import EtcdTest
from kv_model import LEASES, Generator, Model, Rejected

SEED = int(os.environ.get("KV_SEED", 1))
REQUESTS = int(os.environ.get("KV_REQUESTS", 600))
SHORT = reprlib.Repr()
SHORT.maxlevel = SHORT.maxlist = SHORT.maxdict = SHORT.maxother = 30


def converted(value, convert, name=""):
    """Converts all revisions, and omits the fields that have their default value."""
    if isinstance(value, list):
        return [converted(one, convert) for one in value]
    if isinstance(value, dict):
        if name == "header":
            value = {"revision": value.get("revision")}
        fields = {field: converted(one, convert, field) for field, one in value.items()}
        return {field: one for field, one in fields.items() if one or field.startswith(("request_", "response_"))}
    return convert(name, value) if name.endswith("revision") and value else value


class Server:
    """Maps the consecutive revisions of the model to those of a server, and back."""

    def __init__(self, client):
        self.client = client
        for lease in LEASES:
            try:
                client.call("LeaseGrant", ID=lease, TTL=36000)
            except GrpcError as error:
                assert "already exists" in error.message, error
        client.call("Put", key="a")
        self.revisions = [0, client.call("DeleteRange", key=b"\0", range_end=b"\0").header.revision]

    def to_server(self, _name, revision):
        return self.revisions[revision] if 0 < revision < len(self.revisions) else revision

    def to_model(self, name, revision):
        """A header may name an index that changed no key."""
        found = bisect.bisect_right(self.revisions, revision) - 1
        return found if name == "revision" or self.revisions[found] == revision else f"unknown revision {revision}"

    def call(self, method, request, revision_after):
        try:
            response = self.client.call(method, **converted(request, self.to_server))
        except GrpcError as error:
            return error.code, error.message
        if revision_after == len(self.revisions):
            self.revisions.append(response.header.revision)
        return converted(response, self.to_model)


class Differential(EtcdTest):
    prefix = "p\x7f"

    def compare(self, servers, requests, large=False):
        model = Model()
        generator = Generator(random.Random(SEED), model, large)
        opening = [("Put", {"key": b"a"}), ("Compact", {"revision": 2})]
        for number in range(requests):
            method, request = opening[number] if number < len(opening) else generator.request()
            try:
                allowed = [converted(model.call(method, request), lambda _, revision: revision)]
            except Rejected as rejected:
                allowed = rejected.args
            for name, server in servers.items():
                actual = server.call(method, request, model.revision)
                if actual not in allowed:
                    self.fail(
                        f"seed {SEED}, request {number}: {method} {SHORT.repr(request)}\n"
                        f"model: {SHORT.repr(allowed)}\n{name}: {SHORT.repr(actual)}"
                    )

    def servers(self):
        servers = {"quorate": Server(self.grpc())}
        if "KV_ETCD" in os.environ:
            host, _, port = os.environ["KV_ETCD"].rpartition(":")
            client = GrpcClient((host, int(port)))
            self.addCleanup(client.close)
            servers["etcd"] = Server(client)
        return servers

    def test_small_values(self):
        self.compare(self.servers(), REQUESTS)

    def test_values_that_exceed_native_pages_and_results(self):
        self.compare(self.servers(), REQUESTS // 10, large=True)

    def test_a_server_that_ignores_the_limit_is_detected(self):
        server = Server(self.grpc())
        call = server.call
        server.call = lambda method, request, revision: call(method, {**request, "limit": 0}, revision)
        with self.assertRaisesRegex(AssertionError, "Range"):
            self.compare({"faulty": server}, 600)


if __name__ == "__main__":
    unittest.main()
