"""Every public field of the C++ library is explained in its header or in the C++ reference."""

import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
HEADERS = sorted((ROOT / "client/include/quorate").glob("*.h"))
REFERENCE = ROOT / "docs/reference/cpp-api.md"
# Headers without types that a program uses.
INTERNAL_HEADERS = ("abi.h", "async_calls.h", "handler.h")

STRUCT = re.compile(r"(?ms)^( *)struct (\w+)[^;{]*\{\n(.*?)^\1\};")
FIELD = (
    r"(?m)^(?P<above> *//.*\n)?{indent}(?!using )(?:const )?[\w:]+(?:<.*>)?\*?\s+"
    r"(?P<name>\w+)(?:\{{.*\}}| = .*)?;(?P<beside>.*)"
)


def fields(source):
    """Yields the struct and the name of each field, and whether it has a comment."""
    for indent, struct, body in STRUCT.findall(source):
        yield from fields(body)
        for field in re.finditer(FIELD.format(indent=f"{indent}  "), body):
            yield struct, field["name"], bool(field["above"] or field["beside"])


def names_in(text):
    return {name for code in re.findall(r"`([^`]+)`", text) for name in re.findall(r"\w+", code)}


def explained_fields(page):
    """A line explains a field if it or its table's heading names the struct. Common fields belong to the struct "*"."""
    explained = set()
    for block in page.split("\n\n"):
        heading = block.partition("\n")[0] if block.startswith("|") else ""
        for line in block.splitlines():
            if heading.startswith("| Common "):
                explained |= {("*", name) for name in names_in(line.split("|")[1])}
            else:
                explained |= {(struct, name) for struct in names_in(heading + line) for name in names_in(line)}
    return explained


def unexplained_fields(source, page):
    explained = explained_fields(page)
    return [
        f"{struct}::{name}"
        for struct, name, commented in fields(source)
        if not commented and not explained & {(struct, name), ("*", name)}
    ]


class Fields(unittest.TestCase):
    def test_every_field_is_explained(self):
        source = "".join(header.read_text("utf-8") for header in HEADERS if header.name not in INTERNAL_HEADERS)
        self.assertGreater(len(list(fields(source))), 550)
        self.assertEqual(unexplained_fields(source, REFERENCE.read_text("utf-8")), [])

    def test_a_field_without_an_explanation_is_found(self):
        source = """
struct Job {
  struct Step {
    int number = 0;
  };
  // A comment.
  int above = 0;
  int beside = 0;  // A comment.
  std::string common{};
  std::vector<int> listed;
  bool elsewhere = false;

  Job& Above(int value) { return above = value, *this; }
};
"""
        page = "| Common field | Meaning |\n| `common` | Not `elsewhere` |\n\n`Job::listed`\n`Other::elsewhere`"
        self.assertEqual(unexplained_fields(source, page), ["Step::number", "Job::elsewhere"])


if __name__ == "__main__":
    unittest.main()
