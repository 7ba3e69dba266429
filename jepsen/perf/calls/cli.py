"""Runs a command-line program for each call, so the server's cost includes a new connection."""

import subprocess

from cluster import BIN, DIE_WITH_PARENT, ClusterError
from perf.calls.client import HOST, TIMEOUT_SECONDS, Call, Client, Tally, tally


class Program(Client):
    def words(self, call: Call) -> list[object]:
        """A put reads its value from stdin, and a read prints each value at the end of a line."""
        raise NotImplementedError

    def perform(self, call: Call) -> Tally:
        command = [*DIE_WITH_PARENT, *map(str, self.words(call))]
        done = subprocess.run(command, input="".join(call.values), capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise ClusterError(f"{' '.join(command)} exited with code {done.returncode}: {done.stderr}")
        if call.operation == "put":
            return Tally()
        return tally(line.rpartition("\t")[2] for line in done.stdout.splitlines())


class QuorateProgram(Program):
    def words(self, call: Call) -> list[object]:
        key = call.keys[0]
        command = {"put": ["put", key, "--stdin"], "get": ["get", key], "range": ["scan", key]}[call.operation]
        flags = [f"--endpoints={self.member.node().endpoint}", f"--deadline={TIMEOUT_SECONDS}s"]
        return [BIN / "quorate", *flags, *command]  # Only the server is measured, and a baseline may lack --stdin.


class Etcdctl(Program):
    def words(self, call: Call) -> list[object]:
        get = ["get", call.keys[0], "--print-value-only"]
        command = {"put": ["put", call.keys[0]], "get": get, "range": [*get, "--prefix"]}[call.operation]
        flags = [f"--endpoints={HOST}:{self.member.etcd_port}", f"--command-timeout={TIMEOUT_SECONDS}s"]
        return ["etcdctl", *flags, *command]
