"""The requests of Patroni's leader election, sent to the JSON API. `./run etcd-judges` runs Patroni itself."""

import json
import unittest

from etcd_client import b64
from etcd_support import EtcdTest


class JsonApi(EtcdTest):
    prefix = "etcd/"

    def test_a_leader_election(self):
        api, key = self.gateway(), b64("/service/leader")
        self.assertEqual(json.loads(api.request("/version", method="GET")[2])["etcdcluster"], "3.6.0")
        self.assertEqual(
            api.call("cluster/member/list")["members"][0]["clientURLs"], [f"http://{self.cluster[1].etcd_endpoint}"]
        )
        watch = api.stream("watch", {"create_request": {"key": key}})
        self.addCleanup(watch.close)
        self.assertTrue(watch.receive()["result"]["created"])
        lease = api.call("lease/grant", TTL=3600)["ID"]

        def campaign(name):
            return api.call(
                "kv/txn",
                compare=[{"key": key, "target": "CREATE", "create_revision": 0}],
                success=[{"request_put": {"key": key, "value": b64(name), "lease": lease}}],
            ).get("succeeded")

        self.assertEqual([campaign("first"), campaign("second")], [True, None])
        (held,) = api.call("kv/range", key=key, serializable=True)["kvs"]
        self.assertEqual((held["value"], held["lease"], held["version"]), (b64("first"), lease, "1"))
        self.assertEqual(self.expect(0, "get", "etcd//service/leader").strip(), b"first")
        self.assertEqual(watch.receive()["result"]["events"], [{"kv": held}])

        self.assertEqual(api.call("lease/keepalive", ID=lease)["result"]["TTL"], "3600")
        api.call("lease/revoke", ID=lease)
        self.assertEqual(watch.receive()["result"]["events"][0]["type"], "DELETE")
        self.assertNotIn("TTL", api.call("lease/keepalive", ID=lease)["result"])


if __name__ == "__main__":
    unittest.main()
