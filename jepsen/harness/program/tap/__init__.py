"""Relays the program's connections to the nodes. That shows when it calls them and what it holds, and can cut off one client.

calls.py     what the harness needs to know about a request
native.py    reads the native protocol, and web.py reads HTTP and gRPC
traffic.py   the program's activity, its holders, and the connections that are stalled
relay.py     the sockets
"""
