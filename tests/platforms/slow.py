#!/usr/bin/env python3
"""Run the tests with the label `slow`, which CI leaves out.

Like CI, it installs the optional tools and fails on an unlisted skip.
Examples:
  ./run platform slow
  ./run platform slow -N    # other arguments go to ./run test
"""

import argparse
import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
AS_IN_CI = {"QUORATE_ALLOWED_SKIPS": ".ci/allowed_skips.txt", "QUORATE_REQUIRE_WEB": "1"}


def run(*arguments: str) -> int:
    return subprocess.run(["./run", *arguments], cwd=ROOT, env=AS_IN_CI | dict(os.environ), check=False).returncode


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="./run platform slow", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    _, test_arguments = parser.parse_known_args()
    try:
        return run("setup", "fuzz", "web", "peers") or run("test", "-L", "^slow$", *test_arguments)
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.exit(main())
