#!/usr/bin/env python3
"""Builds the container image, and tests it alone and with compose.yaml.

It needs root, podman with runc, netavark and aardvark-dns, and the free ports 7001-7003 and 7201-7203.
It pulls no image: debootstrap makes the base image, and this machine's micromamba replaces micromamba's image.
Docker Compose is installed from conda-forge if docker-compose is not on PATH."""

import argparse
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import threading

from container_support import ROOT, check, find_programs, run, start, wait_until

NAME = f"quorate-check-{os.getpid()}"
NODES = (1, 2, 3)
INSECURE = "--env=QUORATE_INSECURE=true"
CERTIFICATES = "etc/ssl/certs/ca-certificates.crt"
# These settings also work where podman itself runs in a container.
PODMAN_SETTINGS = """[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
[network]
network_backend = "netavark"
"""


def podman(*arguments, **options):
    return run("podman", *arguments, **options)


def inspect(name, template):
    return podman("inspect", "--format", template, name).stdout.strip()


def healthy(container):
    return podman("healthcheck", "run", container, code=None).returncode == 0


def logs(container):
    done = podman("logs", container)
    return done.stdout + done.stderr


def request(node, method, path, body=None):
    """Returns the status and the body from a published HTTP port, or (0, "")."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", 7200 + node, timeout=5)) as connection:
        try:
            connection.request(method, path, body)
            reply = connection.getresponse()
            return reply.status, reply.read().decode()
        except (OSError, http.client.HTTPException):
            return 0, ""


def wait_ready(nodes=NODES):
    wait_until(
        lambda: all(request(node, "GET", "/readyz")[0] == 200 for node in nodes), 120, f"ready nodes {nodes}", 0.2
    )


def status():
    return json.loads(request(1, "GET", "/status")[1])


def import_image(cleanup, archive):
    image = f"localhost/{NAME}-{archive.stem}"
    podman("import", archive, image)
    cleanup.callback(podman, "rmi", image, code=None)
    return image


def make_micromamba_image(cleanup, directory):
    """Returns an image with the two files that the Dockerfile takes from micromamba's."""
    with tarfile.open(directory / "micromamba.tar", "w", dereference=True) as archive:
        archive.add(shutil.which("micromamba"), "bin/micromamba")
        archive.add(f"/{CERTIFICATES}", CERTIFICATES)
    return import_image(cleanup, directory / "micromamba.tar")


def make_base_image(cleanup, directory):
    print("making a Debian 13 base image with debootstrap", flush=True)
    subprocess.run(
        ["debootstrap", "--variant=minbase", "trixie", directory / "base"], stdout=subprocess.DEVNULL, check=True
    )
    run(
        "tar",
        "-C",
        directory / "base",
        "--exclude=./var/cache/apt/*",
        "--exclude=./var/lib/apt/lists/*",
        "-cf",
        directory / "base.tar",
        ".",
    )
    return import_image(cleanup, directory / "base.tar")


def build_image(cleanup, base, micromamba, jobs):
    image = f"localhost/{NAME}"
    subprocess.run(
        [
            "podman",
            "build",
            "--format=docker",
            "--network=host",
            "--layers=false",
            "--pull=never",
            f"--build-arg=BASE_IMAGE={base}",
            f"--build-arg=MICROMAMBA_IMAGE={micromamba}",
            f"--build-arg=JOBS={jobs}",
            "--tag",
            image,
            ROOT,
        ],
        check=True,
    )
    cleanup.callback(podman, "rmi", image, code=None)
    size, base_size = (int(inspect(name, "{{.Size}}")) / 1e6 for name in (image, base))
    print(f"the image adds {size - base_size:.0f} MB to its base of {base_size:.0f} MB", flush=True)
    return image


@contextlib.contextmanager
def single_container(situation, *arguments):
    """Runs one container, and finally checks that SIGTERM stops it cleanly."""
    container = podman("run", "--detach", "--pull=never", *arguments).stdout.strip()
    try:
        yield container
        podman("stop", "--time=30", container)
        check(
            inspect(container, "{{.State.ExitCode}}") == "0", f"SIGTERM gives exit code 0 {situation}", logs(container)
        )
    finally:
        podman("rm", "--force", "--volumes", "--time=0", container)


def check_closed_by_default(image):
    for arguments in ((), ("--dev",)):
        done = podman("run", "--rm", "--pull=never", "--network=none", image, *arguments, code=1)
        check(
            "quorate certs create" in done.stderr and "QUORATE_INSECURE=true" in done.stderr,
            f"the image with the arguments {list(arguments)} exits, and gives both ways forward",
            done.stderr,
        )


def check_default_command(image):
    with single_container("on a serving node", INSECURE, "--publish=127.0.0.1:7201:7201", image) as container:
        wait_until(lambda: healthy(container), 60, "a healthy container")
        process = podman("exec", container, "cat", "/proc/1/status").stdout
        check(
            "Name:\tquorated\n" in process and "Uid:\t10001\t" in process, "quorated is PID 1 and is not root", process
        )
        maps = podman("exec", container, "cat", "/proc/1/maps").stdout
        runtimes = {word for word in maps.split() if "libstdc++" in word}
        check(runtimes == {"/usr/local/lib/quorate/libstdc++.so.6"}, "it loads only the bundled libstdc++", runtimes)
        request(1, "PUT", "/v1/keys/hello", "world")
        podman("restart", container)
        wait_ready([1])
        check(
            podman("exec", container, "quorate", "get", "hello").stdout.strip() == "world",
            "a single node keeps its data",
        )
    with single_container("in dev mode", INSECURE, image, "--dev") as container:
        wait_until(lambda: healthy(container), 60, "a healthy container")


def check_shutdown_during_startup(image):
    node = ["--id=1", "--advertise-client-addr=127.0.0.1:7001", "--insecure"]
    bootstrap = [*node, "--bootstrap"]
    blocked_restore = ["sh", "-c", 'mkfifo /tmp/backup && exec quorate-entrypoint "$@" --restore=/tmp/backup', "sh"]
    for activity, command in (
        ("not bootstrapped", [*bootstrap, "--cluster=1=127.0.0.1:7101,2=127.0.0.1:7102"]),
        ("waiting to join", [*node, "--join=127.0.0.1:7102"]),
        ("restoring", [*blocked_restore, *bootstrap, "--cluster=1=127.0.0.1:7101"]),
    ):
        with single_container(f"while {activity}", "--network=none", image, *command) as container:
            wait_until(
                lambda: activity in podman("exec", container, "quorate-healthcheck", code=None).stdout, 60, activity
            )
            check(not healthy(container), f"a node is not healthy while {activity}")
            podman("exec", container, "quorate-healthcheck", "/healthz")


def check_tls(image):
    script = """quorate certs create /data/certs --hosts 127.0.0.1 && cd /data/certs &&
        exec quorate-entrypoint --http-addr 0.0.0.0:8443 --tls-ca $PWD/authority.crt --tls-certificate $PWD/member1.crt \
          --tls-key $PWD/member1.key"""
    restrictions = ["--read-only", "--cap-drop=all", "--security-opt=no-new-privileges", "--network=none"]
    with single_container("with TLS", *restrictions, image, "sh", "-c", script) as container:
        wait_until(lambda: healthy(container), 60, "a healthy container with TLS")
        member = [
            "exec",
            "--workdir=/data/certs",
            container,
            "quorate",
            "--tls-ca=authority.crt",
            "--tls-certificate=member1.crt",
            "--tls-key=member1.key",
        ]
        podman(*member, "role", "set", "operators", "--admin")
        podman(*member, "user", "set", "client", "--roles", "operators")
        podman(*member, "access", "on")
        check(healthy(container), "the health check works with mutual TLS, access control and a read-only file system")


class Writer(threading.Thread):
    """Writes new keys through all nodes in turn, and records the acknowledged ones."""

    def __init__(self):
        super().__init__(daemon=True)
        self.acknowledged = []
        self.stopped = threading.Event()

    def run(self):
        for number in itertools.count():
            if self.stopped.wait(0.01):
                return
            if 200 <= request(number % 3 + 1, "PUT", f"/v1/keys/written/{number}", "x")[0] < 300:
                self.acknowledged.append(f"written/{number}")

    def wait_for_progress(self):
        target = len(self.acknowledged) + 30
        wait_until(lambda: len(self.acknowledged) >= target, 120, "acknowledged writes")


class Project:
    """compose.yaml with the image under test, run by Docker Compose against a private podman service."""

    def __init__(self, cleanup, directory, image):
        self.image = image
        (program,) = find_programs(directory / "tools", {"docker-compose": "docker-compose"})
        socket = directory / "podman.sock"
        start(cleanup, directory / "podman.log", "podman", "system", "service", "--time=0", f"unix://{socket}")
        wait_until(socket.exists, 60, "the podman service")
        override = directory / "image.yaml"
        override.write_text(json.dumps({"services": {f"node{node}": {"image": image} for node in NODES}}))
        self.command = [program, "--project-name", NAME, "--file", ROOT / "compose.yaml", "--file", override]
        self.environment = {**os.environ, "DOCKER_HOST": f"unix://{socket}", "DOCKER_CONFIG": str(directory)}
        cleanup.callback(self.compose, "down", "--volumes", code=None)

    def compose(self, *arguments, **options):
        return run(*self.command, *arguments, env=self.environment, stdin=subprocess.DEVNULL, **options).stdout

    def up(self):
        self.compose("up", "--detach", "--no-build")

    def client(self, network, *arguments):
        return podman(
            "run", "--rm", "--pull=never", f"--network={network}", self.image, "quorate", "--deadline=20s", *arguments
        ).stdout

    @staticmethod
    def container(node):
        return f"{NAME}-node{node}-1"

    def addresses(self):
        return [
            inspect(self.container(node), "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}") for node in NODES
        ]


def check_clients(project):
    for node in NODES:
        project.client("host", f"--endpoints=127.0.0.1:{7000 + node}", "put", "from/host", node)
        project.compose("exec", "-T", f"node{node}", "quorate", "--deadline=20s", "put", "from/exec", node)
        code, body = request(node, "PUT", "/v1/keys/from/http", "x")
        check(200 <= code < 300, f"node {node} accepts writes from the host's CLI, from exec and over HTTP", body)
        check(healthy(project.container(node)), f"node {node} is healthy")
    project.client(f"{NAME}_default", "--endpoints=node1:7001,node2:7001,node3:7001", "put", "from/container", "x")
    print("ok: another container can write", flush=True)


def remove_leader(project, writer):
    podman("rm", "--force", "--time=0", project.container(status()["leader"]))
    writer.wait_for_progress()
    project.client(f"{NAME}_default", "--endpoints=node1:7001,node2:7001,node3:7001", "put", "from/container", "y")
    project.up()


def stop_all(project, _):
    project.compose("stop")
    codes = [inspect(project.container(node), "{{.State.ExitCode}}") for node in NODES]
    check(codes == ["0"] * 3, "all nodes stop with exit code 0", codes)
    project.compose("start")


def kill_all(project, _):
    project.compose("kill")
    podman("wait", *map(project.container, NODES))
    project.up()


def recreate_all(project, _):
    before = project.addresses()
    project.compose("down")
    for node in sorted(NODES, key=lambda node: before[node - 1], reverse=True):  # addresses are assigned in order
        project.compose("up", "--detach", "--no-build", f"node{node}")
    check(project.addresses() != before, "the containers have new addresses", before)


def replace_volume(project, _):
    project.compose("rm", "--stop", "--force", "node3")
    podman("volume", "rm", f"{NAME}_node3")
    project.up()
    wait_until(lambda: "member replace 3" in request(3, "GET", "/readyz")[1], 60, "the hint to replace the member", 0.2)
    check(not healthy(project.container(3)), "a node with an empty volume waits for its replacement")
    project.compose("exec", "-T", "node1", "quorate", "--deadline=20s", "member", "replace", 3)


def check_failures(project):
    cluster_id = status()["cluster_id"]
    writer = Writer()
    writer.start()
    writer.wait_for_progress()
    for fault in (remove_leader, stop_all, kill_all, recreate_all, replace_volume):
        fault(project, writer)
        wait_ready()
        writer.wait_for_progress()
        check(status()["cluster_id"] == cluster_id, f"the same cluster accepts writes after {fault.__name__}")
    writer.stopped.set()
    writer.join()
    for node in NODES:
        stored = project.client("host", f"--node={node}", "scan", "written/", "--keys-only").split()
        lost = set(writer.acknowledged) - set(stored)
        check(not lost, f"node {node} has all {len(writer.acknowledged)} acknowledged writes", sorted(lost))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--image", help="test this image instead of building one")
    parser.add_argument("--base-image", help="build on this image (default: make one of Debian 13 with debootstrap)")
    parser.add_argument("--jobs", default="", help="the number of parallel compilers")
    options = parser.parse_args()
    needed = ["podman", "runc"] + ([] if options.image or options.base_image else ["debootstrap"])
    if os.geteuid() != 0 or not all(map(shutil.which, needed)):
        sys.exit(f"This check needs root and these packages: apt-get install {' '.join(needed)} netavark aardvark-dns")
    if not options.image and not shutil.which("micromamba"):
        sys.exit("This check needs micromamba on PATH to build the image. Use --image to test an existing image.")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with contextlib.ExitStack() as cleanup:
        directory = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="quorate-container-")))
        (directory / "containers.conf").write_text(PODMAN_SETTINGS)
        os.environ["CONTAINERS_CONF"] = str(directory / "containers.conf")
        image = options.image or build_image(
            cleanup,
            options.base_image or make_base_image(cleanup, directory),
            make_micromamba_image(cleanup, directory),
            options.jobs,
        )
        check_closed_by_default(image)
        check_default_command(image)
        check_shutdown_during_startup(image)
        check_tls(image)
        project = Project(cleanup, directory, image)
        project.up()
        wait_ready()
        check_clients(project)
        check_failures(project)
    print("passed")


if __name__ == "__main__":
    main()
