#!/usr/bin/env python3
"""Builds the README's program in other projects, and runs it against a node. It uses the library of HEAD.

  git    fetches the library from a git URL, under -fno-exceptions and -fno-rtti, with the system's libraries
  conda  does the same with default flags, and with the Boost and Protobuf of conda-forge
  grpc   also links gRPC from conda-forge. It must accept the library that `conda` installed, and reject that of `git`

It needs git, and micromamba, mamba or conda. QUORATE_BIN names a directory with the programs, which are otherwise built.
A failed check keeps its projects in build/projects.
"""

import argparse
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from packages_support import README_OUTPUT, ROOT, Failure, expect, readme_program, run, step

sys.path.insert(0, str(ROOT / "jepsen"))
from cluster import Cluster  # noqa: E402

WORK = ROOT / "build/projects"
ENVIRONMENT = WORK / "environment"
PROGRAM = WORK / "readme.cc"
# These have the versions of environment.yml, and gRPC the latest that fits them.
PINNED_PACKAGES = ("libboost-devel", "libprotobuf", "openssl", "zlib")
# The programs load the C++ runtime from the environment too.
RUNTIME = "libstdcxx>=16"


def create_environment() -> None:
    tool = next(filter(shutil.which, ("micromamba", "mamba", "conda")), None)
    expect(tool, "micromamba, mamba or conda must be on PATH")
    pins = re.findall(rf"(?m)^ *- ((?:{'|'.join(PINNED_PACKAGES)})=\S+)", (ROOT / "environment.yml").read_text("utf-8"))
    options = "create --yes --quiet --override-channels --channel conda-forge --prefix"
    run(tool, *options.split(), ENVIRONMENT, *pins, "libgrpc", RUNTIME)


def configure_command(name: str, *settings: str) -> list[str]:
    launcher = ["-DCMAKE_CXX_COMPILER_LAUNCHER=ccache"] if shutil.which("ccache") else []
    folders = ["-S", str(ROOT / "tests/platforms/project"), "-B", str(WORK / name)]
    return ["cmake", "-G", "Ninja", *folders, f"-DPROGRAM={PROGRAM}", *launcher, *settings]


def build_and_run(name: str, *settings: str, output: str = README_OUTPUT) -> None:
    for line in re.findall(r"The project uses .*", run(*configure_command(name, *settings))):
        print(line, flush=True)
    run("cmake", "--build", WORK / name)
    printed = run(WORK / name / "readme")
    expect(printed == output, f"the program of {name} printed {printed!r} instead of {output!r}")


def fetch_and_install(name: str, *settings: str) -> Path:
    """Returns the prefix of the installed library."""
    commit = run("git", "-C", ROOT, "rev-parse", "HEAD").strip()
    build_and_run(name, f"-DREPOSITORY={ROOT.as_uri()}", f"-DCOMMIT={commit}", "-DQUORATE_INSTALL=ON", *settings)
    run("cmake", "--install", WORK / name, "--prefix", WORK / f"{name}-prefix")
    return WORK / f"{name}-prefix"


def expect_condas_libraries(name: str) -> None:
    libraries = re.findall(r"lib(?:protobuf|ssl|grpc)\S* => (\S+)", run("ldd", WORK / name / "readme"))
    expect(
        libraries and all(Path(path).is_relative_to(ENVIRONMENT) for path in libraries),
        f"the program of {name} loads {libraries}",
    )


def expect_rejection(prefix: Path) -> None:
    command = configure_command("rejected", "-DGRPC=ON", f"-DCMAKE_PREFIX_PATH={prefix};{ENVIRONMENT}")
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    message = " ".join(done.stderr.split())
    versions = re.search(r"was built with Protobuf [\d.]+, but this project uses Protobuf [\d.]+", message)
    if done.returncode == 0 or not versions:
        raise Failure(f"the library with the system's Protobuf was not rejected for its version:\n{done.stderr}")
    print("The other library", versions[0], flush=True)


def check() -> None:
    step("git: FetchContent, without exceptions and RTTI")
    system_prefix = fetch_and_install("git", "-DCMAKE_CXX_FLAGS=-fno-exceptions -fno-rtti", "-DBUILD_SHARED_LIBS=ON")

    step("conda: the project's own Boost and Protobuf")
    conda_prefix = fetch_and_install("conda", "-DOWN_LIBRARIES=ON", f"-DCMAKE_PREFIX_PATH={ENVIRONMENT}")
    expect_condas_libraries("conda")

    step("grpc: the installed library beside gRPC")
    prefixes = f"-DCMAKE_PREFIX_PATH={conda_prefix};{ENVIRONMENT}"
    # Without NDEBUG, gRPC's headers need a function that conda-forge's Abseil lacks.
    build_and_run("grpc", "-DGRPC=ON", "-DCMAKE_CXX_FLAGS=-DNDEBUG", prefixes, output=f"before\n{README_OUTPUT}after\n")
    expect_condas_libraries("grpc")
    expect_rejection(system_prefix)


def main() -> None:
    argparse.ArgumentParser(
        prog="./run platform projects", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    ).parse_args()
    if "QUORATE_BIN" not in os.environ:
        subprocess.run([ROOT / "run", "build"], check=True)
    shutil.rmtree(WORK, ignore_errors=True)
    WORK.mkdir(parents=True)
    try:
        create_environment()
        with Cluster(1) as cluster:
            cluster.wait_ready()
            PROGRAM.write_text(readme_program(cluster.endpoints()), "utf-8")
            check()
    except Failure as failure:
        sys.exit(f"projects: {failure}\nThe projects are kept in {WORK}.")
    except KeyboardInterrupt:
        sys.exit(130)
    shutil.rmtree(WORK)
    print("projects: ok")


if __name__ == "__main__":
    main()
