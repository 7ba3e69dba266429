"""Rounds that create, assign and remove a role, and their checker. Each round has a user and a role of its own."""

import collections
from collections.abc import Iterator
from dataclasses import dataclass

from harness.all_features.caller import Caller
from harness.all_features.messages import Json

# A "probe" succeeds only if the user names no role.
STEPS = ("add_user", "assign", "create", "probe", "assign", "remove", "probe")


def run_round(caller: Caller, name: str) -> None:
    for step in STEPS:
        caller.write({"kind": "set_user", "name": name, "role_step": step})


@dataclass
class Round:
    exists: bool = False  # the role
    named: bool = False  # by the user

    def apply(self, step: str) -> str:
        """Returns the expected code."""
        if step == "probe":
            return "COMPARE_FAILED" if self.named else "OK"
        if step == "assign":
            if not self.exists:
                return "INVALID"
            self.named = True
        elif step in ("create", "remove"):
            self.exists = step == "create"
            self.named = False
        return "OK"


def violations(writes: list[Json]) -> Iterator[str]:
    rounds = collections.defaultdict(list)
    for write in writes:
        if "role_step" in write["command"]:
            rounds[write["command"]["name"]].append(write)
    for name, steps in rounds.items():
        state = Round()
        for write in steps:
            step, code = write["command"]["role_step"], write["answer"]["code"]
            if write["uncertain"]:  # A lost attempt may be executed at any later index.
                break
            if code != (expected := state.apply(step)):
                yield f"index {write['index']}: expected {expected}, got {code}, for the step {step} of role {name}"
