"""A crowd of slow readers, who ask one node for more bytes at once than its memory for clients holds.

    load.py         the transports, replies and sizes of a crowd, and the values that each reply must have
    data.py         stores those values, compacts the history, and counts the executed writes
    readers.py      makes the calls. In the workload, it is a process of its own
    transport.py    a reader's view of its connection, which native.py, v1.py and etcd.py implement

tests/whole/replies_test.py runs a crowd for each transport and kind of reply.
"""
