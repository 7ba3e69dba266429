#!/usr/bin/env python3
"""Validates ops/kubernetes/quorate.yaml with a real API server, and runs the command line of its pods. No kubelet is involved.

It needs root, iproute2, openssl, curl, and quorated and quorate from `./run build`. kube-apiserver, kubectl and etcd are
installed from conda-forge if they are not on PATH."""

import contextlib
import copy
import json
import os
import pathlib
import re
import secrets
import shutil
import signal
import sys
import tempfile

from container_support import BIN, ROOT, EtcdLauncher, check, find_programs, free_ports, run, start, wait_until

MANIFEST = ROOT / "ops/kubernetes/quorate.yaml"
NAMESPACE = "db"
PODS = (0, 1, 2)


def start_api_server(cleanup, directory):
    """Returns a function that runs kubectl against a new API server on the loopback address."""
    server, kubectl, etcd = find_programs(
        directory / "tools", {"kube-apiserver": "kubernetes-server", "kubectl": "kubernetes-client", "etcd": "etcd"}
    )
    store, peer, port = free_ports(3)
    store_url, peer_url, token = f"http://127.0.0.1:{store}", f"http://127.0.0.1:{peer}", secrets.token_hex()
    (directory / "tokens").write_text(f"{token},admin,admin,system:masters\n")
    key = directory / "accounts.key"
    run("openssl", "genrsa", "-out", key, 2048)
    start(
        cleanup, directory / "etcd.log", *EtcdLauncher(directory / "etcd", store_url, peer_url, program=etcd).command()
    )
    start(
        cleanup,
        directory / "api.log",
        server,
        f"--etcd-servers={store_url}",
        "--bind-address=127.0.0.1",
        "--advertise-address=127.0.0.1",
        "--endpoint-reconciler-type=none",
        f"--secure-port={port}",
        f"--cert-dir={directory}/api",
        f"--token-auth-file={directory}/tokens",
        "--authorization-mode=RBAC",
        "--service-cluster-ip-range=10.96.0.0/24",
        "--service-account-issuer=https://127.0.0.1",
        f"--service-account-key-file={key}",
        f"--service-account-signing-key-file={key}",
    )

    def call(*arguments, **options):
        return run(
            kubectl,
            f"--kubeconfig={os.devnull}",
            f"--cache-dir={directory}/cache",
            f"--server=https://127.0.0.1:{port}",
            f"--certificate-authority={directory}/api/apiserver.crt",
            f"--token={token}",
            f"--namespace={NAMESPACE}",
            *arguments,
            **options,
        )

    wait_until(lambda: call("get", "--raw=/readyz", code=None).returncode == 0, 240, "the API server", 1)
    print("Kubernetes", json.loads(call("get", "--raw=/version").stdout)["gitVersion"], flush=True)
    return call


def validate_manifest(kubectl):
    """Returns the manifest's objects by kind, as the API server would store them."""
    kubectl("create", "namespace", NAMESPACE)
    kubectl(
        "label",
        "namespace",
        NAMESPACE,
        *(f"pod-security.kubernetes.io/{mode}=restricted" for mode in ("enforce", "warn")),
    )
    kubectl("create", "serviceaccount", "default")  # normally the work of a controller
    dry_run = ["--dry-run=server", "--validate=strict", "--warnings-as-errors", "--output=json"]
    objects = {item["kind"]: item for item in json.loads(kubectl("apply", *dry_run, "-f", MANIFEST).stdout)["items"]}
    check(len(objects) == 6, "the manifest passes a server-side dry run without warnings", list(objects))

    # The Pod Security level is enforced on pods only, and not on their templates.
    spec = copy.deepcopy(objects["StatefulSet"]["spec"]["template"]["spec"])
    spec["volumes"].append({"name": "data", "persistentVolumeClaim": {"claimName": "data-quorate-0"}})
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "quorate-0"}, "spec": spec}
    kubectl("create", *dry_run, "-f", "-", input=json.dumps(pod))
    spec["containers"][0]["securityContext"]["allowPrivilegeEscalation"] = True
    error = kubectl("create", *dry_run, "-f", "-", input=json.dumps(pod), code=1).stderr
    check(
        "violates PodSecurity" in error,
        "the restricted level admits the pod, and rejects one with more privileges",
        error,
    )
    pod["spec"] = backup_pod(objects)
    kubectl("create", *dry_run, "-f", "-", input=json.dumps(pod))
    return objects


def backup_pod(objects):
    return objects["CronJob"]["spec"]["jobTemplate"]["spec"]["template"]["spec"]


def create_secret(kubectl, directory):
    """Runs the commands of the manual, and returns the directory with the files of both Secrets."""
    manual = (ROOT / "docs/operations/kubernetes.md").read_text()
    script = next(block for block in re.findall(r"```sh\n(.*?)```", manual, re.S) if "create secret" in block)
    record_arguments = 'kubectl() { echo "$@" >>arguments; }\n'
    run("bash", "-ec", record_arguments + script, cwd=directory, env={"PATH": f"{BIN}:{os.defpath}", "ns": NAMESPACE})
    (directory / "secret").mkdir()
    for line in (directory / "arguments").read_text().splitlines():
        for name in json.loads(kubectl(*line.split(), "--output=json", cwd=directory).stdout)["data"]:
            shutil.copy(directory / "certs" / name, directory / "secret")
    check(not (directory / "secret/authority.key").exists(), "the manual's Secrets do not contain the CA key")
    return directory / "secret"


class Pods:
    """Imitates pods with network and mount namespaces, and the cluster's DNS with hosts files."""

    def __init__(self, cleanup, directory, objects, secret):
        self.cleanup, self.directory = cleanup, directory
        self.settings = objects["ConfigMap"]["data"]
        self.spec = objects["StatefulSet"]["spec"]["template"]["spec"]
        self.container = self.spec["containers"][0]
        self.backup_container = backup_pod(objects)["containers"][0]
        self.user = self.spec["securityContext"]["runAsUser"]
        self.group = self.spec["securityContext"]["fsGroup"]
        self.make_network()
        self.make_files(secret)

    @staticmethod
    def network(pod):
        return f"quorate-check-{os.getpid()}-{pod}"

    def make_network(self):
        """The namespace "other" holds the bridge, and stands for a pod of another Kubernetes namespace."""
        for pod in ("other", *PODS):
            run("ip", "netns", "add", self.network(pod))
            self.cleanup.callback(run, "ip", "netns", "delete", self.network(pod))
        commands = "link add pods up type bridge\naddress add 10.0.0.100/24 dev pods\n"
        for pod in PODS:
            commands += f"link add pod{pod} up master pods type veth peer eth0 netns {self.network(pod)}\n"
        run("ip", "-n", self.network("other"), "-batch", "-", input=commands)
        for pod in PODS:
            run(
                "ip",
                "-n",
                self.network(pod),
                "-batch",
                "-",
                input=f"link set lo up\nlink set eth0 up\naddress add 10.0.0.{pod + 1}/24 dev eth0\n",
            )

    def make_files(self, secret):
        mode = next(volume["secret"]["defaultMode"] for volume in self.spec["volumes"] if "secret" in volume)
        for file in secret.iterdir():
            os.chown(file, 0, self.group)
            file.chmod(mode)
        self.directory.chmod(0o755)
        (self.directory / "bin").mkdir()
        for program in ("quorated", "quorate"):
            shutil.copy(BIN / program, self.directory / "bin")
        (self.directory / "nsswitch.conf").write_text("hosts: files\n")
        suffixes = [f".{NAMESPACE}", f".{NAMESPACE}.svc", f".{NAMESPACE}.svc.cluster.local"]
        for pod in ("other", *PODS):
            visible = suffixes if pod == "other" else ["", *suffixes]
            (self.directory / f"hosts-{pod}").write_text(
                "".join(
                    f"10.0.0.{peer + 1} quorate-{peer}.quorate{suffix} quorate{suffix}\n"
                    for peer in PODS
                    for suffix in visible
                )
            )
            self.new_volume(pod)

    def new_volume(self, pod):
        volume = self.directory / f"data-{pod}"
        shutil.rmtree(volume, ignore_errors=True)
        (volume / "lost+found").mkdir(parents=True)
        os.chown(volume, 0, self.group)
        volume.chmod(0o2770)

    def relocate(self, text, pod, container):
        """Replaces the mount paths of the volumes with local directories."""
        paths = {mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]}
        text = re.sub(rf"(?<!\S){paths.get('data') or paths['backups']}\b", f"{self.directory}/data-{pod}", text)
        return text.replace(paths["tls"], f"{self.directory}/secret")

    def command(self, pod, *command, founding="", container=None):
        """Returns a command line that runs `command` with the pod's network, names, user and environment."""
        container = container or self.container
        values = {**self.settings, "founding": founding, "metadata.namespace": NAMESPACE}
        environment = {"PATH": f"{self.directory}/bin:{os.defpath}", "HOSTNAME": f"quorate-{pod}"}
        for variable in container["env"]:
            if "value" in variable:
                value = re.sub(r"\$\((\w+)\)", lambda match: environment[match[1]], variable["value"])
            else:
                (source,) = variable["valueFrom"].values()
                value = values[source.get("key") or source["fieldPath"]]
            environment[variable["name"]] = self.relocate(value, pod, container)
        mount = 'mount --bind "$1" /etc/hosts && mount --bind "$2" /etc/nsswitch.conf && shift 2 && exec "$@"'
        return [
            "ip",
            "netns",
            "exec",
            self.network(pod),
            "unshare",
            "--mount",
            "sh",
            "-c",
            mount,
            "sh",
            self.directory / f"hosts-{pod}",
            self.directory / "nsswitch.conf",
            "setpriv",
            f"--reuid={self.user}",
            f"--regid={self.group}",
            "--clear-groups",
            "--no-new-privs",
            "env",
            "-i",
            *(f"{name}={value}" for name, value in environment.items()),
            *(self.relocate(word, pod, container) for word in command),
        ]

    def start(self, pod, founding=""):
        return start(
            self.cleanup,
            self.directory / f"pod-{pod}.log",
            *self.command(pod, *self.container["command"], founding=founding),
        )

    def quorate(self, pod, *arguments):
        return run(*self.command(pod, "quorate", "--deadline=20s", *arguments)).stdout

    def probe(self, pod, kind):
        """Sends the probe as a kubelet does: to the pod's address, without a client certificate or verification."""
        probe = self.container[kind]["httpGet"]
        port = next(port["containerPort"] for port in self.container["ports"] if port["name"] == probe["port"])
        url = f"{probe['scheme']}://10.0.0.{pod + 1}:{port}{probe['path']}"
        return (
            run(*self.command("other", "curl", "--insecure", "--fail", "--max-time", "5", url), code=None).returncode
            == 0
        )

    def wait_for(self, kind, pods=PODS):
        wait_until(lambda: all(self.probe(pod, kind) for pod in pods), 120, f"the {kind} of the pods {pods}", 0.2)


def check_pods(pods):
    processes = [pods.start(pod, founding="yes") for pod in PODS]
    pods.wait_for("readinessProbe")
    check(all(pods.probe(pod, "livenessProbe") for pod in PODS), "three pods bootstrap with TLS, and pass both probes")
    for name in (*(f"quorate-{pod}.quorate.{NAMESPACE}.svc" for pod in PODS), f"quorate.{NAMESPACE}"):
        pods.quorate("other", f"--endpoints={name}:7001", "put", "hello", "world")
        run(
            *pods.command(
                "other",
                "sh",
                "-c",
                'curl --fail --cacert "$QUORATE_TLS_AUTHORITY" --cert "$QUORATE_TLS_CERTIFICATE" '
                f'--key "$QUORATE_TLS_KEY" -X PUT -d x https://{name}:7201/v1/keys/http',
            )
        )
        print(f"ok: the CLI and curl write through {name} from another namespace", flush=True)
    check(stop(processes) == [0] * 3, "SIGTERM gives exit code 0")

    pods.new_volume(2)
    processes = [pods.start(pod) for pod in PODS]
    pods.wait_for("readinessProbe", (0, 1))
    pods.wait_for("livenessProbe")
    check(not pods.probe(2, "readinessProbe"), "the pods restart without bootstrap, and one with a new volume waits")
    pods.quorate(0, "member", "replace", "3")
    pods.wait_for("readinessProbe")
    check(pods.quorate(2, "--node=3", "get", "hello").strip() == "world", "the replaced member has the data")
    check_backup_and_restore(pods, processes)


def stop(processes):
    for process in processes:
        process.terminate()
    return [process.wait(40) for process in processes]


def check_backup_and_restore(pods, processes):
    for words in (
        "role set backups --backup",
        "user set backup --roles backups",
        "role set operators --admin",
        "user set client --roles operators",
        "access on",
    ):
        pods.quorate(0, *words.split())
    job = pods.backup_container
    report = json.loads(run(*pods.command("other", *job["command"], "--json", container=job)).stdout)
    check(report["recorded"], "the CronJob's command takes a backup with only the backup permission", report)
    stop(processes)
    for pod in PODS:
        pods.new_volume(pod)
    waiting = [pods.start(pod) for pod in PODS]
    pods.wait_for("livenessProbe")
    for pod in PODS:
        run(*pods.command(pod, "cp", report["file"], "/data/restore.backup"))
    stop(waiting)
    for pod in PODS:
        pods.start(pod, founding="restore")
    pods.wait_for("readinessProbe")
    check(pods.quorate(0, "get", "hello").strip() == "world", "pods with new volumes restore that backup")


def main():
    if sys.argv[1:]:
        return print(__doc__)
    if os.geteuid() != 0 or not all(map(shutil.which, ("ip", "openssl", "curl", BIN / "quorated", BIN / "quorate"))):
        sys.exit("This check needs root, `./run build` and these packages: apt-get install iproute2 openssl curl")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with contextlib.ExitStack() as cleanup:
        directory = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="quorate-kubernetes-")))
        try:
            with contextlib.ExitStack() as api_cleanup:
                kubectl = start_api_server(api_cleanup, directory)
                objects = validate_manifest(kubectl)
                secret = create_secret(kubectl, directory)
            check_pods(Pods(cleanup, directory, objects, secret))
        except BaseException:
            for log in sorted(directory.glob("*.log")):
                print(f"--- {log.name}", *log.read_text(errors="replace").splitlines()[-5:], sep="\n", file=sys.stderr)
            raise
    print("passed")


if __name__ == "__main__":
    main()
