"""Plain TCP over a faulty link. links_test.py runs these scenes inside a simulation, and each prints what it saw as JSON."""

import array
import contextlib
import fcntl
import json
import os
import socket
import struct
import sys
import termios
import threading
import time

import net
from cluster import Cluster
from processes import spawn

# Node 1 answers each "?" with "!", and ignores other bytes.
SERVER = """
import socket, sys, threading
def serve(connection):
    while data := connection.recv(1 << 20):
        connection.sendall(b"!" * data.count(b"?"))
listener = socket.create_server(("127.0.0.1", int(sys.argv[1])))
while True:
    threading.Thread(target=serve, args=listener.accept()[:1]).start()
"""
RATE = 100_000


def tcp_info(connection):
    info = connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 160)
    return {
        name: struct.unpack_from(form, info, offset)[0]
        for name, form, offset in (("resent", "I", 100), ("acknowledged", "Q", 120), ("segments", "I", 156))
    }


def unacknowledged(connection):
    count = array.array("i", [0])
    fcntl.ioctl(connection, termios.TIOCOUTQ, count)
    return count[0]


def answers(connection, request=b"?", timeout=1):
    connection.settimeout(timeout)
    connection.sendall(request)
    with contextlib.suppress(TimeoutError):
        return connection.recv(1) == b"!"
    return False


def narrow(network, dial):
    network.narrow(net.CLIENTS, 1, RATE)
    bulk = [dial(), dial()]
    for connection in bulk:
        threading.Thread(target=connection.sendall, args=(bytes(10 * RATE) + b"?",), daemon=True).start()
    time.sleep(4)
    seen = {
        "acknowledged": [tcp_info(one)["acknowledged"] for one in bulk],
        "carried": network.carried_bytes(net.CLIENTS, 1),
        "small": answers(dial(), timeout=0.1),
    }
    network.heal()
    return seen | {"healed": [(answers(one, b""), unacknowledged(one)) for one in bulk]}


def mtu(network, dial):
    network.mtu(net.CLIENTS, 1)
    old = dial()
    seen = {
        "large": answers(old, bytes(9999) + b"?"),
        "new": answers(dial()),
        "queued": unacknowledged(old),
        **tcp_info(old),
    }
    network.heal()
    return seen | {"healed": answers(old, b"", timeout=5)}


def silence(network, dial, acknowledged=False):
    old = dial()
    network.silence(net.CLIENTS, 1, acknowledged)
    new = answers(dial())
    network.heal()
    return {"new": new, "old": answers(old, timeout=60), "queued": unacknowledged(old)}


def play(scene, backend, **options):
    cluster = Cluster(1, network=net.make(backend, clients=True))
    spawn(
        [sys.executable, "-S", "-c", SERVER, str(cluster[1].client_port)], env={**os.environ, "SIMULATED_MACHINE": "1"}
    )
    time.sleep(1)

    def dial():
        connection = socket.create_connection(cluster[1].address)
        assert answers(connection)
        connection.settimeout(None)
        return connection

    print(json.dumps(scene(cluster.network, dial, **options)))
