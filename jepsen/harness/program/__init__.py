"""The user's own program, which runs beside the workload: `jepsen/run test -- PROGRAM`.

command.py       the command, and what it can be combined with
environment.py   its variables
supervisor.py    the process that starts it, and ends all its descendants
output.py        keeps a bounded part of its output
run.py           its life during a test
tap/             relays its connections, and learns its calls, sessions and leases from them
evidence.py      whether those calls met the faults
holdings.py      its sessions and leases, with cluster_view.py, handovers.py and process_tree.py
history.py       checks the history that it recorded; clock.py places that history among the faults
verdict.py       its part of results.json, which report/program.py shows
"""
