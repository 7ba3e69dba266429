"""Follows each security recipe of the manual, with the commands of its page, and checks what the recipe promises."""

import json
import re
import ssl
import tempfile
import unittest
from pathlib import Path

import wire
from cluster import wait_until
from manual_machines import Machine, Operator, Section, enter_namespaces
from manual_shell import ROOT, TIMEOUT_SECONDS

TLS, ACCESS = "operations/tls.md", "operations/access-control.md"
NO_CERTIFICATE = "unset QUORATE_TLS_CERTIFICATE QUORATE_TLS_KEY; "
PLAINTEXT = NO_CERTIFICATE + "unset QUORATE_TLS_AUTHORITY; "
QUICK_GET = "QUORATE_DEADLINE=1s quorate get key"


def setUpModule() -> None:
    enter_namespaces("curl", "etcdctl", "openssl")


def certificate_of(user: str, directory: str = "certs") -> str:
    return f"export QUORATE_TLS_CERTIFICATE={directory}/{user}.crt QUORATE_TLS_KEY={directory}/{user}.key; "


class Recipe(unittest.TestCase):
    """Three machines are configured as on the deployment page, and not started."""

    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="quorate-docs-")))
        self.operator = Operator(self.directory)
        self.machines = [Machine(self.operator, number) for number in (1, 2, 3)]
        self.deployment = Section("operations/deployment.md", "Install with Debian packages and systemd")
        for machine in self.machines:
            self.addCleanup(machine.stop)
            machine.configure(self.deployment.blocks("ini")[0])
        self.new_cluster = Section(TLS, "Enable mutual TLS on a new cluster")

    def configure(self, lines: str) -> None:
        for machine in self.machines:
            machine.configure(lines)

    def install_certificates(self) -> None:
        create, install, _ = self.new_cluster.blocks()
        self.operator.run(create)
        for machine in self.machines:
            machine.run(install)
        self.configure(self.new_cluster.blocks("ini")[0])

    def bootstrap(self) -> None:
        for machine in self.machines:
            machine.start("--bootstrap")
        for machine in self.machines:
            machine.wait_ready()

    def use_tls(self) -> str:
        endpoints = next(block for block in self.deployment.blocks() if "QUORATE_ENDPOINTS" in block)
        return self.operator.run(endpoints.splitlines()[0] + "\n" + self.new_cluster.blocks()[2])

    def start_with_tls(self, settings: str = "") -> None:
        self.install_certificates()
        self.configure(settings)
        self.bootstrap()
        self.use_tls()
        self.operator.run("quorate put key value")

    def enable_rbac(self) -> str:
        output = self.operator.run("".join(Section(ACCESS, "Enable RBAC").blocks()))
        self.catch_up()
        return output

    def catch_up(self) -> None:
        for machine in self.machines:
            self.works(f"{certificate_of('member1')} quorate --node {machine.number} history status")

    def restart_all(self) -> None:
        for machine in self.machines:
            machine.restart()

    def install_and_reload(self, directory: str = "certs") -> None:
        for machine in self.machines:
            machine.run(self.new_cluster.blocks()[1].replace("certs/", f"{directory}/"))
            machine.reload()

    def connect(self, user: str, machine: Machine) -> wire.Connection:
        context = ssl.create_default_context(cafile=self.directory / self.operator.environment["QUORATE_TLS_AUTHORITY"])
        context.load_cert_chain(*(self.directory / "certs" / f"{user}.{kind}" for kind in ("crt", "key")))
        return self.enterContext(wire.Connection((machine.host, 7001), TIMEOUT_SECONDS, tls=context))

    def works(self, script: str) -> str:
        """Unlike Operator.run(), this keeps no variable."""
        return self.operator.run(f"({script}\n)")

    def fails(self, script: str, reason: str) -> None:
        done = self.operator.attempt(script)
        self.assertNotEqual(done.returncode, 0, script)
        self.assertRegex(done.stderr, reason, script)

    def eventually(self, script: str) -> None:
        wait_until(lambda: self.operator.attempt(script).returncode == 0, TIMEOUT_SECONDS, script, 0.2)

    def wait_for_certificates(self, directory: str = "certs") -> None:
        for machine in self.machines:
            served = f"openssl s_client -connect {machine.host}:7201 | openssl x509 -noout -serial"
            stored = f"openssl x509 -noout -serial -in {directory}/member{machine.number}.crt"
            self.eventually(f'test "$({served})" = "$({stored})"')

    def expect_mutual_tls(self) -> None:
        for machine in self.machines:
            only = f"export QUORATE_ENDPOINTS={machine.host}:7001; "
            self.assertEqual(self.works(only + "quorate get key").strip(), "value")
            self.fails(only + PLAINTEXT + QUICK_GET, "TLS")
            self.fails(only + NO_CERTIFICATE + QUICK_GET, "certificate")


class MutualTls(Recipe):
    def test_a_new_cluster(self) -> None:
        self.start_with_tls()
        self.expect_mutual_tls()
        self.assertEqual(list(self.directory.glob("machine*/**/authority.key")), [])
        self.operator.run(self.new_cluster.blocks()[0].replace("create certs", "create foreign"))
        self.fails(certificate_of("client", "foreign") + QUICK_GET, "TLS|certificate")

        self.operator.run(Section(TLS, "Issue more certificates").blocks()[0])
        self.assertIn("db4.example", self.works("quorate certs show certs/member4.crt"))
        self.works(certificate_of("anna") + "quorate get key")
        self.works("cmp certs/member1.crt machine1/etc/quorate/member1.crt")

        convert = Section("operations/console.md", "Permissions").blocks()[0].replace("USER", "certs/anna")
        self.works(convert.strip() + " -passout pass:word")
        curl = "curl -f --cacert certs/authority.pem --cert-type P12 --cert certs/anna.p12:word"
        self.works(f"{curl} https://10.0.0.1:7201/status")

    def test_a_running_cluster(self) -> None:
        section = Section(TLS, "Enable mutual TLS on a running cluster")
        self.configure(self.deployment.inline("insecure"))
        self.bootstrap()
        put = PLAINTEXT + "quorate --endpoints 10.0.0.1:7001,10.0.0.2:7001,10.0.0.3:7001 put key value"
        self.install_certificates()
        for machine in self.machines:
            machine.configure(section.inline("tls = mixed"))
            machine.restart()
            self.works(put)
        self.use_tls()
        for machine in self.machines:
            del machine.settings["tls"], machine.settings["insecure"]
            machine.restart()
            self.works("quorate put key value")
        self.expect_mutual_tls()

    def test_renewal_and_the_removal_of_a_name(self) -> None:
        self.start_with_tls()
        self.operator.run("cp -r certs old; quorate certs create certs --hosts 1=10.0.0.1+db1.example --renew")
        self.operator.run(Section(TLS, "Certificate rotation").blocks()[0])
        for name in ("member1", "member2", "member3", "client"):
            self.fails(f"cmp old/{name}.crt certs/{name}.crt >&2", "differ")
        self.assertIn("db1.example", self.works("quorate certs show certs/member1.crt"))
        self.operator.run(Section(TLS, "Remove a name").blocks()[0])
        self.assertNotIn("db1.example", self.works("quorate certs show certs/member1.crt"))
        self.install_and_reload()
        self.wait_for_certificates()
        self.expect_mutual_tls()

    def test_a_new_authority(self) -> None:
        self.start_with_tls()
        section = Section(TLS, "Rotate the CA")
        self.operator.run(
            self.new_cluster.blocks()[0].replace("quorate certs create certs", section.inline("quorate certs create"))
        )
        both = f"{section.inline('cat ')} > both.crt; export QUORATE_TLS_AUTHORITY=both.crt"
        self.operator.run(f"{both}; cp -r certs step; cp both.crt step/authority.crt")
        self.install_and_reload("step")
        new_client = certificate_of("client", "new-certs")
        for machine in self.machines:
            self.eventually(f"{new_client} quorate --endpoints {machine.host}:7001 --node {machine.number} whoami")
        self.operator.run(f"{new_client} cp new-certs/member* step/")
        self.install_and_reload("step")
        self.wait_for_certificates("new-certs")
        self.works("quorate put key value")
        connections = [self.connect("client", machine) for machine in self.machines]
        self.install_and_reload("new-certs")
        for outdated in connections:
            with self.assertRaises(wire.Lost):
                wait_until(lambda: not outdated.get(b"key", "strong", 30_000), TIMEOUT_SECONDS, "still open", 0.1)
        self.operator.run("export QUORATE_TLS_AUTHORITY=new-certs/authority.crt")
        self.eventually(f"{certificate_of('client')} ! {QUICK_GET}")
        self.expect_mutual_tls()

    def test_revocation(self) -> None:
        self.start_with_tls()
        self.operator.run(Section(TLS, "Issue more certificates").blocks()[0])
        connections = [(self.connect("shop", machine), self.connect("anna", machine)) for machine in self.machines]
        self.operator.run(Section(TLS, "Certificate revocation").blocks()[0])
        self.install_and_reload()
        for revoked, other in connections:
            with self.assertRaises(wire.Lost):
                wait_until(lambda: not revoked.get(b"key", "strong", 30_000), TIMEOUT_SECONDS, "still open", 0.1)
            self.assertTrue(other.get(b"key", "strong", 30_000).ok)
        for holder in ("shop", "member4"):
            self.fails(certificate_of(holder) + QUICK_GET, "revoked")
        self.expect_mutual_tls()

    def test_the_certificates_of_kubeadm(self) -> None:
        request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
        signed = f"{request} -CA pki/ca.crt -CAkey pki/ca.key -addext basicConstraints=CA:FALSE"
        self.operator.run(
            f"""mkdir pki
            {request} -subj /CN=etcd-ca -keyout pki/ca.key -out pki/ca.crt
            {signed} -subj /CN=shop -keyout pki/shop.key -out pki/shop.crt
            {signed} -subj /CN=etcd -keyout pki/server.key -out pki/server.crt -addext subjectAltName=IP:10.0.0.1"""
        )
        first = self.machines[0]
        first.run("mkdir -p /etc/kubernetes/pki; cp -r pki /etc/kubernetes/pki/etcd")
        first.configure(Section(TLS, "Certificates for the etcd port").blocks("ini")[0])
        self.start_with_tls()
        self.operator.run("quorate history on")
        self.enable_rbac()
        etcdctl = "etcdctl --endpoints https://10.0.0.1:2379 --cacert pki/ca.crt"
        self.works(f"{etcdctl} --cert pki/shop.crt --key pki/shop.key put shop/a 1")
        self.fails(f"{etcdctl} --cert pki/shop.crt --key pki/shop.key put key 1", "permission denied")
        for stranger in ("", "--cert certs/anna.crt --key certs/anna.key"):
            self.fails(
                f"{etcdctl} {stranger} --command-timeout 1s get key", "client certificate is required|deadline exceeded"
            )
        self.fails(certificate_of("shop", "pki") + QUICK_GET, "TLS|certificate")


class AccessControl(Recipe):
    def test_roles_quotas_and_the_audit_log(self) -> None:
        self.start_with_tls()
        self.assertRegex(self.enable_rbac(), r"anna\n  role operators: everything\n$")
        shop = certificate_of("shop")
        self.works(f"quorate put prices/a 1; {shop} quorate put shop/a 1; quorate get prices/a")
        for command in ("put prices/a 2", "get key", "access off", "backup file"):
            self.fails(f"{shop} quorate {command}", "DENIED")
        self.fails(certificate_of("client") + "quorate get shop/a", "DENIED")
        self.works(certificate_of("member1") + "quorate get key")

        self.operator.run(Section(ACCESS, "Quotas and rate limits").blocks()[0])
        self.catch_up()
        limit = json.loads(self.works(shop + "quorate --json whoami"))["users"][0]["connections"]
        with self.assertRaisesRegex(wire.NotSent, "OVERLOADED"):
            for _ in range(limit + 1):
                self.connect("shop", self.machines[0])

        logs = [machine.log for machine in self.machines]
        wait_until(
            lambda: all(re.search("enables access control.*anna|anna.*enables", log()) for log in logs), 30, logs[0]
        )
        wait_until(lambda: any(re.search("error=DENIED.*shop|shop.*error=DENIED", log()) for log in logs), 30, logs[0])

        self.works("quorate role remove shop; quorate role set shop --admin")
        self.catch_up()
        self.fails(shop + "quorate --node 2 get shop/a", "DENIED")

    def test_passwords(self) -> None:
        self.start_with_tls("etcd-addr = 10.0.0.1:2379")
        self.operator.run("quorate history on")
        self.enable_rbac()
        section = Section(ACCESS, "Password authentication")
        self.assertRegex(self.operator.run(section.blocks()[0]), r"^sensor\n  role shop")
        sensor = NO_CERTIFICATE + "quorate --user sensor --secret-file sensor.password"
        self.fails(f"{sensor} --deadline 1s get shop/a", "certificate")
        self.configure(section.inline("--tls-clients").removeprefix("--").replace(" ", " = "))
        self.restart_all()
        self.works(f"{sensor} put shop/a 1")
        self.fails(f"{sensor} get key", "DENIED")
        self.fails(NO_CERTIFICATE + "quorate get shop/a", "DENIED")
        self.fails(NO_CERTIFICATE + "QUORATE_SECRET=wrong quorate --user sensor get shop/a", "DENIED")

        put = Section(ACCESS, "Users on the etcd port").blocks()[0]
        self.works(f"ETCDCTL_PASSWORD=$(cat sensor.password) {put}")
        self.assertEqual(self.works("quorate get shop/hours").strip(), "9-17")
        self.fails(f"ETCDCTL_PASSWORD=wrong {put}", "authentication failed")
        self.fails(put.replace("--user sensor", ""), "user name is empty")

        self.works(section.inline("quorate access off"))
        self.catch_up()
        self.fails(NO_CERTIFICATE + QUICK_GET, "DENIED")

    def test_users_of_etcdctl(self) -> None:
        self.start_with_tls("etcd-addr = 10.0.0.1:2379")
        self.operator.run(
            """quorate history on
            export ETCDCTL_ENDPOINTS=https://10.0.0.1:2379 ETCDCTL_CACERT=certs/authority.pem
            export ETCDCTL_CERT=certs/client.crt ETCDCTL_KEY=certs/client.key"""
        )
        script = Section(ACCESS, "Manage users with etcdctl").blocks()[0]
        self.operator.run(re.sub(r"user add (\w+)", r"\g<0> --new-user-password \1-word", script))
        self.works("etcdctl --user sensor:sensor-word put /shop/a 1; etcdctl --user root:root-word get key")
        self.fails("etcdctl --user sensor:sensor-word get key", "permission denied")
        self.fails("etcdctl get /shop/a", "permission denied|user name")
        self.catch_up()
        self.fails("quorate get key", "DENIED")


class BackupUser(Recipe):
    def expect_only_backups(self, identity: str) -> None:
        self.catch_up()
        self.works(f"{identity} quorate backup taken.backup")
        for command in ("put key other", "del key", "get key", "access off", "member remove 3"):
            self.fails(f"{identity} quorate {command}", "DENIED")
        self.works("quorate put key other")

    def test_the_timer(self) -> None:
        self.start_with_tls()
        section, machine = Section("operations/backup-restore.md", "Schedule backups"), self.machines[0]
        package = ROOT / "packaging/server"
        settings = machine.files / "backup.env"
        settings.write_text(machine.adapt((package / "backup.env").read_text() + section.blocks("ini")[0]))
        identity = f"set -a; . {settings}; "
        job = re.findall(r"(?m)^ExecStart=/usr/bin/(.*)", (package / "quorate-backup.service").read_text())[0]
        script = "".join(section.blocks()).replace("sudo systemctl start quorate-backup\n", "JOB\n")
        script = machine.adapt(re.sub(r"sudo systemctl enable .*", "", script))
        self.operator.run(script.replace("JOB", f"({identity} mkdir -p $BACKUP_DIR; {job})"))
        self.assertEqual(len(list(self.directory.glob("machine1/var/backups/quorate/*.backup"))), 1)
        self.expect_only_backups(identity)

    def test_the_cron_job(self) -> None:
        self.start_with_tls()
        page = "operations/kubernetes.md"
        self.operator.run("quorate certs create certs --clients backup")
        commands = re.findall(r"(?m)^kubectl exec quorate-0 -- (.*)", Section(page, "Backups").blocks()[0])
        self.operator.run("\n".join(commands))
        self.expect_only_backups(certificate_of("backup"))


if __name__ == "__main__":
    unittest.main()
