"""Imitates the container runtime and the pod network, with namespaces and a chroot."""

import ctypes
import dataclasses
import functools
import os
import re
import shlex
import shutil
from contextlib import ExitStack
from pathlib import Path

from container_support import BIN, run

CLONE_NEWNET = 0x40000000
PROGRAMS = ("quorated", "quorate")
# They replace the image.
HOST_DIRECTORIES = ("/bin", "/lib", "/lib64", "/usr", "/dev", "/proc", "/sys")


@dataclasses.dataclass(frozen=True)
class Network:
    name: str
    prefixes: tuple[str, ...]  # of the pods' addresses, with the primary family first
    service_ranges: str

    def addresses(self, host: int) -> list[str]:
        return [f"{prefix}{host}" for prefix in self.prefixes]

    def assign(self, host: int, device: str) -> str:
        """Returns the commands for `ip -batch` that give a device its addresses."""
        return "".join(
            f"address add {address}/64 dev {device} nodad\n"
            if ":" in address
            else f"address add {address}/24 dev {device}\n"
            for address in self.addresses(host)
        )

    def enter(self) -> None:
        """Moves this thread to a new network namespace, which reaches only the pods."""
        if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "cannot create a network namespace")
        # A bridge without a fixed MAC address changes it when pods come and go.
        bridge = "link set lo up\nlink add pods up address 02:00:00:00:00:01 type bridge\n"
        run("ip", "-batch", "-", input=bridge + self.assign(254, "pods"))


IPV4 = Network("IPv4 only", ("10.0.0.",), "10.96.0.0/24")
NETWORKS = (
    IPV4,
    Network("IPv6 only", ("fd00:1::",), "fd00:96::/112"),
    Network("dual stack", ("10.0.0.", "fd00:1::"), "10.96.0.0/24,fd00:96::/112"),
)


def install_programs(directory: Path) -> None:
    """Copies the programs to a place that the pods' user can read."""
    directory.mkdir(mode=0o755)
    for program in PROGRAMS:
        shutil.copy(BIN / program, directory)


@functools.cache
def library_directories() -> list[str]:
    """Returns the other directories that the programs load libraries from, such as those of a compiler or of conda."""
    listing = run("ldd", *(BIN / program for program in PROGRAMS)).stdout
    directories = {Path(os.path.normpath(library)).parent for library in re.findall(r"=> (/.+) \(0x", listing)}
    return sorted(str(path) for path in directories if not any(map(path.is_relative_to, HOST_DIRECTORIES)))


class Sandbox:
    """The network namespace and the root directory of one pod."""

    def __init__(self, cleanup: ExitStack, root: Path, network: Network, host: int) -> None:
        self.root, self.addresses = root, network.addresses(host)
        self.namespace = f"quorate-check-{os.getpid()}-{host}"
        (root / "etc").mkdir(parents=True)
        (root / "etc/nsswitch.conf").write_text("hosts: files\n")
        shutil.copy("/etc/ld.so.cache", root / "etc")
        (root / "etc/host.conf").write_text("multi on\n")
        run("ip", "netns", "add", self.namespace)
        cleanup.callback(run, "ip", "netns", "delete", self.namespace)
        if network == IPV4:
            disable = "echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6"
            run("ip", "netns", "exec", self.namespace, "sh", "-c", disable)
        run("ip", *f"link add pod{host} up master pods type veth peer eth0 netns {self.namespace}".split())
        links = "link set lo up\nlink set eth0 up\n"
        run("ip", "-n", self.namespace, "-batch", "-", input=links + network.assign(host, "eth0"))

    def set_hosts(self, text: str) -> None:
        (self.root / "etc/hosts.new").write_text(text)
        (self.root / "etc/hosts.new").replace(self.root / "etc/hosts")

    def command(self, mounts: dict[str, Path], user: str, environment: dict[str, str]) -> list[str]:
        """Returns the prefix of a command line that runs in the pod. The mounts are invisible outside that process."""
        mounts = {
            path: Path(path) for path in (*HOST_DIRECTORIES, *library_directories()) if os.path.exists(path)
        } | mounts
        steps = []
        for path, source in mounts.items():
            target = self.root / path.lstrip("/")
            target.mkdir(parents=True, exist_ok=True)
            steps.append(shlex.join(["mount", "--rbind", str(source), str(target)]))
        return [
            *("nsenter", f"--net=/run/netns/{self.namespace}", "unshare", "--mount", "--propagation=private"),
            *("sh", "-ec", "; ".join([*steps, 'exec "$@"']), "sh"),
            *("chroot", f"--userspec={user}", "--groups=", str(self.root), "/usr/bin/env", "-i"),
            *(f"{name}={value}" for name, value in environment.items()),
        ]
