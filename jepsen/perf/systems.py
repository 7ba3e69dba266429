"""What is measured: a Quorate cluster and this machine itself. peers.py has the other systems."""

import base64
import json
import os
import re
import resource
import signal
import subprocess
import tempfile
import time

from cluster import BIN, DIE_WITH_PARENT, Cluster, ClusterError, process_usage
from perf.threads import ThreadTimes

WARMUP_SHARE = 0.2  # of the measured time, before it


def run(command):
    """stdout of a command that ends well, and the CPU seconds it used itself."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run(DIE_WITH_PARENT + [str(word) for word in command], capture_output=True, text=True, check=False)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    if done.returncode != 0 or not done.stdout.strip():
        raise ClusterError(f"{' '.join(map(str, command))} exited with code {done.returncode}:\n{done.stderr}{done.stdout}")
    return done.stdout, after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def figures(text):
    """{"ops/s": 1.0, ...} of "ops/s=1.0 ..."."""
    return {name: float(value) for name, value in re.findall(r"(\S+)=([0-9.]+)", text)}


def to_base64(text):
    return base64.b64encode(text.encode()).decode()


def builds(options):
    """The directory of each Quorate build to measure."""
    return {"quorate": BIN} | ({"baseline": options.baseline} if options.baseline else {})


def cpu_seconds(pid: int) -> float:
    """Reads the clock that clock_getcpuclockid(3) returns, because the ticks of /proc are too coarse for a single call."""
    return time.clock_gettime(~pid << 3 | 2)


class Usage:
    """CPU and memory of the processes of a system, all together."""

    def __init__(self, pids):
        self.pids = pids

    def cpu(self):
        return sum(cpu_seconds(pid) for pid in self.pids)

    def settle(self, most=60, step=1):
        """Until they have hardly anything to do: what a load leaves behind, such as compactions, would slow down the next one."""
        end = time.monotonic() + most
        busy = 1
        while busy > 0.1 and time.monotonic() < end:
            before = self.cpu()
            time.sleep(step)
            busy = (self.cpu() - before) / step

    def pause(self):
        """A short settle(), so that one system's background work does not slow down the measurement of the next."""
        self.settle(most=3, step=0.15)

    def idle(self, seconds=10):
        """CPU per node in percent of a core, and resident MiB of the largest node, while nothing is asked of them."""
        time.sleep(1)
        before = self.cpu()
        time.sleep(seconds)
        return {"cpu_percent": 100 * (self.cpu() - before) / seconds / len(self.pids),
                "resident_mib": max(process_usage(pid)[1] for pid in self.pids) / (1 << 20)}


class Quorate:
    """A throw-away cluster of three nodes, ready. `name` is one of builds(), which provides both the servers and the client."""

    name = "quorate"

    def __init__(self, options, flags=(), name="quorate", size=3):
        self.options = options
        self.cluster = Cluster(size, directory=options.dir, flags=flags)
        self._use(name)

    def _use(self, name):
        self.name, self.programs = name, builds(self.options)[name]
        for node in self.cluster:
            node.binary = self.programs / "quorated"

    def restart(self, name):
        """Stops all nodes, and starts that build on their data."""
        for node in self.cluster:
            node.signal(signal.SIGTERM)
        for node in self.cluster:
            node.process.wait()
        self._use(name)
        for node in self.cluster:
            node.start()
        self.cluster.wait_ready(timeout=120)

    def __enter__(self):
        self.cluster.__enter__()
        try:
            self.cluster.wait_ready()
        except BaseException:
            self.cluster.stop()
            raise
        return self

    def __exit__(self, *_):
        self.cluster.stop()
        os.sync()  # or what is measured next waits for the disk to forget gigabytes

    @property
    def directory(self):
        return self.cluster.directory

    @property
    def usage(self):
        return Usage([node.process.pid for node in self.cluster.running()])

    def supports(self, kind):
        return True

    def cli(self, endpoints=None):
        return [self.programs / "quorate", "--endpoints", endpoints or self.cluster.endpoints()]

    def command(self, kind, clients, connections, seconds, *, keys=None, value_size=None, warmup=0, flags=(), endpoints=None):
        """Without a prefix, the keys have the same names as those of the other systems."""
        workload, *read = kind.split()
        return [*self.cli(endpoints), "--json", "bench", "--workload", workload,
                "--clients", clients, "--connections", connections, "--value-size", value_size or self.options.value_size,
                "--keys", keys or self.options.keys, "--duration", f"{seconds}s", "--warmup", f"{warmup}s",
                *(["--read", *read] if read else []), *([] if "--prefix" in flags else ["--prefix", ""]), *flags]

    def preload(self, keys=None, value_size=None, kind="get"):
        """Returns the keys written each second."""
        began = time.monotonic()
        run(self.command(kind, 1, 1, 0.1, keys=keys, value_size=value_size, flags=["--preload"]))
        return (keys or self.options.keys) / (time.monotonic() - began)

    def load(self, kind, clients, connections, seconds, keys=None, value_size=None, warmup_share=WARMUP_SHARE):
        """kind: "put", "get strong", "get eventual", "ycsb-a" and so on."""
        warmup = round(seconds * warmup_share, 3)
        threads, before = ThreadTimes(self.usage.pids), self.usage.cpu()
        out, client_cpu = run(self.command(kind, clients, connections, seconds, keys=keys, value_size=value_size, warmup=warmup,
                                           flags=["--no-preload"]))
        server_cpu = self.usage.cpu() - before
        self.cluster.check_alive()
        result = json.loads(out)
        if result["not_found"]:
            raise ClusterError(f"{kind}: {result['not_found']} keys were not found: they were not all loaded")
        return add_cpu({name: result[name] for name in ("ops_per_sec", "p50_us", "p99_us", "p999_us", "errors")}, server_cpu,
                       client_cpu, seconds + warmup, threads)


def forget_counts(system: object) -> None:
    """Restarts Quorate, which caches the counts of ranges. etcd counts in its index on every call."""
    if isinstance(system, Quorate):
        system.restart(system.name)
        system.usage.pause()


def add_cpu(result, server_cpu, client_cpu, seconds, threads):
    """CPU time for each operation, the warm-up's taken as many as the rate says."""
    operations = max(1, result["ops_per_sec"] * seconds)
    return result | {"server_cpu_us": 1e6 * server_cpu / operations, "client_cpu_us": 1e6 * client_cpu / operations,
                     **threads.busiest(operations)}


class Machine:
    """What this machine can do at best."""

    def __init__(self, options):
        self.options = options

    def limits(self):
        return json.loads(run([BIN / "quorate-limits", "--json", "--dir", self.options.dir])[0])

    def replicate(self, in_flight, connections):
        """Durable writes held by two of three processes; None without a program for it."""
        if self.options.replicate_limit is None:
            return None
        with tempfile.TemporaryDirectory(prefix="quorate-limit-", dir=self.options.dir) as directory:
            got = figures(run([self.options.replicate_limit.resolve(), directory, connections, in_flight, 2,
                               self.options.value_size + 44, 64])[0])
        return {"ops_per_sec": got["ops/s"], "p50_us": got["p50us"], "p99_us": got["p99us"]}
