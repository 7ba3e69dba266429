"""Runs the container of one pod as a local process, with the volumes, the environment and the probes of its spec."""

import base64
import http.client
import os
import re
import shlex
import ssl
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path

from container_support import start
from kubernetes_api import NAMESPACE, ControlPlane, Object
from kubernetes_sandbox import Network, Sandbox

RESTART_SECONDS = 3  # shorter than a kubelet's back-off, to save time
UNVERIFIED = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
UNVERIFIED.check_hostname, UNVERIFIED.verify_mode = False, ssl.CERT_NONE


class Pod:
    def __init__(self, api: ControlPlane, pod: Object, network: Network, host: int) -> None:
        self.api, self.name, self.spec = api, pod["metadata"]["name"], pod["spec"]
        (self.container,) = self.spec["containers"]
        self.security = self.spec["securityContext"]
        self.cleanup = ExitStack()
        self.directory = api.directory / "pods" / pod["metadata"]["uid"]
        self.sandbox = Sandbox(self.cleanup, self.directory / "root", network, host)
        # `kubectl exec` runs this script. The manual names the pod of a job by that job.
        self.entry = api.directory / "exec" / pod["metadata"]["labels"].get("job-name", self.name)
        self.cleanup.callback(self.entry.unlink, missing_ok=True)
        self.process: subprocess.Popen[bytes] | None = None
        self.next_start = 0.0
        self.terminating = False
        self.was_ready = False  # since the start of the process
        self.reported: tuple[str, bool] | None = None

    def volume(self, name: str) -> Path:
        volume = next(volume for volume in self.spec["volumes"] if volume["name"] == name)
        path = self.directory / name
        if claim := volume.get("persistentVolumeClaim"):
            uid = self.api.request(f"persistentvolumeclaims/{claim['claimName']}")["metadata"]["uid"]
            path = self.api.directory / "volumes" / uid
            (path / "lost+found").mkdir(parents=True, exist_ok=True)
        path.mkdir(exist_ok=True)
        os.chown(path, 0, self.security["fsGroup"])
        path.chmod(0o2770)
        if secret := volume.get("secret"):
            for file, content in self.api.request(f"secrets/{secret['secretName']}")["data"].items():
                (path / file).write_bytes(base64.b64decode(content))
                (path / file).chmod(secret["defaultMode"])
        return path

    def environment(self) -> dict[str, str]:
        fields = {"metadata.namespace": NAMESPACE}
        values = {"PATH": f"/programs:{os.defpath}", "HOSTNAME": self.name}
        for variable in self.container["env"]:
            source = variable.get("valueFrom", {})
            if field := source.get("fieldRef"):
                values[variable["name"]] = fields[field["fieldPath"]]
            elif key := source.get("configMapKeyRef"):
                if (settings := self.api.request(f"configmaps/{key['name']}")) or not key.get("optional"):
                    values[variable["name"]] = settings["data"][key["key"]]
            else:
                values[variable["name"]] = re.sub(r"\$\((\w+)\)", lambda match: values[match[1]], variable["value"])
        return values

    def start(self) -> None:
        mounts = {mount["mountPath"]: self.volume(mount["name"]) for mount in self.container["volumeMounts"]}
        mounts["/programs"] = self.api.directory / "programs"
        user = f"{self.security['runAsUser']}:{self.security['runAsGroup']}"
        prefix = self.sandbox.command(mounts, user, self.environment())
        script = self.directory / "entry"
        script.write_text(f'exec {shlex.join(prefix)} "$@"\n')
        script.replace(self.entry)
        self.was_ready, self.next_start = False, time.monotonic() + RESTART_SECONDS
        self.process = start(self.cleanup, self.api.directory / f"{self.name}.log", *prefix, *self.container["command"])

    def running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def phase(self) -> str:
        if self.process is None:
            return "Pending"
        if self.running() or self.spec["restartPolicy"] == "Always":
            return "Running"
        return "Failed" if self.process.returncode else "Succeeded"

    def probe(self, kind: str) -> bool:
        """Sends the probe as a kubelet does: to the pod's first address, without a client certificate or verification."""
        if not self.running() or kind not in self.container:
            return self.running()
        probe = self.container[kind]["httpGet"]
        assert probe["scheme"] == "HTTPS"
        port = next(port["containerPort"] for port in self.container["ports"] if port["name"] == probe["port"])
        timeout = self.container[kind]["timeoutSeconds"]
        connection = http.client.HTTPSConnection(self.sandbox.addresses[0], port, timeout=timeout, context=UNVERIFIED)
        try:
            connection.request("GET", probe["path"])
            return connection.getresponse().status == 200
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()
