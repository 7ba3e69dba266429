"""Keys that are only visited cost so little that these writes fit their first allowances."""

import re
import unittest

from cluster import Cluster
from harness.neighbours.channels import NativeChannel
from harness.neighbours.native_requests import range_write, write

TASKS = {"first": "tasks/", "last": "tasks0"}
INCREMENT = {"increment": {"key": "added", "by": 1}}


class VisitPrices(unittest.TestCase):
    def setUp(self):
        cluster = self.enterContext(Cluster(1))
        cluster.wait_ready()
        self.node = cluster[1]
        self.channel = NativeChannel(self.node.address, None)
        self.addCleanup(self.channel.socket.raw.close)

    def deferrals_of(self, request):
        def total():
            return int(re.search(r"\nquorate_deferred_writes_total (\d+)", self.node.http("/metrics")[1])[1])

        before = total()
        header, _ = self.channel.call(request, "WriteResult")
        self.assertNotIn("error", header)
        return total() - before

    def test_a_count_of_many_keys(self):
        self.deferrals_of(range_write({"put": {"key": f"tasks/{number}"}} for number in range(3000)))
        count = range_write([{"put": {"key": "counted"}}], [{"range": TASKS, "count": 3000}])
        self.assertEqual(self.deferrals_of(count), 0)

    def test_comparisons_of_the_index_of_a_long_value(self):
        self.deferrals_of(write("put", {"key": "large", "value": bytes(1_000_000)}))
        exists = {"key": "large", "relation": "GREATER", "mod_index": 0}
        guarded = write("transaction", {"compare": [exists] * 20, "then": [INCREMENT]})
        self.assertEqual(self.deferrals_of(guarded), 0)


if __name__ == "__main__":
    unittest.main()
