"""jepsen/run search --for: simulates tests on all cores until the time is over.

    recipes.py     the combinations of workloads and faults that aim at one kind of bug each
    rotation.py    the test that a seed stands for
    summary.py     adds up the results
    service.py     the operations that were served during each fault, and their staleness
    views.py       the summary as text
    page.py        the summary as HTML
    charts.py      the charts of that page
    families.py    groups the faults for the charts
    failures.py    saves and shrinks failed tests, and saves one valid test
    real_time.py   runs the tests on a machine that cannot simulate
    run.py         the workers, progress and interruption
"""
