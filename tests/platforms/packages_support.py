"""What the checks in a minimal Debian system share."""

import os
import platform
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "jepsen"), str(ROOT / "tests/integration")]
from cluster import ClusterError, free_ports, wait_until  # noqa: E402
from manual import code_blocks  # noqa: E402

__all__ = [
    "ROOT",
    "ClusterError",
    "Failure",
    "System",
    "code_blocks",
    "expect",
    "free_ports",
    "run",
    "step",
    "wait_until",
]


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
