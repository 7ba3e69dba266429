"""The rules for a key without history. Each entry has the number of earlier `puts` of its key."""

from harness.library.ledger import Json, Ledger, Problems


def found(put: Json, _: Ledger) -> Problems:
    if put["found"] not in (None, put["puts"] > 0):
        yield f"said that found is {put['found']} after {put['puts']} puts of {put['key']}"


def comparison(compare: Json, _: Ledger) -> Problems:
    """An entry without `holds` was rejected."""
    subject = f"for version > {compare['greater_than']} after {compare['puts']} puts of {compare['key']}"
    needs_version = compare["puts"] > 0 and compare["greater_than"] > 0
    if "holds" not in compare:
        if not needs_version:
            yield f"was rejected {subject}"
    elif needs_version:
        yield f"invented an answer {subject}"
    elif compare["holds"] != (min(compare["puts"], 1) > compare["greater_than"]):
        yield f"answered {compare['holds']} {subject}"
