"""The servers of older releases, for tests of mixed clusters.

`./run platform upgrade` builds them and runs these tests. It sets QUORATE_RELEASES to a directory that has COMMIT/quorated.
"""

import os
import unittest
from pathlib import Path


def old_server(commit: str) -> Path:
    """Skips the test if QUORATE_RELEASES is not set, and fails it if that directory lacks the release."""
    releases = os.environ.get("QUORATE_RELEASES")
    if not releases:
        raise unittest.SkipTest(f"needs release {commit} (./run platform upgrade)")
    return Path(releases, commit, "quorated").resolve(strict=True)
