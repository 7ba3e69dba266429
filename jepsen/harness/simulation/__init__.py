"""Runs a test deterministically on virtual time. jepsen/simulator/ has the simulation itself.

    conditions.py    the stalls and delays that a seed chooses
    tuning.py        the conditions and storage sizes that suit a plan
    launcher.py      runs a command in a simulation
    capacity.py      how many simulations run at once
    debugger.py      --stop-at
    run.py           records one test in a simulation, whose first process runs __main__.py
    trial.py         one test without a report, for the next two
    shrink.py        reduces a failing test to fewer faults and less time
    search.py        runs a range of seeds
"""
