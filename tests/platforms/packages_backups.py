"""Follows the manual on three machines: deploy, schedule backups, see the alert for a failed one, lose all data and restore."""

import contextlib
import json
import os
import re
import shlex
import shutil
import string
import subprocess
import urllib.request

from packages_support import ROOT, code_blocks, expect, free_ports, run, step, wait_until

PAGE = "backup-restore.md"
ALERT = "QuorateBackupOverdue"
# Each machine has its own copy of these directories.
MOUNTS = ("/etc/quorate", "/var/lib", "/var/backups")
# Their initial contents come from the package.
INSTALLED = ("/etc/quorate", "/var/lib/quorate", "/var/backups/quorate")
ADMINISTRATOR = [
    "QUORATE_TLS_AUTHORITY=certs/authority.crt",
    "QUORATE_TLS_CERTIFICATE=certs/anna.crt",
    "QUORATE_TLS_KEY=certs/anna.key",
    "QUORATE_DEADLINE=30s",
]


class Machine:
    """One machine in the chroot. systemd does not run there, so this class starts the units' commands, without their sandbox."""

    def __init__(self, system, number, ports):
        self.system, self.number, self.ports = system, number, ports
        self.home = f"/srv/machine{number}"
        self.variables = []  # from `systemctl set-environment`
        self.server = None
        for path in INSTALLED:
            system.run("mkdir", "-p", self.home + os.path.dirname(path))
            system.run("cp", "-a", path, self.home + path)
        system.run("find", f"{self.home}/var/lib/quorate", "-mindepth", "1", "-delete")

    def path(self, path):
        return self.system.root / (self.home + path).lstrip("/")

    def adapt(self, text):
        """Replaces the manual's addresses with loopback addresses."""
        text = re.sub(r"10\.0\.0\.\d:\d+", lambda match: f"127.0.0.1:{self.ports[match[0]]}", text)
        return re.sub(r"10\.0\.0\.\d", "127.0.0.1", text).replace("member1", f"member{self.number}")

    def command(self, *command, user="root"):
        mounts = "".join(f'mount --bind "$0{self.home}{path}" "$0{path}"; ' for path in MOUNTS)
        return [
            "unshare",
            "--mount",
            "sh",
            "-ec",
            mounts + 'exec "$@"',
            self.system.root,
            *self.system.command(*command, user=user),
        ]

    def follow(self, script):
        """Runs each line as the administrator, and returns the output of the last."""
        endpoints = self.adapt("QUORATE_ENDPOINTS=10.0.0.1:7001,10.0.0.2:7001,10.0.0.3:7001")
        for line in self.adapt(script).replace("sudo ", "").splitlines():
            if line.startswith("systemctl"):
                output = self.systemctl(*line.split()[1:])
            else:
                output = run(*self.command(*ADMINISTRATOR, endpoints, "bash", "-ec", f"cd /root; {line}"))
        return output

    def systemctl(self, *words):
        match words:
            case ["set-environment", *variables]:
                self.variables = variables
            case ["unset-environment", *names]:
                self.variables = [variable for variable in self.variables if variable.split("=")[0] not in names]
            case ["enable", "--now", unit]:
                self.system.run("systemctl", "enable", unit)
                if not unit.endswith(".timer"):
                    self.systemctl("start", unit)
            case ["start", "quorated"]:
                self.system.run("install", "-d", "-o", "quorate", f"{self.home}/var/lib/quorate")  # StateDirectory=
                self.server = subprocess.Popen(self.unit_commands("quorated", "QUORATE_LOG_LEVEL=error")[0])
            case ["stop", "quorated"]:
                if self.server:
                    self.server.terminate()
                    self.server.wait()
            case ["start", unit]:
                return "".join(run(*command) for command in self.unit_commands(unit))
            case _:
                expect(False, f"this check cannot imitate systemctl {' '.join(words)}")

    def unit_commands(self, name, *variables):
        files = [
            self.system.root / f"usr/lib/systemd/system/{name}.service",
            *self.system.root.glob(f"etc/systemd/system/{name}.service.d/*.conf"),
        ]
        unit = "".join(file.read_text() for file in files)
        variables = [*variables, *self.variables]
        for file in re.findall(r"(?m)^EnvironmentFile=(.*)", unit):
            variables += re.findall(r"(?m)^\w+=.*", self.path(file).read_text())
        values = dict(variable.split("=", 1) for variable in variables)
        user = re.search(r"(?m)^User=(.*)", unit)[1]
        return [
            self.command(
                *variables, *(string.Template(word).substitute(values) for word in shlex.split(line)), user=user
            )
            for line in re.findall(r"(?m)^ExecStart(?:Post)?=(.*)", unit)
        ]

    def backups(self):
        return sorted(file.name for file in self.path("/var/backups/quorate").iterdir())


def wait_until_ready(machine):
    script = "for id in 1 2 3; do quorate --node $id scan --count >/dev/null 2>&1 || echo waiting; done"
    wait_until(lambda: not machine.follow(script), 120, "the nodes do not become ready", interval=0.5)


def deploy(machines):
    step("deploying three nodes with TLS and access control")
    _, settings, start, _, _ = code_blocks("deployment.md", "Install with Debian packages and systemd")
    create, install, tls, _ = code_blocks("tls.md", "Enable mutual TLS on a new cluster")
    machines[0].follow(create)
    for machine in machines:
        own = re.sub(r"(id = |addr = 10\.0\.0\.)1", rf"\g<1>{machine.number}", settings)
        machine.path("/etc/quorate/quorated.conf").write_text(machine.adapt(own + tls))
        machine.follow(install + start)
    issue, *policy = code_blocks("access-control.md", "Enable RBAC")
    machines[0].follow(issue)
    wait_until_ready(machines[0])
    machines[0].follow("quorate put shop/colour green\n" + "".join(policy))


def schedule(machine):
    step("scheduling backups, with a copy by rclone")
    user, settings, enable, expectation = code_blocks(PAGE, "Schedule backups")
    machine.follow(user)
    with open(machine.path("/etc/quorate/backup.env"), "a") as file:
        file.write(machine.adapt(settings))
    machine.follow(enable + expectation)
    expect(len(machine.backups()) == 1, "the service wrote no backup")

    install, drop_in, _ = code_blocks(PAGE, "Copy backups to object storage")
    machine.follow("install -d -o quorate /srv/offsite")
    machine.follow("rclone --config rclone.conf config create offsite alias remote=/srv/offsite")
    machine.follow(install)
    directory = machine.system.root / "etc/systemd/system/quorate-backup.service.d"
    directory.mkdir()
    (directory / "override.conf").write_text(drop_in)
    findings = machine.system.run("systemd-analyze", "verify", "quorate-backup.service")
    expect(not findings, f"systemd-analyze verify reports:\n{findings}")
    for _ in range(7):
        machine.systemctl("start", "quorate-backup")
    expect(len(machine.backups()) == 7, f"eight runs left {machine.backups()}")


def start_prometheus(cleanup, machine, directory):
    """Returns a function that tells whether the alert is firing."""
    job = machine.adapt(code_blocks("monitoring.md", "Prometheus and Grafana")[0]).replace("15s", "2s")
    (directory / "prometheus.yml").write_text(
        job + "    scheme: https\n    tls_config: {ca_file: authority.crt}\nglobal: {evaluation_interval: 2s}\n"
    )
    for file in (ROOT / "ops/prometheus/quorate.rules.yml", machine.path("/etc/quorate/authority.crt")):
        shutil.copy(file, directory)
    address = f"127.0.0.1:{free_ports(1)[0]}"
    program = run(ROOT / "tools/scripts/debian_prometheus.sh", "prometheus").strip()
    process = cleanup.enter_context(
        subprocess.Popen(
            [
                program,
                "--config.file=prometheus.yml",
                "--storage.tsdb.path=metrics",
                f"--web.listen-address={address}",
                "--log.level=error",
            ],
            cwd=directory,
        )
    )
    cleanup.callback(process.kill)

    def query(expression):
        with urllib.request.urlopen(
            f"http://{address}/api/v1/query", f"query={expression}".encode(), timeout=30
        ) as reply:
            return json.load(reply)["data"]["result"]

    def scraped():
        with contextlib.suppress(OSError):
            return len(query("quorate_backup_last_timestamp_seconds>0")) == 3

    wait_until(scraped, 120, "Prometheus does not see the backup on all nodes", interval=1)
    return lambda: bool(query(f'ALERTS{{alertname="{ALERT}",alertstate="firing"}}'))


def fail_and_recover(machine, is_firing):
    step(f"letting backups fail until {ALERT} fires, which takes about two minutes")
    before = machine.backups()
    machine.follow("quorate expect-backups 45s\nchmod u-w /var/backups/quorate")
    expect(not is_firing(), "the alert fires although the backups succeeded")

    def fails_until_alert():
        done = subprocess.run(machine.unit_commands("quorate-backup")[0], capture_output=True, text=True)
        expect(done.returncode == 1 and "Permission denied" in done.stderr, f"the backup should have failed: {done}")
        return is_firing()

    wait_until(fails_until_alert, 300, "the alert does not fire", interval=5)
    expect("BACKUP OVERDUE" in machine.follow("quorate doctor || true"), "doctor does not report the overdue backup")
    expect(machine.backups() == before, "a failed backup changed the directory")
    machine.follow("chmod u+w /var/backups/quorate\nquorate put shop/size large\nsystemctl start quorate-backup")
    wait_until(lambda: not is_firing(), 60, "a new backup does not end the alert", interval=1)


def lose_and_restore(machines):
    step("deleting all data directories and local backups, and restoring from the copy")
    stop, start, verify = code_blocks(PAGE, "Restore a backup")
    for machine in machines:
        machine.follow(stop + "rm -rf /var/lib/quorate.old /var/backups/quorate/*")
    first = machines[0]
    listing, download = code_blocks(PAGE, "Copy backups to object storage")[2].splitlines()
    names = first.follow(listing).split()
    expect(len(names) == 9, f"nine backups should have been copied: {names}")
    first.follow(download.replace("NAME", max(names)))
    report = first.follow(code_blocks(PAGE, "Test a backup")[0])
    print(report, end="")
    expect(re.search(r"(?s)keys: +2\n.*users: +3\n", report), "the restore test reports other contents")
    for machine in machines:
        machine.follow(start)
    wait_until_ready(first)
    expect(first.follow("quorate get shop/size") == "large", "the restored cluster lacks the last write")
    expect(first.follow(verify).strip() == "2", "the restored cluster has other keys")
    first.systemctl("start", "quorate-backup")
    expect(len(first.backups()) == 1, "backups do not continue after the restore")


def check_backups(system, directory):
    system.apt("install", "rclone")
    addresses = [f"10.0.0.{number}:{port}" for number in (1, 2, 3) for port in (7001, 7101, 7201)]
    ports = dict(zip(addresses, free_ports(len(addresses))))
    machines = [Machine(system, number, ports) for number in (1, 2, 3)]
    with contextlib.ExitStack() as cleanup:
        for machine in machines:
            cleanup.callback(machine.systemctl, "stop", "quorated")
        deploy(machines)
        schedule(machines[0])
        fail_and_recover(machines[0], start_prometheus(cleanup, machines[0], directory))
        lose_and_restore(machines)
    system.run("rm", "-r", "/etc/systemd/system/quorate-backup.service.d")
