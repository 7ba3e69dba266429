"""packaging/bundle-runtime, which gives the programs of the packages and the image the C++ runtime of their compiler."""

import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[2] / "packaging/bundle-runtime"
COMPILER = sys.argv[1]
# The function is in a shared library, which links the runtime itself, as Protobuf does.
LIBRARY = "int* Allocate() { return new int; }"
PROGRAM = """
#include <stdlib.h>
int* Allocate();
int main() {
  delete Allocate();
  return system("cat /proc/$PPID/maps");
}
"""


def output(*command, **options):
    return subprocess.check_output(command, text=True, **options)


@unittest.skipUnless(shutil.which("patchelf"), "needs patchelf")
class BundleRuntime(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory(prefix="quorate-runtime-")
        self.addCleanup(directory.cleanup)
        self.home = Path(directory.name).resolve()
        self.program, self.runtime, self.notice = self.home / "program", self.home / "lib", self.home / "doc/notice"
        library = self.home / "library.so"
        output(COMPILER, "-shared", "-fPIC", "-xc++", "-", "-o", library, input=LIBRARY)
        output(COMPILER, "-xc++", "-", "-xnone", library, "-Wl,-rpath,/builder", "-o", self.program, input=PROGRAM)

    def bundle(self, owned_by_debian):
        query = self.home / "dpkg-query"
        query.write_text(f"#!/bin/sh\nexit {0 if owned_by_debian else 1}\n")
        query.chmod(0o755)
        command = (SCRIPT, COMPILER, "/", self.runtime, self.notice, self.program)
        output("sh", "-c", 'PATH="$0:$PATH" exec "$@"', self.home, *command)

    def test_a_program_and_its_libraries_share_the_bundled_runtime(self):
        self.bundle(owned_by_debian=False)
        loaded = {word for word in output(self.program).split() if "libstdc++" in word or "libgcc_s" in word}
        self.assertEqual(loaded, {f"{self.runtime}/libstdc++.so.6", f"{self.runtime}/libgcc_s.so.1"})
        self.assertEqual(output("patchelf", "--print-rpath", self.program).strip(), str(self.runtime))
        self.assertIn(output(COMPILER, "--version").splitlines()[0], self.notice.read_text())

    def test_the_runtime_of_a_debian_package_is_not_copied(self):
        before = self.program.read_bytes()
        self.bundle(owned_by_debian=True)
        self.assertEqual(self.program.read_bytes(), before)
        self.assertFalse(self.runtime.exists() or self.notice.exists())


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
