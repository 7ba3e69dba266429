"""The rows `calls`: the server CPU of each kind of call, on every interface, beside that of etcd's nearest interface.

    client.py    a call, its expected reply, and what the clients have in common
    native.py    the client of the C++ library
    web.py       the client of the HTTP API
    etcd_api.py  the clients of etcd's gRPC and JSON APIs
    cli.py       the clients that run quorate and etcdctl
    data.py      the keys and leases that the calls need
    schedules.py  when the calls are sent, and on which connections
    cases.py     the list of measured cases
    rows.py      one row for each interface
"""
