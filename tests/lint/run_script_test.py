"""Checks how ./run finds dependencies and configures a build. PATH holds only basic tools and fakes, which log their calls."""

import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TOOLS = "awk basename bash cat cksum cp cut dirname env grep mkdir mktemp paste readlink rm sed tail tee touch tr true uname"
HEADERS = (
    "google/protobuf/arena.h boost/asio.hpp rocksdb/db.h openssl/ssl.h prometheus/registry.h spdlog/spdlog.h CLI/CLI.hpp "
    "nlohmann/json.hpp nghttp2/nghttp2.h lz4.h crypt.h gtest/gtest.h"
)
CMAKE = r"""
[ "$1" != --version ] || { echo "cmake version ${CMAKE_VERSION:-4.4.0}"; exit; }
touch "build/$2/build.ninja"
echo "GCC 99.1, RocksDB 42.0" >"build/$2/versions.txt"
for setting in "${@:3}"; do echo "${setting#-D}" | sed 's/=/:BOOL=/'; done >>"build/$2/CMakeCache.txt"
"""
# ./run cluster, whichever ports are taken on this machine.
CLUSTER = "source ./run help >/dev/null; require_cluster_ports() { :; }; cluster"
CONDA = 'mkdir -p "$4/bin" "$4/conda-meta"; cp "$HOME/bin/ninja" "$4/bin"'


class Machine(unittest.TestCase):
    """Starts with every required dependency, no package manager, and a user who is not root."""

    def setUp(self):
        directory = tempfile.TemporaryDirectory(prefix="quorate-run-")
        self.addCleanup(directory.cleanup)
        self.home = Path(directory.name).resolve()
        for name in ("run", "environment.yml", "CMakePresets.json"):
            shutil.copy(ROOT / name, self.home)
        for name in ("tools", "tests"):
            (self.home / name).symlink_to(ROOT / name)
        (self.home / "bin").mkdir()
        for tool in TOOLS.split():
            (self.home / "bin" / tool).symlink_to(shutil.which(tool))
        for header in HEADERS.split():
            (self.home / "include" / header).parent.mkdir(parents=True, exist_ok=True)
            (self.home / "include" / header).touch()
        for program in ("ninja", "protoc", "python3", "ps"):
            self.fake(program)
        self.fake("c++", '[ "$4" != - ] || cat >/dev/null; echo " $HOME/include" >&2')
        self.fake("cmake", CMAKE)
        self.fake("id", "echo 1000")
        self.fake("nproc", "echo 8")

    def fake(self, name, script=""):
        (self.home / "bin" / name).write_text(f'#!/bin/bash\necho "${{0#$HOME/}} $*" >>"$HOME/calls"\n{script}\n')
        (self.home / "bin" / name).chmod(0o755)

    def remove(self, *headers):
        for header in headers:
            (self.home / "include" / header).unlink()

    def shell(self, script, status=0, **variables):
        """Returns the output. `self.calls` holds the calls of the fakes."""
        (self.home / "calls").write_text("")
        environment = {"PATH": str(self.home / "bin"), "HOME": str(self.home), "TMPDIR": str(self.home), **variables}
        done = subprocess.run(
            ["bash", "-c", script],
            cwd=self.home,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=60,
            check=False,
        )
        self.assertEqual(done.returncode, status, done.stdout)
        self.calls = (self.home / "calls").read_text()
        return done.stdout

    def build_for_cluster(self, status=0, **variables):
        """The steps of ./run cluster before it starts nodes."""
        return self.shell("source ./run help >/dev/null; programs '' quorated", status, **variables)


class RocksDbVersions(Machine):
    def install(self, version: str, prefix: str = ".") -> None:
        header = self.home / prefix / "include/rocksdb/version.h"
        header.parent.mkdir(parents=True, exist_ok=True)
        major, minor, _ = version.split(".")
        header.write_text(f"#define ROCKSDB_MAJOR {major}\n#define ROCKSDB_MINOR {minor}\n")

    def test_cmake_and_the_script_reject_the_same_ones(self) -> None:
        for version, status in (("7.8.3", 0), ("8.0.0", 0), ("8.1.0", 1), ("8.6.7", 1), ("8.7.0", 0), ("8.11.4", 0)):
            self.install(version)
            self.assertEqual("8.1 to 8.6" in self.build_for_cluster(status), bool(status))
            command = ["cmake", f"-DRocksDB_VERSION={version}", "-P", str(ROOT / "cmake/RocksDbVersion.cmake")]
            self.assertEqual(subprocess.run(command, capture_output=True, check=False).returncode, status, version)

    def test_an_older_one_than_the_oldest_tested_is_rejected(self) -> None:
        for version in ("6.11.4", "7.7.8"):
            self.install(version)
            self.assertIn("RocksDB 7.8 or later", self.build_for_cluster(1))

    def test_apt_and_then_conda_follow_an_unsafe_one(self) -> None:
        self.install("8.5.4")
        self.fake("id", "echo 0")
        self.fake("apt-get")
        self.fake("micromamba", CONDA)
        self.build_for_cluster()
        self.assertRegex(self.calls, "(?s)librocksdb-dev.*micromamba create.*build/conda/bin/ninja")

    def test_a_prefix_for_cmake_goes_first(self) -> None:
        self.install("8.5.4")
        self.install("9.10.0", "own")
        self.build_for_cluster(CMAKE_PREFIX_PATH=f"{self.home}/own")


class OldestVersions(Machine):
    def configure(self, *settings: str) -> "subprocess.CompletedProcess[str]":
        (self.home / "include/nghttp2/nghttp2ver.h").write_text('#define NGHTTP2_VERSION "1.68.0"\n')
        usual = ("NGHTTP2_INCLUDE_DIR=include", "CMAKE_CXX_COMPILER_ID=GNU", "CMAKE_CXX_COMPILER_VERSION=16.1.0")
        command = ["cmake", *(f"-D{one}" for one in (*usual, *settings)), "-P", str(ROOT / "cmake/Versions.cmake")]
        return subprocess.run(command, cwd=self.home, capture_output=True, text=True, check=False)

    def test_accepted_versions_are_recorded(self) -> None:
        self.assertEqual(self.configure("RocksDB_VERSION=8.9.1").returncode, 0)
        self.assertEqual((self.home / "versions.txt").read_text(), "GCC 16.1.0, RocksDB 8.9.1, nghttp2 1.68.0\n")

    def test_older_ones_are_rejected_by_name(self) -> None:
        for setting, name in (
            ("CMAKE_CXX_COMPILER_VERSION=15.2.0", "GCC 15.2.0"),
            ("CMAKE_CXX_COMPILER_ID=Clang", "Clang 16.1.0"),
            ("RocksDB_VERSION=6.11.4", "RocksDB 6.11.4"),
            ("spdlog_VERSION=1.9.2", "spdlog 1.9.2"),
        ):
            done = self.configure(setting)
            self.assertEqual(done.returncode, 1)
            self.assertIn(f"{name} is not supported", done.stderr)


class OldSystem(Machine):
    """Root on a system without a compiler and RocksDB. apt knows its versions only after an update."""

    def setUp(self):
        super().setUp()
        self.remove("rocksdb/db.h")
        (self.home / "bin/c++").rename(self.home / "packaged")
        self.fake("id", "echo 0")
        self.fake("apt-cache", '[ ! -f lists ] || echo "  Candidate: $GCC"')
        self.fake(
            "apt-get", "touch lists; [[ $* != *install* ]] || { cp packaged bin/c++; touch include/rocksdb/db.h; }"
        )

    def test_nothing_is_installed_if_the_compiler_would_be_too_old(self):
        for package, version in ("4:12.2.0-3", "12.2.0"), ("4:15.2.0-4ubuntu1", "15.2.0"), ("9-1", "9"):
            output = self.build_for_cluster(1, GCC=package)
            self.assertIn(f"apt offers only g++ {version}.\nPut newer versions first in PATH", output)
            self.assertIn("micromamba", output)
            self.assertNotIn("install", self.calls)

    def test_conda_is_used_instead(self):
        self.fake("micromamba", CONDA)
        self.build_for_cluster(GCC="4:14.2.0-1")
        self.assertIn("build/conda/bin/ninja", self.calls)
        self.assertNotIn("install", self.calls)

    def test_a_recent_compiler_is_installed(self):
        self.build_for_cluster(GCC="4:16.1.0-2")
        self.assertIn("--no-install-recommends g++ ", self.calls)

    def test_eslint_needs_a_recent_node(self):
        script = "source ./run help >/dev/null; is_debian_12() { true; }; install_optional() { :; }; missing() { :; }"
        self.fake("npm", "mkdir node_modules")
        self.fake("cmp", "exit 1")
        for version, is_recent in ("v18.20.4", False), ("v26.0.0", True):
            self.fake("node", f"echo {version}")
            self.assertEqual("needs Node.js 26" in self.shell(f"{script}; install_linters"), not is_recent)
            self.assertEqual("npm ci" in self.calls, is_recent)


class Dependencies(Machine):
    def test_installed_libraries_need_no_package_manager(self):
        self.shell("./run build")
        self.assertIn("bin/ninja -C build/release", self.calls)

    def test_the_load_generator_for_peers_is_built_only_on_demand(self):
        self.assertNotIn("etcd-server", self.shell("./run bench"))
        self.assertNotIn("quorate-peer-load", self.calls)
        self.assertIn("etcd-server etcd-client redis-server", self.shell("./run bench --peers=etcd,redis --quick"))
        self.assertIn("quorate-peer-load", self.calls)

    def test_the_server_with_injected_bugs_is_built_only_on_demand(self):
        for words, built in (
            ("test -w register", False),
            ("test -- ./program --config x", False),
            ("test --control=stale-read", True),
            ("controls", True),
        ):
            self.shell(f"source ./run help >/dev/null; exec() {{ :; }}; jepsen {words}")
            self.assertIn("quorate-workload", self.calls)
            self.assertEqual("quorated-controls" in self.calls, built)

    def test_the_harness_runs_in_the_callers_directory(self):
        (self.home / "away").mkdir()
        for words in ("jepsen test -- ./x", "jepsen lab", "lab"):
            printed = self.shell(f'cd away; exec() {{ echo "$1 in $PWD."; }}; source ../run {words}')
            self.assertIn(f"{self.home}/jepsen/run in {self.home}/away.", printed)

    def test_the_lab_builds_that_server_only_for_a_bug(self):
        for words, built in (
            ("", False),
            ("--copy --no-browser", False),
            ("--nodes 5 --bug stale-read", True),
            ("--bug=x", True),
        ):
            for command in ("lab", "jepsen lab"):
                self.shell(f"exec() {{ :; }}; source ./run {command} {words}")
                self.assertIn("quorate-proxy", self.calls)
                self.assertEqual("quorated-controls" in self.calls, built)

    def test_the_server_needs_nghttp2(self):
        self.remove("nghttp2/nghttp2.h")
        self.assertIn("apt-get install libnghttp2-dev\n", self.shell(f"{CLUSTER} --etcd", 1))

    def test_only_missing_dependencies_are_named(self):
        self.remove("rocksdb/db.h", "CLI/CLI.hpp")
        output = self.shell(CLUSTER, 1, CMAKE_VERSION="4.3.9")
        self.assertIn("missing dependencies: CMake 4.4 or later, RocksDB, CLI11\n", output)
        self.assertIn("apt-get install cmake librocksdb-dev libcli11-dev\n", output)
        self.assertIn("dnf install cmake rocksdb-devel cli11-devel\n", output)
        self.assertIn("micromamba", output)

    def test_a_prefix_for_cmake_is_searched(self):
        (self.home / "own/include").mkdir(parents=True)
        (self.home / "include/rocksdb").rename(self.home / "own/include/rocksdb")
        self.build_for_cluster(CMAKE_PREFIX_PATH=f"/nowhere:{self.home}/own")

    def test_a_cluster_installs_only_what_it_needs(self):
        self.remove("rocksdb/db.h", "gtest/gtest.h")
        self.fake("sudo", 'shift; exec "$@"')
        self.fake("apt-get", "[[ $* != *librocksdb-dev* ]] || touch include/rocksdb/db.h")
        self.build_for_cluster()
        self.assertIn("--no-install-recommends librocksdb-dev libjemalloc-dev ccache curl\n", self.calls)
        self.build_for_cluster()
        self.assertNotIn("apt-get", self.calls)

    def test_sudo_gets_no_chance_to_wait_for_a_password(self):
        self.remove("rocksdb/db.h")
        self.fake("sudo", "exit 1")
        self.fake("apt-get")
        self.assertIn("sudo is not usable", self.build_for_cluster(1))
        self.assertEqual({call for call in self.calls.splitlines() if "sudo" in call}, {"bin/sudo -n env true"})

    def test_conda_follows_a_failure_of_apt(self):
        self.remove("rocksdb/db.h")
        self.fake("id", "echo 0")
        self.fake("apt-get", "echo no network; exit 100")
        self.fake("conda", CONDA)
        self.assertIn("no network", self.build_for_cluster())
        self.assertRegex(self.calls, r"bin/conda create .* --override-channels --channel conda-forge .* rocksdb=\d")
        self.assertIn("build/conda/bin/ninja", self.calls)

    def test_a_failed_environment_is_created_again(self):
        self.fake("micromamba", CONDA + "; exit 1")
        self.assertIn("cannot create the conda environment", self.build_for_cluster(1, QUORATE_TOOLCHAIN="conda"))
        self.fake("micromamba", CONDA)
        self.build_for_cluster(QUORATE_TOOLCHAIN="conda")
        self.assertIn("micromamba create", self.calls)

    def test_a_build_directory_remembers_its_toolchain(self):
        self.fake("micromamba", CONDA)
        self.build_for_cluster(QUORATE_TOOLCHAIN="conda")
        self.build_for_cluster()
        self.assertIn("build/conda/bin/ninja", self.calls)
        self.assertNotIn("micromamba", self.calls)
        self.assertIn("another toolchain", self.build_for_cluster(QUORATE_TOOLCHAIN="system"))
        self.assertIn("cmake --preset release", self.calls)
        self.assertNotIn("build/conda", self.calls)

    def test_a_failed_installation_of_the_linters_is_an_error(self):
        script = "source ./run help >/dev/null; is_debian_12() { true; }; install_linters"
        self.assertIn("continuing without clang-format 22", self.shell(script))
        self.fake("id", "echo 0")
        self.fake("apt-get", "exit 100")
        self.assertIn("cannot install the linters", self.shell(script, 1))

    def test_wrong_names_are_rejected(self):
        self.assertIn("must be system or conda", self.shell("./run build", 1, QUORATE_TOOLCHAIN="nix"))
        self.assertIn("needs micromamba", self.shell("./run build", 1, QUORATE_TOOLCHAIN="conda"))
        self.assertIn("unknown preset", self.shell("./run build ../..", 1))
        self.assertIn("unknown option '--etdc'", self.shell("./run cluster 3 --etdc", 1))
        self.assertRegex(self.shell("./run platform amiga", 1), "one of these names: .*conda")


class Building(Machine):
    def test_tests_are_configured_when_they_are_needed(self):
        self.build_for_cluster()
        self.assertIn("-DBUILD_TESTING=OFF", self.calls)
        self.shell("./run build", QUORATE_WERROR="1")
        self.assertIn("-DBUILD_TESTING=ON -DQUORATE_WERROR=ON", self.calls)
        self.build_for_cluster()
        self.assertNotIn("--preset", self.calls)

    def test_the_build_of_another_checkout_is_discarded(self):
        for sources, discarded in (self.home, False), (ROOT, True), (self.home / "old name", True):
            self.build_for_cluster()
            (self.home / "build/release/CMakeCache.txt").write_text(f"CMAKE_HOME_DIRECTORY:INTERNAL={sources}\n")
            self.build_for_cluster()
            self.assertEqual("cmake --preset release" in self.calls, discarded)

    def test_the_build_of_outdated_tools_is_discarded(self):
        for cmake, compiler, version, discarded in (
            ("4.4.0", "GNU", "16.1.0", False),
            ("5.0.1", "Clang", "22.1.8", False),
            ("3.25.1", "GNU", "16.1.0", True),
            ("4.4.0", "GNU", "12.2.0", True),
            ("4.4.0", "Clang", "21.1.0", True),
        ):
            self.build_for_cluster()
            parts = zip(("MAJOR", "MINOR", "PATCH"), cmake.split("."))
            cache = "".join(f"CMAKE_CACHE_{part}_VERSION:INTERNAL={number}\n" for part, number in parts)
            (self.home / "build/release/CMakeCache.txt").write_text(cache)
            record = self.home / f"build/release/CMakeFiles/{cmake}/CMakeCXXCompiler.cmake"
            record.parent.mkdir(parents=True, exist_ok=True)
            record.write_text(f'set(CMAKE_CXX_COMPILER_ID "{compiler}")\nset(CMAKE_CXX_COMPILER_VERSION "{version}")\n')
            self.assertEqual("another toolchain" in self.build_for_cluster(), discarded)

    def test_a_split_is_remembered_until_it_is_undone(self):
        self.build_for_cluster(QUORATE_SPLIT="one,two")
        self.assertIn("-DQUORATE_SPLIT=one,two", self.calls)
        for variables in {}, {"QUORATE_SPLIT": "one,two"}:
            self.build_for_cluster(**variables)
            self.assertNotIn("--preset", self.calls)
        self.build_for_cluster(QUORATE_SPLIT="")
        self.assertIn("-DQUORATE_SPLIT=\n", self.calls)

    def test_jobs_fit_the_cores_and_the_memory(self):
        script = "source ./run help >/dev/null; for m in 500 7000 64000; do available_mebibytes() { echo $m; }; job_count; done"
        self.assertEqual(self.shell(script).split(), ["1", "2", "8"])
        self.assertEqual(self.shell(script, CMAKE_BUILD_PARALLEL_LEVEL="5").split(), ["5", "5", "5"])

    def test_the_large_heap_needs_enough_memory(self):
        def calls_with(mebibytes):
            self.shell(
                f"source ./run help >/dev/null; available_mebibytes() {{ echo {mebibytes}; }}; programs '' quorated"
            )
            return self.calls

        for mebibytes in 2000, 30000:
            self.assertNotIn("LARGE_HEAP", calls_with(mebibytes))
            shutil.rmtree(self.home / "build")
        self.assertIn("-DQUORATE_LARGE_HEAP=ON", calls_with(64000))
        self.assertIn("-j 2 ", calls_with(10000))
        self.assertIn("-DQUORATE_LARGE_HEAP=OFF", calls_with(4000))

    def test_a_failed_first_build_names_the_versions_and_the_conda_command(self):
        failing = '[ "$3" = build.ninja ] || exit 1'
        self.fake("ninja", failing)
        output = self.shell("./run sim --seeds '1 2'", 1)
        self.assertIn("the first build failed with GCC 99.1, RocksDB 42.0.", output)
        self.assertIn("\n  QUORATE_TOOLCHAIN=conda ./run sim --seeds '1 2'\nThat needs micromamba", output)
        self.fake("micromamba", CONDA)
        output = self.shell("./run build", 1, QUORATE_TOOLCHAIN="conda")
        self.assertIn("the first build failed with", output)
        self.assertNotIn("QUORATE_TOOLCHAIN=conda", output)

    def test_a_later_failure_is_not_blamed_on_the_versions(self):
        self.build_for_cluster()
        self.fake("ninja", '[ "$3" = build.ninja ] || exit 1')
        self.assertNotIn("first build", self.build_for_cluster(1))
        self.assertIn("first build", self.shell("./run build", 1))

    def test_nothing_is_announced_if_nothing_is_to_be_built(self):
        self.assertIn("building", self.build_for_cluster())
        self.fake("ninja", "echo 'ninja: no work to do.'")
        self.assertNotIn("building", self.build_for_cluster())

    def test_progress_and_errors_are_shown_without_a_terminal(self):
        self.fake("ninja", '[ "$3" != build.ninja ] || exit 0; echo "[1/9] Building a.o"; printf "a.cc: error"; exit 1')
        output = self.shell("./run build", 1, QUORATE_PROGRESS_SECONDS="0")
        self.assertRegex(output, r"building, \d+ s: \[1/9\]\n")
        self.assertIn("\na.cc: error\n", output)


if __name__ == "__main__":
    unittest.main()
