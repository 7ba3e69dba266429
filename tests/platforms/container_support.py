"""What the container and Kubernetes checks share."""

import pathlib
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "jepsen"))

from cluster import BIN, wait_until  # noqa: E402
from etcd_launcher import EtcdLauncher  # noqa: E402

__all__ = ["BIN", "ROOT", "EtcdLauncher", "check", "find_programs", "run", "start", "wait_until"]


def run(*command, code=0, **options):
    """Runs a command and returns its result. It must exit with `code`, unless that is None."""
    words = [str(word) for word in command]
    done = subprocess.run(words, capture_output=True, text=True, timeout=300, check=False, **options)
    if code is not None and done.returncode != code:
        sys.exit(f"FAILED: {' '.join(words)} exited with {done.returncode}\n{done.stdout}{done.stderr}")
    return done


def start(cleanup, log, *command, **options):
    """Starts a process, which the ExitStack `cleanup` kills."""
    with open(log, "ab") as output:
        process = subprocess.Popen(
            [str(word) for word in command], stdin=subprocess.DEVNULL, stdout=output, stderr=output, **options
        )
    cleanup.callback(process.wait)
    cleanup.callback(process.kill)
    return process


def check(condition, claim, detail=""):
    if not condition:
        sys.exit(f"FAILED: {claim}\n{detail}")
    print(f"ok: {claim}", flush=True)


def find_programs(directory, packages):
    """Returns the paths of the programs in {program: conda-forge package}.

    If one is not on PATH, all are installed in `directory`, so that their versions match."""
    if all(map(shutil.which, packages)):
        return [shutil.which(program) for program in packages]
    installer = shutil.which("micromamba") or shutil.which("conda")
    if not installer:
        sys.exit(f"This check needs {', '.join(packages)} on PATH, or micromamba to install them.")
    names = sorted(set(packages.values()))
    print(f"installing from conda-forge: {' '.join(names)}", flush=True)
    run(installer, "create", "-y", "-q", "-p", directory, "--override-channels", "-c", "conda-forge", *names)
    return [directory / "bin" / program for program in packages]
