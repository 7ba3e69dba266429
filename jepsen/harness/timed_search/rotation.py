"""The test that a seed stands for.

A search begins with one test of each recipe. Then the recipes alternate with a sweep through all workloads and faults.
"""

import math
import random
from collections.abc import Callable, Collection
from typing import Any

import nemesis
from harness import HarnessError, plan as plans, test
from harness.plan import Plan
from harness.simulation import search
from harness.timed_search.recipes import RECIPES, Recipe
from net import profile

Options = dict[str, Any]  # of `jepsen/run test`, by their names in argparse

PERIOD = 1_000_000  # The rotation starts again at the seeds 1, 1000001 and so on.
SECONDS = 16  # enough for about five faults of each kind, and for the recovery after them
RATE = 150  # Faults find more bugs per CPU second than operations do.
COSTLY_RATE = 100  # of workloads whose clients are written in Python
MAX_COMPANIONS = 3  # further faults in a test of the sweep
SOLITARY = ("replace-all",)  # excludes most other faults
STORIES = nemesis.GROUPS["stories"]

# A repeated value is more likely, and None is the default of the option.
CHOICES: dict[str, tuple[Any, ...]] = {
    "nodes": (3, 3, 3, 4, 5, 5),
    "network": ("virtual", "virtual", "proxy"),
    "learners": (None, None, None, 1),
    "lease_reads": (None, None, "on"),
    "profile": (None, None, profile.parse("regions"), profile.parse("A-B=4ms,A-C=10ms,B-C=20ms")),
    "election_timeout": (None, None, 0.25, 0.35, 0.7),
    "timeout": (None, None, 0.5, 2),
    "value_bytes": (None, 1 << 10, 16 << 10, 64 << 10),
    "batch_bytes": (None, None, 1, 512, 16 << 10),
}


def new_seeds() -> range:
    first = random.SystemRandom().randrange(PERIOD) * PERIOD + 1
    return range(first, first + search.MAX_SEEDS)


class Rotation:
    def __init__(self, given: Options, make_plan: Callable[[Options], Plan], unavailable: Collection[str] = ()) -> None:
        """`given` are the user's options, which stay fixed. Raises an error if they leave no test.

        The rotation never chooses an `unavailable` fault."""
        defaults = {"nemesis": "none", "network": "proxy" if "profile" in given else "virtual"}
        self._given, self._make_plan = given, lambda options: make_plan(defaults | options)
        self.workloads = self._usable_workloads()
        self.faults: list[str] = (
            plans.parse_nemeses(given["nemesis"])
            if "nemesis" in given
            else [name for name in nemesis.REGISTRY if _is_rotated(name) and name not in unavailable]
        )
        self._recipes = [rest for recipe in RECIPES if (rest := recipe.without(unavailable))]

    def plan_of(self, seed: int) -> Plan:
        chance = random.Random(f"{seed}/rotation")
        recipe, turn = self._recipe(seed, chance)
        workloads = [name for name in recipe.workloads if name in self.workloads] or [chance.choice(self.workloads)]
        options = self._given | {"seed": seed, "workload": workloads[turn % len(workloads)]}
        if (plain := self._make_plan(options)).kind.scenario:
            return plain
        if "nemesis" not in options:
            fallback = "kill-one" if recipe.nemeses else "none"
            options["nemesis"] = ",".join(name for name in recipe.nemeses if _allows(plain, name)) or fallback
        chosen = {name: chance.choice(values) for name, values in CHOICES.items()} | recipe.options
        for name, value in chosen.items():
            if name not in options and _fits(self._complete(options), self._complete(options | {name: value})):
                options[name] = value
        return self._complete(options)

    def _complete(self, options: Options) -> Plan:
        return self._make_plan(_load(self._make_plan(options)) | options)

    def _recipe(self, seed: int, chance: random.Random) -> tuple[Recipe, int]:
        """Returns the recipe, and a number that chooses among its workloads."""
        period, position = divmod(seed - 1, PERIOD)
        count = len(self._recipes)
        if position < count:
            return self._recipes[position], 0
        step, is_aimed = divmod(position - count, 2)
        if is_aimed:
            return self._recipes[step % count], 1 + period + step // count
        return self._sweep(period, step, chance), 0

    def _sweep(self, period: int, step: int, chance: random.Random) -> Recipe:
        """Each workload and each fault is the subject of one test per lap. Those without a recipe come first."""
        lap, place = divmod(step, len(self.workloads) + len(self.faults))
        subjects = [*self.workloads, *self.faults]
        random.Random(f"{period}/{lap}").shuffle(subjects)
        subjects.sort(key=lambda name: any(name in (one.workloads[0], *one.nemeses) for one in self._recipes))
        subject = subjects[place]
        sociable = [name for name in self.faults if not _is_solitary(name)]
        companions = chance.sample(sociable, min(len(sociable), chance.randint(2, MAX_COMPANIONS)))
        if subject in self.workloads:
            return Recipe(subject, " ".join(companions))
        suited = [name for name in self.workloads if _allows(Plan(name, network="virtual"), subject)] or self.workloads
        faults = [subject] if _is_solitary(subject) else [subject, *companions]
        return Recipe(chance.choice(suited), " ".join(dict.fromkeys(faults)))

    def _usable_workloads(self) -> list[str]:
        is_named = "workload" in self._given
        named_faults = self._given.get("nemesis", "").split(",")
        usable, errors = [], []
        for name in self._given["workload"].split(",") if is_named else search.all_workloads():
            try:
                plan = self._complete(self._given | {"workload": name, "seed": 1})
                test.check(plan, named_faults)
                if reasons := plans.unsuitable(plan, [fault for fault in plan.nemeses if fault in named_faults]):
                    raise HarnessError("; ".join(f"{fault}: {why}" for fault, why in reasons.items()))
                if is_named or not (
                    plan.kind.scenario and self._given.keys() & CHOICES.keys()
                ):  # It would ignore them.
                    usable.append(name)
            except HarnessError as error:
                errors.append(error)
        if errors and (is_named or not usable):
            raise errors[0]
        return usable


def _is_rotated(fault: str) -> bool:
    return fault in SOLITARY or fault not in search.ONLY_IF_NAMED


def _is_solitary(fault: str) -> bool:
    """A story needs the whole test to reach all its variants."""
    return fault in SOLITARY or fault in STORIES


def _allows(plan: Plan, fault: str) -> bool:
    if fault in SOLITARY:
        return not plan.kind.has_own_clients and not plans.unsuitable(plan, [fault])
    return search.is_usable(nemesis.REGISTRY[fault], plan)


def _fits(before: Plan, plan: Plan) -> bool:
    """Whether a choice that turns `before` into `plan` keeps all faults, and leaves a load that a correct cluster serves."""
    if any(_allows(before, fault) and not _allows(plan, fault) for fault in plan.nemeses):
        return False
    return _conflicts(plan) <= _conflicts(before)


def _conflicts(plan: Plan) -> int:
    own_clients, chosen = plan.kind.has_own_clients, plan.shape
    is_hasty = plan.timeout < 1 + plans.allowance(plan.profile)
    return sum(
        map(
            bool,
            (
                plan.profile and plan.network != "proxy",
                plan.profile and own_clients,
                plan.profile and chosen.election_timeout,
                set(plan.nemeses) & set(STORIES) and plan.profile,  # Their steps are timed for near nodes.
                plan.nodes > plans.MAX_NODES,
                plan.hold and plan.seconds < nemesis.long_enough(plan.hold),
                is_hasty and (plan.profile or own_clients or plan.reads_locally),
                chosen.value_bytes and "--value-bytes" not in plan.kind.options,
                chosen.batch_bytes and own_clients,  # Their large values would not pass through a small window in time.
                plan.read != plans.LEVELS and not plan.kind.varies_levels,
            ),
        )
    )


def _load(plan: Plan) -> Options:
    """A test is long enough for its longest fault to last as long as usual."""
    longest = plan.hold or max((nemesis.REGISTRY[name].hold[1] for name in plan.nemeses), default=0)
    return {
        "time": max(SECONDS, plan.kind.least_seconds, math.ceil(nemesis.long_enough(longest))),
        "rate": COSTLY_RATE if plan.kind.has_own_clients else RATE,
    }
