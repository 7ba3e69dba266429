"""The report of a test: one HTML file that shows what happened, what was promised, and what was kept.

render.py     render(history, results, out), and the command line
history.py    reads history.jsonl: columns of operations, faults, links, samples; tolerates damage and says so
staleness.py  how old each read really was, beside what it promised
causes.py     groups violations by cause, and gives each cause a headline
lead.py       the violation that a report leads with
injected.py   the headlines that each injected bug should produce
properties.py the result of each property, such as linearizability
evidence.py   finds the faults, crashes and successful writes of a history
coverage.py   what a test left out, and whether that makes it unknown
recovery.py   compares outages with the availability limit
terminal.py   the properties and the headline as plain text
tables.py     the properties, read ages and outages as HTML
overview.py   the whole run in one small picture
words.py      the verdict as a paragraph
pack.py       columns to a small string for the page
page/         the page itself: HTML, CSS and plain JavaScript, put together by render.py
serve.py      a local web server over a directory of runs
sample.py     made-up histories, for tests and for work on the page
"""
