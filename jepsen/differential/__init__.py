"""`./run etcd-differential`: sends the same random calls to etcd and to Quorate, and compares the replies. Reading order:

    __main__.py    the command
    scenario.py    the steps of one seed
    generator.py   random requests
    pair.py        one call in both stores, including its retries
    comparison.py  decides whether two replies agree, and lists the documented differences
    revisions.py   converts between etcd's revisions and Quorate's
    watches.py     the same watches in both stores, each on a stream of watch_stream.py
    transcripts.py fixed scripts for the streaming methods, compared message by message
    writers.py     concurrent writers
    expiry.py      a lease that expires
    faults.py      partitions, kills and pauses of Quorate's nodes
    stores.py      starts both stores, and connects to them
    calls.py       requests and replies as dictionaries, over gRPC or JSON
"""
