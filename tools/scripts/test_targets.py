"""test_targets.py BUILD_DIRECTORY [CTEST_ARGUMENTS...] prints the Ninja targets that the selected tests need, one per line.

Tests declare them with quorate_test_needs() of tests/registration.cmake.
"""

import json
import os
import subprocess
import sys
from typing import Any


def targets_of(test: dict[str, Any], build: str) -> list[str]:
    properties = {one["name"]: one["value"] for one in test.get("properties", [])}
    files = properties.get("REQUIRED_FILES", [])
    return [os.path.relpath(os.path.realpath(file), os.path.realpath(build)) for file in files] or ["all"]


def main(build: str, *arguments: str) -> None:
    listed = subprocess.run(
        ["ctest", "--test-dir", build, *arguments, "--show-only=json-v1"], capture_output=True, text=True, check=False
    )
    try:
        tests = json.loads(listed.stdout[listed.stdout.index("{\n") :])["tests"]
    except ValueError:
        sys.exit(f"run: ctest cannot list the tests: {(listed.stderr or listed.stdout).strip()}")
    if not tests:
        sys.exit(f"run: no test matches {' '.join(arguments)}. List the tests with ./run test --all -N")
    print(*sorted({target for test in tests for target in targets_of(test, build)}), sep="\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
