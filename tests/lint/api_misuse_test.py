#!/usr/bin/env python3
"""Checks that the compiler rejects uses of the C++ API that would do something else than they say, and warns of
discarded results."""

import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path

INCLUDE = Path(__file__).resolve().parents[2] / "client/include"
COMPILER = Path(shutil.which(os.environ.get("CXX", "c++")) or "c++")
# The system's Clang finds only the system's libraries.
OTHERS = ("clang++-22",) if Path("/usr/include/boost/asio.hpp").exists() else ()
COMPILERS = sorted({COMPILER, *map(Path, filter(None, map(shutil.which, OTHERS)))})
PARAMETERS = "Client& client, Txn& txn, SnapshotReader& snapshot, std::string text, std::string_view view"
PRELUDE = """#include <quorate/client.h>
#include <tuple>
using namespace quorate;
struct Convertible { operator std::string_view(); operator std::string(); };
struct AnyType { template <typename T> operator T() const; };
void done(Result<WriteReply>);
#line 1
"""
ERROR = re.compile(r"^<stdin>:(\d+):\d+: error", re.MULTILINE)
DISCARDED = (
    'client.CompareAndSet("k", Absent{}, "v")',
    "client.Transact([](Txn&) {})",
    'client.Put("k", "v")',
    'client.AcquireLock("k")',
    "[]() -> Result<void> { return {}; }()",
)
HANDLED = tuple(
    use.replace("$", call) for call in DISCARDED for use in ("std::ignore = $", "$.value()", "if ($) return")
)

ONE_STRING = (
    'client.DeleteAll({"cache/"})',
    "client.DeleteAll({text})",
    "client.DeleteAll({view})",
    'client.DeleteAll({{"cache/", 6}})',
    'client.DeleteAll(Range{"a"})',
    'client.DeleteAll(Range("a"))',
    'client.DeleteRange({"a"}, 1)',
    'client.AsyncDeleteRange({"a"}, 1, [](auto) {})',
    'client.ScanAll({"a"})',
    'client.Watch({"a"}, nullptr)',
    'auto mirror = client.Mirror({"a"})',
    'txn.DeleteRange({"a"})',
    'snapshot.Scan({"a"})',
    'RangeDelete one{Range{"a"}}',
    'Range range = {"a"}',
)
OTHER_MISUSE = (
    'client.DeleteAll({.first = "a"})',
    'client.DeleteAll({"cache/", 6})',
    'if (client.Put("a", "b")->found) return',
    'if (!client.Put("a", "b")->found) return',
    'if (client.Put("a", "b")->found == true) return',
    'client.MultiGet("key")',
    "client.MultiGet(text)",
    "client.MultiGet(std::vector<int>())",
)
# Reads of a mirror that could not fail, and the replacement that the compiler must name.
UNCHECKED_READS = {
    'if (client.Mirror({}).Get("k")) return': "use Read(",
    'client.Mirror({}).Get("k")': "use Read(",
    "for (const Item& item : client.Mirror({}).Items()) text = item.key": "use ReadAll(",
    "if (client.Mirror({}).size() == 0) return": "use Count(",
}
# Each has a key or a value in place of the $.
TAKE_TEXT = (
    *(f"client.{call}" for call in ('Put($, "v")', 'Put("k", $)', "Delete($)", "Get($)", 'Append("k", $)')),
    *(f"client.{call}" for call in ("Increment($, 1)", "Touch($, {})", "Update($, {})", "AcquireLock($)")),
    *(f"client.{call}" for call in ('Campaign("e", $)', "Proclaim({}, $)", "Leader($)", "Observe($, {})")),
    *(f"client.{call}" for call in ("ListLeaseKeys(1, $)", "Status($)", 'CompareAndSet("k", Absent{}, $)')),
    "client.Mirror({}).Read($, {})",
    *(f"client.Async{call}, done)" for call in ('Put("k", $', 'Put("k", $, {}', 'Append("k", $', "Delete($")),
    *(f"txn.{call}" for call in ('Put("k", $)', "Get($)", "Delete($)", "Increment($, 1)")),
    *(f"Change::{call}" for call in ('Put("k", $)', 'Append("k", $)', "Delete($)", "Get($)", "Touch($, {})")),
    *(f"Compare::{call}" for call in ('Value("k", {}, $)', "Exists($)", "Number($, {}, 1)", "Revision($, {}, 1)")),
    *(f"Range::{call}" for call in ("Prefix($)", "Key($)", "From($)")),
    'RangeCompare::Value("k", {}, $)',
    'Range("a", $)',
    'RangePut{"k", $}',
    "RangePut{.key = $}",
    "WithValue{$}",
    "snapshot.Get($)",
    'Election(client, "e").Campaign($)',
    "WriteOptions().IdempotencyKey($)",
    "LockOptions().Holder($)",
)
TAKE_NO_BRACES = ("RangeCompare::Exists($)", "RangeDelete{$}", "[&]() -> NewValue { return $; }")
NULLS = tuple(call.replace("$", null) for call in TAKE_TEXT + TAKE_NO_BRACES for null in ("0", "NULL", "nullptr"))
TEXTS = (
    *('"a"', "text", "text.data()", "std::as_const(text)", "std::move(text)", "Convertible()", "AnyType()"),
    *("{}", '{"a"}', "{text}", "{text.data(), text.size()}", "{text.begin(), text.end()}"),
)
CORRECT = (
    *(call.replace("$", text) for call in TAKE_TEXT for text in TEXTS),
    *(call.replace("$", text) for call in TAKE_NO_BRACES for text in ('"a"', "text")),
    'client.Put(view, {view}); client.Put("k", {nullptr, 0})',
    "Change::Put({3, 'x'}, {'a', 'b'})",
    'RangePut put; put.key = "k"; put.value = view; put.value = text; put.value = {}; text = put.key + put.value',
    'std::invoke(&Client::Put, client, "k", text, WriteOptions())',
    'client.DeleteAll({"a", "b"})',
    "client.DeleteAll({text, text})",
    "client.DeleteAll(Range::From(view))",
    "client.ScanAll({})",
    "Range range; range.first = range.last; auto [first, last] = range",
    'RangeDelete one{{"key"}}, other{{text}}, third{{view}}',
)


def diagnose(compiler: Path, statements: tuple[str, ...], warnings: str) -> dict[str, str]:
    """Returns the compiler's errors and their notes for each statement that it rejects."""
    source = PRELUDE + "".join(f"void F{at}({PARAMETERS}) {{ {text}; }}\n" for at, text in enumerate(statements))
    limit = ["-ferror-limit=0"] if "clang" in compiler.resolve().name else []
    command = [str(compiler), "-std=c++23", "-fsyntax-only", warnings, *limit, f"-I{INCLUDE}", "-x", "c++", "-"]
    output = subprocess.run(command, input=source, capture_output=True, text=True, check=False).stderr
    _, *parts = ERROR.split(output)
    errors: dict[str, str] = {}
    for line, message in zip(parts[::2], parts[1::2]):
        statement = statements[int(line) - 1]
        errors[statement] = errors.get(statement, "") + message
    return errors


class Misuse(unittest.TestCase):
    def test_exactly_the_misuses_are_rejected(self) -> None:
        for compiler in COMPILERS:
            with self.subTest(compiler=compiler.name):
                errors = diagnose(compiler, (*ONE_STRING, *OTHER_MISUSE, *UNCHECKED_READS, *NULLS, *CORRECT), "-w")
                self.assertEqual(set(errors), {*ONE_STRING, *OTHER_MISUSE, *UNCHECKED_READS, *NULLS}, errors)
                self.assertEqual([text for text, hint in UNCHECKED_READS.items() if hint not in errors[text]], [])
                self.assertEqual([text for text in ONE_STRING if "Range::Prefix" not in errors[text]], [])
                self.assertEqual([text for text in NULLS if "are strings" not in errors[text]], [])

    def test_a_discarded_result_warns(self) -> None:
        for compiler in COMPILERS:
            with self.subTest(compiler=compiler.name):
                errors = diagnose(compiler, DISCARDED + HANDLED, "-Werror")
                self.assertEqual(set(errors), set(DISCARDED), errors)
                self.assertEqual([text for text in DISCARDED if "unused-" not in errors[text]], [])


if __name__ == "__main__":
    unittest.main()
