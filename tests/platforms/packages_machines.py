"""Boots a copy of a minimal Debian system in QEMU, with Debian's kernel and systemd. The emulation needs no KVM."""

import base64
import contextlib
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

from packages_support import Failure, System, expect, free_ports, run, wait_until

GUEST_PACKAGES = ("linux-image-cloud-amd64", "systemd-sysv", "dbus", "iproute2", "rclone")
# This limit only ends a check that hangs. Emulation on a busy machine is very slow.
PATIENCE_SECONDS = 600

# Takes the address of the manual's first node. Then runs one script for each line on the second serial port, and answers with its
# exit code and output. Scripts and output are in Base64.
AGENT = """#!/bin/bash
modprobe -a virtio_pci virtio_net
ip address add 10.0.0.1/24 dev eth0
ip link set eth0 up
exec <>/dev/ttyS1 >&0
stty raw -echo
echo ready
while read -r script; do
  bash -ec "$(base64 -d <<<"$script")" </dev/null >/run/agent.out 2>&1
  echo "$? $(base64 -w0 /run/agent.out)"
done
"""
AGENT_UNIT = """[Service]
User=root
WorkingDirectory=/root
Environment=LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive
ExecStart=/usr/local/bin/agent
"""
KERNEL_OPTIONS = (
    "root=/dev/nvme0n1 rootwait rw console=ttyS0 quiet panic=-1 net.ifnames=0 systemd.wants=agent.service "
    # The kernel's test of the timer can fail on a busy host.
    "no_timer_check "
    # Mitigations, self-tests, the search for devices, logins and Debian's periodic jobs would only cost time.
    "mitigations=off cryptomgr.notests systemd.mask=systemd-udev-trigger.service systemd.mask=getty.target "
    "systemd.mask=apt-daily.timer systemd.mask=apt-daily-upgrade.timer systemd.mask=e2scrub_reap.service"
)


class Machine:
    """A virtual machine. It discards its changes to the disk when it stops."""

    def __init__(self, channel: socket.socket, console: Path, http_address: str) -> None:
        self.console, self.http_address = console, http_address
        channel.settimeout(PATIENCE_SECONDS)
        self.channel, self.replies = channel, channel.makefile("rb")

    def receive(self) -> bytes:
        with contextlib.suppress(OSError):
            if line := self.replies.readline():
                return line
        raise Failure(f"the machine does not answer:\n{self.console.read_text(errors='replace')[-3000:]}")

    def attempt(self, script: str) -> tuple[int, str]:
        """Runs a script as root until a command fails. Returns its exit code, and stdout and stderr together."""
        self.channel.sendall(base64.b64encode(script.encode()) + b"\n")
        code, _, output = self.receive().partition(b" ")
        return int(code), base64.b64decode(output).decode(errors="replace")

    def run(self, script: str) -> str:
        code, output = self.attempt(script)
        expect(code == 0, f"this script exited with {code}:\n{script}\n{output}")
        return output

    def append(self, path: str, text: str) -> None:
        self.run(f"mkdir -p {Path(path).parent}\ncat >>{path} <<'END'\n{text}\nEND")

    def edit_unit(self, name: str, text: str) -> None:
        """Has the effect of `systemctl edit`, for a path below /etc/systemd/system."""
        self.append(f"/etc/systemd/system/{name}", text)
        self.run("systemctl daemon-reload")

    def show(self, unit: str, name: str) -> str:
        return self.run(f"systemctl show --value --property {name} {unit}").strip()

    def wait_for(self, unit: str, name: str, value: str) -> None:
        problem = f"{unit} does not reach {name}={value}"
        wait_until(lambda: self.show(unit, name) == value, PATIENCE_SECONDS, problem, interval=2)

    def failed_units(self) -> list[str]:
        lines = self.run("systemctl --failed --plain --no-legend").splitlines()
        return [line.split()[0] for line in lines if line.startswith("quorate")]


def make_disk(system: System, directory: Path) -> None:
    """Saves the system, which needs GUEST_PACKAGES, as the disk and the kernel of the machine."""
    agent, unit = system.root / "usr/local/bin/agent", system.root / "etc/systemd/system/agent.service"
    agent.write_text(AGENT)
    agent.chmod(0o755)
    unit.write_text(AGENT_UNIT)
    run("mkfs.ext4", "-q", "-d", system.root, directory / "disk", "4G")
    run("cp", system.root / "vmlinuz", directory / "kernel")


def qemu_command(channel: socket.socket, http_address: str) -> list[str]:
    """The machine can open no connection to the outside, and only its HTTP port is forwarded."""
    network = f"net=10.0.0.0/24,host=10.0.0.254,dns=10.0.0.253,hostfwd=tcp:{http_address}-10.0.0.1:7201"
    return [
        *"qemu-system-x86_64 -accel tcg -cpu Nehalem -m 1G -nodefaults -display none -no-reboot".split(),
        *("-kernel", "kernel", "-append", KERNEL_OPTIONS),
        *"-drive id=disk,file=disk,format=raw,if=none,snapshot=on -device nvme,drive=disk,serial=1".split(),
        *f"-serial file:console -chardev socket,id=agent,fd={channel.fileno()} -serial chardev:agent".split(),
        *f"-netdev user,id=net,restrict=on,ipv6=off,{network} -device virtio-net-pci,netdev=net,romfile=".split(),
    ]


@contextlib.contextmanager
def booted_machine(directory: Path) -> Iterator[Machine]:
    """Boots the disk that make_disk() has saved in the directory."""
    ours, theirs = socket.socketpair()
    machine = Machine(ours, directory / "console", f"127.0.0.1:{free_ports(1)[0]}")
    machine.console.touch()
    with theirs:
        command = qemu_command(theirs, machine.http_address)
        process = subprocess.Popen(command, cwd=directory, stdin=subprocess.DEVNULL, pass_fds=[theirs.fileno()])
    with ours, process:
        try:
            machine.receive()
            yield machine
        except Exception:
            with contextlib.suppress(Failure, OSError):
                print(machine.run("journalctl --no-pager --lines 60 --unit 'quorate*'"))
            raise
        finally:
            process.kill()
