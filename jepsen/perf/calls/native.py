"""Calls the C++ library through quorate-call-load (tools/bench/call_load.cc)."""

import itertools
import subprocess

from cluster import BIN, DIE_WITH_PARENT, ClusterError
from perf.calls.client import Call, Client, Member, Tally

CALL_LOAD = BIN / "quorate-call-load"


class Library(Client):
    """The library chooses the member itself."""

    def __init__(self, member: Member) -> None:
        super().__init__(member)
        if not CALL_LOAD.is_file():
            raise ClusterError("quorate-call-load is missing. ./run bench --rows calls builds it")
        command = [*DIE_WITH_PARENT, str(CALL_LOAD), *member.system.cluster.endpoints().split(",")]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def perform(self, call: Call) -> Tally:
        assert self.process.stdin and self.process.stdout
        words = itertools.chain(*zip(call.keys, call.values)) if call.values else call.keys
        print(call.operation, call.number, call.expected.records, *words, file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        if not line[:1].isdigit():
            raise ClusterError(line.strip() or "quorate-call-load has exited")
        return Tally(*map(int, line.split()))

    def close(self) -> None:
        self.process.communicate()
