"""The programs of the previous release. `./run platform upgrade` builds them, and names their directory in QUORATE_PREVIOUS."""

import os
import unittest
from pathlib import Path

FEATURE_VERSION = 23  # of the previous release, and therefore the minimum of this one


def program(name: str) -> Path:
    """Skips the test if QUORATE_PREVIOUS is not set, and fails it if that directory lacks the program."""
    directory = os.environ.get("QUORATE_PREVIOUS")
    if not directory:
        raise unittest.SkipTest("needs the previous release (./run platform upgrade)")
    return Path(directory, name).resolve(strict=True)
