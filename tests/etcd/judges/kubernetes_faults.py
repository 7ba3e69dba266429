"""Two Kubernetes API servers, one without its cache, serve writes and watches while Quorate's nodes fail."""

import contextlib
import http.client
import json
import random
import ssl
import time

import faults
from cluster import free_ports, wait_until

MAPS = "/api/v1/namespaces/default/configmaps"
MODES = {"cached": (), "direct": ("--watch-cache=false",)}
WRITES_PER_FAULT = 100
FAILURES = (OSError, http.client.HTTPException, ValueError)


def version_of(item):
    return int(item["metadata"]["resourceVersion"])


class Server:
    def __init__(self, directory, port):
        self.directory, self.port = directory, port

    @contextlib.contextmanager
    def open(self, method, path, body=None):
        tls = ssl.create_default_context(cafile=self.directory / "apiserver.crt")
        token = (self.directory / "token").read_text().strip()
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        with contextlib.closing(
            http.client.HTTPSConnection("127.0.0.1", self.port, timeout=30, context=tls)
        ) as connection:
            connection.request(method, path, body and json.dumps(body), headers)
            with connection.getresponse() as response:
                yield response

    def ask(self, method, path, body=None):
        """Returns the object, or None after any failure."""
        with contextlib.suppress(*FAILURES), self.open(method, path, body) as response:
            return json.load(response) if response.status < 300 else None
        return None

    def list(self):
        return wait_until(lambda: self.ask("GET", MAPS), faults.TIMEOUT, "the API server serves no list", 0.5)


class Writer:
    """Creates, updates and deletes ConfigMaps. An object is left alone after a request with an unknown outcome."""

    def __init__(self, servers):
        self.servers, self.chance = servers, random.Random(1)
        self.objects, self.deleted = {}, set()
        self.acknowledged, self.times = [], []  # (version, event type, name), with version 0 for deletes
        self.created = self.failures = 0

    def step(self):
        server, choice = self.chance.choice(self.servers), self.chance.random()
        if choice < 0.4 or not self.objects:
            self.created += 1
            name, kind = f"m{self.created}", "ADDED"
            reply = server.ask("POST", MAPS, {"metadata": {"name": name}, "data": {"n": "0"}})
        else:
            name, kind = self.chance.choice(list(self.objects)), "MODIFIED" if choice < 0.85 else "DELETED"
            old = self.objects.pop(name)
            reply = (
                server.ask("DELETE", f"{MAPS}/{name}")
                if kind == "DELETED"
                else server.ask("PUT", f"{MAPS}/{name}", old | {"data": {"n": str(version_of(old))}})
            )
        if not reply:
            self.failures += 1
            return
        if kind == "DELETED":
            self.deleted.add(name)
        else:
            self.objects[name] = reply
        self.times.append(time.monotonic())
        self.acknowledged.append((0 if kind == "DELETED" else version_of(reply), kind, name))


class Watcher:
    """Resumes from its last version. If the server has lost that version, it lists again, which is counted."""

    def __init__(self, server):
        self.server, self.events, self.relists = server, [], []
        self.gaps = []  # the versions before and after each new list
        self.position = version_of(server.list())

    def step(self):
        path = f"{MAPS}?watch=1&timeoutSeconds=3&resourceVersion={self.position}"
        with contextlib.suppress(*FAILURES), self.server.open("GET", path) as response:
            for event in map(json.loads, response if response.status == 200 else ()):
                item = event["object"]
                if event["type"] != "ERROR":
                    self.events.append((version_of(item), event["type"], item["metadata"]["name"]))
                    self.position = version_of(item)
                elif item["code"] == http.client.GONE:
                    self.relists.append(item["message"])
                    self.gaps.append((self.position, version_of(self.server.list())))
                    self.position = self.gaps[-1][1]


def watch_problems(acknowledged, events):
    """Both lists hold (version, event type, name)."""
    seen = {(0 if kind == "DELETED" else version, kind, name) for version, kind, name in events}
    return [f"{change} was not delivered" for change in acknowledged if change not in seen] + [
        f"{later} came after {earlier}" for earlier, later in zip(events, events[1:]) if later[0] <= earlier[0]
    ]


def list_problems(objects, deleted, listed):
    found = {item["metadata"]["name"]: (version_of(item), item["data"]) for item in listed}
    return [
        f"{name} is {found.get(name)}, not version {version_of(item)}"
        for name, item in objects.items()
        if found.get(name) != (version_of(item), item["data"])
    ] + [f"{name} was deleted" for name in deleted & found.keys()]


def start_servers(stack, cluster, directory):
    urls, servers = ",".join(f"http://{node.etcd_endpoint}" for node in cluster), {}
    for (mode, flags), port in zip(MODES.items(), free_ports(len(MODES))):
        command = [faults.HERE / "serve_kubernetes.sh", directory, port, urls, "/registry", *flags]
        stack.callback(stack.enter_context(faults.running(command, directory / f"{mode}.log")).kill)
        server = servers[mode] = Server(directory, port)
        wait_until(
            lambda: server.ask("GET", "/api/v1/namespaces/default"), faults.TIMEOUT, f"no {mode} server is ready", 0.5
        )
    return servers


def judge(cluster, directory, checks):
    with contextlib.ExitStack() as stack:
        servers = start_servers(stack, cluster, directory)
        writer, watchers = Writer(list(servers.values())), {mode: Watcher(server) for mode, server in servers.items()}
        for watcher in watchers.values():
            stack.enter_context(faults.repeating(watcher.step, 0.1))
        with faults.repeating(writer.step, 0.03):

            def work():
                faults.await_more(writer.acknowledged, WRITES_PER_FAULT, "the writer")

            work()
            for fault in faults.inject(cluster, work):
                checks.empty(
                    f"writes continue and no watch must list again when {fault}",
                    [f"{mode}: {reason}" for mode, watcher in watchers.items() for reason in watcher.relists],
                )
        last = wait_until(
            lambda: servers["direct"].ask("POST", MAPS, {"metadata": {"generateName": "last"}, "data": {"n": "0"}}),
            faults.TIMEOUT,
            "the last write failed",
            0.5,
        )
        for mode, watcher in watchers.items():
            wait_until(lambda: watcher.position >= version_of(last), faults.TIMEOUT, f"the {mode} watch is stuck", 0.2)
            checks.empty(
                f"{mode}: the watch delivers every acknowledged change once, in order",
                watch_problems(writer.acknowledged, watcher.events),
            )
            checks.empty(
                f"{mode}: the list has every acknowledged object, and no deleted one",
                list_problems(writer.objects, writer.deleted, servers[mode].list()["items"]),
            )
        print(
            f"NOTE  {len(writer.acknowledged)} writes were acknowledged and {writer.failures} failed. "
            f"The longest pause was {faults.longest_gap(writer.times):.1f} s"
        )
