"""Decides whether quorate-workload also uses the nodes' HTTP ports."""

from typing import Any

from harness.plan import Plan


def environment(plan: Plan, cluster: Any) -> dict[str, str]:
    """Returns the workload's variables. Spares are listed too, because they may become members."""
    # A profile delays only the native port, and a scenario counts every request.
    if plan.endpoints or plan.profile or plan.scenario:
        return {}
    ports = ",".join(f"{node.id}={node.http_endpoint}" for node in cluster.all_nodes)
    # A call through a stopped node must fail. Outside simulations, people and tests would take that for a symptom.
    return {"QUORATE_WORKLOAD_HTTP_PORTS": ports} | ({"QUORATE_WORKLOAD_HTTP_CALLS": "true"} if plan.simulate else {})
