"""The manual pages contain every command and flag of the help texts, and groff renders them without warnings."""

import datetime
import os
import shutil
import subprocess
import unittest
from pathlib import Path

from tools.scripts.reference import help_pages, man_pages

PROGRAMS = Path(os.environ["QUORATE_BIN"])
needs_groff = unittest.skipUnless(shutil.which("groff"), "SKIPPED: groff is not installed (apt-get install groff-base)")


class ManPages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.pages = man_pages.generate(PROGRAMS)

    def render(self, source):
        done = subprocess.run(
            ["groff", "-man", "-ww", "-Tutf8", "-P-cbou"], input=source, capture_output=True, encoding="utf-8"
        )
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return done.stdout

    def test_every_command_has_a_page_with_its_flags_and_examples(self):
        for program in man_pages.PROGRAMS:
            for help_text in help_pages.all_commands(PROGRAMS, program):
                with self.subTest(help_text.name):
                    page = self.pages["-".join(help_text.command) + ".1"]
                    options, _, examples = page.partition(".SH OPTIONS")[2].partition(".SH EXAMPLES")
                    for entry in help_text.sections["Options"]:
                        self.assertIn(".TP\n" + ", ".join(map(man_pages.bold, entry.names)), options)
                    self.assertIn(man_pages.literal(program), examples.partition(".SH SEE ALSO")[0])
                    self.assertEqual(".SH EXIT STATUS" in page, "\nExit" in f"\n{help_text.footer}")

    @needs_groff
    def test_the_pages_render_without_warnings(self):
        text = self.render("".join(self.pages.values()))
        self.assertIn("printf 'then\\nincr visits\\nget colour\\n' | quorate txn -", text)
        self.assertRegex(
            text, r"--http-addr HOST:PORT\n(.+\n)+ +Default: 127.0.0.1:7201\n +Environment: QUORATE_HTTP_ADDR\n"
        )

    @needs_groff
    def test_help_text_is_never_read_as_a_request(self):
        lines = [".quorate is a directory.", "'quoted' \\fB ~ ^."]
        help_text = help_pages.Help(["quorate"], "Test", "quorate", {"Options": []}, "\n".join(lines))
        text = self.render(man_pages.page(help_text, "1.0.0", datetime.date(2026, 1, 1)))
        for line in lines:
            self.assertIn(line, text)


if __name__ == "__main__":
    unittest.main()
