"""Runs the commands of the concepts and the guides against one cluster, in two orders of the pages.

A block after the comment `<!-- not run: REASON -->` is left out. A command may fail only if the page shows its error.
"""

import re
import shlex
import textwrap
import unittest

from manual_shell import ROOT, Step, require, run_steps, steps_of

PAGES = sorted([*ROOT.glob("docs/concepts/*.md"), *ROOT.glob("docs/guides/*.md")])
BLOCK = re.compile(r"(<!-- not run: [^\n]+ -->\n)?(^ *```(sh|console)\n(.*?)^ *```$)", re.MULTILINE | re.DOTALL)
START = Step("./run cluster --etcd && export PATH=$PWD/build/release/bin:$PATH QUORATE_DEADLINE=20s", "")


def script_of(page):
    commands = []
    for skipped, block, language, body in BLOCK.findall(page):
        if not skipped and language == "sh":
            commands.append(textwrap.dedent(body))
        elif not skipped:
            commands += [
                f"{{ {step.command}\n}} || true" if re.search("(?m)^(quorate|Error): ", step.output) else step.command
                for step in steps_of(textwrap.dedent(block).replace("\\\n", ""))
            ]
    return "\n".join(commands)


def problems_of(pages):
    """Each page has its own shell, so it cannot depend on the variables of another."""
    outputs, statuses = run_steps(
        [START, *(Step(f"bash -exc {shlex.quote(script_of(text))}", "") for text in pages.values())]
    )
    return {
        name: output[-1500:]
        for name, output, status in zip(["the cluster", *pages], outputs, [*statuses, "timeout"])
        if status != "0"
    }


class Examples(unittest.TestCase):
    def setUp(self):
        require("curl", "jq", "etcdctl")
        self.pages = {page.name: page.read_text(encoding="utf-8") for page in PAGES}

    def test_in_order(self):
        self.assertGreater(sum(script_of(text).count("quorate ") for text in self.pages.values()), 30)
        problems = problems_of(self.pages)
        self.assertFalse(problems, "\n".join(problems.values()))

    def test_in_reverse_order_only_a_wrong_page_fails(self):
        problems = problems_of(
            dict(reversed(self.pages.items())) | {"wrong": "```sh\nquorate get no-such-key\ntrue\n```"}
        )
        self.assertEqual(list(problems), ["wrong"], "\n".join(problems.values()))


if __name__ == "__main__":
    unittest.main()
