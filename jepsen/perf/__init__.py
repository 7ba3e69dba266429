"""The benchmarks of bench.py.

    load_rows.py   closed-loop client load, compared with etcd and Redis
    range_rows.py  whole ranges and imports, through the command-line programs
    large_rows.py  large scans, and gets after a restart
    state_rows.py  idle cost, restart, catch-up, soak and growth
    history_rows.py  puts with history, reads of the past, and a soak with a retention
    etcd_rows.py   the etcd API, with the same client as etcd
    count_row.py   first and repeated counts through that API
    lock_row.py    a contended lock of that API, new and after many holders
    cached_list_row.py  the CPU per object of a cached list
    kubernetes_row.py  a load shaped like that of Kubernetes
    tls_rows.py    those loads with TLS
    distant_row.py  puts, locks and that load with a delay between the members
    overwrites_row.py  bytes written and disk use under sustained overwrites
    volume_row.py  time per byte and memory at two data sizes, with the steps of volume_steps.py
    many_keys_row.py  puts over five million keys
    ceilings_row.py  the busiest thread with several gateway threads
    calls/         the CPU of each kind of call, on every interface
    http_row.py    the HTTP API
    watch_row.py   watches
    systems.py     Quorate, and this machine
    peers.py       etcd and Redis
    command.py     times a command-line program
    threads.py     the busiest thread and node of a system
    rounds.py      medians and ratios over several rounds
    conditions.py  the machine, versions and sizes of a run
    page.py        generates the results of docs/reference/benchmarks.md and the README, with tables.py and chart.py
    published.py   the workloads and metrics of that page
    report.py      the table with which a run ends
    verdict.py     the target of each measurement
    witness.py     detects stalls of the machine during a run, also for histories

Without this file, any other module named perf, such as that of Debian's linux-perf, would hide this folder.
"""
