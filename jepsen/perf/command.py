"""Times a command-line program, and measures peak memory."""

import os
import pathlib
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from cluster import DIE_WITH_PARENT, ClusterError
from perf.rounds import Figures

PIPE_BYTES = 1 << 20
TAIL_BYTES = 1 << 10
SAMPLE_SECONDS = 0.02


def peak_mib(pid: int) -> float:
    """The peak resident memory of a process, or 0 once it has exited."""
    status = pathlib.Path(f"/proc/{pid}/status").read_bytes()
    return int(status.split(b"VmHWM:")[1].split()[0]) / 1024 if b"VmHWM:" in status else 0


def reset_peak(pid: int) -> None:
    pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5", encoding="ascii")


@dataclass
class Command:
    """A command and the signs that its output is complete, so that a failure never counts as a fast run."""

    words: Sequence[object]
    ending: str = ""  # The end of the output contains this text.
    min_bytes: int = 0
    stdin: pathlib.Path = pathlib.Path(os.devnull)

    def time(self, abandon: Callable[[], bool] = lambda: False) -> Figures:
        """Reads the output from a pipe. Memory is sampled meanwhile, because getrusage would include the memory of Python.
        Once `abandon` returns true, the command is killed and has no figures."""
        words = [str(word) for word in self.words]
        buffer, tail, size, peak, sampled = bytearray(PIPE_BYTES), b"", 0, 0.0, 0.0
        with tempfile.TemporaryFile() as errors, self.stdin.open("rb") as stdin:
            began = time.monotonic()
            with subprocess.Popen(
                DIE_WITH_PARENT + words, stdin=stdin, stdout=subprocess.PIPE, stderr=errors, pipesize=PIPE_BYTES
            ) as process:
                assert process.stdout
                while count := os.readv(process.stdout.fileno(), [buffer]):
                    if abandon():
                        process.kill()
                        return {}
                    size += count
                    tail = (tail + buffer[max(0, count - TAIL_BYTES) : count])[-TAIL_BYTES:]
                    if time.monotonic() > sampled + SAMPLE_SECONDS:
                        peak, sampled = max(peak, peak_mib(process.pid)), time.monotonic()
            seconds = time.monotonic() - began
            errors.seek(0)
            if process.returncode != 0 or size < self.min_bytes or self.ending.encode() not in tail:
                raise ClusterError(
                    f"{' '.join(words)} failed or was incomplete. It exited with code {process.returncode} after "
                    f"{size:,} bytes of output:\n{(tail[-200:] + errors.read()).decode(errors='replace')}"
                )
        return {"seconds": seconds, "client_mib": peak}
