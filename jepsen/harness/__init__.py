"""What `jepsen/run` does. Where to look:

    command_line.py  commands, options, help
    plan.py          what a test is asked to do, and whether this machine can do it
    workloads.py     the registry of workloads and their traits
    test.py          one test: cluster, faults, clients, history
    driver.py        the clients (quorate-workload)
    all_features/    the workload that uses every feature at once: its clients, model and checkers
    etcd/            the workloads that use the etcd port; thread_driver.py runs their clients
    neighbours/      the workload in which one user tries to harm others with legal requests
    job_queue/       the workload that uses the C++ library's recipes together
    library/         the workload that checks what the C++ library tells its callers
    program/         the user's own program, after --
    application.py   the process of job_queue/ and library/
    feature_rise.py  the index at which the feature version rises, for all_features/
    everyday/        the workload of ordinary loads on narrow and distant links, without faults
    simulation/      --simulate and search; fault_list.py: the schedule of a shrunk test
    timed_search/    search --for; shape.py: the options of a cluster that it varies
    crashes.py       records the restarts after a crash
    differences.py   names the fields in which a reply differs from a model
    proof/           the proof of service after the last fault
    terms.py         finds terms with two leaders in a simulation
    verification.py  `quorate verify` at the end of a test
    database.py      other databases: nodes by a script, and a program that speaks JSON lines; database_driver.py: their clients
    remote.py        a running cluster; remote_prefix.py: where its test keeps its keys
    recording.py     what the harness itself adds to the history: faults, links, samples of the nodes
    outcome.py       after a test: checkers, report, EDN, repro.sh, exit code
    edn.py           history.edn
    recheck.py       check: histories again, or other people's
    suite.py         test-all
    kill_rounds.py   one kill or pause after the other; read_back.py: then nothing may be missing
    controls.py      servers with known bugs, which must be caught
    demos.py         half a minute each

The cluster, networks, nemeses, checkers and the report are beside this folder; docs/guides/partition-testing.md is the guide.
"""

VALID, INVALID, UNKNOWN = 0, 1, 2
USAGE, UNAVAILABLE, BUG, INTERRUPTED = 64, 69, 70, 130


class Setting(str):
    """A note that only records how the test was configured. A report folds these."""


class HarnessError(Exception):
    """The test cannot be run, or not be judged; the message says why and what to do."""

    def __init__(self, message, code=UNAVAILABLE):
        super().__init__(message)
        self.code = code


class NothingLeft(HarnessError):
    """This machine can do none of the faults that were asked for."""


def worse(a, b):
    """Of two exit codes: what could not be run outweighs what is wrong, and that what is not known."""
    if max(a, b) >= USAGE:
        return max(a, b)
    return INVALID if INVALID in (a, b) else max(a, b)
