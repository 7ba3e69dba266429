"""The proof of service that ends each test: after the last fault, everything that the cluster offers must succeed once.

    run.py         the phase, and its row `service`
    demands.py     what must succeed
    attempts.py    repeats a call until it succeeds or the time is over
    ports.py       the calls of each port
    watches.py     the watches that are opened before the faults
    rejections.py  rejections during the test that no injected fault explains
"""
