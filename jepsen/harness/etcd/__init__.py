"""The workloads whose clients use the nodes' etcd port, over gRPC. Their histories go to the usual checkers.

    settings.py      the workloads' names, models and injected bugs
    driver.py        runs the clients
    worker.py        one client: its connections, and how it records calls
    follower.py      a long-lived watch
    registers.py, transactions.py, watches.py, leases.py: the workloads
    lease_checker.py the checks of keep-alives and of keys that share a lease
    locks.py         contended locks and elections, as a part of etcd-lease
    mvcc/            large values, stalled readers and compactions, as a part of etcd-watch
    quiet/           watches of ranges that stay unchanged beyond the retention
    reported.py      the check that reads never go backwards
    tally.py         the result of a check that the clients make
"""
