"""A full store can be emptied with etcd's own calls."""

import os
import unittest

from cluster import wait_until
from etcd_client import GrpcError
from etcd_support import EtcdTest

FAILED_PRECONDITION = 9
MIB = 1 << 20
EVERYTHING = {"key": "\0", "range_end": "\0"}


class SmallDatabase(EtcdTest):
    flags = ("--max-database-bytes", "8MiB", "--memtable-bytes", "1MiB")

    def test_the_history_gets_a_quarter_unless_it_has_its_own_limit(self):
        def limit():
            return self.cluster[1].status()["history"]["max_bytes"]

        self.assertEqual(limit(), 2 * MIB)
        self.cluster.administer("history", "on", "--max-bytes", "3MiB", "--yes")
        self.cluster.administer("history", "on", "--retention", "2h", "--yes")
        wait_until(lambda: limit() == 3 * MIB, 30, limit)


class FullDatabase(EtcdTest):
    flags = SmallDatabase.flags

    def test_the_alarm_can_be_disarmed_right_after_a_compaction(self):
        # A history above its limit compacts itself, and Compact would then find the revision already compacted.
        self.cluster.administer("history", "on", "--max-bytes", "64MiB", "--yes")
        call = self.grpc().call
        for number in range(10):
            try:
                call("Put", key=str(number), value=os.urandom(1_000_000))
            except GrpcError as error:
                self.assertIn("database space exceeded", error.message)
        wait_until(lambda: call("Alarm").alarms, 30, self.cluster.logs)
        disarm = {"action": "DEACTIVATE", "memberID": 1, "alarm": "NOSPACE"}
        self.grpc_error(FAILED_PRECONDITION, call, "Alarm", {"grpc-timeout": "500m"}, **disarm)
        call("DeleteRange", **EVERYTHING)
        call("Compact", revision=call("DeleteRange", **EVERYTHING).header.revision)
        call("Defragment")
        call("Alarm", **disarm)
        call("Put", key="again")


class Defragment(EtcdTest):
    flags = ("--memtable-bytes", "1MiB")

    def test_garbage_below_the_automatic_threshold_is_freed(self):
        call = self.grpc().call
        for number in range(60):
            call("Put", key=str(number), value=os.urandom(100_000))
        for number in range(0, 60, 3):
            call("Put", key=str(number), value="done")
        call("Compact", revision=call("Put", key="last").header.revision)
        call("Defragment")
        wait_until(lambda: call("Status").dbSize < 4_500_000, 60, lambda: call("Status").dbSize)
        self.assertEqual(
            [len(call("Range", key=str(number)).kvs[0].value) for number in range(60)], [4, 100_000, 100_000] * 20
        )


if __name__ == "__main__":
    unittest.main()
