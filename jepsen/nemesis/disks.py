"""Disks that fill up, stall, fail, or lose what was not synced. Each node gets a small ext4 file system of its own on a loop
device, in a mount namespace of its own that goes away with the harness; that needs root. A simulation has its own disks.

What can be done from outside, and is: no room (ENOSPC), writes that wait (freezing), writes that fail (EIO), and a power loss:
what the node has not synced is gone, what it has synced is there (the file system is shut down without a flush, as xfstests
does it). What cannot: an error of one chosen call, a lie about a sync; the simulator does those. Torn sectors: torn-write, in
kills.py.
"""

import errno
import fcntl
import functools
import os
import pathlib
import shutil
import signal
import struct
import subprocess
import sys
import threading
import time
import types

import simulated
from cluster import ClusterError, own_directory, wait_until
from nemesis import Fault, Nemesis, _hook
from nemesis._simulated_disk import SimulatedDisk
from processes import Namespace, spawn, undisturbed

SIZE = 640 << 20
SHUTDOWN = 0x8004587D  # FS_IOC_SHUTDOWN, of 32 bits
NO_FLUSH = 2


class Disk:
    def __init__(self, node, size=SIZE, freezer=None):
        self.node, self.freezer = node, freezer
        self.image = node.data_dir.parent / f"node{node.id}.disk"
        with open(self.image, "wb") as image:
            image.truncate(size)
        subprocess.run(["mkfs.ext4", "-q", "-F", "-m", "0", self.image], check=True, capture_output=True)
        node.data_dir.mkdir(exist_ok=True)
        self.mount()

    def mount(self):
        self.node.namespace.run("mount", "-o", "loop,noatime", self.image, self.node.data_dir)

    def unmount(self):
        self.node.namespace.run("umount", self.node.data_dir)

    @property
    def filler(self):
        return self.node.files / "filler"

    def fill(self, leave):
        free = shutil.disk_usage(self.node.files).free
        with open(self.filler, "wb") as filler:
            while free > leave:
                try:
                    os.posix_fallocate(filler.fileno(), os.fstat(filler.fileno()).st_size, max(4096, free - leave))
                    return
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise
                    free -= 1 << 20  # the node has taken some meanwhile

    def empty(self):
        self.filler.unlink(missing_ok=True)

    def freeze(self, frozen):
        self.freezer.ask("freeze" if frozen else "thaw", self.node.files)

    def shut_down(self):
        """From now on every access fails, and what was not synced never reaches the disk."""
        directory = os.open(self.node.files, os.O_RDONLY)
        try:
            fcntl.ioctl(directory, SHUTDOWN, struct.pack("I", NO_FLUSH))
        finally:
            os.close(directory)

    def replace(self):
        """After shut_down(), with the node gone: the disk as it is after a power loss."""
        self.unmount()
        self.mount()
        self.node.crash_kind = "power-loss"


class Freezer:
    """The process that freezes and thaws (_freezer.py): should the harness be killed, it thaws all, or the nodes could not die."""

    def __init__(self):
        self._lock = threading.Lock()
        self._process = spawn([sys.executable, str(pathlib.Path(__file__).with_name("_freezer.py"))],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True)

    def ask(self, what, directory):
        with self._lock:
            self._process.stdin.write(f"{what} {directory}\n")
            self._process.stdin.flush()
            answer = self._process.stdout.readline().strip()
        if answer != "ok":
            raise ClusterError(f"cannot {what} {directory}: {answer or 'the freezer process exited'}")

    def close(self):
        self._process.stdin.close()
        self._process.wait()
        self._process.stdout.close()


@functools.cache
def _cannot_mount():
    """Root in a container may lack the right, or the loop devices."""
    with undisturbed():  # a directory that is half removed has no owner, and would stay for ever
        directory = own_directory()
        namespace = None
        try:
            namespace = Namespace("mount")
            probe = types.SimpleNamespace(id=0, data_dir=directory / "disk", namespace=namespace)
            Disk(probe, 4 << 20).unmount()
        except (OSError, subprocess.CalledProcessError) as error:
            return f"per-node disks need permission to mount loop devices: {error}"
        finally:
            if namespace:
                namespace.close()
            shutil.rmtree(directory, ignore_errors=True)
    return None


class _DiskNemesis(Nemesis):
    @classmethod
    def unavailable(cls, cluster):
        if simulated.ACTIVE:
            return None
        if os.geteuid() != 0:
            return "per-node disks need root"
        if missing := [tool for tool in ("mkfs.ext4", "mount", "nsenter", "unshare") if not shutil.which(tool)]:
            return f"per-node disks need {', '.join(missing)}"
        return _cannot_mount()

    @classmethod
    def prepare(cls, cluster):
        if simulated.ACTIVE:
            for node in cluster:
                node.disk = SimulatedDisk(node)
        if simulated.ACTIVE or hasattr(cluster, "freezer"):
            return
        cluster.freezer = Freezer()
        cluster.at_stop.append(cluster.freezer.close)
        for node in cluster:
            if node.namespace is None:
                node.namespace = Namespace("mount")
                cluster.at_stop.append(node.namespace.close)
            node.disk = Disk(node, freezer=cluster.freezer)

    def victims(self):
        """The leader, any node, as many as are survived, or all."""
        kind = self.random.choice(("leader", "one", "minority", "all"))
        nodes = {"leader": lambda: [self.leader()], "one": lambda: self.some(1), "minority": lambda: self.some(self.minority),
                 "all": lambda: list(self.cluster)}[kind]()
        self.nodes = nodes
        return nodes, ", ".join(str(node.id) for node in nodes)

    nodes = ()

    def start_again(self):
        """On what the disk holds."""
        for node in self.nodes:
            node.disk.freeze(False)  # where begin() failed half-way: a write that waits would keep the process
        for node in self.nodes:
            node.kill()
            node.disk.replace()
            node.start(excused=True)  # who cannot write must end


class SlowSyncs(_hook.Hooked, Nemesis):
    name = "slow-syncs"
    help = "fsyncs on one node, often the leader, take 20 to 500 ms longer (no root needed)"
    hook_counter = _hook.SLOW_SYNCS
    nodes = ()

    def begin(self):
        self.nodes = [self.leader()] if self.random.random() < 0.5 else self.some(1)
        seconds = self.random.choice((0.02, 0.1, 0.5))
        for node in self.nodes:
            node.hook.slow_syncs(seconds)
        return Fault([node.id for node in self.nodes], f"each fsync on node {self.nodes[0].id} takes {seconds * 1000:.0f} ms longer")

    def end(self):
        for node in self.nodes:
            node.hook.slow_syncs(0)


class DiskFull(_DiskNemesis):
    name = "disk-full"
    help = "another file fills the disk, leaving one megabyte or one page free"
    hold = (2.0, 5.0)
    rejections = ("DISK_FULL",)
    recovery = 15.0  # RocksDB 7.8 may lose a flush: a node notices after 10 s, and restarts itself

    def begin(self):
        nodes, who = self.victims()
        for node in nodes:  # one that starts needs room to open its database, and says so if there is none
            wait_until(node.status, 10, f"node {node.id} does not answer")
        leave = self.random.choice((1 << 20, 4096))
        for node in nodes:
            node.disk.fill(leave)
        return Fault([node.id for node in nodes], f"disk of node {who} full, {leave >> 10} KiB free")

    def end(self):
        for node in self.nodes:
            node.disk.empty()


class DiskStuck(_DiskNemesis):
    name = "disk-stuck"
    help = "a node's disk writes and fsyncs block until the fault ends"

    def begin(self):
        self.nodes = [self.leader()] if self.random.random() < 0.5 else self.some(1)
        for node in self.nodes:
            node.disk.freeze(True)
        who = ", ".join(str(node.id) for node in self.nodes)
        return Fault([node.id for node in self.nodes], f"disk of node {who} blocks writes")

    def end(self):
        for node in self.nodes:
            node.disk.freeze(False)


class DiskSlow(DiskStuck):
    name = "disk-slow"
    help = "a node's disk accepts writes for a few milliseconds between pauses of 20 to 300 ms"
    frozen = True

    def step(self):
        self.frozen = not self.frozen
        for node in self.nodes:
            node.disk.freeze(self.frozen)
        return self.random.uniform(0.02, 0.3) if self.frozen else self.random.uniform(0.002, 0.01)

    def begin(self):
        fault = super().begin()
        fault.detail = fault.detail.replace("blocks writes", "accepts writes between pauses of 20 to 300 ms")
        return fault


class DiskEio(_DiskNemesis):
    name = "disk-eio"
    help = "every access to a node's disk fails with EIO. The node must exit, and later restarts from its fsynced data"
    log_start = None

    def begin(self):
        self.nodes = self.some(1)
        node = self.nodes[0]
        node.note_crash()
        self.log_start = len(node.log_text())
        node.disk.shut_down()
        return Fault([node.id], f"disk of node {node.id} fails with EIO")

    def end(self):
        if self.log_start is not None:
            node = self.nodes[0]
            node.kill()
            node.logged_without_disk.append(range(self.log_start, len(node.log_text())))
        self.start_again()


class DiskGlitch(DiskEio):
    name = "disk-glitch"
    help = "one write or fsync of a node fails with EIO. The node later restarts from its fsynced data (needs --simulate)"

    @classmethod
    def unavailable(cls, cluster):
        return None if simulated.ACTIVE else "it needs --simulate"

    def begin(self):
        self.nodes = self.some(1)
        node, number = self.nodes[0], self.random.randint(1, 30)
        node.note_crash()
        if node.disk.fail_call(number, seconds=1):
            return Fault([node.id], f"a write or fsync of node {node.id} failed with EIO")
        return Fault([node.id], f"no call failed, because node {node.id} made fewer than {number}. It only restarts", missed=True)


class PowerLoss(_DiskNemesis):
    name = "power-loss"
    help = "kill -9 of the leader, one, a minority or all, with the loss of all data that was not fsynced"
    last_gasp = 0  # seconds for which the disks take nothing any more before the power goes

    def begin(self):
        nodes, who = self.victims()
        for node in nodes:
            node.note_crash()
        if self.last_gasp:
            for node in nodes:
                node.disk.freeze(True)
            time.sleep(self.last_gasp)
        for node in nodes:
            if simulated.ACTIVE:
                simulated.call("CutPower", node.id)
            node.signal(signal.SIGKILL)
        for node in nodes:
            node.disk.shut_down()
            node.disk.freeze(False)  # or a write that waits would keep the process
            node.kill()
        return Fault([node.id for node in nodes], f"power loss of node {who}: killed, unsynced writes lost")

    def end(self):
        self.start_again()


class Outage(PowerLoss):
    name = "outage"
    help = "all nodes lose power at once after a short disk stall. The lost writes must not have been acknowledged"
    hold = (0.5, 2.0)
    last_gasp = 0.3

    def victims(self):
        self.nodes = list(self.cluster)
        return self.nodes, ", ".join(str(node.id) for node in self.nodes)
