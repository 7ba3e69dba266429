"""Workloads for own_programs_test.py: guarantee_programs.py NAME. Each asserts the guarantees of the HTTP or etcd port."""

import itertools
import json
import os
import sys
import time
from http.client import HTTPConnection, HTTPException

from etcd_client import GrpcClient, GrpcError

HTTP = os.environ["QUORATE_HTTP_ENDPOINTS"].split(",")
ETCD = [("127.0.0.1", int(address.split(":")[1])) for address in os.environ["ETCDCTL_ENDPOINTS"].split(",")]
ERRORS = (OSError, HTTPException, GrpcError)
ETCD_CLIENTS: dict[int, GrpcClient] = {}


def retry(call, *arguments):
    while True:
        try:
            return call(*arguments)
        except ERRORS:
            time.sleep(0.2)


def request(node, method, path, body=None):
    connection = HTTPConnection(node)
    connection.request(method, "/v1/" + path, body, {"Content-Type": "application/json"})
    return connection.getresponse()


def http_put(key):
    """Returns whether the write was executed, or None if that is unknown."""
    reply = request(HTTP[0], "PUT", f"keys/{key}")
    document = json.load(reply)
    assert reply.status == 200 or document["error"]["maybe_applied"] == (reply.status == 504), document
    return {200: True, 503: False, 504: None}[reply.status]


def http_list(node, is_weak):
    """Returns the node that has answered, and the keys."""
    level = "bounded:1ms&on-unmet=serve" if node == 2 else "eventual"
    reply = request(HTTP[node], "GET", f"keys?prefix=k&read={level if is_weak else 'strong'}")
    if reply.status == 503:
        raise OSError(json.load(reply))
    return reply.headers["Quorate-Node"], {json.loads(line)["key"] for line in reply.read().splitlines()}


def etcd_put(key):
    try:
        GrpcClient(ETCD[0]).call("Put", key=key)
    except GrpcError as error:
        return False if "no leader" in str(error) else None
    return True


def etcd_list(node, is_weak):
    """Returns the connection, which stands for its member, and the keys. A connection is kept until a call fails."""
    client = ETCD_CLIENTS.pop(node, None) or GrpcClient(ETCD[node])
    items = client.call("Range", key="k", range_end="l", serializable=is_weak).kvs
    ETCD_CLIENTS[node] = client
    return client, {item.key.decode() for item in items}


def growing_set(put, list_keys):
    """Acknowledged writes are present, rejected ones are absent, and no member goes back."""
    executed, seen = {}, {}
    for keys in (("k1", "k2"), ("k3", "k4")):
        for key in keys:
            try:
                executed[key] = put(key)
            except ERRORS:
                executed[key] = None
        for node in (0, 1, 2, 0, 1, 2):
            member, listed = retry(list_keys, node, True)
            assert seen.get(member, set()) <= listed, (member, seen, listed)
            seen[member] = listed
    _, final = retry(list_keys, 0, False)
    assert all(outcome in (None, key in final) for key, outcome in executed.items()), (executed, final)


def http_watch():
    """A `complete` event follows only whole transactions, and states the lag of its stream."""
    body = json.dumps({"then": [{"operation": "put", "key": key, "value": ""} for key in ("k1", "k2")]})
    assert request(HTTP[0], "POST", "txn", body).status == 200
    for node in itertools.cycle(HTTP):
        began, keys = time.monotonic(), []
        for line in request(node, "GET", "watch?prefix=k&from=1"):
            event = json.loads(line[5:]) if line.startswith(b"data:") else {}
            keys += [event["key"]] if "key" in event else []
            if keys and "age_ms" in event:
                assert keys == ["k1", "k2"] and event["age_ms"] / 1000 > time.monotonic() - began - 2, (keys, event)
                return


if __name__ == "__main__":
    {
        "http": lambda: growing_set(http_put, http_list),
        "etcd": lambda: growing_set(etcd_put, etcd_list),
        "watch": lambda: retry(http_watch),
    }[sys.argv[1]]()
