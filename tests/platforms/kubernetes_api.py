"""Kubernetes' own API server and controllers, on the loopback address of the check's network namespace."""

import json
import secrets
import ssl
import urllib.error
import urllib.request
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from container_support import EtcdLauncher, run, start, wait_until

NAMESPACE = "db"
SERVER = "https://127.0.0.1:6443"
STORE, STORE_PEER = "http://127.0.0.1:2379", "http://127.0.0.1:2380"
CONTROLLERS = "statefulset,disruption,job,garbagecollector,pvc-protection,serviceaccount"
# The programs and their conda-forge packages.
PROGRAMS = {
    "kube-apiserver": "kubernetes-server",
    "kube-controller-manager": "kubernetes-server",
    "kubectl": "kubernetes-client",
    "etcd": "etcd",
}
Object = dict[str, Any]


class ControlPlane:
    def __init__(self, cleanup: ExitStack, directory: Path, programs: dict[str, Path], service_ranges: str) -> None:
        self.directory, self.token = directory, secrets.token_hex()
        self.authority = directory / "api/apiserver.crt"
        kubeconfig = f"--kubeconfig={self.write_kubeconfig()}"
        self.kubectl_command = [str(programs["kubectl"]), kubeconfig, f"--cache-dir={directory}/cache"]
        store = EtcdLauncher(directory / "etcd", STORE, STORE_PEER, program=programs["etcd"])
        start(cleanup, directory / "etcd.log", *store.command())
        start(cleanup, directory / "api.log", programs["kube-apiserver"], *self.server_flags(service_ranges))
        wait_until(lambda: self.kubectl("get", "--raw=/readyz", code=None).returncode == 0, 240, "the API server", 1)
        self.tls = ssl.create_default_context(cafile=self.authority)
        start(
            cleanup,
            directory / "controllers.log",
            programs["kube-controller-manager"],
            kubeconfig,
            f"--controllers={CONTROLLERS}",
            "--leader-elect=false",
            "--secure-port=0",
        )
        print("Kubernetes", json.loads(self.kubectl("get", "--raw=/version").stdout)["gitVersion"], flush=True)

    def write_kubeconfig(self) -> Path:
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": "check",
            "clusters": [
                {"name": "check", "cluster": {"server": SERVER, "certificate-authority": str(self.authority)}}
            ],
            "users": [{"name": "check", "user": {"token": self.token}}],
            "contexts": [{"name": "check", "context": {"cluster": "check", "user": "check"}}],
        }
        path = self.directory / "kubeconfig"
        path.write_text(json.dumps(config))
        return path

    def server_flags(self, service_ranges: str) -> list[str]:
        (self.directory / "tokens").write_text(f"{self.token},admin,admin,system:masters\n")
        key = self.directory / "accounts.key"
        run("openssl", "genrsa", "-out", key, 2048)
        # The advertised address must have the family of the first range. Nothing connects to it.
        advertised = "::1" if ":" in service_ranges.split(",")[0] else "127.0.0.1"
        return [
            f"--etcd-servers={STORE}",
            "--bind-address=127.0.0.1",
            f"--advertise-address={advertised}",
            "--endpoint-reconciler-type=none",
            f"--cert-dir={self.authority.parent}",
            f"--token-auth-file={self.directory}/tokens",
            "--authorization-mode=RBAC",
            f"--service-cluster-ip-range={service_ranges}",
            "--service-account-issuer=https://127.0.0.1",
            f"--service-account-key-file={key}",
            f"--service-account-signing-key-file={key}",
        ]

    def kubectl(self, *arguments: object, **options: Any) -> Any:
        return run(*self.kubectl_command, *arguments, **options)

    def request(self, path: str, method: str = "GET", body: Object | None = None) -> Object:
        """Calls the core API of the namespace. The result is empty if the object is missing or has been replaced."""
        content = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(
            f"{SERVER}/api/v1/namespaces/{NAMESPACE}/{path}",
            json.dumps(body).encode() if body else None,
            {"Authorization": f"Bearer {self.token}", "Content-Type": content},
            method=method,
        )
        opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=self.tls)
        )
        try:
            with opener.open(request, timeout=60) as reply:
                return dict(json.load(reply))
        except urllib.error.HTTPError as error:
            if error.code in (404, 409):
                return {}
            raise
