"""The workload `everyday`: an ordinary load without faults must succeed. README.md describes it.

    scenario.py     the links, callers, sizes and deadlines that a seed chooses
    hidden.py       the writes whose cost is hidden in the stored data, and the scheduler's ceiling
    recipes.py      the manual's transactions, and the sizes of their data
    counts.py       the small writes beside counting transactions, and the virtual time that a visit takes
    crowd/          the slow readers that exhaust a node's memory for clients
    script.py       turns a scenario into the timed calls of each caller
    run.py          shapes the links, stores the stock, starts the callers' processes and samples the nodes
    callers.py      the process of the HTTP and etcd callers. The native ones are jepsen/workload/callers.cc
    port.py         their view of a connection, which http_port.py and etcd_port.py implement
    pipeline.py     an HTTP/1.1 connection with pipelined requests
    pool.py         reads the use of the memory for clients from a node's metrics
    checker.py      checks the journal (everyday.jsonl)

A new operation needs a row in scenario.OPERATIONS, and a request on each port that the row names.
"""
