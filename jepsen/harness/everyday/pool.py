"""Reads from a node's metrics how much of its memory for clients is in use."""

import re
import time

from cluster import Node

# What an idle node holds: for a client through which a gateway reaches the cluster, and for a connection.
GATEWAY_CLIENT_BYTES, HTTP_CONNECTION_BYTES, MAX_NATIVE_CONNECTION_BYTES = 128 << 10, 8 << 10, 8 << 10
SCRAPE_BYTES = 8 << 10  # of the request for the metrics
UNCONNECTED_CLIENTS = 2  # of a gateway, which it has not used or which only reach the leader
DRAIN_SECONDS = 10  # for a node to notice that its callers have gone, and to free the buffers of idle connections


def _gauge(metrics: str, name: str) -> int:
    [value] = re.findall(rf"\n{re.escape(name)} (\S+)", metrics)
    return round(float(value))


def _use(metrics: str, purpose: str) -> int:
    return _gauge(metrics, f'quorate_memory_bytes{{purpose="{purpose}"}}')


def used_share(metrics: str) -> float:
    used = sum(_use(metrics, f"{port}_clients") for port in ("native", "http", "etcd"))
    return used / _gauge(metrics, "quorate_client_memory_limit_bytes")


def unexplained(metrics: str) -> dict[str, int]:
    """Returns the bytes that belong to neither a connection nor a gateway's client, by purpose."""
    connections = _gauge(metrics, "quorate_connections")

    def beyond_clients(used: int) -> int:
        return used - GATEWAY_CLIENT_BYTES * min(used // GATEWAY_CLIENT_BYTES, connections + UNCONNECTED_CLIENTS)

    http_connections = HTTP_CONNECTION_BYTES * _gauge(metrics, "quorate_http_connections")
    left = {
        "native_clients": _use(metrics, "native_clients") - MAX_NATIVE_CONNECTION_BYTES * connections,
        "http_clients": beyond_clients(_use(metrics, "http_clients")) - http_connections - SCRAPE_BYTES,
        "etcd_clients": beyond_clients(_use(metrics, "etcd_clients")),
        "reserve": _use(metrics, "reserve"),
    }
    return {purpose: size for purpose, size in left.items() if size > 0}


def left_after_draining(node: Node) -> dict[str, int]:
    end = time.monotonic() + DRAIN_SECONDS
    while (left := unexplained(node.http("/metrics")[1])) and time.monotonic() < end:
        time.sleep(1)
    return left
