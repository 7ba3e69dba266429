"""Decorators for the tests that need Chromium or nginx.

These tests are skipped if the program is missing. With QUORATE_REQUIRE_WEB=1, as in CI, their file fails instead.
"""

import os
import shutil
import unittest

import browser

# Debian installs nginx in /usr/sbin, which only root has in PATH.
NGINX = shutil.which("nginx") or shutil.which("nginx", path="/usr/sbin")


def _needs(path, name, test):
    reason = f"needs {name} (./run setup web)"
    if not path and os.environ.get("QUORATE_REQUIRE_WEB") == "1":
        raise RuntimeError(f"{test.__name__} {reason}, and QUORATE_REQUIRE_WEB=1 forbids skipping it")
    return unittest.skipUnless(path, f"SKIPPED: {reason}")(test)


def needs_browser(test):
    return _needs(browser.find(), "Chromium", test)


def needs_nginx(test):
    return _needs(NGINX, "nginx", test)
