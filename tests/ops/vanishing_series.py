"""Derives promtool tests in which the series of a firing alert disappear. It reads the scenarios of the other rule tests."""

import re
from dataclasses import dataclass
from typing import Any

# The longest range over which an alert reports a past event is 15 minutes.
SETTLED_SECONDS = 16 * 60
# QuorateNodeDown waits for a minute, and the rules are evaluated once a minute.
NOTICED_SECONDS = 3 * 60
# A healthy node that is added to each cluster.
WITNESS = "witness"


@dataclass(frozen=True)
class Moment:
    """A scenario, up to a time at which some alert fires."""

    name: str
    interval: int
    series: tuple[tuple[str, str], ...]
    time: int


@dataclass(frozen=True)
class Loss:
    name: str
    up: str  # the value of `up` for a lost node
    spares_witness: bool
    alerts: tuple[str, ...]  # all that fire in the end


LOSSES = (
    Loss("all nodes stop", "0", False, ("QuorateNoLeader", "QuorateNodeDown")),
    Loss("service discovery drops all targets", "stale", False, ("QuorateNoLeader",)),
    Loss("all nodes but a leader stop", "0", True, ("QuorateNodeDown",)),
)


def seconds(duration: str) -> int:
    return sum(int(number) * {"h": 3600, "m": 60, "s": 1}[unit] for number, unit in re.findall(r"(\d+)(.)", duration))


def expand(values: str) -> list[str]:
    """Expands promtool's notation, in which `1+2x3` means `1 3 5 7`."""
    samples: list[str] = []
    for word in values.split():
        run = re.fullmatch(r"(_|-?[\d.e]+)([+-][\d.e]+)?x(\d+)", word)
        if not run:
            samples.append(word)
        elif run[1] == "_":
            samples += ["_"] * int(run[3])
        else:
            samples += [f"{float(run[1]) + float(run[2] or 0) * step:f}" for step in range(int(run[3]) + 1)]
    return samples


def firing_moments(tests: str) -> dict[str, Moment]:
    """Returns the earliest moment at which the tests expect each alert to fire."""
    found: list[tuple[str, Moment]] = []
    for scenario in tests.split("\n  - name: ")[1:]:
        interval = seconds(re.findall(r"(?m)^    interval: (\w+)", scenario)[0])
        series = tuple(re.findall(r"\{series: '(.*?)', values: '?(.*?)'?\}", scenario))
        for check in scenario.split("\n      - ")[1:]:
            pattern = r"\balertname: (\w+)" if "exp_labels" in check else r"""labels: '\{alertname="(\w+)"""
            for alert in re.findall(pattern, check):
                time = seconds(re.findall(r"eval_time: (\w+)", check)[0])
                found.append((alert, Moment(scenario.splitlines()[0], interval, series, time)))
    return dict(sorted(found, key=lambda pair: -pair[1].time))


def label(series: str, name: str) -> str:
    return "".join(re.findall(rf'\b{name}="(.*?)"', series))


def clusters(moment: Moment) -> set[str]:
    return {label(series, "job") for series, _ in moment.series if series.startswith("quorate_")}


def complete_series(moment: Moment) -> dict[str, str]:
    """Returns the clusters' series, with the witnesses and each node's `up`."""
    jobs, length = clusters(moment), moment.time // moment.interval
    own = {series: values for series, values in moment.series if label(series, "job") in jobs}
    added = {}
    for job in jobs:
        nodes = {label(series, "instance") for series in own if label(series, "job") == job} - {""}
        for node in nodes | {WITNESS, "a"}:
            added[f'up{{job="{job}", instance="{node}"}}'] = f"1x{length}"
        leads = not any(series.startswith("quorate_role") and label(series, "job") == job for series in own)
        added[f'quorate_role{{job="{job}", instance="{WITNESS}", role="leader"}}'] = f"{int(leads)}x{length}"
        added[f'quorate_build_info{{job="{job}", instance="{WITNESS}"}}'] = f"1x{length}"
    return added | own


def input_series(moment: Moment, loss: Loss) -> list[dict[str, str]]:
    length, result = moment.time // moment.interval + 1, []
    for series, values in complete_series(moment).items():
        if loss.spares_witness and label(series, "instance") == WITNESS:
            last = "1"
        else:
            last = loss.up if series.startswith("up{") else "stale"
        before = (expand(values) + ["_"] * length)[:length]
        after = [last] * (SETTLED_SECONDS // moment.interval)
        result.append({"series": series, "values": " ".join(before + after)})
    return result


def expectation(time: int, selector: str, alerts: dict[str, int]) -> dict[str, Any]:
    """Expects that exactly these alerts match the selector, each in the given number of clusters."""
    return {
        "expr": f'count by (alertname) (group by (alertname, job) (ALERTS{{alertstate="firing", {selector}}}))',
        "eval_time": f"{time}s",
        "exp_samples": [{"labels": f'{{alertname="{alert}"}}', "value": count} for alert, count in alerts.items()],
    }


def derive_test(moment: Moment, alerts: list[str], loss: Loss) -> dict[str, Any]:
    remaining = dict.fromkeys(loss.alerts, len(clusters(moment)))
    fired = {
        "expr": f'group by (alertname) (ALERTS{{alertstate="firing", alertname=~"{"|".join(alerts)}"}})',
        "eval_time": f"{moment.time}s",
        "exp_samples": [{"labels": f'{{alertname="{alert}"}}', "value": 1} for alert in alerts],
    }
    return {
        "name": f"{moment.name}, and then {loss.name}",
        "interval": f"{moment.interval}s",
        "input_series": input_series(moment, loss),
        "promql_expr_test": [
            fired,
            expectation(moment.time + NOTICED_SECONDS, f'alertname=~"{"|".join(loss.alerts)}"', remaining),
            expectation(moment.time + SETTLED_SECONDS, 'alertname!=""', remaining),
        ],
    }


def derive_tests(moments: dict[str, Moment]) -> list[dict[str, Any]]:
    """Each test requires that the alerts fire, and that the alerts for the loss then replace them."""
    alerts: dict[Moment, list[str]] = {}
    for alert, moment in moments.items():
        alerts.setdefault(moment, []).append(alert)
    return [derive_test(moment, names, loss) for moment, names in alerts.items() for loss in LOSSES]
