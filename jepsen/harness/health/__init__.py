"""Checks that each node's health endpoints agree with the outcome of requests through that node.

    prober.py   polls the endpoints and sends the requests
    checker.py  finds the periods in which they disagree
"""
