"""The workload `library`: what the C++ library tells its callers. README.md lists the promises.

    run.py        the process of the application (jepsen/workload/library/)
    ledger.py     the versions that the cluster stored, and when clients first knew of them
    checker.py    turns the journal (library.jsonl) into rows of results.json
    writes.py     the rules for outcomes, ordered sessions, Update and Transact
    pipelines.py  the rules for the order of one key's writes, and for resending them
    unversioned.py  the rules for keys without history
    reads.py      the rules for tokens, levels, scans and snapshots
    watches.py    the rules for watches and mirrors
    holds.py      the rules for locks, elections, sessions and lease keepers

A rule takes one entry of the journal and the ledger, and yields a sentence for each broken promise.
"""
