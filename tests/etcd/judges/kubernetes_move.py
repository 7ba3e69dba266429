"""A Kubernetes control plane with kubeadm's certificates keeps running while its store moves to Quorate and back."""

import base64
import contextlib
import math

import faults
import kubeadm
from cluster import wait_until
from control_plane import PODS, ControlPlane
from kubernetes_faults import MAPS, Watcher, Writer, list_problems, version_of, watch_problems

REPLICAS = 200
ROLLOUT_TIMEOUT = 600
WRITES_PER_STAGE = 30
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
WIDGETS = "/apis/judge.invalid/v1/widgets"
WIDGET_DEFINITION = {
    "metadata": {"name": "widgets.judge.invalid"},
    "spec": {
        "group": "judge.invalid",
        "scope": "Cluster",
        "names": {"kind": "Widget", "plural": "widgets"},
        "versions": [
            {
                "name": "v1",
                "served": True,
                "storage": True,
                "schema": {"openAPIV3Schema": {"type": "object", "properties": {"size": {"type": "integer"}}}},
            }
        ],
    },
}
WRITER_KEYS = "/registry/configmaps/default/"


def outside_gaps(acknowledged, gaps):
    """Returns the changes that a watch must deliver. A gap holds its version at an error, and that of the next list.
    A delete has no version, but lies between the writes before and after it."""
    versions, required = [version for version, _, _ in acknowledged], []
    for index, change in enumerate(acknowledged):
        earliest = change[0] or max(versions[:index], default=0) + 1
        latest = change[0] or next(filter(None, versions[index:]), math.inf) - 1
        if not any(start < latest and earliest <= end for start, end in gaps):
            required.append(change)
    return required


def loss_problems(before, after):
    return [
        f"{name} was {value} and is {after.get(name)}" for name, value in before.items() if after.get(name) != value
    ]


def stored(store, prefix, field):
    """Reads the store itself, because the API server's cache could hide a loss."""
    items = store.ask("get", "--prefix", "--keys-only", prefix)["kvs"]
    return {base64.b64decode(item["key"]).decode().removeprefix(prefix): item[field] for item in items}


def deployment(image, replicas):
    labels = {"app": "web"}
    return {
        "metadata": {"name": "web"},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": labels},
            "template": {
                "metadata": {"labels": labels},
                "spec": {"containers": [{"name": "web", "image": f"judge.invalid/{image}"}]},
            },
        },
    }


class Scenario:
    def __init__(self, stack, store, directory, checks):
        self.store, self.checks, self.plane = store, checks, ControlPlane(stack, store, directory)
        self.writer, self.watcher = Writer([self.plane.server]), Watcher(self.plane.server)
        stack.enter_context(faults.repeating(self.watcher.step, 0.1))

    def add_widgets(self):
        for size in range(10):
            self.plane.insist(
                "POST",
                WIDGETS,
                {
                    "apiVersion": "judge.invalid/v1",
                    "kind": "Widget",
                    "metadata": {"generateName": "widget"},
                    "size": size,
                },
            )

    def running_pods(self, image):
        """Says for each pod whether it runs the image."""
        return [
            pod["status"]["phase"] == "Running" and pod["spec"]["containers"][0]["image"].endswith(f"/{image}")
            for pod in self.plane.insist("GET", PODS)["items"]
        ]

    def await_rollout(self, image, replicas):
        wait_until(
            lambda: self.running_pods(image) == [True] * replicas, ROLLOUT_TIMEOUT, f"the {image} pods do not run", 2
        )
        self.checks.empty(f"{replicas} pods run the {image} image", [])

    def inventory(self):
        """Returns what no client changes during a move."""
        keys = {
            key: revision
            for key, revision in stored(self.store, "/registry/", "create_revision").items()
            if not f"/registry/{key}".startswith(WRITER_KEYS)
        }
        items = [item for path in (PODS, WIDGETS) for item in self.plane.insist("GET", path)["items"]]
        return keys | {item["metadata"]["uid"]: item for item in items}

    @contextlib.contextmanager
    def stage(self, name):
        """Writes and watches ConfigMaps before, during and after the block."""
        writer, watcher = self.writer, self.watcher
        writes, gaps = len(writer.times), len(watcher.gaps)
        with faults.repeating(writer.step, 0.1):
            faults.await_more(writer.acknowledged, WRITES_PER_STAGE, "the writer")
            yield
            faults.await_more(writer.acknowledged, WRITES_PER_STAGE, "the writer")
            faults.await_more(watcher.events, WRITES_PER_STAGE, "the watch")
        last = self.plane.insist("POST", MAPS, {"metadata": {"generateName": "last"}, "data": {"n": "0"}})
        wait_until(lambda: watcher.position >= version_of(last), faults.TIMEOUT, "the watch is stuck", 0.2)
        self.checks.empty(
            f"{name}: the watch misses no change without an error",
            watch_problems(outside_gaps(writer.acknowledged, watcher.gaps), watcher.events),
        )
        versions = {key: version_of(item) for key, item in writer.objects.items()} | dict.fromkeys(writer.deleted)
        self.checks.empty(
            f"{name}: no acknowledged write is lost",
            list_problems(writer.objects, writer.deleted, self.plane.server.list()["items"])
            + loss_problems(versions, stored(self.store, WRITER_KEYS, "mod_revision")),
        )
        self.checks.empty(f"{name}: no Kubernetes process exits", self.plane.exits())
        print(
            f"NOTE  the longest pause between writes was {faults.longest_gap(writer.times[writes:]):.1f} s. "
            f"Watch errors: {len(watcher.gaps) - gaps}"
        )

    def move(self, name, move):
        self.add_widgets()
        with self.stage(name):
            before = self.inventory()
            move()
        self.checks.empty(f"{name}: all {len(before)} keys and objects remain", loss_problems(before, self.inventory()))

    def update_across_leader_kill(self):
        with self.stage("leader kill"):
            self.plane.insist("PUT", f"{DEPLOYMENTS}/web", deployment("new", REPLICAS))
            wait_until(lambda: any(self.running_pods("new")), ROLLOUT_TIMEOUT, "the rolling update does not begin", 0.5)
            leader = self.store.cluster.leader()
            leader.kill()
            faults.await_more(self.writer.acknowledged, WRITES_PER_STAGE, "the writer")
            leader.start()
            self.store.cluster.wait_ready(faults.TIMEOUT)
            self.await_rollout("new", REPLICAS)


def judge(store, directory, checks):
    kubeadm.secure(store, directory)
    for member in store.members:  # kubeadm starts etcd with this flag.
        member.flags.append("--experimental-watch-progress-notify-interval=5s")
    store.start_etcd()
    checks.empty("kubeadm's preflight accepts etcd", kubeadm.preflight_problems(kubeadm.preflight(store, directory)))
    with contextlib.ExitStack() as stack:
        scenario = Scenario(stack, store, directory, checks)
        scenario.plane.insist("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", WIDGET_DEFINITION)
        scenario.plane.insist("POST", DEPLOYMENTS, deployment("old", REPLICAS))
        scenario.await_rollout("old", REPLICAS)
        scenario.move("move to Quorate", lambda: store.move_to_quorate(store.kill_etcd))
        checks.empty(
            "kubeadm's preflight accepts Quorate", kubeadm.preflight_problems(kubeadm.preflight(store, directory))
        )
        scenario.update_across_leader_kill()
        scenario.move("move back", store.move_to_etcd)
        scenario.plane.insist("PUT", f"{DEPLOYMENTS}/web", deployment("new", REPLICAS + 10))
        scenario.await_rollout("new", REPLICAS + 10)
