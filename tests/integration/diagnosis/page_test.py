"""The console: the /cluster document, and the page in headless Chromium, which is skipped without a browser.

Set QUORATE_SCREENSHOTS to a directory to keep pictures of the page.
"""

import concurrent.futures
import http.client
import json
import os
import re
import ssl
import unittest

import browser
from cluster import wait_until
from support import OK, OTHER, Cluster, ClusterTest
from web_support import needs_browser

ATTACK = "<img src=x onerror=alert(1)>"  # short: nodes keep the beginnings of keys
REVERSING = "a\u202eb</table><script>"
MAX_BYTES = 40 << 10
TIMEOUT = 60


def get(node, path, headers=None):
    connection = http.client.HTTPConnection(node.host, node.http_port, timeout=TIMEOUT)
    try:
        connection.request("GET", path, headers=headers or {})
        reply = connection.getresponse()
        return reply.status, reply.headers, reply.read().decode()
    finally:
        connection.close()


def overview(node, condition=bool, path="/cluster"):
    """Waits for an overview that meets the condition."""
    seen = []

    def fetch():
        code, text = node.http(path, timeout=TIMEOUT)
        seen[:] = [json.loads(text) if code == 200 else text]
        return code == 200 and condition(seen[0])

    wait_until(fetch, TIMEOUT, lambda: f"unexpected overview: {str(seen)[:3000]}", interval=0.3)
    return seen[0]


def reachable(document):
    return [member["id"] for member in document["members"] if member["reachable"]]


class Console(browser.Browser):
    def visit(self, node):
        self.address = f"{'https' if node.tls else 'http'}://{node.host}:{node.http_port}/"
        self.open(self.address, "document.querySelector('#members td')")

    def text(self, selector):
        return self.run(f"document.querySelector({selector!r}).textContent")

    def wait_text(self, selector, text):
        self.wait(f"document.querySelector({selector!r})?.textContent.includes({json.dumps(text)})", TIMEOUT)

    def press(self, selector):
        self.click(
            *self.run(
                f"""(element => {{
            element.scrollIntoView({{block: "center"}});
            const box = element.getBoundingClientRect();
            return [box.x + box.width / 2, box.y + box.height / 2];
        }})(document.querySelector({selector!r}))"""
            )
        )

    def keep(self, name):
        if directory := os.environ.get("QUORATE_SCREENSHOTS"):
            self.screenshot(f"{directory}/{name}.png", whole=True)


class ThreeNodes(ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.addClassCleanup(cls.cluster.stop)
        for node in cls.cluster:
            node.flags += ["--zone", f"zone-{node.id}"]
        cls.cluster.__enter__()
        cls.cluster.wait_ready()

    def reject(self, key):
        """A rejected request is listed, however quick it was."""
        self.expect(OK, "put", key, "no number")
        self.expect(OTHER, "incr", key)

    def test_page_is_small_and_self_contained(self):
        code, headers, text = get(self.cluster[1], "/")
        self.assertEqual(code, 200)
        self.assertLess(len(text.encode()), MAX_BYTES)
        self.assertTrue(text.rstrip().endswith("</html>"))
        self.assertIn("default-src 'none'; script-src 'self';", headers["Content-Security-Policy"])
        self.assertEqual(get(self.cluster[1], "/page/none.js")[0], 404)
        for path in ("/", "/cluster", "/cluster/history"):
            self.assertEqual(get(self.cluster[1], path, {"Host": "rebound.example"})[0], 403, path)

    def test_every_node_describes_all_members(self):
        for node in self.cluster:
            document = overview(node, lambda found: reachable(found) == [1, 2, 3])
            self.assertEqual((document["node"], document["visibility"]), (node.id, "all"))
            self.assertLessEqual({"at_ms", "findings", "incidents", "requests"}, document.keys())
            self.assertEqual([member["zone"] for member in document["members"]], ["zone-1", "zone-2", "zone-3"])
            self.assertLessEqual({"role", "lag", "age_ms", "disk_free_bytes"}, document["members"][0].keys())
        document = overview(self.cluster[1], lambda found: "seconds" in found["members"][0])
        self.assertLessEqual({"late_ms", "leader"}, document["members"][0]["seconds"][0].keys())

    def test_merged_history_equals_the_members_own(self):
        def times(document):
            return [sample["at_ms"] for sample in document["members"][1].get("seconds", [])]

        first = times(overview(self.cluster[1], times, "/cluster/history"))
        merged = times(
            overview(self.cluster[1], lambda found: len(times(found)) > max(len(first), 8), "/cluster/history")
        )
        own = [sample["at_ms"] for sample in json.loads(get(self.cluster[2], "/history/600")[2])["seconds"]]
        self.assertEqual(merged, own[: len(merged)])

    def test_viewers_share_a_collection(self):
        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            replies = list(pool.map(lambda _: get(self.cluster[1], "/cluster")[2], range(20)))
        self.assertLess(len({json.loads(reply)["at_ms"] for reply in replies}), 20)

    def test_attempts_with_one_request_id_take_one_row(self):
        self.reject("earlier")
        self.expect(OK, "put", "text", "no number")
        for node in self.cluster:  # the followers reject a write that is pinned to them
            for _ in range(55):  # more than a node lists
                connection = http.client.HTTPConnection(node.host, node.http_port, timeout=TIMEOUT)
                connection.request("PATCH", f"/v1/keys/text?incr=1&node={node.id}", headers={"X-Request-Id": "again"})
                connection.getresponse().read()
                connection.close()
        document = overview(self.cluster[1], lambda found: any(group["attempts"] >= 165 for group in found["requests"]))
        self.assertEqual(
            [group["nodes"] for group in document["requests"] if group["request_id"] == "again"], [[1, 2, 3]]
        )
        self.assertIn("earlier", [group["slowest"]["key"] for group in document["requests"]])
        rows = re.findall(r" (\S+) +again +\S+ +\S+ ms +(\d+) ", self.expect(OK, "trace").decode())
        self.assertEqual([(nodes, int(attempts) >= 165) for nodes, attempts in rows], [("1,2,3", True)])
        for line in self.expect(OK, "--json", "trace").splitlines():
            self.assertLessEqual({"request_id", "node", "at_ms", "key", "took_us", "because"}, json.loads(line).keys())

    @needs_browser
    def test_global_prefixes_are_shown_as_text(self):
        shown = {
            "": "All keys",
            ATTACK: ATTACK,
            REVERSING: "a\\u{202e}b</table><script>",
            "w" * 300: "w" * 300,
            os.fsdecode(b"z\xff"): "z\\xff",
        }
        with Console() as page:
            page.visit(self.cluster[1])
            self.assertTrue(page.run("document.getElementById('global-section').hidden"))
            for prefix in shown:
                self.cluster.administer("global", "add", prefix, "--wait", "100ms")
                self.addCleanup(self.cluster.administer, "global", "remove", prefix)
            page.wait_text("#global", "".join(shown.values()))
            page.wait_text("#global-wait", "writes wait 100")
            self.assertEqual(page.run("document.querySelectorAll('#global :not(li, code)').length"), 0)
            page.size(360, 800)
            self.assertTrue(
                page.run("(list => list.scrollWidth <= list.clientWidth)(document.getElementById('global'))")
            )
            self.assertEqual(page.complaints, [])
            page.keep("global-prefixes")

    @needs_browser
    def test_with_a_browser(self):
        self.reject(REVERSING)
        self.reject(ATTACK)
        for level in ("strong", "strong-local", "bounded:5s", "eventual"):
            self.quorate("get", ATTACK, "--read", level)
        with Console() as page:
            page.visit(self.cluster[1])
            page.wait_text("#requests", ATTACK)
            for level in ("writes", "strong reads", "strong-local reads", "bounded reads", "eventual reads"):
                page.wait_text("#throughput-said", level)
            page.wait_text("#members", "zone-3")
            page.wait_text("#summary", f"Keys{len(self.expect(OK, '--json', 'scan').splitlines())}counted just now")
            self.assertRegex(page.text("#summary"), r"Highest memory[\d,.]+ [MG]iB\d+% of ")
            page.wait_text("#summary", "3 of 3responding")
            self.assertRegex(page.run("document.title"), r"node 1, .* · Quorate")
            page.press("#pause")  # rows stay where they are
            self.check_controls(page)
            self.check_appearance(page)
            self.assertTrue(
                all(url.startswith((page.address, "about:", "data:")) for url in page.requests), page.requests
            )
            self.assertEqual(page.complaints, [])
            page.press("#pause")
            self.check_outage(page)

    @needs_browser
    def test_a_page_whose_node_hangs_warns_before_its_request_ends(self):
        node = self.cluster[1]
        self.addCleanup(self.cluster.wait_ready)
        self.addCleanup(node.resume)
        with Console() as page:
            page.visit(node)
            page.run("AbortSignal.timeout = (timeout => ms => timeout(ms < 5000 ? ms : 1e9))(AbortSignal.timeout)")
            seen = page.text("#source")
            page.wait(f"document.getElementById('source').textContent !== {json.dumps(seen)}", TIMEOUT)
            node.pause()
            page.wait_text("#health", "This node is not responding")
            page.keep("hanging")
            node.resume()
            page.wait("!document.body.classList.contains('stale')", TIMEOUT)

    def check_controls(self, page):
        self.assertRegex(page.text("#throughput"), r"\d/s.*\d\d:\d\d")  # both axes
        page.press("#member-2")
        self.assertIn("Link to node 3", page.text("#members .details"))
        page.press("#minutes-10")
        page.press("#node-2")
        self.assertNotIn("node 1", page.text("#fsync-said"))
        page.press("#node-all")
        page.press("#writes")
        pointed = page.text("#writes-said .dim")
        page.key("ArrowLeft")
        self.assertNotEqual(page.text("#writes-said .dim"), pointed)
        page.key("Escape")
        page.press("#filter")
        for letter in "<img":
            page.key(letter)
        self.assertNotIn("script", page.text("#requests"))
        page.press("#requests button")
        self.assertIn("quorate trace", page.text("#requests .details"))
        page.run("document.getElementById('filter').select()")
        page.key("b")
        self.assertIn("a\\u{202e}b</table><script>", page.text("#requests"))
        self.assertEqual(page.run("document.querySelectorAll('img, body script').length"), 0)

    def check_appearance(self, page):
        backgrounds = set()
        for scheme in ("light", "dark"):
            page.scheme(scheme)
            backgrounds.add(page.run("getComputedStyle(document.body).backgroundColor"))
            for width in (360, 1280):
                page.size(width, 800)
                page.wait(
                    "(chart => chart.viewBox.baseVal.width === chart.clientWidth)(document.getElementById('writes'))"
                )
                self.assertLessEqual(page.run("document.documentElement.scrollWidth"), width)
                page.keep(f"{scheme}-{width}")
        self.assertEqual(len(backgrounds), 2)

    def check_outage(self, page):
        self.addCleanup(self.cluster.wait_ready)
        for node in self.cluster:
            self.addCleanup(lambda node=node: node.running or node.start())
        self.cluster[2].kill()
        self.cluster[3].kill()
        page.wait_text("#notices", "reaches only 1 of 3 voters")
        page.wait_text("#findings", "ode 3")
        self.assertRegex(page.text("#members"), r"Node 3.*Unreachable.*zone-3")
        self.assertIn("No quorum", page.text("#summary"))
        page.keep("no-quorum")
        self.cluster[1].kill()
        page.wait_text("#health", "This node is not responding")
        self.cluster[1].start()  # it no longer knows the others' client addresses
        overview(self.cluster[1], lambda found: any(finding["nodes"] == [3] for finding in found["findings"]))
        self.cluster[2].start()
        self.cluster[3].start()
        page.wait_text("#summary", "3 of 3responding")


class AccessControl(ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(2)
        cls.addClassCleanup(cls.cluster.stop)
        cls.certs = cls.cluster.secure("--clients", "client")
        cls.cluster[1].flags += ["--tls-clients", "any"]
        cls.cluster.__enter__()
        cls.cluster.wait_ready()
        cls.cluster.administer("global", "add", "private/")
        cls.cluster.restrict()

    def test_only_administrators_see_more_than_the_status(self):
        node = self.cluster[1]
        self.expect(OK, "put", "secret", "no number")
        self.expect(OTHER, "incr", "secret")
        document = overview(node, lambda found: "secret" in json.dumps(found) and reachable(found) == [1, 2])
        self.assertEqual(document["visibility"], "all")
        self.assertEqual(document["global"], {"prefixes": [{"prefix": "private/"}], "wait_ms": 250})
        self.addCleanup(setattr, node, "tls", node.tls)
        for user in (None, "client"):
            node.tls = ssl.create_default_context(cafile=self.certs / "authority.crt")
            if user:
                node.tls.load_cert_chain(self.certs / f"{user}.crt", self.certs / f"{user}.key")
            document = overview(node, lambda found: reachable(found) == [1, 2], "/cluster/history")
            self.assertEqual(document.keys(), {"node", "at_ms", "visibility", "members"})
            self.assertNotRegex(
                json.dumps(document), "secret|(?<!age_)seconds"
            )  # The status has the last backup's age.
            self.assertNotIn("private/", json.dumps(document))
            self.assertIn(node.http("/global")[0], (401, 403))

    @needs_browser
    def test_the_page_says_how_to_sign_in(self):
        with Console() as page:
            page.call("Security.setIgnoreCertificateErrors", ignore=True)
            page.visit(self.cluster[1])
            self.assertIn("client certificate", page.text("#notices"))
            self.assertNotIn("No problems", page.text("#health"))
            page.wait_text("#global", "The prefixes are hidden")
            page.wait_text("#summary", "2 of 2responding")
            self.assertEqual(page.complaints, [])
            page.keep("no-permission")


if __name__ == "__main__":
    unittest.main()
