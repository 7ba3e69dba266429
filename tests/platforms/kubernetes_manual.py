"""Runs the shell commands of docs/operations/kubernetes.md, in a directory with a copy of the manifest."""

import os
import re
import shlex
import signal
import subprocess
import textwrap
from contextlib import ExitStack, suppress
from pathlib import Path

from container_support import BIN, ROOT, run, start
from kubernetes_api import NAMESPACE, ControlPlane

MANIFEST = "ops/kubernetes/quorate.yaml"
# `exec` and `cp` need a real kubelet, so they use the script that enters the pod, as soon as the pod runs.
KUBECTL = """
in_pod() {
  local entry=$ENTRIES/${1#job/}
  for _ in {1..120}; do [ -e "$entry" ] || sleep 0.5; done
  sh "$entry" "${@:2}"
}
kubectl() {
  case $1 in
    exec) in_pod "$2" "${@:4}" ;;
    cp) in_pod "${3%:*}" sh -c 'cat >"$0"' "${3#*:}" <"$2" ;;
    *) command REAL_KUBECTL "$@" ;;
  esac
}
"""


def commands(heading: str) -> list[str]:
    """Returns the code blocks under a heading."""
    page = (ROOT / "docs/operations/kubernetes.md").read_text()
    section = re.split(r"(?m)^#+ ", page.split(f"# {heading}\n")[1])[0]
    return [textwrap.dedent(block) for block in re.findall(r"```sh\n(.*?) *```", section, re.S)]


def kill_group(process: subprocess.Popen[bytes]) -> None:
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)


class Operator:
    def __init__(self, api: ControlPlane) -> None:
        self.directory = api.directory / "operator"
        self.manifest = self.directory / MANIFEST
        self.manifest.parent.mkdir(parents=True)
        self.manifest.write_text((ROOT / MANIFEST).read_text())
        self.prelude = KUBECTL.replace("REAL_KUBECTL", shlex.join(api.kubectl_command))
        self.environment = {
            "PATH": f"{BIN}:{os.environ['PATH']}",
            "HOME": str(self.directory),
            "ENTRIES": str(api.directory / "exec"),
            "ns": NAMESPACE,
        }

    def run(self, script: str, code: int = 0) -> str:
        done = run("bash", "-ec", self.prelude + script, code=code, cwd=self.directory, env=self.environment)
        return str(done.stdout + done.stderr).strip()

    def start(self, cleanup: ExitStack, log: Path, script: str) -> subprocess.Popen[bytes]:
        options = {"cwd": self.directory, "env": self.environment, "start_new_session": True}
        process: subprocess.Popen[bytes] = start(cleanup, log, "bash", "-ec", self.prelude + script, **options)
        cleanup.callback(kill_group, process)
        return process

    def quorate(self, arguments: str, pod: int = 0) -> str:
        return self.run(f"kubectl exec quorate-{pod} -- quorate --deadline=20s {arguments}")

    def edit(self, pattern: str, replacement: str) -> None:
        text, count = re.subn(pattern, replacement, self.manifest.read_text())
        assert count, f"the manifest does not match {pattern}"
        self.manifest.write_text(text)
