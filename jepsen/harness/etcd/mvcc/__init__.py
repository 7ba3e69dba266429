"""The part of etcd-watch that uses the options of Range, Txn and Watch on a few keys of its own, and compacts their history.

One prompt watch records the state at each revision. All replies and all other watches must agree with that timeline.

    model.py      the expected reply and effect of a request
    timeline.py   the state at each revision
    checker.py    compares the observations with the timeline
    generator.py  random requests
    compaction.py compacts the history, and checks claims about the floor
    streams.py    watch streams that start at any revision, and stall
    clients.py    runs all of these
"""
