"""Sorts the faults into a few families for the page, by the module that defines each nemesis."""

from collections.abc import Iterable

import nemesis

MODULES = {
    "Partitions": ("partitions",),
    "Bad links": ("links", "transfers", "clients", "ports", "dns"),
    "Crashes": ("kills", "crash_stories"),
    "Pauses": ("pauses", "followers"),
    "Storage faults": ("disks", "hangs", "failed_reads", "corruption", "logs"),
    "Clock faults": ("clocks",),
    "Elections": ("election_stories", "read_stories"),
    "Lost steps": ("timers",),
    "Operator actions": ("members", "mistakes", "old_copies", "releases", "upgrade_trial"),
}
OTHER = "Other"  # such as a user's own nemeses


def family_of(fault: str) -> str:
    module = nemesis.REGISTRY.get(fault, nemesis.Nemesis).__module__.rpartition(".")[2]
    return next((family for family, modules in MODULES.items() if module in modules), OTHER)


def grouped(faults: Iterable[str]) -> dict[str, list[str]]:
    """Returns the families that are not empty, in a fixed order."""
    families: dict[str, list[str]] = {family: [] for family in (*MODULES, OTHER)}
    for fault in sorted(faults):
        families[family_of(fault)].append(fault)
    return {family: members for family, members in families.items() if members}


def description(fault: str) -> str:
    return str(nemesis.REGISTRY.get(fault, nemesis.Nemesis).help).replace("`", "")
