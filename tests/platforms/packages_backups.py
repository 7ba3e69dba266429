"""Follows the manual under systemd: schedule backups and uploads, let each of them fail, lose all data and restore."""

import contextlib
import json
import re
import shutil
import subprocess
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path

from packages_machines import PATIENCE_SECONDS, Machine
from packages_service import follow, for_one_node, wait_until_ready
from packages_support import ROOT, code_blocks, expect, free_ports, step, wait_until

PAGE = "backup-restore.md"
UPLOAD = "Copy backups to object storage"
BACKUP_UNIT = "quorate-backup.service"
RETRY_TIMER = "quorate-backup-retry.timer"
UPLOAD_UNIT = "quorate-upload.service"
# A local directory stands for the object store.
STORE = "/srv/offsite"
# This fails, because the unit cannot write to the store.
FAILING_DROP_IN = """[Service]
ExecStartPost=/usr/bin/rclone --config /etc/quorate/rclone.conf copy --immutable --include *.backup ${BACKUP_DIR} offsite:old
"""


def wait(condition: Callable[[], object], problem: str) -> None:
    wait_until(condition, PATIENCE_SECONDS, problem, interval=2)


def backups(machine: Machine, directory: str = "/var/backups/quorate") -> set[str]:
    return {name for name in machine.run(f"ls {directory}").split() if name.endswith(".backup")}


def failures(machine: Machine) -> int:
    return machine.run(f"journalctl --unit {BACKUP_UNIT}").count("Failed with result")


def wait_for_end_of_retries(machine: Machine) -> None:
    states = f"systemctl is-active {RETRY_TIMER} {BACKUP_UNIT} {RETRY_TIMER}"
    wait(lambda: set(machine.attempt(states)[1].split()) <= {"inactive", "failed"}, "the retries do not end")


def wait_for_upload(machine: Machine) -> None:
    wait(lambda: backups(machine) <= backups(machine, f"{STORE}/quorate-backups"), "the backups are not uploaded")
    machine.wait_for(UPLOAD_UNIT, "ActiveState", "inactive")
    expect(not machine.failed_units(), "a unit is listed as failed after a successful upload")


def schedule(machine: Machine) -> None:
    step("scheduling backups, and taking those of a week")
    user, _, settings, enable, expectation = code_blocks(PAGE, "Schedule backups")  # Access control is on already.
    follow(machine, user)
    machine.append("/etc/quorate/backup.env", for_one_node(settings))
    machine.edit_unit(f"{RETRY_TIMER}.d/quick.conf", "[Timer]\nOnActiveSec=\nOnActiveSec=10s")
    # The daily run must not disturb a check at that time of day.
    machine.edit_unit("quorate-backup.timer.d/quick.conf", "[Timer]\nOnCalendar=\nOnCalendar=2199-01-01")
    follow(machine, enable + expectation)
    expect(len(backups(machine)) == 1, "the service wrote no backup")
    expect(machine.show("quorate-backup.timer", "UnitFileState") == "enabled", "the manual does not enable the timer")
    for _ in range(6):
        machine.run(f"systemctl reset-failed {BACKUP_UNIT}\nsystemctl start {BACKUP_UNIT}")  # resets the start limit
    expect(len(backups(machine)) == 7, f"seven runs left {backups(machine)}")


def expect_failed_upload(machine: Machine, before: set[str], unit: str) -> None:
    """One backup has been started since `before`, and its upload fails."""
    wait(lambda: machine.failed_units() or len(before - backups(machine)) > 1, "the failed upload is not visible")
    wait_for_end_of_retries(machine)
    expect(len(before - backups(machine)) == 1, f"the failed upload left only {before & backups(machine)}")
    expect(machine.failed_units() == [unit], f"systemctl --failed does not list just {unit}")
    expect("Failed to copy" in machine.run(f"journalctl --unit {unit}"), "the journal lacks the upload's error")


def check_failing_drop_in(machine: Machine) -> None:
    step("letting an upload fail in a drop-in of the backup unit, which must not repeat the backup")
    machine.run(f"install -d -o quorate {STORE}")
    machine.append("rclone.conf", f"[offsite]\ntype = alias\nremote = {STORE}")
    follow(machine, code_blocks(PAGE, UPLOAD)[0])
    machine.edit_unit(f"{BACKUP_UNIT}.d/override.conf", FAILING_DROP_IN)
    before = backups(machine)
    machine.attempt(f"systemctl start {BACKUP_UNIT}")
    expect_failed_upload(machine, before, BACKUP_UNIT)
    machine.run(f"rm /etc/systemd/system/{BACKUP_UNIT}.d/override.conf\nsystemctl reset-failed")


def check_upload(machine: Machine) -> None:
    step("uploading with rclone, and letting the upload fail after a run of the timer")
    _, unit, drop_in, test = code_blocks(PAGE, UPLOAD)
    machine.append(f"/etc/systemd/system/{UPLOAD_UNIT}", f"{unit}ReadWritePaths={STORE}")
    machine.edit_unit(f"{BACKUP_UNIT}.d/override.conf", drop_in)
    findings = machine.run(f"systemd-analyze verify --man=no {BACKUP_UNIT} {UPLOAD_UNIT}")
    expect(not findings, f"systemd-analyze verify reports:\n{findings}")
    follow(machine, test.splitlines()[0])
    wait_for_upload(machine)
    before = backups(machine)
    machine.run(f"chmod u-w {STORE}/quorate-backups\nsystemctl stop quorate-backup.timer")
    machine.edit_unit("quorate-backup.timer.d/quick.conf", "OnActiveSec=1s\nAccuracySec=1s\nRandomizedDelaySec=0")
    machine.run("systemctl start quorate-backup.timer")
    expect_failed_upload(machine, before, UPLOAD_UNIT)
    machine.run(f"chmod u+w {STORE}/quorate-backups")


@contextlib.contextmanager
def monitoring(program: str, machine: Machine, directory: Path) -> Iterator[Callable[[str], bool]]:
    """Runs Prometheus with the manual's job. Yields a function that tells whether an alert is firing."""
    job = for_one_node(code_blocks("monitoring.md", "Prometheus and Grafana")[0])
    (directory / "prometheus.yml").write_text(
        job.replace("10.0.0.1:7201", machine.http_address)
        + "    scheme: https\n    tls_config: {ca_file: authority.crt, server_name: 10.0.0.1}\n"
        + "global: {evaluation_interval: 2s}\n"
    )
    (directory / "authority.crt").write_text(machine.run("cat /etc/quorate/authority.crt"))
    shutil.copy(ROOT / "ops/prometheus/quorate.rules.yml", directory)
    address = f"127.0.0.1:{free_ports(1)[0]}"
    options = ["--config.file=prometheus.yml", "--storage.tsdb.path=metrics", f"--web.listen-address={address}"]

    def count(query: str) -> int:
        with urllib.request.urlopen(f"http://{address}/api/v1/query", f"query={query}".encode(), timeout=30) as reply:
            return len(json.load(reply)["data"]["result"])

    def scraped() -> bool:
        with contextlib.suppress(OSError):
            return count("quorate_backup_last_timestamp_seconds>0") == 1
        return False

    with subprocess.Popen([program, *options, "--log.level=error"], cwd=directory) as process:
        try:
            wait(scraped, "Prometheus does not see the backup")
            yield lambda alert: count(f'ALERTS{{alertname="{alert}",alertstate="firing"}}') > 0
        finally:
            process.kill()


def check_failing_backup(machine: Machine, is_firing: Callable[[str], bool]) -> None:
    alert = "QuorateBackupOverdue"
    step(f"letting backups fail until {alert} fires")
    before = backups(machine)
    expect(not is_firing(alert), "the alert fires although the backups succeeded")
    follow(machine, "quorate expect-backups 45s\nchmod u-w /var/backups/quorate")
    earlier = failures(machine)
    machine.run(f"systemctl start --no-block {BACKUP_UNIT}")
    wait(lambda: failures(machine) > earlier + 2, "the failed backup is not retried")
    wait(lambda: BACKUP_UNIT in machine.failed_units(), "systemctl --failed does not list the failing backup")
    wait(lambda: is_firing(alert), "the alert does not fire")
    expect("BACKUP OVERDUE" in follow(machine, "quorate doctor || true"), "doctor does not report the overdue backup")
    expect("Permission denied" in machine.run(f"journalctl --unit {BACKUP_UNIT}"), "the journal lacks the error")
    expect(backups(machine) == before, "a failed backup changed the directory")
    follow(machine, "quorate put shop/size large\nchmod u+w /var/backups/quorate")
    wait(lambda: not is_firing(alert), "a retry does not end the alert")
    machine.wait_for(BACKUP_UNIT, "ActiveState", "inactive")
    expect(len(before - backups(machine)) == 1, "the retries did not end with one backup")
    wait_for_upload(machine)


def lose_and_restore(machine: Machine, is_firing: Callable[[str], bool]) -> None:
    step("deleting the data directory and the local backups, and restoring from the copy")
    stop, start, verify = code_blocks(PAGE, "Restore a backup")
    newest = max(backups(machine))
    follow(machine, stop + "rm -rf /var/lib/quorate.old /var/backups/quorate/*")
    _, listing, download = code_blocks(PAGE, UPLOAD)[3].splitlines()
    names = follow(machine, listing).split()
    expect(len(names) == 9 and newest in names, f"nine backups should have been copied: {names}")
    follow(machine, download.replace("NAME", newest))
    report = follow(machine, code_blocks(PAGE, "Test a backup")[0])
    print(report, end="")
    expect(re.search(r"(?s)keys: +2\n.*users: +3\n", report), "the restore test reports other contents")
    wait(lambda: is_firing("QuorateNoLeader"), "the total outage raises no critical alert")
    follow(machine, start)
    wait_until_ready(machine)
    expect(follow(machine, "quorate get shop/size").strip() == "large", "the restored cluster lacks the last write")
    expect(follow(machine, verify).split()[-1] == "2", "the restored cluster has other keys")
    wait(lambda: not is_firing("QuorateNoLeader"), "the restore does not end the alert")
    machine.run(f"systemctl start {BACKUP_UNIT}")
    expect(len(backups(machine)) == 1, "backups do not continue after the restore")
    wait_for_upload(machine)
