"""Impatient HTTPS clients with a password, for overload.py. Like `quorate bench`, it prints its successes once a second.

Each client abandons a handshake after half a second and dials again within 200 ms, as deployed clients do.
"""

import argparse
import base64
import collections
import http.client
import itertools
import json
import os
import random
import ssl
import sys
import threading
import time

DIAL_TIMEOUT, MAX_REDIAL_PAUSE, REQUEST_TIMEOUT = 0.5, 0.2, 2.0  # seconds
KEY = "user000000000000"
FAILURES = (OSError, http.client.HTTPException)


class Caller:
    def __init__(self, options, context, errors):
        self.options, self.context, self.errors = options, context, errors
        self.connection, self.token = None, ""
        self.successes = 0

    def request(self, method, path, body, headers):
        self.connection.request(method, path, body and json.dumps(body), headers)
        reply = self.connection.getresponse()
        text = reply.read()
        if reply.status != 200:
            raise http.client.HTTPException(text)
        return text

    def dial(self):
        host, port = random.choice(self.options.endpoints.split(",")).split(":")
        self.connection = http.client.HTTPSConnection(host, int(port), timeout=DIAL_TIMEOUT, context=self.context)
        self.connection.connect()
        self.connection.sock.settimeout(REQUEST_TIMEOUT)
        if self.options.port == "etcd":
            sign_in = {"name": os.environ["QUORATE_USER"], "password": os.environ["QUORATE_SECRET"]}
            self.token = json.loads(self.request("POST", "/v3/auth/authenticate", sign_in, {}))["token"]

    def read(self):
        if self.options.port == "etcd":
            self.request(
                "POST", "/v3/kv/range", {"key": base64.b64encode(KEY.encode()).decode()}, {"Authorization": self.token}
            )
        else:
            basic = base64.b64encode("{QUORATE_USER}:{QUORATE_SECRET}".format_map(os.environ).encode()).decode()
            self.request("GET", f"/v1/keys/{KEY}", None, {"Authorization": f"Basic {basic}"})

    def hang_up(self):
        self.connection.close()
        self.connection = None

    def run(self):
        """A read whose time has passed by more than its timeout is dropped, and so counts as a failure."""
        period = self.options.clients / self.options.rate if self.options.rate else 0
        due = time.monotonic() + random.uniform(0, period)
        while True:
            try:
                if self.connection is None:
                    self.dial()
                while period and due < time.monotonic() - REQUEST_TIMEOUT:
                    due += period
                time.sleep(max(0, due - time.monotonic()))
                due += period
                self.read()
                self.successes += 1
                if self.options.reconnect:
                    self.hang_up()
            except FAILURES as error:
                self.errors.append(str(error)[:100])
                self.hang_up()
                time.sleep(random.uniform(0, MAX_REDIAL_PAUSE))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("port", choices=("HTTP", "etcd"))
    parser.add_argument("endpoints")
    parser.add_argument("--clients", type=int, required=True)
    parser.add_argument("--rate", type=float, default=0, help="reads per second of all clients (default: unlimited)")
    parser.add_argument("--reconnect", action="store_true", help="use a new connection for each read")
    parser.add_argument("--curve", help="of the key exchange (default: OpenSSL's choice)")
    options = parser.parse_args()
    context = ssl.create_default_context(cafile=os.environ["QUORATE_TLS_AUTHORITY"])
    if options.curve:
        context.set_ecdh_curve(options.curve)
    errors = []
    callers = [Caller(options, context, errors) for _ in range(options.clients)]
    threading.stack_size(256 << 10)
    # Each thread that waits for the interpreter wakes once in this time. With the default, a thousand of them fill a core.
    sys.setswitchinterval(1)
    for caller in callers:
        threading.Thread(target=caller.run, daemon=True).start()
    begun = last = time.monotonic()
    counted = 0
    for second in itertools.count(1):
        time.sleep(max(0.1, begun + second - time.monotonic()))
        now, successes = time.monotonic(), sum(caller.successes for caller in callers)
        failed = collections.Counter(errors.pop() for _ in range(len(errors)))
        print(json.dumps({"ops_per_sec": (successes - counted) / (now - last), "errors_by_code": failed}), flush=True)
        last, counted = now, successes


if __name__ == "__main__":
    main()
