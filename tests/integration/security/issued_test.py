"""Which certificates `certs revoke` covers, and what it and `certs show` do with unusable parts of the CA file."""

import base64
import json
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import BIN
from security_support import needs_faketime, shifted_clock
from support import OK, OTHER


class IssuedCertificates(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.authority = self.folder / "authority.crt"

    def certs(self, *words: str | Path, code: int = OK, age_days: int = 0) -> subprocess.CompletedProcess[str]:
        command = [*(shifted_clock(-age_days) if age_days else []), BIN / "quorate", "--json", "certs", *words]
        done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done

    def issue(self, name: str, *flags: str, age_days: int = 0) -> str:
        """Returns the serial number."""
        self.certs("create", self.folder, "--clients", name, *flags, age_days=age_days)
        return str(json.loads(self.certs("show", self.folder / f"{name}.crt", age_days=age_days).stdout)["serial"])

    def delete(self, name: str) -> None:
        for file in self.folder.glob(f"{name}.*"):
            file.unlink()

    def revoked(self, code: int = OK) -> set[str]:
        parts = map(json.loads, self.certs("show", self.authority, code=code).stdout.splitlines())
        return {entry["serial"] for part in parts for entry in part.get("revoked", [])}

    def test_deleted_and_reissued_certificates(self) -> None:
        self.issue("shop2")
        serials = {self.issue("shop"), self.issue("shop", "--renew")}
        self.delete("shop")
        serials.add(self.issue("shop"))
        self.delete("shop")
        self.certs("revoke", self.folder, "shop", "shpo", code=OTHER)
        self.assertEqual(self.revoked(), set())
        self.certs("revoke", self.folder, "shop")
        self.assertEqual(self.revoked(), serials)

    @needs_faketime
    def test_expired_certificates(self) -> None:
        serials = {self.issue("shop", "--days", "1", age_days=3), *(self.issue("shop", "--renew") for _ in range(2))}
        self.certs("revoke", self.folder, "shop")
        self.assertEqual(self.revoked(), serials)

    def test_a_directory_without_a_record_keeps_what_it_has(self) -> None:
        serials = {self.issue("shop")}
        shutil.copy(self.folder / "shop.crt", self.folder / "shop.replaced")
        serials.add(self.issue("shop", "--renew"))
        (self.folder / "authority.issued").unlink()
        self.issue("other")
        self.delete("shop")
        self.certs("revoke", self.folder, "shop")
        self.assertEqual(self.revoked(), serials)

    def test_a_passing_copy_does_not_join_a_name(self) -> None:
        self.issue("anna")
        shutil.copy(self.folder / "anna.crt", self.folder / "shop.crt")
        self.issue("other")
        self.delete("shop")
        serial = self.issue("shop")
        self.certs("revoke", self.folder, "shop")
        self.assertEqual(self.revoked(), {serial})

    def test_an_edited_record_keeps_its_entries(self) -> None:
        serials = {self.issue("shop")}
        self.delete("shop")
        record = self.folder / "authority.issued"
        record.write_bytes(b"\r\n" + record.read_bytes().rstrip())
        serials.add(self.issue("shop"))
        self.delete("shop")
        self.certs("revoke", self.folder, "shop")
        self.assertEqual(self.revoked(), serials)

    def test_a_damaged_record_is_an_error(self) -> None:
        self.issue("shop")
        (self.folder / "authority.issued").write_text("not a record\n")
        for command, word in ("revoke", "shop"), ("create", "--clients=anna"):
            self.assertIn("authority.issued: line 1", self.certs(command, self.folder, word, code=OTHER).stderr)
        self.assertFalse((self.folder / "anna.crt").exists())

    def test_a_revocation_keeps_a_list_in_der_and_an_unusable_part(self) -> None:
        serials = {self.issue("shop"), self.issue("anna")}
        self.certs("revoke", self.folder, "shop")
        der = base64.b64decode(self.authority.read_text().split("-----")[-3])
        damaged = b"-----BEGIN X509 CRL-----\nMIIB\n"
        self.authority.write_bytes((self.folder / "authority.pem").read_bytes() + der + damaged)
        self.assertIn("openssl crl", self.certs("show", self.authority, code=OTHER).stderr)
        self.assertIn("openssl crl", self.certs("revoke", self.folder, "anna").stderr)
        self.assertEqual(self.revoked(code=OTHER), serials)
        self.assertIn(damaged, self.authority.read_bytes())


if __name__ == "__main__":
    unittest.main()
