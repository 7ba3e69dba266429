"""The etcd port as a part of the node: flags, exposure, members, maintenance calls, metrics and shutdown."""

import pathlib
import re
import subprocess
import unittest

from cluster import BIN, DIE_WITH_PARENT, free_ports, spawn, wait_until
from etcd_client import GrpcClient
from etcd_support import EtcdTest
from support import USAGE, Cluster

FAILED_PRECONDITION, PERMISSION_DENIED, UNIMPLEMENTED = 9, 7, 12
OPS = pathlib.Path(__file__).parents[2] / "ops"


def urls(client, linearizable=False):
    return {member.ID: member.clientURLs for member in client.call("MemberList", linearizable=linearizable).members}


def threads(node):
    return [
        path.read_text(encoding="ascii").strip()
        for path in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/comm")
    ]


class Flags(unittest.TestCase):
    def test_settings_without_the_port_cause_a_warning(self):
        for flag, value in (
            ("--etcd-serializable", "bounded:1s"),
            ("--etcd-token-ttl", "1h"),
            ("--max-etcd-connections", "5"),
        ):
            with self.subTest(flag):
                command = [BIN / "quorated", "--dev", "--print-config", flag, value]
                done = subprocess.run(command, capture_output=True, text=True, check=True)
                self.assertIn(f"{flag} has no effect without --etcd-addr", done.stderr)
                done = subprocess.run([*command, "--etcd-addr", "a:1"], capture_output=True, text=True, check=True)
                self.assertEqual(done.stderr, "")

    def test_wrong_values_are_explained(self):
        for flags, message in (
            ("--etcd-addr http://a:1", "remove http://"),
            ("--advertise-etcd-addr a:1", "requires --etcd-addr"),
            ("--etcd-addr a:1 --advertise-etcd-addr 0.0.0.0:1", "wildcard"),
            ("--etcd-addr a:1 --advertise-etcd-addr unix://a:1", "unknown scheme"),
            ("--etcd-version 3.5", "such as 3.6.14"),
            ("--etcd-version 3.5.30-x", "such as 3.6.14"),
            ("--etcd-tls-authority a", "requires --etcd-tls-certificate"),
            ("--etcd-tls-certificate a", "requires --etcd-tls-key"),
            ("--etcd-tls-certificate a --etcd-tls-key b", "requires --etcd-addr"),
            (
                "--etcd-addr a:1 --etcd-tls-certificate a --etcd-tls-key b --tls-clients certified "
                "--tls-authority a --tls-certificate a --tls-key a",
                "requires --etcd-tls-authority",
            ),
            ("--listen-client-urls=http://a:1", "use --etcd-addr"),
            ("-heartbeat-interval 100", "unknown flag -heartbeat-interval; use --heartbeat"),
            ("--experimental-initial-corrupt-check", "use --verify-interval"),
            ("--etcd-serializable as-of:7", "not eventual, strong or bounded"),
            ("--etcd-serializable bounded:soon", "soon"),
        ):
            with self.subTest(flags):
                command = [BIN / "quorated", "--dev", "--print-config", *flags.split()]
                done = subprocess.run(command, capture_output=True, text=True)
                self.assertEqual(done.returncode, USAGE)
                self.assertIn(message, done.stderr)

    def test_variables_of_etcd_get_a_hint(self):
        command = [
            "env",
            "ETCD_KEY_FILE=a",
            "ETCD_SERVICE_HOST=b",
            "ETCD_=c",
            BIN / "quorated",
            "--dev",
            "--print-config",
        ]
        done = subprocess.run(command, capture_output=True, text=True, check=True)
        self.assertEqual(done.stderr, "quorated: etcd's variable ETCD_KEY_FILE is ignored; use --etcd-tls-key\n")

    def test_dev_mode_serves_its_first_call(self):
        ports = dict(zip(("client", "peer", "http", "etcd"), free_ports(4)))
        flags = [f"--{name}-addr=127.0.0.1:{port}" for name, port in ports.items()]
        node = spawn(
            [*DIE_WITH_PARENT, BIN / "quorated", "--dev", *flags],
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
        )
        with node:
            try:
                self.assertIn(
                    f"http://127.0.0.1:{ports['etcd']}", next(line for line in node.stdout if "etcdctl" in line)
                )
                client = GrpcClient(("127.0.0.1", ports["etcd"]))
                self.addCleanup(client.close)
                self.assertGreater(client.call("Put", key="a", value="b").header.revision, 0)
            finally:
                node.terminate()
        self.assertEqual(node.returncode, 0)

    def test_a_wildcard_address_counts_as_exposure(self):
        (port,) = free_ports(1)
        cluster = Cluster(1, flags=("--etcd-addr", f"0.0.0.0:{port}"))
        self.addCleanup(cluster.stop)
        done = subprocess.run(cluster[1].command("--bootstrap"), capture_output=True, text=True, timeout=60)
        self.assertIn("insecure settings", done.stderr)
        cluster[1].flags.append("--insecure")
        cluster.__enter__().wait_ready()
        status = cluster[1].status()
        self.assertEqual((status["open_to_all"], status["etcd_url"]), (True, f"http://127.0.0.1:{port}"))
        self.assertIn(b"HISTORY OFF", cluster.quorate("doctor")[1])


class ThreeNodes(EtcdTest):
    size = 3

    def expected_urls(self):
        return {node.id: [f"http://{node.etcd_endpoint}"] for node in self.cluster}

    def restart(self, node, *flags):
        if node.running:
            self.assertEqual(node.terminate(), 0)
        node.flags = list(flags)
        node.start()
        wait_until(node.status, 30, node.log_tail)

    def test_members_and_status(self):
        for node in self.cluster:
            client = self.grpc(node)
            self.assertEqual(urls(client, linearizable=True), self.expected_urls())
            native = node.status()
            status = client.call("Status")
            self.assertEqual(
                (status.version, status.header.member_id, status.header.cluster_id),
                ("3.6.14", node.id, int(native["cluster_id"], 16)),
            )
            self.assertGreaterEqual(status.header.raft_term, native["term"])
            self.assertGreaterEqual(status.raftAppliedIndex, native["applied"])
            self.assertGreater(status.dbSize, 0)
        members = self.json("member", "list")["members"]
        self.assertEqual({member["id"]: [member["etcd_url"]] for member in members}, self.expected_urls())

    def test_a_member_that_never_started_is_an_unnamed_learner(self):
        address = f"127.0.0.1:{free_ports(1)[0]}"
        client = self.grpc(self.cluster.leader())
        command = [BIN / "quorate", "--endpoints", self.cluster.endpoints(), "member", "add", f"9={address}"]
        with spawn(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as adding:  # waits for the node
            try:
                wait_until(lambda: 9 in urls(client), 30, "member 9 is not listed")
            finally:
                adding.kill()
        members = client.call("MemberList").members
        self.cluster.administer("member", "remove", "9")
        self.assertEqual(
            [(member.name, member.isLearner) for member in members],
            [("node1", False), ("node2", False), ("node3", False), ("", True)],
        )
        self.assertEqual((members[3].peerURLs, members[3].clientURLs), ([f"http://{address}"], []))

    def test_only_the_leader_moves_the_leadership(self):
        leader = self.cluster.leader()
        follower = self.cluster[leader.id % 3 + 1]
        for node, target, message in (
            (follower, follower.id, "not leader"),
            (leader, 0, "bad leader transferee"),
            (leader, 2**64 - 1, "bad leader transferee"),
        ):
            error = self.grpc_error(FAILED_PRECONDITION, self.grpc(node).call, "MoveLeader", targetID=target)
            self.assertEqual(error.message, f"etcdserver: {message}")
        self.grpc(leader).call("MoveLeader", targetID=follower.id)
        self.assertEqual(self.cluster.leader().id, follower.id)

    def test_metrics(self):
        client = self.grpc()
        names = {
            name
            for path in OPS.glob("*/quorate.*")
            for name in re.findall(r"quorate_etcd_\w+", path.read_text("utf-8"))
        }
        self.assertGreater(len(names), 5)
        page = self.cluster[1].http("/metrics", timeout=30)[1]
        self.assertEqual([name for name in names if not re.search(rf"(?m)^{name}[ {{]", page)], [])
        self.assertIn('quorate_etcd_calls_total{method="KV/Put",code="OK"} 0\n', page)
        client.call("Put", key="a")
        self.grpc_error(3, client.call, "Put")
        watch = client.stream("Watch")
        watch.send(create_request={"key": "a"})
        watch.receive(30)
        page = self.cluster[1].http("/metrics", timeout=30)[1]
        for line in (
            'calls_total{method="KV/Put",code="OK"} 1',
            'calls_total{method="KV/Put",code="INVALID_ARGUMENT"} 1',
            'call_duration_seconds_count{method="KV/Put"} 2',
            "watches 1",
        ):
            self.assertIn(f"quorate_etcd_{line}\n", page)

    def test_restarts(self):
        one, two, three = self.cluster
        saved = one.data_dir / "ETCD_URLS"
        wait_until(
            lambda: saved.exists() and saved.read_text("ascii").count("http://") == 3, 30, "the URLs are not saved"
        )
        for node in (two, three):
            node.kill()
        self.restart(one)
        self.assertEqual(urls(self.grpc(one), linearizable=True), self.expected_urls())
        self.assertEqual(self.grpc(one).call("Status").errors, ["etcdserver: no leader"])

        self.restart(two, "--advertise-etcd-addr", "https://kv.example:443", "--min-free-bytes", "1024GiB")
        port, three.etcd_port = three.etcd_port, None
        self.restart(three)
        client = self.grpc(one)
        wait_until(
            lambda: urls(client) == {1: [f"http://{one.etcd_endpoint}"], 2: ["https://kv.example:443"], 3: []},
            30,
            lambda: urls(client),
        )
        self.assertNotIn("quorate_etcd_", three.http("/metrics", timeout=30)[1])
        self.assertEqual([any("etcd" in name for name in threads(node)) for node in (one, three)], [True, False])

        self.assertEqual(
            wait_until(lambda: client.call("Alarm").alarms, 30, "no alarm"), [{"memberID": 2, "alarm": "NOSPACE"}]
        )
        self.assertIn("memberID:2 alarm:NOSPACE ", client.call("Status").errors)
        self.grpc_error(FAILED_PRECONDITION, client.call, "Alarm", action="DEACTIVATE", memberID=2, alarm="NOSPACE")
        self.grpc_error(UNIMPLEMENTED, client.call, "Alarm", action="ACTIVATE", memberID=1, alarm="NOSPACE")

        three.etcd_port = port
        for node in (two, three):
            self.restart(node)
        self.cluster.wait_ready()
        wait_until(lambda: not client.call("Alarm").alarms, 30, "the alarm stays")


class WithUsers(EtcdTest):
    tls = True

    def test_only_administrators_change_anything(self):
        self.cluster.restrict()
        reader = self.grpc()
        self.assertEqual(urls(reader), {1: [f"https://{self.cluster[1].etcd_endpoint}"]})
        self.assertEqual(reader.call("Status").leader, 1)
        self.assertEqual(reader.call("Alarm").alarms, [])
        for method, fields in (("Defragment", {}), ("MoveLeader", {"targetID": 1})):
            self.grpc_error(PERMISSION_DENIED, reader.call, method, **fields)
            self.grpc(user="operator").call(method, **fields)


if __name__ == "__main__":
    unittest.main()
