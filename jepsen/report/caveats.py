"""The evidence that the checker skipped or reinterpreted, which every headline of a verdict must mention."""

from report.causes import Json


def caveat_clause(results: Json) -> str:
    """Returns ", but ..." to continue a verdict, or an empty string."""
    caveats = results.get("caveats")
    return ", but " + ", and ".join(map(str, caveats)) if isinstance(caveats, list) and caveats else ""
