"""`jepsen/run lab`: a web page for injecting faults into a small cluster and watching each read level respond. Reading order:

    main.py            startup and shutdown
    session.py         combines the cluster, the readers and the counter into a sequence of frames
    clock.py           the clock and the tick that all threads share
    reader.py          polls one node's status and reads at every tick
    writer.py          one write through one node
    counter.py         the load: one key that is incremented, which also measures staleness
    history.py         the recent operations
    live_checker.py    runs quorate-check on the history every second
    violations.py      the violations of the whole session
    links.py           the faults of links
    faults.py          describes the active faults
    machines.py        disk and clock faults
    bugs.py            restarts the nodes with an injected bug
    lock.py            the fencing token demonstration
    commands.py        the commands that the page may send
    stream.py          the numbered events that pages subscribe to
    server.py          the HTTP server, on loopback only
    session_saver.py   saves the report and the replay
    replay.py          a self-contained page with a recorded session
    cluster_copy.py    starts from a backup of another cluster
    page/              the page

All events use the names and units of jepsen/FORMAT.md.
"""
