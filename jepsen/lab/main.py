"""Starts and stops the lab. The nodes and the proxy exit with this process, however it ends (processes.py)."""

import contextlib
import os
import signal
import sys
import webbrowser

import net
from cluster import Cluster
from harness import HarnessError
from lab import cluster_copy
from lab.commands import Commands
from lab.machines import Machines
from lab.server import Server
from lab.session import Session
from lab.session_saver import SessionSaver, reserve
from net.profile import Placement, Profile
from processes import undisturbed

# Slow enough to watch. With the defaults an election is over before the user can see it.
FLAGS = ("--heartbeat", "100ms", "--election-timeout", "1500ms")


def run(
    nodes: int,
    port: int,
    browser: bool,
    bug: str = "",
    out: str | None = None,
    copy_of: str | None = None,
    profile: Profile | None = None,
) -> int:
    """Runs until Ctrl-C. `out` is where reports are saved. `copy_of` has the endpoints of a cluster to copy, or "" for the
    local one."""
    install_signal_handlers()
    with listen(port) as server:
        directory = reserve(out) if out else None
        cluster = None
        try:
            with undisturbed():  # a signal here could leak the cluster's directory
                cluster = Cluster(
                    nodes, flags=FLAGS, network=net.make("proxy", placement=profile and Placement(profile, nodes))
                )
            if copy_of is not None:
                cluster_copy.restore_from(cluster, copy_of)
            for node in cluster:
                node.plant(bug)
            machines = Machines(cluster)
            with cluster:
                # With fast clocks, an election could time out within one long round trip.
                with contextlib.nullcontext() if profile else machines.fast_clocks():
                    cluster.wait_ready()
                if copy_of is not None:  # before the counter starts, because a reset would look like a violation
                    cluster_copy.delete_counter_key(cluster)
                with Session(cluster, machines, bug) as session, Commands(
                    session, SessionSaver(session, directory)
                ) as server.commands:
                    open_page(f"http://127.0.0.1:{server.server_port}/", browser)
                    print(addresses(cluster), flush=True)
                    server.serve_forever()
        except KeyboardInterrupt:
            pass
        finally:
            if cluster:
                cluster.stop()
    return 0


def addresses(cluster: Cluster) -> str:
    """The variables with which a user's own program finds the nodes."""
    http = ",".join(f"{node.host}:{node.http_port}" for node in cluster)
    return f"Your own programs can use the nodes:\n  QUORATE_ENDPOINTS={cluster.endpoints()}\n  QUORATE_HTTP={http}"


def install_signal_handlers() -> None:
    """Turns termination signals into exceptions, so that cleanup runs. Also restores SIGINT, which background jobs ignore."""
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda got, _: sys.exit(128 + got))


def listen(port: int) -> Server:
    try:
        return Server(port)
    except OSError as error:
        raise HarnessError(f"port {port}: {error.strerror}. Use --port 0 for any free port") from None


def open_page(address: str, browser: bool) -> None:
    print(f"{address}  (Ctrl-C stops the lab and deletes its cluster)", flush=True)
    if browser and (
        os.environ.get("DISPLAY") or os.environ.get("WAYLAND_DISPLAY")
    ):  # otherwise a text browser may start
        webbrowser.open(address)
