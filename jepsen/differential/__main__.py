"""Send the same random calls to etcd and to Quorate, and compare all replies and watch events.

Each seed starts both stores in temporary directories. It needs etcd 3.5 or later on the PATH.
Exit codes: 0 no difference, 1 a difference, 2 no seed was conclusive, 64 usage error, 69 no suitable etcd, 130 interrupted.
"""

import argparse
import re
import sys
import time
from typing import NoReturn

from cluster import ClusterError
from differential.comparison import Difference, Documented, Inconclusive
from differential.pair import Counts
from differential.scenario import run_seed
from differential.stores import why_unavailable
from differential.transcripts import compare_transcripts
from harness import INTERRUPTED, INVALID, UNAVAILABLE, UNKNOWN, USAGE, VALID

COMMAND = "./run etcd-differential"


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        self.exit(USAGE, f"{self.format_usage()}{COMMAND}: {message}\n")


def seed_range(text: str) -> range:
    match = re.fullmatch(r"(\d+)(?:\.\.(\d+))?", text)
    if not match or int(match[2] or match[1]) < int(match[1]):
        raise argparse.ArgumentTypeError(f"'{text}' is not a seed such as 7, or a range such as 1..20")
    return range(int(match[1]), int(match[2] or match[1]) + 1)


def streams_agree() -> bool:
    try:
        print(f"streaming methods: no difference in {compare_transcripts()} messages", flush=True)
        return True
    except (Difference, ClusterError) as failure:
        print(f"streaming methods: FAILED: {failure}", flush=True)
        return False


def search(seeds: range, steps: int) -> int:
    counts, failed, agreed = Counts(), 0, 0
    for number, seed in enumerate(seeds, 1):
        print(f"[{number}/{len(seeds)}] seed {seed}: ", end="", flush=True)
        began = time.monotonic()
        try:
            run_seed(seed, steps, counts)
            print(f"no difference ({time.monotonic() - began:.0f} s)", flush=True)
            agreed += 1
        except Inconclusive as reason:
            print(f"inconclusive: {reason}", flush=True)
        except (Difference, ClusterError) as failure:
            print(f"FAILED: {failure}\nRepeat it with: {COMMAND} --seeds {seed} --steps {steps}", flush=True)
            failed += 1
    print("Compared:", ", ".join(f"{count:,} {what}" for what, count in counts.items() if isinstance(what, str)))
    print("Documented differences:", ", ".join(f"{counts[kind]:,} {kind.name.lower()}" for kind in Documented))
    print(f"{agreed} passed, {failed} failed, {len(seeds) - agreed - failed} inconclusive")
    return INVALID if failed else VALID if agreed else UNKNOWN


def main() -> int:
    parser = Parser(prog=COMMAND, description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument(
        "--seeds", type=seed_range, default="1..20", metavar="A..B", help="run these seeds (default: 1..20)"
    )
    parser.add_argument("--steps", type=int, default=300, metavar="N", help="random calls per seed (default: 300)")
    options = parser.parse_args()
    if options.steps < 1:
        parser.error("--steps must be at least 1")
    if reason := why_unavailable():
        print(f"{COMMAND}: {reason}", file=sys.stderr)
        return UNAVAILABLE
    try:
        return search(options.seeds, options.steps) if streams_agree() else INVALID
    except KeyboardInterrupt:
        return INTERRUPTED


if __name__ == "__main__":
    sys.exit(main())
