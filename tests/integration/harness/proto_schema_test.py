"""The converter between dictionaries and Protobuf messages agrees with protoc. No cluster is started."""

import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import proto_schema

OUTER = """syntax = "proto3";
package test.sample;
import public "inner.proto";  // A comment with { and ;
message Outer {
  enum Kind { NONE = 0; SOME = 1; }
  message Part { Kind kind = 1; }
  oneof choice { Empty empty = 1; sint64 by = 2; }
  /* uint64 removed = 3; */
  optional uint64 limit = 4;
  fixed64 id = 5;
  repeated Part items = 6;
  repeated uint64 numbers = 7;
  repeated fixed64 ids = 8;
  test.sample.Kind global = 9;
  int64 signed = 10;
  string text = 11 [deprecated = true];
}
"""
INNER = 'syntax = "proto3"; package test.sample; message Empty {} enum Kind { ZERO = 0; ONE = 1; }'
VALUES = {
    "by": -3,
    "limit": 0,
    "id": (1 << 64) - 1,
    "items": [{"kind": "SOME"}, {}],
    "numbers": [1, 300],
    "ids": [7, 8],
    "global": "ONE",
    "signed": -1,
    "text": "t",
}
TEXT = (
    "by: -3 limit: 0 id: 18446744073709551615 items { kind: SOME } items { } numbers: 1 numbers: 300 ids: 7 ids: 8 "
    'global: ONE signed: -1 text: "t"'
)


class Converter(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.directory / "inner.proto").write_text(INNER)
        self.schema = self.parse(OUTER)

    def parse(self, text):
        (self.directory / "outer.proto").write_text(text)
        return proto_schema.Schema(self.directory / "outer.proto")

    def protoc(self, action, data):
        return subprocess.run(
            ["protoc", f"--{action}=test.sample.Outer", "outer.proto"],
            cwd=self.directory,
            input=data,
            capture_output=True,
            check=True,
        ).stdout

    @unittest.skipUnless(shutil.which("protoc"), "SKIPPED: needs protoc")
    def test_agrees_with_protoc(self):
        self.assertEqual(self.protoc("decode", self.schema.encode("Outer", VALUES)).decode().split(), TEXT.split())
        self.assertEqual(self.schema.decode("Outer", self.protoc("encode", TEXT.encode())), VALUES)

    def test_absent_fields_have_defaults(self):
        message = self.schema.decode("Outer", b"")
        self.assertEqual(
            (message.empty, message.limit, message.field("items"), message.field("global")), (None, 0, [], "ZERO")
        )
        self.assertNotIn("limit", message)
        self.assertIn("empty", self.schema.decode("Outer", self.schema.encode("Outer", {"empty": {}})))

    def test_lists_fields_and_oneof_members(self):
        self.assertEqual(list(self.schema.oneof("Outer", "choice")), ["empty", "by"])
        self.assertEqual([field.name for field in self.schema.messages["Outer"].values() if field.optional], ["limit"])
        self.assertEqual(self.schema.messages["Outer.Part"]["kind"].kind, "Outer.Kind")

    def test_rejects_what_it_does_not_know(self):
        self.assertRaises(KeyError, self.schema.encode, "Outer", {"removed": 1})
        self.assertRaises(KeyError, self.schema.oneof, "Outer", "none")
        self.assertRaises(ValueError, self.parse, "message M { double d = 1; }")
        self.assertRaises(ValueError, self.parse, "message M { map<string, bytes> m = 1; }")

    def test_every_operation_of_a_command_can_be_encoded_by_name(self):
        schema = proto_schema.load("client/proto/wire.proto")
        operations = schema.oneof("Command", "operation")
        self.assertLessEqual({"put", "change_access", "expire_leases"}, set(operations))
        self.assertNotIn("session", operations)
        for name in operations:
            self.assertEqual(schema.decode("Command", schema.encode("Command", {name: {}})), {name: {}})


if __name__ == "__main__":
    unittest.main()
