"""Checks that lint.py finds injected faults, in a temporary directory. `./run lint` runs this after it checks the sources."""

import contextlib
import io
import json
import os
import pathlib
import shlex
import shutil
import subprocess
import tempfile
import unittest
from unittest import mock

import lint
import lint_cache
import lint_tidy


class LintTest(unittest.TestCase):
    def need(self, tool):
        try:
            lint.need(tool)
        except lint.Skipped as reason:
            self.skipTest(str(reason))


class Exemptions(unittest.TestCase):
    def test_every_exempt_file_exists(self):
        self.assertEqual([file for file in lint.exempt_files() if not (lint.ROOT / file).is_file()], [])


class MissingLinter(unittest.TestCase):
    def test_fails_only_if_linters_are_required(self):
        for required in (0, 1):
            with (
                mock.patch.dict(os.environ, QUORATE_REQUIRE_LINTERS=str(required)),
                mock.patch("sys.argv", ["lint.py"]),
                mock.patch("lint.CHECKS", {"/missing/linter": None}),
                contextlib.redirect_stdout(io.StringIO()),
            ):
                self.assertEqual(lint.main(), required)


class Project(LintTest):
    def setUp(self):
        self.home = pathlib.Path(tempfile.mkdtemp(prefix="quorate-lint-")).resolve()
        self.addCleanup(shutil.rmtree, self.home, ignore_errors=True)
        environment = mock.patch.dict(os.environ, XDG_CACHE_HOME=str(self.home / "cache"))
        environment.start()
        self.addCleanup(environment.stop)
        self.root = self.home / "clone"
        self.root.mkdir()
        for name in (".clang-format", ".clang-tidy", ".flake8", ".mypy.ini"):
            shutil.copy(lint.ROOT / name, self.root)

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text, encoding="utf-8")
        return pathlib.Path(name)


class Controls(Project):
    def git(self, *words):
        subprocess.run(
            ["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *words],
            cwd=self.root,
            check=True,
            capture_output=True,
        )

    def test_only_new_files(self):
        self.git("init")
        (self.root / lint.EXEMPT.parent).mkdir(parents=True)
        self.write(lint.EXEMPT, "# a comment\nold.py\n")
        for name in ("old.py", "new.py", "untracked.py"):
            self.write(name, "value = 1\n")
        self.git("add", "old.py", "new.py")
        self.assertEqual(lint.new_files(self.root), [pathlib.Path("new.py")])

    def test_outside_a_checkout(self):
        with self.assertRaisesRegex(lint.Skipped, "not a git checkout"):
            lint.new_files(self.root)

    def test_bad_format(self):
        self.need("clang-format-22")
        self.assertEqual(lint.check_format(self.root, [self.write("good.cc", "int a = 1;\n")]), "")
        self.assertIn("bad.cc:1", lint.check_format(self.root, [self.write("bad.cc", "int  a=1;\n")]))

    def test_bad_python_format(self):
        self.need("black")
        self.assertEqual(lint.check_python_format(self.root, [self.write("good.py", f'a = ["{"x" * 112}"]\n')]), "")
        self.assertIn("bad.py", lint.check_python_format(self.root, [self.write("bad.py", f'a = ["{"x" * 113}"]\n')]))

    def test_bad_python(self):
        self.need("flake8")
        self.assertEqual(lint.check_python(self.root, [self.write("good.py", "import os\n\nprint(os.name)\n")]), "")
        self.assertIn("F401", lint.check_python(self.root, [self.write("bad.py", "import os\n")]))

    def test_bad_types(self):
        self.need("mypy")
        self.assertEqual(lint.check_types(self.root, [self.write("good.py", "def f() -> int:\n    return 1\n")]), "")
        self.assertIn(
            "bad.py:2", lint.check_types(self.root, [self.write("bad.py", "def f() -> int:\n    return 'a'\n")])
        )
        self.assertIn("bad.py:1", lint.check_types(self.root, [self.write("bad.py", "def f(a):\n    return a\n")]))

    def test_bad_shell(self):
        self.need("shellcheck")
        self.assertEqual(lint.check_shell(self.root, [self.write("good.sh", '[[ -e $1 ]] && cat "$1"\n')]), "")
        self.assertIn("SC2086", lint.check_shell(self.root, [self.write("bad.sh", "cat $1\n")]))
        self.assertIn("SC3010", lint.check_shell(self.root, [self.write("program", "#!/bin/sh\n[[ -e $1 ]]\n")]))

    def test_bad_javascript(self):
        self.need(lint.ESLINT)
        names = ("page/main.js", "jepsen/report/page/main.js", "tests/judge.js")
        self.assertEqual(
            lint.check_javascript(self.root, [self.write(name, "console.log(1);\n") for name in names]), ""
        )
        found = lint.check_javascript(self.root, [self.write(name, "console.log(misspelled);\n") for name in names])
        self.assertEqual(found.count("no-undef"), len(names))

    def test_bad_code(self):
        self.need(lint_tidy.CLANG_TIDY)
        good = self.write("good.cc", '#include "old.h"\nint* Nothing() { return nullptr; }\n')
        bad = self.write("bad.cc", '#include "bad.h"\nint* Nothing() { return 0; }\n')
        old, header = (self.write(name, "inline int* Null() { return 0; }\n") for name in ("old.h", "bad.h"))
        commands = [
            {"directory": str(self.root), "file": str(self.root / file), "command": f"c++ -I. -std=c++23 -c {file}"}
            for file in (good, bad)
        ]
        self.write("compile_commands.json", json.dumps(commands))

        def check(*files):
            return lint.check_code(self.root, list(files), build=self.root)

        self.assertEqual(check(good), "")
        found = check(bad, header)
        self.assertIn("bad.cc:2", found)
        self.assertIn("bad.h:1", found)
        self.assertIn("old.h:1", check(old))  # a header that no new file includes
        self.assertIn("bad.cc:2", check(bad))  # again: only what has passed is remembered

    def test_unguarded_access(self):
        self.need(lint_tidy.CLANG_TIDY)
        shutil.copy(lint.ROOT / "client/common/mutex.h", self.root)
        text = '#include "mutex.h"\nquorate::Mutex guard;\nint count QUORATE_GUARDED_BY(guard);\nvoid Add() {{ {} ++count; }}\n'
        good = self.write("good.cc", text.format("const quorate::MutexLock lock(guard);"))
        bad = self.write("bad.cc", text.format(""))
        commands = [
            {"directory": str(self.root), "file": str(self.root / file), "command": f"c++ -std=c++23 -c {file}"}
            for file in (good, bad)
        ]
        self.write("compile_commands.json", json.dumps(commands))
        self.assertEqual(lint.check_code(self.root, [good], build=self.root), "")
        self.assertIn("requires holding mutex 'guard'", lint.check_code(self.root, [bad], build=self.root))


class UnityBuild(Project):
    """Starts with a library of two sources that have passed clang-tidy."""

    def setUp(self):
        super().setUp()
        self.need(lint_tidy.CLANG_TIDY)
        self.files = [
            self.write("lib/a.cc", '#include "near.h"\n#include <system.h>\n#include "wire.pb.h"\n'),
            self.write("lib/b.cc", ""),
            self.write("lib/near.h", "#include <public.h>\n"),
            self.write("include/public.h", ""),
        ]
        self.write("build/generated/wire.pb.h", "")
        self.write("../system/system.h", "#  include <detail.h>\n")
        self.write("../system/detail.h", "")
        self.configure()
        self.assert_reads("a.cc", "b.cc")

    def configure(self, *flags):
        unity = self.write(
            "build/Unity/unity_0_cxx.cxx", "".join(f'#include "{self.root}/lib/{name}.cc"\n' for name in "ab")
        )
        words = [
            "c++",
            "-std=c++23",
            f"-I{self.root}/include",
            "-isystem",
            f"{self.root}/build/generated",
            "-isystem",
            f"{self.home}/system",
            f'-DDATA="{self.root}/data"',
            *flags,
            "-c",
        ]
        self.write(
            "build/compile_commands.json",
            json.dumps(
                [
                    {
                        "directory": str(self.root),
                        "file": str(self.root / file),
                        "command": shlex.join([*words, str(file)]),
                    }
                    for file in ("lib/a.cc", unity)
                ]
            ),
        )

    def check(self):
        return lint.check_code(self.root, self.files, build=self.root / "build")

    def assert_reads(self, *names):
        """Lint passes, and reads only these sources, in one run."""
        with mock.patch("lint_tidy.run_tidy", wraps=lint_tidy.run_tidy) as tidy:
            self.assertEqual(self.check(), "")
        runs = [tuple(source.path.name for source in call.args[1]) for call in tidy.call_args_list]
        self.assertEqual(runs, [names] if names else [])

    def test_only_an_edited_source_is_read(self):
        self.assert_reads()
        self.write("lib/b.cc", "// edited\n")
        self.assert_reads("b.cc")

    def test_a_finding_in_a_changed_header_fails(self):
        for name in ("include/public.h", "lib/near.h"):
            self.write(name, "inline int* Null() { return 0; }\n")
            self.assertIn(f"{name}:1", self.check())
            self.assertIn(f"{name}:1", self.check())
            self.write(name, "")
            self.assertEqual(self.check(), "")

    def test_an_exempt_file_is_checked_once_its_exemption_ends(self):
        for name in ("include/public.h", "lib/b.cc"):
            file = self.write(name, "inline int* Null() { return 0; }\n")
            self.files.remove(file)
            self.assertEqual(self.check(), "")
            self.files.append(file)
            self.assertIn(f"{name}:1", self.check())
            self.write(name, "")

    def test_generated_and_system_headers_are_in_the_key(self):
        for name in ("build/generated/wire.pb.h", "../system/detail.h"):
            self.write(name, "// edited\n")
            self.assert_reads("a.cc")

    def test_another_clone_shares_the_results(self):
        self.root = self.root.rename(self.home / "with spaces \u00e9")
        self.configure()
        self.assert_reads()
        self.write("lib/b.cc", "int* Null() { return 0; }\n")
        self.assertIn("modernize-use-nullptr", self.check())

    def test_only_relevant_flags_are_in_the_key(self):
        ignored = (
            "-Werror -O0 -U_FORTIFY_SOURCE -g0 -fno-tree-pre --param ggc-min-heapsize=9 -include cmake_pch.hxx".split()
        )
        self.configure(*ignored)
        self.assert_reads()
        for flag in ("-DNAME", "-UNAME", "-std=c++17", "-Iother"):
            self.configure(*ignored, flag)
            self.assert_reads("a.cc", "b.cc")

    def test_the_configuration_is_in_the_key(self):
        self.write(".clang-tidy", "Checks: '-*,modernize-use-nullptr'\n")
        self.assert_reads("a.cc", "b.cc")
        self.write(".clang-tidy", "Checks: [")
        self.assertIn("exited with status", self.check())

    def test_the_version_is_in_the_key(self):
        version, directories = lint_tidy.describe_tool()
        self.assertIn("/usr/include", directories)
        with mock.patch("lint_tidy.describe_tool", return_value=(version.replace("22.", "23."), directories)):
            self.assert_reads("a.cc", "b.cc")

    def test_a_file_that_changes_during_the_run_is_not_remembered(self):
        def fix(*_):
            self.write("lib/b.cc", "")
            return ""

        self.write("lib/b.cc", "int* Null() { return 0; }\n")
        with mock.patch("lint_tidy.run_tidy", fix):
            self.check()
        self.write("lib/b.cc", "int* Null() { return 0; }\n")
        self.assertIn("b.cc:1", self.check())

    def test_the_least_recently_used_results_are_deleted(self):
        self.write("lib/b.cc", "// edited\n")
        with mock.patch("lint_cache.MAX_ENTRIES", 2):
            self.assert_reads("b.cc")
        self.assertEqual(len(os.listdir(lint_cache.Cache().directory)), 2)
        self.assert_reads()

    def test_an_unwritable_cache_is_only_reported(self):
        os.environ["XDG_CACHE_HOME"] = str(self.root / "lib/a.cc")
        with contextlib.redirect_stderr(io.StringIO()) as output:
            self.assert_reads("a.cc", "b.cc")
        self.assertIn("cannot cache the results", output.getvalue())

    def test_a_long_run_shows_progress(self):
        self.write("lib/b.cc", "#include <utility>\n")
        with mock.patch("lint_tidy.PROGRESS_SECONDS", 0.001), contextlib.redirect_stderr(io.StringIO()) as output:
            self.check()
        self.assertIn("0 of 1 units done (1 of 2 files were cached)", output.getvalue())

    def test_use_after_move(self):
        self.write(
            "lib/b.cc", "#include <string>\nauto Twice(std::string a) { auto b = std::move(a); return a + b; }\n"
        )
        self.assertIn("bugprone-use-after-move", self.check())

    def test_redundant_initializers_are_reported_only_in_constructors(self):
        allowed = "struct Name { Name(); };\nstruct Options { Name a{}; Name b = {}; };\n"
        self.write("lib/b.cc", allowed)
        self.assert_reads("b.cc")
        self.write("lib/b.cc", allowed + "struct User { User() : name() {} Name name; };\n")
        self.assertIn("member 'name' is redundant", self.check())
        self.write("lib/b.cc", allowed + "Unknown value;\n")
        self.assertIn("unknown type name", self.check())


if __name__ == "__main__":
    unittest.main()
