#!/usr/bin/env python3
"""Run ./run cluster and ./run test --all in a fresh clone of HEAD, with the conda-forge environment of environment.yml.

It needs git, and micromamba, mamba or conda. It builds everything, and uses the ports of ./run cluster.
A failed check keeps its clone in build/, so that a test can be repeated without another build.
Examples:
  ./run platform conda
  ./run platform conda -R storage_    # other arguments go to ./run test
"""

import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# Any other library must come from the environment.
GLIBC = re.compile(r"(ld-linux.*|lib(c|m|dl|rt|pthread))\.so\.\d")


def run(clone: Path, *command: str) -> None:
    print("+", *command, flush=True)
    subprocess.run(command, cwd=clone, env=os.environ | {"QUORATE_TOOLCHAIN": "conda"}, check=True)


def check_libraries(clone: Path) -> None:
    for program in ("quorated", "quorate"):
        listing = subprocess.check_output(["ldd", clone / "build/release/bin" / program], text=True)
        libraries = [Path(path).resolve() for path in re.findall(r"=> (/\S+)", listing)]
        foreign = [
            str(path)
            for path in libraries
            if not path.is_relative_to(clone / "build/conda") and not GLIBC.match(path.name)
        ]
        if foreign or not libraries:
            raise RuntimeError(f"{program} does not use only the environment's libraries:\n{listing}")


def check(clone: Path, test_arguments: list[str]) -> None:
    subprocess.run(["git", "clone", "--quiet", ROOT, clone], check=True)
    try:
        run(clone, "./run", "cluster")
        check_libraries(clone)
        run(clone, "build/release/bin/quorate", "get", "element/iron")
    finally:
        run(clone, "./run", "stop", "--wipe")
    run(clone, "./run", "test", "--all", *test_arguments)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    _, test_arguments = parser.parse_known_args()
    # /tmp is often in memory, and too small for a build.
    (ROOT / "build").mkdir(exist_ok=True)
    clone = Path(tempfile.mkdtemp(prefix="conda-check-", dir=ROOT / "build"))
    try:
        check(clone, test_arguments)
    except (subprocess.CalledProcessError, FileNotFoundError, RuntimeError) as error:
        sys.exit(
            f"conda: {error}\nThe clone is kept in {clone}. Repeat the failed command there, and then delete the clone."
        )
    except KeyboardInterrupt:
        shutil.rmtree(clone, ignore_errors=True)
        sys.exit(130)
    shutil.rmtree(clone)
    print("conda: ok")


if __name__ == "__main__":
    main()
