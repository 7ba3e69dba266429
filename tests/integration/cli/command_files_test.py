"""The files that commands read and write: truncated input, failing output, replaced files and parallel writers."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import BIN
from support import OK, OTHER, USAGE, ClusterTest

IMPORTABLE = ("lines", "csv", "jsonl", "consul")


class CommandFiles(ClusterTest):
    size = 1

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.expect(OK, "put", "balance", "2500000")

    def start(self, *arguments, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
        command = [BIN / "quorate", "--endpoints", self.cluster.endpoints(), *arguments]
        return self.enterContext(subprocess.Popen(command, stdout=stdout, stderr=stderr))

    def test_a_truncated_export_writes_nothing(self):
        for form in IMPORTABLE:
            whole = self.expect(OK, "export", "--format", form)
            self.assertNotIn("truncated", self.error_of(OK, "import", "--dry-run", "-", stdin=whole))
            for size in (1, 9, len(whole) // 2, len(whole) - 8, len(whole) - 2):
                self.error_of(USAGE, "import", "--prefix", "cut/", "-", stdin=whole[:size])
            self.assertIn("truncated", self.error_of(USAGE, "import", "--dry-run", "-", stdin=whole[:-2]))
        self.assertEqual(self.expect(OK, "scan", "cut/"), b"")

    def test_another_warning_does_not_hide_the_truncation(self):
        self.assertRegex(self.json("import", "-", stdin=b'a\t"1"\nb\t2')["warning"], "quotes.*truncated")

    def test_an_export_that_is_named_like_a_configuration_file_is_reported(self):
        for file in (self.folder / "a.env", self.folder / "a.properties"):
            file.write_bytes(b"zone=a\t1\n")
            self.assertIn("--format lines", self.error_of(OK, "import", "--dry-run", file))

    def test_an_export_fails_on_a_full_disk_or_a_closed_pipe(self):
        reader, writer = os.pipe()
        os.close(reader)
        with open("/dev/full", "wb") as full, open(writer, "wb") as closed:
            for form in (*IMPORTABLE, "etcd"):
                export = self.start("export", "--format", form, stdout=full, stderr=subprocess.PIPE)
                self.assertIn(b"No space left on device", export.communicate()[1])
                self.assertEqual(export.returncode, OTHER)
                self.assertNotEqual(self.start("export", "--format", form, stdout=closed).wait(), OK)

    def test_a_backup_keeps_the_link_owner_and_mode(self):
        file, link = self.folder / "file", self.folder / "link"
        link.symlink_to("file")
        for path, mode in ((file, 0o600), (link, 0o664)):
            file.write_bytes(b"")
            file.chmod(mode)
            if os.geteuid() == 0:
                os.chown(file, 1, 2)
            old = file.stat()
            self.expect(OK, "backup", "--force", path)
            new = file.stat()
            self.assertEqual((new.st_mode, new.st_uid, new.st_gid), (old.st_mode, old.st_uid, old.st_gid))
            self.assertTrue(new.st_size and link.is_symlink())

    def test_a_backup_replaces_only_regular_files(self):
        os.mkfifo(self.folder / "pipe")
        for target in ("pipe", "missing", "to-loop"):
            (self.folder / f"to-{target.removeprefix('to-')}").symlink_to(target)
        for path in self.folder.iterdir():
            self.assertIn("not a regular file", self.error_of(USAGE, "backup", "--force", path))
            self.assertFalse(path.is_file())

    def test_parallel_creations_share_one_authority(self):
        names = [f"client{number}" for number in range(16)]
        folder = self.folder / "new"
        runs = [self.start("certs", "create", folder, "--renew", "--clients", f"shared,{name}") for name in names]
        self.assertEqual({run.wait() for run in runs}, {OK})
        self.expect(OK, "certs", "revoke", folder, *names)  # This verifies their signatures.
        self.assertEqual({file.suffix for file in folder.iterdir()}, {".crt", ".key", ".pem", ".issued"})

    def test_parallel_revocations_all_reach_a_linked_list(self):
        names = [f"client{number}" for number in range(16)]
        self.expect(OK, "certs", "create", self.folder, "--clients", ",".join(names))
        published = (self.folder / "authority.crt").rename(self.folder / "published")
        (self.folder / "authority.crt").symlink_to(published)
        runs = [self.start("certs", "revoke", self.folder, name) for name in names]
        self.assertEqual({run.wait() for run in runs}, {OK})
        self.assertEqual(self.expect(OK, "certs", "show", published).count(b", since "), len(names))

    def test_other_programs_get_the_certificates_without_the_revocation_list(self):
        own, other = self.folder / "own", self.folder / "other"
        for folder in own, other:
            self.expect(OK, "certs", "create", folder)
        authority, exported = own / "authority.crt", own / "authority.pem"
        self.assertEqual(exported.read_text(), authority.read_text())
        both = authority.read_text() + (other / "authority.crt").read_text()
        authority.write_text(both)
        for words in ("revoke", own, "client"), ("create", own):
            self.expect(OK, "certs", *words)
            self.assertIn("BEGIN X509 CRL", authority.read_text())
            self.assertEqual(exported.read_text(), both)
            exported.unlink()


if __name__ == "__main__":
    unittest.main()
