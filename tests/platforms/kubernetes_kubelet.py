"""Stands in for the scheduler, the kubelets and the cluster's DNS. Only the real controllers create and delete pods."""

import itertools
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from container_support import wait_until
from kubernetes_api import NAMESPACE, ControlPlane, Object
from kubernetes_pod import Pod
from kubernetes_sandbox import Network, install_programs

SUFFIXES = (f".{NAMESPACE}", f".{NAMESPACE}.svc", f".{NAMESPACE}.svc.cluster.local")


class Kubelet:
    def __init__(self, cleanup: ExitStack, api: ControlPlane, network: Network) -> None:
        self.api, self.network = api, network
        self.hosts = itertools.count(1)  # every pod gets new addresses
        self.pods: dict[str, Pod] = {}  # by UID
        self.down: set[str] = set()  # the names of the pods whose container is killed and cannot start
        self.fewest_serving = 0
        self.exit_codes: list[int] = []  # of the members that were stopped with SIGTERM
        self.lock, self.stopping = threading.Lock(), threading.Event()
        install_programs(api.directory / "programs")
        (api.directory / "exec").mkdir()
        cleanup.callback(self.remove_all)
        self.loop = cleanup.enter_context(ThreadPoolExecutor(1)).submit(self.run)
        cleanup.callback(self.loop.result)
        cleanup.callback(self.stopping.set)

    def run(self) -> None:
        while not self.stopping.wait(0.5):
            with self.lock:
                for pod in self.api.request("pods")["items"]:
                    self.synchronize(pod)
                self.fewest_serving = min(self.fewest_serving, self.serving())

    def synchronize(self, listed: Object) -> None:
        uid = listed["metadata"]["uid"]
        if "nodeName" not in listed["spec"]:
            self.schedule(listed)
        elif "deletionTimestamp" in listed["metadata"]:
            self.terminate(listed["metadata"]["name"], uid)
        else:
            if uid not in self.pods:
                self.pods[uid] = Pod(self.api, listed, self.network, next(self.hosts))
                self.publish_names()
            self.keep_running(self.pods[uid])
            self.report(self.pods[uid], uid)

    def schedule(self, listed: Object) -> None:
        for volume in listed["spec"]["volumes"]:
            if source := volume.get("persistentVolumeClaim"):
                claim = self.api.request(f"persistentvolumeclaims/{source['claimName']}")
                if not claim or "deletionTimestamp" in claim["metadata"]:
                    return
        name = listed["metadata"]["name"]
        self.api.request(f"pods/{name}/binding", "POST", {"metadata": {"name": name}, "target": {"name": name}})

    def terminate(self, name: str, uid: str) -> None:
        if pod := self.pods.get(uid):
            if pod.process and pod.running():
                if not pod.terminating:
                    pod.terminating = True
                    pod.process.terminate()
                return
            if pod.process and pod.terminating and pod.was_ready and "subdomain" in pod.spec:
                self.exit_codes.append(pod.process.returncode)
            self.pods.pop(uid).cleanup.close()
            self.publish_names()
        self.api.request(f"pods/{name}", "DELETE", {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})

    def keep_running(self, pod: Pod) -> None:
        if pod.name in self.down:
            if pod.process:
                pod.process.kill()
        elif not pod.running() and pod.phase() in ("Pending", "Running") and time.monotonic() > pod.next_start:
            pod.start()

    def report(self, pod: Pod, uid: str) -> None:
        phase, ready = pod.phase(), pod.probe("readinessProbe")
        pod.was_ready |= ready
        if pod.reported != (phase, ready):
            now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            status = {
                "phase": phase,
                "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": now}],
            }
            if self.api.request(f"pods/{pod.name}/status", "PATCH", {"metadata": {"uid": uid}, "status": status}):
                pod.reported = phase, ready

    def publish_names(self) -> None:
        """Writes the records of the headless Service, which has addresses only of its own IP families."""
        families = self.api.request("services/quorate")["spec"]["ipFamilies"]
        records = [
            f"{address} {name}"
            for pod in self.members()
            for address in pod.sandbox.addresses
            if ("IPv6" if ":" in address else "IPv4") in families
            for name in (f"{pod.name}.{pod.spec['subdomain']}", pod.spec["subdomain"])
        ]
        for pod in self.pods.values():
            # The other pods stand for applications in another namespace, where the short names do not resolve.
            suffixes = ("", *SUFFIXES) if pod in self.members() else SUFFIXES
            pod.sandbox.set_hosts("".join(f"{record}{suffix}\n" for record in records for suffix in suffixes))

    def remove_all(self) -> None:
        for pod in self.pods.values():
            pod.cleanup.close()

    def members(self) -> list[Pod]:
        return [pod for pod in list(self.pods.values()) if "subdomain" in pod.spec]

    def serving(self) -> int:
        """Counts the members that have become ready and were not stopped since, so an election changes nothing."""
        return sum(pod.was_ready and pod.running() and not pod.terminating for pod in self.members())

    def reset_fewest_serving(self) -> None:
        with self.lock:
            self.fewest_serving = self.serving()

    def wait_for(self, ready: int, total: int) -> None:
        """Waits until the StatefulSet has `total` pods, of which `ready` are ready and none is being deleted."""

        def reached() -> bool:
            if self.loop.done():
                self.loop.result()
            pods = self.api.request("pods?labelSelector=app%3Dquorate")["items"]
            conditions = [condition for pod in pods for condition in pod["status"].get("conditions", [])]
            states = [condition["status"] for condition in conditions if condition["type"] == "Ready"]
            deleted = any("deletionTimestamp" in pod["metadata"] for pod in pods)
            return not deleted and len(pods) == len(states) == total and states.count("True") == ready

        wait_until(reached, 180, f"{ready} of {total} pods should be ready", 0.5)
