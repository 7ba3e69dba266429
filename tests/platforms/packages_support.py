"""What the checks in a minimal Debian system share."""

import os
import platform
import re
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "jepsen"), str(ROOT / "tests/integration")]
from cluster import ClusterError, free_ports, wait_until  # noqa: E402
from manual import code_blocks  # noqa: E402

__all__ = [
    "README_OUTPUT",
    "ROOT",
    "ClusterError",
    "Failure",
    "System",
    "code_blocks",
    "create_conda_environment",
    "expect",
    "free_ports",
    "readme_program",
    "run",
    "step",
    "wait_until",
]

README_ENDPOINT = "127.0.0.1:7001"
README_OUTPUT = "green from node 1\n"


class Failure(Exception):
    pass


def step(text):
    print(f"== {text}", flush=True)


def expect(condition, problem):
    if not condition:
        raise Failure(problem)


def run(*command):
    """Returns stdout and stderr together."""
    done = subprocess.run(
        command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    )
    expect(done.returncode == 0, f"{' '.join(map(str, command))} exited with {done.returncode}:\n{done.stdout}")
    return done.stdout


def readme_program(endpoint: str) -> str:
    """Returns the source of the README's program, with another address."""
    source: str = re.findall(r"(?ms)^```cpp\n(.*?)^```", (ROOT / "README.md").read_text("utf-8"))[0]
    expect(README_ENDPOINT in source, f"the README's program no longer connects to {README_ENDPOINT}")
    return source.replace(README_ENDPOINT, endpoint)


def create_conda_environment(root: Path, prefix: str, *packages: str) -> None:
    """Installs packages of conda-forge at this absolute path of the system in `root`."""
    create = "micromamba create --yes --quiet --override-channels --channel conda-forge --always-copy"
    run(*create.split(), "--prefix", root / prefix.lstrip("/"), "--relocate-prefix", prefix, *packages)


class System:
    """A Debian system in a directory. Each command mounts /proc in its own namespace, so no mount is left behind."""

    def __init__(self, root, archive=None, suite=None):
        """Without an archive, it installs the suite, by default that of this machine."""
        self.root = root
        root.mkdir()
        if archive:
            run("tar", "--extract", "--numeric-owner", "--file", archive, "--directory", root)
        else:
            run(
                "debootstrap", "--variant=minbase", suite or platform.freedesktop_os_release()["VERSION_CODENAME"], root
            )
        root.chmod(0o755)
        for name in ("etc/resolv.conf", "etc/hosts"):
            (root / name).unlink(missing_ok=True)
            shutil.copy(f"/{name}", root / name)

    def command(self, *command, user="root"):
        return [
            "unshare",
            f"--mount-proc={self.root}/proc",
            "chroot",
            f"--userspec={user}:{user}",
            self.root,
            "env",
            "-i",
            "PATH=/usr/sbin:/usr/bin:/sbin:/bin",
            "LC_ALL=C.UTF-8",
            "DEBIAN_FRONTEND=noninteractive",
            *command,
        ]

    def run(self, *command):
        return run(*self.command(*command))

    def apt(self, *arguments):
        return self.run(
            "apt-get", "--yes", "--no-install-recommends", "-o", "Dpkg::Options::=--force-unsafe-io", *arguments
        )

    def copy_in(self, files):
        return [f"/tmp/{Path(shutil.copy(file, self.root / 'tmp')).name}" for file in files]

    def has(self, path):
        return os.path.lexists(self.root / path.lstrip("/"))
