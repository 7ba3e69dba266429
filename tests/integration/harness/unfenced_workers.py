"""Two workers take turns at a lock, and write without checking that they still hold it. Exits with 3 once that has done harm."""

import http.client
import json
import os
import signal
import threading
import time


def work(name):
    connection = http.client.HTTPConnection(os.environ["QUORATE_HTTP"])

    def call(method, path, body=None, **headers):
        connection.request(method, "/v1/" + path, body, headers)
        reply = connection.getresponse()
        return reply.status, reply.read()

    def count():
        status, value = call("GET", "keys/app/count")
        return 0 if status == 404 else int(value)

    while True:
        status, granted = call("POST", "leases", json.dumps({"ttl_ms": 1000}), **{"Content-Type": "application/json"})
        if status >= 300:
            continue
        lease = json.loads(granted)["lease"]
        if call("PUT", f"keys/app/lock?lease={lease}", name, **{"If-None-Match": "*"})[0] < 300:
            before = count()
            time.sleep(0.1)
            if call("PATCH", "keys/app/count?incr=1")[0] == 200 and count() != before + 1:
                print(f"{name} has written after another worker took the lock")
                os._exit(3)
        call("DELETE", f"leases/{lease}")
        time.sleep(0.05)


signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
for worker in "ab":
    threading.Thread(target=work, args=(worker,), daemon=True).start()
signal.pause()
