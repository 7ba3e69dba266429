"""Parses a node's /metrics page, and lists the metrics that the files in ops/ use."""

import pathlib
import re

SAMPLE = re.compile(r"([a-zA-Z_:][a-zA-Z0-9_:]*)(?:\{(.*)\})? (\S+)")


def parse_metrics(text):
    """(name -> type, name -> help, [(name, labels, value)]). Raises on a line that is none of these."""
    types, helps, samples = {}, {}, []
    for line in text.splitlines():
        if line.startswith("# TYPE "):
            _, _, name, kind = line.split(" ")
            types[name] = kind
        elif line.startswith("# HELP "):
            _, _, name, words = line.split(" ", 3)
            helps[name] = words
        elif line:
            match = SAMPLE.fullmatch(line)
            if not match:
                raise ValueError(f"not a sample: {line}")
            labels = dict(re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', match[2] or ""))
            samples.append((match[1], labels, float(match[3])))
    return types, helps, samples


def samples_of(node):
    return parse_metrics(node.http("/metrics", timeout=20)[1])[2]


def total(node, name, **labels):
    return sum(value for sample, have, value in samples_of(node) if sample == name and labels.items() <= have.items())


def selectors():
    """(name, {label: values}) of every metric that the rules and the dashboard in ops/ query."""
    ops = pathlib.Path(__file__).parents[2] / "ops"
    rules = re.sub(r"(?m)^ *#.*$", "", (ops / "prometheus/quorate.rules.yml").read_text(encoding="utf-8"))
    for text in (rules, *(path.read_text(encoding="utf-8").replace('\\"', '"') for path in ops.glob("grafana/*.json"))):
        for name, labels in re.findall(r"(?<![:\w])((?:quorate|process)_\w+)(?:\{(.*?)\})?", text):
            yield name, {label: values.split("|") for label, values in re.findall(r'(\w+)=~?"([^"$]+)"', labels)}
