"""What the workload changes in a test's plan."""

NAME = "everyday"
HELP = "an ordinary load on links that the seed chooses, without faults: nothing may fail or be sent twice (needs --simulate)"
REGISTER_WORKLOAD = "register"  # of quorate-workload, which runs alongside for the usual checkers
REGISTER_SHARE = 0.02           # its share of --rate and --clients, which is negligible on the narrowest link


def unsuitable(nemeses: list[str]) -> dict[str, str]:
    """Returns {nemesis: why it cannot be combined with this workload}."""
    return {name: f"{NAME} runs without faults" for name in nemeses if name not in ("", "none")}
