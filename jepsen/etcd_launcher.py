"""The command line of a real etcd, for the tests and benchmarks that run one. Each of them supervises the process itself."""

from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class EtcdLauncher:
    """One member. By default it is the only one."""

    data_dir: Path | str
    client_url: str
    peer_url: str
    name: str = "default"
    members: str = ""  # NAME=URL,... with the advertised peer URLs
    advertised_peer_url: str = ""  # if the other members do not connect to `peer_url`
    token: str = "etcd-cluster"  # etcd's default. The cluster ID depends on it.
    program: Path | str = "etcd"

    def identity(self) -> list[str]:
        """Returns the flags that etcd and `etcdutl snapshot restore` share."""
        advertised = self.advertised_peer_url or self.peer_url
        members = self.members or f"{self.name}={advertised}"
        return [
            f"--name={self.name}",
            f"--data-dir={self.data_dir}",
            f"--initial-cluster={members}",
            f"--initial-advertise-peer-urls={advertised}",
            f"--initial-cluster-token={self.token}",
        ]

    def command(self, *flags: str) -> list[str]:
        return [
            str(self.program),
            *self.identity(),
            f"--listen-peer-urls={self.peer_url}",
            f"--listen-client-urls={self.client_url}",
            f"--advertise-client-urls={self.client_url}",
            *flags,
        ]
