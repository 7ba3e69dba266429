"""An authorized client that sends transactions to /v1/txn. Its writes are journalled like those of the binary protocol."""

import http.client
import json
import ssl

from cluster import Node
from harness.all_features import messages
from harness.all_features.caller import Abandoned, Caller, RETRY_PAUSE, SOCKET_TIMEOUT
from harness.all_features.clients import TEXT_KEYS, UNVERSIONED_KEYS, Writer
from harness.all_features.messages import DATA, Json
from processes import BIN

COUNTER = f"{DATA}http/count"  # Only increments write it, so no transaction of this client fails.
RETRY_WITHIN_US = 600_000_000  # well within the lifetime of an idempotency key
OPERATIONS = {"delete": "del", "increment": "incr"}  # the names that differ from the journal's


def _body(command: Json) -> bytes:
    comparisons = [{"key": one["key"], "is": one["is"], "index": one["mod_index"]} for one in command["if"]]
    branches = {name: [_operation(one) for one in command[name]] for name in ("then", "else")}
    return json.dumps({"if": comparisons, **branches}).encode()


def _operation(operation: Json) -> Json:
    fields = {"operation": OPERATIONS.get(operation["kind"], operation["kind"]), "key": operation["key"]}
    if "value" in operation:
        fields["value"] = messages.expand(operation["value"]).decode()
    return fields


def _answer(reply: Json) -> Json:
    results = [
        [one.get("found"), messages.abbreviate(one.get("value", "").encode()), one.get("index", 0)]
        for one in reply["results"]
    ]
    return {"code": "OK", "succeeded": reply["succeeded"], "results": results}


class HttpWriter(Writer):
    """Each step writes some keys repeatedly, and then retries an earlier transaction, which may be from before an upgrade."""

    def __init__(self, caller: Caller, tls: ssl.SSLContext) -> None:
        super().__init__(caller)
        self._tls = tls
        self._sent: list[Json] = []  # the journal entries of first attempts

    def step(self) -> None:
        self._sent.append(self._write(self._command()))
        oldest = self.caller.journal.now_us() - RETRY_WITHIN_US
        self._sent = [entry for entry in self._sent if entry["invoked"] > oldest] or self._sent[-1:]
        self._write(self.chance.choice(self.chance.choice((self._sent, self._sent[-3:])))["command"])

    def _command(self) -> Json:
        keys = self.chance.sample(self.chance.choice((TEXT_KEYS, UNVERSIONED_KEYS)), 3)
        comparison = {"key": keys[0], "is": self.chance.choice(("=", ">")), "mod_index": 0}
        return {
            "kind": "transaction",
            "via": "http",
            "if": [comparison] * self.chance.randrange(2),
            "then": self._branch(keys),
            "else": self._branch(keys),
            "idempotency_key": f"{self.chance.getrandbits(64):x}",
        }

    def _branch(self, keys: list[str]) -> list[Json]:
        """Five operations on three keys always repeat one."""
        operations: list[Json] = [{"kind": "increment", "key": COUNTER, "by": 1}]
        for kind in self.chance.choices(("put", "delete", "append", "get"), (45, 30, 15, 10), k=5):
            value = {"value": self._value(self.chance.choice((0, 70)))} if kind in ("put", "append") else {}
            operations.append({"kind": kind, "key": self.chance.choice(keys), **value})
        return self.chance.sample(operations, len(operations))

    def _write(self, command: Json) -> Json:
        """Repeats the command until it is answered, and returns its journal entry."""
        journal = self.caller.journal
        entry = self.caller.begin_write(command)
        while not self._attempt(self.chance.choice(self.caller.nodes), entry):
            entry["uncertain"] = True
            if journal.abandoned.wait(RETRY_PAUSE):
                journal.add(entry)
                raise Abandoned
        entry.pop("last_error", None)
        journal.add(entry)
        return entry

    def _attempt(self, node: Node, entry: Json) -> bool:
        command = entry["command"]
        headers = {"Content-Type": "application/json", "Idempotency-Key": command["idempotency_key"]}
        connection = http.client.HTTPSConnection(node.host, node.http_port, timeout=SOCKET_TIMEOUT, context=self._tls)
        try:
            connection.connect()
            entry["release"] = "current" if node.binary.parent == BIN else "previous"
            connection.request("POST", "/v1/txn", _body(command), headers)
            response = connection.getresponse()
            text = response.read().decode(errors="replace")
        except (OSError, http.client.HTTPException) as error:
            entry["last_error"] = str(error)
            return False
        finally:
            connection.close()
        if response.status == http.client.OK:
            reply = json.loads(text)
            entry |= {"index": reply["index"], "answer": _answer(reply)}
            return True
        entry["last_error"] = f"status {response.status}: {text}"
        if response.status in (http.client.UNAUTHORIZED, http.client.FORBIDDEN):
            self.caller.journal.add({"f": "denied", "user": self.caller.user, "node": node.id, "message": text})
        elif response.status < http.client.INTERNAL_SERVER_ERROR and response.status != http.client.TOO_MANY_REQUESTS:
            self.caller.journal.add({"f": "rejected", "node": node.id, "command": command, "message": text})
        return False
