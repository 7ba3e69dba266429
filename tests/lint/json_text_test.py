#!/usr/bin/env python3
"""Checks that programs write JSON only through JsonText(), because the library's dump() throws on invalid UTF-8."""

import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PRODUCT = "base client examples jepsen raft src storage tools".split()
DUMP = re.compile(r"\bdump\s*\(")


class JsonText(unittest.TestCase):
    def test_only_one_function_calls_dump(self):
        sources = (file for top in PRODUCT for file in (ROOT / top).rglob("*") if file.suffix in (".cc", ".h"))
        callers = [str(file.relative_to(ROOT)) for file in sources if DUMP.search(file.read_text("utf-8"))]
        self.assertEqual(callers, ["base/json_text.h"])

    def test_each_spelling_is_found(self):
        for call in ("json.dump()", "found->dump(2)", "Json(text)\n    .dump (-1)"):
            self.assertRegex(call, DUMP)


if __name__ == "__main__":
    unittest.main(verbosity=2)
