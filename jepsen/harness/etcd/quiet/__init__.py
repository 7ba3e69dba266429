"""The workload etcd-quiet: watches of ranges that stay unchanged for longer than the retention.

    changes.py    the writes, from which the events of any watch follow
    watches.py    a stream of watches, and what each has received
    faults.py     what the injected faults excuse
    checker.py    judges the watches after the test
    clients.py    the writers, the lasting watches, and the watches that resume from the past
"""
