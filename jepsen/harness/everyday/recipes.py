"""The transactions that the manual shows, on data of a realistic size."""

from typing import NamedTuple

from harness.everyday.hidden import Stock

CEILING_VISITS = 24_000  # keys that one user may compare, count or select in a commit round trip
MAX_RATE = 40  # calls per second
MAIN_SHARE = 0.8  # of the calls, which use the seed's main recipe
SECONDS = 6  # of each round. A clean-up follows
WRITES_AFTER_CLEAN_UP = 5
RESULT_KEYS = 10  # the limit of a selection


class Recipe(NamedTuple):
    operation: str
    key: str  # or the prefix of a range
    stock: Stock | None = None
    scans: int = 1  # of the stock
    returns: int = 0  # values of the stock

    @property
    def work(self) -> float:
        """Of one call, in ceilings."""
        return self.scans * self.stock.keys / CEILING_VISITS if self.stock else 0


TASKS = Stock(size=200, keys=3000)
# These visit many keys or long values. Each seed with recipes chooses one as its main recipe.
MAIN_RECIPES = (
    Recipe("enqueue", "tasks/", TASKS),
    Recipe("count", "reports/", Stock(size=20_000, keys=300)),
    Recipe("newest", "tasks/", TASKS, returns=RESULT_KEYS),
    Recipe("overflow", "tasks/", TASKS, scans=2, returns=RESULT_KEYS),
)
RECIPES = (
    *MAIN_RECIPES,
    Recipe("guarded", "catalogue", Stock(size=900_000)),
    Recipe("sell", "stock"),
    Recipe("transfer", "account"),
)
CACHE = Stock(keys=10_000)  # A clean-up deletes it in one transaction, which is a bulk write.
# The capacities of the queue. `enqueue` finds room in it, and `overflow` reads it instead.
QUEUE_CAPACITIES = {"enqueue": 10_000, "overflow": 100}
