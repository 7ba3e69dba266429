"""A proxy between clients and nodes that acknowledges and buffers everything, so that TCP reveals nothing about its link."""

import contextlib
import queue
import socket
import threading
import time

SEGMENT_BYTES = 8192


class Line:
    """One direction of the link. All connections share its queue, as in an SSH tunnel."""

    def __init__(self, bytes_per_second, delay):
        self.bytes_per_second, self.delay = bytes_per_second, delay
        self.offered = 0
        self.segments = queue.SimpleQueue()
        threading.Thread(target=self._deliver, daemon=True).start()

    def _deliver(self):
        for sink, data, sent in iter(self.segments.get, None):
            time.sleep(max(0, sent + self.delay - time.monotonic()) + len(data) / self.bytes_per_second)
            with contextlib.suppress(OSError):
                if data:
                    sink.sendall(data)
                else:
                    sink.shutdown(socket.SHUT_WR)


class Tunnel:
    def __init__(self, cluster, bytes_per_second, delay):
        self.up, self.down = Line(bytes_per_second, delay), Line(bytes_per_second, delay)
        self.accepted = {node.id: 0 for node in cluster}
        self._sockets, self._forgotten = [], set()
        routes = []
        for node in cluster:
            listener = socket.create_server(("127.0.0.1", 0))
            self._sockets.append(listener)
            routes.append(f"{node.endpoint}=127.0.0.1:{listener.getsockname()[1]}")
            threading.Thread(target=self._accept, args=(listener, node), daemon=True).start()
        self.flags = ("--route", ",".join(routes))

    def forget(self):
        """Discards all further data of the present connections. New ones work."""
        self._forgotten = set(self._sockets)

    def close(self):
        for line in self.up, self.down:
            line.segments.put(None)
        for one in self._sockets:
            with one, contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)

    def _accept(self, listener, node):
        with contextlib.suppress(OSError):
            while True:
                client, server = listener.accept()[0], socket.create_connection(node.address)
                self.accepted[node.id] += 1
                self._sockets += client, server
                for ends in (client, server, self.up), (server, client, self.down):
                    threading.Thread(target=self._read, args=ends, daemon=True).start()

    def _read(self, source, sink, line):
        data = True
        with contextlib.suppress(OSError):
            while data:
                data = source.recv(SEGMENT_BYTES)
                if source not in self._forgotten:
                    line.offered += len(data)
                    line.segments.put((sink, data, time.monotonic()))
