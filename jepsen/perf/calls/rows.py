"""Measures the cases of each interface on one cluster of each system."""

import contextlib
import http.client
import resource
import time
from collections.abc import Callable, Iterable
from typing import Any

from cluster import ClusterError
from etcd_client import GrpcError
from perf import rounds
from perf.calls import cases
from perf.calls.cases import CASES, Case
from perf.calls.cli import Etcdctl, QuorateProgram
from perf.calls.client import WRITE_OPERATIONS, Client, Member, Tally, Work, check
from perf.calls.data import Data
from perf.calls.etcd_api import Grpc, Json
from perf.calls.native import Library
from perf.calls.schedules import Clients
from perf.calls.web import Web
from perf.etcd_rows import EtcdRow
from perf.rounds import Figures
from perf.verdict import Verdict

QUICK_SHRINK = 50
AIM = 2
# A reply that lacks a field or ends early raises one of the last three.
CALL_ERRORS = (ClusterError, GrpcError, OSError, http.client.HTTPException, KeyError, EOFError, StopIteration)


class Subject:
    """One system with its data."""

    def __init__(self, system: Any, client: Callable[[Member], Client], quick: bool) -> None:
        self.system, self.client, self.usage = system, client, system.usage
        self.settle = (lambda: None) if quick else self.usage.pause
        self.members = [Member(system, port) for port in system.ports_from_leader()]
        self.data = Data(self.members[0], QUICK_SHRINK if quick else 1, self.settle)
        cpu, began = self.usage.cpu(), time.monotonic()
        time.sleep(0.05 if quick else 1)
        self.idle_cores = (self.usage.cpu() - cpu) / (time.monotonic() - began)

    def run(self, work: Work, writes: bool) -> tuple[Iterable[Tally], float]:
        """Returns the replies, and the servers' CPU seconds above idle, including the work that writes leave behind."""
        before, began = self.usage.cpu(), time.monotonic()
        replies = work()
        if writes:
            self.settle()
        cpu, idle = self.usage.cpu() - before, self.idle_cores * (time.monotonic() - began)
        return replies, max(cpu - idle, cpu / 10)  # Noise in the idle rate must not make a short case free.

    def measure(self, case: Case, most_calls: int) -> Figures:
        calls = case.plan(self.data, max(1, min(case.calls, most_calls) // self.data.shrink))
        members = self.members[::-1] if case.at_follower else self.members
        with contextlib.ExitStack() as stack:
            work = case.schedule(Clients(self.client, members, stack), calls)
            replies, cpu = self.run(work, writes=calls[0].operation in WRITE_OPERATIONS)
            check(calls, replies)
        operations = sum(call.expected.records for call in calls) if case.per_record else len(calls)
        return {"operations": operations, "server_cpu_us": 1e6 * cpu / operations}


class CallsRow(EtcdRow):
    interface: str
    title: str
    client: type[Client]
    etcd_client: type[Client]
    most_calls = 10_000  # In a round of one case.

    @classmethod
    def own_cases(cls) -> list[Case]:
        return [case for case in CASES if cls.interface in case.interfaces]

    def measure_on(self, systems: list[Any]) -> None:
        allow_many_connections()
        subjects = {
            system.name: Subject(system, self.etcd_client if system.name == "etcd" else self.client, self.options.quick)
            for system in systems
        }
        for case in self.own_cases():
            for system in self.turns(systems, case.title):
                try:
                    self.note(case.title, system, subjects[system.name].measure(case, self.most_calls))
                except CALL_ERRORS as error:
                    raise ClusterError(f"{case.title}, on {system.name}: {error!r}") from error

    def verdicts(self) -> list[Verdict]:
        ratios = {case: rounds.ratio(got, "etcd", "quorate", "server_cpu_us") for case, got in self.figures.items()}
        return [
            Verdict(self.name, f"{case}: server CPU: etcd / Quorate", ratio, None, AIM, unit="x")
            for case, ratio in ratios.items()
        ]


def allow_many_connections() -> None:
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


class NativeCalls(CallsRow):
    name, interface, title = "calls-native", cases.NATIVE, "C++ library"
    client, etcd_client = Library, Grpc


class HttpCalls(CallsRow):
    name, interface, title = "calls-http", cases.HTTP, "HTTP"
    client, etcd_client = Web, Json


class GrpcCalls(CallsRow):
    name, interface, title = "calls-grpc", cases.GRPC, "etcd gRPC"
    client = etcd_client = Grpc


class JsonCalls(CallsRow):
    name, interface, title = "calls-json", cases.JSON, "etcd JSON"
    client = etcd_client = Json


class CliCalls(CallsRow):
    name, interface, title = "calls-cli", cases.CLI, "CLI"
    client, etcd_client = QuorateProgram, Etcdctl
    most_calls = 12


CALL_ROWS: list[type[CallsRow]] = [NativeCalls, HttpCalls, GrpcCalls, JsonCalls, CliCalls]
