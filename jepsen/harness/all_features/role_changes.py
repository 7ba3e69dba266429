"""Rounds that create, assign and remove a role, and their checker. Each round has a user and a role of its own."""

import collections
from collections.abc import Iterator
from dataclasses import dataclass

from harness.all_features.caller import Caller
from harness.all_features.messages import Json
from harness.feature_rise import Rise

# A "probe" succeeds only if the user names no role.
STEPS = ("add_user", "assign", "create", "probe", "assign", "remove", "probe")


def run_round(caller: Caller, name: str) -> None:
    for step in STEPS:
        caller.write({"kind": "set_user", "name": name, "role_step": step})


@dataclass
class Round:
    exists: bool = False  # the role
    named: bool = False  # by the user

    def apply(self, step: str, is_new: bool) -> str:
        """Returns the expected code. `is_new`: the entry has this release's feature version."""
        if step == "probe":
            return "COMPARE_FAILED" if self.named else "OK"
        if step == "assign":
            if is_new and not self.exists:
                return "INVALID"
            self.named = True
        elif step in ("create", "remove"):
            self.exists = step == "create"
            self.named &= not is_new
        return "OK"


def violations(writes: list[Json], rise: Rise) -> Iterator[str]:
    rounds = collections.defaultdict(list)
    for write in writes:
        if "role_step" in write["command"]:
            rounds[write["command"]["name"]].append(write)
    for name, steps in rounds.items():
        state = Round()
        for write in steps:
            step, code, is_new = write["command"]["role_step"], write["answer"]["code"], rise.is_new(write["index"])
            if write["uncertain"] or is_new is None:  # A lost attempt may be executed at any later index.
                break
            if code != (expected := state.apply(step, is_new)):
                yield f"index {write['index']}: expected {expected}, got {code}, for the step {step} of role {name}"
