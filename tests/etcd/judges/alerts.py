"""A real Prometheus scrapes the etcd port. The rules test the conditions of etcd's alerts, within seconds instead of minutes."""

import contextlib
import json
import subprocess
import time
import urllib.parse
import urllib.request

from cluster import ClusterError, free_ports, wait_until
from etcd_client import GrpcClient, GrpcError
from faults import TIMEOUT, repeating, running
from processes import ROOT

WINDOW, PENDING, HEALTHY_SECONDS = "5s", "8s", 20
FAILURES = "DataLoss|DeadlineExceeded|FailedPrecondition|Internal|ResourceExhausted|Unavailable|Unknown"


def slowest_percent(histogram):
    return f"histogram_quantile(0.99, rate({histogram}_bucket[{WINDOW}]))"


def calls(selector=""):
    return f"sum by (instance, grpc_method) (rate(grpc_server_handled_total{{{selector}}}[{WINDOW}]))"


# For each alert, a measurement and the condition under which it fires.
RULES = {
    "EtcdNoLeader": ("etcd_server_has_leader", "< 1"),
    "EtcdMinorityUp": ("avg(up)", "<= 0.5"),
    "EtcdPeerUnreachable": (f"rate(etcd_network_peer_sent_failures_total[{WINDOW}])", "> 0"),
    "EtcdLeaderChanges": ("increase(etcd_server_leader_changes_seen_total[1m])", ">= 4"),
    "EtcdFailedCalls": (calls(f'grpc_code=~"{FAILURES}"') + " / " + calls(), "> 0.01"),
    "EtcdFailedProposals": (f"rate(etcd_server_proposals_failed_total[{WINDOW}])", "> 0"),
    "EtcdSlowCalls": (slowest_percent("grpc_server_handling_seconds"), "> 0.15"),
    "EtcdSlowPeers": (slowest_percent("etcd_network_peer_round_trip_time_seconds"), "> 0.15"),
    "EtcdSlowFsync": (slowest_percent("etcd_disk_wal_fsync_duration_seconds"), "> 0.5"),
    "EtcdNearQuota": ("etcd_mvcc_db_total_size_in_bytes", "> 0.95 * etcd_server_quota_backend_bytes"),
}


@contextlib.contextmanager
def prometheus(cluster, directory, rules):
    """Yields a function that returns the labels of a query's results."""
    found = subprocess.run([ROOT / "tools/scripts/debian_prometheus.sh", "prometheus"], capture_output=True, text=True)
    if found.returncode:
        raise ClusterError(f"put prometheus into PATH: {found.stderr}")
    (directory / "rules.json").write_text(json.dumps({"groups": [{"name": "etcd", "rules": rules}]}))
    (directory / "prometheus.json").write_text(
        json.dumps(
            {
                "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
                "rule_files": ["rules.json"],
                "scrape_configs": [
                    {"job_name": "etcd", "static_configs": [{"targets": [node.etcd_endpoint for node in cluster]}]}
                ],
            }
        )
    )
    address = f"127.0.0.1:{free_ports(1)[0]}"
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def query(expression):
        with opener.open(
            f"http://{address}/api/v1/query?query={urllib.parse.quote(expression)}", timeout=TIMEOUT
        ) as reply:
            return [result["metric"] for result in json.load(reply)["data"]["result"]]

    def scrapes_all():
        with contextlib.suppress(OSError):
            return len(query("up == 1")) == len(list(cluster))

    with running(
        [
            found.stdout.strip(),
            "--config.file",
            directory / "prometheus.json",
            "--web.listen-address",
            address,
            "--storage.tsdb.path",
            directory / "data",
        ],
        directory / "prometheus.log",
    ):
        wait_until(scrapes_all, TIMEOUT, "Prometheus does not scrape all nodes", 0.5)
        yield query


def use(cluster):
    """Ordinary traffic, including the errors and the abandoned streams of healthy clients."""
    for node in cluster:
        with contextlib.closing(GrpcClient(node.etcd_address)) as client, contextlib.suppress(GrpcError):
            lease = client.call("LeaseGrant", TTL=60).ID
            cancelled, abandoned, renewals = (
                client.stream("Watch"),
                client.stream("Watch"),
                client.stream("LeaseKeepAlive"),
            )
            for watch in cancelled, abandoned:
                watch.send(create_request={"key": "key"})
                watch.receive()
            renewals.send(ID=lease)
            renewals.receive()
            client.call("Put", key="key", value="value", lease=lease)
            client.call("Txn", success=[{"request_range": {"key": "key"}}])
            cancelled.cancel()
            client.call("LeaseRevoke", ID=lease)
            client.call("Range", key="key", revision=1 << 60)


def judge(cluster, directory, checks):
    rules = [{"alert": name, "expr": " ".join(rule), "for": PENDING} for name, rule in RULES.items()]
    with prometheus(cluster, directory, rules) as query:

        def expect(what, expression):
            with contextlib.suppress(ClusterError):
                wait_until(lambda: query(expression), TIMEOUT, what, 0.5)
            checks.empty(what, [] if query(expression) else [f"the alerts are {query('ALERTS')}"])

        with repeating(lambda: use(cluster), 0.1):
            time.sleep(HEALTHY_SECONDS)
            checks.empty(
                "every alert has data", [name for name, (measured, _) in RULES.items() if not query(f"{measured} >= 0")]
            )
        checks.empty("no alert fires on a healthy cluster", query('ALERTS{alertstate="firing"}[1h]'))
        for role in "leader", "follower":
            leader = cluster.leader()
            survivor = next(node for node in cluster if (node is leader) == (role == "leader"))
            others = [node for node in cluster if node is not survivor]
            for node in others:
                node.kill()
            for name in "EtcdNoLeader", "EtcdPeerUnreachable":
                expect(
                    f"{name} fires when only a {role} survives",
                    f'ALERTS{{alertname="{name}", alertstate="firing", instance="{survivor.etcd_endpoint}"}}',
                )
            for node in others:
                node.start()
            cluster.wait_ready(TIMEOUT)
            expect("both end when the quorum returns", 'absent(ALERTS{alertname=~"EtcdNoLeader|EtcdPeerUnreachable"})')
