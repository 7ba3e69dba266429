"""Deploys a node by the manual, and checks the service and the package's scripts under systemd."""

import re

from packages_machines import PATIENCE_SECONDS, Machine
from packages_support import System, code_blocks, expect, step, wait_until

CONFIGURATION = "/etc/quorate/quorated.conf"
# A directory on the machine, with the packages of a higher version.
NEXT_PACKAGES = "/root/next"
ADMINISTRATOR = """export QUORATE_TLS_AUTHORITY=certs/authority.crt QUORATE_DEADLINE=2m
export QUORATE_TLS_CERTIFICATE=certs/anna.crt QUORATE_TLS_KEY=certs/anna.key
export QUORATE_ENDPOINTS=10.0.0.1:7001
"""
# With the default timing, an emulated node would report its disk as stuck on a busy host.
SLOW_TIMING = "heartbeat = 500ms\nelection-timeout = 5s\n"


def for_one_node(text: str) -> str:
    """Removes the manual's second and third node from lists of addresses, because emulating them is slow."""
    return re.sub(r'(, ?)"?(\d=)?10\.0\.0\.[23]:\d+"?', "", text)


def follow(machine: Machine, script: str) -> str:
    """Runs commands of the manual as the administrator."""
    return machine.run(ADMINISTRATOR + script.replace("sudo ", ""))


def wait_until_ready(machine: Machine) -> None:
    script = "quorate scan --count"
    wait_until(
        lambda: machine.attempt(ADMINISTRATOR + script)[0] == 0, PATIENCE_SECONDS, "the node is not ready", interval=2
    )


def create_certificates(system: System) -> None:
    create = code_blocks("tls.md", "Enable mutual TLS on a new cluster")[0]
    issue = code_blocks("access-control.md", "Enable RBAC")[0]
    system.run("sh", "-ec", f"cd /root\n{create}{issue}")


def check_unconfigured(machine: Machine) -> None:
    step("starting the service without settings")
    expect(machine.show("quorated", "ActiveState") == "inactive", "the service started without being enabled")
    machine.attempt("systemctl start quorated")
    machine.wait_for("quorated", "ActiveState", "failed")
    expect(machine.show("quorated", "NRestarts") == "0", "systemd restarted a node that has wrong settings")


def deploy(machine: Machine) -> None:
    step("deploying a node with TLS and access control")
    _, settings, start, _, _ = code_blocks("deployment.md", "Install with Debian packages and systemd")
    _, install, tls, _ = code_blocks("tls.md", "Enable mutual TLS on a new cluster")
    machine.run(f": >{CONFIGURATION}")
    machine.append(CONFIGURATION, for_one_node(settings) + tls + SLOW_TIMING)
    follow(machine, install + start)
    _, *policy = code_blocks("access-control.md", "Enable RBAC")
    wait_until_ready(machine)
    follow(machine, "quorate put shop/colour green\n" + "".join(policy))


def check_reload_and_crash(machine: Machine) -> None:
    step("reloading and killing the node")
    machine.append(CONFIGURATION, "slow-request = 1m")
    machine.run("systemctl reload quorated")
    wait_until(
        lambda: "flag=slow-request" in machine.run("journalctl --unit quorated"),
        PATIENCE_SECONDS,
        "the node does not reload its settings",
        interval=2,
    )
    machine.run("systemctl kill --signal KILL quorated")
    machine.wait_for("quorated", "NRestarts", "1")
    wait_until_ready(machine)


def upgrade(machine: Machine) -> None:
    step("upgrading the packages")
    process = machine.show("quorated", "MainPID")
    output = machine.run(f"dpkg --install {NEXT_PACKAGES}/*.deb")
    expect("insecure" not in output, "the upgrade offers `insecure` to a node with mutual TLS")
    expect(machine.run("dpkg-query --show quorate-server").strip().endswith("+next"), "the upgrade did not happen")
    expect(machine.show("quorated", "MainPID") == process, "the upgrade stopped or restarted the node")
    expect(machine.show("quorated", "UnitFileState") == "enabled", "the upgrade disabled the service")


def check_restart(machine: Machine) -> None:
    step("restarting the upgraded node")
    machine.run("systemctl stop quorated")
    expect(machine.show("quorated", "Result") == "success", "the node did not stop cleanly")
    machine.run("quorate-inspect log /var/lib/quorate\nsystemctl start quorated")
    wait_until_ready(machine)
    colour = follow(machine, "quorate get shop/colour")
    expect(colour.strip() == "green", "the upgraded node lost the key")


def check_removal(machine: Machine) -> None:
    step("removing and purging")
    machine.run("dpkg --remove quorate-server quorate-client")
    running = machine.run("systemctl list-units --state active --no-legend 'quorate*'")
    expect(not running, f"the removal left units running:\n{running}")
    machine.run(f"test -f {CONFIGURATION}")
    # The operator's own files are not the package's to remove.
    machine.run("rm -r /etc/systemd/system/quorate-*.service* /etc/systemd/system/*.timer.d")
    machine.run("rm /etc/quorate/*.crt /etc/quorate/*.key /etc/quorate/rclone.conf")
    machine.run("touch /var/log/quorate/quorated.log /var/backups/quorate/monday.backup\ndpkg --purge quorate-server")
    machine.run("ls /var/backups/quorate/monday.backup /var/lib/quorate/IDENTITY")
    left = machine.run("find /etc /usr /var/lib/systemd /var/log -name '*quorate*'")
    expect(not left, f"the purge left files behind:\n{left}")
