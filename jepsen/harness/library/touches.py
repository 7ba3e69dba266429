"""The rule for a transaction whose key was touched between its first read and its commit."""

from harness.library.ledger import Json, Ledger, Problems


def conflict(transaction: Json, _: Ledger) -> Problems:
    """Only a transaction that used the TTL has `saw_ttl`. `expires` is the result of the touch."""
    key = transaction["key"]
    if "saw_ttl" not in transaction:
        if not transaction["committed"]:
            yield f"conflicted with a touch of {key}, although it had not used the TTL"
    elif transaction["committed"] and transaction["saw_ttl"] != transaction["expires"]:
        yield f"committed with the TTL that {key} had before a touch"
