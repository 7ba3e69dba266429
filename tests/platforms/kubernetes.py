#!/usr/bin/env python3
"""Follows docs/operations/kubernetes.md against Kubernetes' own API server and controllers. The pods are local processes.

It needs root, iproute2, openssl, curl, and quorated and quorate from `./run build`. kube-apiserver, kube-controller-manager,
kubectl and etcd are installed from conda-forge if they are not on PATH. Everything runs in its own network namespaces."""

import json
import os
import re
import shutil
import signal
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

from container_support import BIN, ROOT, check, find_programs, wait_until
from kubernetes_api import NAMESPACE, PROGRAMS, ControlPlane
from kubernetes_kubelet import Kubelet
from kubernetes_manual import MANIFEST, Operator, commands
from kubernetes_sandbox import IPV4, NETWORKS, Network

APPLY = f"kubectl apply -f {MANIFEST}"
APPLY_CHANGE, EVICT, RECREATE = commands("Change the image or the manifest")
NEW_IMAGE = r"(image: \S+)", r"\1-next"
# Older manifests left the strategy at its default, a rolling update.
OLDER_MANIFEST = r"  updateStrategy:\n(    .*\n)+", ""


class Procedures:
    """Each procedure starts and ends with all pods ready."""

    def __init__(self, cleanup: ExitStack, api: ControlPlane, network: Network) -> None:
        self.cleanup, self.api = cleanup, api
        self.operator, self.kubelet = Operator(api), Kubelet(cleanup, api, network)

    def pods(self, field: str) -> list[str]:
        return self.operator.run(f"kubectl get pods -l app=quorate -o jsonpath='{{.items[*].{field}}}'").split()

    def wait_for_controller(self) -> None:
        generation = self.operator.run("kubectl get statefulset/quorate -o jsonpath={.metadata.generation}")
        condition = f"jsonpath={{.status.observedGeneration}}={generation}"
        self.operator.run(f"kubectl wait statefulset/quorate --for={condition} --timeout=2m")

    def check_data(self, claim: str, pod: int = 0) -> None:
        check(self.operator.quorate(f"--node={pod + 1} get hello", pod) == "world", claim)

    def deploy(self) -> None:
        namespace, certificates, bootstrap, finish = commands("Deploy")
        self.operator.run(namespace)
        self.operator.run("kubectl label namespace $ns pod-security.kubernetes.io/{enforce,warn}=restricted")
        self.operator.run(f"{APPLY} --dry-run=server --validate=strict --warnings-as-errors")
        self.operator.run(certificates)
        check("authority.key" not in json.dumps(self.api.request("secrets")), "the Secrets do not contain the CA key")
        self.operator.run(bootstrap + finish)
        alive = [pod.probe("livenessProbe") for pod in self.kubelet.members()]
        check(alive == [True] * 3, "three pods bootstrap with TLS, and pass both probes")
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "privileged"}}
        pod["spec"] = self.api.request("pods/quorate-0")["spec"]
        pod["spec"]["containers"][0]["securityContext"]["allowPrivilegeEscalation"] = True
        error = self.api.kubectl("create", "--dry-run=server", "-f", "-", input=json.dumps(pod), code=1).stderr
        check("violates PodSecurity" in error, "the restricted level admits the pods, but no more privileges", error)

    def connect(self) -> None:
        """The application is the idle job with which the manual fetches a backup."""
        self.operator.run(commands("Restore a backup")[0].partition("kubectl exec")[0])
        tls = "/etc/quorate/backup-tls"
        curl = f"curl --fail --cacert {tls}/authority.crt --cert {tls}/backup.crt --key {tls}/backup.key -X PUT -d x"
        for name in (*(f"quorate-{pod}.quorate.{NAMESPACE}.svc" for pod in range(3)), f"quorate.{NAMESPACE}"):
            self.operator.run(
                f"kubectl exec job/fetch -- quorate --deadline=20s --endpoints={name}:7001 put hello world"
            )
            self.operator.run(f"kubectl exec job/fetch -- {curl} https://{name}:7201/v1/keys/http")
            print(f"ok: the CLI and curl write through {name}, without the namespace's short names", flush=True)
        self.operator.run("kubectl delete job fetch")

    def restart_all(self) -> None:
        self.operator.run("kubectl delete pod -l app=quorate")
        self.kubelet.wait_for(ready=3, total=3)
        self.check_data("all pods restart at once, with new addresses and without bootstrap")

    def replace_volume(self) -> None:
        delete, replace = commands("Replace a lost volume")[0].splitlines()
        self.operator.run(delete)
        self.kubelet.wait_for(ready=2, total=3)
        wait_until(lambda: all(pod.probe("livenessProbe") for pod in self.kubelet.members()), 120, "liveness", 0.5)
        check(self.kubelet.serving() == 2, "a pod with a new volume is alive, and waits")
        self.operator.run(replace)
        self.kubelet.wait_for(ready=3, total=3)
        self.check_data("the replaced member has the data", pod=2)

    def roll_out_with_a_pod_down(self, total: int, down: int) -> None:
        self.kubelet.down.add(f"quorate-{down}")
        self.kubelet.wait_for(ready=total - 1, total=total)
        self.kubelet.reset_fewest_serving()
        self.operator.edit(*NEW_IMAGE)
        images = set(self.pods("spec.containers[0].image"))
        log = self.api.directory / f"rollout-{total}-{down}.log"
        rollout = self.operator.start(self.cleanup, log, APPLY_CHANGE + EVICT)
        wait_until(lambda: rollout.poll() is not None or log.read_text().count("TooManyRequests") >= 2, 120, log, 0.5)
        self.operator.quorate("put during rollout", pod=1)
        waits = rollout.poll() is None and self.kubelet.fewest_serving == total - 1
        check(waits, f"a rollout of {total} pods stops no other pod while quorate-{down} is down", log.read_text())
        self.kubelet.down.clear()
        check(rollout.wait(300) == 0, "it continues when that pod is back", log.read_text())
        self.kubelet.wait_for(ready=total, total=total)
        check(not images & set(self.pods("spec.containers[0].image")), "all pods have the new image")
        check(self.kubelet.fewest_serving == total - 1, "only one pod was down at a time")
        check(set(self.kubelet.exit_codes) == {0}, "SIGTERM gives exit code 0", self.kubelet.exit_codes)

    def scale_up(self) -> None:
        loop = commands("Deploy")[1].partition("kubectl")[0].replace("in 0 1 2", "in 3 4")
        self.operator.run(loop + commands("Scale up")[0])
        self.kubelet.wait_for(ready=5, total=5)
        self.check_data("the cluster grows to five members", pod=4)
        self.operator.edit(*NEW_IMAGE)
        self.check_pods_stay(APPLY, "the next apply stops no pod")

    def check_pods_stay(self, script: str, claim: str) -> None:
        before = self.pods("metadata.uid")
        self.operator.run(script)
        self.wait_for_controller()
        check(self.pods("metadata.uid") == before and not self.pods("metadata.deletionTimestamp"), claim)

    def apply_newer_manifest(self) -> None:
        """Five pods of an older manifest get the released one, which has three replicas."""
        self.operator.edit(*OLDER_MANIFEST)
        self.operator.run(APPLY)
        self.operator.manifest.write_text((ROOT / MANIFEST).read_text())
        self.operator.edit(r"(image: \S+)", r"\1-newer")
        self.roll_out_with_a_pod_down(total=5, down=2)

    def change_immutable_field(self) -> None:
        self.operator.edit("storage: 20Gi", "storage: 30Gi")
        self.operator.run(APPLY_CHANGE, code=1)
        self.check_pods_stay(RECREATE, "a new StatefulSet with other volume claims adopts the running pods")

    def scale_down(self) -> None:
        self.kubelet.reset_fewest_serving()
        self.operator.run(commands("Scale down")[0])
        self.kubelet.wait_for(ready=3, total=3)
        check(self.kubelet.fewest_serving == 3, "the cluster shrinks to three members, which keep running")

    def back_up(self) -> None:
        self.operator.run(
            commands("Backups")[0] + "kubectl wait job/first-backup --for=condition=Complete --timeout=2m"
        )
        metrics = "kubectl exec quorate-0 -- curl --insecure --silent https://quorate-0.quorate:7201/metrics"
        recorded = re.compile(r"(?m)^quorate_backup_last_timestamp_seconds\S* [1-9]")
        wait_until(lambda: recorded.search(self.operator.run(metrics)), 60, "the backup should be recorded", 1)
        print("ok: the CronJob takes a backup with only the backup permission", flush=True)

    def restore(self) -> None:
        fetch, delete, bootstrap = commands("Restore a backup")
        self.operator.quorate("put hello later")
        self.operator.run(fetch.replace("NAME", "$(kubectl exec job/fetch -- ls /backups | grep '[.]backup$')"))
        self.operator.run(delete)
        self.kubelet.wait_for(ready=0, total=3)
        self.operator.run(bootstrap)
        self.check_data("pods with new volumes restore that backup")
        self.check_pods_stay(APPLY, "the next apply changes no pod")

    def lose_majority(self) -> None:
        """Shows that the check notices the fault that the manifest's update strategy prevents. It must come last."""
        self.kubelet.down.add("quorate-0")
        self.kubelet.wait_for(ready=2, total=3)
        self.kubelet.reset_fewest_serving()
        self.operator.edit(*OLDER_MANIFEST)
        self.operator.edit(*NEW_IMAGE)
        self.operator.run(APPLY)
        wait_until(lambda: self.kubelet.fewest_serving < 2, 60, "a rolling update should stop a second pod", 0.5)
        print("ok: a rolling update would stop a majority while one pod is down", flush=True)


def follow_manual(procedures: Procedures, network: Network) -> None:
    procedures.deploy()
    procedures.connect()
    procedures.restart_all()
    procedures.replace_volume()
    procedures.roll_out_with_a_pod_down(total=3, down=0)
    procedures.back_up()
    if network != IPV4:
        return  # The other procedures open no new kind of connection.
    procedures.scale_up()
    procedures.apply_newer_manifest()
    procedures.change_immutable_field()
    procedures.scale_down()
    procedures.scale_up()
    procedures.restore()
    procedures.lose_majority()


def check_network(directory: Path, programs: dict[str, Path], network: Network) -> None:
    print(f"== {network.name}", flush=True)
    directory.mkdir()
    network.enter()
    with ExitStack() as cleanup:
        try:
            api = ControlPlane(cleanup, directory, programs, network.service_ranges)
            follow_manual(Procedures(cleanup, api, network), network)
        except BaseException:
            for log in sorted(directory.glob("*.log")):
                print(f"--- {log.name}", *log.read_text(errors="replace").splitlines()[-5:], sep="\n", file=sys.stderr)
            raise


def main() -> None:
    if sys.argv[1:]:
        return print(__doc__)
    if os.geteuid() != 0 or not all(map(shutil.which, ("ip", "openssl", "curl", BIN / "quorated", BIN / "quorate"))):
        sys.exit("This check needs root, `./run build` and these packages: apt-get install iproute2 openssl curl")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    os.umask(0o022)  # The pods' user must be able to read its root directory.
    with tempfile.TemporaryDirectory(prefix="quorate-kubernetes-") as directory:
        programs = dict(zip(PROGRAMS, find_programs(Path(directory, "tools"), PROGRAMS)))
        for number, network in enumerate(NETWORKS):
            check_network(Path(directory, str(number)), programs, network)
    print("passed")


if __name__ == "__main__":
    main()
