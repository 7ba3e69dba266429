"""Checks that each node's health endpoints agree with the outcome of requests through that node.

    prober.py      polls the endpoints and sends the requests
    link_meter.py  recognizes requests that waited for a full link
    checker.py     finds the periods in which they disagree
"""
