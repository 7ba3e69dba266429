"""Checks that partitions never keep a node from serving eventual reads, on any of its ports.

    prober.py   sends the reads
    checker.py  finds the failures that no injected fault excuses
"""
