"""The delays that a test imposes on itself. The checker derives its time limits from them."""

from harness.plan import Plan
from harness.simulation import tuning
from net.profile import DEFAULT_ELECTION_TIMEOUT_MS

# The longest random delays of jepsen/simulator/. A test with stalls has all three, and one call can meet them all.
LATE_PACKET_US, SLOW_SYNC_US, STALL_US = 20_000, 50_000, 32_000


def header(plan: Plan) -> dict[str, int]:
    """Returns fields of the history's header."""
    usual_ms = plan.profile.election_timeout_ms if plan.profile else DEFAULT_ELECTION_TIMEOUT_MS
    fields = {
        "round_trip_us": round(1000 * plan.profile.longest_ms) if plan.profile else 0,
        "election_timeout_us": round(1e6 * (plan.shape.election_timeout or usual_ms / 1000)),
    }
    if plan.simulate and not plan.kind.run:  # The load of other clients causes delays that nothing bounds.
        has_stalls = tuning.conditions_of(plan).stall_one_in
        fields["jitter_us"] = LATE_PACKET_US + (SLOW_SYNC_US + STALL_US if has_stalls else 0)
    return fields
