"""kubeadm's certificates for etcd, and its check of an external etcd. It pulls no image and writes only to the directory."""

import json
import shutil
import subprocess

import faults
import moves
from cluster import ClusterError, free_ports

API_VERSION = "kubeadm.k8s.io/v1beta4"
# kubeadm rejects a loopback address. This one is reserved for documentation, and nothing listens on it or connects to it.
ADVERTISED = "192.0.2.1"


def run_phase(directory, words, etcd):
    """Returns the output. kubeadm gets no PATH, so that it cannot call the machine's service manager."""
    documents = [
        {
            "kind": "InitConfiguration",
            "localAPIEndpoint": {"advertiseAddress": ADVERTISED, "bindPort": free_ports(1)[0]},
            "nodeRegistration": {
                "name": "localhost",
                "criSocket": f"unix://{directory}/absent.sock",
                "imagePullPolicy": "Never",
            },
        },
        # Without a version, kubeadm would look up the latest one.
        {
            "kind": "ClusterConfiguration",
            "kubernetesVersion": moves.run("kubeadm", "version", "-o", "short").strip(),
            "certificatesDir": str(directory / "pki"),
            "etcd": etcd,
        },
    ]
    config = directory / "kubeadm.yaml"
    config.write_text("".join(f"---\n{json.dumps({'apiVersion': API_VERSION} | document)}\n" for document in documents))
    done = subprocess.run(
        [shutil.which("kubeadm"), "init", "phase", *words, "--config", config],
        text=True,
        env={"PATH": directory / "absent", "HOME": directory, "KUBEADM_INIT_DRYRUN_DIR": directory},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        timeout=faults.TIMEOUT,
    )
    if done.returncode:
        raise ClusterError(f"kubeadm init phase {words[0]} failed: {done.stdout[-2000:]}")
    return done.stdout


def secure(store, directory):
    for name in ("etcd-ca", "etcd-server", "apiserver-etcd-client"):
        run_phase(directory, ["certs", name], {"local": {"dataDir": str(directory / "absent")}})
    authority, server, client = (
        directory / "pki" / name for name in ("etcd/ca.crt", "etcd/server", "apiserver-etcd-client")
    )
    store.use_certificates(
        {"--trusted-ca-file": authority, "--cert-file": f"{server}.crt", "--key-file": f"{server}.key"},
        {"--cacert": str(authority), "--cert": f"{client}.crt", "--key": f"{client}.key"},
    )


def preflight(store, directory):
    """Returns the output, in which failed checks are warnings. Those of the machine fail, because it is no Kubernetes node."""
    files = store.credentials
    external = {
        "endpoints": store.urls,
        "caFile": files["--cacert"],
        "certFile": files["--cert"],
        "keyFile": files["--key"],
    }
    return run_phase(
        directory, ["preflight", "--dry-run", "--ignore-preflight-errors=all", "--v=1"], {"external": external}
    )


def preflight_problems(output):
    if "validating the external etcd version" not in output:
        return ["kubeadm did not check the store"]
    return [line.strip() for line in output.splitlines() if "ExternalEtcd" in line]
