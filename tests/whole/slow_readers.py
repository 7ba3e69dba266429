"""Runs inside a simulation, for replies_test.py."""

import concurrent.futures
import json
import re
import time
from pathlib import Path

from cluster import Cluster
from harness.everyday import pool
from harness.everyday.crowd import data, load, readers

DEADLINE = 20


def now():
    return time.monotonic_ns() // 1000


def observe(node, crowd):
    calls, peak = [], 0
    data.store(crowd, node.etcd_address)
    addresses = readers.Addresses(node.host, node.client_port, node.http_port, node.etcd_port)
    with concurrent.futures.ThreadPoolExecutor(1) as thread, node.poller() as poller:
        running = thread.submit(
            readers.run, crowd, addresses, DEADLINE, lambda **call: calls.append({"at": now(), **call}), now
        )
        time.sleep(readers.WARM_UP)
        while concurrent.futures.wait([running], 0.5).not_done:
            peak = max(peak, pool.used_share(poller.http("/metrics")[1]))
        running.result()
    status = Path(f"/proc/{node.process.pid}/status").read_text()
    return {
        "calls": calls,
        "peak": peak,
        "left": pool.left_after_draining(node),
        "executed": data.executions(crowd, node.etcd_address),
        "resident": int(re.search(r"VmHWM:\s*(\d+)", status)[1]) << 10,
    }


def main(crowds):
    """Prints one line of JSON for each crowd."""
    cluster = Cluster(1, ["--memory", str(load.SMALLEST_MEMORY), "--segment-bytes", "4MiB"])
    cluster.serve_etcd()
    with cluster:
        cluster.wait_ready()
        cluster.enable_history("")
        for number, fields in enumerate(crowds):
            print(json.dumps(observe(cluster[1], load.Crowd(*fields)._replace(name=str(number)))), flush=True)
