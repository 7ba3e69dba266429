"""The workload `neighbours`: one user's legal requests must not harm other users. README.md describes it.

    settings.py          users, prefixes and limits, and the names of the bursts
    run.py               set-up, the clients' processes, and the samples of resident memory
    etcd_bystander.py    the bystander on the etcd port. The other one is jepsen/workload/bystander.cc
    fleet.py             the many leases that each bystander renews
    neighbour.py         the neighbour's process, which runs one burst after another
    bursts.py            what each kind of burst sends
    traffic.py           how it is sent: in order, as a flood, or without reading the replies
    channels.py          one connection to each kind of port
    stock.py             the neighbour's keys and IDs
    native_requests.py   a generator for each native operation; gateway_requests.py: for each HTTP route and etcd method
    journal.py           how the processes record what they see
    checker.py           checks the journal (neighbours.jsonl); health.py: when the cluster counts as healthy
"""
