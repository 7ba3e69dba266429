"""The metrics page. It is generated from the source, because a running node exports some metrics only in certain states."""

import dataclasses
import re

from .cpp_source import ROOT, STRING, SourceError, read, string_value
from .markdown import code, prose, table

SOURCES = "src/server/metrics/*_families.cc"
DEFINITION = re.compile(
    rf'(?:(\w+) =\s*)?\b(Family|Gauge|Counter)\(\s*all,\s*"(\w+)",\s*({STRING}),\s*(?:MetricType::(\w+))?'
)
LABEL = re.compile(r'\{"(\w+)", ')
# The section of the metrics that each function defines, in the order of the page.
SECTIONS = {
    "AddRequests": "Requests",
    "AddRejections": "Requests",
    "AddStages": "Requests",
    "AddMembership": "Raft and node state",
    "AddPlacement": "Raft and node state",
    "AddRaft": "Raft and node state",
    "AddHttp": "Other",
    "AddEtcdCalls": "etcd API",
    "AddEtcd": "etcd API",
    "AddSpans": "Traces",
    "AddReads": "Reads",
    "AddKeys": "Keys and watches",
    "AddEngine": "Log and database",
    "AddStorage": "Log and database",
    "AddDisk": "Log and database",
    "AddSnapshots": "Snapshots",
    "AddNetwork": "Connections and peers",
    "AddLinks": "Connections and peers",
    "AddSessions": "Sessions and TTL",
    "AddHistory": "History and leases",
    "AddVerification": "Replica verification",
    "AddProcess": "Process",
    "AddMemory": "Process",
    "AddThreads": "Process",
    "AddBackups": "Backups",
    "AddCertificateDates": "TLS certificates",
    **dict.fromkeys(("AddEtcdServer", "AddEtcdPeers", "AddEtcdTraffic", "AddGrpcCalls"), "On the etcd port"),
}


@dataclasses.dataclass
class Metric:
    section: str
    name: str
    kind: str
    labels: list[str]
    help: str


def labels_of(definition: re.Match[str], function: str) -> list[str]:
    """Finds the labels in the statements that add samples to the metric."""
    variable = definition[1]
    uses = (
        re.findall(rf"Add\w+\(\s*{variable},[^;]*", function)
        if variable
        else [function[definition.end() :].split(";")[0]]
    )
    if any(use.endswith("labels)") for use in uses):
        uses += re.findall(r"const Labels labels[^;]*", function)
    return list(dict.fromkeys(label for use in uses for label in LABEL.findall(use)))


def all_metrics() -> list[Metric]:
    source = "\n".join(read(str(path.relative_to(ROOT))) for path in sorted(ROOT.glob(SOURCES)))
    functions = dict(re.findall(r"(?ms)^void (\w+)(.*?)^\}", source))
    if unmatched := {name for name, function in functions.items() if DEFINITION.search(function)} ^ SECTIONS.keys():
        raise SourceError(f"{SOURCES}: SECTIONS and the source disagree about {', '.join(sorted(unmatched))}")
    metrics = [
        Metric(
            section, found[3], (found[5] or found[2]).lower(), labels_of(found, functions[name]), string_value(found[4])
        )
        for name, section in SECTIONS.items()
        for found in DEFINITION.finditer(functions[name])
    ]
    if missed := set(re.findall(r'"((?:quorate|process)_\w+)"', source)) - {metric.name for metric in metrics}:
        raise SourceError(
            f"{SOURCES}: define {', '.join(sorted(missed))} with Family(), Gauge() or Counter() and literals"
        )
    return metrics


def page() -> list[str]:
    metrics = all_metrics()
    blocks = [
        "# Metrics",
        "Every node exports these Prometheus metrics at `/metrics` on its HTTP port. "
        "The last section is the exception: the etcd port exports it, together with the `process_` metrics. "
        "[Monitoring](../operations/monitoring.md) explains which ones to watch, and describes the alerts.",
    ]
    for section in dict.fromkeys(metric.section for metric in metrics):
        blocks += [
            f"## {section}",
            table(
                ["Metric", "Type", "Labels", "Description"],
                (
                    [code(metric.name), metric.kind, ", ".join(map(code, metric.labels)), prose(metric.help)]
                    for metric in metrics
                    if metric.section == section
                ),
            ),
        ]
    return blocks
