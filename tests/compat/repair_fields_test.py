"""The fields in which a node's statistics describe a repair."""

import json
import unittest
from typing import Any

from cluster import wait_until
from corruption_support import PATIENCE, WHOLE_LOG
from repair_support import CorruptionTest


class RepairFields(CorruptionTest):
    def wait_for_sample(self, field: str) -> Any:
        path = self.cluster.directory / "bundle.json"

        def samples() -> list[Any]:
            self.quorate("doctor", "--bundle", path)
            return [one for one in json.loads(path.read_text())[0]["history"]["seconds"] if field in one]

        wait_until(samples, PATIENCE, self.cluster.logs, interval=0.5)
        return samples()[-1]

    def test_a_repair_that_waits(self) -> None:
        self.start(1)
        self.corrupt(self.cluster[1])
        self.append(0)
        sample = self.wait_for_sample("repair")
        self.assertLessEqual({"corruption", "apply_stopped"}, sample.keys())
        self.assertLessEqual({"step", "needed_bytes", "failure"}, sample["repair"].keys())
        self.assertEqual(sample["repair"]["step"], "needs_source")

    def test_a_repair_that_has_ended(self) -> None:
        self.start(1, WHOLE_LOG)
        self.corrupt(self.cluster[1])
        self.append(0)
        self.assertIs(self.wait_for_sample("repaired")["repaired"], True)


if __name__ == "__main__":
    unittest.main()
