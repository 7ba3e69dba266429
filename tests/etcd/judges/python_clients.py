#!/usr/bin/python3
"""python_clients.py HOST:PORT[,HOST:PORT...]: checks Debian's etcd3 (gRPC) and etcd3gw (JSON), and the JSON format."""
import base64
import http.client
import json
import os
import signal
import sys
import time

os.environ["no_proxy"] = "*"
import etcd3  # noqa: E402
import etcd3gw  # noqa: E402

if len(sys.argv) != 2:
    print(__doc__, file=sys.stderr)
    sys.exit(2)
ENDPOINTS = [(e.rsplit(":", 1)[0], int(e.rsplit(":", 1)[1])) for e in sys.argv[1].replace("http://", "").split(",")]
ROOT = f"/judge{os.getpid()}x{int(time.time())}/"
grpc = etcd3.client(*ENDPOINTS[0], timeout=10, grpc_options=[("grpc.enable_http_proxy", 0)])
gateway = etcd3gw.Etcd3Client(*ENDPOINTS[-1], timeout=10, api_path="/v3/")  # etcd 3.4 lacks its default, /v3alpha/


def same(seen, expected):
    assert seen == expected, f"expected {expected!r}, saw {seen!r}"


def b64(text):
    return base64.b64encode(text.encode()).decode()


def ask(path, body=None):
    connection = http.client.HTTPConnection(*ENDPOINTS[-1], timeout=10)
    connection.request("GET" if body is None else "POST", path, None if body is None else json.dumps(body))
    return connection.getresponse()


def etcd3_reads_writes_and_replaces():
    grpc.put(ROOT + "a", "1")
    same([grpc.replace(ROOT + "a", "1", "2"), grpc.replace(ROOT + "a", "1", "3")], [True, False])
    value, meta = grpc.get(ROOT + "a")
    same((value, meta.version), (b"2", 2))


def etcd3_watches():
    events, cancel = grpc.watch_prefix(ROOT + "w/")
    gateway.put(ROOT + "w/a", "1")
    same(next(events).value, b"1")
    cancel()


def etcd3_leases_and_locks():
    lease = grpc.lease(30)
    grpc.put(ROOT + "l", "x", lease=lease)
    same((lease.refresh()[0].TTL, list(lease.keys)), (30, [(ROOT + "l").encode()]))
    lease.revoke()
    with grpc.lock(ROOT + "lock") as lock:
        same(lock.is_acquired(), True)


def etcd3_finds_the_leader():
    assert grpc.status().leader is not None


def etcd3gw_reads_writes_and_creates():
    same([gateway.create(ROOT + "g/a", "1"), gateway.create(ROOT + "g/a", "2")], [True, False])
    same([value for value, _ in gateway.get_prefix(ROOT + "g/")], [b"1"])
    same(gateway.delete(ROOT + "g/a"), True)


def etcd3gw_watches():
    events, cancel = gateway.watch_prefix(ROOT + "gw/")
    time.sleep(0.5)
    grpc.put(ROOT + "gw/a", "1")
    same(next(events)["kv"]["value"], b"1")
    cancel()


def etcd3gw_leases_and_locks():
    lease = gateway.lease(30)
    gateway.put(ROOT + "gl", "x", lease=lease)
    same((lease.refresh(), lease.keys()), (30, [(ROOT + "gl").encode()]))
    lease.revoke()
    with gateway.lock(ROOT + "glock") as lock:
        same(lock.is_acquired(), True)


def version_has_numbers_only():
    version = json.load(ask("/version"))
    assert all(part.isdigit() for name in ("etcdserver", "etcdcluster") for part in version[name].split(".")), version


def health():
    same(json.load(ask("/health"))["health"], "true")


def json_has_numbers_as_strings_and_no_defaults():
    answer = json.load(ask("/v3/kv/range", {"key": b64(ROOT + "none")}))
    same((list(answer), type(answer["header"]["revision"])), (["header"], str))
    same(json.load(ask("/v3/lease/keepalive", {"ID": "12345"}))["result"].get("TTL"), None)


def json_errors_have_code_and_text():
    response = ask("/v3/kv/put", {"key": b64(ROOT + "e"), "lease": 12345})
    error = json.load(response)
    same((response.status, error["code"], error["message"]), (404, 5, "etcdserver: requested lease not found"))


def json_watches_are_chunked_lines():
    response = ask("/v3/watch", {"create_request": {"key": b64(ROOT + "c")}})
    same((response.chunked, json.loads(response.readline())["result"]["created"]), (True, True))
    grpc.put(ROOT + "c", "1")
    same(list(json.loads(response.readline())["result"]["events"][0]), ["kv"])


def too_late(*_):
    raise TimeoutError("the check took more than 15 s")


signal.signal(signal.SIGALRM, too_late)
CHECKS = [
    etcd3_reads_writes_and_replaces,
    etcd3_watches,
    etcd3_leases_and_locks,
    etcd3_finds_the_leader,
    etcd3gw_reads_writes_and_creates,
    etcd3gw_watches,
    etcd3gw_leases_and_locks,
    version_has_numbers_only,
    health,
    json_has_numbers_as_strings_and_no_defaults,
    json_errors_have_code_and_text,
    json_watches_are_chunked_lines,
]
wrong = 0
for check in CHECKS:
    signal.alarm(15)
    try:
        check()
        print("RIGHT", check.__name__.replace("_", " "))
    except Exception as error:
        wrong += 1
        print(f"WRONG {check.__name__.replace('_', ' ')}: {error!r}"[:300])
signal.alarm(0)
try:
    grpc.delete_prefix(ROOT)
finally:
    print(f"{len(CHECKS) - wrong} passed, {wrong} failed", flush=True)
    os._exit(1 if wrong else 0)  # the clients' watch threads do not end
