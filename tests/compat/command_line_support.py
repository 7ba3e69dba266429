"""The base class of the command-line compatibility tests."""

import os
import shlex
import subprocess
import unittest

from cluster import BIN
from support import OK

# The JSON fields of each reply.
PROOF = "index term node applied_index age_ms basis waited_ms token error"


class Programs(unittest.TestCase):
    """Runs programs on `cluster` and compares what they say. Each difference is reported, and the test goes on."""

    cluster = None

    def program(self, name, line, code=OK, prints=None, says="", fields="", stdin="", env=()):
        """`line`: the arguments as one types them. `prints`: all of its stdout but the end of the last line. `says`: a part of
        stdout or stderr. `fields`: names in the JSON on stdout. Returns stdout."""
        environment = {**os.environ, "QUORATE_ENDPOINTS": self.cluster.endpoints(), **dict(env)}
        done = subprocess.run(
            [BIN / name, *shlex.split(line)],
            input=stdin.encode(),
            capture_output=True,
            timeout=30,
            env=environment,
            check=False,
        )
        out, err = done.stdout.decode(errors="replace"), done.stderr.decode(errors="replace")
        with self.subTest(f"{name} {line}"):
            self.assertEqual(done.returncode, code, out[:500] + err[:500])
            if prints is not None:
                self.assertEqual(out.rstrip("\n"), prints)
            self.assertIn(says, out + err)
            self.check_fields(out, fields)
        return out

    def quorate(self, line, code=OK, **expected):
        return self.program("quorate", line, code, **expected)

    def quorated(self, line, code=OK, **expected):
        return self.program("quorated", line, code, **expected)

    def inspect(self, line, code=OK, **expected):
        return self.program("quorate-inspect", line, code, **expected)

    def check_fields(self, text, names):
        self.assertEqual([name for name in names.split() if f'"{name}":' not in text], [], text[:2000])
