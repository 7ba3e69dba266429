"""The workload `job-queue`: the recipes of the C++ library, used together. README.md describes it.

    settings.py        limits, and the schedule of faults
    run.py             the workers' user, and the process of the application (jepsen/workload/job_queue/)
    checker.py         turns the journal (job-queue.jsonl) into rows of results.json
    data_checks.py     the rules for jobs, renewed keys, audits and the mirror, which no fault excuses
    timed_checks.py    the rules for released locks and the password change, which have time limits
"""
