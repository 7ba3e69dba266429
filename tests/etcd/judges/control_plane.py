"""A Kubernetes control plane on 127.0.0.1. A thread stands in for the kubelets, so no container runs."""

import json

import faults
from cluster import free_ports, wait_until
from kubernetes_faults import Server

NODES = 4
PODS = "/api/v1/namespaces/default/pods"
READY = [{"type": "Ready", "status": "True"}]


class ControlPlane:
    def __init__(self, stack, store, directory):
        self.stack, self.directory, self.processes = stack, directory, {}
        self.server, files = Server(directory, *free_ports(1)), store.credentials
        self.start(
            "kube-apiserver",
            faults.HERE / "serve_kubernetes.sh",
            directory,
            self.server.port,
            ",".join(store.urls),
            "/registry",
            "--etcd-cafile",
            files["--cacert"],
            "--etcd-certfile",
            files["--cert"],
            "--etcd-keyfile",
            files["--key"],
            "--etcd-compaction-interval=40s",
        )
        self.insist("GET", "/api/v1/namespaces/default")
        flags = ("--kubeconfig", self.write_kubeconfig(), "--secure-port=0")
        self.start("kube-scheduler", "kube-scheduler", *flags)
        self.start(
            "kube-controller-manager",
            "kube-controller-manager",
            *flags,
            "--kube-api-qps=100",
            "--node-monitor-grace-period=1h",
            "--flex-volume-plugin-dir",
            directory / "plugins",
        )
        for number in range(NODES):
            self.insist(
                "POST",
                "/api/v1/nodes",
                {
                    "metadata": {"name": f"node{number}"},
                    "status": {"capacity": {"cpu": "8", "memory": "16Gi", "pods": "110"}, "conditions": READY},
                },
            )
        stack.enter_context(faults.repeating(self.serve_pods, 1))

    def start(self, name, *command):
        self.processes[name] = self.stack.enter_context(faults.running(command, self.directory / f"{name}.log"))
        self.stack.callback(self.processes[name].kill)

    def write_kubeconfig(self):
        cluster = {"server": f"https://127.0.0.1:{self.server.port}", "certificate-authority": "apiserver.crt"}
        path = self.directory / "kubeconfig"
        path.write_text(
            json.dumps(
                {
                    "apiVersion": "v1",
                    "kind": "Config",
                    "current-context": "judge",
                    "clusters": [{"name": "judge", "cluster": cluster}],
                    "users": [{"name": "judge", "user": {"token": (self.directory / "token").read_text().strip()}}],
                    "contexts": [{"name": "judge", "context": {"cluster": "judge", "user": "judge"}}],
                }
            )
        )
        return path

    def insist(self, method, path, body=None):
        """Repeats a request until it succeeds."""
        return wait_until(
            lambda: self.server.ask(method, path, body), faults.TIMEOUT, f"{method} {path} keeps failing", 0.5
        )

    def serve_pods(self):
        """Reports scheduled pods as ready, and completes deletions. The next call repeats a request that fails."""
        for pod in (self.server.ask("GET", f"{PODS}?resourceVersion=0") or {}).get("items", []):
            path = f"{PODS}/{pod['metadata']['name']}"
            if "deletionTimestamp" in pod["metadata"]:
                self.server.ask("DELETE", f"{path}?gracePeriodSeconds=0")
            elif "nodeName" in pod["spec"] and pod["status"]["phase"] == "Pending":
                pod["status"] |= {"phase": "Running", "conditions": READY}
                self.server.ask("PUT", f"{path}/status", pod)

    def exits(self):
        return [f"{name} exited" for name, process in self.processes.items() if process.poll() is not None]
