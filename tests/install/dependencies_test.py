"""Configures projects that have their own dependencies, flags or tools, and checks how the library's files would be compiled.

Nothing is built, so a dependency needs only the header that states its version. ./run platform projects builds real ones.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

BUILD, COMPILER, CMAKE = sys.argv[1:4]
CLIENT = Path(__file__).resolve().parents[2] / "client"
LIBRARY_TARGETS = ("quorate_client", "quorate_proto", "quorate_testing", "quorate_tls")
ADD_FOLDER = f'add_subdirectory("{CLIENT}" quorate)'
FIND_PACKAGE = "find_package(quorate REQUIRED)"
BOOST_HEADER = "boost/version.hpp"
PROTOBUF_HEADER = "google/protobuf/stubs/common.h"
OPENSSL_HEADER = "openssl/opensslv.h"
OWN_PROTOC = """
add_executable(protoc "${PROJECT_SOURCE_DIR}/app.cc")
add_executable(protobuf::protoc ALIAS protoc)
"""
CXX23 = "202302L"
OLD_COMPILERS = (("GNU", "15.2.0", "GCC"), ("Clang", "21.1.8", "Clang"))
# A <version> for each standard library that is too old.
OLD_LIBRARIES = (
    "#define __cpp_lib_expected 202211L",
    "#define __cpp_lib_format 202110L",
    "#define __cpp_lib_expected 202211L\n#define __cpp_lib_format 202110L\n#define _GLIBCXX_RELEASE 15",
)


def without_search(*packages: str) -> list[str]:
    return [f"-DCMAKE_DISABLE_FIND_PACKAGE_{package}=ON" for package in packages]


class Project(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.build = self.folder / "build"
        self.write("app.cc", "int main() {}")

    def write(self, name: str, text: str) -> Path:
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text + "\n", "utf-8")
        return path

    def library(self, alias: str, headers: dict[str, str], links: str = "") -> str:
        """Returns the commands that define a target as its own sources would."""
        name = alias.replace("::", "_").lower()
        for header, text in headers.items():
            self.write(f"{name}/{header}", text)
        return f"""
add_library({name} INTERFACE)
add_library({alias} ALIAS {name})
target_include_directories({name} INTERFACE $<BUILD_INTERFACE:{self.folder / name}> $<INSTALL_INTERFACE:include>)
target_link_libraries({name} INTERFACE {links})
"""

    def boost(self, number: int, alias: str = "Boost::headers") -> str:
        return self.library(alias, {BOOST_HEADER: f"#define BOOST_VERSION {number}"})

    def protobuf(self, number: int, alias: str = "protobuf::libprotobuf-lite") -> str:
        return self.library(alias, {PROTOBUF_HEADER: f"#define GOOGLE_PROTOBUF_VERSION {number}"})

    def openssl(self, version_header: str) -> str:
        crypto = self.library("OpenSSL::Crypto", {OPENSSL_HEADER: version_header})
        return crypto + self.library("OpenSSL::SSL", {}, "OpenSSL::Crypto")

    def run_cmake(self, commands: str, *settings: str) -> tuple[int, str]:
        self.write(
            "CMakeLists.txt",
            f"cmake_minimum_required(VERSION 3.25)\nproject(app CXX)\n{commands}\n"
            "add_executable(app app.cc)\ntarget_link_libraries(app PRIVATE quorate::client)",
        )
        usual = ["-G", "Ninja", f"-DCMAKE_CXX_COMPILER={COMPILER}", "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON"]
        done = subprocess.run(
            [CMAKE, "-S", self.folder, "-B", self.build, *usual, *settings], capture_output=True, text=True, check=False
        )
        return done.returncode, " ".join(done.stderr.split())

    def configure(self, commands: str, *settings: str) -> None:
        status, errors = self.run_cmake(commands, *settings)
        self.assertEqual(status, 0, errors)

    def assert_rejected(self, message: str, commands: str, *settings: str) -> None:
        status, errors = self.run_cmake(commands, *settings)
        self.assertNotEqual(status, 0)
        self.assertRegex(errors, message)

    def assert_rejects_old_tools(self, command: str, *settings: str) -> None:
        for identity, version, name in OLD_COMPILERS:
            pretend = f"set(CMAKE_CXX_COMPILER_ID {identity})\nset(CMAKE_CXX_COMPILER_VERSION {version})\n"
            message = rf"needs GCC 16 \(or Clang 22\) .* uses {name} {version}\. .* -DCMAKE_CXX_COMPILER="
            self.assert_rejected(message, pretend + command, *settings)
        flag = f'-DCMAKE_CXX_FLAGS=-I{self.write("old/version", OLD_LIBRARIES[0]).parent}'
        self.assert_rejected("needs the standard library of GCC 16 .* Select it with", command, flag, *settings)

    def command(self, target: str) -> list[str]:
        """Returns the compiler and the flags of a file of this target."""
        entries = json.loads((self.build / "compile_commands.json").read_text("utf-8"))
        words = shlex.split(next(entry["command"] for entry in entries if f"/{target}.dir/" in entry["command"]))
        return words[: words.index("-o")]

    def macros(self, target: str, *headers: str, quoted: tuple[str, ...] = ()) -> dict[str, str]:
        """Returns the macros of a file of this target that includes the headers."""
        flags = [word for word in self.command(target) if not word.startswith(("-M", "-fmodule", "-fdeps"))]
        source = "".join([*(f"#include <{name}>\n" for name in headers), *(f'#include "{name}"\n' for name in quoted)])
        command = [*flags, "-E", "-dM", "-x", "c++", "-"]
        output = subprocess.check_output(command, input=source, text=True, cwd=self.build)
        return dict(re.findall(r"(?m)^#define (\w+) (.*)$", output))

    def installed_file(self, name: str) -> str:
        return (self.build / "quorate/installed" / name).read_text("utf-8")


class AddedLibrary(Project):
    def test_uses_and_installs_with_existing_targets(self) -> None:
        self.configure(
            self.boost(109901)
            + self.protobuf(9099003)
            + OWN_PROTOC
            + self.openssl("# define OPENSSL_VERSION_MAJOR  9")
            + ADD_FOLDER,
            "-DQUORATE_INSTALL=ON",
        )
        macros = self.macros("quorate_client", BOOST_HEADER, PROTOBUF_HEADER, OPENSSL_HEADER)
        names = ("BOOST_VERSION", "GOOGLE_PROTOBUF_VERSION", "OPENSSL_VERSION_MAJOR")
        self.assertEqual([macros[name] for name in names], ["109901", "9099003", "9"])
        self.assertNotRegex((self.build / "CMakeCache.txt").read_text("utf-8"), r"(Boost|Protobuf)_DIR")
        self.assertIn("BOOST_VERSION != 109901", self.installed_file("boost_version.h"))
        self.assertIn("Boost 1.99.1", self.installed_file("boost_version.h"))
        self.assertIn("protobuf-lite >= 99.3, protobuf-lite < 99.4", self.installed_file("quorate.pc"))

    def boost_sources(self, *chosen: str) -> str:
        """As in Boost's superproject, Boost::headers has no headers, and only the chosen libraries have targets."""
        self.write(f"libs/config/include/{BOOST_HEADER}", "#define BOOST_VERSION 109900")
        for name in ("asio", "beast", "locale"):
            self.write(f"libs/{name}/include/boost/own_{name}.hpp", f"#define OWN_{name} 1")
        for name in ("headers", *chosen):
            self.write(
                f"libs/{name}/CMakeLists.txt",
                f"add_library(boost_{name} INTERFACE)\nadd_library(Boost::{name} ALIAS boost_{name})\n"
                f"target_include_directories(boost_{name} INTERFACE include)\n"
                + (f"target_link_libraries(boost_{name} INTERFACE Boost::config)" if name == "asio" else ""),
            )
        return "".join(f"add_subdirectory(libs/{name})\n" for name in ("headers", *chosen))

    def test_boost_superproject(self) -> None:
        for chosen in (("config", "asio", "beast", "locale"), ("config", "asio"), ()):
            with self.subTest(chosen):
                self.configure(self.boost_sources(*chosen) + ADD_FOLDER, "-DQUORATE_INSTALL=ON")
                self.assertEqual(self.macros("app", BOOST_HEADER, "boost/own_asio.hpp")["BOOST_VERSION"], "109900")
                self.assertIn("OWN_locale", self.macros("quorate_tls", "boost/own_locale.hpp"))
                self.assertIn("OWN_beast", self.macros("quorate_testing", "boost/own_beast.hpp"))
                self.assertIn("Boost 1.99.0", self.installed_file("boost_version.h"))

    def test_other_target_names(self) -> None:
        targets = self.boost(109900, "Boost::boost") + self.protobuf(9099003, "protobuf::libprotobuf") + OWN_PROTOC
        self.configure(targets + ADD_FOLDER)
        macros = self.macros("quorate_client", BOOST_HEADER, PROTOBUF_HEADER)
        self.assertEqual((macros["BOOST_VERSION"], macros["GOOGLE_PROTOBUF_VERSION"]), ("109900", "9099003"))

    def test_protoc_must_match(self) -> None:
        commands = self.protobuf(9099003) + ADD_FOLDER
        self.assert_rejected(r"protoc of this project's Protobuf 99\.3, but .* Protobuf_PROTOC_EXECUTABLE", commands)
        protoc = self.write("protoc", "#!/bin/sh\necho libprotoc 99.3")
        protoc.chmod(0o755)
        self.configure(commands, f"-DProtobuf_PROTOC_EXECUTABLE={protoc}")

    def test_unsuitable_targets(self) -> None:
        self.assert_rejected(r"needs Boost 1\.74 or later, .* Boost 1\.71\.0", self.boost(107100) + ADD_FOLDER)
        self.assert_rejected("needs OpenSSL 3.0 .*BoringSSL", self.openssl("// no version") + ADD_FOLDER)

    def test_only_the_library_gets_exceptions(self) -> None:
        linked = "add_library(flags INTERFACE)\ntarget_compile_options(flags INTERFACE -fno-exceptions -fno-rtti)\n"
        for commands, flags in (
            ("", "-fno-exceptions -fno-rtti"),
            ("add_compile_options(-fexceptions -fno-exceptions -fno-rtti)\n", ""),
            (linked + "link_libraries(flags)\n", ""),
        ):
            self.configure(commands + ADD_FOLDER, f"-DCMAKE_CXX_FLAGS={flags}")
            for target in (*LIBRARY_TARGETS, "app"):
                with self.subTest(commands=commands, target=target):
                    macros = self.macros(target)
                    self.assertEqual("__cpp_exceptions" in macros, target != "app")
                    self.assertNotIn("__cpp_rtti", macros)  # A client on the application's loop needs the same setting.

    def test_the_library_keeps_its_standard(self) -> None:
        linked = "add_library(flags INTERFACE)\ntarget_compile_options(flags INTERFACE -std=c++17)\n"
        for commands, of_app in (
            ('string(APPEND CMAKE_CXX_FLAGS " -std=c++17")', CXX23),
            ("set(CMAKE_BUILD_TYPE Own)\nset(CMAKE_CXX_FLAGS_OWN -std=c++17)", CXX23),
            ("set(CMAKE_CXX_STANDARD 17)", CXX23),
            ("set(CMAKE_CXX_STANDARD 20)", CXX23),
            ("set(CMAKE_CXX_STANDARD 26)", "202400L"),
            ("add_definitions(-std=c++17)", None),
            ("add_compile_options(-std=c++23 -std=c++17)", "201703L"),
            (linked + "link_libraries(flags)", "201703L"),
        ):
            with self.subTest(commands):
                self.configure(f"{commands}\n{ADD_FOLDER}")
                self.assertEqual({self.macros(target)["__cplusplus"] for target in LIBRARY_TARGETS}, {CXX23})
                if of_app:
                    self.assertEqual(self.macros("app")["__cplusplus"], of_app)

    def test_the_library_keeps_its_headers(self) -> None:
        headers = ("client/proto/limits.h", "client/proto/wire.pb.h", "quorate/version.h")
        for header in headers:
            self.write(header, "#define OF_THE_PROJECT 1")
        self.build = self.folder / "build with spaces"
        self.write(f"{self.build}/quorate/generated/client/proto/wire.pb.h", "")
        for commands in (
            "include_directories(.)",
            "include_directories(BEFORE SYSTEM .)",
            f'include_directories(. SYSTEM "{CLIENT.parent}" "{CLIENT}/include")',
            f'string(APPEND CMAKE_CXX_FLAGS " -I{self.folder}")',
            f'string(APPEND CMAKE_CXX_FLAGS " -iquote {self.folder}")',
            f"add_compile_options(-I{self.folder} -iquote{self.folder})",
            "set(CMAKE_INCLUDE_CURRENT_DIR ON)\nset(CMAKE_INCLUDE_CURRENT_DIR_IN_INTERFACE ON)",
            self.library("own::headers", dict.fromkeys(headers, "#define OF_THE_PROJECT 1"))
            + "link_libraries(own::headers)",
            "set(QUORATE_SOURCES .)\nset(QUORATE_GENERATED .)\ninclude_directories(.)",
        ):
            with self.subTest(commands):
                self.configure(f"{commands}\n{ADD_FOLDER}")
                for target in LIBRARY_TARGETS:
                    self.assertNotIn("OF_THE_PROJECT", self.macros(target, quoted=headers), target)
                    self.assertIn("PATH_MAX", self.macros(target, "limits.h"), target)
                self.assertIn("OF_THE_PROJECT", self.macros("app", quoted=headers[:1]))

    def test_the_library_needs_no_module_scanner(self) -> None:
        self.configure(f'set(CMAKE_CXX_SCAN_FOR_MODULES ON)\nadd_subdirectory("{CLIENT.parent}" quorate)')
        rules = (self.build / "build.ninja").read_text("utf-8")
        self.assertEqual(set(re.findall(r"CXX_SCAN__(\w+?)_\s", rules)), {"app"})

    def test_rejects_old_tools(self) -> None:
        self.assert_rejects_old_tools(ADD_FOLDER)


class Headers(Project):
    def assert_only_message(self, message: str, *flags: str) -> None:
        for header in ("client.h", "printing.h", "result.h", "testing.h"):
            command = [COMPILER, *flags, "-w", f"-I{CLIENT}/include", "-fsyntax-only", "-x", "c++", "-"]
            source = f"#include <quorate/{header}>\n"
            done = subprocess.run(command, input=source, capture_output=True, text=True, check=False)
            with self.subTest(header=header, flags=flags):
                errors = re.findall(r"error: (.*)", done.stderr)
                self.assertEqual(len(errors), 2, done.stderr)
                self.assertIn(message, errors[0])
                self.assertIn("see_the_error_above", errors[1])

    def test_reject_an_old_compiler(self) -> None:
        self.assert_only_message("needs GCC 16 or Clang 22", "-std=c++17", "-U__clang__", "-U__GNUC__", "-D__GNUC__=15")
        old_clang = ("-U__clang__", "-D__clang__", "-U__clang_major__", "-D__clang_major__=21")
        self.assert_only_message("needs GCC 16 or Clang 22", "-std=c++23", *old_clang)

    def test_reject_an_old_standard(self) -> None:
        for standard in ("c++17", "c++20"):
            self.assert_only_message("Compile with -std=c++23", f"-std={standard}")

    def test_reject_an_old_standard_library(self) -> None:
        for text in OLD_LIBRARIES:
            folder = self.write("old/version", text).parent
            self.assert_only_message("needs the standard library of GCC 16", "-std=c++23", f"-I{folder}")


class InstalledLibrary(Project):
    prefix: Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.prefix = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        subprocess.check_output([CMAKE, "--install", BUILD, "--prefix", cls.prefix, "--component", "client"])

    def setUp(self) -> None:
        super().setUp()
        self.setting = f"-DCMAKE_PREFIX_PATH={self.prefix}"
        self.configure(FIND_PACKAGE, self.setting)
        macros = self.macros("app", BOOST_HEADER, PROTOBUF_HEADER)
        self.boost_number, self.protobuf_number = int(macros["BOOST_VERSION"]), int(macros["GOOGLE_PROTOBUF_VERSION"])
        self.protobuf_release = rf"(3\.)?{self.protobuf_number // 1000 % 1000}\.{self.protobuf_number % 1000}"

    def test_accepts_targets_of_the_same_versions(self) -> None:
        targets = self.boost(self.boost_number) + self.protobuf(self.protobuf_number)
        self.configure(f"{targets}{FIND_PACKAGE}\n{FIND_PACKAGE}", *without_search("Boost", "Protobuf"))

    def test_rejects_old_tools(self) -> None:
        self.assert_rejected(r"uses CMake 4\.3\.1\. Put a newer", f"set(CMAKE_VERSION 4.3.1)\n{FIND_PACKAGE}")
        self.assert_rejects_old_tools(FIND_PACKAGE)

    def test_rejects_other_versions(self) -> None:
        both = rf"built with Protobuf {self.protobuf_release}, but this project uses Protobuf 99\.3, .*FetchContent"
        self.assert_rejected(both, self.protobuf(9099003) + FIND_PACKAGE)
        self.assert_rejected("this project uses Protobuf", self.protobuf(self.protobuf_number + 1) + FIND_PACKAGE)
        self.assert_rejected(r"built with Boost 1\..* uses Boost 1\.99\.0", self.boost(109900) + FIND_PACKAGE)

        package = "other/lib/cmake/protobuf/protobuf-config"
        self.write(f"{package}.cmake", "add_library(protobuf::libprotobuf-lite INTERFACE IMPORTED)")
        self.write(f"{package}-version.cmake", "set(PACKAGE_VERSION 99.3.0)\nset(PACKAGE_VERSION_COMPATIBLE TRUE)")
        self.assert_rejected(both, FIND_PACKAGE, f"-DProtobuf_DIR={(self.folder / package).parent}")

    @unittest.skipUnless(shutil.which("pkg-config"), "no pkg-config on this machine")
    def test_pkg_config_rejects_another_protobuf(self) -> None:
        self.write("protobuf-lite.pc", "Name: Protobuf\nDescription: Another release\nVersion: 99.3.0")
        folders = [self.folder, next(self.prefix.rglob("quorate.pc")).parent]
        done = subprocess.run(
            ["pkg-config", "--libs", "quorate"],
            env=os.environ | {"PKG_CONFIG_PATH": ":".join(map(str, folders))},
            capture_output=True,
            text=True,
            check=False,
        )
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("99.3.0", done.stderr)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[4:]])
