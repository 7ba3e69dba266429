"""jepsen/run search --for: simulates tests on all cores until the time is over.

    recipes.py     the combinations of workloads and faults that aim at one kind of bug each
    rotation.py    the test that a seed stands for
    summary.py     adds up the results
    views.py       the summary as text and as HTML
    failures.py    saves and shrinks failed tests
    run.py         the workers, progress and interruption
"""
