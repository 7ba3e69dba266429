"""Builds somebody else's project with the client library, in each way to get it: installed, from a git URL, as a folder.

Compiling the library takes a minute, so only the folder is built whole; of the git URL what shows that its paths are right.

Usage: install_test.py BUILD COMPILER CMAKE [installed] [as_folder] [from_git]. The default is all three ways.
"""
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

BUILD, COMPILER, CMAKE = sys.argv[1:4]
HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
PROJECT = HERE / "project"
SERVER = pathlib.Path(BUILD).resolve() / "bin" / "quorated"
# The public headers must need nothing that a caller does not have: no protobuf, no logging library, no file of this repository.
ALLOWED = re.compile(r'#include [<"](quorate/|boost/|[a-z_]+[>"])')
# As if the caller's headers were another Boost's than those that the library was built with.
OTHER_BOOST = """
#include <boost/version.hpp>
#undef BOOST_LIB_VERSION
#define BOOST_LIB_VERSION "1_99"
#include <quorate/client.h>
int main() { quorate::Client client({}); }
"""
OURS_ALONE = re.compile(r"rocksdb|gtest|spdlog|quorated|BUILD_TESTING", re.IGNORECASE)


def run(*command, **more):
    print("+", *command, flush=True)
    return subprocess.run([str(part) for part in command], check=True, **more)


def output(*command, **more):
    return run(*command, stdout=subprocess.PIPE, text=True, **more).stdout


def fails(*command, saying):
    print("+", *command, flush=True)
    result = subprocess.run([str(part) for part in command], capture_output=True, text=True, check=False)
    said = " ".join(result.stderr.split())
    assert result.returncode != 0 and saying in said, said


def configure(work, *settings):
    launcher = ["-DCMAKE_CXX_COMPILER_LAUNCHER=ccache"] if shutil.which("ccache") else []
    run(CMAKE, "-G", "Ninja", "-S", PROJECT, "-B", work, f"-DCMAKE_CXX_COMPILER={COMPILER}", *launcher, *settings,
        stdout=subprocess.DEVNULL)


def answer(program):
    """Without a cluster the program says so: it was compiled, linked and started."""
    assert output(program, "127.0.0.1:1").startswith("CANNOT_CONNECT")


def check_headers(include):
    headers = sorted(include.rglob("*.h"))
    assert len(headers) > 10, headers
    for header in headers:
        for line in header.read_text().splitlines():
            if line.startswith("#include"):
                assert ALLOWED.match(line), f"{header.name}: {line}"


def other_boost(include, directory):
    """Another Boost than the library's own is refused by the compiler, not by a crash."""
    (directory / "boost").mkdir()
    (directory / "boost" / "version.hpp").write_text("#define BOOST_VERSION 109900\n")
    fails(COMPILER, "-fsyntax-only", "-x", "c++", f"-I{directory}", include / "quorate" / "boost_version.h",
          saying="was compiled with Boost 1.")


def with_pkg_config(prefix, directory):
    if shutil.which("pkg-config") is None:
        print("SKIPPED: no pkg-config on this machine")
        return
    where = os.environ | {"PKG_CONFIG_PATH": str(next(prefix.rglob("quorate.pc")).parent)}
    for static in ([], ["--static"]):
        flags = output("pkg-config", *static, "--cflags", "--libs", "quorate", env=where).split()
        assert not any(flag.startswith("-std") for flag in flags), flags
    run(COMPILER, "-std=c++23", PROJECT / "hello.cc", PROJECT / "ask.cc", *flags, "-o", directory / "hello")
    answer(directory / "hello")
    fails(COMPILER, "-std=c++20", "-fsyntax-only", "-Wfatal-errors", PROJECT / "ask.cc", *flags, saying="needs C++23")
    (directory / "other.cc").write_text(OTHER_BOOST)
    fails(COMPILER, "-std=c++23", directory / "other.cc", *flags, "-o", directory / "other", saying="boost_1_99")
    fails(COMPILER, "-std=c++23", "-D_GLIBCXX_DEBUG", PROJECT / "hello.cc", PROJECT / "ask.cc", *flags, "-o", directory / "other",
          saying="_GLIBCXX_DEBUG")


def listens(endpoint):
    host, port = endpoint.strip().split(":")
    with socket.socket() as connection:
        return connection.connect_ex((host, int(port))) == 0


def installed_fixture(prefix, work):
    """The fixture finds the server of its installation, and cleans up after a process that is killed."""
    run(CMAKE, "--build", work, "--target", "fixture")
    temporary = work / "tmp"
    temporary.mkdir()
    environment = {"TMPDIR": str(temporary), "PATH": "/nowhere"}
    fails("env", "-i", "PATH=/nowhere", work / "fixture", saying=f"cannot find quorated at {prefix}/bin/quorated or in PATH")
    run(work / "fixture", env=environment | {"PATH": str(SERVER.parent)})
    assert not any(temporary.iterdir())
    (prefix / "bin").mkdir()
    (prefix / "bin" / "quorated").symlink_to(SERVER)
    killed = subprocess.run([work / "fixture", "kill"], env=environment, stdout=subprocess.PIPE, text=True, check=False)
    assert killed.returncode == -signal.SIGKILL, killed
    deadline = time.monotonic() + 30
    while any(temporary.iterdir()) or listens(killed.stdout):
        assert time.monotonic() < deadline, "the node or its directory was left behind"
        time.sleep(0.01)


def installed(directory):
    run(CMAKE, "--install", BUILD, "--prefix", directory / "prefix", "--component", "client", stdout=subprocess.DEVNULL)
    # Elsewhere than where it was installed: nothing may point back here.
    prefix = (directory / "prefix").rename(directory / "moved")
    check_headers(prefix / "include")
    other_boost(prefix / "include", directory)
    configure(directory / "work", "-DWAY=package", f"-DCMAKE_PREFIX_PATH={prefix}")
    run(CMAKE, "--build", directory / "work")
    answer(directory / "work" / "hello")
    with_pkg_config(prefix, directory)
    installed_fixture(prefix, directory / "work")


def brings_nothing_else(work):
    """No program, need, option or installed file of ours but the client library's."""
    for text in (output(CMAKE, "--build", work, "--target", "help"), (work / "CMakeCache.txt").read_text()):
        assert not OURS_ALONE.search(text), OURS_ALONE.search(text)
    run(CMAKE, "--install", work, "--prefix", work / "prefix")
    assert not (work / "prefix").exists()


def as_folder(directory):
    """Only client/, under another name."""
    folder = shutil.copytree(ROOT / "client", directory / "store")
    configure(directory / "work", "-DWAY=folder", f"-DFOLDER={folder}")
    run(CMAKE, "--build", directory / "work")
    answer(directory / "work" / "hello")
    brings_nothing_else(directory / "work")
    assert not any((directory / "work").rglob("libquorate_testing.a")), "built although it is not linked"
    run(CMAKE, "--build", directory / "work", "--target", "fixture")
    run(directory / "work" / "fixture", env={"QUORATED_BINARY": str(SERVER)})
    fails(CMAKE, "-DCMAKE_DISABLE_FIND_PACKAGE_OpenSSL=ON", directory / "work", saying="apt install libssl-dev")


def from_git(directory):
    """The whole repository, as it was last committed."""
    if not (ROOT / ".git").exists() or shutil.which("git") is None:
        print("SKIPPED: needs git and a git checkout")
        return
    commit = output("git", "-C", ROOT, "rev-parse", "HEAD").strip()
    settings = ("-DWAY=git", f"-DREPOSITORY=file://{ROOT}", f"-DCOMMIT={commit}")
    configure(directory / "work", *settings)
    run(CMAKE, "--build", directory / "work", "--target", "quorate_proto", "CMakeFiles/ask.dir/ask.cc.o")
    brings_nothing_else(directory / "work")


def main():
    ways = {way.__name__: way for way in (installed, as_folder, from_git)}
    chosen = [ways[name] for name in sys.argv[4:] or ways]
    with tempfile.TemporaryDirectory() as name:
        # What was compiled in another temporary directory is the same code.
        os.environ |= {"CCACHE_BASEDIR": name, "CCACHE_NOHASHDIR": "1"}
        for way in chosen:
            directory = pathlib.Path(name) / way.__name__
            directory.mkdir()
            way(directory)
    print("install: ok")


if __name__ == "__main__":
    main()
